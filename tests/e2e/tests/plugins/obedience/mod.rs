//! Tests that a policy is obeyed, or that the run says that it was not asked.

use std::path::{Path, PathBuf};
use std::process::Command;

use runner_harness::{Finished, SOON, Scratch, Spawned, Stage, eventually};

mod adding_up;
mod facts;
mod freshness;
mod history;
mod leaks;
mod metrics;
mod readiness;
mod requirement;
mod skipping;
mod stored;
mod true_answers;
mod undecided;
mod vendor;
mod watcher;

const FREEZE: &str = "
  - name: freeze
    source: builtin:cel-rules
    operations: [join, replace, promote, remove]
    settings: {checks: [{code: frozen, expression: 'false', message: the members are frozen}]}";

const SUMMARY: &str = "\n  - {source: 'builtin:run-summary'}";

fn write_policy(scratch: &Scratch, name: &str, plugins: &str) -> PathBuf {
    let head = format!("apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {{name: {name}}}\nspec:\n  plugins:");
    scratch.write(format!("{name}.yaml"), head + plugins + "\n")
}

/// Returns a command for the stage's cluster, which has no TLS.
fn make_command(stage: &Stage, line: &[&str]) -> Command {
    let endpoints = stage.cluster.endpoints();
    let mut command = match line[0] {
        "join" | "check" | "replace" => stage.node.joining(line[0], &endpoints),
        "resume" => stage.node.command(line[0]),
        _ => stage.node.stateless(line[0]),
    };
    command.args(&line[1..]);
    if !["join", "check", "replace", "resume"].contains(&line[0]) {
        command.args(["--insecure", "--endpoints", &endpoints.join(","), "--state-dir"]).arg(&stage.node.state_dir);
    }
    command
}

fn start(stage: &Stage, policy: Option<&Path>, line: &[&str]) -> Spawned {
    let mut command = make_command(stage, line);
    command.args(["--output", "json"]).envs(policy.map(|policy| ("RUNNER_POLICY", policy)));
    Spawned::start(command)
}

async fn run(stage: &Stage, policy: Option<&Path>, line: &[&str]) -> Finished {
    start(stage, policy, line).finish(SOON).await
}

async fn wait_for_words(spawned: &Spawned, words: &str) -> String {
    eventually(words, SOON, async || {
        let said = spawned.stderr();
        if said.contains(words) { Ok(said) } else { Err(said) }
    })
    .await
}

#[track_caller]
fn assert_says(finished: &Finished, words: &str) {
    assert!(finished.stdout.contains(words) || finished.stderr.contains(words), "no {words:?} in {finished:#?}");
}

fn show(path: &Path) -> &str {
    path.to_str().unwrap()
}
