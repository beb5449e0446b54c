//! The scenario file: YAML, with one document for each scenario.
//!
//! ```yaml
//! name: a newcomer that is too old is refused
//! settings: { minimum: 3.5.12 }
//! cluster: 3.5.16 x 3
//! newcomer: { name: cp-4, version: 3.5.11 }
//! expect:
//!   findings:
//!     - { severity: error, code: version-too-old, message: "cp-4 is to run etcd 3.5.11, below *" }
//! ---
//! name: a learner that has been close for long enough is promoted
//! cluster: 3.5.16 x 3
//! samples: { lag: [5000, 100, 3, 0, 0, 0], every: 500ms }
//! expect: { verdict: approve }
//! ---
//! name: the webhook is told, and its trouble is said
//! events: [{ kind: run-finished, outcome: joined }]
//! hostCalls:
//!   - ask: { secret: { name: hook } }
//!     reply: { secret: "https://hooks.example/T0k3n" }
//!   - ask: { http: { method: POST, json: { outcome: joined } } }
//!     refused: { kind: timeout, message: no answer }
//! expect: { error: "*no answer*" }
//! ```

use jiff::Timestamp;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::change::ChangeFacts;
use super::cluster::ClusterFacts;
use super::expect::Expect;
use super::facts::{NewcomerFacts, SamplesFacts};
use super::host_calls::HostCall;
use super::shorthand::text_or_map;
use super::situation::{Mistake, Situation};
use runner_config::document::Diagnostic;
use runner_config::grants::Grants;
use runner_host::Role;

/// Creates the diagnostic for the value under these keys.
pub(super) type At<'a> = &'a dyn Fn(&[&str], String) -> Diagnostic;

/// One scenario: the facts that a plugin gets, and what is expected of it.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Scenario {
    /// What it is about, in a few words; unique in its file.
    pub name: String,
    /// The role that is asked. Needed only if it does not follow from the plugin, the facts or `expect`.
    #[serde(default)]
    pub role: Option<Role>,
    /// The time that the plugin sees; 2027-01-15T08:00:00Z by default.
    #[serde(default = "now")]
    pub now: Timestamp,
    /// The plugin's settings.
    #[serde(default)]
    pub settings: Map<String, Value>,
    /// What the plugin is granted. By default, everything that it imports is linked and nothing is refused: `hostCalls`
    /// alone decide.
    #[serde(default)]
    pub grants: Option<Grants>,
    /// The cluster; `3.5.16 x 3` by default.
    #[serde(default = "ClusterFacts::usual", deserialize_with = "text_or_map")]
    pub cluster: ClusterFacts,
    /// The member that wants to join.
    #[serde(default)]
    pub newcomer: NewcomerFacts,
    /// The change that the plugin is asked or told about. By default a join, and none for the news of a voter.
    #[serde(default)]
    pub change: Option<ChangeFacts>,
    /// The candidate for a promotion, by name or id; the cluster's learner by default. A cluster without a learner gets
    /// one, with the name of the newcomer.
    #[serde(default)]
    pub candidate: Option<String>,
    /// The samples that show how far the candidate has caught up.
    #[serde(default)]
    pub samples: Option<SamplesFacts>,
    /// The events that a notifier gets, with their `kind` and further fields, as `runner join --output json` prints
    /// them.
    #[serde(default)]
    pub events: Option<Vec<Map<String, Value>>>,
    /// What the plugin may ask of the world, and the answers. The scenario fails if the plugin asks anything else, or
    /// does not ask what it is expected to. Random bytes need no entry, because they come from a fixed seed.
    #[serde(default)]
    pub host_calls: Vec<HostCall>,
    /// Whether the host calls must come in the order of the file. Otherwise each call takes the first unused entry that
    /// fits.
    #[serde(default)]
    pub host_calls_in_order: bool,
    /// What is expected of the plugin.
    pub expect: Expect,
}

impl Scenario {
    /// Returns the role that the scenario names, or that follows from `expect` or from the facts.
    pub(super) fn find_role(&self) -> Option<Role> {
        self.role
            .or_else(|| self.expect.verdict.is_some().then_some(Role::Promotion))
            .or_else(|| self.expect.findings.is_some().then_some(Role::HealthCheck))
            .or_else(|| self.expect.told.is_some().then_some(Role::Notifier))
            .or_else(|| self.events.is_some().then_some(Role::Notifier))
            .or_else(|| self.samples.is_some().then_some(Role::Promotion))
    }

    /// Checks what the types cannot express.
    pub(super) fn check(&self, at: At<'_>) -> Result<(), Diagnostic> {
        self.check_expectation(at)?;
        self.check_host_calls(at)?;
        self.cluster.check(at)?;
        if let Some(samples) = &self.samples {
            samples.check(self.now, at)?;
        }
        let place = |Mistake { keys, what }| at(keys, what);
        if let Some(change) = &self.change {
            change.check(self, at)?;
            Situation::new(self, Role::HealthCheck).map_err(place)?;
        }
        if self.expect.decision.is_none() {
            return Ok(());
        }

        let given = [
            ("role", self.role.is_some(), "every health check and promotion plugin is asked"),
            ("settings", !self.settings.is_empty(), "the policy has the settings"),
            ("grants", self.grants.is_some(), "the policy has the grants"),
            ("events", self.events.is_some(), "notifiers have no say in a decision"),
        ];
        if let Some((key, _, why)) = given.into_iter().find(|(_, is_given, _)| *is_given) {
            return Err(at(&[key], format!("a policy's scenario cannot have this: {why}")).hint(format!("omit `{key}`")));
        }
        if !Situation::new(self, Role::Promotion).map_err(place)?.has_samples() {
            return Err(at(&["samples"], "a run has at least one sample".to_owned()).hint("omit `samples`, or give a lag"));
        }
        Ok(())
    }

    fn check_expectation(&self, at: At<'_>) -> Result<(), Diagnostic> {
        let Expect { verdict, findings, told, error, fault, problems, refused, log: _, decision, plugin, code, message } =
            &self.expect;
        let ends = [
            verdict.is_some(),
            findings.is_some(),
            told.is_some(),
            error.is_some(),
            fault.is_some(),
            problems.is_some(),
            refused.is_some(),
            decision.is_some(),
        ];
        if ends.iter().filter(|end| **end).count() != 1 {
            let all = "`verdict`, `findings`, `told`, `error`, `fault`, `problems`, `refused`, `decision`";
            return Err(at(&["expect"], format!("it must have exactly one of {all}")));
        }
        if *told == Some(false) {
            let what = "it cannot be false; expect an `error` or a `fault` instead".to_owned();
            return Err(at(&["expect", "told"], what));
        }
        let reason = [("plugin", plugin), ("code", code), ("message", message)];
        if let Some((key, _)) = reason.into_iter().find(|(_, pattern)| pattern.is_some() && decision.is_none()) {
            return Err(at(&["expect", key], "it names the reason for a `decision`, but none is expected".to_owned()));
        }
        Ok(())
    }

    fn check_host_calls(&self, at: At<'_>) -> Result<(), Diagnostic> {
        for (n, call) in self.host_calls.iter().enumerate() {
            let at = |key: &[&str], what| at(&[&["hostCalls", &n.to_string()], key].concat(), what);
            match (&call.reply, &call.refused) {
                (Some(reply), None) if reply.kind() == call.ask.reply() => {}
                (Some(reply), None) => {
                    let (given, fits) = (reply.kind(), call.ask.reply());
                    return Err(at(&["reply"], format!("`{given}` is not a reply to {}; use `{fits}`", call.ask)));
                }
                (None, Some(_)) => {}
                _ => return Err(at(&[], "it needs either a `reply` or a `refused`".to_owned())),
            }
        }
        Ok(())
    }
}

fn now() -> Timestamp {
    // The SDKs' fakes begin at the same time.
    Timestamp::constant(1_800_000_000, 0)
}
