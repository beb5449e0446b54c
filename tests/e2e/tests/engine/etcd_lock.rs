//! Tests of the join lock in real etcd: who waits, who is next, and what is left after a crash.

use std::sync::Arc;
use std::time::{Duration, Instant};

use runner_core::ports::JoinLock;
use runner_etcd::{EtcdCluster, EtcdLock, LEASE_TTL};
use runner_harness::{RealCluster, SOON, Tls, eventually, minors_of_tier, newest};

fn lock(cluster: &Arc<EtcdCluster>, run: &str) -> EtcdLock {
    EtcdLock::new(cluster.clone(), run.to_owned(), format!("node-of-{run}"))
}

/// Creates a client of its own for a lock, so that two locks share nothing, like those of two processes.
fn apart() -> Arc<EtcdCluster> {
    Arc::new(EtcdCluster::new(None).unwrap())
}

#[tokio::test]
async fn runs_queue_in_the_order_of_their_coming() {
    for binary in minors_of_tier() {
        let cluster = RealCluster::start(1, &binary, Tls::Off).await;
        let at = cluster.members[0].client_url.clone();
        let (a, b, c) = (lock(&apart(), "a"), lock(&apart(), "b"), lock(&apart(), "c"));
        assert_eq!(a.try_acquire(&at).await.unwrap(), None);
        assert_eq!(a.try_acquire(&at).await.unwrap(), None, "the same again");
        assert!(a.held(&at).await.unwrap());

        let queue = b.try_acquire(&at).await.unwrap().expect("a holds it");
        assert_eq!((queue.run.as_str(), queue.node.as_str(), queue.before), ("a", "node-of-a", 1));
        assert!(queue.age < SOON, "{queue:?}");
        assert!(!b.held(&at).await.unwrap());
        let queue = c.try_acquire(&at).await.unwrap().expect("a holds it");
        assert_eq!((queue.run.as_str(), queue.before), ("a", 2));

        // A run in the middle of the queue gives up. It may release twice, and release a lock that it never had.
        b.release(&at).await.unwrap();
        b.release(&at).await.unwrap();
        assert_eq!(c.try_acquire(&at).await.unwrap().unwrap().before, 1);
        a.release(&at).await.unwrap();
        assert!(!a.held(&at).await.unwrap());
        assert_eq!(c.try_acquire(&at).await.unwrap(), None);
        assert!(c.held(&at).await.unwrap());
        assert_eq!(a.try_acquire(&at).await.unwrap().expect("c holds it").run, "c");
        a.release(&at).await.unwrap();
        c.release(&at).await.unwrap();

        let left = cluster.client().await.get("/runner.dev/", Some(prefix())).await.unwrap();
        assert!(left.kvs().is_empty(), "{left:?}");
        let leases = cluster.client().await.leases().await.unwrap();
        assert!(leases.leases().is_empty(), "{leases:?}");
    }
}

#[tokio::test]
async fn the_key_of_a_later_release_holds_the_lock_and_is_not_read() {
    let cluster = RealCluster::start(1, &newest(), Tls::Off).await;
    let at = cluster.members[0].client_url.clone();
    let later = r#"{"version":2,"run":"other","node":"cp-9","since":"2026-01-02T03:04:05Z","lease":"1"}"#;
    cluster.client().await.put("/runner.dev/join-lock/later", later, None).await.unwrap();

    let queue = lock(&apart(), "a").try_acquire(&at).await.unwrap().expect("the later run holds it");
    assert!(queue.run == "later" && queue.node.contains("upgrade"), "{queue:?}");
}

fn prefix() -> etcd_client::GetOptions {
    etcd_client::GetOptions::new().with_prefix()
}

#[tokio::test]
async fn a_dead_runs_place_ends_with_its_lease() {
    let cluster = RealCluster::start(1, &newest(), Tls::Off).await;
    let at = cluster.members[0].client_url.clone();
    let (dead, next) = (lock(&apart(), "dead"), lock(&apart(), "next"));
    let start = Instant::now();
    assert_eq!(dead.try_acquire(&at).await.unwrap(), None);
    let mut client = cluster.client().await;
    let lease = client.leases().await.unwrap().leases()[0].id();
    let granted = client.lease_time_to_live(lease, None).await.unwrap().granted_ttl();
    assert_eq!(granted.unsigned_abs(), LEASE_TTL.as_secs());
    assert!(next.try_acquire(&at).await.unwrap().is_some());
    drop(dead);
    eventually("the lease's end", SOON, async || match next.try_acquire(&at).await {
        Ok(None) => Ok(()),
        other => Err(format!("{other:?}")),
    })
    .await;
    assert!(start.elapsed() > LEASE_TTL / 3, "it was not released but ended: {:?}", start.elapsed());
    assert!(next.held(&at).await.unwrap());
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_run_that_comes_back_keeps_its_place_and_its_lease_alive() {
    let cluster = RealCluster::start(1, &newest(), Tls::Off).await;
    let at = cluster.members[0].client_url.clone();
    let (first, waiting) = (lock(&apart(), "r"), lock(&apart(), "w"));
    assert_eq!(first.try_acquire(&at).await.unwrap(), None);
    assert!(waiting.try_acquire(&at).await.unwrap().is_some());
    drop(first);

    let again = lock(&apart(), "r");
    assert!(again.held(&at).await.unwrap(), "its place is still there");
    assert_eq!(again.try_acquire(&at).await.unwrap(), None, "and it is taken over, before the one that waits");
    // This is well past the time that the first process's lease had left.
    let until = Instant::now() + LEASE_TTL + Duration::from_secs(5);
    while Instant::now() < until {
        assert!(again.held(&at).await.unwrap(), "the lease was not kept alive");
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    again.release(&at).await.unwrap();
    assert_eq!(waiting.try_acquire(&at).await.unwrap(), None);
}

#[tokio::test]
async fn a_run_that_only_gives_up_what_a_dead_process_left() {
    let cluster = RealCluster::start(1, &newest(), Tls::Off).await;
    let at = cluster.members[0].client_url.clone();
    let (first, other) = (lock(&apart(), "r"), lock(&apart(), "o"));
    assert_eq!(first.try_acquire(&at).await.unwrap(), None);
    drop(first);
    lock(&apart(), "r").release(&at).await.unwrap();
    assert_eq!(other.try_acquire(&at).await.unwrap(), None);
}

/// The lock survives the death of the endpoint through which it was taken, even if that was the leader.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn the_lock_outlives_the_leader() {
    let mut cluster = RealCluster::start(3, &newest(), Tls::Off).await;
    let leader = cluster.leader().await;
    let (at, other) = (cluster.members[leader].client_url.clone(), cluster.members[(leader + 1) % 3].client_url.clone());
    let held = lock(&apart(), "r");
    assert_eq!(held.try_acquire(&at).await.unwrap(), None);
    // The pipeline asks other endpoints too, and so the renewal knows more than one.
    assert!(held.held(&other).await.unwrap());
    held.try_acquire(&at).await.unwrap();
    cluster.kill(leader);
    eventually("another leader", SOON, async || held.held(&other).await.map_err(|e| e.to_string())).await;
    // This is past the lease's time, even if the new leader has granted it the full time again.
    let until = Instant::now() + 2 * LEASE_TTL + Duration::from_secs(3);
    while Instant::now() < until {
        if let Ok(held) = held.held(&other).await {
            assert!(held, "the lease was not kept alive");
        }
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    held.release(&other).await.unwrap();
    assert_eq!(lock(&apart(), "next").try_acquire(&other).await.unwrap(), None);
}
