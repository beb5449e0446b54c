//! Records of plugin calls: what a plugin was asked, what it asked itself, and the result. A record is enough to repeat
//! the call.

use std::path::PathBuf;
use std::sync::Arc;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::credentials::Found;
use super::limits::Limits;
use super::redact::{self, Redactor};
use super::role::Role;
use super::setting_problem::SettingProblem;
use runner_config::capabilities::{HostError, HostRequest, HostResponse};
use runner_config::grants::Grants;
use runner_core::PluginFinding;
use runner_core::cluster::{MemberId, View};
use runner_core::event::Usage;
use runner_core::policy::change::{Change, ChangeContext};
use runner_core::policy::{Newcomer, PluginFault, Sample, Verdict};

/// A question to a plugin.
#[derive(Clone, Debug)]
pub enum Question {
    /// Whether the plugin can work with its settings.
    Settings,
    /// A health check, see [`Role::HealthCheck`].
    HealthCheck {
        /// The cluster.
        view: Arc<View>,
        /// The member that wants to join.
        newcomer: Arc<Newcomer>,
    },
    /// The evaluation of a promotion, see [`Role::Promotion`].
    Promotion {
        /// The cluster.
        view: Arc<View>,
        /// The learner that is to be promoted.
        candidate: MemberId,
        /// The samples that show how far it has caught up.
        window: Arc<[Sample]>,
    },
    /// A notification, see [`Role::Notifier`].
    Notifier {
        /// The events that happened.
        events: Arc<[ToldEvent]>,
    },
}

/// An event as a notifier receives it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ToldEvent {
    /// The kind of the event.
    pub kind: String,
    /// When it happened, in milliseconds since 1970.
    pub at_ms: u64,
    /// The whole event as JSON.
    pub json: String,
}

/// A plugin's answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Answered {
    /// The problems that it found in its settings.
    Problems(Vec<SettingProblem>),
    /// The findings of its health check.
    Findings(Vec<PluginFinding>),
    /// Its verdict on a promotion.
    Verdict(Verdict),
    /// The notifier has passed the events on.
    Told,
}

/// A question that a plugin asked the world, and the answer.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Exchange {
    /// The question.
    pub ask: HostRequest,
    /// The answer.
    pub answer: Result<HostResponse, HostError>,
}

/// The identity of a plugin, and its configuration.
#[derive(Clone, Debug)]
pub struct PluginIdentity {
    /// Its name in the run.
    pub name: String,
    /// The component file.
    pub path: PathBuf,
    /// The digest of the component, `sha256:…`.
    pub digest: String,
    /// The version of the contract that it was built against.
    pub contract: Option<String>,
    /// Its settings, as the plugin receives them.
    pub settings: Arc<str>,
    /// What it was granted.
    pub grants: Grants,
    /// The limits of one call.
    pub limits: Limits,
}

/// The record of one plugin call.
#[derive(Clone, Debug)]
pub struct CallRecord {
    /// The plugin that was asked.
    pub plugin: Arc<PluginIdentity>,
    /// The question that it was asked.
    pub question: Question,
    /// The time that the plugin saw.
    pub now: Timestamp,
    /// The change that the call was about, if any.
    pub change: Option<Arc<Change>>,
    /// Who made that change, and the history that the plugin could read.
    pub context: Arc<ChangeContext>,
    /// What the plugin asked, in order. The answer to a request for a secret does not contain the secret's text.
    pub asked: Vec<Exchange>,
    /// What the plugin read from WASI's clocks, in nanoseconds since the call began.
    pub wasi_clock: Vec<u64>,
    /// The plugin's answer, or the fault that ended the call.
    pub result: Result<Answered, PluginFault>,
    /// What the call used.
    pub usage: Usage,
    /// The secrets that the plugin was given, which may be in what it asked.
    pub(super) redactor: Redactor,
}

/// Records plugin calls. An implementation must not block, and must pass everything that it writes through [`Secrets`].
pub trait Recorder: Send + Sync {
    /// Records one call.
    fn call(&self, call: CallRecord);
}

/// The secrets of many calls, to be redacted from what is recorded.
#[derive(Clone, Debug, Default)]
pub struct Secrets(Redactor);

/// A result that can be recorded as an [`Answered`].
pub(super) trait Recordable {
    /// Returns the answer for the record.
    fn answered(&self) -> Answered;
}

impl Recordable for () {
    fn answered(&self) -> Answered {
        Answered::Told
    }
}

impl Recordable for Vec<PluginFinding> {
    fn answered(&self) -> Answered {
        Answered::Findings(self.clone())
    }
}

impl Recordable for Vec<SettingProblem> {
    fn answered(&self) -> Answered {
        Answered::Problems(self.clone())
    }
}

impl Recordable for Verdict {
    fn answered(&self) -> Answered {
        Answered::Verdict(self.clone())
    }
}

impl Question {
    /// Returns the role that is asked, or `None` for a question about the settings.
    pub fn role(&self) -> Option<Role> {
        match self {
            Self::Settings => None,
            Self::HealthCheck { .. } => Some(Role::HealthCheck),
            Self::Promotion { .. } => Some(Role::Promotion),
            Self::Notifier { .. } => Some(Role::Notifier),
        }
    }

    /// Returns the question's name in recordings and reports.
    pub fn name(&self) -> &'static str {
        self.role().map_or("settings", Role::name)
    }
}

impl CallRecord {
    /// Creates the record of a call that happens now and asked nothing, to test a [`Recorder`] with.
    pub fn new(
        plugin: Arc<PluginIdentity>,
        question: Question,
        result: Result<Answered, PluginFault>,
        usage: Usage,
    ) -> Self {
        let (asked, wasi_clock, redactor) = (Vec::new(), Vec::new(), Redactor::default());
        Self {
            plugin,
            question,
            now: runner_core::clock::now(),
            change: None,
            context: Arc::default(),
            asked,
            wasi_clock,
            result,
            usage,
            redactor,
        }
    }

    /// Returns the secrets and the credentials that the call has seen.
    pub fn list_secrets(&self) -> Secrets {
        Secrets(self.redactor.clone())
    }
}

impl Exchange {
    /// The error kind of a question that had no answer yet when the call ended.
    pub const UNANSWERED: &str = "unanswered";

    /// Creates the exchange of a question that is not answered yet.
    pub(super) fn unanswered(ask: &HostRequest) -> Self {
        Self { ask: ask.clone(), answer: Err(HostError::new(Self::UNANSWERED, "the call ended before there was an answer")) }
    }

    /// Creates an exchange for the record, without a secret's text.
    pub(super) fn new(ask: &HostRequest, answer: &Result<HostResponse, HostError>) -> Self {
        let answer = match (ask, answer) {
            (HostRequest::Secret { name }, Ok(HostResponse::Secret(text))) => Ok(HostResponse::Secret(stand_in(name, text))),
            _ => answer.clone(),
        };
        Self { ask: ask.clone(), answer }
    }
}

impl Secrets {
    /// Collects the secrets of a recorded call. The recording has stand-ins for those that were granted, and one of an earlier
    /// release still has the other credentials.
    pub fn of(settings: &Value, recorded: &[Exchange]) -> Self {
        let redactor = Redactor::default();
        let mut in_settings = Found::in_settings(settings);
        for exchange in recorded {
            if let (HostRequest::Secret { name }, Ok(HostResponse::Secret(text))) = (&exchange.ask, &exchange.answer) {
                redactor.learn(name, text);
                in_settings.0.retain(|value| value != name);
            }
        }
        redactor.learn_credentials(in_settings, true);
        for Exchange { ask, answer } in recorded {
            redactor.learn_credentials(Found::in_request(ask), true);
            answer.iter().for_each(|answer| redactor.learn_credentials(Found::in_answer(ask, answer), true));
        }
        Self(redactor)
    }

    /// Adds the secrets of this call that later calls may have, too.
    pub fn learn(&mut self, call: &CallRecord) {
        self.0.join(&call.redactor);
    }

    /// Whether there were more credentials than can be redacted.
    pub fn is_incomplete(&self) -> bool {
        self.0.is_full()
    }

    /// Returns a redacted text with `*` in the place of each secret and each stand-in.
    pub fn mask(text: &str) -> String {
        redact::mask(text)
    }

    /// Redacts the secrets in every text of a JSON value.
    pub fn redact(&self, value: &mut Value) {
        match value {
            Value::String(text) => *text = self.0.out(std::mem::take(text)),
            Value::Array(items) => items.iter_mut().for_each(|item| self.redact(item)),
            Value::Object(fields) => {
                // These bytes are not text. A secret in them cannot be replaced, so they are redacted as a whole.
                if let Some(Value::String(base64)) = fields.get("base64").filter(|_| fields.len() == 1)
                    && self.0.in_base64(base64)
                {
                    *value = Value::String("[bytes with a secret in them]".to_owned());
                    return;
                }
                for (mut name, mut field) in std::mem::take(fields) {
                    name = self.0.out(name);
                    self.redact(&mut field);
                    fields.insert(name, field);
                }
            }
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }
}

/// Returns what a replayed plugin gets in place of a secret. A URL, a login and an object in JSON keep their form, so that
/// the plugin goes on as it did.
fn stand_in(name: &str, text: &str) -> String {
    let scheme = ["https://", "http://"].into_iter().find(|scheme| text.trim_start().starts_with(scheme));
    match scheme {
        Some(scheme) => {
            let host: String = name.chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '-' }).collect();
            // A plugin may add its API's path to a URL that has none.
            let has_path = text.trim()[scheme.len()..].trim_end_matches('/').contains(['/', '?']);
            format!("{scheme}{host}.secret.invalid{}", if has_path { "/stand-in" } else { "" })
        }
        None => match serde_json::from_str::<Map<String, Value>>(text) {
            Ok(fields) => Value::from_iter(fields.into_iter().map(|(key, _)| (key, format!("[secret {name}]")))).to_string(),
            Err(_) if redact::split_login(text).is_some() => format!("[secret {name}]:[secret {name}]"),
            Err(_) => format!("[secret {name}]"),
        },
    }
}
