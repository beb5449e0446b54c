//! `runner watch`: a learner gets its vote whatever happens on the way, and only if a vote is wanted.

use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

use rand::rngs::SmallRng;
use rand::seq::IndexedRandom as _;
use rand::{Rng as _, SeedableRng as _};
use runner_core::cluster::{NodeSource, Reason};
use runner_core::message::testing::Plain as _;
use runner_core::pipeline::{Absent, Interrupt, Operation};
use runner_core::policy::Verdict;
use runner_core::ports::JoinLock as _;
use runner_core::terms::Outcome;
use runner_core::workflow::{Initiator, JoinRole, RemovalCondition};
use runner_simulated::watch::watch_until_promotion;
use runner_simulated::world::{NODE, VERSIONS, World, virtually};
use runner_simulated::{Faults, Incident, Moment, MutationKind, Op, When};
use runner_watch::{Look, Wanted, WatchSettings, Watcher};
use tokio::time::sleep;

/// How long a watcher works in a test.
const WORKS: Duration = Duration::from_secs(30 * 60);

pub(crate) fn wanted(voters: usize) -> Wanted {
    Wanted { members: Vec::new(), except: Vec::new(), voters, max_lag: 50, stall: Duration::from_secs(60) }
}

/// A world with a standby learner that is to become a voter.
pub(crate) fn standing_by(version: &str) -> World {
    let mut world = World::of(version, 3, Faults::none());
    world.join_mut().role = JoinRole::Standby;
    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::StandingBy);
    world.choose_promotion(None, Initiator::Operator);
    world
}

/// Watches until the learner was promoted or [`WORKS`] is over. Returns what was said, and whether the
/// learner was promoted.
async fn watch(world: &mut World, wanted: Wanted) -> (Vec<String>, bool) {
    watch_and_replace(world, wanted, WORKS).await
}

/// Like [`watch`], but a voter that has been down for this long makes way for the learner.
pub(crate) async fn watch_and_replace(world: &mut World, wanted: Wanted, lost: Duration) -> (Vec<String>, bool) {
    watch_with(world, wanted, lost, None).await
}

/// Like [`watch_and_replace`], with these Nodes.
pub(crate) async fn watch_with(
    world: &mut World,
    wanted: Wanted,
    lost: Duration,
    nodes: Option<Arc<dyn NodeSource>>,
) -> (Vec<String>, bool) {
    let settings = WatchSettings { wanted, remove_unstarted: None, replace_lost: Some(lost) };
    let log = watch_until_promotion(world, settings, nodes, WORKS).await;
    assert_eq!(log.failure, None);
    let promoted = log.has_promoted();
    (log.said, promoted)
}

/// Lets three things go wrong, each for a while.
async fn trouble(world: &runner_simulated::Simulation, seed: u64) {
    let mut rng = SmallRng::seed_from_u64(seed);
    for _ in 0..3 {
        sleep(Duration::from_millis(rng.random_range(0..2_000))).await;
        let voter = world.voter(rng.random_range(1..=3));
        let (begins, ends) = [
            (Incident::Crash(voter.clone()), Incident::Restart(voter.clone())),
            (Incident::Hide(vec![voter.clone()]), Incident::Show),
            (Incident::Split(vec![voter]), Incident::Heal),
            (Incident::CatchUpRate(0), Incident::CatchUpRate(50_000)),
            (Incident::MoveLeader(None), Incident::MoveLeader(None)),
        ]
        .choose(&mut rng)
        .cloned()
        .expect("there are some");
        world.incident(begins);
        sleep(Duration::from_millis(rng.random_range(100..30_000))).await;
        world.incident(ends);
    }
}

#[test]
fn a_learner_gets_its_vote_whatever_happens_on_the_way() {
    for seed in 0..200 {
        let mut world = standing_by(VERSIONS[seed as usize % VERSIONS.len()]);
        let (simulation, context) = (world.simulation.clone(), format!("seed {seed}"));
        let (said, promoted) = virtually(async {
            let (watched, ()) = tokio::join!(watch(&mut world, wanted(4)), trouble(&simulation, seed));
            watched
        });
        assert!(promoted, "{context}: {said:#?}\n{}", world.story());
        world.others_are_whole().unwrap_or_else(|what| panic!("{context}: {what}\n{}", world.story()));
        let list = world.simulation.members();
        assert_eq!((list.voters().count(), world.simulation.removed().len()), (4, 0), "{context}");
    }
}

#[test]
fn a_learner_that_has_caught_up_has_a_vote_soon() {
    for version in VERSIONS {
        let mut world = standing_by(version);
        let began = world.simulation.elapsed();
        let (said, promoted) = virtually(watch(&mut world, wanted(4)));
        assert!(promoted, "{version}: {said:?}");
        let vote = world.simulation.mutations().into_iter().find(|change| change.kind == MutationKind::Promoted);
        let took = vote.expect("it has a vote").at - began;
        assert!(took <= world.plan().limits.gate.stability + Duration::from_millis(250), "{version}: {took:?}");
    }
}

/// After a snapshot, a learner counts as behind until it applies another entry.
#[test]
fn a_learner_that_was_away_has_a_vote_even_if_nobody_writes() {
    for version in VERSIONS {
        let mut world = standing_by(version);
        let happens = |incident| world.simulation.incident(incident);
        happens(Incident::Split(vec![NODE.to_owned()]));
        happens(Incident::WriteRate(10_000));
        world.wait(Duration::from_secs(30));
        happens(Incident::WriteRate(0));
        happens(Incident::Heal);
        let (said, promoted) = virtually(watch(&mut world, wanted(4)));
        assert!(promoted, "{version}: {said:?}\n{}", world.story());
    }
}

/// A firewall is between a new learner and the others. When it is gone, the learner gets a snapshot, and refuses its own name
/// until it has applied another entry.
#[test]
fn a_learner_that_is_connected_late_has_a_vote_soon() {
    let away = Duration::from_secs(25 * 60);
    let all_or_by_name = |version| [(version, Vec::new()), (version, vec![NODE.parse().unwrap()])];
    for (version, members) in VERSIONS.into_iter().flat_map(all_or_by_name) {
        let mut world = World::of(version, 3, Faults::none());
        let simulation = world.simulation.clone();
        simulation.schedule(When::Call(Op::Start, 1), Incident::WriteRate(10_000));
        let start = {
            let undisturbed = World::of(version, 3, Faults::none());
            virtually(undisturbed.run(Operation::Join));
            undisturbed.simulation.trace().into_iter().find(|call| call.op == Op::Start).expect("it starts").number
        };
        assert!(virtually(world.run_until_crash(Operation::Join, start, Moment::After)).is_none());
        // Its etcd has begun, and has not published its name.
        world.wait(Duration::from_millis(60));
        simulation.incident(Incident::Split(vec![NODE.to_owned()]));
        world.wait(Duration::from_secs(30));
        simulation.incident(Incident::WriteRate(0));
        let began = simulation.elapsed();
        let connects = async {
            sleep(away).await;
            simulation.incident(Incident::Heal);
            std::future::pending::<()>().await;
        };
        let (said, promoted) = virtually(async {
            tokio::select! {
                watched = watch(&mut world, Wanted { members, ..wanted(4) }) => watched,
                () = connects => unreachable!("it waits for ever"),
            }
        });
        assert!(promoted, "{version}: {said:?}\n{}", world.story());
        let vote = simulation.mutations().into_iter().find(|change| change.kind == MutationKind::Promoted);
        let took = vote.expect("it has a vote").at - began - away;
        assert!(took < Duration::from_secs(30), "{version}: {took:?}");
    }
}

#[test]
fn nobody_gets_a_vote_that_is_not_wanted() {
    for wanted in [
        wanted(3),
        Wanted { except: vec![NODE.parse().unwrap()], ..wanted(4) },
        Wanted { members: vec!["another".parse().unwrap()], ..wanted(4) },
    ] {
        let mut world = standing_by(VERSIONS[3]);
        let (said, promoted) = virtually(watch(&mut world, wanted.clone()));
        assert!(!promoted, "{wanted:?}");
        let expected: &[&str] =
            if wanted.voters == 3 { &["newcomer: stays a learner, as the cluster has 3 voters"] } else { &[] };
        assert_eq!(said, expected, "{wanted:?}");
    }
}

/// The learner of a join in progress is left to that join for a moment. Then the watcher queues for the lock, for the join
/// may be waiting for this very learner.
#[test]
fn a_join_in_progress_comes_first() {
    let mut world = standing_by(VERSIONS[3]);
    let (simulation, endpoint) = (world.simulation.clone(), world.simulation.endpoints()[0].clone());
    let other = world.simulation.lock("another run", "node-9");
    let ((said, promoted), released) = virtually(async {
        assert_eq!(other.try_acquire(&endpoint).await.expect("it answers"), None);
        let ends = async {
            sleep(Duration::from_secs(10)).await;
            let at = simulation.elapsed();
            other.release(&endpoint).await.expect("it answers");
            at
        };
        tokio::join!(watch(&mut world, wanted(4)), ends)
    });
    assert!(promoted && said.len() == 1 && said[0].contains("the join in progress"), "{said:?}");
    let vote = world.simulation.mutations().into_iter().find(|change| change.kind == MutationKind::Promoted);
    assert!(vote.expect("it has a vote").at > released);
}

#[test]
fn a_lost_voter_makes_way_for_a_learner_and_only_after_its_time() {
    let after = Duration::from_secs(10 * 60);
    for (version, voter) in VERSIONS.iter().flat_map(|version| (1..=3).map(move |voter| (version, voter))) {
        let mut world = standing_by(version);
        let (began, lost) = (world.simulation.elapsed(), world.simulation.voter(voter));
        world.simulation.incident(Incident::Crash(lost.clone()));
        let (said, promoted) = virtually(watch_and_replace(&mut world, wanted(3), after));
        let context = format!("{version}, {lost}: {said:#?}\n{}", world.story());
        assert!(promoted, "{context}");
        let list = world.simulation.members();
        assert!(list.voters().count() == 3 && list.members.iter().all(|member| member.name != lost), "{context}");
        let removed = world.simulation.mutations().into_iter().find(|change| change.kind == MutationKind::Removed);
        let waited = removed.expect("it is gone").at - began;
        assert!(waited >= after && waited < after + Duration::from_secs(30), "{waited:?}, {context}");
        assert_eq!(world.simulation.quorum_lost(), Duration::ZERO, "{context}");
    }
}

/// A world with a standby learner, of whose voters the last ones are down. Its next run promotes the learner in the place of
/// the last one.
pub(crate) fn in_place_of_a_lost_one(version: &str, voters: usize, down: usize) -> World {
    let mut world = World::of(version, voters, Faults::none());
    world.join_mut().role = JoinRole::Standby;
    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::StandingBy);
    world.forget_the_run();
    for voter in (1..=voters).rev().take(down) {
        world.simulation.incident(Incident::Crash(world.simulation.voter(voter)));
    }
    let last = world.simulation.voter(voters);
    let member = world.simulation.members().members.into_iter().find(|member| member.name == last);
    world.choose_promotion(Some(member.expect("it is there")), Initiator::Watcher { max_voters: voters });
    world.plan_mut().run = "run-2".to_owned();
    world.wait(Duration::from_secs(10));
    world
}

#[test]
fn a_lost_voter_is_replaced_wherever_the_watcher_dies() {
    for version in crate::tier::versions_of_tier() {
        for k in 1.. {
            let (mut world, context) = (in_place_of_a_lost_one(version, 3, 1), format!("{version}, killed after call {k}"));
            let before = world.simulation.calls();
            let ended = virtually(world.run_until_crash(Operation::Join, before + k, Moment::After));
            if ended.is_none() {
                let (said, promoted) = virtually(watch_and_replace(&mut world, wanted(3), Duration::from_secs(10 * 60)));
                assert!(promoted || world.simulation.members().learners().count() == 0, "{context}: {said:#?}");
            }
            let list = world.simulation.members();
            assert_eq!((list.voters().count(), list.members.len()), (3, 3), "{context}: {ended:?}\n{}", world.story());
            assert!(list.members.iter().any(|member| member.name == NODE), "{context}");
            assert_eq!(world.simulation.quorum_lost(), Duration::ZERO, "{context}");
            if ended.is_some() {
                assert!(k > 20, "{context}: too few calls");
                break;
            }
        }
    }
}

/// Three of three voters that run survive a loss, and three of four do not.
#[test]
fn a_lost_voter_is_replaced_also_where_there_is_room_for_another_one() {
    let world = standing_by(VERSIONS[3]);
    let (cluster, lock) = (world.cluster(), world.simulation.lock("watcher", "watcher"));
    let mut watcher = Watcher::new(wanted(5), world.simulation.endpoints());
    let voter = world.simulation.members().voters().last().cloned();
    watcher.set_lost(voter.clone(), &|_| ());
    match virtually(watcher.observe(&*cluster, &*lock, &|_| ())) {
        Look::Ready { in_place_of, .. } => assert_eq!(in_place_of, voter),
        other => panic!("{other:?}"),
    }
}

/// With one voter fewer than wanted, the learner takes the free place, and nobody leaves for it.
#[test]
fn a_learner_takes_a_free_place_before_that_of_a_lost_voter() {
    let mut world = in_place_of_a_lost_one(VERSIONS[3], 4, 1);
    let lost = world.leaving_member().cloned().expect("it was chosen");
    let (cluster, lock) = (world.cluster(), world.simulation.lock("watcher", "watcher"));
    let mut watcher = Watcher::new(wanted(5), world.simulation.endpoints());
    watcher.set_lost(Some(lost.clone()), &|_| ());
    match virtually(watcher.observe(&*cluster, &*lock, &|_| ())) {
        Look::Ready { in_place_of, .. } => assert_eq!(in_place_of, None),
        other => panic!("{other:?}"),
    }
    // Another watcher had chosen it before the place became free.
    world.choose_promotion(Some(lost), Initiator::Watcher { max_voters: 5 });
    let conclusion = virtually(world.run(Operation::Join));
    assert!(conclusion.message.plain().contains("stays, as the cluster has 4 voters"), "{conclusion:?}");
    assert_eq!(world.simulation.members().voters().count(), 4);
}

/// The machine of the lost voter is off, so every question to it takes its full time. The learner dies meanwhile.
#[test]
fn a_lost_voter_stays_if_its_successor_has_died() {
    for k in 1.. {
        let (world, died) = (in_place_of_a_lost_one(VERSIONS[3], 3, 1), Cell::new(None));
        let simulation = world.simulation.clone();
        simulation.incident(Incident::Hide(vec![simulation.voter(3)]));
        let last = simulation.calls() + k;
        let dies = async {
            while simulation.calls() < last {
                sleep(Duration::from_micros(100)).await;
            }
            simulation.incident(Incident::CrashNewcomer);
            died.set(Some(simulation.elapsed()));
            std::future::pending::<()>().await;
        };
        let ended = virtually(async {
            tokio::select! {
                ended = world.run(Operation::Join) => ended,
                () = dies => unreachable!("it waits for ever"),
            }
        });
        let Some(died) = died.get() else {
            assert!(k > 20 && ended.outcome == Outcome::Joined, "too few calls: {k}, {ended:?}");
            break;
        };
        let removed = simulation.mutations().into_iter().find(|change| change.kind == MutationKind::Removed);
        if let Some(removed) = removed.filter(|removed| removed.at > died) {
            let late = removed.at - died;
            assert!(
                late < Duration::from_millis(20),
                "killed after call {k}, removed {late:?} later: {ended:?}\n{}",
                world.story()
            );
        }
    }
}

/// The first Ctrl-C keeps the lost voter, or comes too late and the learner gets its vote.
#[test]
fn an_interruption_costs_no_vote() {
    let mut kept = 0;
    for k in 1.. {
        let (world, interrupt) = (in_place_of_a_lost_one(VERSIONS[3], 3, 1), Interrupt::default());
        let (simulation, undo) = (world.simulation.clone(), interrupt.undo.clone());
        let last = simulation.calls() + k;
        let interrupts = async {
            while simulation.calls() < last {
                sleep(Duration::from_micros(100)).await;
            }
            undo.cancel();
            std::future::pending().await
        };
        let ended = virtually(async {
            tokio::select! {
                ended = world.interruptible(Operation::Join, interrupt) => ended,
                ended = interrupts => ended,
            }
        });
        let (gone, voters) = (simulation.removed().len(), simulation.members().voters().count());
        assert_eq!(voters, 3, "interrupted after call {k}: {ended:?}\n{}", world.story());
        assert_eq!(gone == 1, ended.outcome == Outcome::Joined, "interrupted after call {k}: {ended:?}");
        kept += usize::from(gone == 0);
        if !undo.is_cancelled() {
            break;
        }
    }
    assert!(kept > 20, "{kept}");
}

/// A voter that was seen to run while the plugins thought about its successor is not down for long.
#[test]
fn a_lost_voter_stays_if_it_came_back_for_a_moment() {
    let world = in_place_of_a_lost_one(VERSIONS[3], 3, 1);
    let (simulation, voter) = (world.simulation.clone(), world.simulation.voter(3));
    let thinks = std::iter::repeat_n(Verdict::Wait { reason: "later".to_owned(), retry_after: None }, 80);
    world.verdicts().promotion.lock().unwrap().extend(thinks);
    let reboots = async {
        sleep(Duration::from_secs(10)).await;
        simulation.incident(Incident::Restart(voter.clone()));
        sleep(Duration::from_secs(10)).await;
        simulation.incident(Incident::Crash(voter));
    };
    let (conclusion, ()) = virtually(async { tokio::join!(world.run(Operation::Join), reboots) });
    assert!(
        conclusion.message.plain().contains("may have been started since it was chosen"),
        "{conclusion:?}\n{}",
        world.story()
    );
    assert_eq!(world.simulation.members().voters().count(), 3);
}

/// Only this machine is cut off from the voter, and the members serve no metrics to it (`--listen-client-http-urls`).
#[test]
fn a_voter_stays_if_nobody_tells_whether_it_runs() {
    let world = in_place_of_a_lost_one(VERSIONS[3], 3, 0);
    world.simulation.incident(Incident::Hide(vec![world.simulation.voter(3)]));
    world.simulation.incident(Incident::Refuse(Op::Metrics, Reason::Unreachable));
    let conclusion = virtually(world.run(Operation::Join));
    assert!(conclusion.message.plain().contains("do not tell whether it runs"), "{conclusion:?}\n{}", world.story());
    assert_eq!(world.simulation.members().voters().count(), 3);

    let mut absent = Absent::new(Duration::ZERO);
    let (cluster, list) = (world.cluster(), world.simulation.members());
    let voters: Vec<_> = list.voters().cloned().collect();
    let found = virtually(absent.find(&*cluster, &world.simulation.endpoints(), &list, &voters));
    assert!(found.is_none() && absent.trouble().is_some(), "{found:?}");
}

/// The voter came back while its successor's promotion was under way, and the next look comes at once.
#[test]
fn a_voter_is_looked_at_again_after_each_try() {
    let world = in_place_of_a_lost_one(VERSIONS[3], 3, 1);
    let lost = world.leaving_member().cloned().expect("it was chosen");
    let (cluster, lock) = (world.cluster(), world.simulation.lock("watcher", "watcher"));
    let mut watcher = Watcher::new(wanted(3), world.simulation.endpoints());
    let hands_out =
        |watcher: &mut Watcher| matches!(virtually(watcher.observe(&*cluster, &*lock, &|_| ())), Look::Ready { .. });
    watcher.set_lost(Some(lost.clone()), &|_| ());
    assert!(hands_out(&mut watcher));
    watcher.doubt_lost();
    assert!(!hands_out(&mut watcher));
    watcher.set_lost(Some(lost), &|_| ());
    assert!(hands_out(&mut watcher));
}

/// The plugins are asked before the lost voter leaves.
#[test]
fn a_lost_voter_stays_if_the_plugins_refuse_the_learner() {
    let world = in_place_of_a_lost_one(VERSIONS[3], 3, 1);
    world.verdicts().promotion.lock().unwrap().push(Verdict::Reject { reason: "no".to_owned() });
    let conclusion = virtually(world.run(Operation::Join));
    assert_eq!(conclusion.outcome, Outcome::PluginRefused, "{conclusion:?}");
    assert!(conclusion.message.plain().ends_with("no; nothing was changed"), "{conclusion:?}");
    assert_eq!(world.simulation.members().voters().count(), 3);
}

/// Two watchers have chosen different voters for the same learner.
#[test]
fn one_learner_takes_the_place_of_one_lost_voter() {
    let mut world = in_place_of_a_lost_one(VERSIONS[3], 5, 2);
    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::Joined, "{}", world.story());
    world.forget_the_run();
    let other = world.simulation.voter(4);
    let member = world.simulation.members().members.into_iter().find(|member| member.name == other);
    world.choose_promotion(Some(member.expect("it is there")), Initiator::Watcher { max_voters: 5 });
    world.plan_mut().run = "run-3".to_owned();
    let conclusion = virtually(world.run(Operation::Join));
    assert_eq!(conclusion.outcome, Outcome::CheckRefused, "{conclusion:?}");
    assert!(conclusion.message.plain().contains("newcomer is a voter already"), "{conclusion:?}");
    assert_eq!(world.simulation.members().voters().count(), 5, "{}", world.story());
}

/// A node is rebooted, again and again, or cut off from this machine only.
#[test]
fn a_voter_that_comes_back_stays() {
    for hidden in [false, true] {
        let mut world = standing_by(VERSIONS[3]);
        let (simulation, voter) = (world.simulation.clone(), world.simulation.voter(2));
        let comes_back = async {
            if hidden {
                return simulation.incident(Incident::Hide(vec![voter]));
            }
            for _ in 0..3 {
                simulation.incident(Incident::Crash(voter.clone()));
                sleep(Duration::from_secs(9 * 60)).await;
                simulation.incident(Incident::Restart(voter.clone()));
                sleep(Duration::from_secs(30)).await;
            }
        };
        let watched = watch_and_replace(&mut world, wanted(3), Duration::from_secs(10 * 60));
        let ((said, promoted), ()) = virtually(async { tokio::join!(watched, comes_back) });
        assert!(!promoted && simulation.members().voters().count() == 3, "{said:#?}\n{}", world.story());
        assert_eq!(simulation.removed().len(), 0, "{said:#?}");
    }
}

/// The power of a rack returns, and the standby node boots faster than the voter.
#[test]
fn a_learner_that_was_down_itself_takes_nobodys_place_at_once() {
    let mut world = standing_by(VERSIONS[3]);
    let simulation = world.simulation.clone();
    let voter = simulation.voter(3);
    simulation.incident(Incident::Crash(voter.clone()));
    simulation.incident(Incident::CrashNewcomer);
    let power_returns = async {
        sleep(Duration::from_secs(20 * 60)).await;
        simulation.incident(Incident::RestartNewcomer);
        sleep(Duration::from_secs(120)).await;
        simulation.incident(Incident::Restart(voter));
    };
    let watched = watch_and_replace(&mut world, wanted(3), Duration::from_secs(10 * 60));
    let ((said, promoted), ()) = virtually(async { tokio::join!(watched, power_returns) });
    assert!(!promoted && said.iter().any(|text| text.contains("a learner that has just come up")), "{said:#?}");
    assert_eq!((simulation.removed().len(), simulation.members().voters().count()), (0, 3));
}

/// Looks for a learner that nobody has started, every second, until one is found or this much time is over. The machine
/// is suspended for the time `suspended` in the middle.
async fn finds_unstarted(world: &World, seconds: u64, suspended: Duration) -> Option<u64> {
    let (cluster, endpoints) = (world.cluster(), world.simulation.endpoints());
    let mut unstarted = Absent::new(Duration::from_secs(60));
    for second in 0..seconds {
        let list = world.simulation.members();
        let learners: Vec<_> = list.learners().cloned().collect();
        if let Some(found) = unstarted.find(&*cluster, &endpoints, &list, &learners).await {
            assert_eq!(found, learners[0]);
            return Some(second);
        }
        sleep(if second == 30 { Duration::from_secs(1) + suspended } else { Duration::from_secs(1) }).await;
    }
    None
}

#[test]
fn only_a_learner_that_nobody_runs_is_found_and_only_after_its_time() {
    let world = World::of(VERSIONS[3], 3, Faults::none());
    let (cluster, leader) = (world.cluster(), world.simulation.endpoints()[0].clone());
    virtually(cluster.add_learner(&leader, &["http://10.9.9.9:2380".to_owned()])).expect("it is added");
    let found = virtually(finds_unstarted(&world, 200, Duration::ZERO)).expect("nobody runs it");
    assert!((60..75).contains(&found), "{found}");
    let later = virtually(finds_unstarted(&world, 200, Duration::from_secs(3600))).expect("nobody runs it");
    assert!((85..105).contains(&later), "after an hour without a look, nobody knows: {later}");
    world.simulation.incident(Incident::Hide((1..=3).map(|voter| world.simulation.voter(voter)).collect()));
    assert_eq!(virtually(finds_unstarted(&world, 200, Duration::ZERO)), None, "this machine reaches nobody");

    let world = standing_by(VERSIONS[3]);
    assert_eq!(virtually(finds_unstarted(&world, 200, Duration::ZERO)), None, "it runs");
}

/// etcd lets a node join only when the learner that nobody runs is gone, and the join holds the lock meanwhile.
#[test]
fn a_join_that_waits_for_the_place_of_such_a_learner_gets_it() {
    let world = World::of(VERSIONS[3], 3, Faults::none());
    let (cluster, endpoints) = (world.cluster(), world.simulation.endpoints());
    virtually(cluster.add_learner(&endpoints[0], &["http://10.9.9.9:2380".to_owned()])).expect("it is added");
    let clears = async {
        sleep(Duration::from_secs(5)).await;
        finds_unstarted(&world, 200, Duration::ZERO).await.expect("nobody runs it");
        let learner = world.simulation.members().learners().next().cloned().expect("it is there");
        world.plan_removal(learner, RemovalCondition::StillAbsent).run(Operation::Join).await.outcome
    };
    let (conclusion, cleared) = virtually(async { tokio::join!(world.run(Operation::Join), clears) });
    assert_eq!(cleared, Outcome::Removed, "{}", world.story());
    assert_eq!(conclusion.outcome, Outcome::Joined, "{conclusion:?}\n{}", world.story());
}

/// A learner that is watched for by name is first seen when it runs already.
#[test]
fn a_learner_that_is_new_takes_nobodys_place_at_once() {
    let mut world = World::of(VERSIONS[3], 5, Faults::none());
    world.join_mut().role = JoinRole::Standby;
    world.simulation.incident(Incident::Crash(world.simulation.voter(5)));
    let (cluster, lock) = (world.cluster(), world.simulation.lock("watcher", "watcher"));
    let mut watcher =
        Watcher::new(Wanted { members: vec![NODE.parse().unwrap()], ..wanted(5) }, world.simulation.endpoints());
    let mut lost = Absent::new(Duration::from_secs(60));
    let mut ready_within = async |seconds: u64| {
        for _ in 0..seconds {
            if matches!(watcher.observe(&*cluster, &*lock, &|_| ()).await, Look::Ready { .. }) {
                return true;
            }
            watcher.find_lost(&mut lost, &*cluster, &|_| ()).await;
            sleep(Duration::from_secs(1)).await;
        }
        false
    };
    virtually(async {
        assert!(!ready_within(120).await);
        assert_eq!(world.run(Operation::Join).await.outcome, Outcome::StandingBy, "{}", world.story());
        assert_eq!((ready_within(60).await, ready_within(300).await), (false, true));
    });
}
