//! After a recovery, etcd itself stops the old members that come back.

use std::process::Child;
use std::time::Duration;

use etcd_client::DeleteOptions;
use runner_core::code::Code;
use runner_harness::running::{begin, end, running_on};
use runner_harness::{
    EtcdBinary, Finished, Node, SOON, Scratch, Tls, etcd_versions, eventually, find_etcdutl, newest, of_minor,
};
use rustix::process::Signal;

use super::survivors::{found, kill, restore, save_snapshot, wait_for_advice, write_keys};
use super::{assert_members, copy_folder, find_printed, read_all, recover, run};

#[derive(Clone, Copy, PartialEq)]
enum Source {
    OwnData,
    Snapshot,
}

/// A node without power. When it boots, its etcd starts without runner, as under a kubelet.
pub(super) struct Off {
    node: Node,
    arguments: Vec<String>,
}

/// The etcd of a node that has booted.
pub(super) struct Booted(Child);

impl Off {
    pub(super) async fn switch(node: &Node) -> Self {
        Self { arguments: end(&node.data_dir, Signal::KILL).await.unwrap(), node: node.clone() }
    }

    pub(super) fn boot(&self) -> Booted {
        Booted(begin(&self.node.binary.path, &self.arguments, &self.node.data_dir.with_file_name("boot.log")).unwrap())
    }

    /// Boots with the flags of a cluster's first member.
    pub(super) fn found_again(mut self) -> Booted {
        self.arguments.retain(|argument| !argument.starts_with("--initial-cluster-state"));
        self.boot()
    }
}

impl Booted {
    fn has_ended(&mut self) -> bool {
        self.0.try_wait().unwrap().is_some()
    }

    async fn await_end(&mut self) {
        eventually("an old member to stop", SOON, async || self.has_ended().then_some(()).ok_or("it runs")).await;
    }
}

impl Drop for Booted {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

async fn found_with_tls<const COUNT: usize>(scratch: &Scratch, etcd: &EtcdBinary, names: [&str; COUNT]) -> [Node; COUNT] {
    let first = Node::plan(scratch, names[0], etcd, Tls::On);
    run(first.init(), &[]).await.expect_code(0);
    let mut nodes = vec![first];
    for name in &names[1..] {
        nodes.push(join_new(scratch, name, &nodes[0]).await);
    }
    nodes.try_into().ok().unwrap()
}

async fn join_new(scratch: &Scratch, name: &str, member: &Node) -> Node {
    let node = Node::plan(scratch, name, &member.binary, Tls::On).with_ca_of(&member.pki_dir);
    run(node.join(&[member.client_url()]), &[]).await.expect_code(0);
    node
}

pub(super) async fn recover_with_bump(node: &Node, flags: &[&str]) -> Finished {
    recover(node, &[&["--yes", "--etcdutl", find_etcdutl().to_str().unwrap()], flags].concat()).await.expect_code(0)
}

/// Returns the cluster's id, the member's id and the term.
async fn read_ids(node: &Node) -> (u64, u64, u64) {
    let status = eventually("its status", SOON, async || node.client().await.status().await).await;
    (status.header().unwrap().cluster_id(), status.header().unwrap().member_id(), status.raft_term())
}

/// Boots the old pair, and writes to it until both members have stopped by themselves.
async fn assert_fenced(pair: &[Off; 2]) {
    let mut booted = pair.each_ref().map(Off::boot);
    let write = async |old: &Off| loop {
        let put = async { old.node.client().await.put("split", "x", None).await };
        let answer = tokio::time::timeout(Duration::from_secs(1), put).await;
        assert!(!matches!(answer, Ok(Ok(_))), "{} has acknowledged a write", old.node.name);
        tokio::time::sleep(Duration::from_millis(20)).await;
    };
    let both_end = async {
        for old in &mut booted {
            old.await_end().await;
        }
    };
    tokio::select! {
        () = both_end => {}
        () = write(&pair[0]) => {}
        () = write(&pair[1]) => {}
    }
}

async fn live_through_an_outage(etcd: EtcdBinary, source: Source, next_minor: Option<&str>) {
    let scratch = Scratch::new();
    let [a, b, c] = found_with_tls(&scratch, &etcd, ["a", "b", "c"]).await;
    write_keys(&c, "before", 3).await;
    let snapshot = save_snapshot(&scratch, &c, "first.db").await;
    let (cluster_id, member_id, term) = read_ids(&c).await;
    let pair = [Off::switch(&a).await, Off::switch(&b).await];
    let restoring = ["--snapshot", snapshot.as_str(), "--ignore-newer"];
    let flags = if source == Source::Snapshot { &restoring[..] } else { &[] };

    let question = recover_with_bump(&c, flags).await.stderr;
    assert!(question.contains("Fence:   a removed member exits"), "{question}");
    let ids = read_ids(&c).await;
    assert!(ids.0 == cluster_id && ids.1 != member_id && ids.2 >= term + 1_000_000_000, "{ids:?}");
    assert_fenced(&pair).await;

    // While nobody answers at the recovered node, the old pair works. It stops when that node is back, and keeps its writes.
    let recovered = Off::switch(&c).await;
    let mut cut_off = pair.each_ref().map(Off::boot);
    write_keys(&a, "acknowledged", 5).await;
    let (keys, _) = read_all(&a).await;
    run(c.command("start"), &[]).await.expect_refusal(Code::OldClusterRuns);
    let back = recovered.boot();
    for old in &mut cut_off {
        old.await_end().await;
    }
    drop(back);
    let again = pair.each_ref().map(Off::boot);
    assert_eq!(read_all(&a).await.0, keys);
    drop(again);
    run(c.command("start"), &[]).await.expect_code(0);

    // A second recovery keeps the first one's fence.
    let d = join_new(&scratch, "d", &c).await;
    assert!(read_all(&d).await.1 > 1_000_000_000);
    kill(&d).await;
    let second = scratch.join("second.db").display().to_string();
    std::fs::copy(&snapshot, &second).unwrap();
    let restoring = ["--snapshot", second.as_str(), "--ignore-newer"];
    recover_with_bump(&c, if source == Source::Snapshot { &restoring[..] } else { &[] }).await;
    assert!(read_ids(&c).await.2 >= ids.2 + 1_000_000_000);
    assert_fenced(&pair).await;

    // So does a new member at the recovered node's address, and a restart of every member.
    let e = join_new(&scratch, "e", &c).await;
    run(c.command("leave"), &["--yes"]).await.expect_code(0);
    run(c.join(&[e.client_url()]), &[]).await.expect_code(0);
    let mut members = [Off::switch(&c).await, Off::switch(&e).await];
    let mut running = members.each_ref().map(Off::boot);
    write_keys(&c, "restarted", 1).await;
    assert_fenced(&pair).await;

    let Some(next) = next_minor.map(of_minor) else { return };
    for (member, booted) in members.iter_mut().zip(&mut running) {
        end(&member.node.data_dir, Signal::TERM).await.unwrap();
        member.node.binary = next.clone();
        member.arguments.retain(|argument| !argument.starts_with("--experimental"));
        *booted = member.boot();
        write_keys(&member.node, "upgraded", 1).await;
        assert_eq!(member.node.client().await.status().await.unwrap().version(), next.version);
    }
    assert_members(&c, 2).await;
    assert_fenced(&pair).await;
}

macro_rules! versions {
    ($($name:ident: $etcd:expr, $next:expr;)+) => {
        $(mod $name {
            use super::*;

            #[tokio::test]
            #[ignore = "cargo xtask test --full"]
            async fn the_fence_of_a_recovery_lasts() {
                live_through_an_outage($etcd, Source::OwnData, $next).await;
            }

            #[tokio::test]
            #[ignore = "cargo xtask test --full"]
            async fn the_fence_of_a_restore_lasts() {
                live_through_an_outage($etcd, Source::Snapshot, None).await;
            }
        })+
    };
}

versions! {
    etcd_3_4: of_minor("3.4"), Some("3.5");
    early_etcd_3_5: etcd_versions().into_iter().find(|etcd| etcd.version == "3.5.16").unwrap(), None;
    etcd_3_5: of_minor("3.5"), Some("3.6");
    etcd_3_6: of_minor("3.6"), Some("3.7");
    etcd_3_7: of_minor("3.7"), None;
}

#[tokio::test]
async fn a_restore_on_a_reinstalled_node_stops_the_old_members() {
    for has_history in [true, false] {
        let scratch = Scratch::new();
        let [a, b, c] = ["a", "b", "c"].map(|name| Node::plan(&scratch, name, &newest(), Tls::Off));
        // Without a history, the cluster looks like one that kubeadm has made.
        let token: &[&str] = if has_history { &[] } else { &["--etcd-arg=--initial-cluster-token=etcd-cluster"] };
        run(a.init(), token).await.expect_code(0);
        for node in [&b, &c] {
            run(node.join(&[a.client_url()]), &[]).await.expect_code(0);
        }
        if !has_history {
            a.client().await.delete("/runner.dev/", Some(DeleteOptions::new().with_prefix())).await.unwrap();
        }
        let snapshot = save_snapshot(&scratch, &c, "snapshot.db").await;
        let pair = [Off::switch(&a).await, Off::switch(&b).await];
        kill(&c).await;
        for folder in [&c.data_dir, &c.state_dir] {
            std::fs::remove_dir_all(folder).unwrap();
        }

        run(c.init(), &[]).await.expect_code(0);
        restore(&c, &snapshot, &["--ignore-newer"]).await.expect_code(0);

        assert_fenced(&pair).await;
    }
}

#[tokio::test]
async fn a_pair_that_was_only_cut_off_stops_and_status_leads_back_to_its_writes() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    let pair = [Off::switch(&a).await, Off::switch(&b).await];
    recover_with_bump(&c, &[]).await;
    assert_fenced(&pair).await;

    let recovered = Off::switch(&c).await;
    let mut cut_off = pair.each_ref().map(Off::boot);
    write_keys(&a, "acknowledged", 5).await;
    let (keys, _) = read_all(&a).await;
    let back = recovered.boot();
    for old in &mut cut_off {
        old.await_end().await;
    }
    write_keys(&c, "given-up", 2).await;
    let (seen, (_, _, term)) = (read_all(&c).await.1, read_ids(&c).await);

    let status = run(a.command("status"), &["-v"]).await;
    let status = Finished { stderr: status.stdout.split_whitespace().collect::<Vec<_>>().join(" "), ..status };
    assert!(status.stderr.contains("[writes-left-behind]") && status.stderr.contains("do not delete"), "{status:?}");
    let file = scratch.join("old.db");
    run(a.command("snapshot"), &[file.to_str().unwrap()]).await.expect_code(13);
    assert!(!file.exists());
    let give_up = format!("--give-up-recovery={}", find_printed(&status, "runner leave --give-up-recovery=")[0]);
    run(a.command("leave"), &[&give_up, "--yes"]).await.expect_refusal(Code::NotOfThatRecovery);
    run(c.command("leave"), &[&give_up]).await.expect_code(2);
    drop(back);
    run(c.command("start"), &[]).await.expect_code(0);
    let given_up = run(c.command("leave"), &[&give_up, "--yes"]).await.expect_code(0);
    assert!(running_on(&c.data_dir).is_empty() && !c.data_dir.join("member").is_dir());
    let bump = format!("--bump-revision={}", find_printed(&status, "runner recover --bump-revision=")[0]);
    assert!(given_up.suggests(&format!("recover {bump}")), "{given_up:?}");
    recover_with_bump(&a, &[&bump]).await;

    let (kept, revision) = read_all(&a).await;
    assert!(kept == keys && revision > seen && read_ids(&a).await.2 > term, "{revision} after {seen}");
    run(b.command("leave"), &["--after-recovery", "--endpoints", &a.client_url()]).await.expect_code(0);
    run(c.join(&[a.client_url()]), &[]).await.expect_code(0);
    run(c.command("status"), &["--check"]).await.expect_code(0);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn the_way_back_also_leads_from_one_recovered_cluster_to_another() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    for (off, recovered) in [(&b, &a), (&a, &b)] {
        kill(off).await;
        recover_with_bump(recovered, &[]).await;
        write_keys(recovered, &recovered.name, 3).await;
    }
    write_keys(&b, "more", 10).await;
    let seen = read_all(&b).await.1;
    run(a.command("start"), &["--ignore-member=b"]).await.expect_code(0);

    let refused = run(a.command("leave"), &["--after-recovery", "--endpoints", &b.client_url()]).await;
    let find = |start: &str| format!("{}{}", start.rsplit(' ').next().unwrap(), find_printed(&refused, start)[0]);
    run(b.command("leave"), &[&find("runner leave --give-up-recovery="), "--yes"]).await.expect_code(0);
    recover_with_bump(&a, &[&find("runner recover --bump-revision=")]).await;
    assert!(read_all(&a).await.1 > seen);
}

/// This etcd takes messages that are meant for another member, and follows whoever has the higher term.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn an_old_leader_that_the_snapshot_does_not_list_cannot_disturb_the_recovered_member() {
    let scratch = Scratch::new();
    let [a, b, c] = found_with_tls(&scratch, &of_minor("3.4"), ["a", "b", "c"]).await;
    let snapshot = save_snapshot(&scratch, &c, "snapshot.db").await;
    let (folder, image) = (c.data_dir.parent().unwrap(), scratch.join("image"));
    end(&c.data_dir, Signal::TERM).await.unwrap();
    copy_folder(folder, &image);
    run(c.command("start"), &[]).await.expect_code(0);
    let mut successors = Vec::new();
    for (old, name) in [(&a, "d"), (&b, "e")] {
        successors.push(join_new(&scratch, name, &c).await);
        run(old.command("leave"), &["--yes"]).await.expect_code(0);
    }
    kill(&c).await;
    let pair = [Off::switch(&successors[0]).await, Off::switch(&successors[1]).await];
    copy_folder(&image, folder);
    restore(&c, &snapshot, &["--ignore-newer"]).await.expect_code(0);
    let ids = read_ids(&c).await;

    let _booted = pair.each_ref().map(Off::boot);
    write_keys(&successors[0], "old", 20).await;
    write_keys(&c, "new", 1).await;
    assert_eq!(read_ids(&c).await, ids);
    assert_eq!(read_all(&c).await.0.len(), 1);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_drill_at_the_same_address_stops_nobody() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    let snapshot = save_snapshot(&scratch, &c, "snapshot.db").await;
    let (cluster_id, ..) = read_ids(&c).await;
    let pair = [Off::switch(&a).await, Off::switch(&b).await];
    let etcdutl = format!("--etcdutl={}", find_etcdutl().display());
    let question = recover(&c, &["--snapshot", &snapshot, "--ignore-newer", &etcdutl]).await.expect_code(2).stderr;
    assert!(question.contains("add --copy"), "{question}");

    // The operator notices only afterwards that the flag is missing.
    restore(&c, &snapshot, &["--ignore-newer"]).await.expect_code(0);
    let steps = restore(&c, &snapshot, &["--ignore-newer", "--copy"]).await.expect_code(0).stderr;
    assert!(!steps.contains("`runner leave"), "{steps}");
    assert_ne!(read_ids(&c).await.0, cluster_id);
    let _booted = pair.each_ref().map(Off::boot);
    write_keys(&a, "production", 20).await;
    write_keys(&b, "production", 1).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_restore_on_a_new_machine_says_that_there_is_no_fence() {
    let scratch = Scratch::new();
    let [a] = found(&scratch, ["a"]).await;
    let new = Node::plan(&scratch, "new", &newest(), Tls::Off);
    run(new.init(), &[]).await.expect_code(0);
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    kill(&a).await;

    let question = restore(&new, &snapshot, &[]).await.expect_code(0).stderr;
    assert!(question.contains("there is no fence") && question.contains("Fence:   none"), "{question}");
    wait_for_advice(&new, "[old-members-left]").await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn the_way_back_remembers_the_given_up_members_that_were_off() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    let pair = [Off::switch(&a).await, Off::switch(&b).await];
    let recovered: serde_json::Value =
        serde_json::from_str(&recover_with_bump(&c, &["--output=json"]).await.stdout).unwrap();
    let later = ["d", "e"].map(|name| Node::plan(&scratch, name, &newest(), Tls::Off));
    for node in &later {
        run(node.join(&[c.client_url()]), &[]).await.expect_code(0);
    }
    drop(pair);
    let give_up = ["--yes", "--give-up-recovery", recovered["run"].as_str().unwrap()];

    // A stopped member asks the others whether there is anything to go back to.
    for name in ["a", "b"] {
        run(c.command("remove"), &[name, "--yes"]).await.expect_code(0);
    }
    let first = Off::switch(&later[0]).await;
    run(later[0].command("leave"), &give_up).await.expect_refusal(Code::NotOfThatRecovery);

    let off = [first, Off::switch(&later[1]).await];
    let given_up = run(c.command("leave"), &give_up).await.expect_code(0);
    recover_with_bump(&a, &find_printed(&given_up, "runner recover ")).await;
    let _booted = off.each_ref().map(Off::boot);
    write_keys(&later[0], "second", 1).await;
    run(a.command("status"), &["--check"]).await.expect_code(5);
}
