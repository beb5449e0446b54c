//! Reads the labels and annotations by which a watcher selects members.

use async_trait::async_trait;
use k8s_openapi::api::core::v1::Node;
use kube::core::params::ListParams;

use crate::{Api, ApiError};
use runner_core::Problem;
use runner_core::pipeline::{NodeMetadata, NodeSource};

#[async_trait]
impl NodeSource for Api {
    /// Asks for a list of one, so that the permission to list Nodes is the only one that runner needs for them.
    async fn node(&self, name: &str) -> Result<Option<NodeMetadata>, Problem> {
        let params = ListParams::default().fields(&format!("metadata.name={name}"));
        let nodes = self.list_by::<Node>(None, &params).await.map_err(|error| match error {
            ApiError::Denied { .. } => Problem::new(error.to_string()).hint("allow it to list nodes"),
            _ => Problem::new(error.to_string()),
        })?;
        let found = nodes.into_iter().map(|node| node.metadata).find(|node| node.name.as_deref() == Some(name));
        Ok(found.map(|node| NodeMetadata {
            labels: node.labels.unwrap_or_default(),
            annotations: node.annotations.unwrap_or_default(),
        }))
    }
}
