//! The node around a new member, which must work before the member that it replaces may leave.

use std::time::Duration;

use async_trait::async_trait;
use tokio_util::sync::CancellationToken;

use crate::message::Message;
use crate::{Failure, Problem};

/// The node of a member that takes the place of a working voter.
#[async_trait]
pub trait SuccessorNode: Send + Sync {
    /// Takes the node as far as it can go now. Returns what the node still lacks, or `None` if it works.
    ///
    /// # Errors
    ///
    /// Fails if waiting cannot help, or if `cancel` ends the call.
    async fn advance(&self, cancel: &CancellationToken) -> Result<Option<Problem>, Failure>;

    /// Returns how long the run waits for the node.
    fn timeout(&self) -> Duration;

    /// Whether this process ends after the proof, and leaves the removal to a later one.
    fn pauses(&self) -> bool;

    /// Tells the operator how to try the proof again, as in "run `runner resume`".
    fn advise_repetition(&self) -> Message;
}
