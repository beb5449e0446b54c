//! Gets kubeadm's preflight past what an earlier join or a departure has left on this node.

use std::path::Path;

use runner_kubeadm::driver::{CommandLine, KubeadmError};
use runner_policy::defaults::documents::layered;

use super::NodeJoin;

/// Only a control-plane join writes these files. Other tools copy `admin.conf` and certificates to a new node.
const MANIFESTS: [&str; 3] =
    ["manifests/kube-apiserver.yaml", "manifests/kube-controller-manager.yaml", "manifests/kube-scheduler.yaml"];
const LATER_FILES: [&str; 3] = ["manifests/etcd.yaml", "bootstrap-kubelet.conf", "kubelet.conf"];
/// The ports of etcd, the kubelet, the controller manager and the scheduler (`cmd/kubeadm/app/preflight/checks.go`).
const FIXED_PORTS: [u16; 5] = [2379, 2380, 10250, 10257, 10259];

impl NodeJoin<'_> {
    /// Returns the command that repeats a failed preflight without the checks of leftovers. runner's own check judges etcd's.
    ///
    /// The flag cannot be given at once, because kubeadm refuses it beside `all`.
    pub(super) fn excuse_leftovers(&self, line: &CommandLine, error: &KubeadmError) -> Option<CommandLine> {
        let is_preflight = matches!(error, KubeadmError::Failed { phase: Some(phase), .. } if phase == "preflight");
        let (folder, data_dir) = (&self.folder.kubernetes, layered(&self.defaults, &self.documents).data_dir);
        // The kubelet of an unknown cluster would keep its certificate, and never register the node.
        let has_begun =
            self.is_cluster_known && (self.has_member || MANIFESTS.iter().any(|file| folder.join(file).exists()));
        if !is_preflight || !(has_begun || runner_launch::is_sealed(&data_dir)) {
            return None;
        }

        let mut checks = vec![name_check("DirAvailable", &data_dir)];
        if has_begun {
            checks.extend(MANIFESTS.iter().chain(&LATER_FILES).map(|file| name_check("FileAvailable", &folder.join(file))));
            checks.extend(FIXED_PORTS.iter().chain([&self.api_port]).map(|port| format!("Port-{port}")));
        }
        let cause = if has_begun { "the files and ports of an earlier join" } else { "the seal in etcd's data directory" };
        self.host.say(format!("repeating kubeadm's preflight, with only warnings about {cause}"));
        let flag = format!("--ignore-preflight-errors={}", checks.join(","));
        Some(CommandLine { words: [line.words.clone(), vec![flag]].concat(), part: line.part })
    }
}

fn name_check(kind: &str, path: &Path) -> String {
    format!("{kind}-{}", path.to_string_lossy().replace('/', "-"))
}
