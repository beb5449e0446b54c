//! A plugin as it is handed to the host, and what is known about it before it is compiled.

use std::path::PathBuf;
use std::sync::Arc;

use runner_config::grants::Grants;
use runner_core::policy::Waiver;
use runner_core::terms::{FailurePolicy, Mode};
use serde_json::Value;

use super::builtin::Builtin;
use super::component_names::ComponentNames;
use super::interface::ComponentInterface;
use super::judgement::EntryTerms;
use super::limits::Limits;
use super::role::Role;
use super::source::{self, Embedded, PluginSource};

/// The configuration of one plugin.
#[derive(Clone, Debug)]
pub struct PluginConfig {
    /// The path of the component, a `.wasm` file. For an embedded component, the name that recordings give it.
    pub path: PathBuf,
    /// The component itself, if it is built into the program. No file is read then.
    pub embedded: Option<Embedded>,
    /// Its name in messages, unique among the plugins of a run.
    pub name: String,
    /// Its settings, a JSON object. `null` stands for an empty object.
    pub settings: Value,
    /// What happens to the join if the plugin fails to answer. `None` stands for the role's default: health checks and
    /// promotion criteria fail the join, notifiers do not.
    pub failure_policy: Option<FailurePolicy>,
    /// The limits of one call.
    pub limits: Limits,
    /// The capabilities that it may import, beyond the facts.
    pub grants: Grants,
    /// The digest that the component must have, `sha256:…`. `None` accepts any component.
    pub digest: Option<String>,
    /// Whether its answers are enforced or only reported.
    pub mode: Mode,
    /// Accepted findings of the plugin, which do not refuse the join.
    pub waivers: Arc<[Waiver]>,
    /// What its entry in the policy says about its answers.
    pub terms: EntryTerms,
}

impl PluginConfig {
    /// Returns the configuration of this plugin without settings, with the default limits.
    pub fn new(source: PluginSource) -> Self {
        let name = source.name();
        Self {
            path: source.path,
            embedded: None,
            name,
            settings: Value::Null,
            failure_policy: None,
            limits: Limits::default(),
            grants: Grants::default(),
            digest: None,
            mode: Mode::Enforce,
            waivers: Arc::new([]),
            terms: EntryTerms::default(),
        }
    }

    /// Returns the roles that the component exports, or `None` if it cannot be read. Compiles nothing.
    pub fn list_roles(&self) -> Option<Vec<Role>> {
        self.read_roles().map(|(roles, _)| roles)
    }

    /// Returns the roles of a plugin that could not be loaded. A file that is not the pinned one does not tell them.
    pub(crate) fn list_trusted_roles(&self) -> Option<Vec<Role>> {
        let (roles, digest) = self.read_roles()?;
        let is_meant = self.find_builtin().is_some() || self.digest.as_ref().is_none_or(|pinned| *pinned == digest);
        Some(roles).filter(|roles| is_meant && !roles.is_empty())
    }

    /// Returns the pinned digest if an earlier release's version of this built-in plugin had that digest.
    pub(crate) fn find_earlier_pin(&self) -> Option<&str> {
        let builtin = self.find_builtin()?;
        self.digest.as_deref().filter(|pinned| builtin.is_earlier_digest(pinned))
    }

    /// Also returns the component's digest.
    fn read_roles(&self) -> Option<(Vec<Role>, String)> {
        let component = self.embedded.map_or_else(|| source::read(&self.path), Embedded::read).ok()?;
        let names = ComponentNames::of(&self.name, &component.bytes).ok()?;
        Some((ComponentInterface::of_names(names.imports, names.exports).roles, source::digest_text(&component.digest)))
    }

    fn find_builtin(&self) -> Option<&'static Builtin> {
        if self.embedded.is_some() { None } else { Builtin::find(&self.path) }
    }
}
