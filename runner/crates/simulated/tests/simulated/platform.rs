//! What the platform finds about its nodes, and the check for a worker.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use runner_core::Finding;
use runner_core::cluster::{Member, MemberId, View};
use runner_core::code::Code;
use runner_core::message::Message;
use runner_core::message::testing::Plain as _;
use runner_core::pipeline::{Operation, Replaced};
use runner_core::policy::Newcomer;
use runner_core::ports::{Platform, SuccessorNode};
use runner_core::terms::{Outcome, Severity};
use runner_simulated::world::{World, virtually};
use runner_simulated::{Faults, Incident};

const VERSION: &str = "3.6.16";

/// A platform that always reports the same finding, and counts its calls after a join.
struct Nodes {
    finding: Finding,
    joined: AtomicUsize,
}

#[async_trait]
impl Platform for Nodes {
    async fn check(&self, view: &View, _newcomer: &Newcomer) -> Vec<Finding> {
        assert!(!view.members.is_empty());
        tokio::time::sleep(Duration::from_secs(3)).await;
        vec![self.finding.clone()]
    }

    async fn joined(&self) -> Vec<Finding> {
        self.joined.fetch_add(1, Ordering::Relaxed);
        vec![self.finding.clone()]
    }

    async fn objection(&self) -> Option<Message> {
        None
    }

    async fn check_departure(&self, _view: &View, _leaving: &Member) -> Vec<Finding> {
        Vec::new()
    }

    fn successor(&self) -> Option<Arc<dyn SuccessorNode>> {
        None
    }
}

fn nodes(severity: Severity) -> Arc<Nodes> {
    let finding =
        Finding { severity, code: Code::NodeNotReady, message: "a node is ill".into(), remedy: None, member: None };
    Arc::new(Nodes { finding, joined: AtomicUsize::new(0) })
}

#[test]
fn what_the_platform_finds_counts_before_the_join_and_not_after_it() {
    let mut world = World::of(VERSION, 3, Faults::none());
    world.with_platform(nodes(Severity::Error));
    let conclusion = virtually(world.run(Operation::Join));
    assert_eq!(conclusion.outcome, Outcome::CheckRefused, "{conclusion:?}");
    assert!(conclusion.message.plain().contains("a node is ill") && world.simulation.mutations().is_empty());

    let mut world = World::of(VERSION, 3, Faults::none());
    let nodes = nodes(Severity::Warning);
    world.with_platform(nodes.clone());
    let conclusion = virtually(world.run(Operation::Join));
    assert_eq!((conclusion.outcome, nodes.joined.load(Ordering::Relaxed)), (Outcome::Joined, 1), "{conclusion:?}");
}

/// The node of a member that is down is not Ready. That is why it is replaced, and must not be in the way.
#[test]
fn the_node_of_a_replaced_member_may_be_ill() {
    let mut world = World::of(VERSION, 3, Faults::none());
    let name = world.simulation.voter(3);
    world.simulation.incident(Incident::Crash(name.clone()));
    let old = world.simulation.members().members.into_iter().find(|member| member.name == name).expect("it is there");
    let (old_id, other) = (old.id, world.simulation.members().members[0].id);
    world.join_mut().replaces = Some(Replaced { member: old, first: true });
    let about = |id: MemberId| {
        let mut nodes = Arc::into_inner(nodes(Severity::Error)).expect("nobody else has it");
        nodes.finding.member = Some(id.to_string());
        Arc::new(nodes)
    };
    world.with_platform(about(other));
    assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::CheckRefused);
    world.forget_the_run();
    world.with_platform(about(old_id));
    let conclusion = virtually(world.run(Operation::Join));
    assert_eq!(conclusion.outcome, Outcome::Joined, "{conclusion:?}");
    assert!(world.simulation.members().get(old_id).is_none());
}

#[test]
fn a_worker_may_join_where_everybody_is_well() {
    let world = World::of(VERSION, 3, Faults::none());
    let conclusion = virtually(world.check_for_worker());
    assert_eq!(
        (conclusion.outcome, conclusion.message.plain().as_str()),
        (Outcome::Accepted, "the cluster is healthy enough for a worker to join")
    );
    // With one of five voters silent, a member may still join; a worker waits.
    let world = World::of(VERSION, 5, Faults::none());
    world.simulation.incident(Incident::Crash(world.simulation.voter(5)));
    let conclusion = virtually(world.check_for_worker());
    assert_eq!(conclusion.outcome, Outcome::CheckRefused, "{conclusion:?}");
    assert!(conclusion.message.plain().contains("4 of 5 voters are healthy"), "{conclusion:?}");
    assert!(world.simulation.mutations().is_empty() && world.simulation.lock_holder().is_none());
}
