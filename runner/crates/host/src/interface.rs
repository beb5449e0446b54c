//! What a compiled component shows before it is instantiated: its imports, its roles, and its version of the contract.

use serde_json::Value;
use wasmtime::component::Component;

use super::interface_name::{Granted, InterfaceName, MINOR, PACKAGE};
use super::load_error::LoadError;
use super::optional::OptionalCapability;
use super::role::Role;
use runner_config::grants::Capability;

/// The packages of WASI 0.2 that this runner provides, as an empty world.
const WASI: [&str; 6] = ["wasi:cli", "wasi:clocks", "wasi:filesystem", "wasi:io", "wasi:random", "wasi:sockets"];

/// What a component imports and exports.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ComponentInterface {
    /// Its roles.
    pub(super) roles: Vec<Role>,
    /// Whether it checks its settings.
    pub(super) configuration: bool,
    /// Whether it describes itself.
    pub(super) description: bool,
    /// The names of everything that it imports.
    pub(super) imports: Vec<String>,
    /// The names of everything that it exports.
    pub(super) exports: Vec<String>,
    /// The newest version of the contract among its imports and exports, which is the version it was built against.
    pub(super) contract: Option<(u64, u64, u64)>,
    /// Whether it imports WASI.
    pub(super) wasi: bool,
    /// The capabilities among its imports that it can do without.
    optional: Vec<OptionalCapability>,
}

impl ComponentInterface {
    /// Reads the imports and exports from the component's type, and which imports are optional from its bytes.
    pub(super) fn of(component: &Component, bytes: &[u8]) -> Self {
        let (ty, engine) = (component.component_type(), component.engine());
        let names = |it: &mut dyn Iterator<Item = &str>| it.map(str::to_owned).collect();
        let mut interface = Self::of_names(
            names(&mut ty.imports(engine).map(|(name, _)| name)),
            names(&mut ty.exports(engine).map(|(name, _)| name)),
        );
        let imported = interface.list_capabilities();
        // Most components import no capability, and need not be searched.
        if !imported.is_empty() {
            interface.optional = OptionalCapability::read_all(bytes);
            interface.optional.retain(|optional| imported.contains(&optional.capability));
        }
        interface
    }

    pub(super) fn of_names(imports: Vec<String>, exports: Vec<String>) -> Self {
        let ours = |names: &[String]| -> Vec<(String, (u64, u64, u64))> {
            let parsed = names.iter().filter_map(|n| InterfaceName::parse(n)).filter(|i| i.package == PACKAGE);
            parsed.map(|i| (i.name.to_owned(), i.version)).collect()
        };
        let exported = ours(&exports);
        let has = |name: &str| exported.iter().any(|(n, (major, minor, _))| n == name && (*major, *minor) == MINOR);
        Self {
            roles: Role::ALL.into_iter().filter(|role| has(role.name())).collect(),
            configuration: has("configuration"),
            description: has("description"),
            contract: ours(&imports).iter().chain(&exported).map(|(_, version)| *version).max(),
            wasi: imports.iter().any(|name| name.starts_with("wasi:")),
            imports,
            exports,
            optional: Vec::new(),
        }
    }

    /// Lists the capabilities that it imports.
    pub(super) fn list_capabilities(&self) -> Vec<Capability> {
        let mut capabilities = Vec::new();
        for capability in self.imports.iter().filter_map(|import| InterfaceName::parse(import)?.capability()) {
            // Two interfaces provide HTTP.
            if Capability::GRANTABLE.contains(&capability) && !capabilities.contains(&capability) {
                capabilities.push(capability);
            }
        }
        capabilities
    }

    /// Whether it imports any version of this interface.
    pub(super) fn imports_interface(&self, name: &str) -> bool {
        self.imports.iter().any(|import| import.split('@').next() == Some(name))
    }

    /// Lists the capabilities that it imports and, with these settings, can do without.
    pub(super) fn list_optional(&self, settings: &Value) -> Vec<Capability> {
        self.optional.iter().filter(|optional| !optional.is_needed_by(settings)).map(|it| it.capability).collect()
    }

    /// Returns every reason not to use the component that its imports and exports show.
    pub(super) fn refusals(&self, granted: Granted<'_>) -> Vec<LoadError> {
        if let Some((major, minor, patch)) = self.contract.filter(|(major, minor, _)| (*major, *minor) != MINOR) {
            return vec![LoadError::OtherContract(format!("{major}.{minor}.{patch}"))];
        }
        let mut refusals = Vec::new();
        if self.roles.is_empty() {
            let exports = match self.exports.as_slice() {
                [] => "it exports nothing".to_owned(),
                names => format!("it exports {}", names.join(", ")),
            };
            refusals.push(LoadError::NoRole(exports));
        }
        let not_granted: Vec<_> = self.imports.iter().filter(|name| !may_import(name, granted)).cloned().collect();
        if !not_granted.is_empty() {
            refusals.push(LoadError::NotGranted(not_granted));
        }
        refusals
    }
}

fn may_import(import: &str, granted: Granted<'_>) -> bool {
    InterfaceName::parse(import).is_some_and(|interface| {
        let (major, minor, _) = interface.version;
        let is_empty_world = WASI.contains(&interface.package) && (major, minor) == (0, 2);
        is_empty_world || interface.granted_by_contract(granted) || interface.is_granted_wasi_http(granted)
    })
}

#[cfg(test)]
mod tests {
    use runner_config::grants::Grants;

    use super::*;

    fn interface(imports: &[&str], exports: &[&str]) -> ComponentInterface {
        let owned = |names: &[&str]| names.iter().map(|n| n.to_string()).collect();
        ComponentInterface::of_names(owned(imports), owned(exports))
    }

    /// Returns the refusals if nothing is granted.
    fn refusals(interface: &ComponentInterface) -> Vec<LoadError> {
        interface.refusals(Granted::These(&Grants::default()))
    }

    #[test]
    fn roles_and_version_are_read_off_the_names() {
        let seen = interface(
            &["runner:plugin/facts@0.1.3", "wasi:io/streams@0.2.6"],
            &["init", "runner:plugin/promotion@0.1.0", "runner:plugin/configuration@0.1.0"],
        );
        assert_eq!(seen.roles, [Role::Promotion]);
        assert!(seen.configuration && seen.wasi);
        assert_eq!(seen.contract, Some((0, 1, 3)));
        assert_eq!(refusals(&seen), []);
    }

    #[test]
    fn another_minor_version_is_said_as_such() {
        let seen = interface(&["runner:plugin/facts@0.2.0"], &["runner:plugin/promotion@0.2.0"]);
        assert_eq!(refusals(&seen), [LoadError::OtherContract("0.2.0".into())]);
        assert_eq!(
            refusals(&seen)[0].clone().of("p").message,
            "plugin `p` was built for runner:plugin 0.2.0, but this runner supports 0.1".into()
        );
    }

    #[test]
    fn only_what_is_granted_may_be_imported() {
        let role = "runner:plugin/notifier@0.1.0";
        for import in [
            "wasi:http/outgoing-handler@0.2.0",
            "wasi:http/incoming-handler@0.2.0",
            "wasi:http/types@0.3.0",
            "wasi:cli/environment@0.3.0",
            "runner:plugin/http@0.1.1",
            "log",
            "a:b/c",
            "a:b/c@1.0.0",
        ] {
            assert_eq!(refusals(&interface(&[import], &[role])), [LoadError::NotGranted(vec![import.into()])]);
        }
        assert_eq!(refusals(&interface(&["runner:plugin/clock@0.1.9"], &[role])), []);
    }

    #[test]
    fn no_role_is_no_plugin() {
        assert_eq!(refusals(&interface(&[], &[])), [LoadError::NoRole("it exports nothing".into())]);
        assert!(matches!(refusals(&interface(&[], &["wasi:cli/run@0.2.0"]))[..], [LoadError::NoRole(_)]));
    }
}
