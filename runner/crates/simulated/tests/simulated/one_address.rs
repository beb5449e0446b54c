//! One address stands in front of all members, and each call to it reaches another one.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use runner_core::cluster::{Cluster, MemberId, Result};
use runner_core::pipeline::Operation;
use runner_core::terms::Outcome;
use runner_simulated::Faults;
use runner_simulated::overlay::{Overlaid, Overlay};
use runner_simulated::world::{World, virtually};

const ADDRESS: &str = "https://etcd.example.com:2379";

/// A balancer that knows all members, the joining one too.
struct Balancer {
    cluster: Arc<dyn Cluster>,
    members: Vec<String>,
    calls: AtomicUsize,
    /// The calls at the address that must reach a certain member.
    misled: Arc<Mutex<Vec<&'static str>>>,
}

impl Balancer {
    /// Returns the endpoint that a question is answered at.
    fn any(&self, endpoint: &str) -> String {
        match endpoint {
            ADDRESS => self.members[self.calls.fetch_add(1, Ordering::Relaxed) % self.members.len()].clone(),
            own => own.to_owned(),
        }
    }

    /// Does the same for a call that must reach a certain member, and notes it.
    fn one(&self, call: &'static str, endpoint: &str) -> String {
        if endpoint == ADDRESS {
            self.misled.lock().unwrap().push(call);
        }
        self.any(endpoint)
    }
}

#[async_trait]
impl Overlay for Balancer {
    fn inner(&self) -> &dyn Cluster {
        &*self.cluster
    }

    fn route(&self, endpoint: &str) -> String {
        self.any(endpoint)
    }

    async fn propose(&self, endpoint: &str) -> Result<()> {
        self.cluster.propose(&self.one("propose", endpoint)).await
    }

    async fn add_learner(&self, endpoint: &str, peer_urls: &[String]) -> Result<MemberId> {
        self.cluster.add_learner(&self.one("add", endpoint), peer_urls).await
    }

    async fn promote(&self, endpoint: &str, id: MemberId) -> Result<()> {
        self.cluster.promote(&self.one("promote", endpoint), id).await
    }

    async fn remove(&self, endpoint: &str, id: MemberId) -> Result<()> {
        self.cluster.remove(&self.one("remove", endpoint), id).await
    }

    async fn linearizable_read(&self, endpoint: &str) -> Result<()> {
        self.cluster.linearizable_read(&self.one("read", endpoint)).await
    }
}

#[test]
fn the_address_is_asked_only_who_is_there() {
    for first in 0..4 {
        let mut world = World::of("3.6.16", 3, Faults::none());
        let mut members = world.simulation.endpoints();
        members.extend(world.plan_mut().client_urls.clone());
        world.plan_mut().endpoints = vec![ADDRESS.to_owned()];
        let misled = Arc::<Mutex<Vec<_>>>::default();
        let noted = Arc::clone(&misled);
        world.over(Box::new(move |cluster| {
            let (members, misled) = (members.clone(), Arc::clone(&noted));
            Arc::new(Overlaid(Balancer { cluster, members, calls: AtomicUsize::new(first), misled }))
        }));
        let end = virtually(world.run(Operation::Join));
        assert_eq!(end.outcome, Outcome::Joined, "{first}: {end:?}\n{}", world.story());
        assert_eq!(*misled.lock().unwrap(), Vec::<&str>::new(), "{first}");
    }
}
