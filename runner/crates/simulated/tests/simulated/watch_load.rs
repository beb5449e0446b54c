//! What a watcher costs, and what it does when it is too slow itself.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use async_trait::async_trait;
use runner_core::cluster::{Cluster, ClusterError, MemberId, MemberList, MemberMetrics, MemberStatus, Reason, Result};
use runner_core::pipeline::Absent;
use runner_core::policy::change::{Notice, Occasion};
use runner_simulated::overlay::{Overlaid, Overlay};
use runner_simulated::watch::{WatchLog, watch_until_promotion};
use runner_simulated::world::{VERSIONS, World, virtually};
use runner_simulated::{Faults, Incident, Op};
use runner_watch::WatchSettings;
use tokio::time::{Instant, sleep, timeout};

use crate::watch::{standing_by, wanted};

const MINUTE: Duration = Duration::from_secs(60);

/// Like the real client, it needs several turns for a call, and gives up at a deadline.
struct Client(Arc<dyn Cluster>);

async fn call<T>(url: &str, answer: impl Future<Output = Result<T>>) -> Result<T> {
    let connect_and_call = async {
        for _ in 0..10 {
            sleep(Duration::from_millis(1)).await;
        }
        answer.await
    };
    let late = |_| Err(ClusterError::new(Reason::Unreachable, "no answer in time", url));
    timeout(Duration::from_secs(3), connect_and_call).await.unwrap_or_else(late)
}

#[async_trait]
impl Overlay for Client {
    fn inner(&self) -> &dyn Cluster {
        &*self.0
    }

    async fn local_member_list(&self, url: &str) -> Result<MemberList> {
        call(url, self.0.local_member_list(url)).await
    }

    async fn member_list(&self, url: &str) -> Result<MemberList> {
        call(url, self.0.member_list(url)).await
    }

    async fn status(&self, url: &str) -> Result<MemberStatus> {
        call(url, self.0.status(url)).await
    }

    async fn propose(&self, url: &str) -> Result<()> {
        call(url, self.0.propose(url)).await
    }

    async fn add_learner(&self, url: &str, urls: &[String]) -> Result<MemberId> {
        call(url, self.0.add_learner(url, urls)).await
    }

    async fn promote(&self, url: &str, id: MemberId) -> Result<()> {
        call(url, self.0.promote(url, id)).await
    }

    async fn remove(&self, url: &str, id: MemberId) -> Result<()> {
        call(url, self.0.remove(url, id)).await
    }

    async fn linearizable_read(&self, url: &str) -> Result<()> {
        call(url, self.0.linearizable_read(url)).await
    }

    async fn peer_members(&self, url: &str) -> Result<MemberList> {
        call(url, self.0.peer_members(url)).await
    }

    async fn connected(&self, url: &str, id: MemberId) -> Result<Option<bool>> {
        call(url, self.0.connected(url, id)).await
    }

    async fn metrics(&self, url: &str) -> Result<MemberMetrics> {
        call(url, self.0.metrics(url)).await
    }
}

/// Watches for `duration`. From the second minute on and for `slow_time`, the watcher gets a turn only after each `delay`.
fn watch_slowly(world: &mut World, delay: Duration, slow_time: Duration, duration: Duration) -> WatchLog {
    world.verdicts().triggers.lock().unwrap().notify_on = Some(vec![Occasion::Voters]);
    let settings = WatchSettings { wanted: wanted(3), remove_unstarted: None, replace_lost: Some(10 * MINUTE) };
    world.over(Box::new(|cluster| Arc::new(Overlaid(Client(cluster)))));
    virtually(async {
        let mut watcher = pin!(watch_until_promotion(world, settings, None, duration));
        assert!(timeout(MINUTE, &mut watcher).await.is_err());
        let began = Instant::now();
        while began.elapsed() < slow_time {
            assert!(poll_fn(|context| Poll::Ready(watcher.as_mut().poll(context))).await.is_pending());
            sleep(delay).await;
        }
        watcher.await
    })
}

#[test]
fn a_slow_watcher_says_so_and_loses_no_healthy_voter() {
    for delay in [400, 1_000, 4_000, 30_000].map(Duration::from_millis) {
        let mut world = standing_by(VERSIONS[3]);
        let members = world.simulation.members();

        let log = watch_slowly(&mut world, delay, 30 * MINUTE, 45 * MINUTE);

        assert_eq!(*world.verdicts().notices.lock().unwrap(), [], "{delay:?}");
        assert!(log.runs.is_empty() && world.simulation.members() == members, "{delay:?}: {log:#?}");
        assert_eq!(log.said.iter().filter(|line| line.contains("overloaded")).count(), 1, "{delay:?}: {log:#?}");
    }
}

#[test]
fn slow_time_does_not_count_towards_a_replacement_and_brings_no_voter_back() {
    for (minutes, is_replaced) in [(17, false), (25, true)] {
        let mut world = standing_by(VERSIONS[3]);
        world.simulation.incident(Incident::Crash(world.simulation.voter(3)));

        let log = watch_slowly(&mut world, Duration::from_secs(4), 8 * MINUTE, minutes * MINUTE);

        assert_eq!(log.has_promoted(), is_replaced, "{log:#?}");
        let notices = world.verdicts().notices.lock().unwrap();
        assert!(
            matches!(&notices[..], [Notice::VoterLost(_)] | [Notice::VoterLost(_), Notice::VoterRemoved(_)]),
            "{notices:?}"
        );
    }
}

#[test]
fn a_quiet_cluster_gets_one_call_a_second() {
    let mut world = World::of(VERSIONS[3], 3, Faults::none());
    let settings = WatchSettings { wanted: wanted(3), remove_unstarted: None, replace_lost: None };
    virtually(watch_until_promotion(&mut world, settings, None, 10 * MINUTE));
    // Besides, the watcher reads the history and the member list at its start, and once a minute.
    let history_calls = 2 * world.simulation.count(Op::ReadHistory) as u64;
    assert!(history_calls <= 22, "{history_calls}");
    // Every five minutes, it reads the cluster with five calls, and compares the voters with five more.
    assert!(world.simulation.calls() <= 600 + history_calls + 2 * 10, "{}", world.simulation.calls());
}

#[test]
fn a_standby_takes_a_free_place_within_two_seconds() {
    for offset_ms in (0..5_000).step_by(370) {
        let mut world = standing_by(VERSIONS[3]);
        let (simulation, cluster) = (world.simulation.clone(), world.cluster());
        let settings = WatchSettings { wanted: wanted(3), remove_unstarted: None, replace_lost: None };
        let remove = async {
            sleep(5 * MINUTE + Duration::from_millis(offset_ms)).await;
            let gone = simulation.members().members.into_iter().find(|it| it.name == simulation.voter(3)).unwrap();
            cluster.remove(&simulation.endpoints()[0], gone.id).await.unwrap();
            sleep(Duration::from_secs(2)).await;
            simulation.members().voters().count()
        };
        let (log, voters) =
            virtually(async { tokio::join!(watch_until_promotion(&mut world, settings, None, 10 * MINUTE), remove) });
        assert_eq!(voters, 3, "{log:#?}");
    }
}

#[test]
fn a_stall_within_a_look_does_not_count_at_the_next_look() {
    let world = World::of(VERSIONS[3], 3, Faults::none());
    let (cluster, endpoints, list) = (world.cluster(), world.simulation.endpoints(), world.simulation.members());
    world.simulation.incident(Incident::Crash(world.simulation.voter(3)));
    let mut absent = Absent::new(Duration::from_secs(12));
    let mut found = Vec::new();
    virtually(async {
        for stall in [0, 8, 0, 0, 0] {
            let mut look = pin!(absent.find(&*cluster, &endpoints, &list, &list.members));
            assert!(poll_fn(|context| Poll::Ready(look.as_mut().poll(context))).await.is_pending());
            sleep(Duration::from_secs(stall)).await;
            found.push(look.await.is_some());
            sleep(Duration::from_secs(5)).await;
        }
    });
    assert_eq!(found, [false, false, false, false, true]);
}
