//! A provider without any capabilities.

use async_trait::async_trait;

use super::{CapabilityProvider, HostError, HostRequest, HostResponse};
use crate::grants::Grants;

/// Answers every request with an error: for a component that is only inspected.
#[derive(Clone, Copy, Debug, Default)]
pub struct NoCapabilities;

#[async_trait]
impl CapabilityProvider for NoCapabilities {
    async fn answer(&self, _: &str, _: &Grants, _: &HostRequest, _limit: usize) -> Result<HostResponse, HostError> {
        Err(HostError::new("unavailable", "no capability is available while a component is only inspected"))
    }
}
