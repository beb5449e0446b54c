//! Arguments about the plugins: which are asked, with which settings, and what happens to the join when one fails.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::builtins;
use super::chosen_plugin::ChosenPlugin;
use super::defaults::Defaults;
use super::paths::locate_component;
use super::policy_args::PolicyArgs;
use super::policy_source::PolicySource;
use super::profile_rules::Mandatory;
use super::run_plugins::PluginInput;
use super::store_args::StoreArgs;
use crate::config::policy::{Backup, PolicyFile, Spec};
use crate::pipeline::{Failure, FailurePolicy};
use crate::plugins;
use crate::supply;
use crate::terms::Word;
use runner_core::requirement::AppliedPolicy;
use runner_core::{invisible, user_file};

/// The largest file with settings, in bytes.
const MAX_SETTINGS_SIZE: u64 = 16 << 20;

/// Arguments about plugins.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Plugins")]
pub(super) struct PluginArgs {
    /// A policy file (`.yaml`), or plugins; these are `builtin:NAME`, `.wasm` components, folders of them, and accepted
    /// plugins by name or as oci://…; may be given several times
    #[arg(long, value_name = "PATH", num_args = 1.., value_delimiter = ',')]
    plugins: Vec<PathBuf>,
    #[command(flatten)]
    store: StoreArgs,
    /// A plugin's settings as a JSON object, or `@FILE` with one; NAME is the plugin's file name without `.wasm`.
    /// Replaces all settings that a policy gives the plugin, which the run reports
    #[arg(long, value_name = "NAME=JSON", value_parser = pair)]
    plugin_settings: Vec<(String, String)>,
    /// What to do if a plugin fails to answer: `fail` (the default for checks and promotion) or `ignore` (the default
    /// for notifiers). Overrides the policy, which the run reports
    #[arg(long, value_name = "NAME=POLICY", value_parser = pair)]
    plugin_failure: Vec<(String, String)>,
    #[command(flatten)]
    pub(super) policy: PolicyArgs,
}

/// The plugins of a run, and its policies.
#[derive(Debug, Default)]
pub(super) struct Chosen {
    /// The plugins, in the order of reports.
    pub(super) plugins: Vec<ChosenPlugin>,
    pub(super) policies: Vec<PolicyFile>,
    /// The name and digest of each of those.
    pub(super) applied: Vec<AppliedPolicy>,
    /// What they say together, apart from their plugins and backups.
    pub(super) spec: Spec,
    pub(super) backups: Vec<Backup>,
    pub(super) source: PolicySource,
    /// A sentence for each value of the command line that overrides the policy.
    pub(super) overrides: Vec<String>,
    pub(super) input: PluginInput,
}

impl PluginArgs {
    /// Returns the same arguments with this policy in the place of theirs, if one is given.
    pub(super) fn with_policy(&self, policy: Option<&Path>) -> Self {
        let kept = self.plugins.iter().filter(|path| policy.is_none() || !is_policy(path));
        Self {
            plugins: kept.cloned().chain(policy.map(Path::to_owned)).collect(),
            policy: if policy.is_some() { self.policy.without_file() } else { self.policy.clone() },
            ..self.clone()
        }
    }

    /// Creates arguments that name only the store.
    pub(super) fn with_store(store: StoreArgs) -> Self {
        Self { store, ..Self::default() }
    }

    /// Finds the files, reads the policy and the settings. Loads no component.
    pub(super) fn chosen(&self, defaults: &Defaults) -> Result<Chosen, Failure> {
        let (policies, paths): (Vec<_>, Vec<_>) = self.plugins.iter().cloned().partition(|path| is_policy(path));
        let mut overrides = Vec::new();
        let source = self.policy.choose_source(&policies, &self.store, defaults, &mut overrides);
        let mut files = if source.files.is_empty() { source.list_files() } else { source.files.clone() };
        let override_reason = self.policy.override_policy.clone();

        let mut chosen = match self.read(&files, paths.clone(), overrides.clone(), defaults) {
            // A mistake in a policy must not stand in the way in an emergency.
            Err(failure) if override_reason.is_some() && !files.is_empty() => {
                overrides.push(format!("the policy is left out, with its backup and its notifiers: {}", failure.message));
                let alone = Self::with_store(self.store.clone());
                files.retain(|file| alone.read(std::slice::from_ref(file), Vec::new(), Vec::new(), defaults).is_ok());
                let read_rest = |files: &[PathBuf]| self.read(files, paths.clone(), overrides.clone(), defaults);
                read_rest(&files).or_else(|_| read_rest(&[])).map_err(|_| failure)?
            }
            read => read?,
        };
        if override_reason.is_some() {
            chosen.plugins.iter_mut().for_each(ChosenPlugin::apply_override);
        }
        let input = PluginInput { labels: self.policy.collect_labels()?, override_reason, ..PluginInput::default() };
        Ok(Chosen { source: source.following(&chosen.plugins), input, ..chosen })
    }

    /// Combines the profile's plugins, those of the policies in `files`, and those at `paths`.
    pub(super) fn read(
        &self,
        files: &[PathBuf],
        paths: Vec<PathBuf>,
        mut overrides: Vec<String>,
        defaults: &Defaults,
    ) -> Result<Chosen, Failure> {
        let policies: Vec<_> =
            files.iter().map(|path| PolicyFile::read(path).map_err(Failure::bad_input)).collect::<Result<_, _>>()?;
        let idle = policies.is_empty() && paths.is_empty() && defaults.profile.is_none();
        let store = if idle { None } else { self.store.open(defaults)? };
        let mut mandatory = Mandatory::of(defaults, store.as_ref())?;
        let (mut of_policies, mut applied) = (Vec::new(), Vec::new());
        for file in &policies {
            let (own, id) = mandatory.apply_policy(file, store.as_ref())?;
            let own = add_plugins(&mut of_policies, own, &id.name);
            let mut policy = AppliedPolicy::new(id, file.path.clone());
            policy.altered_by = self.find_altering_flag(&own).map(str::to_owned);
            applied.push(policy);
        }
        let mut plugins = mandatory.plugins.clone();
        plugins.extend(of_policies);
        let ruled = plugins.len();
        let (locked, paths): (Vec<_>, Vec<_>) = paths.into_iter().partition(|path| names_locked(path));
        for source in locked {
            let source = source.to_string_lossy();
            let resolved = supply::resolve(&source, store.as_ref()).map_err(Failure::from);
            plugins.push(ChosenPlugin::resolved(
                resolved.map_err(|failure| builtins::suggest(failure.problem, &source).ends(failure.outcome))?,
            ));
        }
        for path in plugins::find(&paths).map_err(Failure::bad_input)? {
            plugins
                .push(ChosenPlugin::resolved(supply::resolve_file(&locate_component(Path::new(""), path), store.as_ref())?));
        }
        mandatory.drop_repeated(&mut plugins);
        refuse_twins(&plugins)?;
        self.apply(&mut plugins, ruled, &mandatory, &mut overrides)?;
        plugins.sort_by_key(|plugin| plugin.order);

        let mut specs = policies.iter().map(|file| &file.policy.spec);
        let first = specs.next().cloned().unwrap_or_default();
        let spec = specs.fold(first, |all, spec| all.combine(spec, defaults.gate));
        let mut backups: Vec<Backup> = Vec::new();
        for backup in policies.iter().filter_map(|file| file.policy.spec.backup.clone()) {
            backups.extend((!backups.contains(&backup)).then_some(backup));
        }
        Ok(Chosen { plugins, policies, applied, spec, backups, overrides, ..Chosen::default() })
    }

    /// Returns the flag that makes one of a policy's plugins decide otherwise.
    fn find_altering_flag(&self, plugins: &[ChosenPlugin]) -> Option<&'static str> {
        plugins.iter().find_map(|plugin| {
            let find = |pairs: &[(String, String)]| {
                pairs.iter().find(|(name, _)| *name == plugin.name).map(|(_, text)| text.clone())
            };
            let is_ignored = plugin.failure_policy == Some(FailurePolicy::Ignore);
            if find(&self.plugin_settings).is_some() {
                Some("--plugin-settings")
            } else {
                find(&self.plugin_failure).is_some_and(|text| text != "fail" && !is_ignored).then_some("--plugin-failure")
            }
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
        if let Some((name, flag)) = stray.into_iter().next() {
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
pub(super) fn add_plugins(all: &mut Vec<ChosenPlugin>, mut own: Vec<ChosenPlugin>, policy: &str) -> Vec<ChosenPlugin> {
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

/// Whether this is a policy file: its name ends in `.yaml` or `.yml`.
pub(super) fn is_policy(path: &Path) -> bool {
    path.extension().is_some_and(|e| e.eq_ignore_ascii_case("yaml") || e.eq_ignore_ascii_case("yml")) && !path.is_dir()
}

/// Whether this names a plugin of the store: `oci://…`, or a name that is not a file.
fn names_locked(path: &Path) -> bool {
    let text = path.to_string_lossy();
    supply::Source::is_oci(&text) || (!path.exists() && supply::may_be_name(&text))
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

fn pair(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("write it as NAME=VALUE")?;
    Ok((name.to_owned(), value.to_owned()))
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
    match invisible::parse(&text, str::parse::<serde_json::Value>) {
        Ok(value @ serde_json::Value::Object(_)) => Ok(value),
        Ok(_) => Err(format!("{place}the settings must be a JSON object, for example {{\"maxLag\": 10}}")),
        Err(error) => Err(format!("{place}not JSON: {error}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn args(settings: &str) -> PluginArgs {
        PluginArgs { plugin_settings: vec![pair(settings).unwrap()], ..PluginArgs::default() }
    }

    #[test]
    fn bad_settings_say_what_and_where() {
        insta::assert_snapshot!(args("steady-sync=[1]").chosen(&Defaults::built_in()).unwrap_err().message, @r#"--plugin-settings: steady-sync: the settings must be a JSON object, for example {"maxLag": 10}"#);
        insta::assert_snapshot!(args("steady-sync={").chosen(&Defaults::built_in()).unwrap_err().message, @"--plugin-settings: steady-sync: not JSON: EOF while parsing an object at line 1 column 1");
        insta::assert_snapshot!(args("steady={}").chosen(&Defaults::built_in()).unwrap_err().message, @"--plugin-settings: there is no plugin steady");
    }

    #[test]
    fn a_policy_and_further_plugins_stand_in_their_order() {
        let folder = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
        ["late.wasm", "first.wasm", "extra.wasm"].iter().for_each(|name| write(name, "x"));
        write(
            "policy.yaml",
            "apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {name: p}\nspec:\n  plugins:\n  - {source: late.wasm, \
             order: 9, failurePolicy: Fail}\n  - {source: ./first.wasm, order: -1, name: erste, grants: {secrets: {hook: {file: \
             hook.txt}}}}\n",
        );
        let args = PluginArgs {
            plugins: vec![folder.path().join("extra.wasm"), folder.path().join("policy.yaml")],
            plugin_settings: vec![pair("erste={\"a\":1}").unwrap()],
            plugin_failure: vec![pair("late=ignore").unwrap()],
            store: StoreArgs::at(folder.path().join("no-store")),
            policy: PolicyArgs::default(),
        };
        let chosen = args.chosen(&Defaults::built_in()).unwrap();
        let names: Vec<&str> = chosen.plugins.iter().map(|p| p.name.as_str()).collect();
        assert_eq!(names, ["erste", "extra", "late"]);
        assert_eq!(
            chosen.overrides,
            [
                "--plugin-failure: a failure of late is ignored, whatever the policy says",
                "--plugin-settings: erste has other settings than in the policy",
            ]
        );
        // The journal's text is enough to resume the run, and has only the location of a secret.
        let kept = serde_json::to_string(&chosen.plugins).unwrap();
        assert_eq!(serde_json::from_str::<Vec<ChosenPlugin>>(&kept).unwrap(), chosen.plugins);
        assert!(kept.contains(&format!("{}/hook.txt", folder.path().display())), "{kept}");
    }
}
