//! A recovered cluster knows which old members are left, and notices when one of them runs.

use std::fs;
use std::os::unix::fs::FileExt;

use runner_core::code::Code;
use runner_harness::running::end;
use runner_harness::{Node, SOON, Scratch, Spawned, Tls, eventually, free_port, metrics, newest};
use rustix::process::Signal;
use serde_json::Value;

use super::fence::{Off, recover_with_bump};
use super::survivors::{found, kill, restore, save_snapshot, write_keys};
use super::{assert_ends, read_all, recover, run};

async fn list_codes(node: &Node) -> Vec<String> {
    let status: Value = serde_json::from_str(&run(node.command("status"), &["--output=json"]).await.stdout).unwrap();
    let problems = status["problems"].as_array().unwrap().iter().filter(|problem| problem["severity"] != "info");
    problems.map(|problem| problem["code"].as_str().unwrap().to_owned()).collect()
}

pub(super) async fn await_gauge(address: &str, name: &str, value: usize) {
    let line = format!("\nrunner_{name}{{etcd_cluster=\"etcd\"}} {value}");
    eventually(&line, SOON, async || {
        let page = metrics(&format!("http://{address}")).await.unwrap_or_default();
        if page.contains(&line) { Ok(()) } else { Err(page) }
    })
    .await;
}

#[tokio::test]
async fn every_node_warns_until_too_few_old_members_are_left() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    kill(&a).await;
    kill(&b).await;
    let recovered: Value = serde_json::from_str(&recover_with_bump(&c, &["--output=json"]).await.stdout).unwrap();
    let later = Node::plan(&scratch, "later", &newest(), Tls::Off);
    run(later.join(&[c.client_url()]), &[]).await.expect_code(0);
    for node in [&c, &later] {
        assert_eq!(list_codes(node).await, ["old-members-left"]);
    }

    let removal = run(later.command("remove"), &["c", "--dry-run"]).await.expect_code(0).stderr;
    assert!(removal.contains("nobody has cleaned"), "{removal}");
    run(later.command("remove"), &["a"]).await.expect_code(2);
    run(later.command("remove"), &["a", "--dry-run"]).await.expect_code(0);
    // A playbook that repeats a removal knows nothing about the old node's data.
    run(later.command("remove"), &["a", "--yes", "--if-present"]).await.expect_code(0);
    assert_eq!(list_codes(&later).await, ["old-members-left"]);
    run(later.command("remove"), &["a", "--yes"]).await.expect_code(0);
    assert_eq!(list_codes(&c).await, [""; 0]);

    // Only a member that is still on the list can be taken off.
    run(b.command("leave"), &["--after-recovery", "--ignore-newer", "--endpoints", &c.client_url()]).await.expect_code(0);
    for name in ["a", "b"] {
        run(c.command("remove"), &[name, "--dry-run"]).await.expect_code(2);
    }
    let flags = ["--yes", "--give-up-recovery", recovered["run"].as_str().unwrap()];
    run(later.command("leave"), &flags).await.expect_refusal(Code::NotOfThatRecovery);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_new_member_takes_the_old_one_at_its_address_off_the_list_for_good() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    kill(&a).await;
    kill(&b).await;
    recover_with_bump(&c, &[]).await;
    fs::remove_dir_all(a.data_dir.parent().unwrap()).unwrap();
    run(a.join(&[c.client_url()]), &[]).await.expect_code(0);

    let list = a.client().await.member_list().await.unwrap();
    let id = list.members().iter().find(|member| member.name() == "a").unwrap().id();
    eventually("the removal", SOON, async || c.client().await.member_remove(id).await).await;
    runner_harness::running::ended(&a.data_dir).await;
    write_keys(&c, "alone", 1).await;
    run(c.command("remove"), &["a", "--dry-run"]).await.expect_code(2);
    run(c.command("remove"), &["b", "--dry-run"]).await.expect_code(0);
}

/// An old side that has removed the survivor never asks the recovered node, so no fence can stop it.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_watcher_survives_the_recovery_and_reports_an_old_pair_without_a_fence() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    let address = format!("127.0.0.1:{}", free_port());
    let mut watch = c.command("watch");
    let endpoints = [&a, &b, &c].map(Node::client_url).join(",");
    watch.args(["--all", "--health-address", &address, "--insecure", "--endpoints", &endpoints]);
    let watcher = Spawned::start(watch);
    await_gauge(&address, "voters", 3).await;
    await_gauge(&address, "old_members", 0).await;

    // The watcher would follow the old pair while that works.
    let pid = rustix::process::Pid::from_raw(watcher.id().try_into().unwrap()).unwrap();
    rustix::process::kill_process(pid, Signal::STOP).unwrap();
    kill(&c).await;
    run(a.command("remove"), &["c", "--yes"]).await.expect_code(0);
    let pair = [Off::switch(&a).await, Off::switch(&b).await];
    rustix::process::kill_process(pid, Signal::CONT).unwrap();
    recover_with_bump(&c, &[]).await;
    await_gauge(&address, "voters", 1).await;
    await_gauge(&address, "old_members", 2).await;
    let later = Node::plan(&scratch, "later", &newest(), Tls::Off);
    run(later.join(&[c.client_url()]), &[]).await.expect_code(0);

    // While etcd replays its log, it dials even a peer that it has removed.
    let recovered = Off::switch(&c).await;
    let _booted = pair.each_ref().map(Off::boot);
    write_keys(&a, "split", 1).await;
    write_keys(&b, "split", 1).await;
    let _back = recovered.boot();
    write_keys(&later, "recovered", 1).await;
    await_gauge(&address, "old_members_running", 2).await;
    assert!(watcher.stderr().contains(&a.peer_url()), "{}", watcher.stderr());
    assert_eq!(list_codes(&later).await, ["second-cluster"]);
    assert!(run(later.command("status"), &["-v"]).await.stdout.contains("--give-up-recovery"));
    run(later.command("remove"), &["a", "--yes"]).await.expect_refusal(Code::OldMemberRuns);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_repeated_restore_does_not_take_an_empty_cluster_for_its_result() {
    let scratch = Scratch::new();
    let [a] = found(&scratch, ["a"]).await;
    write_keys(&a, "kept", 3).await;
    let (keys, _) = read_all(&a).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    restore(&a, &snapshot, &["--ignore-newer"]).await.expect_code(0);

    // kubeadm resets the node and founds a cluster again, and leaves runner's state folder alone.
    let off = Off::switch(&a).await;
    fs::remove_dir_all(a.data_dir.join("member")).unwrap();
    let _empty = off.found_again();
    write_keys(&a, "/new", 1).await;
    let repeated = restore(&a, &snapshot, &["--ignore-newer"]).await;
    assert!(!repeated.stderr.contains("recovered already"), "{repeated:?}");
    repeated.expect_code(0);
    assert_eq!(read_all(&a).await.0, keys);
}

#[tokio::test]
async fn a_password_among_the_arguments_is_neither_printed_nor_stored() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    kill(&b).await;
    let journal = fs::read(a.state_dir.join("a/journal")).unwrap();
    for flag in ["--user=root:sesame", "--endpoints=http://root:sesame@127.0.0.1:1"] {
        let refused = recover(&a, &["--yes", "--output=json", flag]).await;
        assert!(!format!("{refused:?}").contains("sesame"), "{refused:?}");
        assert_eq!(fs::read(a.state_dir.join("a/journal")).unwrap(), journal);
        assert_ends(refused, 2, "ETCDCTL_PASSWORD");
    }
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn an_old_node_does_not_take_a_recovered_cluster_without_a_quorum_for_its_own() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    kill(&a).await;
    kill(&b).await;
    recover_with_bump(&c, &[]).await;
    let later = Node::plan(&scratch, "later", &newest(), Tls::Off);
    run(later.join(&[c.client_url()]), &[]).await.expect_code(0);
    kill(&later).await;

    let file = scratch.join("old.db");
    run(a.command("snapshot"), &[file.to_str().unwrap()]).await.expect_code(13);
    assert!(!file.exists());
    run(a.command("start"), &[]).await.expect_code(10);
}

#[tokio::test]
async fn own_keys_are_no_newer_writes() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    write_keys(&c, "kept", 1).await;
    let snapshot = save_snapshot(&scratch, &c, "snapshot.db").await;
    write_keys(&a, "/runner.dev/join-lock/", 3).await;
    for node in [&a, &b, &c] {
        end(&node.data_dir, Signal::TERM).await.unwrap();
    }
    restore(&c, &snapshot, &[]).await.expect_code(0);
    run(a.command("leave"), &["--after-recovery", "--endpoints", &c.client_url()]).await.expect_code(0);

    // A log that breaks off may have had any write.
    let log = b.data_dir.join("member/wal/0000000000000000-0000000000000000.wal");
    let is_warned = async || list_codes(&b).await.iter().any(|code| code == "writes-left-behind");
    assert!(!is_warned().await);
    fs::File::options().write(true).open(log).unwrap().write_all_at(&[0; 512], 512).unwrap();
    assert!(is_warned().await);
    let left = run(b.command("leave"), &["--after-recovery", "--endpoints", &c.client_url()]).await;
    left.expect_refusal(Code::WritesMayBeLost);
}

#[tokio::test]
async fn a_scrapped_machine_whose_address_is_reused_can_be_taken_off_the_list() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    kill(&a).await;
    recover_with_bump(&b, &[]).await;
    // With another CA, a stranger tells nothing about itself.
    let stranger =
        Node { peer_port: a.peer_port, client_port: a.client_port, ..Node::plan(&scratch, "x", &newest(), Tls::On) };
    run(stranger.init(), &[]).await.expect_code(0);

    let status = run(b.command("status"), &["--check", "-v"]).await.expect_code(5).stdout;
    assert!(status.contains("[old-member-runs]") && !status.contains("`runner leave"), "{status}");
    run(b.command("remove"), &["a", "--yes"]).await.expect_code(0);
    run(b.command("status"), &["--check"]).await.expect_code(0);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn data_that_no_client_has_changed_since_a_restore_is_not_newer() {
    let scratch = Scratch::new();
    let [a] = found(&scratch, ["a"]).await;
    write_keys(&a, "kept", 3).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    write_keys(&a, "mistake", 1).await;
    restore(&a, &snapshot, &["--ignore-newer"]).await.expect_code(0);

    for name in ["second.db", "third.db"] {
        let copy = scratch.join(name).display().to_string();
        fs::copy(&snapshot, &copy).unwrap();
        restore(&a, &copy, &[]).await.expect_code(0);
    }
    // A join writes only runner's own keys.
    let b = Node::plan(&scratch, "b", &newest(), Tls::Off);
    run(b.join(&[a.client_url()]), &[]).await.expect_code(0);
    kill(&a).await;
    kill(&b).await;
    restore(&a, &snapshot, &[]).await.expect_code(0);

    write_keys(&a, "new", 1).await;
    restore(&a, scratch.join("second.db").to_str().unwrap(), &[]).await.expect_refusal(Code::NewerDataElsewhere);
}

#[tokio::test]
async fn a_snapshot_from_other_addresses_is_restored_twice() {
    let scratch = Scratch::new();
    let [lost] = found(&scratch, ["lost"]).await;
    let [new] = found(&scratch, ["new"]).await;
    write_keys(&lost, "kept", 3).await;
    let snapshot = save_snapshot(&scratch, &lost, "snapshot.db").await;
    let copy = scratch.join("copy.db").display().to_string();
    fs::copy(&snapshot, &copy).unwrap();
    kill(&lost).await;
    restore(&new, &snapshot, &["--ignore-newer"]).await.expect_code(0);

    restore(&new, &copy, &[]).await.expect_code(0);
    write_keys(&new, "new", 1).await;
    restore(&new, &snapshot, &[]).await.expect_refusal(Code::NewerDataElsewhere);
}

#[tokio::test]
async fn a_drill_ends_with_leave() {
    let scratch = Scratch::new();
    let [source] = found(&scratch, ["source"]).await;
    let [drill] = found(&scratch, ["drill"]).await;
    let snapshot = save_snapshot(&scratch, &source, "snapshot.db").await;
    run(drill.command("leave"), &["--yes"]).await.expect_code(10);
    restore(&drill, &snapshot, &["--copy"]).await.expect_code(0);

    run(drill.command("leave"), &["--yes"]).await.expect_code(0);
    assert!(runner_harness::running_on(&drill.data_dir).is_empty());
    write_keys(&source, "still", 1).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_restore_over_a_damaged_database_stays_above_the_nodes_earlier_recoveries() {
    let scratch = Scratch::new();
    let [a] = found(&scratch, ["a"]).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    restore(&a, &snapshot, &[]).await.expect_code(0);
    write_keys(&a, "later", 5).await;
    let (_, seen) = read_all(&a).await;
    kill(&a).await;
    fs::write(a.data_dir.join("member/snap/db"), [0; 16 << 10]).unwrap();

    restore(&a, &snapshot, &["--ignore-newer"]).await.expect_code(0);
    assert!(read_all(&a).await.1 > seen);
}
