//! The macros that turn a plugin into a component.

/// Turns a plugin into a component: `export!(SteadySync: Promotion)`, or with several roles
/// `export!(Gate: HealthCheck, Promotion)`.
///
/// Call it once, at the crate's root, with the plugin's type and the traits of its roles ([`HealthCheck`],
/// [`Promotion`], [`Notifier`]). Add [`Describe`] if the plugin implements it. The component exports these and
/// `configuration`, and nothing else. On targets other than WebAssembly the macro only checks that the type implements the traits.
///
/// [`Describe`]: crate::Describe
/// [`HealthCheck`]: crate::HealthCheck
/// [`Promotion`]: crate::Promotion
/// [`Notifier`]: crate::Notifier
#[macro_export]
macro_rules! export {
    ($plugin:ty: $($role:ident),+ $(,)?) => {
        $crate::__export!($plugin: $($role),+);
    };
}

/// Declares capabilities that the plugin can do without: `optional!(http: "requests", random)`.
///
/// runner then loads the plugin without a grant for them, and denies each request that is not granted. The text after a
/// capability is the path of the setting that needs it, such as `requests.token`: if that setting is given, a missing
/// grant refuses the plugin when it is loaded. Call it once, at the crate's root.
#[macro_export]
macro_rules! optional {
    ($($capability:ident $(: $setting:literal)?),+ $(,)?) => {
        #[allow(unsafe_code, unused_imports, reason = "the section is only data; the imports check the names")]
        const _: () = {
            $(use $crate::$capability as _;)+
            #[cfg(target_family = "wasm")]
            const _: () = {
                const LINES: &str = concat!($(stringify!($capability), $("=", $setting,)? "\n"),+);
                #[unsafe(link_section = "runner:optional")]
                static SECTION: [u8; LINES.len()] = *LINES.as_bytes().first_chunk().unwrap();
            };
        };
    };
}

#[cfg(target_family = "wasm")]
#[doc(hidden)]
#[macro_export]
macro_rules! __export {
    ($plugin:ty: $($role:ident),+) => {
        #[allow(unsafe_code, reason = "the generated functions are the component's ABI")]
        const _: () = {
            type Exported = $crate::guest::Exported<$plugin>;
            $crate::guest::configuration::export!(Exported with_types_in $crate::guest::configuration);
            $($crate::__export_role!($role);)+
        };
    };
}

#[cfg(target_family = "wasm")]
#[doc(hidden)]
#[macro_export]
macro_rules! __export_role {
    (HealthCheck) => {
        $crate::guest::health_check::export!(Exported with_types_in $crate::guest::health_check);
    };
    (Promotion) => {
        $crate::guest::promotion::export!(Exported with_types_in $crate::guest::promotion);
    };
    (Describe) => {
        $crate::guest::description::export!(Exported with_types_in $crate::guest::description);
    };
    (Notifier) => {
        $crate::guest::notifier::export!(Exported with_types_in $crate::guest::notifier);
    };
}

#[cfg(not(target_family = "wasm"))]
#[doc(hidden)]
#[macro_export]
macro_rules! __export {
    ($plugin:ty: $($role:ident),+) => {
        const _: () = {
            $({
                const fn plays<P: $crate::$role>() {}
                plays::<$plugin>();
            })+
        };
    };
}
