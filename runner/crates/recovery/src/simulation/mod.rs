//! Runs recoveries in virtual time, on simulated nodes, for operators who follow only what runner prints.
//!
//! The situation, the decision, the steps, the journal and `status` are the real ones. Only etcd and the node are not.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::join;

use self::operator::{Operator, Source};
pub(crate) use self::operator::{encode_plan, make_plan};
pub(crate) use self::world::make_member;
use self::world::{Fault, Other, Own, Scene, World};

mod aftermath;
mod client;
mod node;
mod operator;
mod world;

/// A prime, so that the sample does not follow the period of a loop that makes the cases.
const DEFAULT_TIER_STEP: usize = 13;

#[derive(Clone, Debug)]
struct Case {
    scene: Scene,
    source: Source,
    /// How long after the first operator a second one begins, on another node.
    rival_delay: Option<Duration>,
}

fn list_multisets(size: usize, from: &[Other]) -> Vec<Vec<Other>> {
    let (Some(smaller), Some((first, rest))) = (size.checked_sub(1), from.split_first()) else {
        return Vec::from_iter((size == 0).then(Vec::new));
    };
    let with_first = list_multisets(smaller, from).into_iter().map(|others| [vec![*first], others].concat());
    with_first.chain(list_multisets(size, rest)).collect()
}

fn list_cases() -> Vec<Case> {
    let mut cases = Vec::new();
    for others in [0, 2, 4].into_iter().flat_map(|count| list_multisets(count, &Other::ALL)) {
        for (own, standby) in
            Own::ALL.into_iter().flat_map(|own| [None, Some(Other::Working), Some(Other::Ahead)].map(|it| (own, it)))
        {
            for source in [Source::OwnData, Source::Snapshot] {
                for has_rival in [false, true] {
                    let number = cases.len() as u64 / 4;
                    let scene = Scene {
                        own,
                        others: others.clone(),
                        standby,
                        has_etcdutl: !number.is_multiple_of(5),
                        is_own_id_lowest: number % 7 < 3,
                    };
                    let rival_delay = has_rival.then_some(Duration::from_millis(number % 11 * (number % 11) * 60));
                    cases.push(Case { scene, source, rival_delay });
                }
            }
        }
    }
    cases
}

fn run_virtually<T>(work: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap().block_on(work)
}

/// Lets the operators work, and returns the judge's objection.
fn play(case: &Case, prepare: impl Fn(&World, &mut Operator)) -> Result<World, String> {
    let world = World::new(&case.scene);
    let (mut first, mut second) = (Operator::new(&world, 0, case.source), Operator::new(&world, 1, case.source));
    prepare(&world, &mut first);
    prepare(&world, &mut second);
    let rival = async {
        let Some(delay) = case.rival_delay.filter(|_| world.is_usable(1)) else { return Ok(()) };
        tokio::time::sleep(delay).await;
        second.ask_status_first().await;
        second.work().await
    };
    let ends = run_virtually(join(first.work(), rival));
    ends.0
        .and(ends.1)
        .and_then(|()| world.judge())
        .map_err(|objection| format!("{objection}\n{case:?}\n{}", world.tell_story()))?;
    Ok(world)
}

fn make_case(own: Own, others: &[Other], source: Source) -> Case {
    let scene = Scene { own, others: others.to_vec(), standby: None, has_etcdutl: true, is_own_id_lowest: true };
    Case { scene, source, rival_delay: None }
}

#[test]
fn operators_who_follow_runner_end_with_one_cluster_and_all_writes() {
    let is_full_tier = std::env::var_os("RUNNER_TEST_TIER").is_some_and(|tier| tier == "full");
    let cases = list_cases();
    let sample: Vec<_> = cases.iter().step_by(if is_full_tier { 1 } else { DEFAULT_TIER_STEP }).collect();
    let ends: Vec<_> = sample.iter().map(|case| play(case, |_, _| ()).map(|world| world.count_recoveries())).collect();
    let objections: Vec<_> = ends.iter().filter_map(|end| end.as_ref().err()).collect();
    assert!(objections.is_empty(), "{} of {} cases, such as:\n{}", objections.len(), ends.len(), objections[0]);
    let recovered = ends.iter().filter(|end| **end == Ok(1)).count();
    assert!(recovered > ends.len() / 10 && ends.contains(&Ok(0)), "{recovered} of {}", ends.len());
}

#[test]
fn the_plain_case_takes_one_command() {
    let world = play(&make_case(Own::Running, &[Other::Gone; 2], Source::OwnData), |_, _| ()).unwrap();
    assert_eq!(world.count_commands(), 1, "{}", world.tell_story());
}

#[test]
fn an_etcd_that_exits_at_each_start_is_no_running_member() {
    let crash = |world: &World, _: &mut Operator| world.lock().hosts[1].crash_loop = Some(true);
    let world = play(&make_case(Own::Running, &[Other::Gone; 2], Source::OwnData), crash).unwrap();
    assert_eq!(world.count_commands(), 1, "{}", world.tell_story());
}

#[test]
fn of_two_recoveries_at_once_exactly_one_proceeds_at_the_first_try() {
    let others = [Other::Working, Other::Gone, Other::Gone, Other::Gone];
    for source in [Source::OwnData, Source::Snapshot] {
        for millis in (0..3000).step_by(37) {
            let case = Case { rival_delay: Some(Duration::from_millis(millis)), ..make_case(Own::Running, &others, source) };
            let world =
                play(&case, |_, operator| operator.give_up_newer_data()).unwrap_or_else(|objection| panic!("{objection}"));
            assert_eq!((world.count_recoveries(), world.count_commands()), (1, 2), "{}", world.tell_story());
        }
    }
}

#[test]
fn every_node_that_names_a_survivor_names_the_same_one() {
    for others in list_multisets(4, &Other::ALL) {
        let world = World::new(&make_case(Own::Running, &others, Source::OwnData).scene);
        let mut named = BTreeSet::new();
        for host in (0..=others.len()).filter(|host| world.is_usable(*host)) {
            named.extend(run_virtually(Operator::new(&world, host, Source::OwnData).find_named_survivor()));
        }
        assert!(named.len() <= 1, "{named:?} for {others:?}");
    }
}

#[test]
fn a_failure_or_a_kill_at_any_action_keeps_the_old_data_and_has_a_way_on() {
    for source in [Source::OwnData, Source::Snapshot] {
        let case = make_case(Own::Running, &[Other::Gone; 2], source);
        let actions = play(&case, |_, operator| operator.give_up_newer_data()).unwrap().count_actions();
        assert!(actions >= 8, "{actions}");
        for fault in
            (0..actions).flat_map(|action| [Fault::Fail(action), Fault::KillBefore(action), Fault::KillAfter(action)])
        {
            let prepare = |world: &World, operator: &mut Operator| {
                world.plan_fault(fault);
                operator.give_up_newer_data();
            };
            let world = play(&case, prepare).unwrap_or_else(|objection| panic!("{fault:?}: {objection}"));
            assert_eq!(world.count_recoveries(), 1, "{fault:?}: {}", world.tell_story());
        }
    }
}

/// Each of these guards once took "I know of nobody" or "it cannot be asked" for "no objection".
#[test]
fn the_judge_rejects_guards_that_take_unknown_for_yes() {
    let gone = Other::Gone;
    let at_once = Case {
        rival_delay: Some(Duration::ZERO),
        ..make_case(Own::Running, &[Other::Working, gone, gone, gone], Source::Snapshot)
    };
    for (case, objection) in [
        (make_case(Own::Gone, &[Other::Working; 2], Source::Snapshot), "two clusters"),
        (make_case(Own::Running, &[Other::RestartedAhead, gone, gone, gone], Source::OwnData), "lost the writes"),
        (make_case(Own::Running, &[Other::AheadWithLogin, gone, gone, gone], Source::OwnData), "lost the writes"),
        (at_once, "two clusters"),
    ] {
        let prepare = |world: &World, operator: &mut Operator| {
            world.blind_guards();
            if case.source == Source::Snapshot {
                operator.give_up_newer_data();
            }
        };
        let said = play(&case, prepare).err().unwrap_or_default();
        assert!(said.contains(objection), "{case:?}: {said:?}");
    }
}
