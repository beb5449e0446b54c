//! Makes one join under writes, and checks everything that the copy could have got wrong.

use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use etcd_client::CompactionOptions;
use jiff::Timestamp;
use runner_harness::{Finished, Load, LoadReport};

use crate::events;
use crate::leases::Leases;
use crate::said::compare;
use crate::site::{Site, cluster_version};
use crate::{PATIENCE, Tally};

/// The codes of runner's findings for a member that does not begin with its copy, or not only with it.
const WITHOUT_COPY: [&str; 3] = ["copy-given-up", "copy-unused", "copy-left"];

/// Adds one voter, which begins with a copy. Fails with the first thing that is wrong.
pub(crate) async fn copied(site: &mut Site, kind: &str, tally: &mut Tally) -> Result<()> {
    let (run, writes) = join(site, true, tally).await?;
    let finding = |code: &str| run.events_of("finding").into_iter().find(|event| event["code"] == code);
    if let Some(finding) = WITHOUT_COPY.iter().find_map(|code| finding(code)) {
        bail!("the member began without its copy: {finding}");
    }
    ensure!(run.events_of("copy-progress").last().is_some_and(|e| e["bytes"] == e["bytesTotal"]), "no whole copy");
    let newest = site.voters.last().context("it joined")?;
    ensure!(cluster_version(newest).await?.is_some(), "it does not tell the cluster's version, which was in its copy");
    tally.joins += 1;
    tally.writes += writes.written;
    tally.snapshots += usize::from(finding("copy-overtaken").is_some());
    tally.uncompared += usize::from(finding("not-compared").is_some());
    tally.took.entry(kind.to_owned()).or_default().push(start_to_read(&run)?);
    Ok(())
}

/// Adds one voter without a copy, to which the leader sends everything. The leader is then the newest member, which has
/// begun with a copy and was restarted since.
pub(crate) async fn served(site: &mut Site, tally: &mut Tally) -> Result<()> {
    site.lead(site.voters.len() - 1).await?;
    join(site, false, tally).await.map(drop)
}

async fn join(site: &mut Site, copy: bool, tally: &mut Tally) -> Result<(Finished, LoadReport)> {
    let mut client = site.client().await?;
    let before = revision(&mut client).await?;
    let load = Load::start(site.client().await?);
    let mut leases = Leases::new(site.client().await?, site.megabytes);
    leases.grant("before the copy").await?;

    let node = site.plan()?;
    let mut run = site.joining(&node, copy);
    if copy {
        run.event("step-started", "copy", PATIENCE).await;
        leases.grant("during the copy").await?;
        client.compact(before, None::<CompactionOptions>).await?;
        run.event("step-finished", "copy", PATIENCE).await;
        leases.grant("after the copy").await?;
    }
    let run = run.finish(PATIENCE).await;
    let writes = load.stop().await;
    ensure!(run.code() == Some(0), "runner join: {:?}\n{}\n{}", run.code(), run.stdout, run.stderr);
    leases.grant("after the join").await?;
    ensure!(writes.failures.is_empty(), "writes failed: {:?}", writes.failures);
    tally.slowest_write = tally.slowest_write.max(writes.slowest());

    site.voters.push(node);
    let newest = site.voters.len() - 1;
    compare(site).await?;
    events::compare(site, before + 1).await?;
    site.lead(newest).await?;
    tally.lapsed_leases += leases.run_out(&site.voters[newest]).await?;
    Ok((run, writes))
}

/// Returns the cluster's current revision.
async fn revision(client: &mut etcd_client::Client) -> Result<i64> {
    Ok(client.put("soak/begin", "", None).await?.header().context("a header")?.revision())
}

/// Returns the time from the start of the member until it has served a linearizable read as a voter, with which
/// `verify` ends.
fn start_to_read(run: &Finished) -> Result<Duration> {
    let at = |kind: &str, step: &str| -> Result<Timestamp> {
        let events = run.events_of(kind);
        let event = events.iter().find(|event| event["step"] == step).with_context(|| format!("no {kind} of {step}"))?;
        Ok(event["at"].as_str().context("a time")?.parse()?)
    };
    Ok(at("step-finished", "verify")?.duration_since(at("step-started", "start-member")?).unsigned_abs())
}
