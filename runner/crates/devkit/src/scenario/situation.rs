//! Works out from a scenario's facts what a run would give its plugins: the cluster, the newcomer and the change.

use std::sync::Arc;
use std::time::Duration;

use super::change::ChangeFacts;
use super::cluster::{ClusterFacts, MemberFacts, MemberRole, RAFT_INDEX, find};
use super::facts::{LagFacts, SamplesFacts};
use super::file::Scenario;
use super::metrics::describe_metrics;
use super::shorthand::Time;
use runner_core::cluster::{Member, MemberId, MemberView, View};
use runner_core::policy::change::{Change, ChangeContext, ChangeKind, InitiatorKind, find_contradiction};
use runner_core::policy::{Newcomer, Sample};
use runner_host::{Question, Role};

/// How many samples a policy's scenario has by default. They are one second apart, and span a minute.
const DEFAULT_SAMPLE_COUNT: usize = 61;

/// The facts at the moment when a run asks the plugins of one role.
pub(crate) struct Situation {
    /// The cluster as these plugins see it.
    pub(crate) view: Arc<View>,
    pub(crate) change: Arc<Change>,
    pub(crate) context: Arc<ChangeContext>,
    newcomer: Newcomer,
    window: Vec<Sample>,
}

/// Facts that do not fit together.
#[derive(Debug)]
pub(crate) struct Mistake {
    /// The keys of the wrong value.
    pub(super) keys: &'static [&'static str],
    pub(super) what: String,
}

/// The scenario's cluster, while the members that a change needs are found in it or added to it.
struct Builder<'a> {
    scenario: &'a Scenario,
    change: ChangeFacts,
    /// Has every member in `members`, in the order of `view`.
    cluster: ClusterFacts,
    view: View,
    leaving: Option<Member>,
}

impl Situation {
    pub(crate) fn new(scenario: &Scenario, role: Role) -> Result<Self, Mistake> {
        let mut builder = Builder::new(scenario)?;
        let is_lost = builder.settle_leaving()?;
        let window = if role == Role::Promotion { builder.make_window()? } else { Vec::new() };
        let listed = builder.settle_joining(role, &window)?;
        let newcomer = builder.describe_newcomer(listed.and_then(|id| builder.view.get(id)));
        let change = builder.describe_change(listed, is_lost)?;
        let mut context =
            builder.change.describe_context(scenario.now).map_err(|what| Mistake { keys: &["change", "history"], what })?;
        let mut metrics = builder.change.metrics.clone();
        if listed.is_none() {
            // The health checks are asked before the newcomer is a member.
            metrics.values_mut().for_each(|members| _ = members.remove(&newcomer.name));
        }
        context.metrics =
            describe_metrics(&metrics, &builder.view).map_err(|what| Mistake { keys: &["change", "metrics"], what })?;

        // A member that is down, or a learner, leaves before its successor is added. A successor that runs already is
        // judged while the old member is still listed.
        let is_gone =
            builder.change.operation == ChangeKind::Replace && !(role == Role::Promotion && builder.is_promotion());
        let mut view = builder.view;
        if let Some(old) = builder.leaving.filter(|old| is_gone && (is_lost || old.learner)) {
            view.members.retain(|seen| seen.member.id != old.id);
            view.leader = view.leader.filter(|leader| *leader != old.id);
        }
        Ok(Self { view: Arc::new(view), change: Arc::new(change), context: Arc::new(context), newcomer, window })
    }

    pub(crate) fn to_health_check(&self) -> Question {
        Question::HealthCheck { view: Arc::clone(&self.view), newcomer: Arc::new(self.newcomer.clone()) }
    }

    /// Returns the question about the learner, or `None` if no learner joins.
    pub(crate) fn to_promotion(&self) -> Option<Question> {
        let candidate = self.change.joining.as_ref()?.id?;
        Some(Question::Promotion { view: Arc::clone(&self.view), candidate, window: self.window.as_slice().into() })
    }

    pub(super) fn has_samples(&self) -> bool {
        !self.window.is_empty()
    }
}

impl Mistake {
    /// Returns the mistake as a sentence that names its key.
    pub(super) fn describe(self) -> String {
        // The messages about the cluster and the samples have their keys in them.
        match self.keys {
            ["cluster" | "samples"] => self.what,
            keys => format!("{}: {}", keys.join("."), self.what),
        }
    }
}

impl<'a> Builder<'a> {
    fn new(scenario: &'a Scenario) -> Result<Self, Mistake> {
        let cluster = ClusterFacts { healthy: None, members: scenario.cluster.list_members(), ..scenario.cluster.clone() };
        let view = observe(&cluster, scenario)?;
        Ok(Self { scenario, change: scenario.change.clone().unwrap_or_default(), cluster, view, leaving: None })
    }

    /// Whether the scenario describes a run, and not only one plugin's question.
    fn is_run(&self) -> bool {
        self.scenario.change.is_some() || self.scenario.expect.decision.is_some()
    }

    /// Whether the member that joins runs as a learner before the run begins. A watcher starts no member.
    fn is_promotion(&self) -> bool {
        match self.change.operation {
            ChangeKind::Promote => true,
            ChangeKind::Replace => self.change.initiator == InitiatorKind::Watcher || self.scenario.candidate.is_some(),
            ChangeKind::Join | ChangeKind::Remove => false,
        }
    }

    /// Finds the member that leaves, and silences it if the change says that it is lost. Returns whether it is.
    fn settle_leaving(&mut self) -> Result<bool, Mistake> {
        let Some(named) = &self.change.leaving else { return Ok(false) };
        let position = self.view.members.iter().position(|seen| is_named(&seen.member, named));
        let position = position.ok_or_else(|| self.refuse_name(&["change", "leaving"], named))?;
        let seen = &self.view.members[position];
        let is_down = if seen.member.learner { seen.status.is_err() } else { !seen.healthy() };
        self.leaving = Some(seen.member.clone());

        let is_lost = self.change.leaving_is_lost.unwrap_or(is_down);
        if is_lost && !is_down {
            let facts = &mut self.cluster.members[position];
            facts.reachable = false;
            facts.problems.clear();
            self.view = observe(&self.cluster, self.scenario)?;
        }
        Ok(is_lost)
    }

    fn make_window(&self) -> Result<Vec<Sample>, Mistake> {
        let caught_up = LagFacts { lag: vec![0; DEFAULT_SAMPLE_COUNT], every: Time(Duration::from_secs(1)), growth: 10 };
        let default = self.scenario.expect.decision.map(|_| SamplesFacts::Short(caught_up));
        let Some(samples) = self.scenario.samples.as_ref().or(default.as_ref()) else { return Ok(Vec::new()) };
        let window = samples.window(self.scenario.now, self.view.leader, &|named| find(&self.view, named));
        // Only the time can be wrong with the default samples.
        let keys: &[&str] = if self.scenario.samples.is_some() { &["samples"] } else { &["now"] };
        window.map_err(|wrong| Mistake { keys, what: wrong.what })
    }

    /// Returns the id of the member that joins, if it is listed when this role is asked. Adds it if it must be.
    fn settle_joining(&mut self, role: Role, window: &[Sample]) -> Result<Option<MemberId>, Mistake> {
        if self.change.operation == ChangeKind::Remove {
            return Ok(None);
        }
        let Scenario { candidate, newcomer, expect, .. } = self.scenario;
        if let Some(named) = candidate.as_ref().filter(|_| self.is_run() || role == Role::Promotion) {
            let found = self.find_staying(|member| is_named(member, named));
            return found.map(Some).ok_or_else(|| self.refuse_name(&["candidate"], named));
        }
        if role != Role::Promotion && !self.is_promotion() {
            let urls = newcomer.newcomer().peer_urls;
            return Ok(self.find_staying(|member| member.has_peer_urls(&urls)));
        }

        // A policy's checks and promotion plugins judge the same member, whatever other learners there are.
        let takes_any = self.is_promotion() || expect.decision.is_none();
        let by_name = self.find_staying(|member| self.is_run() && member.learner && member.name == newcomer.name);
        let found = by_name.or_else(|| self.find_staying(|member| takes_any && member.learner));
        if found.is_some() || (role == Role::Notifier && !self.has_voters()) {
            return Ok(found);
        }
        self.add_learner(window.last().map_or(RAFT_INDEX, |sample| sample.applied_index))
    }

    fn add_learner(&mut self, applied_index: u64) -> Result<Option<MemberId>, Mistake> {
        let newcomer = &self.scenario.newcomer;
        let mut learner = MemberFacts {
            name: newcomer.name.clone(),
            role: MemberRole::Learner,
            raft_applied_index: Some(applied_index),
            ..MemberFacts::default()
        };
        if self.is_run() {
            learner.version = newcomer.newcomer().version.unwrap_or(learner.version);
            learner.peer_urls.clone_from(&newcomer.peer_urls);
            learner.client_urls.clone_from(&newcomer.client_urls);
        }
        self.cluster.members.push(learner);
        self.view = observe(&self.cluster, self.scenario)?;
        Ok(self.view.members.last().map(|seen| seen.member.id))
    }

    fn describe_newcomer(&self, listed: Option<&MemberView>) -> Newcomer {
        let given = &self.scenario.newcomer;
        if self.change.operation == ChangeKind::Remove {
            return Newcomer { name: String::new(), peer_urls: Vec::new(), client_urls: Vec::new(), version: None };
        }
        match listed.filter(|seen| self.is_run() && seen.member.started() && seen.member.name != given.name) {
            Some(MemberView { member, status, .. }) => Newcomer {
                name: member.name.clone(),
                peer_urls: member.peer_urls.clone(),
                client_urls: member.client_urls.clone(),
                version: status.as_ref().ok().map(|status| status.version.clone()),
            },
            None => given.newcomer(),
        }
    }

    /// Whether a run would take the departure of this member for a repair, or for the removal of a learner.
    fn is_urgent(&self, leaving: &Member, is_lost: bool) -> bool {
        if leaving.learner {
            return self.change.operation == ChangeKind::Remove;
        }
        let has_alarm = |seen: &MemberView| seen.status.iter().flat_map(|it| &it.errors).any(|it| it.contains("CORRUPT"));
        is_lost || self.view.is_corrupt(leaving.id) || self.view.get(leaving.id).is_some_and(has_alarm)
    }

    fn describe_change(&self, listed: Option<MemberId>, is_lost: bool) -> Result<Change, Mistake> {
        let members = self.view.members.iter().zip(&self.cluster.members);
        let mut change = Change {
            run: self.change.run.clone(),
            operation: self.change.operation,
            initiator: self.change.initiator,
            labels: self.change.labels.clone(),
            leaving_is_lost: is_lost,
            is_urgent: self.leaving.as_ref().is_some_and(|member| self.is_urgent(member, is_lost)),
            member_labels: members.map(|(seen, facts)| (seen.member.id.to_string(), facts.labels.clone())).collect(),
            override_reason: self.change.override_reason.clone(),
            ..Change::default()
        };

        let member = listed.and_then(|id| self.view.get(id)).map(|seen| &seen.member);
        let mut joining = member.map(|member| change.describe_member(member)).unwrap_or_default();
        if joining.name.is_empty() {
            joining.name.clone_from(&self.scenario.newcomer.name);
        }
        joining.labels.extend(self.scenario.newcomer.labels.clone());
        let joining = (change.operation != ChangeKind::Remove).then_some(joining);
        if let Some(what) = joining.as_ref().and_then(|it| find_contradiction(&change.labels, &it.name, &it.labels)) {
            return Err(Mistake { keys: &["change", "labels"], what: format!("{what}; a run is refused for that") });
        }
        // Without voters, the scenario is about a run that ended before it saw the cluster.
        let list = self.has_voters().then(|| self.view.list());
        change.set_participants(list.as_ref(), self.leaving.as_ref(), joining, self.change.standby);
        Ok(change)
    }

    fn has_voters(&self) -> bool {
        self.view.voters().next().is_some()
    }

    /// Returns the first such member besides the one that leaves. A successor may have its name and its address.
    fn find_staying(&self, is_wanted: impl Fn(&Member) -> bool) -> Option<MemberId> {
        let mut members = self.view.members.iter().map(|seen| &seen.member);
        members
            .find(|member| self.leaving.as_ref().is_none_or(|old| old.id != member.id) && is_wanted(member))
            .map(|it| it.id)
    }

    fn refuse_name(&self, keys: &'static [&'static str], named: &str) -> Mistake {
        if self.leaving.as_ref().is_some_and(|old| is_named(old, named)) {
            return Mistake { keys, what: format!("{named} is the member that leaves") };
        }
        let names: Vec<String> = self.view.members.iter().map(|seen| seen.member.label()).collect();
        Mistake { keys, what: format!("there is no member {named}; the cluster has {}", names.join(", ")) }
    }
}

fn observe(cluster: &ClusterFacts, scenario: &Scenario) -> Result<View, Mistake> {
    cluster.view(scenario.now).map_err(|what| Mistake { keys: &["cluster"], what })
}

fn is_named(member: &Member, named: &str) -> bool {
    member.name == named || member.id.to_string() == named
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::of_bytes;

    const ZONES: &str = "cluster:\n  members:\n  - {name: cp-1, labels: {zone: a}}\n  - {name: cp-2, labels: {zone: b}}\n  \
                         - {name: cp-3, labels: {zone: c}}\n";

    fn situate(facts: &str, role: Role) -> Situation {
        let text = format!("name: a\n{facts}\nexpect: {{decision: allowed}}\n");
        Situation::new(&of_bytes("s.yaml".as_ref(), text.as_bytes()).unwrap()[0], role).unwrap()
    }

    fn list_seen(situation: &Situation) -> Vec<&str> {
        situation.view.members.iter().map(|seen| seen.member.name.as_str()).collect()
    }

    fn list_voters_after(situation: &Situation) -> Vec<&str> {
        situation.change.voters_after.iter().map(|voter| voter.name.as_str()).collect()
    }

    #[test]
    fn the_member_that_joins_has_the_runs_labels_and_an_id_once_it_is_added() {
        let facts = format!("{ZONES}newcomer: {{name: cp-4, labels: {{rack: r}}}}\nchange: {{labels: {{zone: d}}}}");
        let checked = situate(&facts, Role::HealthCheck);
        let zones: Vec<&str> = checked.change.voters_after.iter().map(|voter| voter.labels["zone"].as_str()).collect();
        assert_eq!(zones, ["a", "b", "c", "d"]);
        assert_eq!(checked.change.joining.as_ref().unwrap().id, None);

        let promoted = situate(&facts, Role::Promotion);
        let id = promoted.change.joining.as_ref().unwrap().id.unwrap();
        assert_eq!(promoted.change.member_labels[&id.to_string()]["rack"], "r");
        assert_eq!(list_voters_after(&promoted), ["cp-1", "cp-2", "cp-3", "cp-4"]);
    }

    #[test]
    fn a_label_that_contradicts_the_node_is_a_mistake() {
        let text = "name: a\nnewcomer: {labels: {zone: a}}\nchange: {labels: {zone: eu-a}}\nexpect: {decision: allowed}\n";
        assert!(of_bytes("s.yaml".as_ref(), text.as_bytes()).unwrap_err().to_string().contains("contradicts the Node"));
    }

    #[test]
    fn a_replaced_member_is_seen_as_long_as_in_a_run() {
        for (more, checked, promoted) in [
            ("", vec!["cp-1", "cp-2", "cp-3"], vec!["cp-1", "cp-2", "cp-3", "newcomer"]),
            (", leavingIsLost: true", vec!["cp-2", "cp-3"], vec!["cp-2", "cp-3", "newcomer"]),
            (
                ", leavingIsLost: true, initiator: watcher",
                vec!["cp-2", "cp-3", "newcomer"],
                vec!["cp-1", "cp-2", "cp-3", "newcomer"],
            ),
        ] {
            let facts = format!("change: {{operation: replace, leaving: cp-1{more}}}");
            for (role, seen) in [(Role::HealthCheck, checked), (Role::Promotion, promoted)] {
                let situation = situate(&facts, role);
                assert_eq!(list_seen(&situation), seen, "{role}{more}");
                assert_eq!(list_voters_after(&situation), ["cp-2", "cp-3", "newcomer"], "{role}{more}");
                assert!(situation.view.leader_view().is_some_and(MemberView::healthy), "{role}{more}");
            }
        }
    }

    #[test]
    fn a_removal_has_no_newcomer_and_a_silent_member_is_lost() {
        let cluster = "cluster: {healthy: 3.5.16 x 2, members: [{name: cp-3, reachable: false}]}";
        let situation = situate(&format!("{cluster}\nchange: {{operation: remove, leaving: cp-3}}"), Role::HealthCheck);
        assert!(situation.change.leaving_is_lost && situation.change.joining.is_none());
        assert_eq!(situation.newcomer.name, "");
        assert_eq!((list_seen(&situation).len(), list_voters_after(&situation)), (3, vec!["cp-1", "cp-2"]));
    }

    #[test]
    fn a_standby_gets_no_vote_until_it_is_promoted() {
        assert_eq!(list_voters_after(&situate("change: {standby: true}", Role::HealthCheck)).len(), 3);
        let cluster = "cluster: {healthy: 3.5.16 x 1, members: [{name: spare, role: learner, version: 3.6.1}]}";
        assert_eq!(list_voters_after(&situate(cluster, Role::Promotion)), ["cp-1", "newcomer"]);
        let promoted = situate(&format!("{cluster}\nchange: {{operation: promote}}"), Role::HealthCheck);
        assert_eq!(list_voters_after(&promoted), ["cp-1", "spare"]);
        assert_eq!((promoted.newcomer.name.as_str(), promoted.newcomer.version.as_deref()), ("spare", Some("3.6.1")));
    }
}
