//! The parts of a join, and which of them are done, by the files that kubeadm leaves and by runner's own record.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use runner_core::whole_file;
use serde::{Deserialize, Serialize};

/// A part of a node's join.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Part {
    /// kubeadm checks the node and writes certificates, kubeconfigs and the control plane's manifests. Nothing runs
    /// yet.
    Prepare,
    /// runner checks whether the cluster can take a new member now.
    Check,
    /// kubeadm starts the kubelet.
    Kubelet,
    /// runner joins the etcd member.
    Member,
    /// kubeadm runs its remaining phases.
    Finish,
}

/// The files that tell which parts are done.
#[derive(Clone, Debug)]
pub struct Folder {
    /// kubeadm's folder: `/etc/kubernetes` on every node that kubeadm has set up.
    pub kubernetes: PathBuf,
    /// The file in which runner records the finished parts.
    pub record: PathBuf,
}

/// The parts of a join that are done.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Done {
    /// Whether the node has one of kubeadm's files. Other tools copy some of those files, too.
    pub begun: bool,
    /// Whether kubeadm has written everything that comes before the kubelet.
    pub prepared: bool,
    /// Whether the kubelet was started, or has even registered the node.
    pub kubelet_started: bool,
    /// The files that show this, for messages.
    pub seen: Vec<String>,
}

#[derive(Default, Serialize, Deserialize)]
struct Record {
    /// The names of the parts that have finished successfully.
    done: Vec<String>,
    /// The digest of kubeadm's input, by the name of the part that has finished with that input.
    #[serde(default)]
    inputs: BTreeMap<String, String>,
}

impl Folder {
    /// Returns which parts are done. If a part is recorded but its files are missing, it is not done: someone may have
    /// run `kubeadm reset`.
    pub fn done(&self) -> Done {
        let has = |file: &str| self.kubernetes.join(file).exists();
        let recorded = self.read().done;
        let was = |part: Part| recorded.iter().any(|name| name == name_of(part));
        let written: Vec<&str> = ["admin.conf", "manifests/kube-apiserver.yaml", "kubelet.conf", "bootstrap-kubelet.conf"]
            .into_iter()
            .filter(|file| has(file))
            .collect();
        let all_there = has("admin.conf") && has("manifests/kube-apiserver.yaml");
        let prepared = all_there && (was(Part::Prepare) || has("kubelet.conf"));
        let kubelet_started =
            prepared && (self.is_kubelet_bootstrapped() || (was(Part::Kubelet) && has("bootstrap-kubelet.conf")));
        let seen = written.iter().map(|file| self.kubernetes.join(file).display().to_string()).collect();
        Done { begun: !written.is_empty(), prepared, kubelet_started, seen }
    }

    /// Whether the kubelet needs its bootstrap token no more. The kubelet writes its kubeconfig when it starts, and gets the
    /// certificate that the kubeconfig names only from a working API server.
    pub fn is_kubelet_bootstrapped(&self) -> bool {
        let Ok(kubeconfig) = std::fs::read_to_string(self.kubernetes.join("kubelet.conf")) else { return false };
        let certificate = kubeconfig.lines().find_map(|line| line.trim().strip_prefix("client-certificate:"));
        certificate.is_none_or(|path| self.kubernetes.join(path.trim()).exists())
    }

    /// Records that a part has finished successfully.
    ///
    /// # Errors
    ///
    /// Fails if the record cannot be written.
    pub fn finished(&self, part: Part) -> std::io::Result<()> {
        let mut record = self.read();
        let name = name_of(part).to_owned();
        if !record.done.contains(&name) {
            record.done.push(name);
        }
        self.write(&record)
    }

    /// Whether the part's files were written from the input with this digest.
    pub fn has_input(&self, part: Part, digest: &str) -> bool {
        self.read().inputs.get(name_of(part)).is_some_and(|recorded| recorded == digest)
    }

    /// Records from which input the part's files were written, or `None` if that is not known.
    ///
    /// # Errors
    ///
    /// Fails if the record cannot be written.
    pub fn record_input(&self, part: Part, digest: Option<&str>) -> std::io::Result<()> {
        let mut record = self.read();
        if record.inputs.remove(name_of(part)).as_deref() == digest {
            return Ok(());
        }
        record.inputs.extend(digest.map(|digest| (name_of(part).to_owned(), digest.to_owned())));
        self.write(&record)
    }

    fn write(&self, record: &Record) -> std::io::Result<()> {
        std::fs::create_dir_all(self.record.parent().unwrap_or(Path::new("/")))?;
        whole_file::write_private(&self.record, &serde_json::to_vec(record)?)
    }

    /// Removes the record, because the whole join is finished.
    pub fn forget(&self) {
        let _ = std::fs::remove_file(&self.record);
    }

    /// Returns the record, which is empty if the file is missing or invalid.
    fn read(&self) -> Record {
        std::fs::read(&self.record).ok().and_then(|text| serde_json::from_slice(&text).ok()).unwrap_or_default()
    }
}

fn name_of(part: Part) -> &'static str {
    match part {
        Part::Prepare => "prepare",
        Part::Check => "check",
        Part::Kubelet => "kubelet",
        Part::Member => "member",
        Part::Finish => "finish",
    }
}
