//! The released Rust API, where it differs from what the program itself uses.
//!
//! A released trait cannot get a method without a default, and a default would let an implementation skip a check in silence.
//! So the pipeline has traits of its own, without defaults. Each implementation of those is also one of the released trait,
//! and [`Adapter`] leads the other way.
//!
//! Nothing here changes any more. A new method goes into the pipeline's trait, and its adapter says what another program's
//! implementation answers. Only `api.rs` and the other crates' `compat` modules import this module.

pub use self::cluster::Cluster;
pub use self::failure::Failure;
pub use self::launcher::Launcher;
pub use self::pipeline::*;
pub use self::platform::Platform;
pub use self::policy_engine::PolicyEngine;
pub use self::seeder::Seeder;

/// Makes a pointer to an implementation of a released trait an implementation of the pipeline's trait.
pub struct Adapter<P>(pub P);

/// Forwards the methods that a released trait and the pipeline's trait share, in both directions.
macro_rules! connect_traits {
    (
        $released:ident, $private:path;
        async { $(fn $call:ident($($argument:ident: $argument_type:ty),*) -> $answer:ty;)* }
        sync { $(fn $method:ident($($parameter:ident: $parameter_type:ty),*) $(-> $value:ty)?;)* }
        only_released { $($only_released:tt)* }
        only_private { $($only_private:tt)* }
    ) => {
        #[async_trait]
        impl<T: $private> $released for T {
            $(async fn $call(&self, $($argument: $argument_type),*) -> $answer {
                <T as $private>::$call(self, $($argument),*).await
            })*
            $(fn $method(&self, $($parameter: $parameter_type),*) $(-> $value)? {
                <T as $private>::$method(self, $($parameter),*)
            })*
            fn as_builtin(&self) -> Option<&dyn $private> {
                Some(self)
            }
            $($only_released)*
        }

        #[async_trait]
        impl<P: std::ops::Deref<Target: $released> + Send + Sync> $private for super::Adapter<P> {
            $(async fn $call(&self, $($argument: $argument_type),*) -> $answer {
                $released::$call(&*self.0, $($argument),*).await
            })*
            $(fn $method(&self, $($parameter: $parameter_type),*) $(-> $value)? {
                $released::$method(&*self.0, $($parameter),*)
            })*
            $($only_private)*
        }
    };
}

mod cluster;
mod failure;
mod launcher;
mod pipeline;
mod platform;
mod policy_engine;
mod seeder;
