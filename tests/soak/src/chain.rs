//! One cluster that grows from one voter to six, with joins at each number of voters.

use std::fmt;
use std::panic::AssertUnwindSafe;
use std::time::Instant;

use anyhow::{Context as _, Result, anyhow};
use futures::FutureExt as _;
use runner_harness::{EtcdBinary, etcd_versions, target_dir};
use rustix::process::Signal;

use crate::Tally;
use crate::join::{copied, served};
use crate::said::compare;
use crate::site::Site;

/// The rounds of joins are made with one voter before the join, then two, up to this many.
pub(crate) const LEVELS: usize = 5;

/// The plan for one cluster.
pub(crate) struct Chain {
    /// The etcd that its members run.
    pub(crate) binary: EtcdBinary,
    /// The size of its database at the beginning, in megabytes.
    pub(crate) megabytes: usize,
    /// The number of joins at each number of voters.
    pub(crate) rounds: usize,
}

impl Chain {
    /// Makes the joins, and stops at the first violation. It is reported at once, and the logs are kept.
    pub(crate) async fn run(&self, said: &impl Fn(&str)) -> Tally {
        let (begun, mut tally) = (Instant::now(), Tally::default());
        let mut site = Site::new(&self.binary, self.megabytes);
        // The harness panics if something fails, as in tests.
        let run = AssertUnwindSafe(self.grow(&mut site, &mut tally, said)).catch_unwind().await;
        let error = match run {
            Ok(Ok(())) => None,
            Ok(Err(error)) => Some(error),
            Err(panic) => Some(anyhow!("{}", words(&*panic))),
        };
        if let Some(error) = error {
            let logs = target_dir().join("soak").join(format!("{}-{}", self.binary.version, self.megabytes));
            let kept = match site.keep_logs(&logs) {
                Ok(()) => format!("the logs are in {}", logs.display()),
                Err(error) => format!("the logs could not be kept: {error}"),
            };
            let violation = format!("{self}: {error:#}\n{kept}");
            said(&format!("violated: {violation}"));
            tally.violations.push(violation);
        }
        tally.elapsed = begun.elapsed();
        tally
    }

    async fn grow(&self, site: &mut Site, tally: &mut Tally, said: &impl Fn(&str)) -> Result<()> {
        let next = etcd_versions().into_iter().rev().find(|other| follows(&self.binary, other));
        let kind = self.to_string();
        site.begin().await?;
        for voters in 1..=LEVELS {
            for round in 1..=self.rounds {
                let place = || format!("{voters} voters, round {round}");
                copied(site, &kind, tally).await.with_context(place)?;
                if round == self.rounds {
                    site.restart(voters, Signal::KILL).await.with_context(place)?;
                    compare(site).await.with_context(place).context("after it was killed and started again")?;
                    served(site, tally).await.with_context(place).context("one that it serves")?;
                } else if round == 1
                    && let Some(next) = &next
                {
                    // One member gets the next version, as at the beginning of an upgrade.
                    site.upgrade(voters, next).await.with_context(place)?;
                    compare(site).await.with_context(place).context("after its upgrade")?;
                }
                site.remove_newest().await.with_context(place)?;
            }
            said(&format!("{self}: {voters} and one more, {} joins so far", tally.joins));
        }
        if let Some(next) = &next {
            for voter in 0..site.voters.len() {
                site.upgrade(voter, next).await.context("the upgrade of all")?;
            }
            site.binary = next.clone();
            site.is_of(&next.minor()).await?;
        }
        copied(site, &kind, tally).await.context("the last one")
    }
}

impl fmt::Display for Chain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "etcd {}, {} MB", self.binary.version, self.megabytes)
    }
}

/// Whether `other` has the minor version to which `binary` is upgraded.
fn follows(binary: &EtcdBinary, other: &EtcdBinary) -> bool {
    let ((major, minor, _), (others_major, others_minor, _)) = (binary.number(), other.number());
    (others_major, others_minor) == (major, minor + 1)
}

/// Returns the text of a panic.
fn words(panic: &(dyn std::any::Any + Send)) -> &str {
    let words = panic.downcast_ref::<String>().map(String::as_str);
    words.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("a panic without words")
}
