//! Members that follow one log and have different keys or member lists, with real etcd.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use runner_core::code::Code;
use runner_harness::{
    EtcdBinary, Finished, RealCluster, SOON, Spawned, Stage, Tls, etcd_versions, eventually, find_etcdutl, free_port,
    metrics, newest, note, of_minor,
};
use serde_json::Value;

/// How long the soak runs, unless `RUNNER_SOAK_SECONDS` is set.
const SOAK_SECONDS: u64 = 20;
const WRITES_PER_SECOND: u32 = 300;

async fn check_status(stage: &Stage) -> Finished {
    let mut command = stage.node.status(&stage.cluster.endpoints());
    command.arg("--check");
    Spawned::start(command).finish(SOON).await
}

fn list_codes(status: &Finished) -> Vec<String> {
    let status: Value = serde_json::from_str(&status.stdout).unwrap();
    let problems = status["problems"].as_array().into_iter().flatten();
    problems.map(|problem| problem["code"].as_str().unwrap().to_owned()).collect()
}

#[track_caller]
fn expect_finding(run: Finished, code: Code) {
    let run = run.expect_code(10);
    assert!(run.events_of("finding").iter().any(|finding| finding["code"] == code.name()), "{}", run.stdout);
}

/// Restores each member from its own database, as an operator does who has one backup for each node.
async fn restore_each(cluster: &mut RealCluster, bumps: &[u64], edit: impl Fn(&Path)) {
    let members: Vec<_> = cluster.initial_cluster().into_iter().map(|(name, url)| format!("{name}={url}")).collect();
    for member in &mut cluster.members {
        member.stop().await;
    }
    for (member, bump) in cluster.members.iter_mut().zip(bumps) {
        let old = member.data_dir.with_extension("old");
        fs::rename(&member.data_dir, &old).unwrap();
        let mut restore = Command::new(find_etcdutl());
        restore.args(["snapshot", "restore"]).arg(old.join("member/snap/db")).arg("--data-dir").arg(&member.data_dir);
        restore.args(["--skip-hash-check", "--mark-compacted", "--name", &member.name]);
        restore.args(["--initial-cluster", &members.join(","), "--initial-advertise-peer-urls", &member.peer_url]);
        restore.arg(format!("--bump-revision={bump}"));
        Spawned::start(restore).finish(SOON).await.expect_code(0);
        edit(&member.data_dir.join("member/snap"));
        member.start();
    }
    for number in 0..bumps.len() {
        cluster.serves(number).await;
    }
}

fn delete_snapshot_files(folder: &Path) {
    for entry in fs::read_dir(folder).unwrap().flatten() {
        if entry.path().extension().is_some_and(|extension| extension == "snap") {
            fs::remove_file(entry.path()).unwrap();
        }
    }
}

#[tokio::test]
async fn status_and_the_watcher_report_voters_that_have_restored_different_snapshots() {
    let mut stage = Stage::set(3, &of_minor("3.5"), Tls::Off).await;
    restore_each(&mut stage.cluster, &[1000, 1000, 1001], |_| ()).await;

    let is_reported = async || {
        let status = check_status(&stage).await;
        if list_codes(&status).contains(&"data-differs".to_owned()) { Ok(status) } else { Err(status.stdout) }
    };
    eventually("the difference", SOON, is_reported).await.expect_code(5);

    let address = format!("127.0.0.1:{}", free_port());
    let mut command = stage.node.command("watch");
    command.args(["--all", "--insecure", "--health-address", &address, "--endpoints", &stage.cluster.endpoints().join(",")]);
    let _watcher = Spawned::start(command);
    let is_raised =
        |page: &String| page.lines().any(|line| line.starts_with("runner_data_differs{") && line.contains("} 1"));
    let read = async || metrics(&format!("http://{address}")).await.ok().filter(is_raised).ok_or("it is not raised");
    eventually("the metric", SOON, read).await;
}

#[tokio::test]
async fn only_the_replacement_of_the_voter_that_differs_is_accepted_and_gets_the_majoritys_data() {
    let mut stage = Stage::set(3, &newest(), Tls::Off).await;
    restore_each(&mut stage.cluster, &[2000, 2000, 1000], |_| ()).await;
    stage.cluster.make_leader(2).await;
    let replace = async |name: &str| {
        let mut command = stage.node.joining("replace", &stage.cluster.endpoints());
        command.args([name, "--yes", "--output=json"]);
        Spawned::start(command).finish(SOON).await
    };

    for refused in [stage.joined_with(&["--dry-run"]).await, replace("m1").await] {
        let findings = refused.expect_code(10).events_of("finding");
        assert!(findings.iter().any(|finding| finding["code"] == "data-differs"), "{findings:?}");
    }
    stage.assert_baseline().await;

    replace("m3").await.expect_code(0);
    let read_revision =
        async |mut client: etcd_client::Client| client.get("any", None).await.unwrap().header().unwrap().revision();
    assert_eq!(read_revision(stage.node.client().await).await, read_revision(stage.cluster.client_of(0).await).await);
}

/// That version leaves the names and client URLs out of the database, from which etcd 3.6 reads its members.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_learner_that_lists_voters_as_unstarted_gets_no_vote() {
    let binary = etcd_versions().into_iter().find(|etcd| etcd.number() == (3, 5, 16)).expect("etcd 3.5.16");
    let extra = vec!["--snapshot-count=20".to_owned()];
    let mut stage = Stage::with(runner_harness::ClusterOptions { members: 3, binary, tls: Tls::Off, extra }).await;
    stage.cluster.write_entries(30).await;
    stage.node.binary = of_minor("3.6");

    expect_finding(stage.joined_with(&[]).await, Code::LearnerMembersDiffer);
    stage.assert_baseline().await;
}

/// A later etcdutl writes no snapshot file. The leader then sends only its log.
#[tokio::test]
async fn a_learner_without_the_restored_keys_gets_no_vote() {
    let mut stage = Stage::set(1, &of_minor("3.5"), Tls::Off).await;
    restore_each(&mut stage.cluster, &[1_000_000], delete_snapshot_files).await;

    expect_finding(stage.joined_with(&[]).await, Code::LearnerDataDiffers);
    stage.assert_baseline().await;
}

#[tokio::test]
async fn recover_refuses_a_restore_without_the_snapshot_file() {
    let mut stage = Stage::set(1, &of_minor("3.5"), Tls::Off).await;
    stage.joined_with(&[]).await.expect_code(0);
    stage.cluster.kill(0);
    let script = format!(
        "#!/bin/sh\n'{}' \"$@\" || exit\nfor word; do case $word in --data-dir=*) rm \"${{word#*=}}\"/member/snap/*.snap;; esac; done\n",
        find_etcdutl().display()
    );
    let later = stage.cluster.scratch.write("etcdutl", script);
    fs::set_permissions(&later, fs::Permissions::from_mode(0o755)).unwrap();
    let recover = async |etcdutl: &Path| {
        let mut command = stage.node.command("recover");
        command.args(["--yes", "--ignore-member=m1", "--etcdutl"]).arg(etcdutl);
        Spawned::start(command).finish(SOON).await
    };

    recover(&later).await.expect_code(15);
    recover(&find_etcdutl()).await.expect_code(0);
    runner_harness::assert_serves(&stage.node).await;
}

/// `--force-new-cluster` of that version leaves the other voter in the database, from which etcd 3.6 reads its members.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_learner_that_lists_a_removed_voter_gets_no_vote() {
    let old: EtcdBinary = etcd_versions().into_iter().find(|etcd| etcd.number() == (3, 5, 16)).expect("etcd 3.5.16");
    let mut stage = Stage::with(runner_harness::ClusterOptions {
        members: 2,
        binary: old,
        tls: Tls::Off,
        extra: vec!["--snapshot-count=100".to_owned()],
    })
    .await;
    // After a kill, the database is ahead of the log's commit index, so it skips the entry that removes the other voter.
    stage.cluster.client_of(0).await.defragment().await.unwrap();
    stage.cluster.kill(0);
    stage.cluster.members.pop();
    stage.cluster.members[0].add_flag("--force-new-cluster".to_owned());
    stage.cluster.restart(0).await;
    stage.cluster.stop(0).await;
    stage.cluster.members[0].add_flag("--force-new-cluster=false".to_owned());
    stage.cluster.restart(0).await;
    stage.cluster.write_entries(5500).await;
    stage.node.binary = of_minor("3.6");

    expect_finding(stage.joined_with(&[]).await, Code::LearnerMembersDiffer);
    stage.assert_baseline().await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn writes_compactions_and_leader_changes_look_like_no_difference() {
    let seconds = std::env::var("RUNNER_SOAK_SECONDS").map_or(SOAK_SECONDS, |text| text.parse().unwrap());
    let stage =
        Stage::with(runner_harness::ClusterOptions { members: 3, binary: newest(), tls: Tls::Off, extra: Vec::new() }).await;
    let client = stage.cluster.client().await;
    let write = async {
        let mut ticks = tokio::time::interval(Duration::from_secs(1) / WRITES_PER_SECOND);
        for number in 0_u64.. {
            ticks.tick().await;
            let mut client = client.kv_client();
            tokio::spawn(async move { client.put(format!("key-{}", number % 500), "value", None).await });
        }
    };
    let disturb = async {
        for leader in (0..3).cycle() {
            tokio::time::sleep(Duration::from_secs(3)).await;
            if let Ok(answer) = client.kv_client().get("key-0", None).await {
                let _ = client.kv_client().compact(answer.header().unwrap().revision(), None).await;
            }
            stage.cluster.make_leader(leader).await;
        }
    };
    let compare = async {
        let (began, mut comparisons, mut promotions) = (Instant::now(), 0, 0);
        while began.elapsed().as_secs() < seconds {
            for _ in 0..20 {
                let mut codes = list_codes(&check_status(&stage).await);
                // This test moves the leader itself, and the members learn of that one after the other.
                codes.retain(|code| code != "leader-differs");
                assert!(!codes.iter().any(|code| code.ends_with("-differs") || code.ends_with("-differ")), "{codes:?}");
                comparisons += usize::from(!codes.contains(&"data-not-compared".to_owned()));
            }
            stage.joined_with(&[]).await.expect_code(0);
            promotions += 1;
            let mut leave = stage.node.command("leave");
            leave.arg("--yes");
            Spawned::start(leave).finish(SOON).await.expect_code(0);
        }
        (comparisons, promotions)
    };
    let (comparisons, promotions) = tokio::select! {
        counts = compare => counts,
        () = write => unreachable!(),
        () = disturb => unreachable!(),
    };
    assert!(comparisons > 0);
    let revision = client.kv_client().get("key-0", None).await.unwrap().header().unwrap().revision();
    note(&format!(
        "{seconds} s, revision {revision}: {comparisons} comparisons and {promotions} promotions found no difference"
    ));
}
