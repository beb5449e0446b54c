//! A running watcher reports what its cluster says, and changes nothing in a cluster with older data or beside an old member.

use std::time::Duration;

use runner_core::cluster::{Member, MemberId, Reason};
use runner_core::diagnosis::{LeftBehind, Origin, RecoveryClient as _, Separation};
use runner_core::terms::Outcome;
use runner_simulated::watch::{WatchLog, watch_until_promotion};
use runner_simulated::world::{VERSIONS, World, virtually};
use runner_simulated::{Faults, Incident, Op};
use runner_watch::{WatchEvent, WatchSettings};
use tokio::time::sleep;

use crate::watch::{standing_by, wanted};

pub(crate) const MINUTE: Duration = Duration::from_secs(60);

pub(crate) fn want_voters(voters: usize) -> WatchSettings {
    WatchSettings { wanted: wanted(voters), remove_unstarted: None, replace_lost: None }
}

/// Watches for ten minutes, and starts the `events` after the first one.
fn watch_during(world: &mut World, voters: usize, events: impl Future<Output = ()>) -> WatchLog {
    let later = async {
        sleep(MINUTE).await;
        events.await;
    };
    virtually(async { tokio::join!(watch_until_promotion(world, want_voters(voters), None, 10 * MINUTE), later).0 })
}

fn list_readiness(log: &WatchLog) -> Vec<bool> {
    let states = log.events.iter().filter_map(|event| match event {
        WatchEvent::Ready(is_ready) => Some(*is_ready),
        _ => None,
    });
    states.collect()
}

/// Returns the number of members and whether they have a quorum, as the metrics have last shown them.
fn get_last_health(log: &WatchLog) -> Option<(usize, bool)> {
    log.events.iter().rev().find_map(|event| match event {
        WatchEvent::Probed(health) => Some((health.members.len(), health.has_quorum)),
        _ => None,
    })
}

#[test]
fn removals_by_another_tool_are_followed_down_to_one_voter() {
    for (before, after) in [(3, 2), (5, 3), (2, 1), (3, 1), (4, 2)] {
        let mut world = World::of(VERSIONS[3], before, Faults::none());
        let (cluster, members) = (world.cluster(), world.simulation.baseline().members);

        let log = watch_during(&mut world, 3, async {
            for voter in &members[after..] {
                cluster.remove(&members[0].client_urls[0], voter.id).await.unwrap();
            }
        });

        assert_eq!(get_last_health(&log), Some((after, true)), "{before} to {after}: {log:#?}");
        assert_eq!(list_readiness(&log).last(), Some(&true), "{before} to {after}: {log:#?}");
        assert_eq!(log.alerts, [], "{before} to {after}");
    }
}

#[test]
fn a_cluster_that_was_bootstrapped_again_raises_an_alert_with_any_number_of_voters() {
    for (version, voters) in VERSIONS.into_iter().flat_map(|version| [1, 2, 3].map(|voters| (version, voters))) {
        let mut world = World::of(version, voters, Faults::none());
        let simulation = world.simulation.clone();

        let log = watch_during(&mut world, 3, async {
            simulation.incident(Incident::Supervise { node: simulation.voter(1), founds: true });
            simulation.incident(Incident::Wipe(simulation.voter(1)));
            if voters == 3 {
                simulation.incident(Incident::Crash(simulation.voter(2)));
            }
        });

        assert_eq!(list_readiness(&log), [true, false], "{version}, {voters} voters: {log:#?}");
        assert_eq!(log.alerts, [("revision".to_owned(), Outcome::CheckRefused)], "{version}, {voters} voters");
    }
}

#[test]
fn the_alert_ends_when_the_real_cluster_answers_again() {
    let mut world = World::of(VERSIONS[3], 3, Faults::none());
    let simulation = world.simulation.clone();
    let (first, second) = (simulation.voter(1), simulation.voter(2));

    let log = watch_during(&mut world, 3, async {
        simulation.incident(Incident::Supervise { node: first.clone(), founds: true });
        simulation.incident(Incident::Wipe(first.clone()));
        simulation.incident(Incident::Crash(second.clone()));
        sleep(2 * MINUTE).await;
        simulation.incident(Incident::Supervise { node: first.clone(), founds: false });
        simulation.incident(Incident::Wipe(first));
        simulation.incident(Incident::Restart(second));
    });

    assert_eq!(list_readiness(&log), [true, false, true], "{log:#?}");
    let outcomes = Vec::from_iter(log.alerts.iter().map(|(_, outcome)| *outcome));
    assert_eq!(outcomes, [Outcome::CheckRefused, Outcome::Accepted]);
    assert_eq!(get_last_health(&log), Some((3, true)));
}

#[test]
fn nobody_is_promoted_while_an_etcd_listens_at_an_old_members_address() {
    for is_listening in [false, true] {
        let mut world = standing_by(VERSIONS[3]);
        let old = Member {
            id: MemberId(0x01d),
            name: "old".to_owned(),
            peer_urls: vec!["http://10.9.9.9:2380".to_owned()],
            client_urls: Vec::new(),
            learner: false,
        };
        let separation =
            Separation { left_behind: Some(LeftBehind { members: vec![old], quorum: 2 }), ..Separation::default() };
        virtually(world.simulation.cluster().write_origin("", &Origin { separation, ..Origin::default() }, None)).unwrap();
        if is_listening {
            // Every peer port then accepts a connection, and does not answer.
            world.simulation.incident(Incident::Refuse(Op::PeerMembers, Reason::Other));
        }

        let log = watch_during(&mut world, 4, async {});

        assert_eq!(log.runs.is_empty(), is_listening, "{log:#?}");
    }
}
