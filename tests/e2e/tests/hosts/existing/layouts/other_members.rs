//! `leave` removes only the member that is this machine's, and that its state folder knows.

use std::fs;
use std::process::Command;

use runner_core::code::Code;
use runner_harness::{Node, SOON, Scratch, Spawned, Tls, eventually, newest};

use super::{Layout, Server, start_servers};

/// Returns a machine with the original's files and addresses, on which etcd does not run.
fn clone_machine(scratch: &Scratch, original: &Server) -> Server {
    let mut clone = Server::plan(scratch, "clone", original.layout);
    clone.kubelet.go_down();
    for (from, to) in
        [(&original.node.data_dir, &clone.node.data_dir), (&original.folder.join("tls"), &clone.folder.join("tls"))]
    {
        assert!(Command::new("cp").arg("-aT").args([from, to]).status().unwrap().success());
    }
    let (from, to) = (original.folder.display().to_string(), clone.folder.display().to_string());
    for (path, text) in &original.files {
        clone.write(clone.folder.join(path.strip_prefix(&from).unwrap()), text.replace(&from, &to));
    }
    clone
}

async fn count_members(server: &Server) -> usize {
    let status: serde_json::Value = serde_json::from_str(&server.run("status --output=json").await.stdout).unwrap();
    status["members"].as_array().unwrap().len()
}

async fn clean_a_clone(layout: Layout) {
    let scratch = Scratch::new();
    let [first, _second, third] = start_servers(&scratch, layout, ["etcd1", "etcd2", "etcd3"]).await;
    let clone = clone_machine(&scratch, &third);

    let refused = clone.run("leave --yes").await.expect_refusal(Code::MemberRunsElsewhere);
    assert!(refused.suggests("leave --only-here"), "{refused:?}");
    clone.run("start").await.expect_refusal(Code::MemberRunsElsewhere);
    third.run("leave --only-here").await.expect_refusal(Code::MemberMayBeHere);
    clone.run("leave --only-here").await.expect_code(0);
    assert!(clone.is_sealed());
    clone.run("leave --yes").await.expect_code(0);
    assert_eq!(count_members(&first).await, 3);

    third.stop().await;
    third.run("leave --only-here").await.expect_refusal(Code::MemberMayBeHere);
    assert!(third.node.data_dir.join("member").is_dir());
}

#[tokio::test]
async fn a_clone_with_a_unit_is_cleaned_and_the_original_stays() {
    clean_a_clone(Layout::Kubespray).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_clone_with_a_manifest_is_cleaned_and_the_original_stays() {
    clean_a_clone(Layout::Kubeadm).await;
}

/// The node also carries a cluster that runner has made. Its member has another name at first, and then the same one.
#[tokio::test]
async fn a_repeated_leave_spares_the_member_of_another_cluster() {
    let scratch = Scratch::new();
    let [first, second] = start_servers(&scratch, Layout::Kubespray, ["etcd1", "etcd2"]).await;
    let events = Scratch::new();
    let founder = Node::plan(&events, "founder", &newest(), Tls::Off);
    Spawned::start(founder.init()).finish(SOON).await.expect_code(0);

    for name in ["events", "etcd2"] {
        let node = Node::plan(&events, name, &newest(), Tls::Off);
        Spawned::start(node.join(&[founder.client_url()])).finish(SOON).await.expect_code(0);
        for (line, code) in [("leave --yes", 0), ("leave --yes", 0), ("start", 2), ("recover --yes", 2)] {
            let words: Vec<_> = line.split(' ').collect();
            let mut command = node.command(words[0]);
            command.args(&words[1..]).args((name == "etcd2").then_some("--name=etcd2"));
            second.systemd.serve(&mut command);
            Spawned::start(command).finish(SOON).await.expect_code(code);
        }
        assert!(fs::metadata(second.node.data_dir.join("member")).unwrap().is_dir());
        assert_eq!(count_members(&first).await, 2);
    }
}

#[tokio::test]
async fn a_leave_after_an_undone_join_spares_the_member_of_another_cluster() {
    let scratch = Scratch::new();
    let [first, second] = start_servers(&scratch, Layout::Kubespray, ["etcd1", "etcd2"]).await;
    let events = Scratch::new();
    let [founder, node] = ["founder", "events"].map(|name| Node::plan(&events, name, &newest(), Tls::Off));
    Spawned::start(founder.init()).finish(SOON).await.expect_code(0);
    let mut join = node.join(&[founder.client_url()]);
    join.args(["--stability=5m"]);
    let joining = Spawned::start(join);
    eventually("the learner", SOON, async || node.client().await.status().await).await;
    drop(joining);
    node.rollback().finish(SOON).await.expect_code(0);

    let mut leave = node.command("leave");
    second.systemd.serve(leave.arg("--yes"));
    let left = Spawned::start(leave).finish(SOON).await;

    assert_eq!(count_members(&first).await, 2);
    left.expect_code(2);
}
