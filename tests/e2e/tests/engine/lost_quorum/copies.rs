//! A snapshot is restored beside the working cluster that it comes from.

use std::fs;

use runner_core::code::Code;
use runner_core::message::testing::Plain as _;
use runner_harness::{Node, Scratch, Tls, etcd_versions, newest};
use runner_recovery::{JoinMethod, Recovery, list_next_steps};

use super::survivors::{found, kill, restore, save_snapshot, wait_for_advice, write_keys};
use super::{find_ignorable_name, recover, run};
use crate::printed_commands::paste;

fn describe_kubeadm_steps(node: &Node) -> String {
    let recovery = Recovery::list_recovered(&node.state_dir.join(&node.name)).pop().unwrap();
    list_next_steps(&recovery, JoinMethod::Kubeadm).plain().join("\n")
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn no_step_of_a_copy_stops_its_source() {
    let scratch = Scratch::new();
    let [a, _b, c] = found(&scratch, ["a", "b", "c"]).await;
    let [copy] = found(&scratch, ["copy"]).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    kill(&c).await;

    restore(&copy, &snapshot, &[]).await.expect_refusal(Code::SnapshotSourceWorks);
    let steps = restore(&copy, &snapshot, &["--ignore-member=a", "--ignore-member=b"]).await.expect_code(0).stderr;
    assert!(steps.contains("none of these steps on that cluster's nodes"), "{steps}");
    assert!(!steps.contains("`runner leave") && !steps.contains("Keep etcd off"), "{steps}");

    let steps = describe_kubeadm_steps(&copy);
    assert!(steps.starts_with("if this is a copy") && steps.contains("kubeadm-join"), "{steps}");
    assert!(!steps.contains("kubeadm reset") && !steps.contains("kubectl delete node"), "{steps}");

    run(a.command("leave"), &["--after-recovery", "--endpoints", &copy.client_url()])
        .await
        .expect_refusal(Code::ClusterUnrelated);

    run(c.command("start"), &[]).await.expect_code(0);
    run(copy.command("status"), &["--check"]).await.expect_code(0);
    kill(&copy).await;
    run(copy.command("start"), &[]).await.expect_code(0);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_copy_with_another_ca_is_told_a_way_on() {
    let scratch = Scratch::new();
    let [source, copy] = ["source", "copy"].map(|name| Node::plan(&scratch, name, &newest(), Tls::On));
    for node in [&source, &copy] {
        run(node.init(), &[]).await.expect_code(0);
    }
    let snapshot = save_snapshot(&scratch, &source, "snapshot.db").await;

    let refusal = restore(&copy, &snapshot, &[]).await.expect_refusal(Code::MemberUnaskable).stderr;
    assert!(refusal.contains("add --copy"), "{refusal}");
    // Scripts of 0.1.0 make a copy with the second flag.
    for (flag, file) in [("--copy", "first.db"), ("--ignore-member=source", "second.db")] {
        let snapshot = save_snapshot(&scratch, &source, file).await;
        restore(&copy, &snapshot, &[flag, "--ignore-newer"]).await.expect_code(0);
        run(copy.command("status"), &["--check"]).await.expect_code(0);
    }
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_node_does_not_forget_the_successor_of_its_own_cluster() {
    let scratch = Scratch::new();
    let [old] = found(&scratch, ["old"]).await;
    let [new] = found(&scratch, ["new"]).await;
    let snapshot = save_snapshot(&scratch, &old, "old.db").await;
    kill(&old).await;
    restore(&new, &snapshot, &[]).await.expect_code(0);

    let snapshot = save_snapshot(&scratch, &new, "new.db").await;
    restore(&old, &snapshot, &["--ignore-newer", "--ignore-member=new"]).await.expect_code(0);
    run(old.command("status"), &["--check"]).await.expect_code(5);
    let advice = wait_for_advice(&old, "[second-cluster]").await;
    assert!(advice.contains("stop neither"), "{advice}");
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn one_working_member_with_its_old_id_does_not_hide_the_old_majority() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    let [new] = found(&scratch, ["new"]).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    kill(&b).await;
    kill(&c).await;
    recover(&a, &["--yes", "--bump-revision=0"]).await.expect_code(0);

    let steps = restore(&new, &snapshot, &["--ignore-member=a"]).await.expect_code(0).stderr;
    assert!(steps.contains("Keep etcd off"), "{steps}");

    kill(&a).await;
    for node in [&b, &c] {
        run(node.command("start"), &["--start-timeout=1s"]).await.expect_code(0);
    }
    wait_for_advice(&new, "[second-cluster]").await;
    kill(&new).await;
    run(new.command("start"), &[]).await.expect_refusal(Code::OldClusterRuns);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_source_is_spared_although_it_has_grown_since_the_snapshot() {
    let scratch = Scratch::new();
    let [a] = found(&scratch, ["a"]).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    let [b, c] = ["b", "c"].map(|name| Node::plan(&scratch, name, &newest(), Tls::Off));
    for node in [&b, &c] {
        run(node.join(&[a.client_url()]), &[]).await.expect_code(0);
    }
    kill(&c).await;
    let [copy] = found(&scratch, ["copy"]).await;
    kill(&copy).await;
    fs::remove_dir_all(copy.data_dir.join("member")).unwrap();

    let steps = restore(&copy, &snapshot, &["--ignore-member=a", "--ignore-member=b"]).await.expect_code(0).stderr;
    assert!(!steps.contains("`runner leave") && !steps.contains("Keep etcd off"), "{steps}");

    run(c.command("start"), &[]).await.expect_code(0);
    run(copy.command("status"), &["--check"]).await.expect_code(0);
}

/// The database of this etcd keeps each member that has joined as a learner without a name.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn all_voters_of_a_silent_source_are_named_after_a_caution() {
    let scratch = Scratch::new();
    let etcd = etcd_versions().into_iter().find(|etcd| etcd.version == "3.5.16").unwrap();
    let [a, b, new] = ["a", "b", "new"].map(|name| Node::plan(&scratch, name, &etcd, Tls::Off));
    for command in [a.init(), new.init(), b.join(&[a.client_url()])] {
        run(command, &[]).await.expect_code(0);
    }
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    kill(&a).await;
    kill(&b).await;

    let advice = restore(&new, &snapshot, &[]).await.expect_code(0).stderr;
    let (summary, caution) = advice.split_once("Keep etcd off").unwrap();
    assert!(summary.lines().any(|line| line.contains("Removed:") && line.contains(&b.peer_url())), "{advice}");
    assert!(caution.contains("that cluster must go on"), "{advice}");

    kill(&new).await;
    for node in [&a, &b] {
        run(node.command("start"), &["--start-timeout=1s"]).await.expect_code(0);
    }
    write_keys(&b, "back", 1).await;
    run(new.command("start"), &["--ignore-member=a"]).await.expect_refusal(Code::OldClusterRuns);
    run(new.command("start"), &["--ignore-member=a", "--ignore-member=b"]).await.expect_code(0);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_cluster_with_other_ids_at_the_sources_address_is_not_forgotten() {
    let scratch = Scratch::new();
    let [a] = found(&scratch, ["a"]).await;
    let [new] = found(&scratch, ["new"]).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    restore(&a, &snapshot, &["--ignore-newer"]).await.expect_code(0);

    let refusal = restore(&new, &snapshot, &[]).await.expect_refusal(Code::OtherClusterHasQuorum);
    restore(&new, &snapshot, &["--ignore-member=a"]).await.expect_code(0);
    run(new.command("status"), &["--check"]).await.expect_code(5);
    assert!(refusal.suggests("leave --after-recovery"), "{refusal:?}");

    kill(&new).await;
    let refusal = run(new.command("start"), &[]).await.expect_refusal(Code::OtherClusterRuns);
    assert!(!refusal.suggests("start --ignore-member"), "{refusal:?}");
    run(new.command("start"), &["--ignore-member=a"]).await.expect_code(0);

    let flags = ["--after-recovery", "--yes", "--endpoints", &new.client_url()];
    run(a.command("leave"), &flags).await.expect_refusal(Code::ClusterIsSibling);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_dropped_member_is_not_called_by_the_name_of_its_successor() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    let [copy] = found(&scratch, ["copy"]).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    run(b.command("leave"), &["--yes"]).await.expect_code(0);
    let elsewhere = Scratch::new();
    let successor = Node::plan(&elsewhere, "b", &newest(), Tls::Off);
    run(successor.join(&[a.client_url()]), &[]).await.expect_code(0);

    let advice = restore(&copy, &snapshot, &["--ignore-member=a", "--ignore-member=b"]).await.expect_code(0).stderr;
    assert!(advice.lines().any(|line| line.contains("Removed:") && line.contains(&b.peer_url())), "{advice}");
    let steps = describe_kubeadm_steps(&copy);
    assert!(!steps.contains("kubectl delete node"), "{steps}");

    run(b.init(), &[]).await.expect_code(0);
    kill(&copy).await;
    let refusal = run(copy.command("start"), &[]).await.expect_refusal(Code::OtherClusterRuns).stderr;
    let name = find_ignorable_name(&refusal);
    run(copy.command("start"), &["--ignore-member", name]).await.expect_code(0);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn the_printed_status_finds_an_old_cluster_that_was_given_as_endpoints() {
    let scratch = Scratch::new();
    let [old] = found(&scratch, ["old"]).await;
    let [new] = found(&scratch, ["new"]).await;
    let snapshot = save_snapshot(&scratch, &old, "snapshot.db").await;
    kill(&old).await;
    let steps = restore(&new, &snapshot, &["--endpoints", &old.client_url()]).await.expect_code(0).stderr;
    let steps = steps.replace("`runner status", "`runner status --check");
    assert!(paste(&steps, "runner status").await.expect_code(4).stdout.contains("[old-members-left]"));

    run(old.command("start"), &[]).await.expect_code(0);
    paste(&steps, "runner status").await.expect_code(5);
    let with_variable = steps.replace("`runner status", &format!("`ETCDCTL_ENDPOINTS={} runner status", old.client_url()));
    paste(&with_variable, "ETCDCTL_ENDPOINTS").await.expect_code(5);

    kill(&new).await;
    let refusal = run(new.command("start"), &[]).await.expect_refusal(Code::OldClusterRuns);
    assert!(!refusal.suggests("start --ignore-member"), "{refusal:?}");
}
