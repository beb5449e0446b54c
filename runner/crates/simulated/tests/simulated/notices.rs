//! What notifiers hear before a run ends, and from the watcher.

use std::time::Duration;

use runner_core::pipeline::Operation;
use runner_core::policy::change::{Notice, Occasion};
use runner_core::policy::{PluginFault, Verdict};
use runner_core::terms::{FaultKind, Outcome};
use runner_core::workflow::RemovalCondition;
use runner_simulated::watch::watch_until_promotion;
use runner_simulated::world::{VERSIONS, World, closed, virtually};
use runner_simulated::{Faults, Incident, MutationKind};
use runner_watch::WatchSettings;
use tokio::time::{Instant, sleep_until};

use crate::watch::wanted;

fn make_world(occasions: &[Occasion]) -> World {
    let world = World::of(VERSIONS[3], 3, Faults::none());
    world.verdicts().triggers.lock().unwrap().notify_on = Some(occasions.to_vec());
    let wait = Verdict::Wait { reason: "the ticket is open".to_owned(), retry_after: None };
    world.verdicts().promotion.lock().unwrap().extend(std::iter::repeat_n(wait, 5));
    world
}

fn read_notices(world: &World) -> Vec<Notice> {
    world.verdicts().notices.lock().unwrap().clone()
}

/// Watches for five minutes, with an incident at each of these seconds. Returns what was delivered.
fn watch_incidents(world: &mut World, incidents: Vec<(u64, Incident)>) -> Vec<String> {
    let settings = WatchSettings { wanted: wanted(3), remove_unstarted: None, replace_lost: None };
    let simulation = world.simulation.clone();
    let causes = async {
        let began = Instant::now();
        for (second, incident) in incidents {
            sleep_until(began + Duration::from_secs(second)).await;
            simulation.incident(incident);
        }
    };
    virtually(async { tokio::join!(watch_until_promotion(world, settings, None, Duration::from_secs(300)), causes) });
    read_notices(world).iter().map(|notice| notice.voter().unwrap().message.clone()).collect()
}

#[test]
fn start_and_wait_are_told_once_each_and_only_on_request() {
    let world = make_world(&[Occasion::Start, Occasion::Waiting]);
    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::Joined);
    let notices = read_notices(&world);
    assert!(
        matches!(&notices[..], [Notice::ChangeStarted, Notice::ApprovalAwaited { reason, .. }] if reason.contains("ticket")),
        "{notices:?}"
    );

    let world = make_world(&[Occasion::End]);
    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::Joined);
    assert_eq!(read_notices(&world), []);
}

#[test]
fn refused_run_has_not_started() {
    let world = make_world(&[Occasion::Start]);
    world.verdicts().findings.lock().unwrap().push(closed());
    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::PluginRefused);
    assert_eq!(read_notices(&world), []);
}

#[test]
fn slow_receiver_does_not_delay_the_promotion() {
    // A world that is made outside virtual time counts the real time until its run begins.
    let promoted_at = |delivery_time| {
        virtually(async {
            let world = make_world(&[Occasion::Start, Occasion::Waiting]);
            *world.verdicts().delivery_time.lock().unwrap() = delivery_time;
            assert_eq!(world.run(Operation::Join).await.outcome, Outcome::Joined);
            world.simulation.mutations().into_iter().find(|change| change.kind == MutationKind::Promoted).unwrap().at
        })
    };
    assert_eq!(promoted_at(Duration::from_secs(3600)), promoted_at(Duration::ZERO));
}

#[test]
fn lost_voters_are_told_once_also_without_a_quorum_and_when_they_are_back() {
    let mut world = make_world(&[Occasion::Voters]);
    let crash = |number: u8| Incident::Crash(format!("node-{number}"));
    let incidents = vec![(10, crash(3)), (70, crash(2)), (130, Incident::Restart("node-2".to_owned()))];

    assert_eq!(
        watch_incidents(&mut world, incidents),
        [
            "node-3 is lost; 2 of 3 voters answer",
            "node-2 is lost; 1 of 3 voters answer, too few for a quorum",
            "node-2 is back; 2 of 3 voters answer",
        ]
    );
}

#[test]
fn lost_voter_that_is_removed_is_told_as_removed() {
    let mut world = make_world(&[Occasion::Voters]);
    let settings = WatchSettings { wanted: wanted(3), remove_unstarted: None, replace_lost: None };
    let simulation = world.simulation.clone();
    let lost = simulation.baseline().members.into_iter().find(|member| member.name == "node-3").unwrap();
    let removal = world.plan_removal(lost.clone(), RemovalCondition::StillDown);
    let lose_and_remove = async {
        simulation.incident(Incident::Crash(lost.name.clone()));
        sleep_until(Instant::now() + Duration::from_secs(60)).await;
        assert_eq!(removal.run(Operation::Join).await.outcome, Outcome::Removed);
    };

    virtually(async {
        tokio::join!(watch_until_promotion(&mut world, settings, None, Duration::from_secs(300)), lose_and_remove)
    });

    let notices = read_notices(&world);
    assert!(
        matches!(&notices[..], [Notice::VoterLost(_), Notice::VoterRemoved(news)] if news.id == lost.id && news.voters == 2),
        "{notices:?}"
    );
}

#[test]
fn restart_of_a_voter_is_no_loss() {
    let mut world = make_world(&[Occasion::Voters]);
    let incidents = vec![(10, Incident::Crash("node-3".to_owned())), (13, Incident::Restart("node-3".to_owned()))];
    assert_eq!(watch_incidents(&mut world, incidents), [""; 0]);
}

#[test]
fn voter_that_only_this_machine_cannot_reach_is_not_lost() {
    let mut world = make_world(&[Occasion::Voters]);
    assert_eq!(watch_incidents(&mut world, vec![(10, Incident::Hide(vec!["node-3".to_owned()]))]), [""; 0]);
}

#[test]
fn news_that_a_notifier_has_not_taken_is_sent_again() {
    let mut world = make_world(&[Occasion::Voters]);
    let fault = PluginFault { kind: FaultKind::Error, message: "503".to_owned(), log: Vec::new() };
    *world.verdicts().fault.lock().unwrap() = Some(fault);

    let delivered = watch_incidents(&mut world, vec![(10, Incident::Crash("node-3".to_owned()))]);

    assert!((5..15).contains(&delivered.len()), "{delivered:?}");
}
