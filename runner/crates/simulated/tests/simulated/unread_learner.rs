//! This node cannot read the member list at the learner's peer port.

use std::sync::Arc;

use async_trait::async_trait;
use runner_core::cluster::{Cluster, ClusterError, MemberList, Reason, Result};
use runner_core::event::EventKind;
use runner_core::pipeline::Operation;
use runner_core::terms::Outcome;
use runner_simulated::Faults;
use runner_simulated::overlay::{Overlaid, Overlay};
use runner_simulated::world::{NODE, World, virtually};

struct ClosedPort {
    cluster: Arc<dyn Cluster>,
    peer_url: String,
}

#[async_trait]
impl Overlay for ClosedPort {
    fn inner(&self) -> &dyn Cluster {
        &*self.cluster
    }

    async fn peer_members(&self, peer_url: &str) -> Result<MemberList> {
        if peer_url == self.peer_url {
            return Err(ClusterError::new(Reason::Unreachable, "connection refused", peer_url));
        }
        self.cluster.peer_members(peer_url).await
    }
}

#[test]
fn the_join_warns_once_that_the_list_was_not_checked() {
    for is_closed in [false, true] {
        let mut world = World::of("3.6.16", 3, Faults::none());
        let peer_url = if is_closed { world.simulation.peer_url(NODE) } else { String::new() };
        world.over(Box::new(move |cluster| Arc::new(Overlaid(ClosedPort { cluster, peer_url: peer_url.clone() }))));

        assert_eq!(virtually(world.run(Operation::Join)).outcome, Outcome::Joined);
        let is_warning = |kind: &EventKind| matches!(kind, EventKind::Finding { code, .. } if code == "not-checked");
        assert_eq!(world.events().iter().filter(|event| is_warning(&event.kind)).count(), usize::from(is_closed));
    }
}
