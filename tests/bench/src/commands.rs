//! Measures the commands that load plugins, with an empty and with a filled cache.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use runner_harness::{SOON, Spawned, free_port, http_get};
use serde_json::{Value, json};

use crate::join::command::{build_command, run_to_end};
use crate::join::site::Site;
use crate::policies::{write_cel_entry, write_component_entry, write_policy, write_rego_entry};
use crate::stats::Spread;

/// How many entries the large policy has in each of CEL and Rego.
const LARGE_ENTRIES: usize = 24;

const SCENARIOS: usize = 10;

const PROBE_INTERVAL: Duration = Duration::from_millis(10);

#[derive(Clone, Copy)]
enum Task {
    Status,
    Check,
    Apply,
    Test,
    Build,
    Watch,
}

const TASKS: [(Task, &str); 6] = [
    (Task::Status, "`status`"),
    (Task::Check, "`check`"),
    (Task::Apply, "`policy apply`"),
    (Task::Test, "`policy test`"),
    (Task::Build, "`plugin build`"),
    (Task::Watch, "`watch`, until it is ready"),
];

/// What a team has.
struct Input {
    rules: Vec<Value>,
    /// Its own plugins. A cluster stores them only in a signed policy, so `policy apply` goes without them.
    components: Vec<Value>,
    /// The language of the plugin that it builds.
    language: &'static str,
}

struct Bench<'a> {
    runner: &'a Path,
    site: Site<'a>,
}

/// Prints a table of medians. `components` are the large policy's own plugins.
pub(crate) async fn measure(runner: &Path, site: Site<'_>, components: &[PathBuf], rounds: usize) -> Result<()> {
    let bench = Bench { runner, site };
    let notifier = json!({ "source": "builtin:run-summary", "notifyOn": ["end", "voters"] });
    let many_rules = (0..LARGE_ENTRIES).flat_map(|number| [write_cel_entry(number), write_rego_entry(number)]);
    let small = Input { rules: vec![write_cel_entry(0), notifier.clone()], components: Vec::new(), language: "js" };
    let large = Input {
        rules: many_rules.chain([notifier]).collect(),
        components: components.iter().map(|component| write_component_entry(component)).collect(),
        language: "python",
    };

    println!("| command, s | small, cold | small, warm | large, cold | large, warm |\n| --- | --- | --- | --- | --- |");
    for (task, name) in TASKS {
        let mut columns: [Vec<f64>; 4] = Default::default();
        for _ in 0..rounds {
            for (input, cold_and_warm) in [&small, &large].into_iter().zip(columns.chunks_mut(2)) {
                bench.prepare(input).await?;
                for column in cold_and_warm {
                    column.push(bench.time(task).await.context(name)?.as_secs_f64());
                    // `status` compiles nothing, so it cannot fill the cache itself.
                    if matches!(task, Task::Status) {
                        bench.time(Task::Check).await?;
                    }
                }
            }
        }
        let medians = columns.into_iter().filter_map(Spread::of).map(|spread| format!("{:.2}", spread.median));
        println!("| {name} | {} |", Vec::from_iter(medians).join(" | "));
    }
    Ok(())
}

impl Bench<'_> {
    fn locate(&self, name: &str) -> PathBuf {
        self.site.cluster.scratch.join("node").join(name)
    }

    /// Makes a new node with these files, and nothing in its cache.
    async fn prepare(&self, input: &Input) -> Result<()> {
        if self.locate("").exists() {
            std::fs::remove_dir_all(self.locate(""))?;
        }
        let scratch = &self.site.cluster.scratch;
        scratch.write("node/stored.yaml", write_policy("stored", input.rules.clone()));
        scratch.write("node/policy.yaml", write_policy("own", [&input.rules[..], &input.components].concat()));
        let write_scenario = |number| format!("name: join {number}\nexpect: {{decision: allowed}}\n");
        scratch.write("node/scenarios/joins.yaml", Vec::from_iter((0..SCENARIOS).map(write_scenario)).join("---\n"));
        let new = ["plugin", "new", "project", "--role", "promotion", "--lang", input.language];
        run_to_end(self.make_command(&new)).await.map(drop)
    }

    async fn time(&self, task: Task) -> Result<Duration> {
        let mut command = match task {
            Task::Status => self.connect(&["status"]),
            Task::Check => build_command(self.runner, &self.site, &["check"]),
            Task::Apply => self.connect(&["policy", "apply", "stored.yaml", "--yes", "--go-back"]),
            Task::Test => self.make_command(&["policy", "test", "policy.yaml"]),
            Task::Build => self.make_command(&["plugin", "build", "--offline", "project"]),
            Task::Watch => return self.time_watcher().await,
        };
        command.env("RUNNER_CACHE_DIR", self.locate("cache"));
        if matches!(task, Task::Status | Task::Check) {
            command.env("RUNNER_POLICY", self.locate("policy.yaml"));
        }
        let began = Instant::now();
        run_to_end(command).await?;
        let time = began.elapsed();
        if matches!(task, Task::Apply) {
            run_to_end(self.connect(&["policy", "delete", "stored", "--yes"])).await?;
        }
        Ok(time)
    }

    async fn time_watcher(&self) -> Result<Duration> {
        let address = format!("127.0.0.1:{}", free_port());
        let began = Instant::now();
        let watcher =
            Spawned::start(self.connect(&["watch", "--all", "--policy=policy.yaml", "--health-address", &address]));
        while !matches!(http_get(&address, "/readyz").await, Ok((200, _))) {
            ensure!(began.elapsed() < SOON, "the watcher is not ready: {}", watcher.stderr());
            tokio::time::sleep(PROBE_INTERVAL).await;
        }
        Ok(began.elapsed())
    }

    fn make_command(&self, words: &[&str]) -> Command {
        let mut command = Command::new(self.runner);
        command.args(words).current_dir(self.locate("")).env("RUNNER_CACHE_DIR", self.locate("cache"));
        command
    }

    fn connect(&self, words: &[&str]) -> Command {
        let cluster = &self.site.cluster;
        let mut command = self.make_command(words);
        command.args(["--endpoints", &cluster.endpoints().join(","), "--pki-dir"]).arg(cluster.scratch.join("pki"));
        command.arg("--state-dir").arg(self.locate("state"));
        command
    }
}
