//! Runs commands with a policy, and reads what they did.

use std::path::Path;

use runner_harness::{Finished, SOON, Spawned, Stage};

/// Starts a command on the stage's node, for its cluster without TLS. `line` is the subcommand with its own arguments.
pub(super) fn start(stage: &Stage, policy: &Path, line: &[&str]) -> Spawned {
    let endpoints = stage.cluster.endpoints();
    let mut command = match line[0] {
        "remove" | "watch" => {
            let mut command = stage.node.command(line[0]);
            command.args(["--insecure", "--endpoints", &endpoints.join(",")]);
            command
        }
        subcommand => stage.node.joining(subcommand, &endpoints),
    };
    command.args(&line[1..]).args(["--output", "json", "--policy"]).arg(policy);
    Spawned::start(command)
}

/// Runs such a command to its end.
pub(super) async fn run(stage: &Stage, policy: &Path, line: &[&str]) -> Finished {
    start(stage, policy, line).finish(SOON).await
}

/// Asserts that a plugin has refused the run with this finding alone, and returns the finding's message.
pub(super) fn expect_refusal(finished: Finished, code: &str) -> String {
    let findings = finished.expect_code(11).events_of("finding");
    let errors: Vec<_> = findings.iter().filter(|finding| finding["severity"] == "error").collect();
    assert!(errors.len() == 1 && errors[0]["code"] == code, "{findings:#?}");
    errors[0]["message"].as_str().unwrap().to_owned()
}

/// Returns the sorted names of the voters, according to the first member.
pub(super) async fn list_voters(stage: &Stage) -> Vec<String> {
    let list = stage.cluster.client_of(0).await.member_list().await.unwrap();
    let voters = list.members().iter().filter(|member| !member.is_learner());
    let mut names: Vec<String> = voters.map(|member| member.name().to_owned()).collect();
    names.sort();
    names
}
