//! Tests of what follows a run that was killed: `kubeadm reset`, `kubeadm join`, a removal by hand, a rollback, in
//! different orders. runner never harms a member that is not its own, and always says what to do.

use std::time::Duration;

use runner_harness::{ControlPlane, Finished, SOON, Spawned, eventually};
use rustix::process::Signal;

use crate::{NEWEST, begun};

const MANIFEST: &str = "/etc/kubernetes/manifests/etcd.yaml";

/// Creates a cluster of one and a second node, and kills the second node's run when this step has begun.
async fn killed_at(step: &str) -> ControlPlane {
    let plane = begun(NEWEST, 2).await;
    kill_at(&plane, step).await;
    plane
}

async fn kill_at(plane: &ControlPlane, step: &str) {
    plane.write_join_config(1);
    let mut run = plane.nodes[1].start_runner(&["kubeadm-join", "--config=/etc/join.yaml", "--output=json"]);
    run.event("step-started", step, SOON).await;
    run.kill();
}

/// Resets the second node, so that kubeadm can take over the learner that stays in the list.
///
/// The leader remembers how far that learner's log went, and does not send those entries again. The learner then panics, and kubeadm
/// succeeds only while the cluster has written little since. A leader that has restarted sends everything.
async fn reset_for_kubeadm(plane: &ControlPlane) {
    plane.reset(1).await;
    let leader = &plane.nodes[0];
    let killed = leader.processes("etcd");
    leader.signal("etcd", Signal::KILL);
    eventually("the API server with a restarted etcd", SOON, async || {
        let has_restarted = leader.processes("etcd").iter().any(|id| !killed.contains(id));
        let answer = leader.run("kubectl", &["get", "--raw=/readyz"]).await;
        (has_restarted && answer.status.success()).then_some(()).ok_or_else(|| text(&answer))
    })
    .await;
}

fn text(ended: &Finished) -> String {
    format!("{}{}", ended.stdout, ended.stderr)
}

/// Asserts that the output does not advise to remove, stop or empty a voter.
fn assert_no_harm_advised(ended: &Finished) {
    let said = text(ended);
    for advice in ["member remove", "runner remove", "stop the member", "remove /var/lib/etcd", " aside"] {
        assert!(!said.contains(advice), "{said}");
    }
}

/// If a run is killed, and the node is reset and then joined by kubeadm itself, a rollback of the old run does not
/// touch the healthy voter.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn an_old_run_does_not_harm_a_node_that_kubeadm_has_joined() {
    let plane = killed_at("sync").await;
    reset_for_kubeadm(&plane).await;
    plane.kubeadm_join(1).await;
    plane.assert_voters(&[0, 1]).await;
    let node = &plane.nodes[1];
    let status = node.runner(&["status"]).await.expect_code(0);
    assert!(status.stderr.contains("is unfinished"), "{}", text(&status));
    // kubeadm has taken over the learner that its reset had left, or added a new one. In either case the voter stays.
    let back = node.runner(&["rollback"]).await;
    assert_no_harm_advised(&back);
    if back.code() == Some(16) {
        node.runner(&["resume"]).await.expect_code(0);
    } else {
        back.expect_code(17);
    }
    plane.assert_voters(&[0, 1]).await;
    assert!(node.has(MANIFEST) && node.has("/var/lib/etcd/member"));
    let status = node.runner(&["status"]).await.expect_code(0);
    assert!(!status.stderr.contains("is unfinished"), "{}", text(&status));
}

/// Waits until kubeadm has written the manifest of the second node's etcd: by then it has found the learner that was left.
async fn kubeadm_has_begun(plane: &ControlPlane) {
    let written = async || plane.nodes[1].has(MANIFEST).then_some(()).ok_or("none");
    eventually("kubeadm's manifest", SOON, written).await;
}

/// If the old run is rolled back while kubeadm joins the node, kubeadm still succeeds. Whether its member is still a
/// learner when runner looks depends on timing; the next test makes sure that it is.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn an_old_run_does_not_undo_what_kubeadm_is_about_to_do() {
    let plane = killed_at("sync").await;
    reset_for_kubeadm(&plane).await;
    let undone = async {
        kubeadm_has_begun(&plane).await;
        plane.nodes[1].runner(&["rollback"]).await
    };
    let (_, back) = tokio::join!(plane.kubeadm_join(1), undone);
    let said = text(&back);
    let of_a_voter = back.code() == Some(16) && said.contains("runner does not remove a voter");
    let of_a_learner = back.code() == Some(17) && said.contains("another operator or tool is joining this run's learner");
    assert!(of_a_voter || of_a_learner, "{said}");
    plane.assert_voters(&[0, 1]).await;
}

/// If kubeadm itself was killed before it could promote its learner, a rollback of the old run leaves the learner, its
/// etcd and its manifest alone, and says how to continue.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn an_old_run_does_not_undo_a_learner_that_kubeadm_has_started() {
    let plane = killed_at("sync").await;
    plane.reset(1).await;
    plane.write_join_config(1);
    let node = &plane.nodes[1];
    let kubeadm = Spawned::start(node.command("kubeadm", &["join", "--config=/etc/join.yaml"]));
    kubeadm_has_begun(&plane).await;
    kubeadm.kill();
    let manifest = node.read(MANIFEST);
    let back = node.runner(&["rollback"]).await;
    let said = text(&back);
    let back = back.expect_code(17);
    assert!(said.contains("another operator or tool is joining this run's learner"), "{said}");
    assert!(plane.members(0).await.contains(&(node.peer_url(), true)), "{said}");
    assert_eq!(node.read(MANIFEST), manifest);
    // The learner will not be joined any more, and may never catch up, because it has started without the log that it
    // had. Following the message helps.
    obey(&plane, &back).await;
    plane.reset(1).await;
    plane.runner_join(1, &[]).await;
    plane.assert_voters(&[0, 1]).await;
}

/// If the old run is resumed after kubeadm has joined the node, the run ends and does not touch the healthy voter.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn an_old_run_is_not_gone_on_with_on_a_node_that_kubeadm_has_joined() {
    for step in ["start-member", "promote"] {
        let plane = killed_at(step).await;
        reset_for_kubeadm(&plane).await;
        plane.kubeadm_join(1).await;
        let ended = plane.nodes[1].runner(&["resume"]).await;
        assert_no_harm_advised(&ended);
        // kubeadm has taken over the run's own learner, or added another one.
        assert!([Some(0), Some(17)].contains(&ended.code()), "{}", text(&ended));
        plane.assert_voters(&[0, 1]).await;
        let status = plane.nodes[1].runner(&["status"]).await.expect_code(0);
        assert!(!status.stderr.contains("is unfinished"), "{}", text(&status));
    }
}

/// If a run is killed and the node is reset, the certificates are gone: runner reports the unfinished run, and closes
/// it. kubeadm leaves a learner in the list, because it does not know the node yet. An operator who follows runner's
/// message removes it, and then the node can join again.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_reset_node_says_what_is_unfinished_and_ends_it() {
    let plane = killed_at("sync").await;
    plane.reset(1).await;
    let node = &plane.nodes[1];
    let status = node.runner(&["status"]).await;
    assert!(status.stderr.contains("is unfinished"), "{}", text(&status));
    let resumed = node.runner(&["resume"]).await.expect_code(2);
    assert!(resumed.stderr.contains("close the run with `runner rollback"), "{}", text(&resumed));
    let back = node.runner(&["rollback"]).await.expect_code(17);
    assert!(back.stderr.contains("the run is closed"), "{}", text(&back));
    let again = node.runner(&["rollback"]).await.expect_code(2);
    assert!(again.stderr.contains("no run in"), "{}", text(&again));
    assert!(plane.members(0).await.contains(&(node.peer_url(), true)), "kubeadm has removed it by itself");
    obey(&plane, &back).await;
    plane.assert_voters(&[0]).await;
    plane.runner_join(1, &[]).await;
    plane.assert_voters(&[0, 1]).await;
}

/// Removes the member that the message says to remove, as `etcdctl` would.
async fn obey(plane: &ControlPlane, said: &Finished) {
    let id = said.list_advised_removals().into_iter().next().unwrap_or_else(|| panic!("{}", text(said)));
    let mut client = plane.nodes[0].etcd().await.expect("it answers");
    client.member_remove(id).await.expect("it may go");
}

/// After a reset, a new join needs no rollback before it: it undoes the run that can no longer be resumed, and begins
/// anew.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_reset_node_is_joined_again_at_once() {
    let plane = killed_at("add-learner").await;
    plane.reset(1).await;
    for step in ["sync", "promote"] {
        kill_at(&plane, step).await;
        plane.reset(1).await;
    }
    plane.runner_join(1, &[]).await;
    plane.assert_voters(&[0, 1]).await;
}

/// If a node is reset when its member is a voter but kubeadm does not know the node yet, the voter stays in the list,
/// and only an operator can remove it.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_vote_that_a_reset_has_left_is_for_a_person_to_remove() {
    let plane = begun(NEWEST, 3).await;
    plane.runner_join(2, &[]).await;
    plane.write_join_config(1);
    let mut run = plane.nodes[1].start_runner(&["kubeadm-join", "--config=/etc/join.yaml", "--output=json"]);
    run.event("step-started", "promote", SOON).await;
    // Otherwise the kubelet might register the node, and then kubeadm would remove the member.
    plane.nodes[1].break_kubelet().await;
    run.event("step-started", "verify", SOON).await;
    run.kill();
    plane.reset(1).await;
    plane.nodes[1].mend_kubelet();
    let refused = plane.nodes[1].runner(&["kubeadm-join", "--config=/etc/join.yaml"]).await;
    assert!(plane.members(0).await.contains(&(plane.nodes[1].peer_url(), false)), "kubeadm has removed it by itself");
    let refused = refused.expect_code(10);
    assert!(refused.stderr.contains("member-without-its-data"), "{}", text(&refused));
    obey(&plane, &refused).await;
    // The message says to wait for 5 s.
    tokio::time::sleep(Duration::from_secs(5)).await;
    plane.runner_join(1, &[]).await;
    plane.assert_voters(&[0, 1, 2]).await;
}

/// If the learner of a killed run is removed by hand, the rollback succeeds, and the node can join again.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_learner_that_was_removed_by_hand() {
    let plane = killed_at("sync").await;
    let mut client = plane.nodes[0].etcd().await.expect("it answers");
    let list = client.member_list().await.expect("it answers");
    let own = list.members().iter().find(|m| m.peer_urls()[0] == plane.nodes[1].peer_url()).expect("it was added");
    client.member_remove(own.id()).await.expect("a learner may go");
    let back = plane.nodes[1].runner(&["rollback"]).await.expect_code(0);
    assert!(!plane.nodes[1].has("/var/lib/etcd/member"), "{}", text(&back));
    plane.assert_voters(&[0]).await;
    plane.runner_join(1, &[]).await;
    plane.assert_voters(&[0, 1]).await;
}

/// Another join, a rollback and a resume do not change a node that has joined.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_node_that_has_joined_is_left_alone() {
    let plane = begun(NEWEST, 2).await;
    plane.runner_join(1, &[]).await;
    let node = &plane.nodes[1];
    for command in ["rollback", "resume"] {
        let ended = node.runner(&[command]).await;
        assert_eq!(ended.code(), Some(2), "{}", text(&ended));
        plane.assert_voters(&[0, 1]).await;
    }
    plane.runner_join(1, &[]).await;
    plane.assert_voters(&[0, 1]).await;
    // This also applies to a node that runner has never joined.
    let first = plane.nodes[0].runner(&["rollback"]).await;
    assert_eq!(first.code(), Some(2), "{}", text(&first));
    plane.assert_voters(&[0, 1]).await;
}

/// If etcd is killed together with its run, a new join brings both back.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn etcd_and_its_run_are_killed_together() {
    let plane = killed_at("sync").await;
    plane.nodes[1].signal("etcd", Signal::KILL);
    plane.runner_join(1, &[]).await;
    plane.assert_voters(&[0, 1]).await;
}

/// A run can be undone while the API server's name leads nowhere, because etcd is enough for that.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_run_is_undone_while_the_api_server_is_away() {
    let plane = killed_at("sync").await;
    let node = &plane.nodes[1];
    let hosts = node.read("/etc/hosts");
    node.write("/etc/hosts", &hosts.replace("10.77.0.11 api", "10.77.0.250 api"));
    let back = node.runner(&["rollback"]).await;
    assert!([Some(0), Some(15)].contains(&back.code()), "{}", text(&back));
    plane.assert_voters(&[0]).await;
    assert!(!node.has("/var/lib/etcd/member"), "{}", text(&back));
    node.write("/etc/hosts", &hosts);
    plane.runner_join(1, &[]).await;
    plane.assert_voters(&[0, 1]).await;
}

/// If runner is told to join a node that kubeadm has joined, it leaves the voter and its data alone, and the manifest
/// stays kubeadm's.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_node_that_kubeadm_has_joined_is_left_alone() {
    let plane = begun(NEWEST, 2).await;
    plane.kubeadm_join(1).await;
    let node = &plane.nodes[1];
    let (manifest, members) = (node.read(MANIFEST), plane.members(0).await);
    plane.runner_join(1, &[]).await;
    for command in ["resume", "rollback"] {
        node.runner(&[command]).await.expect_code(2);
    }
    assert_eq!(node.read(MANIFEST), manifest);
    assert_eq!(plane.members(0).await, members);
    plane.assert_voters(&[0, 1]).await;
}

/// If a voter that runner has joined is removed by hand, its etcd ends and does not start again. A new join says whose
/// data is on the node, and changes nothing.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_voter_that_was_removed_by_hand() {
    let plane = begun(NEWEST, 3).await;
    plane.runner_join(1, &[]).await;
    plane.runner_join(2, &[]).await;
    let node = &plane.nodes[2];
    let mut client = plane.nodes[0].etcd().await.expect("it answers");
    let list = client.member_list().await.expect("it answers");
    let own = list.members().iter().find(|m| m.peer_urls()[0] == node.peer_url()).expect("it is a member").id();
    // Right after a promotion etcd may refuse this, because the others have not been connected to the new voter for
    // long enough.
    let removed = async || plane.nodes[0].etcd().await?.member_remove(own).await.map_err(anyhow::Error::from);
    eventually("the member to go", SOON, removed).await;
    let refused = node.runner(&["kubeadm-join", "--config=/etc/join.yaml"]).await.expect_code(10);
    assert!(refused.stderr.contains("data-of-removed-member"), "{}", text(&refused));
    assert!(node.has("/var/lib/etcd/member"), "nobody has moved it");
    plane.assert_voters(&[0, 1]).await;
    plane.reset(2).await;
    plane.runner_join(2, &[]).await;
    plane.assert_voters(&[0, 1, 2]).await;
}

/// The member joins while the API server does not answer. What kubeadm still has to do waits for it.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_api_server_is_silent_while_the_member_joins() {
    let plane = begun(NEWEST, 2).await;
    plane.write_join_config(1);
    let mut run = plane.nodes[1].start_runner(&["kubeadm-join", "--config=/etc/join.yaml", "--output=json"]);
    run.event("step-started", "start-member", SOON).await;
    plane.nodes[0].signal("kube-apiserver", Signal::STOP);
    run.event("step-finished", "verify", SOON).await;
    plane.assert_voters(&[0, 1]).await;
    plane.nodes[0].signal("kube-apiserver", Signal::CONT);
    run.finish(SOON * 3).await.expect_code(0);
    plane.assert_voters(&[0, 1]).await;
}

/// Two nodes that join at the same time wait for each other.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn two_nodes_join_at_the_same_time() {
    let plane = begun(NEWEST, 3).await;
    tokio::join!(plane.runner_join(1, &[]), plane.runner_join(2, &[]));
    plane.assert_voters(&[0, 1, 2]).await;
}
