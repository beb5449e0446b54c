//! What a scenario expects of a plugin.

use std::str::FromStr;

use serde::Deserialize;

use super::pattern::Pattern;
use super::shorthand::text_or_map;
use runner_core::terms::{FaultKind, Severity};

/// The expected result. Exactly one of `verdict`, `findings`, `told`, `error`, `fault`, `problems` and `refused` says
/// how a plugin's call ends, or `decision` says what a policy decides.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Expect {
    /// Promotion: the verdict `approve`, `wait` or `reject`, or a verdict with its reason: `{ wait: "steady for *" }`,
    /// `{ reject: "*" }`.
    #[serde(deserialize_with = "verdict")]
    pub verdict: Option<ExpectedVerdict>,
    /// Health check: exactly these findings, in any order; `[]` expects no findings.
    pub findings: Option<Vec<ExpectedFinding>>,
    /// Notifier: `true` expects that it succeeds.
    pub told: Option<bool>,
    /// The plugin itself reports an error, with this message.
    pub error: Option<Pattern>,
    /// The call fails in another way, with this kind of fault.
    pub fault: Option<FaultKind>,
    /// The plugin refuses its settings, with exactly these problems; `[]` expects that it accepts them.
    pub problems: Option<Vec<ExpectedProblem>>,
    /// The plugin cannot be used at all, and runner reports this message.
    pub refused: Option<Pattern>,
    /// Texts that the plugin logs, each within one line.
    pub log: Vec<Pattern>,
    /// What the policy decides about the change.
    pub decision: Option<Decision>,
    /// The plugin that gives a reason for the decision.
    pub plugin: Option<Pattern>,
    /// The code of that reason: a finding's, or `plugin-failed`.
    pub code: Option<Pattern>,
    /// The text of that reason.
    pub message: Option<Pattern>,
}

/// What a policy decides about a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, derive_more::Display)]
#[display(rename_all = "lowercase")]
#[serde(rename_all = "kebab-case")]
pub enum Decision {
    /// No plugin stops or delays it.
    Allowed,
    /// A plugin refuses it, or fails to answer.
    Refused,
    /// The checks pass, and a promotion plugin does not approve yet.
    Waiting,
}

/// An expected verdict.
#[derive(Clone, Debug, PartialEq)]
pub enum ExpectedVerdict {
    /// The learner may become a voter.
    Approve,
    /// The learner may not become a voter yet.
    Wait(ExpectedWait),
    /// The learner must never become a voter.
    Reject(Pattern),
}

/// An expected wait. The short form is its reason.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct ExpectedWait {
    /// What the plugin waits for.
    pub reason: Option<Pattern>,
    /// When to ask again, in milliseconds.
    pub retry_after_ms: Option<u64>,
}

/// An expected finding. A field that is omitted may have any value. The short form is its code.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct FindingFields {
    /// How severe the finding is.
    pub severity: Option<Severity>,
    /// Its identifier.
    pub code: Option<Pattern>,
    /// What the finding says.
    pub message: Option<Pattern>,
    /// What to do about it.
    pub remedy: Option<Pattern>,
    /// The member that it is about, by name or id.
    pub member: Option<String>,
}

/// See [`FindingFields`].
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(transparent)]
pub struct ExpectedFinding(#[serde(deserialize_with = "text_or_map")] pub FindingFields);

/// An expected problem of the settings. A field that is omitted may have any value. The short form is its path.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct ProblemFields {
    /// The path to the setting.
    pub path: Option<Pattern>,
    /// What is wrong.
    pub message: Option<Pattern>,
}

/// See [`ProblemFields`].
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(transparent)]
pub struct ExpectedProblem(#[serde(deserialize_with = "text_or_map")] pub ProblemFields);

impl FromStr for ExpectedVerdict {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "approve" => Ok(Self::Approve),
            "wait" => Ok(Self::Wait(ExpectedWait::default())),
            "reject" => Ok(Self::Reject(Pattern("*".to_owned()))),
            _ => Err(format!("`{text}` is not a verdict; write `approve`, `wait: REASON` or `reject: REASON`")),
        }
    }
}

impl FromStr for ExpectedWait {
    type Err = std::convert::Infallible;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Ok(Self { reason: Some(Pattern(text.to_owned())), retry_after_ms: None })
    }
}

impl FromStr for FindingFields {
    type Err = std::convert::Infallible;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Ok(Self { code: Some(Pattern(text.to_owned())), ..Self::default() })
    }
}

impl FromStr for ProblemFields {
    type Err = std::convert::Infallible;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Ok(Self { path: Some(Pattern(text.to_owned())), ..Self::default() })
    }
}

fn verdict<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Option<ExpectedVerdict>, D::Error> {
    /// The mapping, with exactly one of these keys.
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase", deny_unknown_fields)]
    struct Keys {
        #[serde(default)]
        wait: Option<Wait>,
        #[serde(default)]
        reject: Option<Pattern>,
    }
    #[derive(Deserialize)]
    #[serde(transparent)]
    struct Wait(#[serde(deserialize_with = "text_or_map")] ExpectedWait);
    struct Form(ExpectedVerdict);
    impl FromStr for Form {
        type Err = String;

        fn from_str(text: &str) -> Result<Self, String> {
            text.parse().map(Self)
        }
    }
    impl<'de> Deserialize<'de> for Form {
        fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
            match Keys::deserialize(deserializer)? {
                Keys { wait: Some(Wait(wait)), reject: None } => Ok(Self(ExpectedVerdict::Wait(wait))),
                Keys { wait: None, reject: Some(reason) } => Ok(Self(ExpectedVerdict::Reject(reason))),
                _ => Err(serde::de::Error::custom("a verdict is `approve`, `wait: REASON` or `reject: REASON`")),
            }
        }
    }
    text_or_map::<D, Form>(deserializer).map(|Form(verdict)| Some(verdict))
}
