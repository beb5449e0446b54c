//! What the loop of `runner watch` does unattended: evictions, limits and retries.

use std::time::Duration;

use runner_core::cluster::{MemberId, Reason};
use runner_core::event::EventKind;
use runner_core::message::testing::Plain as _;
use runner_core::policy::Verdict;
use runner_core::ports::JoinLock as _;
use runner_core::terms::{Outcome, Step};
use runner_simulated::watch::{WatchLog, watch_until_promotion};
use runner_simulated::world::{VERSIONS, World, virtually};
use runner_simulated::{Faults, Incident, MutationKind, Op, When};
use runner_watch::{Wanted, WatchSettings};
use tokio::time::sleep;

use crate::watch::{standing_by, wanted};

const GRACE_PERIOD: Duration = Duration::from_secs(10 * 60);
const WATCH_TIME: Duration = Duration::from_secs(30 * 60);

fn with_both_removals(wanted: Wanted) -> WatchSettings {
    WatchSettings { wanted, remove_unstarted: Some(GRACE_PERIOD), replace_lost: Some(GRACE_PERIOD) }
}

fn watch(world: &mut World, settings: WatchSettings) -> WatchLog {
    virtually(watch_until_promotion(world, settings, None, WATCH_TIME))
}

fn add_unstarted_learner(version: &str) -> (World, MemberId) {
    let world = World::of(version, 3, Faults::none());
    let leader = world.simulation.endpoints()[0].clone();
    let id = virtually(world.cluster().add_learner(&leader, &["http://10.9.9.9:2380".to_owned()])).expect("it is added");
    (world, id)
}

fn find_removal_time(world: &World) -> Option<Duration> {
    world.simulation.mutations().into_iter().find(|change| change.kind == MutationKind::Removed).map(|change| change.at)
}

/// Lets the plugins think for about this many seconds in all, and then approve.
fn delay_approval(world: &World, seconds: usize) {
    *world.verdicts().takes.lock().unwrap() = Duration::from_secs(1);
    let later = Verdict::Wait { reason: "later".to_owned(), retry_after: Some(Duration::from_millis(1)) };
    world.verdicts().promotion.lock().unwrap().extend(std::iter::repeat_n(later, seconds));
}

fn list_outcomes(log: &WatchLog) -> Vec<Outcome> {
    log.runs.iter().map(|run| run.outcome).collect()
}

#[test]
fn unstarted_learner_is_removed_after_its_time_and_not_before() {
    for version in VERSIONS {
        let (mut world, id) = add_unstarted_learner(version);
        let began = world.simulation.elapsed();

        let log = watch(&mut world, with_both_removals(wanted(4)));

        assert_eq!(list_outcomes(&log), [Outcome::Removed], "{version}: {log:#?}");
        assert_eq!(world.simulation.removed(), [id]);
        let waited = find_removal_time(&world).expect("it is gone") - began;
        assert!(waited >= GRACE_PERIOD && waited < GRACE_PERIOD + Duration::from_secs(30), "{version}: {waited:?}");
        assert_eq!(world.simulation.lock_holder(), None);
    }
}

#[test]
fn unstarted_learner_stays_without_the_flag_or_as_an_exception() {
    for is_exception in [false, true] {
        let (mut world, id) = add_unstarted_learner(VERSIONS[3]);
        let settings = match is_exception {
            true => with_both_removals(Wanted { except: vec![id.to_string().parse().unwrap()], ..wanted(4) }),
            false => WatchSettings { remove_unstarted: None, ..with_both_removals(wanted(4)) },
        };

        let log = watch(&mut world, settings);

        assert!(log.runs.is_empty() && world.simulation.members().get(id).is_some(), "{log:#?}");
    }
}

#[test]
fn started_learner_that_is_down_is_not_evicted() {
    let mut world = standing_by(VERSIONS[3]);
    world.simulation.incident(Incident::CrashNewcomer);

    let log = watch(&mut world, with_both_removals(wanted(4)));

    assert!(log.runs.is_empty() && world.simulation.members().learners().count() == 1, "{log:#?}");
}

#[test]
fn lost_voter_stays_without_the_flag() {
    let mut world = standing_by(VERSIONS[3]);
    world.simulation.incident(Incident::Crash(world.simulation.voter(3)));

    let log = watch(&mut world, WatchSettings { replace_lost: None, ..with_both_removals(wanted(3)) });

    assert!(log.runs.is_empty() && world.simulation.removed().is_empty(), "{log:#?}");
}

/// The learner may be that very join's.
#[test]
fn eviction_that_meets_a_join_waits_its_whole_time_again() {
    let (mut world, _) = add_unstarted_learner(VERSIONS[3]);
    let began = world.simulation.elapsed();
    let endpoint = world.simulation.endpoints()[0].clone();
    let join = world.simulation.lock("another run", "node-9");
    let hold_lock = async {
        sleep(GRACE_PERIOD - Duration::from_secs(5)).await;
        for _ in 0..60 {
            assert_eq!(join.try_acquire(&endpoint).await.expect("it answers"), None);
            sleep(Duration::from_secs(1)).await;
        }
        join.release(&endpoint).await.expect("it answers");
    };

    let watched = watch_until_promotion(&mut world, with_both_removals(wanted(4)), None, WATCH_TIME);
    let (log, ()) = virtually(async { tokio::join!(watched, hold_lock) });

    assert_eq!(list_outcomes(&log), [Outcome::CheckRefused, Outcome::Removed], "{log:#?}");
    assert!(find_removal_time(&world).expect("it is gone") - began >= 2 * GRACE_PERIOD);
}

#[test]
fn nobody_is_removed_while_the_leader_does_not_tell_who_is_down() {
    for has_lost_voter in [false, true] {
        let mut world = if has_lost_voter { standing_by(VERSIONS[3]) } else { add_unstarted_learner(VERSIONS[3]).0 };
        if has_lost_voter {
            world.simulation.incident(Incident::Crash(world.simulation.voter(3)));
        }
        world.simulation.incident(Incident::Refuse(Op::Metrics, Reason::Unreachable));

        let log = watch(&mut world, with_both_removals(wanted(3)));

        assert!(log.runs.is_empty() && world.simulation.removed().is_empty(), "{log:#?}");
        assert_eq!(log.said.iter().filter(|line| line.starts_with("cannot tell which members")).count(), 1, "{log:#?}");
    }
}

/// The cluster then has no voter to spare, and a quorum must be left after each change.
#[test]
fn unstarted_learner_is_removed_beside_a_lost_voter_which_stays() {
    let (mut world, id) = add_unstarted_learner(VERSIONS[3]);
    world.simulation.incident(Incident::Crash(world.simulation.voter(3)));

    let log = watch(&mut world, with_both_removals(wanted(3)));

    assert_eq!(world.simulation.removed(), [id], "{log:#?}");
    assert_eq!(world.simulation.quorum_lost(), Duration::ZERO);
}

/// Other nodes cannot join while the plugins think, so the first tries are short.
#[test]
fn undecided_plugins_get_more_time_with_each_try_up_to_the_policys_limit() {
    let mut world = standing_by(VERSIONS[3]);
    world.plan_mut().limits.timeouts.approval = Duration::from_secs(100);
    delay_approval(&world, 240);

    let log = watch(&mut world, with_both_removals(wanted(4)));

    let messages: Vec<_> = log.runs.iter().map(|run| run.message.plain()).collect();
    assert_eq!(
        messages,
        [
            "not approved within 30s: test: later; nothing was changed",
            "not approved within 1m: test: later; nothing was changed",
            "not approved within 1m 40s: test: later; nothing was changed",
            "newcomer is a voter",
        ]
    );
    assert!(log.runs.iter().all(|run| run.hints.is_empty()), "a watcher retries by itself: {log:#?}");
    assert_eq!(log.said.iter().filter(|line| line.starts_with("trying newcomer again in")).count(), 3, "{log:#?}");
}

/// It runs for a moment while the plugins think about its successor.
#[test]
fn lost_voter_that_returns_during_a_promotion_gets_its_whole_time_again() {
    let mut world = standing_by(VERSIONS[3]);
    let simulation = world.simulation.clone();
    let voter = simulation.voter(3);
    simulation.incident(Incident::Crash(voter.clone()));
    delay_approval(&world, 40);
    let returns_at = simulation.elapsed() + GRACE_PERIOD + Duration::from_secs(15);
    simulation.schedule(When::After(returns_at), Incident::Restart(voter.clone()));
    simulation.schedule(When::After(returns_at + Duration::from_secs(10)), Incident::Crash(voter));

    let log = watch(&mut world, with_both_removals(wanted(3)));

    assert_eq!(list_outcomes(&log), [Outcome::TimedOut, Outcome::Joined], "{log:#?}");
    assert!(find_removal_time(&world).expect("it is gone") > returns_at + GRACE_PERIOD, "{log:#?}");
    let replacements =
        world.events().into_iter().filter(|event| matches!(event.kind, EventKind::StepStarted { step: Step::Replace }));
    assert_eq!(replacements.count(), 1);
}

#[test]
fn a_second_cluster_with_the_same_id_halts_the_watcher_only_while_it_answers() {
    let (mut world, id) = add_unstarted_learner(VERSIONS[3]);
    let (simulation, first) = (world.simulation.clone(), world.simulation.voter(1));
    simulation.incident(Incident::Supervise { node: first.clone(), founds: true });
    let found_again = async {
        sleep(Duration::from_secs(60)).await;
        simulation.incident(Incident::Wipe(first.clone()));
        sleep(GRACE_PERIOD + Duration::from_secs(60)).await;
        assert_eq!(simulation.removed(), []);
        simulation.incident(Incident::Supervise { node: first.clone(), founds: false });
        simulation.incident(Incident::Wipe(first.clone()));
    };
    // A free place makes the watcher ask all endpoints at each look.
    let watching = watch_until_promotion(&mut world, with_both_removals(wanted(4)), None, WATCH_TIME);

    let (log, ()) = virtually(async { tokio::join!(watching, found_again) });

    assert_eq!(log.failure, None);
    assert_eq!(simulation.removed(), [id], "{log:#?}");
}
