//! Proves that this node can do the work of the node that it replaces.

use std::fmt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use jiff::SignedDuration;
use runner_core::message::Message;
use runner_core::ports::SuccessorNode;
use runner_core::{Failure, Problem, clock, message, runner};
use runner_kubernetes::static_pods::{API_SERVER, StaticPod};
use runner_kubernetes::{Api, ApiError, explain_unready_node};
use runner_launch::KUBELET_CONFIG;
use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;

use super::old_node::OldNode;
use super::own_node::{OwnManifests, describe_missing_files};
use crate::driver::{Folder, Part};
use crate::successor::api_server_log::explain_api_server_exit;

/// The kubelet waits for up to five minutes before it restarts a container that has crashed.
pub const DEFAULT_TIMEOUT: Duration = Duration::from_secs(6 * 60);

/// The kubelet calls a container without a readiness probe ready whenever it runs, also between two crashes. kube-vip has no probe.
const MIN_POD_AGE: SignedDuration = SignedDuration::from_secs(10);

/// The journal's record that a run must prove its node before the old member leaves.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct OwedProof {
    version: FormatVersion,
    /// This node's name in Kubernetes.
    node: String,
    /// The old node as it was before the join. The operator may drain or stop it during a pause.
    old_node: Option<OldNodeRecord>,
    kubeadm: KubeadmFiles,
    pub terms: ProofTerms,
    /// Only `kubeadm-join` has these, because their arguments are secret.
    #[serde(skip)]
    pub remaining_phases: Option<Arc<dyn RemainingPhases>>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum FormatVersion {
    #[serde(rename = "1")]
    First,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct OldNodeRecord {
    name: String,
    is_ready: bool,
    pods: Vec<PodRecord>,
    /// The names of its API server's flags.
    api_flags: Vec<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct PodRecord {
    name: String,
    is_ready: bool,
}

/// The paths of a [`Folder`].
#[derive(Clone, Debug, Serialize, Deserialize)]
struct KubeadmFiles {
    kubernetes: std::path::PathBuf,
    record: std::path::PathBuf,
}

/// What the operator has said about the proof.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ProofTerms {
    /// The old node's static pods that this node need not have.
    pub ignored_pods: Vec<String>,
    /// Whether this node's Node need not be Ready.
    pub ignores_readiness: bool,
    /// `None` stands for [`DEFAULT_TIMEOUT`].
    pub timeout: Option<Duration>,
    /// Whether the run pauses between the proof and the removal.
    pub pauses: bool,
}

/// The phases of `kubeadm join` that come after etcd.
#[async_trait]
pub trait RemainingPhases: fmt::Debug + Send + Sync {
    async fn run(&self, cancel: &CancellationToken) -> Result<(), Failure>;
}

/// The proof within one process of a run.
struct NodeProof {
    owed: OwedProof,
    run: String,
    folder: Folder,
}

impl OwedProof {
    pub fn new(node: String, old: Option<&OldNode>, folder: &Folder, terms: ProofTerms) -> Self {
        let record_pod = |pod: &StaticPod| PodRecord { name: pod.name.clone(), is_ready: pod.is_ready };
        let record_node = |old: &OldNode| OldNodeRecord {
            name: old.name.clone(),
            is_ready: old.is_ready,
            pods: old.pods.iter().map(record_pod).collect(),
            api_flags: old.find_pod(API_SERVER).iter().flat_map(|server| server.flags.keys().cloned()).collect(),
        };
        let kubeadm = KubeadmFiles { kubernetes: folder.kubernetes.clone(), record: folder.record.clone() };
        Self { version: FormatVersion::First, node, old_node: old.map(record_node), kubeadm, terms, remaining_phases: None }
    }

    /// Returns the proof for the run with this id.
    pub fn open(&self, run: &str) -> Arc<dyn SuccessorNode> {
        let folder = Folder { kubernetes: self.kubeadm.kubernetes.clone(), record: self.kubeadm.record.clone() };
        Arc::new(NodeProof { owed: self.clone(), run: run.to_owned(), folder })
    }
}

/// Whether a pod of this node has run for long enough. The kubelet has taken its start from the same clock.
fn has_lasted(pod: &StaticPod) -> bool {
    pod.runs_since.is_some_and(|start| clock::now().duration_since(start) >= MIN_POD_AGE)
}

/// Whether kubeadm's remaining phases have succeeded within the run with this id.
pub fn has_run_remaining_phases(folder: &Folder, run: &str) -> bool {
    folder.has_input(Part::Finish, run)
}

#[async_trait]
impl SuccessorNode for NodeProof {
    async fn advance(&self, cancel: &CancellationToken) -> Result<Option<Problem>, Failure> {
        let is_joined = has_run_remaining_phases(&self.folder, &self.run);
        if !is_joined && self.owed.remaining_phases.is_none() {
            return Err(Failure::bad_input("kubeadm's remaining phases have not run on this node"));
        }
        // kubeadm would wait for minutes for an API server that crashes, and not say why.
        let manifests = OwnManifests::read(&self.folder.kubernetes.join("manifests"));
        let api = match self.reach_own_api_server(&manifests).await {
            Ok(api) => api,
            Err(problem) => return Ok(Some(self.add_missing_flags(problem, &manifests))),
        };
        if let (false, Some(phases)) = (is_joined, &self.owed.remaining_phases) {
            phases.run(cancel).await?;
            let unwritten = |error| Failure::bad_input(format!("cannot write {}: {error}", self.folder.record.display()));
            self.folder.record_input(Part::Finish, Some(&self.run)).map_err(unwritten)?;
        }
        Ok(self.find_lack(&api).await.unwrap_or_else(|error| Some(Problem::new(error.to_string()).hint(error.hint()))))
    }

    fn timeout(&self) -> Duration {
        self.owed.terms.timeout.unwrap_or(DEFAULT_TIMEOUT)
    }

    fn pauses(&self) -> bool {
        self.owed.terms.pauses
    }

    fn advise_repetition(&self) -> Message {
        match &self.owed.remaining_phases {
            Some(_) => "repeat this command".into(),
            None if has_run_remaining_phases(&self.folder, &self.run) => message!("run {}", runner!(Resume)),
            None => message!("repeat your {} command", runner!(KubeadmJoin).mentioned()),
        }
    }
}

impl NodeProof {
    /// Returns a client of this node's own API server if that server is ready. The cluster's endpoint may lead to any node.
    async fn reach_own_api_server(&self, manifests: &OwnManifests) -> Result<Api, Problem> {
        let address = manifests.find_api_address();
        let address = address.ok_or("no manifest in /etc/kubernetes/manifests has an API server's address")?;
        let api = Api::at(self.folder.kubernetes.join("admin.conf"), address);

        let restart_hint = "the kubelet can take five minutes to restart the API server; to restart it at once, move its manifest away and back";
        match api.list_failed_readiness_checks().await {
            Ok(failed) if failed.is_empty() => Ok(api),
            Ok(failed) => Err(Problem::new(format!("this node's API server is not ready: it fails {}", failed.join(", ")))
                .hint("look at the API server's log in /var/log/pods")),
            Err(ApiError::Unreachable { reason }) => {
                let cause = match describe_missing_files(&manifests.list_missing_files()) {
                    Some(missing) => missing,
                    None => match explain_api_server_exit(Path::new(KUBELET_CONFIG)) {
                        Some(line) => format!("its log says: {line}"),
                        None => format!("{reason}, and the kubelet has no log of it; look at `journalctl -u kubelet`"),
                    },
                };
                Err(Problem::new(format!("this node's API server does not answer at {address}: {cause}")).hint(restart_hint))
            }
            Err(error) => Err(Problem::new(error.to_string()).hint(error.hint())),
        }
    }

    /// An API server without the others' encryption configuration cannot read their secrets, and never becomes ready.
    fn add_missing_flags(&self, problem: Problem, manifests: &OwnManifests) -> Problem {
        let (Some(old), Some(own)) = (&self.owed.old_node, manifests.find_api_server()) else { return problem };
        let missing = old.api_flags.iter().filter(|name| !own.flags.contains_key(*name));
        let missing: Vec<_> = missing.map(|name| format!("--{name}")).collect();
        if missing.is_empty() {
            return problem;
        }
        problem.hint(format!(
            "the API server on {} also has {}; add what is needed to this node's kube-apiserver.yaml, which kubeadm does not write again",
            old.name,
            missing.join(", ")
        ))
    }

    /// Returns what this node lacks of the old node's static pods and of its readiness.
    async fn find_lack(&self, api: &Api) -> Result<Option<Problem>, ApiError> {
        let OwedProof { node, old_node, terms, .. } = &self.owed;
        let unready = explain_unready_node(api, node).await?;
        let Some(old) = old_node else { return Ok(None) };
        let own_pods = StaticPod::list_on_node(api, node).await?;

        let mut lacks = Vec::new();
        for wanted in old.pods.iter().filter(|pod| !terms.ignored_pods.contains(&pod.name)) {
            let (name, old_name) = (&wanted.name, &old.name);
            let waiver = format!("if this node needs no {name}, pass --ignore-static-pod {name} to kubeadm-join");
            match own_pods.iter().find(|pod| pod.name == *name) {
                None => lacks.push(
                    Problem::new(format!("{node} lacks the static pod {name}, which {old_name} has"))
                        .hint(format!("put a manifest for {name} into /etc/kubernetes/manifests; {waiver}")),
                ),
                Some(own) if wanted.is_ready && !own.is_ready => lacks.push(
                    Problem::new(format!("the static pod {name} is not ready on {node}"))
                        .hint(format!("look at `kubectl describe pod {name}-{node}` and at that pod's log; {waiver}")),
                ),
                Some(own) if wanted.is_ready && !has_lasted(own) => lacks.push(
                    Problem::new(format!(
                        "the static pod {name} has not run on {node} for {MIN_POD_AGE:#} without a restart"
                    ))
                    .hint(format!("look at `kubectl logs --previous {name}-{node}`; {waiver}")),
                ),
                Some(_) => {}
            }
        }
        if let Some(reason) = unready.filter(|_| old.is_ready && !terms.ignores_readiness) {
            let hint = format!(
                "look at `kubectl describe node {node}`; to go on without a Ready Node, pass --ignore-node-not-ready to kubeadm-join"
            );
            lacks.push(Problem::new(format!("the Node {node} is not Ready: {reason}")).hint(hint));
        }
        Ok(lacks.into_iter().reduce(Problem::and))
    }
}
