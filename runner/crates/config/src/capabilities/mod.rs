//! What plugins may request beyond the facts of the cluster, and the trait that answers them.
//!
//! Every request is a [`HostRequest`], every response a [`HostResponse`]. So a run can be recorded and replayed, a
//! plugin can be tested against a scenario, and the grants are checked in one place for all providers.

use async_trait::async_trait;

pub use none::NoCapabilities;

use crate::grants::Grants;
pub use crate::grants::{
    Certificate, ClockOffset, Entry, Header, HostError, HostRequest, HostResponse, HttpRequest, HttpResponse, Latency,
    MemberStatus, Space,
};

mod none;

/// Answers plugins' requests: from the real world, a recording or a scenario.
#[async_trait]
pub trait CapabilityProvider: Send + Sync {
    /// Answers a request that the grants permit. If the provider learns of another target on the way (the address of a
    /// name, or where a redirect leads), it checks that against the grants, too.
    ///
    /// A response of more than `limit` bytes is refused at its source, and not held in memory first.
    /// The caller limits the time. Dropping the future ends everything that it began.
    async fn answer(
        &self,
        plugin: &str,
        grants: &Grants,
        ask: &HostRequest,
        limit: usize,
    ) -> Result<HostResponse, HostError>;

    /// Prepares for a plugin with these grants, before the cluster is changed. Returns the secrets that the plugin may
    /// learn, by name, so that they can be redacted from all that it says. A provider that wraps another one passes
    /// this call on.
    ///
    /// # Errors
    ///
    /// Fails if something that was granted is not available, such as a secret that does not exist.
    async fn prepare(&self, plugin: &str, grants: &Grants) -> Result<Vec<(String, String)>, HostError> {
        let _ = (plugin, grants);
        Ok(Vec::new())
    }
}
