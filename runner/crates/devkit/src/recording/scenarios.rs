//! Makes scenario files from a recording: what a real cluster looked like becomes a test.

use std::fmt::Write as _;

use serde_json::{Map, Value, json};

use super::change::{add_change, add_context};
use super::plain_words::Words;
use super::read::Recorded;
use runner_config::capabilities::HostRequest;
use runner_core::cluster::{AlarmKind, MemberView, View};
use runner_core::policy::{Newcomer, Sample, Verdict};
use runner_core::terms::FaultKind;
use runner_host::{Answered, Exchange, Question, Secrets};

/// Most scenarios that are written for one plugin. More would not be read.
const MOST: usize = 20;

/// The keys of a scenario's facts, in the order in which they are written.
const FACT_KEYS: [&str; 7] = ["role", "change", "cluster", "newcomer", "candidate", "samples", "events"];

/// The fields of events that have sentences.
const TEXT_KEYS: [&str; 6] = ["error", "hints", "message", "reason", "remedy", "summary"];

/// The only headers of a request that a scenario expects. Any other may hold a credential.
const KEPT_HEADERS: [&str; 3] = ["accept", "content-type", "runner-delay-ms"];

/// Returns a scenario file with at most 20 calls of one plugin. Of the calls that ended in a wait, only the first and
/// the last are included. Returns `None` if there is nothing to write.
pub fn scenarios<'a>(calls: impl IntoIterator<Item = &'a Recorded>) -> Option<String> {
    let calls: Vec<(usize, &Recorded)> = calls.into_iter().enumerate().collect();
    let waits = |call: &Recorded| matches!(call.result, Ok(Answered::Verdict(Verdict::Wait { .. })));
    let all_waits: Vec<usize> = calls.iter().filter(|(_, call)| waits(call)).map(|(n, _)| *n).collect();
    let (first, last) = (all_waits.first().copied(), all_waits.last().copied());
    let kept = calls.iter().filter(|(n, call)| !waits(call) || Some(*n) == first || Some(*n) == last);
    let written: Vec<String> = kept.take(MOST).filter_map(|(n, call)| scenario(n + 1, call)).collect();
    (!written.is_empty()).then(|| written.join("---\n"))
}

/// Returns the scenario of one call, or `None` if it cannot be written: whether a call takes too long depends on the
/// machine.
fn scenario(number: usize, call: &Recorded) -> Option<String> {
    let context = &*call.context;
    let mut parts: Vec<(&str, Value)> = Vec::new();
    parts.push(("name", format!("call {number}: {}", call.question.name()).into()));
    parts.push(("now", call.now.to_string().into()));
    let mut facts = match &call.question {
        Question::Settings => json!({}),
        Question::HealthCheck { view, newcomer } => {
            json!({ "role": "health-check", "cluster": cluster(view), "newcomer": planned(newcomer) })
        }
        Question::Promotion { view, candidate, window } => {
            let samples: Value = window.iter().map(sample).collect();
            json!({ "role": "promotion", "cluster": cluster(view), "candidate": candidate.to_string(), "samples": samples })
        }
        Question::Notifier { events } => {
            let events = events.iter().map(|event| serde_json::from_str::<Value>(&event.json).unwrap_or_default());
            json!({ "role": "notifier", "events": events.collect::<Value>() })
        }
    };
    if let Some(change) = &call.change {
        add_change(&mut facts, change);
        add_context(&mut facts["change"], context);
    }
    let secrets = Secrets::of(&call.plugin.settings, &call.asked);
    if secrets.is_incomplete() {
        return None;
    }
    let words = &mut choose_words(&mut facts);
    let mut settings = call.plugin.settings.clone();
    secrets.redact(&mut settings);
    words.replace(&mut settings);
    if settings.as_object().is_some_and(|settings| !settings.is_empty()) {
        parts.push(("settings", settings));
    }
    parts.extend(FACT_KEYS.into_iter().map(|key| (key, facts[key].take())).filter(|(_, value)| !value.is_null()));
    if !call.asked.is_empty() {
        parts.push(("hostCalls", call.asked.iter().map(|exchange| host_call(exchange, &secrets, words)).collect()));
        parts.push(("hostCallsInOrder", true.into()));
    }
    let mut expected = expect(call)?;
    secrets.redact(&mut expected);
    words.make_pattern(&mut expected);
    parts.push(("expect", expected));
    let mut text = String::new();
    for (key, value) in parts {
        let part: Map<String, Value> = [(key.to_owned(), value)].into_iter().collect();
        text += serde_saphyr::to_string(&part).ok()?.trim_end();
        let _ = writeln!(text);
    }
    Some(text)
}

fn cluster(view: &View) -> Value {
    json!({
        "id": format!("{:x}", view.cluster_id),
        "leader": view.leader.map_or("none".to_owned(), |id| id.to_string()),
        "observedAt": view.observed_at.to_string(),
        "members": view.members.iter().map(|member| self::member(view, member)).collect::<Value>(),
    })
}

fn member(view: &View, seen: &MemberView) -> Value {
    let member = &seen.member;
    let mut problems = seen.status.as_ref().map(|s| s.errors.clone()).unwrap_or_default();
    for alarm in view.alarms.iter().filter(|alarm| alarm.member == member.id) {
        let name = match alarm.kind {
            AlarmKind::Nospace => "NOSPACE",
            AlarmKind::Corrupt => "CORRUPT",
            AlarmKind::Unknown => continue,
        };
        if !problems.iter().any(|problem| problem.contains(name)) {
            problems.push(name.to_owned());
        }
    }
    let mut facts = json!({
        "name": member.name,
        "id": member.id.to_string(),
        "role": if member.learner { "learner" } else { "voter" },
        "peerUrls": member.peer_urls,
        "clientUrls": member.client_urls,
        "problems": problems,
    });
    match &seen.status {
        Err(_) => facts["reachable"] = false.into(),
        Ok(status) => {
            facts["seesLeader"] = status.leader.is_some().into();
            facts["version"] = status.version.clone().into();
            facts["dbSize"] = status.db_size.into();
            facts["dbSizeInUse"] = status.db_size_in_use.into();
            facts["raftIndex"] = status.raft_index.into();
            facts["raftAppliedIndex"] = status.raft_applied_index.into();
            facts["raftTerm"] = status.raft_term.into();
            facts["roundTrip"] = format!("{}us", status.round_trip.as_micros()).into();
        }
    }
    facts
}

fn planned(newcomer: &Newcomer) -> Value {
    json!({
        "name": newcomer.name,
        "peerUrls": newcomer.peer_urls,
        "clientUrls": newcomer.client_urls,
        "version": newcomer.version.as_deref().unwrap_or("unknown"),
    })
}

fn sample(sample: &Sample) -> Value {
    json!({
        "at": sample.at.to_string(),
        "leaderIndex": sample.leader_index,
        "appliedIndex": sample.applied_index,
        "leader": sample.leader.map_or("none".to_owned(), |id| id.to_string()),
        "term": sample.term,
        "reachable": sample.reachable,
    })
}

/// Returns the words that the facts bring along. The texts of events bring none, because they may quote a command line.
fn choose_words(facts: &mut Value) -> Words {
    let mut words = Words::default();
    let mut events = facts["events"].take();
    words.allow(facts);
    for (key, field) in events.as_array_mut().into_iter().flatten().filter_map(Value::as_object_mut).flatten() {
        match TEXT_KEYS.contains(&key.as_str()) {
            true => words.replace(field),
            false => words.allow(field),
        }
    }
    facts["events"] = events;
    words
}

fn host_call(exchange: &Exchange, secrets: &Secrets, words: &mut Words) -> Value {
    let mut ask = exchange.ask.clone();
    if let HostRequest::Http(request) = &mut ask {
        request.headers.retain(|header| KEPT_HEADERS.iter().any(|kept| header.name.eq_ignore_ascii_case(kept)));
    }
    let (key, mut answer) = match &exchange.answer {
        Ok(reply) => ("reply", json!(reply)),
        Err(refused) => ("refused", json!(refused)),
    };
    // The stand-in for a secret and the random bytes are runner's own.
    if !matches!(ask, HostRequest::Random { .. } | HostRequest::Secret { .. }) {
        secrets.redact(&mut answer);
        words.replace(&mut answer);
    }
    let mut ask = json!(ask);
    secrets.redact(&mut ask);
    words.make_pattern(&mut ask);
    json!({ "ask": ask, key: answer })
}

fn expect(call: &Recorded) -> Option<Value> {
    Some(match &call.result {
        Ok(Answered::Told) => json!({ "told": true }),
        Ok(Answered::Verdict(Verdict::Approve)) => json!({ "verdict": "approve" }),
        Ok(Answered::Verdict(Verdict::Wait { reason, retry_after: None })) => {
            json!({ "verdict": { "wait": { "reason": reason } } })
        }
        Ok(Answered::Verdict(Verdict::Wait { reason, retry_after: Some(after) })) => {
            json!({ "verdict": { "wait": { "reason": reason, "retryAfterMs": after.as_millis() as u64 } } })
        }
        Ok(Answered::Verdict(Verdict::Reject { reason })) => json!({ "verdict": { "reject": reason } }),
        Ok(Answered::Problems(problems)) => json!({ "problems": problems }),
        Ok(Answered::Findings(found)) => {
            let finding = |f: &runner_core::PluginFinding| {
                let mut value = serde_json::to_value(f).unwrap_or_default();
                if let Value::Object(fields) = &mut value {
                    fields.retain(|_, field| !field.is_null());
                }
                value
            };
            json!({ "findings": found.iter().map(finding).collect::<Value>() })
        }
        Err(fault) => match fault.kind {
            FaultKind::Error => json!({ "error": fault.message }),
            FaultKind::Timeout | FaultKind::Cpu => return None,
            kind => json!({ "fault": kind }),
        },
    })
}
