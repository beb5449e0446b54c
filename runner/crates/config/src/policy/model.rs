//! The types of a policy file. Their comments are also the descriptions in its JSON Schema, so they are written for
//! operators.

use std::collections::BTreeMap;
use std::str::FromStr;

use crate::text_value::deserialize_from_text;
use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, Serializer};

use super::backup::Backup;
use super::metrics::Metric;
use super::quantity::{HumanDuration, Quantity};
use super::watch::Watch;
use crate::grants::Grants;
use crate::spelled::{Spelled, describe_names};
use runner_core::pipeline;
use runner_core::policy::change::{ChangeKind, Occasion, Triggers};
use runner_core::terms::{FailurePolicy, Mode, OnApprovalTimeout, Seed, SilentLearner, StaleLearner};

/// The policy of a join: which plugins judge it, what they may use, and how long the run waits.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct JoinPolicy {
    /// The version of the format: `runner.dev/v1alpha1`.
    pub api_version: ApiVersion,
    /// The kind of document: `JoinPolicy`.
    pub kind: Kind,
    /// The policy's metadata.
    pub metadata: Metadata,
    /// The policy itself.
    pub spec: Spec,
}

/// The version of this format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ApiVersion {
    /// The only version so far.
    #[serde(rename = "runner.dev/v1alpha1")]
    V1Alpha1,
}

/// The kind of document.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Kind {
    /// A policy for joins.
    JoinPolicy,
}

/// The metadata of a policy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Metadata {
    /// The policy's name in messages.
    pub name: PluginName,
}

/// The content of a policy. A profile can change all defaults except those of plugins.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Spec {
    /// The plugins that judge the join or send notifications.
    pub plugins: Vec<Plugin>,
    /// When the built-in gate considers a learner ready to vote. Promotion plugins are asked only while the gate is
    /// open.
    pub gate: Gate,
    /// How long each wait of the run may take.
    pub timeouts: Timeouts,
    /// What to do with a learner that has caught up but is not approved within `timeouts.approval`. Default: `Undo`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_approval_timeout: Option<Spelled<OnApprovalTimeout>>,
    /// What to do if the cluster already has another node's learner. Default: `Wait`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stale_learner: Option<Spelled<StaleLearner>>,
    /// What to do if the joining learner has all the data but does not serve: etcd can delay that for up to 7 s.
    /// Default: `Restart`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub silent_learner: Option<Spelled<SilentLearner>>,
    /// Has no effect: the leader always sends its database to the learner.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seed: Option<Spelled<Seed>>,
    /// Backs up the cluster's database before a run changes the members. Default: no backup.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backup: Option<Backup>,
    /// Which learners `runner watch` promotes, and what else it does by itself.
    #[serde(skip_serializing_if = "is_default")]
    pub watch: Watch,
}

/// One plugin: its component, its settings, what it may use, and whether its answers count.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Plugin {
    /// The plugin's name in messages, unique in the policy. Default: the name with which `runner plugin add` accepted
    /// it, otherwise its file's name without `.wasm`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<PluginName>,
    /// The component: a file, a folder (all `*.wasm` files in it, each named after its file), or a plugin that was
    /// accepted with `runner plugin add`, by its name or as `oci://registry/repository:tag`. Paths are relative to the
    /// folder of the policy file. `builtin:NAME` is one of the plugins in runner itself.
    pub source: Source,
    /// The digest that the component must have: `sha256:…`, as `runner plugin inspect` prints it. If omitted, runner
    /// checks the digest only of accepted plugins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub digest: Option<Digest>,
    /// The plugin's settings. Each plugin defines its own, and accepts or refuses them when it is loaded.
    #[serde(default)]
    pub settings: serde_json::Map<String, serde_json::Value>,
    /// What the plugin may use in addition to the facts about the cluster. Default: nothing.
    #[serde(default)]
    pub grants: Grants,
    /// The limits of one call to the plugin.
    #[serde(default)]
    pub limits: Limits,
    /// What to do if the plugin fails to answer. Default: `Fail` for health checks and promotion plugins, `Ignore` for
    /// notifiers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure_policy: Option<Spelled<FailurePolicy>>,
    /// Whether the plugin's answers count, or are only reported. Default: `Enforce`.
    #[serde(default)]
    pub mode: Spelled<Mode>,
    /// The plugin's position in reports: lower numbers come first, and equal numbers keep the order of the file.
    /// Default: 0.
    #[serde(default)]
    pub order: i32,
    /// Findings of this plugin that do not refuse the join.
    #[serde(default)]
    pub waivers: Vec<Waiver>,
    /// The changes that the plugin is asked and told about. Default: all, but checks are not asked about the removal of a
    /// learner or of a voter that does not work.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "describe_names::<ChangeKind>")]
    pub operations: Option<Vec<ChangeKind>>,
    /// When a notifier is told. Default: `[end]`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "describe_names::<Occasion>")]
    pub notify_on: Option<Vec<Occasion>>,
    /// The members' metrics that the plugin reads, by the names that its rules use. Default: none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub metrics: BTreeMap<String, Metric>,
}

impl Plugin {
    /// Returns when the plugin is asked and told.
    pub fn triggers(&self) -> Triggers {
        Triggers { operations: self.operations.clone(), notify_on: self.notify_on.clone(), ..Triggers::default() }
    }

    /// Returns a key with which the plugin could never answer, and why.
    pub(crate) fn find_mistake(&self) -> Option<(&'static str, &'static str)> {
        const EMPTY: &str = "the list is empty, so the plugin would never be called; omit the key for the default";
        if self.limits.nothing() {
            return Some(("limits", "the plugin cannot run with a limit of zero"));
        }
        if self.operations.as_ref().is_some_and(Vec::is_empty) {
            return Some(("operations", EMPTY));
        }
        self.notify_on.as_ref().is_some_and(Vec::is_empty).then_some(("notifyOn", EMPTY))
    }
}

/// The limits of one call to a plugin.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Limits {
    /// Processor time. Default: `1s`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cpu: Option<HumanDuration>,
    /// Total time, including the time that the plugin waits. Default: `10s`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wall: Option<HumanDuration>,
    /// Memory. Default: `128Mi`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub memory: Option<Quantity>,
    /// Bytes sent to and received from the plugin, in total. Default: `16Mi`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bytes: Option<Quantity>,
}

/// A finding that does not refuse the join. It is still reported, as waived, with the reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Waiver {
    /// The finding's code, as reports show it in brackets.
    pub code: PluginName,
    /// The member that the finding must be about, by id or name. If omitted, the waiver covers every finding with this
    /// code.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub member: Option<String>,
    /// The last day on which the waiver is valid (UTC), or the time at which it expires. If omitted, it never expires.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Until>,
    /// Why the finding is acceptable. Reports show this text.
    pub reason: Reason,
}

/// The built-in promotion gate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Gate {
    /// The largest number of raft entries that the learner may be behind the leader. Default: 50.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_lag: Option<u64>,
    /// How long the learner must stay within `maxLag`, without a change of leader. Default: `500ms`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stability: Option<HumanDuration>,
    /// The time between two samples. Default: `50ms`; minimum: `10ms`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub interval: Option<HumanDuration>,
}

/// How long each wait may take. A wait ends as soon as its condition is met.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Timeouts {
    /// The time to wait for the cluster's first answer. Default: `10s`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub discover: Option<HumanDuration>,
    /// The time to wait in the queue of joining nodes. Default: `30m`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lock: Option<HumanDuration>,
    /// The time to wait until another node's learner is promoted or removed. Default: `5m`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub learner_slot: Option<HumanDuration>,
    /// The time to wait until etcd accepts the new member. Default: `1m`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub add: Option<HumanDuration>,
    /// The time to wait until the started member appears in the member list.
    /// Default: `2m`, or `30m` if runner does not start the member itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start: Option<HumanDuration>,
    /// The time without any progress after which the join gives up on the learner. Default: `1m`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stall: Option<HumanDuration>,
    /// The time to wait until the promotion plugins approve, once the built-in gate is open. Default: `10m`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub approval: Option<HumanDuration>,
    /// The time to wait until etcd accepts the promotion. Default: `1m`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub promote: Option<HumanDuration>,
    /// The time to wait until every member sees the new voter, and the new voter serves reads. Default: `1m`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub verify: Option<HumanDuration>,
    /// The time limit for all notifiers together. Default: `15s`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub announce: Option<HumanDuration>,
    /// The time limit for undoing each step. Default: `1m`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub undo: Option<HumanDuration>,
}

/// A name of 1 to 80 characters: letters, digits, `-`, `_` and `.`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, JsonSchema)]
#[schemars(extend("pattern" = r"^[A-Za-z0-9_.-]{1,80}$"))]
pub struct PluginName(pub String);

/// The location of a component: a path, `builtin:NAME`, the name of an accepted plugin, or `oci://…`.
#[derive(Clone, Debug, PartialEq, Eq, JsonSchema)]
#[schemars(extend("minLength" = 1))]
pub struct Source(pub String);

/// A digest: `sha256:` and 64 hexadecimal digits.
#[derive(Clone, Debug, PartialEq, Eq, JsonSchema)]
#[schemars(extend("pattern" = "^sha256:[0-9a-f]{64}$"))]
pub struct Digest(pub String);

/// A day in UTC (`2026-12-31`; that day is included), or a time (`2026-12-31T18:00:00Z`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, JsonSchema)]
#[schemars(extend("pattern" = r"^[0-9]{4}-[0-9]{2}-[0-9]{2}"))]
pub struct Until(#[schemars(with = "String")] pub Timestamp);

/// A sentence for operators, with 1 to 500 characters.
#[derive(Clone, Debug, PartialEq, Eq, JsonSchema)]
#[schemars(extend("minLength" = 1, "maxLength" = 500))]
pub struct Reason(pub String);

fn is_default(watch: &Watch) -> bool {
    *watch == Watch::default()
}

impl JoinPolicy {
    /// The version of the format.
    pub(crate) const API_VERSION: &str = "runner.dev/v1alpha1";
    /// The kind of document.
    pub(crate) const KIND: &str = "JoinPolicy";
}

impl Limits {
    /// Whether a limit is zero, so that the plugin could not run.
    pub(crate) fn nothing(&self) -> bool {
        let none = |span: Option<HumanDuration>| span.is_some_and(|s| s.0.is_zero());
        none(self.cpu) || none(self.wall) || [self.memory, self.bytes].into_iter().flatten().any(|q| q.0 == 0)
    }
}

impl Gate {
    /// Returns `usual` with the numbers that are set here.
    pub fn over(&self, usual: runner_core::policy::Gate) -> runner_core::policy::Gate {
        runner_core::policy::Gate {
            max_lag: self.max_lag.unwrap_or(usual.max_lag),
            stability: self.stability.map_or(usual.stability, |span| span.0),
            interval: self.interval.map_or(usual.interval, |span| span.0),
        }
    }

    /// Returns the key of an invalid number and what is wrong with it, or `None` if all are valid.
    pub(crate) fn trouble(&self) -> Option<(&'static str, &'static str)> {
        let too_often = self.interval.is_some_and(|s| s.0 < std::time::Duration::from_millis(10));
        too_often
            .then_some(("interval", "the interval must be at least 10ms: each sample sends two requests to the cluster"))
    }
}

impl Timeouts {
    /// Returns `usual` with the timeouts that are set here.
    pub fn over(&self, mut usual: pipeline::Timeouts) -> pipeline::Timeouts {
        for (key, span, _) in self.given() {
            for (name, timeout) in usual.named_mut() {
                if name == key {
                    *timeout = span.0;
                }
            }
        }
        usual
    }

    /// Returns the key of an invalid timeout and what is wrong with it, or `None` if all are valid.
    pub(crate) fn trouble(&self) -> Option<(&'static str, &'static str)> {
        let zero = self.given().find(|(_, span, may_be_zero)| span.0.is_zero() && !may_be_zero);
        zero.map(|(key, ..)| (key, "the timeout must be greater than zero"))
    }

    /// Returns every timeout that is set, with its key and whether it may be zero.
    pub fn given(&self) -> impl Iterator<Item = (&'static str, HumanDuration, bool)> {
        let all = [
            ("discover", self.discover, false),
            ("lock", self.lock, true),
            ("learnerSlot", self.learner_slot, true),
            ("add", self.add, false),
            ("start", self.start, false),
            ("stall", self.stall, false),
            ("approval", self.approval, true),
            ("promote", self.promote, false),
            ("verify", self.verify, false),
            ("announce", self.announce, true),
            ("undo", self.undo, false),
        ];
        all.into_iter().filter_map(|(key, span, may_be_zero)| Some((key, span?, may_be_zero)))
    }
}

impl Source {
    /// The beginning of the source of a reference plugin, which is part of the program.
    pub const BUILTIN_PREFIX: &str = "builtin:";
}

impl FromStr for PluginName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let usable = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
        match text.chars().all(usable) && (1..=80).contains(&text.len()) {
            true => Ok(Self(text.to_owned())),
            false => Err(format!("{text:?} is not a name: use letters, digits, `-`, `_` and `.`, at most 80 of them")),
        }
    }
}

impl FromStr for Source {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.split_once("://") {
            _ if text.trim().is_empty() => Err("the source is empty: use a path or `oci://…`".to_owned()),
            Some(("oci", "")) => Err("`oci://` alone is not a source: use `oci://registry/repository:tag`".to_owned()),
            None | Some(("oci", _)) => Ok(Self(text.to_owned())),
            Some((scheme, _)) => {
                Err(format!("`{scheme}://` is not a source: use a path, or `oci://registry/repository:tag`"))
            }
        }
    }
}

impl FromStr for Digest {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let hex = text.strip_prefix("sha256:").unwrap_or_default();
        match hex.len() == 64 && hex.bytes().all(|b| b.is_ascii_hexdigit()) {
            true => Ok(Self(text.to_ascii_lowercase())),
            false => Err(format!("{text:?} is not a digest: write `sha256:` and 64 hexadecimal digits")),
        }
    }
}

impl FromStr for Until {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let day = |day: Date| TimeZone::UTC.to_timestamp(day.tomorrow().ok()?.at(0, 0, 0, 0)).ok();
        // A timestamp is tried first, because the date parser accepts timestamps, too, and drops their time.
        let moment = text.parse::<Timestamp>().ok();
        let by_day = || if text.len() == 10 { text.parse::<Date>().ok().and_then(day) } else { None };
        moment
            .or_else(by_day)
            .map(Self)
            .ok_or_else(|| format!("{text:?} is not a date or timestamp: write `2026-12-31` or `2026-12-31T18:00:00Z`"))
    }
}

impl FromStr for Reason {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.trim();
        match text.chars().count() {
            0 => Err("the reason is empty: runner shows it to operators, so say why".to_owned()),
            1..=500 => Ok(Self(text.to_owned())),
            _ => Err("the reason is longer than 500 characters".to_owned()),
        }
    }
}

/// Implements reading and writing as text. `FromStr` checks the text, so that a mistake is reported with its own place.
macro_rules! text {
    ($($name:ident),*) => { $(
        deserialize_from_text!($name);

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_str(&self.0)
            }
        }
    )* };
}

text!(PluginName, Source, Digest, Until, Reason);
