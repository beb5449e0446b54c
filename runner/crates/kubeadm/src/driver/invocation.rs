//! Runs kubeadm's phases, and passes on their output without the secrets.

use std::fmt;

use async_trait::async_trait;
use runner_core::Failure;
use tokio_util::sync::CancellationToken;

use crate::driver::{CommandLine, Driver, JoinSecrets, KubeadmError};
use crate::successor::proof::RemainingPhases;

/// One of kubeadm's commands.
pub struct Phases {
    pub line: CommandLine,
    pub secrets: JoinSecrets,
    pub announce: Box<dyn Fn(String) + Send + Sync>,
}

impl Phases {
    pub async fn drive(&self, interrupt: CancellationToken) -> Result<(), KubeadmError> {
        let tell = |words: &str| (self.announce)(format!("kubeadm: {}", self.secrets.redact(words)));
        Driver { tell: &tell, interrupt }.run(&self.line).await
    }
}

#[async_trait]
impl RemainingPhases for Phases {
    async fn run(&self, cancel: &CancellationToken) -> Result<(), Failure> {
        (self.announce)(self.line.part.title().to_owned());
        self.drive(cancel.clone()).await.map_err(|error| {
            let failure = error.explain(&self.line, "", true);
            // The run names the ways on.
            Failure::new(failure.outcome, failure.message.map_text(|text| self.secrets.redact(text)))
        })
    }
}

/// Leaves out the command line, which has the secrets.
impl fmt::Debug for Phases {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Phases").field("part", &self.line.part).finish_non_exhaustive()
    }
}
