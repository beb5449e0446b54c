//! Arguments about the plugins: which are asked, with which settings, and what happens to the join when one fails.

use std::path::PathBuf;

use runner_core::Failure;
use runner_policy::request::{PolicyRequest, read_policy_variable};

use super::policy::PolicyArgs;
use super::store::StoreArgs;

/// Arguments about plugins.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Plugins")]
pub(crate) struct PluginArgs {
    /// WebAssembly plugins: health checks, promotion criteria and notifiers; each is `builtin:NAME`, a `.wasm` component, a
    /// directory of them, an accepted plugin by name or as oci://…, or a policy file (`.yaml`); may be given several times
    #[arg(long, value_name = "PATH", num_args = 1.., value_delimiter = ',')]
    plugins: Vec<PathBuf>,
    #[command(flatten)]
    store: StoreArgs,
    /// A plugin's settings as a JSON object, or `@FILE` with one; NAME is the plugin's file name without `.wasm`.
    /// Replaces all settings that a named policy gives the plugin, which the run reports
    #[arg(long, value_name = "NAME=JSON", value_parser = pair)]
    plugin_settings: Vec<(String, String)>,
    /// What to do if a plugin fails to answer: `fail` (the default for checks and promotion) or `ignore` (the default
    /// for notifiers). Overrides a named policy, which the run reports
    #[arg(long, value_name = "NAME=POLICY", value_parser = pair)]
    plugin_failure: Vec<(String, String)>,
    #[command(flatten)]
    pub(crate) policy: PolicyArgs,
}

impl PluginArgs {
    /// Returns what these arguments say, for a command without limits of its own.
    pub(crate) fn to_request(&self) -> Result<PolicyRequest, Failure> {
        Ok(PolicyRequest {
            files: self.policy.policy.iter().cloned().chain(read_policy_variable()).collect(),
            plugins: self.plugins.clone(),
            store: self.store.to_absolute(),
            plugin_settings: self.plugin_settings.clone(),
            plugin_failure: self.plugin_failure.clone(),
            labels: self.policy.collect_labels()?,
            override_reason: self.policy.override_policy.clone(),
            ..PolicyRequest::default()
        })
    }
}

fn pair(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("write it as NAME=VALUE")?;
    Ok((name.to_owned(), value.to_owned()))
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;
    use runner_policy::chosen_plugin::ChosenPlugin;
    use runner_policy::defaults::Defaults;

    use super::*;

    fn args(settings: &str) -> PluginArgs {
        PluginArgs { plugin_settings: vec![pair(settings).unwrap()], ..PluginArgs::default() }
    }

    #[test]
    fn bad_settings_say_what_and_where() {
        insta::assert_snapshot!(args("steady-sync=[1]").to_request().unwrap().read(&Defaults::built_in()).unwrap_err().message.plain(), @r#"--plugin-settings: steady-sync: the settings must be a JSON object, for example {"maxLag": 10}"#);
        insta::assert_snapshot!(args("steady-sync={").to_request().unwrap().read(&Defaults::built_in()).unwrap_err().message.plain(), @"--plugin-settings: steady-sync: not JSON: EOF while parsing an object at line 1 column 1");
        insta::assert_snapshot!(args("steady={}").to_request().unwrap().read(&Defaults::built_in()).unwrap_err().message.plain(), @"--plugin-settings: there is no plugin steady");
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
        let chosen = args.to_request().unwrap().read(&Defaults::built_in()).unwrap();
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
