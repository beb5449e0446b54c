//! The step backup: saves the cluster's database before the members change, if the policy asks for
//! that. An undo keeps the backup.

use async_trait::async_trait;
use tokio::time::Instant;

use super::check;
use super::copy::LONG;
use super::promote::approved_again;
use crate::pipeline::run::Run;
use crate::pipeline::step::Action;
use crate::pipeline::{Failure, backup};
use crate::terms::Step;

/// The backup of a join. It comes before the lock, for which other nodes may be waiting.
pub(in crate::pipeline) struct BackupBeforeAdd;

/// The backup of a promotion. It comes after the plugins have approved: `runner watch` may try
/// again for months, and would replace the useful backups.
pub(in crate::pipeline) struct BackupBeforePromotion;

/// The backup of a removal. Nothing is repeated after it, as the removal looks again by itself.
pub(in crate::pipeline) struct BackupBeforeRemoval;

#[async_trait]
impl Action for BackupBeforeAdd {
    fn name(&self) -> Step {
        Step::Backup
    }

    fn is_wanted(&self, run: &Run) -> bool {
        backup::is_due(run)
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        let began = Instant::now();
        let summary = backup::take(run).await?;
        if began.elapsed() > LONG {
            check::again(run).await?;
        }
        Ok(summary)
    }
}

#[async_trait]
impl Action for BackupBeforePromotion {
    fn name(&self) -> Step {
        Step::Backup
    }

    fn is_wanted(&self, run: &Run) -> bool {
        backup::is_due(run)
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        let began = Instant::now();
        let summary = backup::take(run).await?;
        if began.elapsed() > LONG {
            approved_again(run).await?;
        }
        Ok(summary)
    }
}

#[async_trait]
impl Action for BackupBeforeRemoval {
    fn name(&self) -> Step {
        Step::Backup
    }

    fn is_wanted(&self, run: &Run) -> bool {
        backup::is_due(run)
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        backup::take(run).await
    }
}
