//! The cluster's history has each change of the voters once. Every other test judges that no entry claims too much.

use std::time::Duration;

use runner_core::cluster::history::{EntryKind, MemberRequest, MemberRole, RecentHistory};
use runner_core::cluster::{Cluster as _, Reason};
use runner_core::pipeline::Operation;
use runner_core::policy::Verdict;
use runner_core::policy::change::ChangeKind;
use runner_core::terms::Outcome;
use runner_core::workflow::RemovalCondition;
use runner_simulated::watch::watch_until_promotion;
use runner_simulated::world::{VERSIONS, World, closed, virtually};
use runner_simulated::{Fault, Faults, Incident, Moment, Op, When};
use tokio::time::sleep;

use crate::replace::replacing;
use crate::tier::read_sample_step;
use crate::watch::in_place_of_a_lost_one;
use crate::watch_continuity::want_voters;

const VERSION: &str = VERSIONS[3];

/// Worlds whose next run is a join, a replacement in each order, a removal, and a promotion in a lost voter's place.
const WORLDS: [fn() -> World; 5] = [
    || World::of(VERSION, 3, Faults::none()),
    || replacing(VERSION, 3, false, Faults::none()),
    || replacing(VERSION, 3, true, Faults::none()),
    || plan_removal(&World::of(VERSION, 4, Faults::none()), "removal", 4),
    || in_place_of_a_lost_one(VERSION, 3, 1),
];

fn plan_removal(world: &World, run: &str, voter: usize) -> World {
    let name = world.simulation.voter(voter);
    let member = world.simulation.members().members.into_iter().find(|member| member.name == name).unwrap();
    let mut world = world.beside(run);
    world.choose_removal(member, RemovalCondition::Always);
    world
}

/// Gives the history a first entry, as a stored policy does.
async fn begin_history(world: &World) {
    let before = world.simulation.read_stored_history();
    let mut after = before.clone();
    after.append(runner_core::cluster::history::HistoryEntry::of_command(
        EntryKind::Policy,
        "stored",
        &world.simulation.members(),
    ));
    let write = before.plan_write(&after).unwrap();
    world.cluster().write_history(&world.plan().endpoints[0], &write).await.unwrap().unwrap();
}

/// Makes a further run succeed, and asserts that no change of the voters is missing then.
async fn assert_complete(world: &World, context: &str) {
    world.heal();
    sleep(Duration::from_secs(60)).await;
    let ended = plan_removal(world, "next", 2).run(Operation::Join).await;
    assert_eq!(ended.outcome, Outcome::Removed, "{context}: {ended:?}\n{}", world.story());

    let voters = Vec::from_iter(world.simulation.voters_over_time().into_iter().flat_map(|(_, voters)| voters));
    let mut missing = world.simulation.judge_history().unwrap_or_else(|what| panic!("{context}: {what}"));
    missing.retain(|change| change.role != MemberRole::Learner && voters.contains(&change.id));
    assert_eq!(missing, [], "{context}: {}\n{}", show(world), world.story());
}

fn show(world: &World) -> String {
    let entries =
        world.simulation.read_stored_history().entries.into_values().filter(|it| it.operation != EntryKind::Policy);
    entries
        .map(|it| format!("{}, {}: {}\n", it.operation, it.outcome.as_deref().unwrap_or("-"), it.describe_change()))
        .collect()
}

/// Calls `disturb` with a new world for each call of its run. The standard tier takes a sample, and all calls around an entry.
fn try_each_call(disturb: impl AsyncFn(&World, u64, Op)) {
    for (number, make_world) in WORLDS.into_iter().enumerate() {
        let whole = make_world();
        virtually(begin_history(&whole));
        let before = whole.simulation.calls();
        virtually(whole.run(Operation::Join));
        for call in whole.simulation.trace().into_iter().filter(|call| call.number > before) {
            let is_near_entry = [Op::ReadHistory, Op::WriteHistory].iter().chain(Op::MUTATIONS).any(|op| *op == call.op);
            if is_near_entry || call.number.is_multiple_of(read_sample_step() as u64) {
                let world = make_world();
                virtually(begin_history(&world));
                virtually(async {
                    disturb(&world, call.number, call.op).await;
                    assert_complete(&world, &format!("world {number}, {call:?}")).await;
                });
            }
        }
    }
}

#[test]
fn a_run_that_is_killed_at_any_call_loses_no_change() {
    for next in [None, Some(Operation::Resume), Some(Operation::Rollback)] {
        try_each_call(async |world, call, _| {
            world.run_until_crash(Operation::Join, call, Moment::After).await;
            if let Some(next) = next.filter(|_| world.unfinished()) {
                world.run(next).await;
            }
        });
    }
}

/// A watcher trusts a finished run's removal, so a resumed run must not take over one that `--force-new-cluster` has made.
#[test]
fn a_resumed_replacement_has_the_removal_only_if_its_entry_had_announced_it() {
    for is_down in [false, true] {
        let mut announcements = Vec::new();
        for call in 1.. {
            let world = replacing(VERSION, 3, is_down, Faults::none());
            let removal = MemberRequest { id: world.leaving_member().unwrap().id, role: MemberRole::Absent };
            virtually(begin_history(&world));
            if virtually(world.run_until_crash(Operation::Join, world.simulation.calls() + call, Moment::After)).is_some() {
                break;
            }
            let list_entries = || world.simulation.read_stored_history().entries.into_values();
            let is_announced = list_entries().any(|entry| entry.requests.contains(&removal));
            let ended = virtually(async {
                sleep(Duration::from_secs(60)).await;
                if world.simulation.members().get(removal.id).is_some() {
                    world.cluster().remove(&world.plan().endpoints[0], removal.id).await.ok()?;
                }
                Some(world.run(Operation::Resume).await)
            });
            if ended.is_some_and(|ended| ended.outcome == Outcome::Joined) {
                let entry = list_entries().find(|entry| entry.list_changes().contains(&removal)).unwrap();
                let expected = if is_announced { EntryKind::Replace } else { EntryKind::Unrecorded };
                assert_eq!(entry.operation, expected, "down: {is_down}, call {call}: {}", show(&world));
                announcements.push(is_announced);
            }
        }
        assert!(announcements.contains(&true) && announcements.contains(&false), "down: {is_down}");
    }
}

#[test]
fn a_rollback_completes_the_entry_of_a_replacement_that_has_only_removed() {
    let whole = WORLDS[2]();
    virtually(whole.run(Operation::Join));
    let removal = whole.simulation.trace().into_iter().find(|call| call.op == Op::Remove).unwrap();

    let world = WORLDS[2]();
    virtually(world.run_until_crash(Operation::Join, removal.number, Moment::After));
    virtually(world.run(Operation::Rollback));
    let entries = Vec::from_iter(world.simulation.read_stored_history().entries.into_values());
    assert!(matches!(&entries[..], [it] if it.outcome.is_some() && it.list_changes().len() == 1), "{}", show(&world));
}

#[test]
fn a_removal_that_another_tool_overtakes_is_unrecorded() {
    let world = WORLDS[3]();
    virtually(begin_history(&world));
    let (id, writes) = (world.leaving_member().unwrap().id, world.simulation.count(Op::WriteHistory));
    let overtake = async {
        while world.simulation.count(Op::WriteHistory) == writes {
            sleep(Duration::from_millis(1)).await;
        }
        world.cluster().remove(&world.plan().endpoints[0], id).await.unwrap();
    };
    let (ended, ()) = virtually(async { tokio::join!(world.run(Operation::Join), overtake) });
    assert_eq!(ended.outcome, Outcome::Overtaken, "{}", world.story());
    insta::assert_snapshot!(show(&world), @"unrecorded, -: removed node-4");
}

#[test]
fn a_run_that_fails_at_any_call_loses_no_change() {
    try_each_call(async |world, call, op| {
        world.simulation.schedule(When::AnyCall(call as usize), Incident::Refuse(op, Reason::PermissionDenied));
        let ended = world.run(Operation::Join).await;
        let is_of_history = matches!(op, Op::ReadHistory | Op::WriteHistory);
        assert!(!is_of_history || ended.outcome.exit_status() == 0, "{ended:?}");
    });
}

#[test]
fn each_kind_of_run_has_one_entry() {
    let entries = WORLDS.map(|make_world| {
        let world = make_world();
        virtually(world.run(Operation::Join));
        show(&world)
    });
    insta::assert_snapshot!(entries.concat(), @r"
    join, joined: added the voter newcomer
    replace, joined: removed node-3, added the voter newcomer
    replace, joined: removed node-3, added the voter newcomer
    remove, removed: removed node-4
    join, standing-by: added the learner newcomer
    replace, joined: removed node-3, promoted newcomer
    ");
}

#[test]
fn a_join_makes_three_calls_and_its_entry_comes_before_the_proof() {
    let world = WORLDS[0]();
    virtually(world.run(Operation::Join));
    let mut calls =
        Vec::from_iter(world.simulation.trace().iter().map(|call| call.op).skip_while(|op| *op != Op::ReadHistory));
    calls.retain(|op| [Op::ReadHistory, Op::WriteHistory, Op::Propose, Op::Promote].contains(op));
    calls.dedup_by(|one, other| (*one, *other) == (Op::Propose, Op::Propose));
    assert_eq!(calls, [Op::ReadHistory, Op::WriteHistory, Op::Propose, Op::Promote, Op::WriteHistory]);
}

#[test]
fn a_lost_answer_gives_no_second_entry() {
    for fault in
        [Fault::AnswerLost, Fault::ConnectionLost, Fault::Fail(Reason::NoLeader), Fault::Delay(Duration::from_secs(3))]
    {
        for (op, nth) in [(Op::ReadHistory, 1), (Op::WriteHistory, 1), (Op::WriteHistory, 2)] {
            let world = World::of(VERSION, 3, Faults::none().at(op, nth, fault));
            virtually(world.run(Operation::Join));
            let outcomes = Vec::from_iter(world.simulation.read_stored_history().entries.into_values().map(|it| it.outcome));
            assert_eq!(outcomes, [Some(Outcome::Joined.to_string())], "{op:?} {nth} {fault:?}");
        }
    }
}

#[test]
fn an_undo_is_recorded_and_a_refusal_is_not() {
    let [refused, undone] = [WORLDS[0](), WORLDS[0]()];
    refused.verdicts().findings.lock().unwrap().push(closed());
    undone.verdicts().promotion.lock().unwrap().push(Verdict::Reject { reason: "no".to_owned() });
    for world in [&refused, &undone] {
        assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::PluginRefused);
    }
    assert_eq!(refused.simulation.count(Op::WriteHistory), 0);
    insta::assert_snapshot!(show(&undone), @"join, plugin-refused: undid the join of newcomer");
}

#[test]
fn two_watchers_notice_another_tools_removal_once_and_leave_a_slow_join_alone() {
    let mut world = World::of(VERSION, 4, Faults::none());
    world.plan_mut().limits.gate.stability = Duration::from_secs(40);
    let (simulation, endpoints) = (&world.simulation, &world.plan().endpoints);
    let watch =
        async |name| watch_until_promotion(&mut world.beside(name), want_voters(1), None, Duration::from_secs(900)).await;
    let work = async {
        let remove = async |voter| {
            sleep(Duration::from_secs(30)).await;
            let member = simulation.baseline().members.into_iter().find(|it| it.name == simulation.voter(voter)).unwrap();
            simulation.cluster().remove(&endpoints[0], member.id).await.unwrap();
            sleep(Duration::from_secs(300)).await;
        };
        remove(4).await;
        assert_eq!(world.run(Operation::Join).await.outcome, Outcome::Joined);
        remove(3).await;
    };
    let (first, second, ()) = virtually(async { tokio::join!(watch("first"), watch("second"), work) });
    let told = first.said.iter().chain(&second.said).filter(|line| line.starts_with("the members have changed")).count();
    let kinds = Vec::from_iter(simulation.read_stored_history().entries.values().map(|entry| entry.operation));
    assert_eq!((kinds, told), (vec![EntryKind::Unrecorded, EntryKind::Join, EntryKind::Unrecorded], 4), "{}", show(&world));
}

fn refuse_if(world: &World, rule: fn(&RecentHistory) -> bool) {
    *world.verdicts().history_rule.lock().unwrap() = Some(rule);
    world.verdicts().triggers.lock().unwrap().operations =
        Some(vec![ChangeKind::Join, ChangeKind::Replace, ChangeKind::Promote, ChangeKind::Remove]);
}

fn has_changed_voters(history: &RecentHistory) -> bool {
    history.as_ref().map_or(true, |entries| entries.iter().any(|entry| entry.has_changed_voters))
}

#[test]
fn no_entry_is_written_behind_one_that_the_rules_have_not_seen() {
    for (number, make_world) in WORLDS.into_iter().enumerate() {
        let world = make_world();
        refuse_if(&world, |history| history.iter().flatten().any(|entry| entry.operation == EntryKind::Policy));
        let (voters, reads) = (world.simulation.members().voters().count(), world.simulation.count(Op::ReadHistory));
        let store_policy = async {
            while world.simulation.count(Op::ReadHistory) == reads {
                sleep(Duration::from_millis(1)).await;
            }
            begin_history(&world).await;
        };
        let (ended, ()) = virtually(async { tokio::join!(world.run(Operation::Join), store_policy) });
        assert_eq!(
            (ended.outcome, world.simulation.members().voters().count()),
            (Outcome::PluginRefused, voters),
            "world {number}: {}",
            world.story()
        );
    }
}

#[test]
fn of_a_join_and_a_removal_that_overlap_one_passes() {
    for delay_ms in (0..10).chain((10..3000).step_by(97)) {
        let join = World::of(VERSION, 4, Faults::none());
        let removal = plan_removal(&join, "removal", 4);
        [&join, &removal].into_iter().for_each(|world| refuse_if(world, has_changed_voters));
        let remove = async {
            sleep(Duration::from_millis(delay_ms)).await;
            removal.run(Operation::Join).await
        };
        let (joined, removed) = virtually(async { tokio::join!(join.run(Operation::Join), remove) });
        let mut statuses = [joined.outcome, removed.outcome].map(Outcome::exit_status);
        statuses.sort_unstable();
        assert_eq!(statuses, [0, 11], "after {delay_ms} ms: {joined:?} {removed:?}");
    }
}

#[test]
fn another_tools_change_gets_its_time_from_the_first_run_that_it_refuses() {
    let world = World::of(VERSION, 4, Faults::none());
    refuse_if(&world, has_changed_voters);
    let gone = world.simulation.members().members.into_iter().find(|it| it.name == world.simulation.voter(4)).unwrap();
    virtually(async {
        begin_history(&world).await;
        world.cluster().remove(&world.plan().endpoints[0], gone.id).await.unwrap();
        for _ in 0..2 {
            assert_eq!(world.run(Operation::Join).await.outcome, Outcome::PluginRefused);
            world.forget_the_run();
        }
    });
    insta::assert_snapshot!(show(&world), @"unrecorded, -: removed node-4");
}

#[test]
fn a_history_that_cannot_be_read_or_written_is_not_empty() {
    for op in [Op::ReadHistory, Op::WriteHistory] {
        let world = World::of(VERSION, 3, Faults::none().at(op, 1, Fault::Fail(Reason::PermissionDenied)));
        refuse_if(&world, RecentHistory::is_err);
        assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::PluginRefused, "{op:?}");
    }
}
