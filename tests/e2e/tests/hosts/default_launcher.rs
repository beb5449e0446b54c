//! Without `--launcher`, a new member gets a launcher that starts it after a reboot.

use std::process::Command;

use runner_core::code::Code;
use runner_harness::{
    Finished, Kubelet, KubeletOptions, SOON, Spawned, Stage, Systemd, Tls, assert_serves, newest, running, running_on,
};
use rustix::process::Signal;

/// A cluster of one, and a node with a stand-in systemd whose commands name no launcher.
struct Scene {
    stage: Stage,
    systemd: Systemd,
}

impl Scene {
    async fn set() -> Self {
        let mut stage = Stage::set(1, &newest(), Tls::Off).await;
        stage.node.launcher = None;
        let scratch = &stage.cluster.scratch;
        let systemd = Systemd::under(&scratch.join("new/systemd"));
        let profile = format!(
            "apiVersion = 'runner.dev/v1alpha1'\nname = 'test'\n[launcher]\nunitDir = {:?}\n\
             [paths]\nkubeconfig = {:?}\n",
            systemd.units,
            scratch.join("new/admin.conf"),
        );
        scratch.write("profile.toml", profile);
        Self { stage, systemd }
    }

    async fn run(&self, mut command: Command, flags: &[&str]) -> Finished {
        command.args(flags).env("RUNNER_PROFILE", self.stage.cluster.scratch.join("profile.toml"));
        self.systemd.serve(&mut command);
        Spawned::start(command).finish(SOON).await
    }

    async fn join(&self, flags: &[&str]) -> Finished {
        self.run(self.stage.command(), flags).await
    }
}

#[tokio::test]
async fn a_new_member_gets_an_enabled_unit() {
    let joining = Scene::set().await;
    joining.join(&[]).await.expect_code(0);
    joining.stage.assert_joined().await;
    assert_eq!(joining.systemd.enabled(), ["etcd.service"]);

    let first = Scene::set().await;
    first.run(first.stage.node.init(), &[]).await.expect_code(0);
    assert_eq!(first.systemd.enabled(), ["etcd.service"]);
}

#[tokio::test]
async fn a_kubeadm_node_gets_a_static_pod_and_keeps_its_image() {
    let scene = Scene::set().await;
    let scratch = &scene.stage.cluster.scratch;
    let kubelet = Kubelet::start(KubeletOptions::under(&scratch.join("new"), "new"));
    kubelet.write_config(&scratch.join("new/kubelet.yaml"));
    scratch.write("new/manifests/kube-apiserver.yaml", "");

    let config = format!("--kubelet-config={}", scratch.join("new/kubelet.yaml").display());
    scene.join(&[&format!("--image=etcd:{}-0", newest().version), &config]).await.expect_code(0);
    scene.join(&[]).await.expect_code(0);

    scene.stage.assert_joined().await;
    assert!(kubelet.manifests.join("etcd.yaml").exists());
    assert_eq!(scene.systemd.files(), Vec::<String>::new());
}

#[tokio::test]
async fn without_systemd_only_the_flag_gives_a_plain_process() {
    let scene = Scene::set().await;
    scene.systemd.break_down();
    let node = &scene.stage.node;
    for command in [node.init(), scene.stage.command(), node.check(&scene.stage.cluster.endpoints())] {
        let refused = scene.run(command, &[]).await.expect_code(2);
        assert!(refused.stderr.contains("--launcher process"), "{refused:?}");
        scene.stage.assert_baseline().await;
    }

    scene.join(&["--launcher=process"]).await.expect_code(0);
}

#[tokio::test]
async fn an_existing_member_keeps_its_launcher() {
    let scene = Scene::set().await;
    let node = &scene.stage.node;
    scene.join(&["--launcher=process"]).await.expect_code(0);
    let third = scene.stage.another("third").join(&scene.stage.cluster.endpoints());
    Spawned::start(third).finish(SOON).await.expect_code(0);
    running::end(&node.data_dir, Signal::KILL).await.unwrap();

    scene.join(&[]).await.expect_code(0);
    assert_serves(node).await;

    // The running etcd shows the launcher if the journal is lost.
    std::fs::remove_dir_all(&node.state_dir).unwrap();
    scene.join(&[]).await.expect_code(0);
    assert_eq!((running_on(&node.data_dir).len(), scene.systemd.files()), (1, Vec::new()));
}

#[tokio::test]
async fn a_repeated_join_starts_the_unit_and_fails_for_a_flag_that_the_unit_lacks() {
    let scene = Scene::set().await;
    scene.join(&[]).await.expect_code(0);
    let third = scene.stage.another("third").join(&scene.stage.cluster.endpoints());
    Spawned::start(third).finish(SOON).await.expect_code(0);
    let unit = scene.systemd.units.join("etcd.service");
    std::fs::write(&unit, std::fs::read_to_string(&unit).unwrap() + "# edited\n").unwrap();
    scene.systemd.systemctl(&["stop", "etcd.service"]);

    scene.join(&["--etcd-arg=--max-txn-ops=500"]).await.expect_refusal(Code::FlagsNotApplied);

    assert_serves(&scene.stage.node).await;
}
