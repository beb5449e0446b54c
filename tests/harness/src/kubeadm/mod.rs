//! A stand-in kubeadm for one host.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::{Node, repository, write_node};

/// A stand-in kubeadm. `kubeadm.sh` describes and implements what it does.
pub struct Kubeadm {
    folder: PathBuf,
}

impl Kubeadm {
    /// Creates a stand-in for this node. `minor` is a version that `tests/kubeadm` knows (33, 35 to 37), `shared` the
    /// pki folder with the CA, `kubeconfig` the cluster's `admin.conf`, and `image` the etcd image that this kubeadm
    /// chooses.
    pub fn of(node: &Node, minor: u32, shared: &Path, kubeconfig: &Path, image: &str) -> Self {
        let folder = node.state_dir.with_file_name("kubeadm");
        let kubeadm = Self { folder };
        let said = repository().join(format!("tests/kubeadm/v1.{minor}"));
        for file in ["version.json", "skippable.txt", "join-phases.txt"] {
            kubeadm.write(&format!("said/{file}"), &fs::read(said.join(file)).unwrap_or_else(|e| panic!("{file}: {e}")));
        }
        write_node(&shared.join("etcd"), &kubeadm.folder.join("pki/etcd"), &node.name, &[node.address]);
        kubeadm.write("kubeconfig", &fs::read(kubeconfig).expect("the kubeconfig can be read"));
        kubeadm.write("image", format!("{image}\n").as_bytes());
        kubeadm.write("pki-dir", node.pki_dir.display().to_string().as_bytes());
        // Another process copies the script: a child process of a parallel test could otherwise hold the file open for
        // writing, and then it could not be executed.
        for (name, target) in [("kubeadm.sh", kubeadm.program()), ("systemctl.sh", kubeadm.folder.join("bin/systemctl"))] {
            let script = repository().join("tests/harness/src/kubeadm").join(name);
            let copied = Command::new("install").args(["-D", "-m", "755"]).arg(script).arg(target).status();
            assert!(copied.is_ok_and(|status| status.success()), "the stand-in could not be copied");
        }
        kubeadm
    }

    /// The path of the program.
    pub fn program(&self) -> PathBuf {
        self.folder.join("kubeadm")
    }

    /// Gives the command a `systemctl` that can only restart the kubelet, which [`Kubeadm::ran`] then lists.
    pub fn serve_systemctl(&self, command: &mut Command) {
        let path = std::env::var_os("PATH").unwrap_or_default();
        let all = std::iter::once(self.folder.join("bin")).chain(std::env::split_paths(&path));
        command.env("PATH", std::env::join_paths(all).expect("no colon in a scratch's path"));
    }

    /// The phases that it ran, in order, over all calls.
    pub fn ran(&self) -> Vec<String> {
        let text = fs::read_to_string(self.folder.join("ran")).unwrap_or_default();
        text.lines().map(str::to_owned).collect()
    }

    /// Whether it has started the kubelet.
    pub fn has_started_the_kubelet(&self) -> bool {
        self.folder.join("kubelet-runs").exists()
    }

    /// The arguments of each call.
    pub fn calls(&self) -> Vec<String> {
        fs::read_to_string(self.folder.join("asked")).unwrap_or_default().lines().map(str::to_owned).collect()
    }

    /// Replaces a text in one of the real kubeadm's recorded answers, to play a later version.
    pub fn change_answer(&self, file: &str, from: &str, to: &str) {
        let name = format!("said/{file}");
        let text = fs::read_to_string(self.folder.join(&name)).expect("a recorded answer");
        assert!(text.contains(from), "{file} has no {from:?}");
        self.write(&name, text.replace(from, to).as_bytes());
    }

    /// Runs these shell commands after a phase, as a hidden phase would.
    pub fn run_after(&self, phase: &str, commands: &str) {
        self.write(&format!("after-{phase}"), commands.as_bytes());
    }

    /// Makes a phase fail until [`Kubeadm::mend`] is called.
    pub fn let_fail(&self, phase: &str) {
        self.write(&format!("fail-{phase}"), b"");
    }

    /// Ends [`Kubeadm::let_fail`].
    pub fn mend(&self, phase: &str) {
        fs::remove_file(self.folder.join(format!("fail-{phase}"))).expect("it was to fail");
    }

    fn write(&self, name: &str, text: &[u8]) {
        let path = self.folder.join(name);
        fs::create_dir_all(path.parent().expect("a file in the folder")).expect("the folder can be made");
        fs::write(&path, text).unwrap_or_else(|e| panic!("{}: {e}", path.display()));
    }
}
