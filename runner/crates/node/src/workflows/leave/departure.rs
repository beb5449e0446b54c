//! The cluster that a member leaves, and the operator's consent.

use runner_core::Failure;
use runner_core::cluster::MemberId;
use runner_core::terms::Outcome;

use crate::connection::client::Client;
use crate::host::Host;
use crate::workflows::managed_cluster::ManagedCluster;
use crate::workflows::remove::{RemovalRequest, remove_member};

/// The cluster as the command names it.
pub(super) struct Departure<'a> {
    pub(super) cluster: ManagedCluster,
    /// Whether the operator has agreed already.
    pub(super) yes: bool,
    /// Whether the command ends after its checks.
    pub(super) is_dry_run: bool,
    pub(super) host: &'a dyn Host,
}

impl Departure<'_> {
    pub(super) fn connect(&self) -> Result<Client, Failure> {
        self.cluster.trust.connect(self.host)
    }

    pub(super) fn has_endpoints(&self) -> bool {
        !self.cluster.search.given.is_empty()
    }

    pub(super) fn requires_kubernetes(&self) -> bool {
        self.cluster.kubernetes.as_ref().is_some_and(|settings| settings.required)
    }

    /// Returns the given endpoints, or else those that Kubernetes knows.
    pub(super) async fn find(&mut self) -> Result<Vec<String>, Failure> {
        self.cluster.find(self.host).await?;
        Ok(self.cluster.endpoints.clone())
    }

    /// Removes the member at these peer URLs as `runner remove` does.
    pub(super) async fn remove(
        &mut self,
        id: MemberId,
        peer_urls: &[String],
        endpoints: Vec<String>,
    ) -> Result<Outcome, Failure> {
        self.cluster.endpoints = endpoints;
        let request = RemovalRequest {
            who: &id.to_string(),
            own_peer_urls: peer_urls,
            yes: self.yes,
            is_dry_run: self.is_dry_run,
            may_be_absent: false,
        };
        remove_member(&self.cluster, request, self.host).await
    }

    /// Fails unless the operator answers yes.
    pub(super) fn confirm(&self, question: &str, name: &str) -> Result<(), Failure> {
        if self.yes || self.is_dry_run {
            return Ok(());
        }
        self.host.confirm_departure(question, name, "remove")
    }

    /// Reports that the member needs no removal.
    pub(super) fn report_gone(&self, message: String) {
        let message = if self.is_dry_run { format!("dry run: {message}") } else { message };
        self.host.report_result(Outcome::Removed, message.into(), !self.is_dry_run);
    }
}
