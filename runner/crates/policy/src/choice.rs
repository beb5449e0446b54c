//! Reads this node's policy: the profile's plugins, the policy files, and the plugins of the command line.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use runner_config::policy::{self, Backup, PolicyFile, Watch};
use runner_core::cluster::requirement::AppliedPolicy;
use runner_core::pipeline::RunLimits;
use runner_core::policy::change::Labels;
use runner_core::policy::summary::StandingPolicy;
use runner_core::terms::{FailurePolicy, Word as _};
use runner_core::{Failure, user_file};
use runner_host::Told;
use serde::{Deserialize, Serialize};

use super::chosen_plugin::ChosenPlugin;
use super::effective::{GivenTimeout, find_looser_plugin};
use super::policy_source::PolicySource;
use super::profile_rules::Mandatory;
use super::request::{PolicyRequest, is_policy};
use super::resolver;
use super::standing::Standing;
use crate::defaults::Defaults;
use crate::paths::is_same_file;

/// The largest file with settings, in bytes.
const MAX_SETTINGS_SIZE: u64 = 16 << 20;

/// What the profile, this node's policy files and the command line say together.
#[derive(Clone, Debug, Default)]
pub struct NodePolicy {
    /// The plugins, in the order of reports.
    pub plugins: Vec<ChosenPlugin>,
    /// The name and digest of each policy.
    pub policies: Vec<AppliedPolicy>,
    /// The policies' names and files, for reports.
    pub title: Option<String>,
    /// The profile's name and file, for reports.
    pub profile: Option<String>,
    pub limits: RunLimits,
    /// The gate that the files ask for, without the flags and the defaults.
    pub demanded_gate: policy::Gate,
    pub watch: Watch,
    pub backups: Vec<Backup>,
    pub source: PolicySource,
    pub standing: Option<StandingPolicy>,
    /// A sentence for each value of the command line that overrides the policy.
    pub overrides: Vec<String>,
    pub input: PluginInput,
}

/// What the command line tells a run's plugins. The journal keeps it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PluginInput {
    pub labels: Labels,
    pub override_reason: Option<String>,
    /// Whether the members' labels are read from Kubernetes.
    pub reads_nodes: bool,
    /// Who has set the time for an approval, for the cluster's policies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub approval_timeout: Option<GivenTimeout>,
    /// The names of the plugins that the command line has added. Only messages need them.
    #[serde(skip)]
    pub without_policy: Vec<String>,
    /// Shared by all runs of a watcher.
    #[serde(skip)]
    pub told: Arc<Told>,
}

impl NodePolicy {
    /// Whether there is a policy file or a plugin.
    pub fn has_rules(&self) -> bool {
        self.title.is_some() || !self.plugins.is_empty()
    }
}

impl PolicySource {
    /// Reads the files as they are now, without any flag.
    pub fn read(&self, defaults: &Defaults) -> Result<NodePolicy, Failure> {
        let request = PolicyRequest { store: self.store.clone(), ..PolicyRequest::default() };
        request.read_files(&self.list_files(), self.clone(), defaults)
    }
}

impl PolicyRequest {
    /// Reads the profile's plugins, the policies and the further plugins, and applies the flags. Loads no component.
    pub fn read(&self, defaults: &Defaults) -> Result<NodePolicy, Failure> {
        let source = self.choose_source(defaults);
        self.read_files(&source.add_standing(source.files.clone()), source, defaults)
    }

    fn read_files(&self, files: &[PathBuf], source: PolicySource, defaults: &Defaults) -> Result<NodePolicy, Failure> {
        let mut overrides = Vec::new();
        let paths: Vec<_> = self.plugins.iter().filter(|path| !is_policy(path)).cloned().collect();
        let mut leave_out = |what: &str, failure: Failure| match self.override_reason.is_some() {
            // A mistake in a policy must not stand in the way in an emergency.
            true => {
                overrides.push(format!("{what}: {}", failure.message.quote()));
                Ok(())
            }
            false => Err(failure),
        };
        let mut policies = Vec::new();
        for path in files {
            match PolicyFile::read(path) {
                Ok(file) => policies.push(file),
                Err(error) => {
                    leave_out("the policy is left out, with its backup and its notifiers", Failure::bad_input(error))?
                }
            }
        }
        let idle = policies.is_empty() && paths.is_empty() && defaults.profile.is_none();
        let store = match if idle { Ok(None) } else { self.store.open(defaults) } {
            Err(failure) if paths.is_empty() && defaults.profile.is_none() => {
                leave_out("the plugin store is left out", failure).map(|()| None)?
            }
            store => store?,
        };
        let mut mandatory = Mandatory::of(defaults, store.as_ref())?;
        let (mut of_policies, mut applied, mut demanded) = (Vec::new(), Vec::new(), Vec::new());
        let mut standing = Standing::default();
        for file in &policies {
            let read = mandatory.apply_policy(file, store.as_ref())?;
            read.unread.into_iter().try_for_each(|failure| leave_out("a plugin is left out", failure))?;
            let added = add_plugins(&mut of_policies, read.added, &read.id.name);
            standing.add(file, &added, &source, &defaults.distribution);
            demanded.push([if standing.has(file) { Vec::new() } else { added }, read.mandatory].concat());
            applied.push(AppliedPolicy::new(read.id, file.path.clone()));
        }
        let mut plugins = mandatory.plugins.clone();
        plugins.extend(of_policies);
        let ruled = plugins.len();
        for source in &paths {
            for resolved in resolver::resolve(source, Path::new(""), store.as_ref())? {
                if !plugins[ruled..].iter().any(|earlier| is_same_file(&earlier.path, &resolved.path)) {
                    plugins.push(ChosenPlugin::resolved(resolved));
                }
            }
        }
        mandatory.drop_repeated(&mut plugins);
        refuse_twins(&plugins)?;
        let without_policy = plugins.iter().skip(ruled).map(|plugin| plugin.name.clone()).collect();
        self.apply(&mut plugins, ruled, &mandatory, &mut overrides)?;
        let is_overridden = self.override_reason.is_some();
        if is_overridden {
            plugins.iter_mut().for_each(ChosenPlugin::apply_override);
        } else {
            standing.restore_plugins(&mut plugins, &mut overrides);
        }
        plugins.sort_by_key(|plugin| plugin.order);

        // Without a named policy, the first standing one has that role.
        let further = policies.iter().skip(1).filter(|file| source.files.contains(&file.path));
        let first = policies.first().map(|file| file.policy.spec.clone()).unwrap_or_default();
        let mut spec = further.fold(first, |all, file| all.combine(&file.policy.spec, defaults.gate));
        standing.fill_gaps(&mut spec);
        let mut flags = self.clone();
        if !is_overridden {
            standing.tighten(&mut spec.gate, &mut overrides);
            standing.tighten(&mut flags.spec.gate, &mut overrides);
        }
        let (limits, mut watch) = flags.apply_flags(&spec, &policies, defaults, &mut overrides)?;
        standing.add_exceptions(&mut watch);
        let mut backups: Vec<Backup> = Vec::new();
        for ((file, demanded), applied) in policies.iter().zip(&demanded).zip(&mut applied) {
            let own_spec = &file.policy.spec;
            let loosening =
                find_looser_plugin(demanded, &plugins).or(self.find_looser_setting(own_spec, limits.gate, &watch));
            applied.altered_by = loosening.map(str::to_owned);
            if let Some(backup) = own_spec.backup.clone()
                && !backups.contains(&backup)
            {
                backups.push(backup);
            }
        }
        if backups.is_empty() {
            backups.extend(defaults.backup.clone());
        }
        backups.iter_mut().for_each(|backup| backup.folder.extend(&source.backup_subfolder));
        let input = PluginInput {
            labels: self.labels.clone(),
            override_reason: self.override_reason.clone(),
            approval_timeout: self.find_approval_timeout(&spec),
            without_policy,
            ..PluginInput::default()
        };
        let source = source.following(&plugins);
        Ok(NodePolicy {
            plugins,
            title: name_policies(&applied),
            profile: defaults.profile.as_ref().map(|profile| profile.title()),
            policies: applied,
            limits,
            demanded_gate: spec.gate,
            watch,
            backups,
            source,
            standing: standing.describe(),
            overrides,
            input,
        })
    }

    /// Applies the settings and failure policies of the command line. The first `ruled` plugins come from the profile
    /// or the policy.
    fn apply(
        &self,
        plugins: &mut [ChosenPlugin],
        ruled: usize,
        mandatory: &Mandatory,
        overrides: &mut Vec<String>,
    ) -> Result<(), Failure> {
        let mut settings = by_name(&self.plugin_settings, "--plugin-settings", read_settings)?;
        let mut policies = by_name(&self.plugin_failure, "--plugin-failure", |_, text| {
            FailurePolicy::from_name(text).ok_or_else(|| format!("{text:?} is neither `fail` nor `ignore`"))
        })?;
        for (i, plugin) in plugins.iter_mut().enumerate() {
            let name = &plugin.name;
            if let Some(settings) = settings.remove(name) {
                mandatory.settings(plugin, &settings)?;
                if i < ruled && settings != plugin.settings {
                    let giver = if plugin.mandatory.is_some() { "profile" } else { "policy" };
                    overrides.push(format!("--plugin-settings: {name} has other settings than in the {giver}"));
                }
                plugin.settings = settings;
            }
            if let Some(policy) = policies.remove(name) {
                Mandatory::failure(plugin, policy)?;
                if i < ruled && plugin.failure_policy != Some(policy) {
                    let word = if policy == FailurePolicy::Ignore { "is ignored" } else { "fails the join" };
                    overrides.push(format!("--plugin-failure: a failure of {name} {word}, whatever the policy says"));
                }
                plugin.failure_policy = Some(policy);
            }
        }
        let stray =
            settings.keys().map(|n| (n, "--plugin-settings")).chain(policies.keys().map(|n| (n, "--plugin-failure")));
        // The flag may be about a plugin that the override has left out.
        if let Some((name, flag)) = stray.into_iter().next().filter(|_| self.override_reason.is_none()) {
            let names: Vec<&str> = plugins.iter().map(|p| p.name.as_str()).collect();
            let known = if names.is_empty() {
                "no plugins were given".to_owned()
            } else {
                format!("the plugins are {}", names.join(", "))
            };
            return Err(Failure::bad_input(format!("{flag}: there is no plugin {name}")).hint(known));
        }
        Ok(())
    }
}

/// Adds one policy's plugins to those of the earlier policies, and returns them under their names in the run. A plugin that is there
/// already is asked once. One that only has a taken name gets its policy's name before its own.
pub(crate) fn add_plugins(all: &mut Vec<ChosenPlugin>, mut own: Vec<ChosenPlugin>, policy: &str) -> Vec<ChosenPlugin> {
    let earlier = all.len();
    for plugin in &mut own {
        while all[..earlier].iter().any(|other| other.name == plugin.name && !other.stands_for(plugin)) {
            plugin.name = format!("{policy}.{}", plugin.name);
        }
        if !all[..earlier].iter().any(|other| other.stands_for(plugin)) {
            all.push(plugin.clone());
        }
    }
    own
}

/// Returns the policies' names and files, for reports.
fn name_policies(policies: &[AppliedPolicy]) -> Option<String> {
    let titles: Vec<_> = policies.iter().map(|policy| format!("{} ({})", policy.id.name, policy.file.display())).collect();
    (!titles.is_empty()).then(|| titles.join(" and "))
}

fn refuse_twins(plugins: &[ChosenPlugin]) -> Result<(), Failure> {
    let mut seen: BTreeMap<&str, &ChosenPlugin> = BTreeMap::new();
    for plugin in plugins {
        if let Some(twin) = seen.insert(&plugin.name, plugin) {
            let (name, path) = (&plugin.name, plugin.path.display());
            if let Some(profile) = &twin.mandatory {
                let text =
                    format!("--plugins: {path} has the same name as {name}, which is mandatory in the profile {profile}");
                return Err(Failure::bad_input(text)
                    .hint("add the plugin under another name: rename the file, or give it a `name` in a policy"));
            }
            let twin = twin.path.display();
            let hint =
                "rename one of the files, or give it a `name` in the policy: settings and verdicts refer to plugins by name";
            return Err(Failure::bad_input(format!("--plugins: {twin} and {path} are both named {name}")).hint(hint));
        }
    }
    Ok(())
}

fn by_name<T>(
    pairs: &[(String, String)],
    flag: &str,
    read: impl Fn(&str, &str) -> Result<T, String>,
) -> Result<BTreeMap<String, T>, Failure> {
    let mut found = BTreeMap::new();
    for (name, text) in pairs {
        let value = read(name, text).map_err(|what| Failure::bad_input(format!("{flag}: {name}: {what}")))?;
        if found.insert(name.clone(), value).is_some() {
            return Err(Failure::bad_input(format!("{flag}: {name} is given twice")));
        }
    }
    Ok(found)
}

fn read_settings(_name: &str, text: &str) -> Result<serde_json::Value, String> {
    let (text, place) = match text.strip_prefix('@') {
        Some(file) => (
            user_file::read_text(Path::new(file), MAX_SETTINGS_SIZE).map_err(|e| format!("cannot read {file}: {e}"))?,
            format!("{file}: "),
        ),
        None => (text.to_owned(), String::new()),
    };
    match text.parse() {
        Ok(value @ serde_json::Value::Object(_)) => Ok(value),
        Ok(_) => Err(format!("{place}the settings must be a JSON object, for example {{\"maxLag\": 10}}")),
        Err(error) => Err(format!("{place}not JSON: {error}")),
    }
}
