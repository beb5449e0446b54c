//! `runner watch` with labels: who gets a vote, and who loses one, by what the Nodes say.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use runner_core::Problem;
use runner_core::pipeline::{NodeMetadata, NodeSource, Wanted, Watcher};
use runner_simulated::Incident;
use runner_simulated::world::{NODE, VERSIONS, World, virtually};

use crate::watch::{standing_by, wanted, watch_with};

/// What the API says about a Node.
#[derive(Clone, Copy, Debug)]
enum Says {
    Labels(&'static [&'static str]),
    NoNode,
    Nothing,
}

struct Nodes {
    learner: Says,
    voters: Says,
    requests: AtomicUsize,
}

#[async_trait]
impl NodeSource for Nodes {
    async fn node(&self, name: &str) -> Result<Option<NodeMetadata>, Problem> {
        self.requests.fetch_add(1, Ordering::Relaxed);
        match if name == NODE { self.learner } else { self.voters } {
            Says::Labels(keys) => {
                let labels = keys.iter().map(|key| ((*key).to_owned(), String::new())).collect();
                Ok(Some(NodeMetadata { labels, ..NodeMetadata::default() }))
            }
            Says::NoNode => Ok(None),
            Says::Nothing => Err(Problem::new("no answer")),
        }
    }
}

/// Watches for `label:vote`, except `label:hold`. Returns what was said, whether the learner was promoted, and the number of
/// requests for Nodes.
fn watch(world: &mut World, wanted: Wanted, learner: Says, voters: Says) -> (Vec<String>, bool, usize) {
    let wanted =
        Wanted { members: vec!["label:vote".parse().unwrap()], except: vec!["label:hold".parse().unwrap()], ..wanted };
    let nodes = Arc::new(Nodes { learner, voters, requests: AtomicUsize::new(0) });
    let watcher = Watcher::new(wanted, world.simulation.endpoints()).with_nodes(Some(nodes.clone()));
    let (said, promoted) = virtually(watch_with(watcher, world, Duration::from_secs(600)));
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
