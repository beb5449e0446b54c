//! Valid policies.

use std::time::Duration;

use super::*;
use crate::grants::SecretSource;
use crate::policy::{HumanDuration, Quantity, Spec, Spelled};
use runner_core::terms::{Mode, OnApprovalTimeout};

pub(super) const FULL: &str = include_str!("full.yaml");

#[test]
fn everything_that_a_policy_can_say() {
    let file = read(FULL).unwrap();
    let other = &file.passed_over[0];
    assert_eq!((other.kind.as_str(), other.line), ("ClusterConfiguration", 2));
    let Spec { plugins, gate, timeouts, on_approval_timeout, .. } = &file.policy.spec;
    assert_eq!((gate.max_lag, gate.stability), (Some(20), Some(HumanDuration(Duration::from_secs(2)))));
    assert_eq!(timeouts.start, Some(HumanDuration(Duration::from_secs(5400))));
    assert_eq!(*on_approval_timeout, Some(Spelled(OnApprovalTimeout::Leave)));
    let [window, notify] = plugins.as_slice() else { panic!("two plugins") };
    assert_eq!(window.limits.memory, Some(Quantity(64 << 20)));
    assert_eq!(window.settings["nested"], serde_json::json!({"list": [1, 2.5, true, null]}));
    assert_eq!(window.waivers[0].until.unwrap().0.to_string(), "2027-01-01T00:00:00Z", "the last day counts");
    assert_eq!(window.waivers[1].until.unwrap().0.to_string(), "2026-06-30T16:00:00Z");
    assert_eq!(window.waivers[1].reason.0, "upgrade under way");
    assert_eq!((notify.mode.0, notify.source.0.as_str()), (Mode::Monitor, "oci://registry.example/team/notify:v2"));
    assert_eq!(notify.grants.secrets["token"], SecretSource::Env("HOOK_TOKEN".to_owned()));
    assert_eq!(notify.name, None);
}

#[test]
fn the_least_that_a_policy_can_say() {
    let file = read("apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {name: p}\nspec: {}\n").unwrap();
    assert_eq!(file.policy.spec, Spec::default());
}

#[test]
fn a_byte_order_mark_windows_line_ends_and_empty_documents_are_nothing() {
    let plain = read(FULL).unwrap().policy;
    assert_eq!(read(format!("\u{feff}{FULL}")).unwrap().policy, plain);
    assert_eq!(read(FULL.replace('\n', "\r\n")).unwrap().policy, plain);
    assert_eq!(read(format!("---\n---\n{FULL}\n---\n# nothing\n")).unwrap().policy, plain);
}

#[test]
fn anchors_are_allowed_in_moderation() {
    let text = spec("  plugins:\n  - {source: a.wasm, limits: &l {cpu: 2s}}\n  - {source: b.wasm, limits: *l}\n");
    let plugins = read(text).unwrap().policy.spec.plugins;
    assert_eq!(plugins[0].limits, plugins[1].limits);
}

#[test]
fn what_is_written_reads_back() {
    let policy = read(FULL).unwrap().policy;
    let text = serde_json::to_string(&policy).unwrap();
    assert_eq!(read(text).unwrap().policy, policy, "JSON is YAML");
}

#[test]
fn every_timeout_of_a_policy_replaces_the_default() {
    use runner_core::pipeline::Timeouts;
    let names: Vec<_> = Timeouts::default().named().map(|(name, _)| name).collect();
    let all: serde_json::Map<_, _> =
        names.iter().zip(1..).map(|(name, n)| ((*name).to_owned(), format!("{n}h").into())).collect();
    let given: crate::policy::Timeouts = serde_json::from_value(all.into()).unwrap();
    let hours: Vec<_> = given.over(Timeouts::default()).named().map(|(_, timeout)| timeout.as_secs() / 3600).collect();
    assert_eq!(hours, (1..=names.len() as u64).collect::<Vec<_>>());
}
