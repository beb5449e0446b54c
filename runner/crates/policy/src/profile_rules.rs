//! Brings the rules of a profile and of a policy together. A policy and the command line may add plugins and tighten
//! limits, but not remove a profile's mandatory plugins or loosen its floors.

use std::sync::Arc;

use runner_config::grants::Grants;
use runner_config::policy::{self, Diagnostic, HumanDuration, PolicyFile};
use runner_config::profile::{Profile, ProfileFile};
use runner_core::cluster::requirement::PolicyId;
use runner_core::terms::{FailurePolicy, Mode};
use runner_core::{Failure, message, runner};
use runner_host as plugins;
use runner_supply::{Digest, Store};

use super::chosen_plugin::ChosenPlugin;
use super::plugin_entries::{self, Entry};
use super::rule_files::RuleFiles;
use crate::defaults::Defaults;

/// The hint for a refused entry: what a policy may say instead.
const MAY: &str = "a policy may add plugins, and set `failurePolicy: Fail` for a mandatory one";

/// The mandatory plugins, with what a policy and the command line have tightened.
#[derive(Debug, Default)]
pub struct Mandatory {
    profile: Option<Arc<ProfileFile>>,
    pub plugins: Vec<ChosenPlugin>,
}

/// The plugins of one policy.
pub struct ReadPolicy {
    pub id: PolicyId,
    /// Those that it adds to the profile's, in the order of the file.
    pub added: Vec<ChosenPlugin>,
    /// The mandatory ones that it has an entry about, as it wants them.
    pub mandatory: Vec<ChosenPlugin>,
    /// Why its other entries cannot be used.
    pub unread: Vec<Failure>,
}

impl ReadPolicy {
    /// Fails unless every entry can be used.
    pub fn require_whole(self) -> Result<Self, Failure> {
        self.unread.first().cloned().map_or(Ok(self), Err)
    }
}

impl Mandatory {
    /// Returns the mandatory plugins of the active profile. `store` provides those that the profile takes from it.
    pub fn of(defaults: &Defaults, store: Option<&Store>) -> Result<Self, Failure> {
        let Some(profile) = &defaults.profile else { return Ok(Self::default()) };
        let mut plugins = Vec::new();
        for (i, plugin) in profile.profile.plugins.iter().enumerate() {
            let name = Profile::plugin_name(plugin);
            let chosen = match plugin.source.0.strip_prefix("embedded:") {
                Some(inside) => embedded(defaults, profile, i, inside)?,
                None => {
                    let at = |key: &str, what: String| profile.diagnostic(&["plugins", &i.to_string(), key], what);
                    let mut found = plugin_entries::components(profile.folder(), plugin, store, &at)
                        .map_err(Failure::bad_input)?
                        .into_iter();
                    match (found.next(), found.next()) {
                        (Some(one), None) => ChosenPlugin::resolved(one),
                        _ => {
                            let what = format!("the mandatory plugin {name} is a directory, not a component");
                            return Err(Failure::bad_input(at("source", what)).hint("write an entry for each component"));
                        }
                    }
                }
            };
            let mut chosen = plugin_entries::applied(profile.folder(), plugin, chosen);
            (chosen.name, chosen.mandatory) = (name, Some(profile.title()));
            chosen.metrics = plugin.list_queries();
            chosen.digest = chosen.digest.or_else(|| chosen.builtin_digest.clone());
            plugins.push(chosen);
        }
        Ok(Self { profile: Some(Arc::clone(profile)), plugins })
    }

    /// Reads a policy's plugins. Applies its entries about mandatory plugins, as far as the profile allows.
    pub fn apply_policy(&mut self, file: &PolicyFile, store: Option<&Store>) -> Result<ReadPolicy, Failure> {
        let list_components = |index: usize, entry: &policy::Plugin| {
            plugin_entries::list_of_node(file, index, entry, store).or_else(|missing| self.find_named(entry).ok_or(missing))
        };
        let (entries, id) = plugin_entries::read_entries_with(file, RuleFiles::Folder(file.folder()), &list_components)
            .map_err(Failure::bad_input)?;
        let mut read = ReadPolicy { id, added: Vec::new(), mandatory: Vec::new(), unread: Vec::new() };
        for entry in entries {
            let taken = entry.and_then(|Entry { index, plugin, digest }| {
                Ok((self.takes(file, index, &file.policy.spec.plugins[index], &digest, &plugin)?, plugin))
            });
            match taken {
                Ok((true, plugin)) => read.mandatory.extend(self.plugins.iter().find(|it| it.name == plugin.name).cloned()),
                Ok((false, plugin)) => read.added.push(plugin),
                Err(diagnostic) => read.unread.push(Failure::bad_input(diagnostic)),
            }
        }
        Ok(read)
    }

    /// Returns the mandatory plugin that an entry's source names. Its users need not know where its component is.
    fn find_named(&self, entry: &policy::Plugin) -> Option<Vec<(ChosenPlugin, Digest)>> {
        let source = &entry.source.0;
        let mandatory =
            self.plugins.iter().find(|plugin| plugin.name == *source || plugin.path.as_os_str() == source.as_str())?;
        let digest = mandatory.resolve_pin()?.parse().ok()?;
        Some(vec![(ChosenPlugin { mandatory: None, ..mandatory.clone() }, digest)])
    }

    /// Applies a policy's entry to a mandatory plugin. Returns false if the entry is about another plugin.
    ///
    /// # Errors
    ///
    /// Fails if the entry removes or loosens something. The diagnostic names its place in the policy.
    fn takes(
        &mut self,
        file: &PolicyFile,
        i: usize,
        entry: &policy::Plugin,
        digest: &str,
        given: &ChosenPlugin,
    ) -> Result<bool, Diagnostic> {
        let name = given.name.as_str();
        let Some(chosen) = self.plugins.iter_mut().find(|plugin| plugin.name == name) else { return Ok(false) };
        let profile = chosen.mandatory.clone().unwrap_or_default();
        let refused = |key: &str, what: &str| {
            let mut diagnostic =
                file.plugin_diagnostic(i, key, format!("{name} is mandatory in the profile {profile}, {what}"));
            diagnostic.hints.push(MAY.into());
            diagnostic
        };
        if chosen.resolve_pin().as_deref() != Some(digest) {
            return Err(refused("source", "but this is another component: give yours another name"));
        }
        if entry.mode.0 == Mode::Monitor && chosen.mode != Mode::Monitor {
            return Err(refused("mode", "so it cannot be only monitored"));
        }
        if !entry.waivers.is_empty() {
            return Err(refused("waivers", "so its findings cannot be waived"));
        }
        if entry.operations.is_some() || entry.notify_on.is_some() {
            let key = if entry.operations.is_some() { "operations" } else { "notifyOn" };
            return Err(refused(key, "which alone says when it is asked"));
        }
        let has_grants = entry.grants != Grants::default();
        if has_grants && !adjustable(self.profile.as_deref(), name) {
            return Err(refused("grants", "which alone sets its grants"));
        }
        if !entry.metrics.is_empty() {
            return Err(refused("metrics", "which alone names its metrics"));
        }
        if entry.limits != policy::Limits::default() {
            return Err(refused("limits", "which alone sets its limits"));
        }
        match entry.failure_policy.map(|policy| policy.0) {
            Some(FailurePolicy::Ignore) if chosen.failure_policy != Some(FailurePolicy::Ignore) => {
                return Err(refused("failurePolicy", "so its failure cannot be ignored"));
            }
            Some(FailurePolicy::Fail) => chosen.failure_policy = Some(FailurePolicy::Fail),
            _ => {}
        }
        let settings = serde_json::Value::from(entry.settings.clone());
        if !entry.settings.is_empty() && settings != chosen.settings {
            if !adjustable(self.profile.as_deref(), name) {
                return Err(refused("settings", "which fixes its settings"));
            }
            chosen.settings = settings;
        }
        if has_grants {
            chosen.grants = given.grants.clone();
        }
        Ok(true)
    }

    /// Removes mandatory plugins that the command line names again, as they are asked anyway.
    pub(crate) fn drop_repeated(&self, plugins: &mut Vec<ChosenPlugin>) {
        let mut of_profile = self.plugins.len();
        plugins.retain(|plugin| {
            let first = of_profile > 0;
            of_profile = of_profile.saturating_sub(1);
            // A file that is not in the store has no digest yet. If it cannot be read, loading it reports that.
            let digest = || plugin.resolve_pin().or_else(|| plugins::digest_of(&plugin.path).ok());
            let again = |mandatory: &ChosenPlugin| mandatory.name == plugin.name && mandatory.resolve_pin() == digest();
            first || !self.plugins.iter().any(again)
        });
    }

    /// Refuses settings on the command line that the profile fixes.
    pub fn settings(&self, plugin: &ChosenPlugin, settings: &serde_json::Value) -> Result<(), Failure> {
        match &plugin.mandatory {
            Some(profile) if plugin.settings != *settings && !adjustable(self.profile.as_deref(), &plugin.name) => {
                let text = format!(
                    "--plugin-settings: {} is mandatory in the profile {profile}, which fixes its settings",
                    plugin.name
                );
                Err(Failure::bad_input(text)
                    .hint("omit the flag for this plugin; the profile's `adjustable` lists the plugins whose settings may be changed"))
            }
            _ => Ok(()),
        }
    }

    /// Refuses `--plugin-failure NAME=ignore` for a mandatory plugin, unless the profile itself ignores the plugin's
    /// failure.
    pub fn failure(plugin: &ChosenPlugin, policy: FailurePolicy) -> Result<(), Failure> {
        match &plugin.mandatory {
            Some(profile) if policy == FailurePolicy::Ignore && plugin.failure_policy != Some(FailurePolicy::Ignore) => {
                let text = format!(
                    "--plugin-failure: {} is mandatory in the profile {profile}, so its failure cannot be ignored",
                    plugin.name
                );
                Err(Failure::bad_input(text).hint("omit the flag for this plugin, or give `fail`"))
            }
            _ => Ok(()),
        }
    }
}

/// Returns a mandatory plugin that is built into this program.
fn embedded(defaults: &Defaults, profile: &ProfileFile, i: usize, name: &str) -> Result<ChosenPlugin, Failure> {
    let program = &defaults.distribution;
    let number = i.to_string();
    let Some(embedded) = program.own_plugin(name) else {
        let what = format!("there is no plugin {name} in {}", program.title());
        let all = program.own_plugins().collect::<Vec<_>>().join(", ");
        let there =
            if all.is_empty() { "no plugin is built into it".to_owned() } else { format!("the built-in plugins are {all}") };
        return Err(Failure::bad_input(profile.diagnostic(&["plugins", &number, "source"], what)).hint(there));
    };
    let digest = embedded.digest();
    if let Some(pinned) = profile.profile.plugins[i].digest.as_ref().filter(|pinned| pinned.0 != digest) {
        let what = format!("the plugin {name} in {} has the digest {digest}, not {}", program.title(), pinned.0);
        return Err(Failure::bad_input(profile.diagnostic(&["plugins", &number, "digest"], what))
            .hint("pin the digest of the built-in plugin, or omit the digest"));
    }
    Ok(ChosenPlugin {
        digest: Some(digest),
        embedded: Some(name.to_owned()),
        ..ChosenPlugin::new(format!("embedded:{name}").into())
    })
}

fn adjustable(profile: Option<&ProfileFile>, name: &str) -> bool {
    profile.is_some_and(|file| file.profile.adjustable.iter().any(|free| free.0 == name))
}

/// Returns a warning if a policy's settings for a mandatory plugin lack keys that the profile has set.
pub fn describe_dropped_settings(defaults: &Defaults, plugin: &ChosenPlugin) -> Option<String> {
    plugin.mandatory.as_ref()?;
    let of_profile = find_in_profile(defaults, &plugin.name)?;
    let dropped: Vec<&str> =
        of_profile.settings.keys().map(String::as_str).filter(|key| plugin.settings.get(key).is_none()).collect();
    (!dropped.is_empty()).then(|| {
        format!(
            "the policy replaces all settings of {}, so the profile's `{}` no longer applies",
            plugin.name,
            dropped.join("`, `")
        )
    })
}

/// Returns the entry of the mandatory plugin with this name.
pub fn find_in_profile<'a>(defaults: &'a Defaults, name: &str) -> Option<&'a policy::Plugin> {
    defaults.profile.as_ref()?.profile.plugins.iter().find(|entry| Profile::plugin_name(entry) == name)
}

/// Refuses a gate that is looser than the profile's floors, by the flags or by the policy.
pub fn check_floors(defaults: &Defaults, flags: policy::Gate, policy: Option<&PolicyFile>) -> Result<(), Failure> {
    let Some(profile) = &defaults.profile else { return Ok(()) };
    let (floors, title) = (&profile.profile.floors, profile.title());
    let gate = policy.map(|file| file.policy.spec.gate).unwrap_or_default();
    let in_policy = |key: &str, what: String| {
        policy.map_or(Ok(()), |file| {
            Err(Failure::bad_input(file.diagnostic(&["spec", "gate", key], what))
                .hint("a policy may tighten the gate, not loosen it"))
        })
    };
    if let Some(most) = floors.max_lag {
        let looser = |lag: u64| format!("{lag} is looser than the profile {title} allows: at most {most}");
        if let Some(lag) = flags.max_lag.filter(|lag| *lag > most) {
            return Err(
                Failure::bad_input(format!("--max-lag: {}", looser(lag))).hint("give a smaller value, or omit the flag")
            );
        }
        if let Some(lag) = gate.max_lag.filter(|lag| *lag > most) {
            return in_policy("maxLag", looser(lag));
        }
    }
    if let Some(least) = floors.stability {
        let looser = |time: HumanDuration| format!("{time} is looser than the profile {title} allows: at least {least}");
        if let Some(time) = flags.stability.filter(|time| *time < least) {
            return Err(
                Failure::bad_input(format!("--stability: {}", looser(time))).hint("give a larger value, or omit the flag")
            );
        }
        if let Some(time) = gate.stability.filter(|time| *time < least) {
            return in_policy("stability", looser(time));
        }
    }
    Ok(())
}

/// Refuses to resume a run that began without a plugin that the active profile makes mandatory.
///
/// Not for a run whose member is known to be a voter, or whose undo has begun: no plugin is asked about those.
pub fn check_resumed(defaults: &Defaults, plugins: &[ChosenPlugin]) -> Result<(), Failure> {
    let Some(profile) = &defaults.profile else { return Ok(()) };
    for plugin in &profile.profile.plugins {
        let name = Profile::plugin_name(plugin);
        if !plugins.iter().any(|chosen| chosen.name == name && chosen.mandatory.is_some()) {
            let text = format!("the run was begun without {name}, which is mandatory in the profile {}", profile.title());
            return Err(
                Failure::bad_input(text).hint(message!("{} undoes the run; a new join asks the plugin", runner!(Rollback)))
            );
        }
    }
    Ok(())
}
