//! The step backup: saves the cluster's database before the members change, if the policy asks for
//! that. An undo keeps the backup.

use std::time::Duration;

use async_trait::async_trait;
use tokio::time::Instant;

use super::check;
use super::promote::approved_again;
use crate::Failure;
use crate::pipeline::backup;
use crate::pipeline::run::Run;
use crate::pipeline::step::Action;
use crate::terms::Step;

/// If a backup took longer than this, the cluster may have changed, and everything is checked again.
const LONG: Duration = Duration::from_secs(5);

/// The backup before a change.
pub(in crate::pipeline) enum BackupBefore {
    /// That of a join comes before the lock, for which other nodes may be waiting.
    Add,
    /// That of a promotion comes after the plugins have approved: `runner watch` may try again for months, and would replace the
    /// useful backups.
    Promotion,
    /// Nothing is repeated after that of a removal, as the removal looks again by itself.
    Removal,
}

#[async_trait]
impl Action for BackupBefore {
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
            match self {
                Self::Add => check::again(run).await?,
                Self::Promotion => approved_again(run).await?,
                Self::Removal => {}
            }
        }
        Ok(summary)
    }
}
