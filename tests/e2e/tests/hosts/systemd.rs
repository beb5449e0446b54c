//! Tests of members as units of a stand-in systemd, with real etcd. The real `systemd-analyze` checks the unit.

use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use runner_core::cluster::MemberId;
use runner_core::ports::{Identity, Launcher as _, MemberSpec};
use runner_harness::{
    EtcdBinary, Finished, Node, SOON, Scratch, Spawned, Stage, Systemd, Tls, assert_serves, at_once, eventually,
    minors_of_tier, newest,
};
use runner_launch::{SystemdConfig, SystemdLauncher};
use rustix::process::Signal;

fn launching(systemd: &Systemd, mut command: Command) -> Command {
    command.args(["--launcher", "systemd"]).arg("--unit-dir").arg(&systemd.units);
    systemd.serve(&mut command);
    command
}

async fn done(command: Command, code: i32) -> Finished {
    Spawned::start(command).finish(SOON).await.expect_code(code)
}

async fn stage(etcd: &EtcdBinary) -> (Stage, Systemd) {
    let stage = Stage::set(1, etcd, Tls::On).await;
    let systemd = Systemd::under(&stage.cluster.scratch.join("new/systemd"));
    (stage, systemd)
}

async fn assert_baseline(stage: &Stage, systemd: &Systemd) {
    stage.assert_baseline().await;
    assert_eq!(systemd.files(), Vec::<String>::new());
    assert_eq!(systemd.enabled(), Vec::<String>::new());
}

async fn grow_to_three(etcd: &EtcdBinary) {
    let scratch = Scratch::new();
    let first = Node::plan(&scratch, "n1", etcd, Tls::On);
    let systemd = Systemd::under(&scratch.join("n1/systemd"));
    done(launching(&systemd, first.init()), 0).await;
    first.client().await.put("written-before", "by an old member", None).await.expect("it takes writes");
    let mut endpoints = vec![first.client_url()];
    for name in ["n2", "n3"] {
        let node = Node::plan(&scratch, name, etcd, Tls::On).with_ca_of(&first.pki_dir);
        let systemd = Systemd::under(&scratch.join(name).join("systemd"));
        done(launching(&systemd, node.join(&endpoints)), 0).await;
        assert_serves(&node).await;
        assert_eq!(systemd.files(), ["etcd.env", "etcd.service"]);
        assert_eq!(systemd.enabled(), ["etcd.service"]);
        assert_eq!(systemd.calls().iter().filter(|call| *call == "reloading").count(), 1);
        assert_eq!(systemd.own_log("etcd.service").matches("world-inaccessible").count(), 0);
        endpoints.push(node.client_url());
    }
}

#[test]
fn one_two_three_on_every_minor_over_tls() {
    at_once(&minors_of_tier(), grow_to_three);
}

#[tokio::test]
async fn a_unit_that_fails_is_told_with_its_last_words_and_undone() {
    for etcd in minors_of_tier() {
        let (stage, systemd) = stage(&etcd).await;
        let mut command = launching(&systemd, stage.node.join_for_people(&stage.cluster.endpoints()));
        command.arg("--etcd-arg=--log-level=nonsense");
        let failed = done(command, 15).await;
        let words = "it does not know its log level (its log: journalctl -u etcd.service)";
        assert!(failed.stderr.contains(words), "etcd {}: {}", etcd.version, failed.stderr);
        assert_baseline(&stage, &systemd).await;
    }
}

#[tokio::test]
async fn a_drop_in_is_named_and_so_is_systemds_reason_for_not_starting() {
    let (stage, systemd) = stage(&newest()).await;
    let folder = systemd.units.join("etcd.service.d");
    std::fs::create_dir(&folder).unwrap();
    std::fs::write(folder.join("old.conf"), "[Service]\nUser=no-such-user\n").unwrap();

    let failed = done(launching(&systemd, stage.node.join_for_people(&stage.cluster.endpoints())), 15).await;
    for words in ["etcd.service.d/old.conf", "Failed to determine user credentials", "Failed at step USER"] {
        assert!(failed.stderr.contains(words), "no {words:?} in:\n{}", failed.stderr);
    }
    std::fs::remove_dir_all(folder).unwrap();
    assert_baseline(&stage, &systemd).await;
}

#[tokio::test]
async fn a_node_finishes_booting_without_a_quorum() {
    let (mut stage, systemd) = stage(&newest()).await;
    done(launching(&systemd, stage.command()), 0).await;
    systemd.systemctl(&["stop", "etcd.service"]);
    stage.cluster.kill(0);

    systemd.systemctl(&["start", "etcd.service"]);
    eventually("the unit to be active", SOON, async || {
        let state = systemd.systemctl(&["show", "etcd.service"]);
        if state.contains("ActiveState=active\n") { Ok(()) } else { Err(state) }
    })
    .await;
    assert_eq!(systemd.systemctl(&["is-system-running"]), "running\n");
}

/// A power cut in the middle of a restart must not leave the unit disabled.
#[tokio::test]
async fn a_restart_keeps_the_unit_enabled() {
    const UNIT_DIR: &str = "RUNNER_TEST_UNIT_DIR";
    // The launcher finds `systemctl` on the PATH, so it runs in a second process of this test.
    if let Some(unit_dir) = std::env::var_os(UNIT_DIR) {
        let mut config = SystemdConfig { unit_dir: unit_dir.into(), ..SystemdConfig::default() };
        config.member.data_dir = config.unit_dir.with_file_name("data");
        let spec = MemberSpec {
            identity: Some(Identity { cluster_id: 7, member_id: MemberId(1) }),
            started: true,
            name: "n1".into(),
            peer_urls: Vec::new(),
            client_urls: Vec::new(),
            initial_cluster: Vec::new(),
            existing: true,
        };
        assert!(SystemdLauncher::new(config).restart(&spec).await.unwrap());
        return;
    }

    let scratch = Scratch::new();
    let systemd = Systemd::under(&scratch.join("systemd"));
    let unit = "# Written by runner for the etcd member n1\n[Service]\nEnvironmentFile=/dev/null\nExecStart=/bin/true\n";
    std::fs::write(systemd.units.join("etcd.service"), unit).unwrap();
    let mut inner = Command::new(std::env::current_exe().unwrap());
    inner.args(["--exact", "systemd::a_restart_keeps_the_unit_enabled", "--include-ignored"]).env(UNIT_DIR, &systemd.units);
    systemd.serve(&mut inner);
    let output = inner.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    assert_eq!(systemd.calls(), ["stop etcd.service", "start --no-block etcd.service"]);
}

async fn interrupted(step: &str) {
    let (stage, systemd) = stage(&newest()).await;
    let mut command = launching(&systemd, stage.command());
    command.args(["--stability", "10m"]);
    let mut joining = Spawned::start(command);
    joining.event("step-started", step, SOON).await;
    joining.signal(Signal::INT);
    joining.finish(SOON).await;
    assert_baseline(&stage, &systemd).await;
}

#[test]
fn a_join_that_is_interrupted_leaves_nothing() {
    at_once(["add-learner", "start-member", "sync"], interrupted);
}

#[tokio::test]
async fn a_unit_that_is_not_ours_is_refused_and_stays() {
    let (stage, systemd) = stage(&newest()).await;
    let join = || launching(&systemd, stage.node.join_for_people(&stage.cluster.endpoints()));
    let theirs = systemd.units.join("etcd.service");
    std::fs::write(&theirs, "[Service]\nExecStart=/bin/true\n").unwrap();
    let refused = Spawned::start(join()).finish(SOON).await;
    assert!(refused.stderr.contains("etcd.service is not written by runner"), "{}", refused.stderr);
    assert_eq!(systemd.files(), ["etcd.service"]);
    stage.assert_baseline().await;
    // If runner's unit has another name, the foreign unit does not matter.
    let mut command = join();
    command.args(["--unit-name", "etcd-joined"]);
    done(command, 0).await;
    stage.assert_joined().await;
    assert_eq!(systemd.files(), ["etcd-joined.env", "etcd-joined.service", "etcd.service"]);
}

#[tokio::test]
async fn a_machine_without_systemd_is_told_before_anything_is_changed() {
    let (stage, systemd) = stage(&newest()).await;
    systemd.break_down();
    let refused =
        Spawned::start(launching(&systemd, stage.node.join_for_people(&stage.cluster.endpoints()))).finish(SOON).await;
    assert_ne!(refused.code(), Some(0));
    assert!(refused.stderr.contains("Failed to connect to bus"), "{}", refused.stderr);
    assert!(refused.stderr.contains("on a node that runs systemd"), "{}", refused.stderr);
    assert_baseline(&stage, &systemd).await;
}

/// runner notices a crash loop just after a restart, when the newest log lines are those of a start that has not failed yet.
#[tokio::test]
async fn a_crash_loop_is_reported_with_its_panic() {
    let (mut stage, systemd) = stage(&newest()).await;
    let crashing = stage.cluster.scratch.join("crashing-etcd");
    let script = format!(
        "#!/bin/sh\ncase \"$*\" in *--version*|*--help*) exec {} \"$@\";; esac\n\
         seq 30\nsleep 2\necho 'panic: damaged database'\nexit 2\n",
        stage.node.binary.path.display()
    );
    std::fs::write(&crashing, script).unwrap();
    std::fs::set_permissions(&crashing, std::fs::Permissions::from_mode(0o755)).unwrap();
    stage.node.binary.path = crashing;

    let failed = done(launching(&systemd, stage.command()), 15).await;
    assert!(failed.stdout.contains("panic: damaged database"), "{}", failed.stdout);
    assert_baseline(&stage, &systemd).await;
}

/// The real `systemd-analyze` accepts the unit that a join has written: every setting is known and every program
/// exists.
#[tokio::test]
async fn systemd_takes_the_unit() {
    let (stage, systemd) = stage(&newest()).await;
    done(launching(&systemd, stage.command()), 0).await;
    let unit = systemd.units.join("etcd.service");
    let verified = Command::new("systemd-analyze").args(["verify", "--man=no", "--recursive-errors=no"]).arg(&unit).output();
    let verified =
        verified.unwrap_or_else(|e| panic!("systemd-analyze does not run ({e}): install systemd (apt install systemd)"));
    let said = String::from_utf8_lossy(&verified.stderr);
    // Only messages about our unit count, because the machine's own units may have problems.
    let ours: Vec<_> = said.lines().filter(|line| line.contains("etcd.service")).collect();
    assert!(verified.status.success() && ours.is_empty(), "{said}");
}
