//! `runner plugin replay`: asks the plugins of a recorded run the same questions again.

use std::collections::BTreeMap;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use runner_core::{Failure, message, runner, user_file};
use runner_devkit::recording;
use runner_devkit::recording::{Recorded, RecordedPlugin, Recording, read, replay, scenarios};
use runner_host::{Builtin, StandalonePlugin, digest_of};
use runner_node::state::{RecordingFile, StateDir};
use runner_policy::builtins;
use serde::Serialize;

use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;

/// The number of differences that are shown for each plugin. Further ones are only counted.
const SHOWN: usize = 10;

/// The largest record of a run that is read for its member's name, in bytes.
const MAX_RECORD_SIZE: u64 = 16 << 20;

#[derive(Clone, Debug, clap::Args)]
pub(in crate::cli) struct Args {
    #[command(flatten)]
    state: StateArgs,
    /// The run: its id or the beginning of it, a member's name for the last run of that member, or a recording's file.
    /// Without it, the recorded runs are listed
    run: Option<String>,
    /// Use another component in place of this plugin's; may be given several times
    #[arg(long, value_name = "NAME=FILE", value_parser = pair)]
    plugin: Vec<(String, PathBuf)>,
    /// Write each plugin's calls as a scenario file into this directory, instead of repeating them
    #[arg(long, value_name = "DIR", conflicts_with = "plugin")]
    scenarios: Option<PathBuf>,
}

/// The results of replaying one plugin's calls.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Outcomes {
    plugin: String,
    component: PathBuf,
    /// The component's digest during the run.
    recorded_digest: String,
    /// The digest of the component that was asked again.
    digest: String,
    calls: usize,
    differences: Vec<CallDifference>,
}

/// A call whose answer differs from the recorded one.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct CallDifference {
    /// The call's number in the recording, from 1.
    call: usize,
    question: &'static str,
    now: String,
    differences: Vec<String>,
}

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    let Some(run) = &args.run else { return list(&args.state, context) };
    let file = find(&args.state, run, context)?;
    let recording = read(&file).map_err(Failure::bad_input)?;
    if let Some(folder) = &args.scenarios {
        return write_scenarios(&recording, folder, context);
    }
    let components = components(&recording, &args.plugin, file.parent().unwrap_or(&file), context)?;
    let mut all = Vec::new();
    for (plugin, component) in components {
        all.push(ask_again(&recording, &plugin, component, context.defaults.plugin_cache()).await?);
    }
    show(&recording, &all, context);
    let same = all.iter().all(|plugin| plugin.differences.is_empty());
    Ok(if same { ExitStatus::Success } else { ExitStatus::Differs })
}

/// Writes a scenario file for each plugin. Fails if a file already exists, as it may have been edited.
fn write_scenarios(recording: &Recording, folder: &Path, context: &Context) -> CommandResult {
    let cannot = |path: &Path, e: &std::io::Error| Failure::bad_input(format!("cannot write {}: {e}", path.display()));
    std::fs::create_dir_all(folder).map_err(|e| cannot(folder, &e))?;
    let mut names: Vec<&str> = recording.calls.iter().map(|call| call.plugin.name.as_str()).collect();
    names.sort_unstable();
    names.dedup();
    for name in names {
        let calls = recording.calls.iter().filter(|call| call.plugin.name == name);
        let Some(text) = scenarios(calls) else { continue };
        let file = folder.join(format!("{}.yaml", name.replace('/', "-")));
        let mut new = std::fs::OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(&file)
            .map_err(|e| cannot(&file, &e))?;
        std::io::Write::write_all(&mut new, text.as_bytes()).map_err(|e| cannot(&file, &e))?;
        let _ = context.printer.data(&file.display().to_string());
    }
    Ok(ExitStatus::Success)
}

/// Finds a recording by its file, by the member's name, or by the beginning of the run's id.
fn find(state: &StateArgs, run: &str, context: &Context) -> Result<PathBuf, Failure> {
    let path = Path::new(run);
    if path.is_file() {
        return Ok(path.to_owned());
    }
    let state = state.resolve(&context.defaults)?;
    let all = state.recordings();
    // In a repeated join, plugins only check their settings.
    let has_verdicts = |path: &Path| {
        recording::read(path).map_or(true, |read| read.calls.iter().any(|call| call.question.name() != "settings"))
    };
    let runs: Vec<&RecordingFile> = all.iter().filter(|r| r.member == run || read_member(&state, r) == run).collect();
    let of_member = runs.iter().rfind(|r| has_verdicts(&r.path)).or(runs.last());
    let mut by_id = all.iter().filter(|r| r.run.starts_with(run));
    match (of_member, by_id.next(), by_id.next()) {
        (Some(last), ..) => Ok(last.path.clone()),
        (None, Some(only), None) => Ok(only.path.clone()),
        (None, Some(_), Some(_)) => {
            Err(Failure::bad_input(format!("several recorded runs begin with {run}")).hint("give more of the id"))
        }
        (None, None, _) => Err(Failure::bad_input(format!("there is no recorded run {run} in {}", state.path.display()))
            .hint(message!("{} lists the recorded runs", runner!(PluginReplay)))),
    }
}

/// Returns the member that a run was about. Promotions and removals share a folder, so only the run's record tells.
fn read_member(state: &StateDir, found: &RecordingFile) -> String {
    let read = || {
        let bytes = user_file::read(&state.member(&found.member).record_file(&found.run), MAX_RECORD_SIZE).ok()?;
        let record: serde_json::Value = serde_json::from_slice(&bytes).ok()?;
        record["member"].as_str().map(str::to_owned)
    };
    read().unwrap_or_else(|| found.member.clone())
}

/// Returns each plugin of the run with the component to ask: the recorded one, or the one given with `--plugin`.
fn components(
    recording: &Recording,
    given: &[(String, PathBuf)],
    folder: &Path,
    context: &Context,
) -> Result<Vec<(Arc<RecordedPlugin>, PathBuf)>, Failure> {
    let mut plugins: Vec<Arc<RecordedPlugin>> = Vec::new();
    for call in &recording.calls {
        if !plugins.iter().any(|p| p.name == call.plugin.name && p.digest == call.plugin.digest) {
            plugins.push(call.plugin.clone());
        }
    }
    if let Some((stray, _)) = given.iter().find(|(name, _)| !plugins.iter().any(|p| p.name == *name)) {
        let names: Vec<&str> = plugins.iter().map(|p| p.name.as_str()).collect();
        return Err(Failure::bad_input(format!("--plugin: the run had no plugin {stray}"))
            .hint(format!("its plugins were {}", names.join(", "))));
    }
    let component = |plugin: Arc<RecordedPlugin>| {
        if let Some((_, file)) = given.iter().find(|(name, _)| *name == plugin.name) {
            return Ok((plugin, file.clone()));
        }
        if let Some(path) = builtins::find_version(&plugin.path, &plugin.digest, folder) {
            return Ok((plugin, path));
        }
        if Builtin::find(&plugin.path).is_some() {
            let source = plugin.path.clone();
            context
                .print_warning(format!("the run has kept no copy of its {}, so this version's is asked", source.display()));
            return Ok((plugin, source));
        }
        let another = format!("try another component with --plugin {}=FILE", plugin.name);
        let gone = |e: &str| {
            Failure::bad_input(format!("the component of {} cannot be read: {e}", plugin.name)).hint(another.clone())
        };
        let digest = digest_of(&plugin.path).map_err(|e| gone(&e.message.quote()))?;
        let (then, path) = (&plugin.digest, plugin.path.display());
        Err(Failure::bad_input(format!(
            "the component of {} has changed: {path} was {then} in the run and is now {digest}",
            plugin.name
        ))
        .hint("restore the original file to replay the run as it was")
        .hint(another))
    };
    plugins.into_iter().map(component).collect()
}

async fn ask_again(
    recording: &Recording,
    plugin: &Arc<RecordedPlugin>,
    component: PathBuf,
    cache: Option<PathBuf>,
) -> Result<Outcomes, Failure> {
    let loading = {
        let (component, name) = (component.clone(), plugin.name.clone());
        tokio::task::spawn_blocking(move || StandalonePlugin::load(&component, Some(&name), cache.as_deref()))
    };
    let loaded = loading
        .await
        .map_err(|e| Failure::bad_input(format!("{} could not be loaded: {e}", plugin.name)))?
        .map_err(Failure::bad_input)?;
    let mut outcomes = Outcomes {
        plugin: plugin.name.clone(),
        component,
        recorded_digest: plugin.digest.clone(),
        digest: loaded.digest(),
        calls: 0,
        differences: Vec::new(),
    };
    let is_its = |call: &Recorded| call.plugin.name == plugin.name && call.plugin.digest == plugin.digest;
    for (n, call) in recording.calls.iter().enumerate().filter(|(_, call)| is_its(call)) {
        outcomes.calls += 1;
        let differences = match replay(&loaded, call).await {
            Ok(replayed) => replayed.differences,
            Err(refused) => vec![refused.message.quote()],
        };
        if !differences.is_empty() {
            let (question, now) = (call.question.name(), call.now.to_string());
            outcomes.differences.push(CallDifference { call: n + 1, question, now, differences });
        }
    }
    Ok(outcomes)
}

fn show(recording: &Recording, all: &[Outcomes], context: &Context) {
    let data = |text: &str| {
        // It is not an error if nothing reads stdout any more.
        let _ = context.printer.data(text);
    };
    if context.global.output == Output::Json {
        let document = serde_json::json!({ "run": recording.run, "missing": recording.missing, "plugins": all });
        return data(&format!("{document:#}"));
    }
    let style = context.printer.stdout.style;
    for plugin in all {
        let same = plugin.calls - plugin.differences.len();
        let calls = if plugin.calls == 1 { "call" } else { "calls" };
        let other = if plugin.digest == plugin.recorded_digest { "" } else { " (another component)" };
        data(&style.clean(&format!("{}{other}: {} {calls}, {same} as in the run", plugin.plugin, plugin.calls)));
        for CallDifference { call, question, now, differences } in plugin.differences.iter().take(SHOWN) {
            data(&style.clean(&format!("    call {call}, {question}, {now}")));
            differences.iter().for_each(|line| data(&style.clean(&format!("        {line}"))));
        }
        if plugin.differences.len() > SHOWN {
            data(&format!("    and {} more", plugin.differences.len() - SHOWN));
        }
    }
    for missing in &recording.missing {
        context.printer.print_warning(&format!("not in the recording: {missing}"));
    }
}

fn list(state: &StateArgs, context: &Context) -> CommandResult {
    let state = state.resolve(&context.defaults)?;
    let mut runs = Vec::new();
    for found in state.recordings() {
        let recording = match recording::read(&found.path) {
            Ok(recording) => recording,
            Err(what) => {
                context.printer.print_warning(&what);
                continue;
            }
        };
        let mut plugins = BTreeMap::new();
        recording.calls.iter().for_each(|call| *plugins.entry(call.plugin.name.clone()).or_insert(0) += 1);
        runs.push((RecordingFile { member: read_member(&state, &found), ..found }, recording, plugins));
    }
    let shown = match context.global.output {
        Output::Json => {
            let run = |(found, recording, plugins): &(RecordingFile, Recording, BTreeMap<String, u64>)| {
                serde_json::json!({
                    "run": found.run, "member": found.member, "started": recording.started, "calls": plugins,
                    "file": found.path,
                })
            };
            format!("{:#}", runs.iter().map(run).collect::<serde_json::Value>())
        }
        Output::Text if runs.is_empty() => {
            context.printer.say(&format!("no run with plugins is recorded in {}", state.path.display()));
            return Ok(ExitStatus::Success);
        }
        Output::Text => {
            let line = |(found, recording, plugins): &(RecordingFile, Recording, BTreeMap<String, u64>)| {
                let started = recording.started.map(|at| at.strftime("%Y-%m-%d %H:%M:%SZ").to_string()).unwrap_or_default();
                let calls: Vec<String> = plugins.iter().map(|(name, calls)| format!("{name} {calls}")).collect();
                let text = format!("{}  {started}  {}  {}", found.run, found.member, calls.join(", "));
                context.printer.stdout.style.clean(&text)
            };
            runs.iter().map(line).collect::<Vec<_>>().join("\n")
        }
    };
    let _ = context.printer.data(&shown);
    Ok(ExitStatus::Success)
}

fn pair(text: &str) -> Result<(String, PathBuf), String> {
    let (name, file) = text.split_once('=').ok_or("write it as NAME=FILE")?;
    Ok((name.to_owned(), file.into()))
}
