//! Describes a run's change to its plugins.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::timeout;

use super::findings::{self, Counts};
use super::plan::workflow::JoinRole;
use super::run::Run;
use super::{recent_history, repair};
use crate::cluster::{NodeSource, View};
use crate::code::Code;
use crate::policy::call_facts::CallFacts;
use crate::policy::change::{Change, Labels, Participant, find_contradiction};
use crate::terms::Outcome;
use crate::{Failure, Finding, Problem, message};

/// How long to wait for all Nodes. The API server is often away while etcd is unwell.
const LABELS_TIMEOUT: Duration = Duration::from_secs(5);

/// Describes the change as the plan has it, and reports an override. Sends no request.
pub(super) fn describe_plan(run: &mut Run) {
    if let Some(reason) = run.policy().input.override_reason.clone() {
        findings::warn(run, Code::EmergencyOverride, format!("the policy's verdicts are not obeyed: {reason}"));
    }
    update_facts(run, None);
}

/// Describes the change with these members. Reads the Nodes' labels the first time, and
/// when a name is new.
pub(super) async fn describe_change(run: &mut Run, view: &View) -> Result<(), Failure> {
    let is_judged = run.policy().asks_any(&run.change());
    let input = run.policy().input.clone();
    if let Some(nodes) = input.nodes.filter(|_| is_judged) {
        let leaving = run.workflow.leaving_member().map(|member| &member.name);
        let own_node = &input.own_node.unwrap_or_else(|| run.plan.name.clone());
        let names = view.members.iter().map(|seen| &seen.member.name).chain(leaving).chain([own_node]);
        let unread: BTreeSet<String> =
            names.filter(|name| !name.is_empty() && !run.checks.node_labels.contains_key(*name)).cloned().collect();

        let mut found: BTreeMap<String, Labels> = unread.iter().map(|name| (name.clone(), Labels::new())).collect();
        if let Err(problem) = run.unless_interrupted(read_labels(&*nodes, &mut found)).await? {
            let finding = Finding {
                remedy: problem.hints.into_iter().next(),
                ..Finding::info(
                    Code::LabelsUnknown,
                    message!("the plugins do not get the Nodes' labels: {}", problem.message),
                )
            };
            findings::tell_all(run, &[finding], &mut Counts::default());
        }
        run.checks.node_labels.extend(found);
        if let Some(of_node) =
            run.checks.node_labels.get(own_node).filter(|_| run.is_judged(view) && run.workflow.adds_member())
        {
            check_labels(&input.labels, own_node, of_node)?;
        }
    }
    recent_history::refresh(run, view).await?;
    read_metrics(run, view).await;
    // A repair does not wait for a metric's window.
    if run.policy().list_metrics().iter().any(|query| query.is_awaited) {
        repair::is_urgent(run, view).await;
    }
    update_facts(run, Some(view));
    Ok(())
}

/// Reads the notifiers' facts at the end of a run, which may have ended before any plugin was asked.
pub(super) async fn describe_end(run: &mut Run) {
    if !run.services.policy.wait_until_loaded(&run.change()).await.has_notifier {
        return;
    }
    match run.view.clone() {
        Some(view) if run.facts.history.is_some() => read_metrics(run, &view).await,
        _ => {
            let change = run.facts.change.clone();
            run.facts = CallFacts::read_for(change, run.policy(), &*run.services.cluster, &run.endpoints).await;
        }
    }
}

/// Reads the metrics that the plugins name, if the last reading is a second old.
pub(super) async fn read_metrics(run: &mut Run, view: &View) {
    run.facts.read_metrics(run.services.policy.summary(), &*run.services.cluster, view).await;
}

/// Fails if the operator has given a label another value than the Node of the member that joins has.
fn check_labels(given: &Labels, node: &str, of_node: &Labels) -> Result<(), Failure> {
    let Some(contradiction) = find_contradiction(given, node, of_node) else { return Ok(()) };
    Err(Failure::new(Outcome::CheckRefused, format!("the label {contradiction}"))
        .hint("omit that label; or, if the Node is wrong or is that of an earlier machine, correct or delete the Node"))
}

/// Fills in the labels of the Nodes of these names.
pub(crate) async fn read_labels(nodes: &dyn NodeSource, labels: &mut BTreeMap<String, Labels>) -> Result<(), Problem> {
    let read_all = async {
        for (name, labels) in labels {
            *labels = nodes.node(name).await?.unwrap_or_default().labels;
        }
        Ok(())
    };
    timeout(LABELS_TIMEOUT, read_all).await.unwrap_or_else(|_| Err(Problem::new("the Kubernetes API does not answer")))
}

/// Describes the change with these members, and reads no Node.
pub(super) fn update_facts(run: &mut Run, view: Option<&View>) {
    run.facts.change = Some(Arc::new(build_change(run, view)));
    run.facts.policies = run.policy().list_ids();
}

fn build_change(run: &Run, view: Option<&View>) -> Change {
    let input = run.policy().input.clone();
    let list = view.map(View::list);
    let leaving = run.workflow.leaving_member();
    let labels_of = |name: &str| run.checks.node_labels.get(name).cloned().unwrap_or_default();
    let members = list.iter().flat_map(|list| &list.members).chain(leaving);
    let mut change = Change {
        run: run.plan.run.clone(),
        operation: run.workflow.change_kind(),
        initiator: run.workflow.initiator_kind(),
        member_labels: members.map(|member| (member.id.to_string(), labels_of(&member.name))).collect(),
        is_urgent: repair::is_known_urgent(run),
        labels: input.labels,
        override_reason: input.override_reason,
        ..Change::default()
    };

    // A learner leaves first whether it runs or not.
    let is_silent = |id| view.and_then(|view| view.get(id)).is_none_or(|seen| seen.status.is_err());
    change.leaving_is_lost =
        leaving.is_some_and(|member| run.workflow.is_leaving_as_down() && (member.voter() || is_silent(member.id)));

    let joining = (run.workflow.adds_member() && !run.checks.is_for_worker).then(|| {
        // A successor may have the address of the member that it replaces.
        let listed = list.as_ref().and_then(|list| list.by_peer_urls(&run.plan.peer_urls)).map(|member| member.id);
        let id = listed.filter(|id| leaving.is_none_or(|old| old.id != *id));
        Participant { id, name: run.plan.name.clone(), labels: labels_of(input.own_node.as_ref().unwrap_or(&run.plan.name)) }
    });
    change.set_participants(list.as_ref(), leaving, joining, run.workflow.is_join_as(JoinRole::Standby));
    change
}
