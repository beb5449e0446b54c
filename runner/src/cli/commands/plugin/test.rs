//! `runner plugin test`: a plugin against scenario files, without a cluster.

use std::path::{Path, PathBuf};
use std::time::Duration;

use notify::{RecommendedWatcher, RecursiveMode, Watcher};
use runner_config::policy;
use runner_config::policy::PolicyFile;
use runner_core::Failure;
use runner_devkit::authoring::Project;
use runner_devkit::scenario::{Difference, Report, Scenario, Subject};
use runner_devkit::{authoring, scenario};
use runner_host::{PluginSource, Role, StandalonePlugin};
use runner_policy::resolver::{self, Located};
use runner_policy::rule_files::RuleFiles;
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::cli::args::scenario::{ScenarioArgs, show_report};
use crate::cli::args::store::StoreArgs;
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;

/// How long to wait for further changes after one: editors and builds write several files.
const QUIET: Duration = Duration::from_millis(200);

/// Folders that builds write into. A change in them is not a reason to build again.
const BUILT: [&str; 6] = ["build", "dist", "node_modules", "target", "vendor", "__pycache__"];

#[derive(Clone, Debug, clap::Args)]
pub(in crate::cli) struct Args {
    /// The plugin: a `.wasm` component, `builtin:NAME`, an accepted plugin, or a project directory, which is built first
    #[arg(value_name = "COMPONENT|PROJECT")]
    plugin: PathBuf,
    /// Scenario files and directories of them [default: the directory `scenarios` of the project, or of the current folder]
    scenarios: Vec<PathBuf>,
    #[command(flatten)]
    test: ScenarioArgs,
    /// Use the settings that this policy gives the plugin, in each scenario that has none of its own
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// Test again whenever the plugin, its sources or the scenarios change; Ctrl-C stops it
    #[arg(long, short)]
    watch: bool,
    /// Fetch nothing while building
    #[arg(long)]
    offline: bool,
    #[command(flatten)]
    store: StoreArgs,
}

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    let args = args.resolve_rules();
    if !args.watch {
        return args.once(context).await;
    }
    let mut changes = Changes::watch(&args)?;
    let test_forever = async {
        loop {
            if let Err(failure) = args.once(context).await {
                context.renderer.print_error(&failure, context.printer);
            }
            context.printer.say("waiting for changes; press Ctrl-C to stop");
            changes.next().await;
        }
    };
    // One listener lasts from before the first test to the end, because a signal that finds none is lost.
    tokio::select! {
        biased;
        _ = tokio::signal::ctrl_c() => Ok(ExitStatus::Success),
        never = test_forever => never,
    }
}

impl Args {
    /// A project in CEL or Rego has nothing to build: it is a policy for the built-in plugin.
    fn resolve_rules(mut self) -> Self {
        let policy = self.plugin.join("policy.yaml");
        if policy.is_file() && !self.plugin.join("runner-plugin.toml").exists() {
            if self.scenarios.is_empty() {
                self.scenarios.push(self.folder());
            }
            let is_rego = |entry: &policy::Plugin| entry.source.0 == "builtin:rego";
            let has_rego = PolicyFile::read(&policy).is_ok_and(|file| file.policy.spec.plugins.first().is_some_and(is_rego));
            self.policy.get_or_insert(policy);
            self.plugin = if has_rego { "builtin:rego" } else { "builtin:cel-rules" }.into();
        }
        self
    }

    async fn once(&self, context: &Context) -> CommandResult {
        self.test.finish(&self.plugin, self.play_all(context).await, context)
    }

    async fn play_all(&self, context: &Context) -> Result<Vec<Report>, Failure> {
        let mut found = self.test.read(Subject::Plugin, &self.scenarios, self.folder())?;
        let entry = self.find_entry()?;
        if let Some(policy::Plugin { settings, .. }) = &entry {
            let without = found.iter_mut().filter(|(_, scenario)| scenario.settings.is_empty());
            without.for_each(|(_, scenario)| scenario.settings.clone_from(settings));
        }
        let plugin = self.plugin(context).await?;
        let mut reports = Vec::new();
        for (file, scenario) in &found {
            let mut report = scenario::play(scenario, file, &plugin, &context.renderer).await;
            if let Some(what) = entry.as_ref().and_then(|entry| explain_unasked(entry, scenario, &plugin)) {
                report.differences.insert(0, Difference { what, expected: Vec::new(), got: Vec::new() });
                report.passed = false;
            }
            reports.push(show_report(report, context));
        }
        Ok(reports)
    }

    /// Returns the policy's entry with this component, if a policy was given.
    fn find_entry(&self) -> Result<Option<policy::Plugin>, Failure> {
        let Some(path) = &self.policy else { return Ok(None) };
        let policy = PolicyFile::read(path).map_err(Failure::bad_input)?.policy;
        let name_of = |path: &Path| PluginSource { path: path.to_owned(), name: None }.name();
        let component = name_of(&self.plugin);
        let is_it = |plugin: &&policy::Plugin| {
            name_of(Path::new(&plugin.source.0)) == component || plugin.name.as_ref().is_some_and(|name| name.0 == component)
        };
        let mut found = policy.spec.plugins.iter().filter(is_it);
        match (found.next(), found.next()) {
            (Some(plugin), None) => {
                let mut plugin = plugin.clone();
                let folder = path.parent().unwrap_or(path);
                RuleFiles::Folder(folder)
                    .inline(Path::new(&plugin.source.0), &mut plugin.settings)
                    .map_err(Failure::bad_input)?;
                Ok(Some(plugin))
            }
            (None, _) => Err(Failure::bad_input(format!("{} has no plugin {component}", path.display()))
                .hint("the policy names it by its file or by `name`")),
            (Some(_), Some(_)) => Err(Failure::bad_input(format!("{} has several plugins {component}", path.display()))
                .hint("test each with a policy of its own")),
        }
    }

    fn folder(&self) -> PathBuf {
        if self.plugin.is_dir() { self.plugin.join("scenarios") } else { PathBuf::from("scenarios") }
    }

    /// Loads the component. Builds it first if a project was given.
    async fn plugin(&self, context: &Context) -> Result<StandalonePlugin, Failure> {
        let Located { path: plugin, name } = resolver::locate(&self.plugin, &self.store.to_absolute(), &context.defaults)?;
        let offline = self.offline;
        let (printer, cache) = (context.printer, context.defaults.plugin_cache());
        let loading = tokio::task::spawn_blocking(move || {
            let component = match plugin.is_dir() {
                true => {
                    let project = Project::load(&plugin).map_err(Failure::bad_input)?;
                    authoring::build(&project, &project.component(), offline, cache.as_deref(), &|line| {
                        printer.say_verbatim(line)
                    })
                    .map_err(Failure::bad_input)?;
                    project.component()
                }
                false => plugin,
            };
            StandalonePlugin::load(&component, name.as_deref(), cache.as_deref()).map_err(Failure::bad_input)
        });
        loading.await.map_err(|e| Failure::bad_input(format!("the plugin could not be loaded: {e}")))?
    }
}

/// Says so if a scenario tests an answer that no run under this policy would ask for.
fn explain_unasked(entry: &policy::Plugin, scenario: &Scenario, plugin: &StandalonePlugin) -> Option<String> {
    let operation = scenario.change.as_ref().map(|change| change.operation).unwrap_or_default();
    let is_judge = plugin.roles().iter().any(|role| *role != Role::Notifier);
    let is_question = scenario.expect.problems.is_none() && scenario.events.is_none();
    let is_lost = scenario.change.as_ref().is_some_and(|change| change.leaving_is_lost == Some(true));
    let is_asked = entry.triggers().is_asked_about(operation) || (entry.operations.is_none() && !is_lost);
    (is_judge && is_question && !is_asked).then(|| {
        format!("a real run would not ask it about this change: add `{operation}` to its `operations` in the policy")
    })
}

/// Watches files for changes.
struct Changes {
    told: mpsc::Receiver<()>,
    /// Watches until it is dropped.
    _watcher: RecommendedWatcher,
}

impl Changes {
    fn watch(args: &Args) -> Result<Self, Failure> {
        let unwatchable = |e: notify::Error| Failure::bad_input(format!("cannot watch for changes: {e}"));
        let (tell, told) = mpsc::channel(1);
        let root = args.plugin.canonicalize().unwrap_or_else(|_| args.plugin.clone());
        let inside = root.clone();
        // The report may lie in the project, and writing it must not start another test.
        let report = args.test.locate_junit();
        let changed = move |event: notify::Result<notify::Event>| {
            if event.is_ok_and(|event| matters(&event, &inside) && !is_about(&event, report.as_deref())) {
                // If the channel is full, a change is already reported.
                let _ = tell.try_send(());
            }
        };
        let mut watcher = notify::recommended_watcher(changed).map_err(unwatchable)?;
        let mut places =
            vec![(folder_of(&root), if root.is_dir() { RecursiveMode::Recursive } else { RecursiveMode::NonRecursive })];
        let scenarios = if args.scenarios.is_empty() { vec![args.folder()] } else { args.scenarios.clone() };
        places.extend(scenarios.iter().chain(&args.policy).map(|path| (folder_of(path), RecursiveMode::NonRecursive)));
        for (place, mode) in places {
            watcher.watch(&place, mode).map_err(unwatchable)?;
        }
        Ok(Self { told, _watcher: watcher })
    }

    /// Waits for a change, and until no further one follows.
    async fn next(&mut self) {
        if self.told.recv().await.is_none() {
            return std::future::pending().await;
        }
        while timeout(QUIET, self.told.recv()).await.is_ok_and(|told| told.is_some()) {}
    }
}

/// Returns the folder to watch. Editors replace files, so a watch on the file itself would soon see nothing.
fn folder_of(path: &Path) -> PathBuf {
    if path.is_dir() {
        return path.to_owned();
    }
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).map_or_else(|| PathBuf::from("."), Path::to_owned)
}

/// Whether a change may come from the author: something was written, and not by a build of this project.
fn matters(event: &notify::Event, root: &Path) -> bool {
    use notify::EventKind;
    use notify::event::ModifyKind;
    let written = match event.kind {
        EventKind::Create(_) | EventKind::Remove(_) => true,
        EventKind::Modify(kind) => !matches!(kind, ModifyKind::Metadata(_)),
        _ => false,
    };
    written && event.paths.iter().any(|path| watched(path, root))
}

/// Whether the event is about nothing but this file, or a folder that was created for it.
fn is_about(event: &notify::Event, file: Option<&Path>) -> bool {
    file.is_some_and(|file| event.paths.iter().all(|path| file.starts_with(path)))
}

/// Whether this is a scenario, the component, or a source of the project, and not another file beside them.
fn watched(path: &Path, root: &Path) -> bool {
    let scenario = path.extension().is_some_and(|e| e == "yaml" || e == "yml" || e == "rego");
    path == root || path.strip_prefix(root).map_or(scenario, |inside| !built(inside))
}

/// Whether a path inside a project is written by its build, or is an editor's temporary file.
fn built(inside: &Path) -> bool {
    let name = |part: std::path::Component<'_>| part.as_os_str().to_string_lossy().into_owned();
    // The project itself may be in a folder named `build`, so only the path inside it counts.
    inside.components().map(name).any(|name| {
        BUILT.contains(&name.as_str())
            || (name.starts_with('.') && name != ".")
            || name.ends_with('~')
            || name == PROJECT_LOCK
    })
}

/// Written by a package manager, not by the author.
const PROJECT_LOCK: &str = "package-lock.json";

#[cfg(test)]
mod tests {
    use notify::event::{AccessKind, CreateKind, DataChange, ModifyKind};
    use notify::{Event, EventKind};
    use runner_devkit::authoring::PROJECT_FILE;

    use super::*;

    #[test]
    fn only_what_people_write_starts_a_test() {
        let event = |kind, path: &str| Event::new(kind).add_path(path.into());
        let modified = EventKind::Modify(ModifyKind::Data(DataChange::Any));
        let root = Path::new("/home/p/build/mine");
        assert!(matters(&event(modified, "/home/p/build/mine/src/main.go"), root));
        assert!(matters(&event(EventKind::Create(CreateKind::File), "/elsewhere/scenarios/a.yaml"), root));
        assert!(matters(&event(modified, &format!("/home/p/build/mine/{PROJECT_FILE}")), root));
        for path in ["build/mine.wasm", ".runner/x", "node_modules/a/b.js", "src/.main.go.swp", "src/main.go~"] {
            assert!(!matters(&event(modified, &format!("/home/p/build/mine/{path}")), root), "{path}");
        }
        assert!(!matters(&event(EventKind::Access(AccessKind::Any), "/home/p/build/mine/src/main.go"), root));
        assert!(matters(&event(modified, "/x/p.wasm"), Path::new("/x/p.wasm")), "the component itself");
        assert!(!matters(&event(modified, "/x/test.log"), Path::new("/x/p.wasm")), "what lies beside it");
    }
}
