//! Kubernetes' nodes as the platform under etcd: checked before a join, marked after it.

use std::sync::Arc;

use async_trait::async_trait;
use k8s_openapi::api::core::v1::{Node, Taint};
use runner_core::code::Code;
use runner_core::message::Message;

use super::names::CONTROL_PLANE;
use super::{Api, ApiError, WarningLog, discover};
use mark::Marked;
pub(super) use mark::mark_with;
pub use mark::taint_node;
pub use metadata::NodeReader;
use runner_core::cluster::{Member, View};
use runner_core::policy::Newcomer;
use runner_core::ports::{Platform, SuccessorNode};
use runner_core::terms::Severity;
use runner_core::{Finding, message};

mod facts;
mod judge;
mod mark;
mod metadata;
mod unfinished;

pub use unfinished::find_unfinished_nodes;

/// The nodes of the Kubernetes cluster.
pub(super) struct Nodes {
    api: Arc<Api>,
    node: String,
    /// The taints to mark the node with, or `None` if it is not to be marked.
    marks: Option<Vec<Taint>>,
    required: bool,
    warnings: WarningLog,
}

/// Returns why the Node of this name is not Ready, or `None` if it is.
///
/// # Errors
/// [`ApiError::NotFound`] if there is no such Node.
pub async fn explain_unready_node(api: &Api, name: &str) -> Result<Option<String>, ApiError> {
    Ok(facts::not_ready(&api.get(None, name).await?))
}

impl Nodes {
    /// `node` is the node that is to join. `marks`: once it has joined, it gets a control-plane node's labels and these
    /// taints. `required`: the join is refused if the nodes cannot be checked.
    pub(super) fn new(api: Arc<Api>, node: String, marks: Option<Vec<Taint>>, required: bool, warnings: WarningLog) -> Self {
        Self { api, node, marks, required, warnings }
    }

    fn api_error(&self, severity: Severity, meaning: &str, error: &ApiError) -> Finding {
        // The finding reports the error.
        self.warnings.told(error);
        Finding {
            severity,
            code: error.code(),
            message: message!("{meaning}: {error}"),
            remedy: Some(error.hint()),
            member: None,
        }
    }
}

#[async_trait]
impl Platform for Nodes {
    async fn check(&self, view: &View, _newcomer: &Newcomer) -> Vec<Finding> {
        let (nodes, version) = tokio::join!(self.api.list::<Node>(None, CONTROL_PLANE), self.api.version());
        match nodes {
            Ok(nodes) => {
                let seen = judge::Seen { nodes: &nodes, api: version.as_deref().ok(), own: &self.node };
                let mut findings = judge::judge(&seen, view);
                if !judge::any_voter_on(&nodes, view)
                    && let Ok(pods) = discover(&self.api, &self.node).await
                {
                    findings.extend(judge::another_cluster(&pods.endpoints, view));
                }
                findings
            }
            Err(error) => {
                let severity = if self.required { Severity::Error } else { Severity::Warning };
                vec![self.api_error(severity, "the control-plane nodes cannot be checked", &error)]
            }
        }
    }

    async fn joined(&self) -> Vec<Finding> {
        let Some(taints) = &self.marks else {
            return Vec::new();
        };
        let name = &self.node;
        match mark::mark(&self.api, name, taints).await {
            Ok(Marked::Before) => Vec::new(),
            Ok(Marked::Now) => vec![Finding::info(
                Code::NodeMarked,
                format!("the node {name} now has the labels and taints of a control-plane node"),
            )],
            Ok(Marked::NotRegistered) => vec![
                Finding::warning(
                    Code::NodeNotRegistered,
                    format!(
                        "the node {name} is not registered in Kubernetes yet, so it is not marked as a control-plane node"
                    ),
                )
                .with_remedy(
                    "after its kubelet has started: kubeadm init phase mark-control-plane, or kubectl label and taint",
                ),
            ],
            Err(error) => {
                vec![self.api_error(Severity::Warning, "the node could not be marked as a control-plane node", &error)]
            }
        }
    }

    async fn objection(&self) -> Option<Message> {
        None
    }

    async fn check_departure(&self, _view: &View, _leaving: &Member) -> Vec<Finding> {
        Vec::new()
    }

    fn successor(&self) -> Option<Arc<dyn SuccessorNode>> {
        None
    }
}
