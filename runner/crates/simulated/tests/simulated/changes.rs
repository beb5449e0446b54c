//! What plugins learn about a change, and which changes they judge.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use async_trait::async_trait;
use runner_core::Problem;
use runner_core::cluster::{NodeMetadata, NodeSource};
use runner_core::event::EventKind;
use runner_core::message::testing::Plain as _;
use runner_core::pipeline::Operation;
use runner_core::policy::Verdict;
use runner_core::policy::change::{Change, ChangeKind, InitiatorKind, Labels};
use runner_core::terms::Outcome;
use runner_core::workflow::{JoinRole, RemovalCondition};
use runner_simulated::watch::watch_until_promotion;
use runner_simulated::world::{NODE, VERSIONS, World, closed, virtually};
use runner_simulated::{Faults, Incident};
use runner_watch::WatchSettings;

use crate::replace::replacing;
use crate::watch::{standing_by, wanted};

/// Every Node's zone is its name, and every Node is in the same rack.
struct Nodes;

/// An API server that never answers.
struct SilentNodes;

#[async_trait]
impl NodeSource for Nodes {
    async fn node(&self, name: &str) -> Result<Option<NodeMetadata>, Problem> {
        Ok(Some(NodeMetadata { labels: make_labels(&[("zone", name), ("rack", "1")]), ..NodeMetadata::default() }))
    }
}

#[async_trait]
impl NodeSource for SilentNodes {
    async fn node(&self, _: &str) -> Result<Option<NodeMetadata>, Problem> {
        std::future::pending().await
    }
}

fn make_labels(pairs: &[(&str, &str)]) -> Labels {
    pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
}

fn run_and_read_change(world: &World, expected: Outcome) -> Change {
    assert_eq!(virtually(world.run(Operation::Join)).outcome, expected, "{}", world.story());
    world.verdicts().change.lock().unwrap().clone()
}

fn list_voters_after(change: &Change) -> Vec<&str> {
    let mut names: Vec<&str> = change.voters_after.iter().map(|voter| voter.name.as_str()).collect();
    names.sort_unstable();
    names
}

pub(crate) fn has_finding(world: &World, wanted: &str) -> bool {
    world.events().iter().any(|event| matches!(&event.kind, EventKind::Finding { code, .. } if code == wanted))
}

fn plan_removal_of_last_voter() -> World {
    let mut world = World::of(VERSIONS[3], 3, Faults::none());
    let name = world.simulation.voter(3);
    let member = world.simulation.baseline().members.into_iter().find(|member| member.name == name).unwrap();
    world.choose_removal(member, RemovalCondition::Always);
    world.verdicts().findings.lock().unwrap().push(closed());
    world
}

#[test]
fn replacement_names_who_leaves_and_the_voters_afterwards_with_their_labels() {
    for is_down in [false, true] {
        let world = replacing(VERSIONS[1], 3, is_down, Faults::none());
        let mut input = world.verdicts().input.lock().unwrap();
        input.nodes = Some(Arc::new(Nodes));
        input.labels = make_labels(&[("ticket", "given"), ("rack", "1")]);
        drop(input);

        let change = run_and_read_change(&world, Outcome::Joined);

        assert_eq!((change.operation, change.initiator), (ChangeKind::Replace, InitiatorKind::Operator));
        assert_eq!((change.run.as_str(), change.leaving_is_lost), ("run-1", is_down));
        assert_eq!(list_voters_after(&change), [NODE, "node-1", "node-2"]);
        assert_eq!(change.leaving.unwrap().labels["zone"], "node-3");
        let joining = change.joining.unwrap();
        assert_eq!(joining.labels, make_labels(&[("ticket", "given"), ("zone", NODE), ("rack", "1")]));
        assert_eq!(change.member_labels[&joining.id.unwrap().to_string()], joining.labels);
    }
}

#[test]
fn label_that_contradicts_the_node_is_refused() {
    let world = World::of(VERSIONS[3], 3, Faults::none());
    let mut input = world.verdicts().input.lock().unwrap();
    input.nodes = Some(Arc::new(Nodes));
    input.labels = make_labels(&[("rack", "2")]);
    drop(input);

    let conclusion = virtually(world.run(Operation::Join));

    assert_eq!(conclusion.outcome, Outcome::CheckRefused);
    assert!(
        conclusion.message.plain().starts_with("the label rack=2 contradicts the Node newcomer, which has rack=1"),
        "{conclusion:?}"
    );
    assert!(world.simulation.at_baseline());
}

#[test]
fn standby_is_not_among_the_voters_afterwards() {
    let mut world = World::of(VERSIONS[3], 3, Faults::none());
    world.join_mut().role = JoinRole::Standby;

    let change = run_and_read_change(&world, Outcome::StandingBy);

    assert_eq!(change.operation, ChangeKind::Join);
    assert_eq!(list_voters_after(&change), ["node-1", "node-2", "node-3"]);
}

#[test]
fn watcher_that_replaces_a_lost_voter_says_so() {
    let mut world = standing_by(VERSIONS[3]);
    world.simulation.incident(Incident::Crash(world.simulation.voter(3)));
    let settings = WatchSettings { wanted: wanted(3), remove_unstarted: None, replace_lost: Some(Duration::from_secs(600)) };

    let log = virtually(watch_until_promotion(&mut world, settings, None, Duration::from_secs(1800)));

    assert!(log.has_promoted(), "{log:#?}");
    let change = world.verdicts().change.lock().unwrap().clone();
    assert_eq!((change.operation, change.initiator), (ChangeKind::Replace, InitiatorKind::Watcher));
    assert!(change.leaving_is_lost);
    assert_eq!(list_voters_after(&change), [NODE, "node-1", "node-2"]);
}

#[test]
fn removal_is_judged_only_on_request() {
    run_and_read_change(&plan_removal_of_last_voter(), Outcome::Removed);

    let world = plan_removal_of_last_voter();
    world.verdicts().triggers.lock().unwrap().operations = Some(vec![ChangeKind::Remove]);
    let change = run_and_read_change(&world, Outcome::PluginRefused);

    assert!(world.simulation.at_baseline());
    assert_eq!((change.operation, &change.joining, change.leaving_is_lost), (ChangeKind::Remove, &None, false));
    assert_eq!(list_voters_after(&change), ["node-1", "node-2"]);
}

#[test]
fn silent_api_server_only_costs_the_labels() {
    let world = World::of(VERSIONS[3], 3, Faults::none());
    world.verdicts().input.lock().unwrap().nodes = Some(Arc::new(SilentNodes));

    let change = run_and_read_change(&world, Outcome::Joined);

    assert!(has_finding(&world, "labels-unknown") && change.voters_after.iter().all(|voter| voter.labels.is_empty()));
}

#[test]
fn plugin_is_not_asked_before_it_is_due_and_not_after_the_time_is_over() {
    for (retry_seconds, questions) in [(60, 10), (3600, 1)] {
        let mut world = World::of(VERSIONS[3], 3, Faults::none());
        world.plan_mut().limits.timeouts.approval = Duration::from_secs(570);
        let wait =
            Verdict::Wait { reason: "the ticket is open".to_owned(), retry_after: Some(Duration::from_secs(retry_seconds)) };
        world.verdicts().promotion.lock().unwrap().extend(std::iter::repeat_n(wait, 20));

        let conclusion = virtually(world.run(Operation::Join));

        assert_eq!(conclusion.outcome, Outcome::TimedOut);
        assert!(conclusion.problem.message.plain().contains("the ticket is open"), "{conclusion:?}");
        assert_eq!(world.verdicts().asked.load(Ordering::Relaxed), questions);
        assert!(world.simulation.elapsed() < Duration::from_secs(900));
    }
}
