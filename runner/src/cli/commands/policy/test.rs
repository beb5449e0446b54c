//! `runner policy test`: a whole policy against scenario files, without a cluster.

use std::collections::btree_map::{BTreeMap, Entry};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use runner_config::capabilities::NoCapabilities;
use runner_core::Failure;
use runner_core::event::NullSink;
use runner_devkit::scenario;
use runner_devkit::scenario::{PolicyPlugin, Report, Scenario, Subject};
use runner_host::{Loading, PluginConfig, Plugins, StandalonePlugin};
use runner_policy::chosen_plugin::ChosenPlugin;
use runner_policy::defaults::Defaults;

use crate::cli::args::scenario::{ScenarioArgs, show_report};
use crate::cli::args::store::StoreArgs;
use crate::cli::invocation::context::{CommandResult, Context};

/// The flag that a scenario's `overrideReason` stands for.
const OVERRIDE_FLAG: &str = "--override-policy";

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    /// The policy, a `.yaml` file
    #[arg(value_name = "POLICY")]
    file: PathBuf,
    /// Scenario files and directories of them [default: the directory `scenarios` beside the policy]
    scenarios: Vec<PathBuf>,
    #[command(flatten)]
    test: ScenarioArgs,
    #[command(flatten)]
    store: StoreArgs,
}

pub(super) async fn run(args: &Args, context: &Context) -> CommandResult {
    args.test.finish(&args.file, play_all(args, context).await, context)
}

async fn play_all(args: &Args, context: &Context) -> Result<Vec<Report>, Failure> {
    let defaults = &context.defaults;
    let (_, chosen, _) = super::read_policy(args.file.clone(), args.store.open(defaults)?.as_ref(), defaults)?;
    let scenarios = args.test.read(Subject::Policy, &args.scenarios, args.file.with_file_name("scenarios"))?;
    refuse_banned_override(&scenarios, defaults)?;
    let plugins = load_plugins(chosen, defaults).await?;

    let mut reports = Vec::new();
    for (file, scenario) in &scenarios {
        reports.push(show_report(scenario::play_policy(scenario, file, &plugins, &context.renderer).await, context));
    }
    Ok(reports)
}

/// Fails if a scenario overrides the policy where no run can.
fn refuse_banned_override(scenarios: &[(String, Scenario)], defaults: &Defaults) -> Result<(), Failure> {
    let Some(profile) = &defaults.profile else { return Ok(()) };
    let ban = profile.profile.banned.iter().find(|banned| banned.flag.0 == OVERRIDE_FLAG);
    let overriding =
        scenarios.iter().find(|(_, it)| it.change.as_ref().is_some_and(|change| change.override_reason.is_some()));
    let Some((ban, (file, scenario))) = ban.zip(overriding) else { return Ok(()) };
    let text = format!(
        "{file}: {:?} has an `overrideReason`, but {OVERRIDE_FLAG} is banned by the profile {}: {}",
        scenario.name,
        profile.title(),
        ban.reason.0
    );
    Err(Failure::bad_input(text).hint("omit that scenario under this profile"))
}

async fn load_plugins(chosen: Vec<ChosenPlugin>, defaults: &Defaults) -> Result<Vec<PolicyPlugin>, Failure> {
    let cache = defaults.plugin_cache();
    let configs: Vec<PluginConfig> =
        chosen.iter().map(|plugin| plugin.config(&defaults.distribution)).collect::<Result<_, _>>()?;
    // What a run refuses at load is refused here in the same words: digests, grants, settings. The nodes' secrets and
    // certificates need not exist on this machine.
    let loaded = Plugins::load(configs.clone(), Loading::new(cache.clone(), Arc::new(NoCapabilities), Arc::new(NullSink)));
    loaded.ready().await.map_err(Failure::bad_input)?;
    super::refuse_mistakes(&loaded).await?;
    let mut descriptions = Vec::new();
    for config in &configs {
        descriptions.push(loaded.find_description(&config.name).await.unwrap_or_default());
    }
    drop(loaded);

    let loading = tokio::task::spawn_blocking(move || {
        let mut components: BTreeMap<PathBuf, StandalonePlugin> = BTreeMap::new();
        let mut plugins = Vec::new();
        for ((plugin, mut config), description) in chosen.into_iter().zip(configs).zip(descriptions) {
            description.fill_defaults(&mut config, None);
            let triggers = description.narrow(&plugin.resolve_triggers());
            let component = match components.entry(config.path.clone()) {
                Entry::Occupied(loaded) => loaded.into_mut(),
                Entry::Vacant(free) => free.insert(load_component(&config, cache.as_deref())?),
            };
            let component = component.for_entry(&config, description);
            plugins.push(PolicyPlugin::new(component, config, triggers, plugin.mandatory.is_some()));
        }
        Ok(plugins)
    });
    loading.await.map_err(|error| Failure::bad_input(format!("the plugins could not be loaded: {error}")))?
}

fn load_component(config: &PluginConfig, cache: Option<&Path>) -> Result<StandalonePlugin, Failure> {
    let load = |path: &Path| StandalonePlugin::load(path, Some(&config.name), cache).map_err(Failure::bad_input);
    let Some(embedded) = config.embedded else { return load(&config.path) };
    // A component that a vendor has built into the program has no file.
    let copy = tempfile::NamedTempFile::new().and_then(|file| std::fs::write(&file, embedded.0).map(|()| file));
    load(
        copy.map_err(|error| Failure::bad_input(format!("cannot make a temporary copy of {}: {error}", config.name)))?
            .path(),
    )
}
