//! Checks leases from before, during and after a copy: with the new member as the leader, they end in time and not
//! before.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use etcd_client::{Client, GetOptions, PutOptions};
use runner_harness::Node;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use crate::PATIENCE;

/// How long each lease lives without being renewed, in seconds, and how much longer for each gigabyte of data. A leader
/// renews no leases while it reads all of its data for a hash.
const TTL: i64 = 3;
const MORE_A_GIGABYTE: i64 = 12;

/// The pause between two renewals.
const RENEW: Duration = Duration::from_millis(500);

/// How much longer a lease may live, in seconds: a new leader gives each lease another election
/// timeout (etcd 3.6, server/lease/lessor.go).
const ELECTION_GRACE: i64 = 1;

/// How often is checked whether they are gone.
const LOOK: Duration = Duration::from_millis(20);

/// The prefix of their keys.
const KEYS: &str = "soak/lease/";

/// Leases that are kept alive, each with a key.
pub(crate) struct Leases {
    client: Client,
    /// Their time to live, in seconds.
    ttl: i64,
    kept: Vec<Kept>,
    stop: watch::Sender<bool>,
    /// A lease that must not expire, or `None` before the first grant.
    long: Option<i64>,
}

struct Kept {
    name: &'static str,
    lease: i64,
    /// Returns when the lease was last renewed, or `None` if it has lapsed.
    renewed: JoinHandle<Result<Option<Instant>>>,
}

impl Leases {
    /// Starts without leases, in a cluster with this much data.
    pub(crate) fn new(client: Client, megabytes: usize) -> Self {
        let ttl = TTL + MORE_A_GIGABYTE * i64::try_from(megabytes).unwrap_or(i64::MAX / 100) / 1000;
        Self { client, ttl, kept: Vec::new(), stop: watch::Sender::new(false), long: None }
    }

    /// Grants one more lease, which is renewed from now on.
    pub(crate) async fn grant(&mut self, name: &'static str) -> Result<()> {
        if self.long.is_none() {
            let long = self.client.lease_grant(3600, None).await?.id();
            self.client.put(format!("{KEYS}long"), "", Some(PutOptions::new().with_lease(long))).await?;
            self.long = Some(long);
        }
        let granted = Instant::now();
        let lease = self.client.lease_grant(self.ttl, None).await?.id();
        self.client.put(format!("{KEYS}{name}"), "", Some(PutOptions::new().with_lease(lease))).await?;
        let renewed = tokio::spawn(renew(self.client.clone(), lease, self.ttl, granted, self.stop.subscribe()));
        self.kept.push(Kept { name, lease, renewed });
        Ok(())
    }

    /// Stops the renewals, and checks when the leases' keys disappear, through this member, which is the leader.
    /// Returns how many leases had lapsed before, because no renewal got through for their whole time.
    pub(crate) async fn run_out(mut self, leader: &Node) -> Result<usize> {
        self.stop.send_replace(true);
        let mut client = leader.client().await;
        // The leader takes over the leases before it applies a write.
        client.put("soak/beat", "", None).await?;
        let mut left = Vec::new();
        let mut lapsed = 0;
        for Kept { name, lease, renewed } in self.kept.drain(..) {
            let Some(renewed) = renewed.await?.with_context(|| format!("the lease from {name}"))? else {
                lapsed += 1;
                continue;
            };
            let remaining = client.lease_time_to_live(lease, None).await?.ttl();
            ensure!(remaining <= self.ttl + ELECTION_GRACE, "the lease from {name} has {remaining} s of {} s", self.ttl);
            left.push((name, renewed));
        }

        let ttl = Duration::from_secs(self.ttl.unsigned_abs());
        let deadline = Instant::now() + PATIENCE;
        while !left.is_empty() {
            client.put("soak/beat", "", None).await?;
            let answer = client.get(KEYS, Some(GetOptions::new().with_prefix().with_keys_only())).await?;
            let there: Vec<_> = answer.kvs().iter().map(|kv| kv.key_str().unwrap_or_default().to_owned()).collect();
            ensure!(there.contains(&format!("{KEYS}long")), "a lease of an hour is gone: {there:?}");
            let (still, gone): (Vec<_>, Vec<_>) =
                left.into_iter().partition(|(name, _)| there.contains(&format!("{KEYS}{name}")));
            for (name, renewed) in gone {
                let lived = renewed.elapsed();
                ensure!(lived >= ttl, "the lease from {name} ended {lived:?} after it was renewed for {ttl:?}");
            }
            left = still;
            ensure!(Instant::now() < deadline, "these leases do not end: {left:?}");
            tokio::time::sleep(LOOK).await;
        }
        let long = self.long.context("it was granted")?;
        ensure!(client.lease_time_to_live(long, None).await?.ttl() > 0, "the lease of an hour has run out");
        client.lease_revoke(long).await?;
        Ok(lapsed)
    }
}

/// Renews the lease until it is told to stop, and returns when it was last renewed. Tries again if a member cannot
/// renew it, as while the leader changes. Returns `None` if that took the lease's whole time.
async fn renew(
    mut client: Client,
    lease: i64,
    ttl: i64,
    granted: Instant,
    mut stop: watch::Receiver<bool>,
) -> Result<Option<Instant>> {
    let mut renewed = granted;
    loop {
        let asked = Instant::now();
        if let Ok(left) = once(&mut client, lease).await {
            if left <= 0 {
                let lived = renewed.elapsed();
                ensure!(lived.as_secs() >= ttl.unsigned_abs(), "it ran out {lived:?} after it was renewed");
                return Ok(None);
            }
            renewed = asked;
        }
        if tokio::time::timeout(RENEW, stop.wait_for(|stop| *stop)).await.is_ok() {
            return Ok(Some(renewed));
        }
    }
}

async fn once(client: &mut Client, lease: i64) -> Result<i64> {
    let (mut keeper, mut answers) = client.lease_keep_alive(lease).await?;
    keeper.keep_alive().await?;
    Ok(answers.message().await?.context("no answer")?.ttl())
}
