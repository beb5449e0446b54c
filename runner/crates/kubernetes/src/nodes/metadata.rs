//! Reads the labels and annotations by which a watcher selects members.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use k8s_openapi::api::core::v1::Node;
use kube::core::params::ListParams;
use tokio::sync::Mutex;
use tokio::time::timeout;

use crate::{Api, ApiError};
use runner_core::Problem;
use runner_core::cluster::{NodeMetadata, NodeSource};

/// How long a read may take, with the program that a kubeconfig may run for its credentials.
const DEADLINE: Duration = Duration::from_secs(8);

/// Reads Nodes for as long as a watcher runs. Reads the kubeconfig again after each failure: it may have been renewed.
pub struct NodeReader {
    kubeconfig: Option<PathBuf>,
    api: Arc<Mutex<Api>>,
}

impl NodeReader {
    /// Like [`Api::new`].
    pub fn new(kubeconfig: Option<PathBuf>) -> Self {
        Self { api: Arc::new(Mutex::new(Api::new(kubeconfig.clone()))), kubeconfig }
    }

    /// Asks for a list of one, so that the permission to list Nodes is the only one that runner needs for them.
    async fn list(&self, name: &str) -> Result<Vec<Node>, ApiError> {
        let params = ListParams::default().fields(&format!("metadata.name={name}"));
        let (mut api, kubeconfig) = (Arc::clone(&self.api).lock_owned().await, self.kubeconfig.clone());
        // The task outlives the deadline with the lock, so a program that hangs is not started again and again.
        let read =
            tokio::spawn(async move { api.list_by(None, &params).await.inspect_err(|_| *api = Api::new(kubeconfig)) });
        read.await.map_err(|error| ApiError::Unreachable { reason: error.to_string() })?
    }
}

#[async_trait]
impl NodeSource for NodeReader {
    async fn node(&self, name: &str) -> Result<Option<NodeMetadata>, Problem> {
        let late = |_| Problem::new("the Kubernetes API is overloaded, or the kubeconfig's credentials do not come");
        let nodes = timeout(DEADLINE, self.list(name)).await.map_err(late)?.map_err(|error| match error {
            ApiError::Denied { .. } => {
                Problem::new(error.to_string()).hint("check that its credentials are valid, and may list nodes")
            }
            _ => Problem::new(error.to_string()),
        })?;
        let found = nodes.into_iter().map(|node| node.metadata).find(|node| node.name.as_deref() == Some(name));
        Ok(found.map(|node| NodeMetadata {
            labels: node.labels.unwrap_or_default(),
            annotations: node.annotations.unwrap_or_default(),
        }))
    }
}
