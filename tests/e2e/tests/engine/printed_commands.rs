//! The commands that runner prints are pasted into a shell.

use std::process::Command;

use runner_harness::{
    Finished, Node, SOON, Spawned, Stage, Tls, compiled_cache, etcdctl, eventually, free_port, guest, newest, runner_bin,
    running,
};
use rustix::process::Signal;

use super::unwell::{replace, run};
use super::watch::voters;

/// Runs the last command in backquotes that begins with these words, in another folder and without
/// the environment of the first one.
pub(super) async fn paste(text: &str, words: &str) -> Finished {
    let start = text.rfind(&format!("`{words}")).unwrap_or_else(|| panic!("no `{words}` in: {text}"));
    let command = text[start + 1..].split('`').next().unwrap();
    let folders = [runner_bin(), etcdctl()].map(|program| program.parent().unwrap().to_owned());
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", command]).current_dir("/").env_clear();
    shell.env("PATH", std::env::join_paths(folders).unwrap()).env("RUNNER_CACHE_DIR", compiled_cache());
    Spawned::start(shell).finish(SOON).await
}

/// Writes a policy that approves of no learner for ten minutes.
fn write_strict_policy(stage: &Stage) -> String {
    let policy = serde_json::json!({
        "apiVersion": "runner.dev/v1alpha1", "kind": "JoinPolicy", "metadata": { "name": "strict" },
        "spec": { "plugins": [{ "source": guest("steady-sync"), "settings": { "forMs": 600_000 } }] },
    });
    stage.cluster.scratch.write("it's strict.yaml", policy.to_string()).display().to_string()
}

#[tokio::test]
async fn a_pasted_promotion_keeps_the_policy_and_the_connection() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    write_strict_policy(&stage);
    let mut join = stage.node.join_for_people(&stage.cluster.endpoints());
    join.args(["--standby", "--approval-timeout=1s", "--plugins", "it's strict.yaml"])
        .current_dir(stage.cluster.scratch.path());
    let mut said = Spawned::start(join).finish(SOON).await.expect_code(0).stderr;
    for _ in 0..2 {
        said = paste(&said, "runner promote").await.expect_code(14).stderr;
        assert!(said.contains("not approved"), "{said}");
    }
    assert_eq!(voters(&stage.cluster).await, ["m1"]);
}

#[tokio::test]
async fn a_name_that_a_shell_would_read_is_replaced_by_the_id() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    let (mut learner, id) = stage.cluster.add_by_hand("odd").await;
    learner.name = "x$(echo hi) 'q' \u{1b}[31m".to_owned();
    let mut list = stage.cluster.initial_cluster();
    list.push((learner.name.clone(), learner.peer_url.clone()));
    learner.bootstrap(&list, "existing");
    learner.start();

    let args = [&id, "--approval-timeout=1s", "-o", "json", "--plugins", &write_strict_policy(&stage)];
    let ended = eventually("it has started", SOON, async || {
        let ended = run(&stage, "promote", &args).await;
        if ended.code() == Some(14) { Ok(ended.stdout) } else { Err(ended.stderr) }
    });
    let events = ended.await;
    assert!(events.contains(&format!("`runner promote {id} ")) && !events.contains("\\u001b"), "{events}");
}

/// Returns three voters, of which runner has joined the last one, and that one is down.
async fn with_stopped_voter() -> Stage {
    let stage = Stage::set(2, &newest(), Tls::On).await;
    stage.joined_with(&[]).await.expect_code(0);
    running::end(&stage.node.data_dir, Signal::KILL).await.unwrap();
    stage
}

#[tokio::test]
async fn a_listed_voters_data_is_not_called_useless() {
    let stage = with_stopped_voter().await;
    let said = replace(&stage, &stage.node, &["new"]).finish(SOON).await.expect_code(10).stderr;
    assert!(said.contains("data-of-replaced-member") && !said.contains("no longer in the cluster"), "{said}");

    paste(&said.replace("`runner leave", "`runner leave --yes"), "runner leave").await.expect_code(0);
    paste(&said, "runner join").await.expect_code(0);
    stage.assert_joined().await;
}

#[tokio::test]
async fn a_voter_with_a_new_address_comes_back_with_its_data() {
    let mut stage = with_stopped_voter().await;
    stage.node = Node { peer_port: free_port(), ..stage.node };
    let said = replace(&stage, &stage.node, &["new"]).finish(SOON).await.expect_code(10).stderr;
    assert!(!said.contains("never be used again"), "{said}");
    let findings = stage.joined_with(&[]).await.expect_code(10).events_of("finding");
    let errors: Vec<_> = findings.iter().filter(|found| found["severity"] == "error").map(|found| &found["code"]).collect();
    assert_eq!(errors, ["member-at-other-url"]);

    paste(&said, "etcdctl member update").await.expect_code(0);
    let joined = paste(&said, "runner join").await.expect_code(0);
    assert!(joined.stderr.contains("is a voter with its data on this node"), "{}", joined.stderr);
    stage.assert_joined().await;
}
