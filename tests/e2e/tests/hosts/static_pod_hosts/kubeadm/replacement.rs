//! `kubeadm-join --replace` of a working node.

use runner_harness::{Finished, Spawned};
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
