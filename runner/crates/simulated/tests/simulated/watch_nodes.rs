//! `runner watch` with labels: who gets a vote, and who loses one, by what the Nodes say.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use runner_core::Problem;
use runner_core::cluster::{NodeMetadata, NodeSource};
use runner_core::event::EventKind;
use runner_core::terms::Outcome;
use runner_simulated::world::{NODE, VERSIONS, World, virtually};
use runner_simulated::{Incident, MutationKind, When};
use runner_watch::Wanted;
use tokio::time::Instant;

use crate::watch::{standing_by, wanted, watch_with};

/// What the API says about a Node.
#[derive(Clone, Copy, Debug)]
enum Says {
    Labels(&'static [&'static str]),
    NoNode,
    Nothing,
    /// The first for this many seconds from the first request for any Node, and then the second.
    Changes(&'static Says, u64, &'static Says),
}

struct Nodes {
    learner: Says,
    voters: Says,
    requests: AtomicUsize,
    began: OnceLock<Instant>,
}

#[async_trait]
impl NodeSource for Nodes {
    async fn node(&self, name: &str) -> Result<Option<NodeMetadata>, Problem> {
        self.requests.fetch_add(1, Ordering::Relaxed);
        let seconds = self.began.get_or_init(Instant::now).elapsed().as_secs();
        let mut says = if name == NODE { self.learner } else { self.voters };
        while let Says::Changes(first, at, then) = says {
            says = *if seconds < at { first } else { then };
        }
        match says {
            Says::Labels(keys) => {
                let labels = keys.iter().map(|key| ((*key).to_owned(), String::new())).collect();
                Ok(Some(NodeMetadata { labels, ..NodeMetadata::default() }))
            }
            Says::NoNode => Ok(None),
            Says::Nothing | Says::Changes(..) => Err(Problem::new("no answer")),
        }
    }
}

/// Watches for `label:vote`, except `label:hold`. Returns what was said, whether the learner was promoted, and the number of
/// requests for Nodes.
fn watch(world: &mut World, wanted: Wanted, learner: Says, voters: Says) -> (Vec<String>, bool, usize) {
    let wanted =
        Wanted { members: vec!["label:vote".parse().unwrap()], except: vec!["label:hold".parse().unwrap()], ..wanted };
    let nodes = Arc::new(Nodes { learner, voters, requests: AtomicUsize::new(0), began: OnceLock::new() });
    let (said, promoted) = virtually(watch_with(world, wanted, Duration::from_secs(600), Some(nodes.clone())));
    (said, promoted, nodes.requests.load(Ordering::Relaxed))
}

#[test]
fn a_learner_gets_a_vote_only_if_its_node_says_so() {
    for (learner, votes) in [
        (Says::Labels(&["vote"]), true),
        (Says::Labels(&[]), false),
        (Says::Labels(&["vote", "hold"]), false),
        (Says::NoNode, false),
        (Says::Nothing, false),
    ] {
        let (said, promoted, _) = watch(&mut standing_by(VERSIONS[3]), wanted(4), learner, Says::Nothing);
        assert_eq!((promoted, said.len()), (votes, usize::from(!votes)), "{learner:?}: {said:?}");
    }
}

#[test]
fn a_lost_voter_leaves_only_if_its_node_does_not_forbid_it() {
    for (voters, leaves) in
        [(Says::Labels(&[]), true), (Says::Labels(&["hold"]), false), (Says::NoNode, false), (Says::Nothing, false)]
    {
        let mut world = standing_by(VERSIONS[3]);
        world.simulation.incident(Incident::Crash(world.simulation.voter(3)));
        let (said, promoted, _) = watch(&mut world, wanted(3), Says::Labels(&["vote"]), voters);
        assert_eq!((promoted, world.simulation.removed().len()), (leaves, usize::from(leaves)), "{voters:?}: {said:?}");
        let told = said.iter().filter(|line| line.contains("a voter that is down, and is left alone")).count();
        assert_eq!(told, usize::from(!leaves), "{voters:?}: {said:?}");
    }
}

#[test]
fn a_standby_learner_costs_two_requests_a_minute_and_their_failure_is_told_early() {
    let (said, _, requests) = watch(&mut standing_by(VERSIONS[3]), wanted(3), Says::Nothing, Says::Nothing);
    assert_eq!(said, ["newcomer: left alone until its Node can be read: no answer"]);
    assert!((55..=65).contains(&requests), "{requests} in half an hour");
}

/// The gate takes a minute, and the Node changes meanwhile. A Node that cannot be read interrupts no run.
#[test]
fn the_nodes_are_read_again_right_before_the_members_change() {
    const VOTE: Says = Says::Labels(&["vote"]);
    for then in [&Says::Labels(&["vote", "hold"]), &Says::Nothing] {
        for (voters, of_learner, of_voters) in
            [(4, Says::Changes(&VOTE, 30, then), VOTE), (3, VOTE, Says::Changes(&VOTE, 645, then))]
        {
            let mut world = standing_by(VERSIONS[3]);
            world.plan_mut().limits.gate.stability = Duration::from_secs(60);
            if voters == 3 {
                world.simulation.incident(Incident::Crash(world.simulation.voter(3)));
            }
            let (said, promoted, _) = watch(&mut world, wanted(voters), of_learner, of_voters);
            assert!(!promoted && world.simulation.removed().is_empty(), "{voters}, {then:?}: {said:?}");
        }
    }
}

#[test]
fn a_voter_gets_its_whole_time_after_a_maintenance() {
    let mut world = standing_by(VERSIONS[3]);
    world.simulation.incident(Incident::Crash(world.simulation.voter(3)));
    // The label goes while the Node cannot be read.
    let held = Says::Changes(&Says::Labels(&["hold"]), 200, &Says::Changes(&Says::Nothing, 900, &Says::Labels(&[])));
    let began = world.simulation.elapsed();
    let (said, promoted, _) = watch(&mut world, wanted(3), Says::Labels(&["vote"]), held);
    let left = world.simulation.mutations().into_iter().find(|change| change.kind == MutationKind::Removed);
    assert!(promoted && left.is_some_and(|left| left.at - began > Duration::from_secs(900 + 590)), "{said:?}");
}

/// After a power cut the learner comes up, then the API server, and then the voter.
#[test]
fn a_learner_that_came_up_while_the_api_was_away_takes_nobodys_place_at_once() {
    let mut world = standing_by(VERSIONS[3]);
    let (simulation, voter) = (world.simulation.clone(), world.simulation.voter(3));
    let after = |seconds| When::After(simulation.elapsed() + Duration::from_secs(seconds));
    simulation.incident(Incident::Crash(voter.clone()));
    simulation.incident(Incident::CrashNewcomer);
    simulation.schedule(after(1200), Incident::RestartNewcomer);
    simulation.schedule(after(1380), Incident::Restart(voter));
    let returns = Says::Changes(&Says::Nothing, 1260, &Says::Labels(&["vote"]));
    let (said, promoted, _) = watch(&mut world, wanted(3), returns, returns);
    assert!(!promoted && said.iter().any(|text| text.contains("a learner that has just come up")), "{said:#?}");
}

#[test]
fn withdrawn_consent_interrupts_the_promotion_and_frees_the_lock() {
    let mut world = standing_by(VERSIONS[3]);
    world.plan_mut().limits.gate.stability = Duration::from_secs(3600);
    let held_later = Says::Changes(&Says::Labels(&["vote"]), 30, &Says::Labels(&["vote", "hold"]));

    let (said, promoted, _) = watch(&mut world, wanted(4), held_later, Says::Nothing);

    assert!(!promoted);
    assert_eq!(said[0], "interrupting the promotion: newcomer is left alone, as its Node has label:hold", "{said:?}");
    assert!(!said.iter().any(|line| line.contains("again in")), "{said:?}");
    let Some(EventKind::RunFinished { outcome, duration, .. }) = world.events().pop().map(|event| event.kind) else {
        panic!("the run has not ended");
    };
    assert!(outcome == Outcome::Interrupted && duration < Duration::from_secs(35), "{outcome:?} after {duration:?}");
    assert_eq!(world.simulation.lock_holder(), None);
}
