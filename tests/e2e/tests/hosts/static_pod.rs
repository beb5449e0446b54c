//! Tests of members as static pods, which a stand-in kubelet runs with real etcd: they join, and a join that fails
//! leaves nothing behind.

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use runner_harness::running::running_on;
use runner_harness::{
    EtcdBinary, Finished, Kubelet, KubeletOptions, Node, RealCluster, RealMember, SOON, Scratch, Spawned, Stage, Tls,
    at_once, eventually, in_a_network_of_its_own, minors_of_tier, newest, processes_of, versions_of_tier,
};
use rustix::process::Signal;

/// The kubelet that starts a node's member.
struct Pods {
    kubelet: Kubelet,
    config: PathBuf,
    image: String,
}

impl Pods {
    fn of(scratch: &Scratch, node: &Node) -> Self {
        Self::with(scratch, node, |_| {})
    }

    fn with(scratch: &Scratch, node: &Node, change: impl FnOnce(&mut KubeletOptions)) -> Self {
        let folder = scratch.join(&node.name);
        let mut options = KubeletOptions::under(&folder, &node.name);
        change(&mut options);
        let kubelet = Kubelet::start(options);
        let config = folder.join("kubelet.yaml");
        kubelet.write_config(&config);
        Self { kubelet, config, image: format!("registry.k8s.io/etcd:{}-0", node.binary.version) }
    }

    /// Returns the command with the arguments for this launcher.
    fn launching(&self, mut command: Command) -> Command {
        command.args(["--launcher", "static-pod", "--image", &self.image]).arg("--kubelet-config").arg(&self.config);
        command
    }

    /// Returns the names of the files in the manifests folder, including hidden ones.
    fn files(&self) -> Vec<String> {
        let entries = std::fs::read_dir(&self.kubelet.manifests).expect("the folder is there").flatten();
        entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect()
    }
}

/// Returns the folders with data that was moved aside.
fn aside(node: &Node) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(node.data_dir.parent().expect("a folder")).into_iter().flatten().flatten();
    entries.map(|e| e.path()).filter(|p| p.to_string_lossy().contains(".undone-")).collect()
}

async fn done(command: Command, code: i32) -> Finished {
    Spawned::start(command).finish(SOON).await.expect_code(code)
}

/// Starts a cluster of one, and a kubelet for the node that is going to join.
async fn stage(etcd: &EtcdBinary) -> (Stage, Pods) {
    let stage = Stage::set(1, etcd, Tls::On).await;
    let pods = Pods::of(&stage.cluster.scratch, &stage.node);
    (stage, pods)
}

impl Pods {
    /// Asserts that nothing is left of the join: in the member list, in the manifests folder, on the disk and among the
    /// processes.
    async fn assert_baseline(&self, stage: &Stage) {
        stage.assert_baseline().await;
        assert_eq!(self.files(), Vec::<String>::new());
    }
}

/// An undo waits for a kubelet that starts the member once more. A member that is removed from the list ends by itself,
/// and a kubelet that is just checking it starts it again, which must not happen on a folder that was emptied
/// meanwhile.
#[tokio::test]
async fn an_undo_waits_for_a_kubelet_that_starts_the_member_once_more() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    let pods =
        Pods::with(&stage.cluster.scratch, &stage.node, |kubelet| kubelet.starts_once_more = Some(Duration::from_secs(1)));
    let mut command = pods.launching(stage.command());
    command.args(["--stability", "10m"]);
    let mut join = Spawned::start(command);
    join.event("step-started", "sync", SOON).await;
    join.kill();
    let serves = async || stage.node.client().await.status().await;
    eventually("the learner to serve", SOON, serves).await;
    stage.node.rollback().finish(SOON).await.expect_code(0);
    pods.assert_baseline(&stage).await;
    // Nothing appears later either.
    tokio::time::sleep(Duration::from_secs(3)).await;
    pods.assert_baseline(&stage).await;
}

async fn grow_to_three(etcd: &EtcdBinary) {
    let scratch = Scratch::new();
    let first = Node::plan(&scratch, "n1", etcd, Tls::On);
    let mut pods = vec![Pods::of(&scratch, &first)];
    done(pods[0].launching(first.init()), 0).await;
    first.client().await.put("written-before", "by an old member", None).await.expect("it takes writes");
    let mut endpoints = vec![first.client_url()];
    for name in ["n2", "n3"] {
        let node = Node::plan(&scratch, name, etcd, Tls::On).with_ca_of(&first.pki_dir);
        let on_node = Pods::of(&scratch, &node);
        done(on_node.launching(node.join(&endpoints)), 0).await;
        runner_harness::assert_serves(&node).await;
        endpoints.push(node.client_url());
        pods.push(on_node);
    }
    for on_node in &pods {
        assert_eq!(on_node.files(), ["etcd.yaml"], "etcd {}", etcd.version);
        assert_eq!(on_node.kubelet.complaints(), Vec::<String>::new(), "etcd {}", etcd.version);
    }
}

#[test]
fn one_two_three_on_every_minor_over_tls() {
    at_once(&minors_of_tier(), grow_to_three);
}

#[tokio::test]
async fn a_crash_loop_is_told_with_its_last_words_and_undone() {
    for etcd in minors_of_tier() {
        let (stage, pods) = stage(&etcd).await;
        let mut command = pods.launching(stage.node.join_for_people(&stage.cluster.endpoints()));
        command.arg("--etcd-arg=--log-level=nonsense");
        let failed = done(command, 15).await;
        assert!(failed.stderr.contains("it does not know its log level"), "{}", failed.stderr);
        // The log is that of the last start, whichever start that is.
        let logs = ["/etcd/0.log)", "/etcd/1.log)", "/etcd/2.log)"];
        assert!(logs.iter().any(|log| failed.stderr.contains(log)), "{}", failed.stderr);
        pods.assert_baseline(&stage).await;
    }
}

/// Interrupts the join when this step begins.
async fn interrupted(step: &str) {
    let (stage, pods) = stage(&newest()).await;
    let mut command = pods.launching(stage.command());
    command.args(["--stability", "10m"]);
    let mut joining = Spawned::start(command);
    joining.event("step-started", step, SOON).await;
    joining.signal(Signal::INT);
    joining.finish(SOON).await;
    pods.assert_baseline(&stage).await;
    for aside in aside(&stage.node) {
        assert!(aside.join("member").is_dir(), "{}", aside.display());
    }
}

#[test]
fn a_join_that_is_interrupted_leaves_nothing() {
    at_once(["lock", "add-learner", "start-member", "sync"], interrupted);
}

#[tokio::test]
async fn the_data_of_an_undone_member_is_moved_aside_and_the_next_join_succeeds() {
    let (stage, pods) = stage(&newest()).await;
    // The learner has to be steady for ten minutes, so the join still waits when the member has its data.
    let mut joining = Spawned::start({
        let mut command = pods.launching(stage.command());
        command.args(["--stability", "10m"]);
        command
    });
    joining.event("sync-progress", "", SOON).await;
    eventually("the member's data", SOON, async || match stage.node.data_dir.join("member/snap/db").exists() {
        true => Ok(()),
        false => Err("not yet"),
    })
    .await;
    joining.signal(Signal::INT);
    let ended = joining.finish(SOON).await;
    pods.assert_baseline(&stage).await;
    let aside = aside(&stage.node);
    assert_eq!(aside.len(), 1, "{}", ended.stderr);
    assert!(aside[0].join("member/snap/db").is_file());
    assert!(ended.stdout.contains(&aside[0].display().to_string()), "the summary says where: {}", ended.stdout);
    done(pods.launching(stage.command()), 0).await;
    stage.assert_joined().await;
}

#[tokio::test]
async fn a_runner_that_was_killed_goes_on_with_the_pod_that_it_started() {
    let (stage, pods) = stage(&newest()).await;
    let mut joining = Spawned::start(pods.launching(stage.command()));
    joining.event("step-started", "sync", SOON).await;
    joining.kill();
    stage.node.resume().finish(SOON).await.expect_code(0);
    stage.assert_joined().await;
    assert_eq!(pods.files(), ["etcd.yaml"]);
    // The same command again finds the member, and succeeds.
    done(pods.launching(stage.command()), 0).await;
}

async fn write_lost_manifest(subcommand: &str) {
    let (stage, pods) = stage(&newest()).await;
    let join = |flags: &[&str]| {
        let mut command = pods.launching(stage.command());
        command.args(flags);
        command
    };
    if subcommand == "resume" {
        // The killed run has found its member running.
        done(join(&["--standby"]), 0).await;
        let mut killed = Spawned::start(join(&["--stability", "5s"]));
        killed.event("step-started", "sync", SOON).await;
        killed.kill();
    } else {
        done(join(&[]), 0).await;
    }
    pods.kubelet.go_down();
    std::fs::remove_file(pods.kubelet.manifests.join("etcd.yaml")).unwrap();

    done(if subcommand == "join" { join(&[]) } else { stage.node.command(subcommand) }, 0).await;
    assert_eq!(pods.files(), ["etcd.yaml"], "{subcommand}");

    // As at a boot, only the manifest brings the voter back.
    drop(pods);
    let _pods = Pods::of(&stage.cluster.scratch, &stage.node);
    eventually("the voter to serve", SOON, async || stage.node.client().await.get("any", None).await).await;
    stage.assert_joined().await;
}

#[test]
fn a_pod_that_still_runs_gets_its_lost_manifest_back() {
    at_once(["join", "resume", "start"], write_lost_manifest);
}

/// The operator has restored one node by hand, and has moved the other nodes' manifests away.
#[tokio::test]
async fn a_join_gives_no_manifest_back_beside_another_cluster() {
    let mut stage = Stage::set(2, &newest(), Tls::On).await;
    let pods = Pods::of(&stage.cluster.scratch, &stage.node);
    done(pods.launching(stage.command()), 0).await;
    pods.kubelet.go_down();
    std::fs::remove_file(pods.kubelet.manifests.join("etcd.yaml")).unwrap();

    stage.cluster.make_leader(1).await;
    stage.cluster.kill(0);
    let restored = &mut stage.cluster.members[0];
    std::fs::remove_dir_all(&restored.data_dir).unwrap();
    restored.bootstrap(&[(restored.name.clone(), restored.peer_url.clone())], "new");
    restored.add_flag("--initial-cluster-token=restored".into());
    stage.cluster.restart(0).await;

    let old_cluster = [stage.cluster.members[1].client_url.clone()];
    let refused = done(pods.launching(stage.node.join_for_people(&old_cluster)), 10).await;
    assert!(refused.stderr.contains("leave --after-recovery"), "{refused:?}");
    assert_eq!(pods.files(), Vec::<String>::new());
}

/// Joins a pod that then sees no certificates, and returns its etcd's pid. A container keeps the folder that it has mounted, even if
/// the node has deleted that folder and made a new one.
async fn join_and_hide_certificates(stage: &Stage) -> (Pods, String) {
    let with_own_mounts = |kubelet: &mut KubeletOptions| kubelet.prefix = vec!["unshare".into(), "--mount".into()];
    let pods = Pods::with(&stage.cluster.scratch, &stage.node, with_own_mounts);
    done(pods.launching(stage.command()), 0).await;
    let (pid, _) = running_on(&stage.node.data_dir).remove(0);
    let mut hide = Command::new("nsenter");
    hide.args(["--mount", &format!("--target={pid}"), "mount", "-t", "tmpfs", "none"]).arg(&stage.node.pki_dir);
    done(hide, 0).await;
    (pods, pid.to_string())
}

#[tokio::test]
async fn a_voter_without_its_manifest_and_certificates_is_resumed_after_a_restart() {
    if !in_a_network_of_its_own() {
        return;
    }
    let stage = Stage::set(2, &newest(), Tls::On).await;
    let (pods, pid) = join_and_hide_certificates(&stage).await;
    pods.kubelet.go_down();
    std::fs::remove_file(pods.kubelet.manifests.join("etcd.yaml")).unwrap();

    let line = format!("kill {pid}");
    let failed = done(pods.launching(stage.node.join_for_people(&stage.cluster.endpoints())), 16).await;
    assert!(failed.stderr.split('`').any(|quoted| quoted == line), "{failed:?}");
    assert_eq!(pods.files(), ["etcd.yaml"]);

    assert!(Command::new("sh").args(["-c", &line]).status().unwrap().success());
    pods.kubelet.come_back();
    stage.node.resume().finish(SOON).await.expect_code(0);
    stage.assert_joined().await;
}

#[tokio::test]
async fn a_join_says_how_to_restart_a_pod_that_has_lost_its_certificates() {
    if !in_a_network_of_its_own() {
        return;
    }
    let stage = Stage::set(1, &newest(), Tls::On).await;
    let (pods, pid) = join_and_hide_certificates(&stage).await;

    let line = format!("kill {pid}");
    for command in [pods.launching(stage.node.join_for_people(&stage.cluster.endpoints())), stage.node.command("start")] {
        let failed = done(command, 2).await;
        assert!(failed.stderr.split('`').any(|quoted| quoted == line), "{failed:?}");
    }
    assert_eq!(running_on(&stage.node.data_dir)[0].0.to_string(), pid);

    assert!(Command::new("sh").args(["-c", &line]).status().unwrap().success());
    eventually("the voter to serve", SOON, async || stage.node.client().await.get("any", None).await).await;
    done(pods.launching(stage.command()), 0).await;
    stage.assert_joined().await;
}

#[tokio::test]
async fn a_join_writes_no_manifest_for_a_running_member_that_is_no_pod() {
    let (stage, pods) = stage(&newest()).await;
    let earlier_pod = pods.kubelet.pod_logs.join("kube-system_etcd-n2_abc/etcd");
    std::fs::create_dir_all(&earlier_pod).unwrap();
    std::fs::File::create(earlier_pod.join("0.log")).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
    done(stage.command(), 0).await;

    done(pods.launching(stage.command()), 0).await;
    assert_eq!(pods.files(), Vec::<String>::new());
}

#[tokio::test]
async fn a_kubelet_that_is_down_stops_neither_the_message_nor_the_undo() {
    let (stage, pods) = stage(&newest()).await;
    pods.kubelet.go_down();
    let mut command = pods.launching(stage.node.join_for_people(&stage.cluster.endpoints()));
    command.args(["--start-timeout", "3s"]);
    let failed = Spawned::start(command).finish(SOON).await;
    assert_ne!(failed.code(), Some(0));
    for words in ["the kubelet has not started anything from", "journalctl -u kubelet", "crictl pull"] {
        assert!(failed.stderr.contains(words), "{words}: {}", failed.stderr);
    }
    pods.assert_baseline(&stage).await;

    // If the kubelet goes down while the member runs, the container lives on, and runner ends it itself.
    pods.kubelet.come_back();
    let mut joining = Spawned::start({
        let mut command = pods.launching(stage.command());
        command.args(["--stability", "10m"]);
        command
    });
    joining.event("step-started", "sync", SOON).await;
    pods.kubelet.go_down();
    joining.signal(Signal::INT);
    joining.finish(SOON).await;
    pods.assert_baseline(&stage).await;
}

#[tokio::test]
async fn what_is_in_the_way_is_refused_before_anything_is_changed() {
    let (stage, pods) = stage(&newest()).await;
    let refused = async |words: &str, change: &dyn Fn(&mut Command)| {
        let mut command = pods.launching(stage.node.join_for_people(&stage.cluster.endpoints()));
        change(&mut command);
        let failed = Spawned::start(command).finish(SOON).await;
        assert_ne!(failed.code(), Some(0));
        assert!(failed.stderr.contains(words), "{words}\n{}", failed.stderr);
        stage.assert_baseline().await;
    };
    let manifest = pods.kubelet.manifests.join("etcd.yaml");
    pods.kubelet.go_down();
    std::fs::write(&manifest, "apiVersion: v1\nkind: Pod\n").unwrap();
    refused("is a manifest that runner did not write", &|_| {}).await;
    std::fs::remove_file(&manifest).unwrap();
    std::os::unix::fs::symlink("/etc/passwd", &manifest).unwrap();
    refused("is a symbolic link", &|_| {}).await;
    std::fs::remove_file(&manifest).unwrap();
    pods.kubelet.come_back();
    refused("the kubelet looks for manifests in", &|command| {
        command.arg("--manifests-dir").arg(stage.cluster.scratch.path());
    })
    .await;
    refused("but --etcd-version says 3.5.1", &|command| {
        command.args(["--etcd-version", "3.5.1"]);
    })
    .await;
    std::fs::create_dir_all(stage.node.data_dir.parent().unwrap()).unwrap();
    std::os::unix::fs::symlink(stage.cluster.scratch.path(), &stage.node.data_dir).unwrap();
    let failed = Spawned::start(pods.launching(stage.node.join_for_people(&stage.cluster.endpoints()))).finish(SOON).await;
    assert!(failed.stderr.contains("a symbolic link"), "{}", failed.stderr);
    assert_eq!(pods.files(), Vec::<String>::new());
}

/// Starts a cluster and a learner that is never promoted, and waits until the learner's metrics port answers.
async fn answers_of_a_learner(etcd: &EtcdBinary) -> (RealCluster, RealMember) {
    let cluster = RealCluster::start(1, etcd, Tls::Off).await;
    let mut learner = RealMember::plan("n2", etcd, cluster.scratch.path(), Tls::Off, &[]);
    let options = etcd_client::MemberAddOptions::new().with_is_learner();
    cluster.client().await.member_add([learner.peer_url.clone()], Some(options)).await.expect("it is added");
    let mut list = cluster.initial_cluster();
    list.push((learner.name.clone(), learner.peer_url.clone()));
    learner.bootstrap(&list, "existing");
    learner.start();
    eventually("the learner's health", SOON, async || {
        ask(&learner, "/health").await.filter(|s| *s == 200).ok_or("no answer")
    })
    .await;
    (cluster, learner)
}

async fn ask(member: &RealMember, path: &str) -> Option<u16> {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    let address = member.metrics_url.strip_prefix("http://")?;
    let mut stream = tokio::net::TcpStream::connect(address).await.ok()?;
    let request = format!("GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.ok()?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.ok()?;
    answer.split(' ').nth(1)?.parse().ok()
}

/// A learner of every installed version answers as it must for the probes that runner writes.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_learner_answers_what_the_startup_probe_asks() {
    for etcd in versions_of_tier() {
        let (mut cluster, learner) = answers_of_a_learner(&etcd).await;
        let (_, minor, patch) = etcd.number();
        let modern = minor >= 6 || (minor == 5 && patch >= 11) || (minor == 4 && patch >= 29);
        // kubeadm's startup probe is `/readyz`. Versions with this check refuse it on a learner.
        let refuses = minor >= 6 || (minor == 5 && patch >= 19);
        let version = &etcd.version;
        assert_eq!(ask(&learner, "/livez").await, Some(if modern { 200 } else { 404 }), "{version}");
        let ready = if !modern {
            404
        } else if refuses {
            503
        } else {
            200
        };
        assert_eq!(ask(&learner, "/readyz").await, Some(ready), "{version}");
        let serializable = "/health?exclude=NOSPACE&serializable=true";
        assert_eq!(ask(&learner, serializable).await, Some(200), "{version}");
        // Without a leader, serializable requests still succeed. 3.4 does not have them.
        cluster.pause(0);
        eventually("the learner to miss its leader", SOON, async || {
            match ask(&learner, "/health?serializable=false").await {
                Some(200) | None => Err("not yet"),
                Some(_) => Ok(()),
            }
        })
        .await;
        assert_eq!(ask(&learner, serializable).await, Some(if minor == 4 { 503 } else { 200 }), "{version}");
        if modern {
            assert_eq!(ask(&learner, "/livez").await, Some(200), "{version}");
        }
        cluster.resume(0);
    }
}

/// kubeadm's startup probe kills a learner that is not promoted in time; ours does not.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn kubeadms_startup_probe_kills_a_learner_and_ours_does_not() {
    for ours in [true, false] {
        let stage = Stage::set(1, &newest(), Tls::On).await;
        let hurry = |options: &mut KubeletOptions| options.hurry = 100;
        let pods = Pods::with(&stage.cluster.scratch, &stage.node, hurry);
        let mut joining = Spawned::start({
            let mut command = pods.launching(stage.command());
            command.args(["--stability", "10m"]);
            command
        });
        joining.event("sync-progress", "", SOON).await;
        let manifest = pods.kubelet.manifests.join("etcd.yaml");
        let text = std::fs::read_to_string(&manifest).unwrap();
        if !ours {
            // Writes the manifest as kubeadm does, into a new file that replaces the old one in one step.
            let theirs = text.rsplit_once("path: /livez").map(|(a, b)| format!("{a}path: /readyz{b}")).unwrap();
            let unfinished = pods.kubelet.manifests.join(".theirs");
            std::fs::write(&unfinished, theirs).unwrap();
            std::fs::rename(unfinished, &manifest).unwrap();
            eventually("the kubelet to kill it", SOON, async || match pods.kubelet.complaints().first() {
                Some(said) if said.contains("its startup probe /readyz failed 24 times") => Ok(()),
                other => Err(format!("{other:?}")),
            })
            .await;
        } else {
            // This is three times what the probe allows: 24 times 10 s, at a hundred times the speed.
            tokio::time::sleep(Duration::from_millis(7200)).await;
            assert_eq!(pods.kubelet.complaints(), Vec::<String>::new());
            assert_eq!(processes_of(&stage.node.data_dir).len(), 1);
        }
        joining.signal(Signal::INT);
        joining.finish(SOON).await;
        pods.assert_baseline(&stage).await;
    }
}
