//! The SDK's typed events against the events that runner sends.

use std::time::Duration;

use runner_plugin::events::Details;
use serde_json::Value;

use super::*;
use crate::cluster::Reason;
use crate::cluster::oracle::{Prediction, Tolerance};

/// One event of every kind, with every field set.
fn every_kind() -> Vec<EventKind> {
    let text = || "text".to_owned();
    let time = Duration::from_millis(1500);
    let tolerance = Tolerance { now: Some(1), after: Some(1), newcomer_dead: None };
    vec![
        EventKind::RunStarted { run: text(), operation: RunKind::Join, member: text() },
        EventKind::PluginCompiling { plugin: text(), bytes: 7 },
        EventKind::PluginLoaded { plugin: text(), roles: vec![text()], digest: text(), notes: vec![text()] },
        EventKind::PluginLog { plugin: text(), level: LogLevel::Warn, message: text() },
        EventKind::PluginVerdict {
            plugin: text(),
            verdict: VerdictKind::Monitored,
            would: Some(VerdictKind::Reject),
            reason: text(),
            usage: Usage { cpu: time, wall: time, memory: 1, host_calls: 2, bytes_in: 3, bytes_out: 4 },
        },
        EventKind::StepStarted { step: Step::Sync },
        EventKind::StepFinished { step: Step::Sync, duration: time, summary: text() },
        EventKind::StepFailed { step: Step::Sync, error: text() },
        EventKind::Finding {
            source: text(),
            severity: Severity::Warning,
            code: text(),
            message: text(),
            remedy: Some(text()),
            member: Some(text()),
            waived: Some(text()),
            monitored: true,
        },
        EventKind::Waiting { step: Step::Lock, reason: text(), left: Some(time) },
        EventKind::Forecast(Forecast {
            change: text(),
            answer: Prediction::Refused(Reason::TooManyLearners),
            why: text(),
            fix: Some(text()),
            tolerance,
        }),
        EventKind::MemberAdded { id: MemberId(255) },
        EventKind::SyncProgress(Progress {
            leader_index: 9,
            applied_index: 8,
            lag: 1,
            bytes: 1,
            bytes_total: 2,
            rate: 0.5,
            snapshot: true,
            eta: Some(time),
        }),
        EventKind::Undoing { step: Step::AddLearner },
        EventKind::Undone { step: Step::AddLearner, summary: text() },
        EventKind::UndoFailed { step: Step::AddLearner, error: text(), remedy: text() },
        EventKind::RunFinished {
            outcome: Outcome::Joined,
            exit_status: 0,
            message: text(),
            hints: vec![text()],
            duration: time,
            details: Default::default(),
        },
    ]
}

/// Whoever adds a kind is sent here by the compiler: it belongs into [`every_kind`], and into the SDK's `events::Details`.
fn is_listed(kind: &EventKind) -> bool {
    match kind {
        EventKind::RunStarted { .. }
        | EventKind::PluginCompiling { .. }
        | EventKind::PluginLoaded { .. }
        | EventKind::PluginLog { .. }
        | EventKind::PluginVerdict { .. }
        | EventKind::StepStarted { .. }
        | EventKind::StepFinished { .. }
        | EventKind::StepFailed { .. }
        | EventKind::Finding { .. }
        | EventKind::Waiting { .. }
        | EventKind::Forecast(_)
        | EventKind::MemberAdded { .. }
        | EventKind::SyncProgress(_)
        | EventKind::Undoing { .. }
        | EventKind::Undone { .. }
        | EventKind::UndoFailed { .. }
        | EventKind::RunFinished { .. } => true,
    }
}

#[test]
fn the_sdk_reads_every_field_of_every_kind() {
    for kind in every_kind() {
        assert!(is_listed(&kind));
        let mut sent = serde_json::to_value(Event::now(kind)).expect("an event is JSON");
        let details: Details = serde_json::from_value(sent.clone()).unwrap_or_else(|e| panic!("{e}: {sent}"));
        assert_ne!(details, Details::Other, "{sent}");
        sent.as_object_mut().expect("an object").remove("at");
        assert_eq!(serde_json::to_value(details).expect("details are JSON"), sent);
    }
}

#[test]
fn the_sdk_passes_over_kinds_of_later_releases() {
    let later: Value = serde_json::json!({ "kind": "something-new", "whatever": [1] });
    assert_eq!(serde_json::from_value::<Details>(later).expect("it is read"), Details::Other);
}
