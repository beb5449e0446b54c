//! `kubeadm-join --replace` of a working node.

use jiff::{SignedDuration, Timestamp};
use runner_core::code::Code;
use runner_harness::{Finished, Spawned, in_a_network_of_its_own};
use serde_json::{Value, json};

use super::{Scene, get_endpoint};

/// Returns a static pod with this command line.
fn make_pod(name: &str, flags: &[String]) -> Value {
    let command = [&[name.to_owned()], flags].concat();
    json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": { "name": name, "namespace": "kube-system", "labels": { "component": name, "tier": "control-plane" } },
        "spec": { "containers": [{ "name": name, "command": command }] },
    })
}

/// Returns a ready static pod as the API shows it.
pub(super) fn make_mirror(name: &str, node: &str, flags: &[String], started_at: Timestamp) -> Value {
    let mut pod = make_pod(name, flags);
    pod["metadata"]["name"] = format!("{name}-{node}").into();
    pod["metadata"]["annotations"] = json!({ "kubernetes.io/config.mirror": "0" });
    pod["spec"]["nodeName"] = node.into();
    let state = json!({ "running": { "startedAt": format!("{started_at:.0}") } });
    let container = json!({ "name": name, "ready": true, "restartCount": 0, "image": "", "imageID": "", "state": state });
    pod["status"] = json!({ "containerStatuses": [container] });
    pod
}

impl Scene {
    /// Sets a scene in which the stand-in API server is also the new node's own.
    pub(super) async fn set_for_replacement() -> Self {
        let scene = Self::set(37).await;
        let (address, port) = get_endpoint(&scene.site.api).split_once(':').unwrap();
        let pod = make_pod("kube-apiserver", &[format!("--advertise-address={address}"), format!("--secure-port={port}")]);
        scene
            .kubeadm
            .run_after("control-plane-prepare", &format!("echo '{pod}' >/etc/kubernetes/manifests/kube-apiserver.yaml"));
        scene
    }

    /// Lets the new node replace the first one.
    pub(super) async fn replace(&self, flags: &[&str]) -> Finished {
        let mut command = self.command();
        command.args(["--replace=cp-1", "--yes", "--output=json"]).args(flags);
        // A recorded journal has this path.
        command.env("RUNNER_CACHE_DIR", self.site.scratch.join("cache"));
        self.end(Spawned::start(self.site.machines[self.joiner].host.command(&command))).await
    }
}

#[tokio::test]
async fn lost_flags_refuse_the_replacement_unless_they_are_waived() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = Scene::set_for_replacement().await;
    let audit = ["--audit-log-path=/var/log/audit.log".to_owned()];
    scene.site.api.put(make_mirror("kube-apiserver", "cp-1", &audit, Timestamp::UNIX_EPOCH));
    let before = scene.site.list().await;

    scene.replace(&["--prepare-only"]).await.expect_refusal(Code::FlagsMissing);
    scene.replace(&["--pause-before-removal"]).await.expect_refusal(Code::FlagsMissing);
    scene.assert_no_member(&before).await;

    scene.replace(&["--prepare-only", "--ignore-missing-flags"]).await.expect_code(0);
}

#[tokio::test]
async fn a_static_pod_that_has_just_restarted_keeps_the_old_member() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = Scene::set_for_replacement().await;
    let api = &scene.site.api;
    api.put(make_mirror("kube-vip", "cp-1", &[], Timestamp::UNIX_EPOCH));
    // However slow the machine is, this pod has only just started.
    api.put(make_mirror("kube-vip", "cp-2", &[], Timestamp::now() + SignedDuration::from_hours(1)));
    let waivers = ["--ignore-static-pod=etcd", "--ignore-api-endpoint"];

    scene.replace(&[&waivers[..], &["--node-timeout=1s"]].concat()).await.expect_code(16);
    assert_eq!(scene.site.list().await.len(), 2);

    api.put(make_mirror("kube-vip", "cp-2", &[], Timestamp::now() - SignedDuration::from_mins(1)));
    scene.replace(&waivers).await.expect_code(0);
}
