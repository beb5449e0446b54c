//! Tests of `--seed auto`: the leader sends the data, unless `--copy-rate` asks for a limited copy.

use std::process::Command;

use runner_harness::{ClusterOptions, Finished, SOON, Scratch, Spawned, Stage, Tls, find_etcdutl, of_minor};
use serde_json::Value;

use super::copied as copy_of;
use super::joins::{same, stage};

/// A limit that holds up no copy.
const LIMITED: [&str; 1] = ["--copy-rate=1Gi"];

/// Returns whether runner chose to copy, and the message that reports the choice.
fn choice(run: &Finished) -> (bool, String) {
    let mut findings = run.events_of("finding");
    findings.retain(|finding| finding["code"] == "copy-first" || finding["code"] == "no-copy");
    let [finding] = findings.as_slice() else { panic!("it is told once: {findings:?}") };
    // The leader's load is a surprise for those who have limited the copy's.
    let unlimited = finding["message"].as_str().is_some_and(|said| said.ends_with("--copy-rate does not limit that"));
    assert_eq!(finding["severity"], if unlimited { "warning" } else { "info" });
    (finding["code"] == "copy-first", finding["message"].as_str().expect("a text").to_owned())
}

/// Whether a copy was made. If it is given up, the `copy` step finishes too, but without a source in its summary.
fn copied(run: &Finished) -> bool {
    let copy =
        |step: &Value| step["step"] == "copy" && step["summary"].as_str().is_some_and(|said| said.contains(" from m"));
    run.events_of("step-finished").iter().any(copy)
}

#[tokio::test]
async fn by_default_the_leader_sends_the_data() {
    let stage = Stage::set(1, &of_minor("3.7"), Tls::Off).await;
    let joined = stage.joined_with(&[]).await.expect_code(0);
    assert!(!joined.stdout.contains("copy"), "{}", joined.stdout);
    stage.assert_joined().await;
}

#[tokio::test]
async fn it_copies_with_a_rate() {
    let stage = stage(3, &of_minor("3.7"), Tls::Off).await;
    stage.cluster.fill(4).await;
    let scratch = Scratch::new();
    let policy = scratch.join("policy.yaml");
    let text = "apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {name: copies}\nspec: {seed: Auto}\n";
    std::fs::write(&policy, text).expect("there is room");
    let by_policy = ["--plugins", policy.to_str().expect("UTF-8"), LIMITED[0]];
    let load = stage.cluster.load().await;
    let mut check = stage.node.check(&stage.cluster.endpoints());
    check.args(["--output", "json"]).args(by_policy);
    let checked = Spawned::start(check).finish(SOON).await.expect_code(0);
    assert!(choice(&checked).0);
    let joined = stage.joined_with(&by_policy).await.expect_code(0);
    load.stop().await.expect_no_failure();
    let (copies, told) = choice(&joined);
    assert!(copies && copied(&joined), "{told}");
    assert!(told.starts_with("copying m") && told.ends_with("at up to 1.0 GiB a second)"), "{told}");
    stage.assert_joined().await;
    same(&stage.cluster, &stage.node).await;
}

#[tokio::test]
async fn a_copy_that_would_be_too_old_is_given_up() {
    for (minor, tls, kept) in [("3.6", Tls::On, 7_000), ("3.7", Tls::Off, 5_000)] {
        let extra = Vec::from_iter((kept != 5_000).then(|| format!("--snapshot-catchup-entries={kept}")));
        let stage = Stage::with(ClusterOptions { members: 1, binary: of_minor(minor), tls, extra }).await;
        stage.cluster.fill(32).await;
        let load = stage.cluster.load().await;
        // The copy would take minutes at this rate, while the cluster's log reaches back about one at this rate of writes.
        let joined = stage.joined_with(&["--copy-rate", "64Ki"]).await.expect_code(0);
        load.stop().await.expect_no_failure();
        let warning = joined.events_of("finding").into_iter().find(|finding| finding["code"] == "copy-given-up").unwrap();
        let told = warning["message"].as_str().unwrap();
        assert!(told.contains(&format!("a leader keeps {kept}; the voters would need ")) && !copied(&joined), "{told}");
        stage.assert_joined().await;
    }
}

#[tokio::test]
async fn it_warns_with_a_version_that_is_not_proved() {
    let stage = Stage::set(1, &of_minor("3.5"), Tls::Off).await;
    let joined = stage.joined_with(&LIMITED).await.expect_code(0);
    let (copies, told) = choice(&joined);
    assert!(!copies && told.contains("is not supported with a copy"), "{told}");
    stage.assert_joined().await;
}

/// Replaces the cluster by a cluster of one, which is restored from a snapshot in the first member's place.
async fn restore(stage: &mut Stage) {
    let file = stage.cluster.scratch.join("snapshot.db");
    std::fs::write(&file, copy_of(&mut stage.cluster.client_of(0).await).await).expect("there is room");
    for mut member in stage.cluster.members.drain(1..) {
        member.kill();
    }
    let first = &mut stage.cluster.members[0];
    first.kill();
    std::fs::remove_dir_all(&first.data_dir).expect("its data goes");
    let mut command = Command::new(find_etcdutl());
    command.args(["snapshot", "restore", "--skip-hash-check", "--name", &first.name]).arg("--data-dir").arg(&first.data_dir);
    command.args(["--initial-advertise-peer-urls", &first.peer_url]);
    command.arg(format!("--initial-cluster={}={}", first.name, first.peer_url)).arg(&file);
    let restored = command.output().expect("it runs");
    assert!(restored.status.success(), "{}", String::from_utf8_lossy(&restored.stderr));
    let list = [(first.name.clone(), first.peer_url.clone())];
    first.bootstrap(&list, "new");
    first.start();
    stage.cluster.serves(0).await;
}

/// After a restore, etcd's database has the former cluster's configuration until a member is added. The first copy
/// shows that, so the first join continues without one, and the next joins copy again.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn the_first_join_after_a_restore_goes_without() {
    for etcd in [of_minor("3.6"), of_minor("3.7")] {
        let mut stage = stage(3, &etcd, Tls::Off).await;
        restore(&mut stage).await;
        let joined = stage.joined_with(&LIMITED).await.expect_code(0);
        assert!(!copied(&joined), "{}", joined.stdout);
        let mut findings = joined.events_of("finding");
        findings.retain(|finding| finding["code"] == "copy-given-up");
        let [finding] = findings.as_slice() else { panic!("it is told once: {findings:?}") };
        assert!(finding["message"].as_str().is_some_and(|said| said.contains("restored from a snapshot")), "{finding}");
        assert!(!joined.stdout.contains("copying again"), "{}", joined.stdout);
        stage.assert_joined().await;

        let next = stage.another("next");
        let mut join = next.join(&stage.cluster.endpoints());
        join.args(LIMITED);
        let joined = Spawned::start(join).finish(SOON).await.expect_code(0);
        assert!(joined.events_of("finding").iter().any(|finding| finding["code"] == "copy-first"), "{}", joined.stdout);
        assert!(!joined.stdout.contains("copy-given-up"), "{}", joined.stdout);
        same(&stage.cluster, &next).await;
    }
}

/// The configuration has one unknown member, as it has while a member is being added. Only the second copy shows that
/// it stays there.
#[tokio::test]
async fn two_that_were_restored_as_one_are_copied_twice() {
    let mut stage = stage(2, &of_minor("3.7"), Tls::Off).await;
    restore(&mut stage).await;
    let joined = stage.joined_with(&LIMITED).await.expect_code(0);
    assert!(!copied(&joined), "{}", joined.stdout);
    let said = |what: &str| joined.events().iter().filter(|event| event.to_string().contains(what)).count();
    assert_eq!(said("copying again"), 1, "{}", joined.stdout);
    assert_eq!(said("several voters were restored as one"), 1, "{}", joined.stdout);
    stage.assert_joined().await;
}
