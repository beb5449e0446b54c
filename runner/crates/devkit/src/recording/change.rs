//! Writes a recorded change as the facts of a scenario, from which the same change follows again.

use serde_json::{Value, json};

use runner_core::cluster::MemberId;
use runner_core::policy::change::{Change, ChangeContext, ChangeKind, Labels, Participant};

/// Adds the change to a scenario's facts, and the members and labels that it refers to.
pub(super) fn add_change(facts: &mut Value, change: &Change) {
    if facts["cluster"].is_null() {
        facts["cluster"] = json!({ "members": list_members(change) });
    }
    if let Some(joining) = &change.joining {
        facts["newcomer"]["name"] = joining.name.as_str().into();
        set_labels(&mut facts["newcomer"], Some(&joining.labels));
    } else {
        facts["newcomer"] = Value::Null;
    }

    let mut members = facts["cluster"]["members"].as_array().cloned().unwrap_or_default();
    let mut described = json!({ "operation": change.operation, "initiator": change.initiator, "run": change.run });
    set_labels(&mut described, Some(&change.labels));
    if let Some(leaving) = &change.leaving {
        let id = json!(leaving.id);
        if !members.iter().any(|member| member["id"] == id) {
            // The plugin saw the cluster without it: it is down or a learner, and leaves before its successor is added.
            members.push(describe_member(leaving, change.leaving_is_lost));
            facts["candidate"] = Value::Null;
        }
        let namesakes = members.iter().filter(|member| member["name"] == leaving.name.as_str()).count();
        described["leaving"] = if namesakes == 1 && !leaving.name.is_empty() { leaving.name.as_str().into() } else { id };
        described["leavingIsLost"] = change.leaving_is_lost.into();
    }
    if let Some(reason) = &change.override_reason {
        described["overrideReason"] = reason.as_str().into();
    }
    if is_standby(change) {
        described["standby"] = true.into();
    }
    for member in &mut members {
        let labels = member["id"].as_str().and_then(|id| change.member_labels.get(id));
        set_labels(member, labels);
    }
    facts["cluster"]["members"] = members.into();
    facts["change"] = described;
}

/// Adds the author, the history and the metrics to a scenario's change. The recording of an earlier release has none of them.
pub(super) fn add_context(change: &mut Value, context: &ChangeContext) {
    let Some(author) = &context.author else { return };
    change["author"] = json!(author);
    change["policies"] = json!(context.policies);
    match &context.history {
        Ok(entries) => change["history"] = entries.iter().map(|entry| drop_nulls(json!(entry))).collect(),
        Err(why) => change["historyError"] = why.as_str().into(),
    }
    for (name, members) in &context.metrics {
        for (id, measured) in members {
            change["metrics"][name][id.to_string()] =
                measured.as_ref().map_or_else(|why| json!({ "error": why }), |it| json!(it));
        }
    }
}

fn drop_nulls(mut object: Value) -> Value {
    object.as_object_mut().into_iter().for_each(|fields| fields.retain(|_, value| !value.is_null()));
    object
}

/// Returns the members that a change names. A notifier gets no other facts of the cluster.
fn list_members(change: &Change) -> Vec<Value> {
    let staying = change.voters_after.iter().filter(|voter| Some(*voter) != change.joining.as_ref());
    let mut members: Vec<Value> = staying.map(|voter| describe_member(voter, true)).collect();
    // A cluster without voters stands for one that the run has not seen.
    members.extend(change.leaving.iter().map(|leaving| describe_member(leaving, !change.voters_after.is_empty())));
    members.extend(change.joining.iter().filter(|joining| joining.id.is_some()).map(|it| describe_member(it, false)));
    for (id, _) in change.member_labels.iter().filter(|(_, labels)| !labels.is_empty()) {
        if !members.iter().any(|member| member["id"] == id.as_str()) {
            let learner = Participant { id: id.parse::<MemberId>().ok(), ..Participant::default() };
            members.push(describe_member(&learner, false));
        }
    }
    members
}

fn describe_member(member: &Participant, is_voter: bool) -> Value {
    json!({ "name": member.name, "id": member.id, "role": if is_voter { "voter" } else { "learner" } })
}

fn is_standby(change: &Change) -> bool {
    matches!(change.operation, ChangeKind::Join | ChangeKind::Replace)
        && !change.voters_after.is_empty()
        && change.joining.as_ref().is_some_and(|joining| !change.voters_after.contains(joining))
}

fn set_labels(facts: &mut Value, labels: Option<&Labels>) {
    if let Some(labels) = labels.filter(|labels| !labels.is_empty()) {
        facts["labels"] = json!(labels);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use crate::recording::{Limited, Recorded, RecordedPlugin, scenarios};
    use crate::scenario::of_bytes;
    use crate::scenario::situation::Situation;
    use runner_host::{Answered, Limits, Question, Role};

    const FACTS: &str = "cluster:\n  members:\n  - {name: cp-1, labels: {zone: 'no'}}\n  - {name: cp-2, labels: {zone: '2'}}\n  \
                         - {name: cp-3, id: '12345'}\n  - {name: spare, role: learner, labels: {zone: s}}\n";

    fn situate(text: &str, role: Role) -> Situation {
        let scenarios = of_bytes("s.yaml".as_ref(), text.as_bytes()).unwrap_or_else(|error| panic!("{error}\n{text}"));
        Situation::new(&scenarios[0], role).unwrap()
    }

    fn record(situation: &Situation, role: Role) -> Recorded {
        let plugin = RecordedPlugin {
            name: "p".to_owned(),
            path: "p.wasm".into(),
            digest: String::new(),
            contract: None,
            settings: serde_json::Value::Null,
            grants: runner_config::grants::Grants::default(),
            limits: Limited::of(&Limits::default()),
        };
        let question = match role {
            Role::HealthCheck => situation.to_health_check(),
            Role::Promotion => situation.to_promotion().unwrap(),
            Role::Notifier => Question::Notifier { events: Arc::new([]) },
        };
        Recorded {
            plugin: Arc::new(plugin),
            question,
            now: situation.view.observed_at,
            change: Some(Arc::clone(&situation.change)),
            context: Arc::clone(&situation.context),
            asked: Vec::new(),
            wasi_clock: Vec::new(),
            result: Ok(Answered::Told),
        }
    }

    #[test]
    fn an_exported_scenario_has_the_change_and_the_members_of_its_call() {
        for facts in [
            "newcomer: {name: cp-4, labels: {zone: d}}\nchange: {run: r, labels: {ticket: '1'}, overrideReason: fire}",
            "change: {standby: true}",
            "change: {author: {user: '0', sudoUser: ops}, history: [{operation: unrecorded, ago: 2h}, {ago: 1m, labels: {a: 'no'}}]}",
            "change: {historyError: permission denied, policies: [{name: p, digest: 'sha256:1'}]}",
            "change: {metrics: {fsync: {cp-1: {value: 3, rate: 0.5, quantile: 0.004}, cp-2: {error: no answer}}}}",
            "change: {operation: promote}",
            "change: {operation: remove, leaving: cp-2}",
            "change: {operation: remove, leaving: cp-2, leavingIsLost: true, initiator: watcher}",
            "change: {operation: replace, leaving: cp-2}",
            "change: {operation: replace, leaving: spare}",
            "newcomer: {name: cp-3}\nchange: {operation: replace, leaving: cp-3, leavingIsLost: true}",
            "candidate: spare\nchange: {operation: replace, leaving: cp-1, leavingIsLost: true}",
            "change: {operation: replace, leaving: cp-1, leavingIsLost: true, initiator: watcher}",
        ] {
            let has_promotion = !facts.contains("remove") && !facts.contains("standby");
            for role in Role::ALL.into_iter().filter(|role| has_promotion || *role != Role::Promotion) {
                let before = situate(&format!("name: a\n{FACTS}{facts}\nexpect: {{decision: allowed}}\n"), role);
                let text = scenarios([&record(&before, role)]).unwrap();
                let after = situate(&text, role);
                assert_eq!((&after.change, &after.context), (&before.change, &before.context), "{text}");
                assert!(role == Role::Notifier || after.view.list() == before.view.list(), "{text}");
            }
        }
    }
}
