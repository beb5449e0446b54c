//! A wrapper of `Cluster` that was written for runner 0.1.0 forwards `read_requirement`, and knows no stored policies.

use std::collections::BTreeMap;
use std::sync::Arc;

use async_trait::async_trait;
use runner_core::cluster::{MemberId, MemberList, MemberMetrics, MemberStatus, Result};
use runner_core::compat::{Adapter, Cluster};
use runner_core::event::EventKind;
use runner_core::pipeline::Operation;
use runner_core::policy_keys::{PolicyKeys, StoredPolicy};
use runner_core::requirement::{PolicyId, Requirement};
use runner_core::terms::Outcome;
use runner_simulated::world::{World, virtually};
use runner_simulated::{Faults, SimulatedCluster};

struct Wrapper(Arc<SimulatedCluster>);

#[async_trait]
impl Cluster for Wrapper {
    async fn read_requirement(&self, endpoint: &str) -> Result<Option<Requirement>> {
        self.0.read_requirement(endpoint).await
    }

    async fn member_list(&self, endpoint: &str) -> Result<MemberList> {
        self.0.member_list(endpoint).await
    }

    async fn status(&self, endpoint: &str) -> Result<MemberStatus> {
        self.0.status(endpoint).await
    }

    async fn propose(&self, endpoint: &str) -> Result<()> {
        self.0.propose(endpoint).await
    }

    async fn add_learner(&self, endpoint: &str, peer_urls: &[String]) -> Result<MemberId> {
        self.0.add_learner(endpoint, peer_urls).await
    }

    async fn promote(&self, endpoint: &str, id: MemberId) -> Result<()> {
        self.0.promote(endpoint, id).await
    }

    async fn remove(&self, endpoint: &str, id: MemberId) -> Result<()> {
        self.0.remove(endpoint, id).await
    }

    async fn linearizable_read(&self, endpoint: &str) -> Result<()> {
        self.0.linearizable_read(endpoint).await
    }

    async fn peer_members(&self, peer_url: &str) -> Result<MemberList> {
        self.0.peer_members(peer_url).await
    }

    async fn metrics(&self, metrics_url: &str) -> Result<MemberMetrics> {
        self.0.metrics(metrics_url).await
    }
}

fn join_through_wrapper(keys: &PolicyKeys) -> Outcome {
    let mut world = World::of("3.6.16", 3, Faults::none());
    world.simulation.edit_policy_keys(|_| keys.clone());
    let cluster = world.simulation.cluster();
    world.over(Box::new(move |_| Arc::new(Adapter(Box::new(Wrapper(Arc::clone(&cluster)))))));
    let outcome = virtually(world.run(Operation::Join)).outcome;

    let is_about_policies = |kind: &EventKind| matches!(kind, EventKind::Finding { code, message, .. } if code == "not-checked" && message.contains("policy"));
    assert!(!world.events().iter().any(|event| is_about_policies(&event.kind)), "{}", world.story());
    outcome
}

fn with_requirement_key(keys: &PolicyKeys, value: Option<&str>) -> PolicyKeys {
    let mut keys = keys.clone();
    keys.values.remove(Requirement::KEY.as_bytes());
    keys.values.extend(value.map(|value| (Requirement::KEY.into(), value.into())));
    keys
}

#[test]
fn a_wrapper_from_the_first_release_refuses_exactly_while_a_policy_is_stored_or_unmet() {
    let id = PolicyId::new("prod".to_owned(), "sha256:1".to_owned());
    let none = PolicyKeys::default();
    let stored = none.with_stored(&StoredPolicy::new(id.clone(), String::new(), BTreeMap::new()), false).unwrap();
    let mut deleted_by_hand = stored.clone();
    deleted_by_hand.values.remove(PolicyKeys::name_key("prod").as_bytes());

    for (case, keys, expected) in [
        ("no policy", none.clone(), Outcome::Joined),
        ("stored", stored.clone(), Outcome::CheckRefused),
        ("stored, without the marker", with_requirement_key(&stored, None), Outcome::CheckRefused),
        ("deleted", stored.without_stored("prod").unwrap(), Outcome::Joined),
        ("deleted by hand", deleted_by_hand, Outcome::Joined),
        ("required", none.with_required(&[id], false, false).unwrap(), Outcome::CheckRefused),
        ("damaged", with_requirement_key(&none, Some("{")), Outcome::CheckRefused),
        ("of a later release", with_requirement_key(&none, Some(r#"{"version": 2}"#)), Outcome::CheckRefused),
    ] {
        assert_eq!(join_through_wrapper(&keys), expected, "{case}");
    }
}
