//! A plugin of a run: where it comes from, and what the policy, the profile and the command line say about it.

use std::path::PathBuf;
use std::sync::Arc;

use runner_config::grants::Grants;
use runner_core::Failure;
use runner_core::cluster::metrics::MetricQueries;
use runner_core::policy::Waiver;
use runner_core::policy::change::{ChangeKind, Triggers};
use runner_core::terms::{FailurePolicy, Mode};
use runner_host::{Builtin, Embedded, EntryTerms, Limits, PluginConfig, PluginSource, Role};
use runner_supply::Resolved;
use serde::{Deserialize, Serialize};

use crate::distribution::Edition;

/// A plugin as the journal keeps it. For a secret it has only the source, never the value.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ChosenPlugin {
    pub path: PathBuf,
    pub name: String,
    pub settings: serde_json::Value,
    pub(crate) failure_policy: Option<FailurePolicy>,
    #[serde(default)]
    pub limits: Limits,
    #[serde(default)]
    pub grants: Grants,
    #[serde(default)]
    pub digest: Option<String>,
    #[serde(default)]
    pub mode: Mode,
    /// The position in reports.
    #[serde(default)]
    pub order: i32,
    #[serde(default)]
    pub waivers: Vec<Waiver>,
    #[serde(default, skip_serializing_if = "Triggers::is_default")]
    pub triggers: Triggers,
    #[serde(default, skip_serializing_if = "MetricQueries::is_empty")]
    pub metrics: MetricQueries,
    /// The profile that makes the plugin mandatory, if any.
    #[serde(default)]
    pub mandatory: Option<String>,
    /// The name of a plugin that is built into the program, or `None` for a file.
    #[serde(default)]
    pub embedded: Option<String>,
    /// The digest that a reference plugin had in the program that began the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) builtin_digest: Option<String>,
    /// The digest that a file had when it was chosen. It pins nothing, but tells the plugin from a later one at the same path.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) file_digest: Option<String>,
    /// The files whose rules and data are in the settings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rule_files: Vec<PathBuf>,
}

impl ChosenPlugin {
    /// Creates the plugin of this file, without settings and grants.
    pub fn new(path: PathBuf) -> Self {
        Self {
            name: PluginSource { path: path.clone(), name: None }.name(),
            path,
            settings: serde_json::json!({}),
            failure_policy: None,
            limits: Limits::default(),
            grants: Grants::default(),
            digest: None,
            mode: Mode::Enforce,
            order: 0,
            waivers: Vec::new(),
            triggers: Triggers::default(),
            metrics: MetricQueries::new(),
            mandatory: None,
            embedded: None,
            builtin_digest: None,
            file_digest: None,
            rule_files: Vec::new(),
        }
    }

    /// Creates the plugin of a resolved file. A plugin from the store keeps its accepted name, and is pinned to the
    /// accepted digest.
    pub fn resolved(resolved: Resolved) -> Self {
        let plain = Self::new(resolved.path);
        match resolved.entry {
            Some(entry) => Self { name: entry.name, digest: Some(entry.digest.to_string()), ..plain },
            None if Builtin::is_source(&plain.path) => Self { builtin_digest: Some(resolved.digest.to_string()), ..plain },
            None => Self { file_digest: Some(resolved.digest.to_string()), ..plain },
        }
    }

    /// Returns the configuration that the plugin is loaded with. Fails if the plugin was built into the program that
    /// began the run, but is not built into this one.
    pub fn config(&self, program: &Edition) -> Result<PluginConfig, Failure> {
        let embedded = match &self.embedded {
            None => None,
            Some(name) => Some(self.inside(name, program)?),
        };
        Ok(PluginConfig {
            path: self.path.clone(),
            embedded,
            name: self.name.clone(),
            settings: self.settings.clone(),
            failure_policy: self.failure_policy,
            limits: self.limits.clone(),
            grants: self.grants.clone(),
            digest: self.digest.clone(),
            mode: self.mode,
            waivers: Arc::from(self.waivers.as_slice()),
            terms: EntryTerms { is_guard: self.resolve_triggers().guards_working_voters, metrics: self.metrics.clone() },
        })
    }

    /// Returns when the plugin may be asked and told. A profile's plugin judges a removal only if its `operations` say so.
    pub fn resolve_triggers(&self) -> Triggers {
        let guards_working_voters = self.triggers.operations.is_none() && self.mandatory.is_none();
        Triggers { guards_working_voters, ..self.triggers.clone() }
    }

    /// Whether the plugin may judge a change of this kind, but only if that removes a working voter.
    pub(crate) fn is_guard(&self, change: ChangeKind, program: &Edition) -> bool {
        change == ChangeKind::Remove
            && self.resolve_triggers().guards_working_voters
            && self.has_role(Role::HealthCheck, program)
    }

    /// Whether the entry and the component's exports show that the plugin judges other changes, but not one of this kind.
    pub(crate) fn is_skipped(&self, change: ChangeKind, program: &Edition) -> bool {
        if !self.triggers.is_asked_about(change) {
            return self.is_judge(program) && !self.is_guard(change, program);
        }
        // A removal asks only the health checks.
        change == ChangeKind::Remove && self.is_judge(program) && !self.has_role(Role::HealthCheck, program)
    }

    /// Returns the digest to which the plugin is pinned. The digest of an earlier release stands for the built-in plugin of the
    /// program that began the run.
    pub(crate) fn resolve_pin(&self) -> Option<String> {
        let pinned = self.digest.as_ref()?;
        match (Builtin::find(&self.path), &self.builtin_digest) {
            (Some(builtin), Some(own)) if builtin.is_earlier_digest(pinned) => Some(own.clone()),
            _ => Some(pinned.clone()),
        }
    }

    /// Makes the plugin one that is asked but not obeyed, unless a profile makes it mandatory.
    pub(crate) fn apply_override(&mut self) {
        if self.mandatory.is_none() {
            self.mode = Mode::Monitor;
        }
    }

    /// Whether a run that has this plugin need not ask the other one. A resumed run may have the copy of an earlier version of a
    /// built-in plugin.
    pub(crate) fn stands_for(&self, other: &Self) -> bool {
        let is_copy = self.builtin_digest.is_some() && other.builtin_digest.is_some() && !Builtin::is_source(&self.path);
        let path = if is_copy { other.path.clone() } else { self.path.clone() };
        Self { path, builtin_digest: other.builtin_digest.clone(), ..self.clone() } == *other
    }

    /// Whether the component exports this role. One that cannot be read may have it.
    pub(crate) fn has_role(&self, role: Role, program: &Edition) -> bool {
        self.config(program).ok().and_then(|config| config.list_roles()).is_none_or(|roles| roles.contains(&role))
    }

    /// Whether the plugin may be able to refuse some change.
    pub(crate) fn is_judge(&self, program: &Edition) -> bool {
        self.has_role(Role::HealthCheck, program) || self.has_role(Role::Promotion, program)
    }

    fn inside(&self, name: &str, program: &Edition) -> Result<Embedded, Failure> {
        let found = program.own_plugin(name).filter(|embedded| self.digest.as_ref().is_none_or(|d| *d == embedded.digest()));
        found.ok_or_else(|| {
            let digest = self.digest.as_deref().unwrap_or_default();
            Failure::bad_input(format!("the plugin {name} of this run ({digest}) is not built into {}", program.title()))
                .hint("use the program that began the run")
        })
    }
}
