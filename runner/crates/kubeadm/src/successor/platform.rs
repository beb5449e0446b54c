//! Adds the endpoint's check and the proof of the node to a run's platform.

use std::sync::Arc;

use async_trait::async_trait;
use runner_core::Finding;
use runner_core::cluster::{Member, View};
use runner_core::message::Message;
use runner_core::policy::Newcomer;
use runner_core::ports::{Platform, SuccessorNode};
use runner_etcd::EtcdCluster;

use super::endpoint::EndpointCheck;

/// A removal has no `nodes`, and a plain join has no `successor`.
pub struct ControlPlane {
    pub nodes: Option<Arc<dyn Platform>>,
    pub cluster: Arc<EtcdCluster>,
    pub endpoint: Option<EndpointCheck>,
    pub successor: Option<Arc<dyn SuccessorNode>>,
}

#[async_trait]
impl Platform for ControlPlane {
    async fn check(&self, view: &View, newcomer: &Newcomer) -> Vec<Finding> {
        match &self.nodes {
            Some(nodes) => nodes.check(view, newcomer).await,
            None => Vec::new(),
        }
    }

    async fn objection(&self) -> Option<Message> {
        self.nodes.as_ref()?.objection().await
    }

    async fn joined(&self) -> Vec<Finding> {
        match &self.nodes {
            Some(nodes) => nodes.joined().await,
            None => Vec::new(),
        }
    }

    async fn check_departure(&self, view: &View, leaving: &Member) -> Vec<Finding> {
        match &self.endpoint {
            Some(endpoint) => endpoint.run(&self.cluster, view, leaving).await,
            None => Vec::new(),
        }
    }

    fn successor(&self) -> Option<Arc<dyn SuccessorNode>> {
        self.successor.clone()
    }
}
