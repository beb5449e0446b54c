//! The change of the members that a scenario is about.

use serde::Deserialize;

use super::facts::NewcomerFacts;
use super::file::{At, Scenario};
use super::history::{AuthorFacts, EntryFacts};
use super::metrics::MetricsFacts;
use runner_config::document::Diagnostic;
use runner_core::cluster::requirement::PolicyId;
use runner_core::policy::change::{ChangeKind, InitiatorKind, Labels};
use runner_host::Role;

/// The kinds of the events that `runner watch` sends outside of any change.
const VOTER_NEWS: [&str; 3] = ["voter-lost", "voter-back", "voter-removed"];

/// A change of the members. By default, an operator joins the newcomer.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct ChangeFacts {
    /// What the run does.
    pub operation: ChangeKind,
    /// Who began it.
    pub initiator: InitiatorKind,
    /// The run's id.
    pub run: String,
    /// The run's labels, as from `--label`.
    pub labels: Labels,
    /// The member that is removed or replaced, by name or id.
    pub leaving: Option<String>,
    /// Whether that member leaves because it is down. By default, whether the cluster's facts say that it is.
    pub leaving_is_lost: Option<bool>,
    /// Why the operator overrides the policy.
    pub override_reason: Option<String>,
    /// Whether the newcomer stays a learner.
    pub standby: bool,
    pub(super) author: AuthorFacts,
    pub(super) policies: Vec<PolicyId>,
    pub(super) history: Vec<EntryFacts>,
    pub(super) history_error: Option<String>,
    pub(super) metrics: MetricsFacts,
}

impl Default for ChangeFacts {
    fn default() -> Self {
        Self {
            operation: ChangeKind::Join,
            initiator: InitiatorKind::Operator,
            run: "scenario".to_owned(),
            labels: Labels::new(),
            leaving: None,
            leaving_is_lost: None,
            override_reason: None,
            standby: false,
            author: AuthorFacts::default(),
            policies: Vec::new(),
            history: Vec::new(),
            history_error: None,
            metrics: MetricsFacts::new(),
        }
    }
}

impl ChangeFacts {
    /// Whether a run of this change asks the promotion plugins.
    pub(super) fn has_promotion(&self) -> bool {
        self.operation != ChangeKind::Remove && !self.standby
    }

    /// Whether it has more than the facts that every call gets.
    fn describes_run(&self) -> bool {
        let Self { author, policies, history, history_error, metrics, .. } = self.clone();
        *self != Self { author, policies, history, history_error, metrics, ..Self::default() }
    }

    /// Refuses what no run can be.
    pub(super) fn check(&self, scenario: &Scenario, at: At<'_>) -> Result<(), Diagnostic> {
        let operation = self.operation;
        let refuse = |keys: &[&str], what: &str, hint: &str| Err(at(keys, what.to_owned()).hint(hint));
        if scenario.is_voter_news() && self.describes_run() {
            let hint = "omit `change`, or give only its `author`, `policies`, `history`, `historyError` and `metrics`";
            return refuse(&["change"], "the news of a voter is about no change", hint);
        }
        match (&self.leaving, matches!(operation, ChangeKind::Replace | ChangeKind::Remove)) {
            (None, true) => {
                let what = format!("`{operation}` needs the member that leaves");
                return refuse(&["change", "operation"], &what, "name it, as in `leaving: cp-3`");
            }
            (Some(_), false) => {
                let what = format!("no member leaves in a `{operation}`");
                return refuse(&["change", "leaving"], &what, "add `operation: replace` or `operation: remove`");
            }
            (None, false) if self.leaving_is_lost == Some(true) => {
                let what = format!("no member leaves in a `{operation}`");
                return refuse(&["change", "leavingIsLost"], &what, "add `operation: replace` or `remove`, and `leaving`");
            }
            _ => {}
        }
        if self.standby && matches!(operation, ChangeKind::Promote | ChangeKind::Remove) {
            return refuse(&["change", "standby"], &format!("a `{operation}` adds no standby"), "omit `standby`");
        }
        if operation == ChangeKind::Remove {
            let given =
                [("newcomer", scenario.newcomer != NewcomerFacts::default()), ("candidate", scenario.candidate.is_some())];
            if let Some((key, _)) = given.into_iter().find(|(_, is_given)| *is_given) {
                return refuse(&[key], "no member joins in a removal", &format!("omit `{key}`"));
            }
        }
        if !self.has_promotion() && scenario.find_role() == Some(Role::Promotion) {
            let (key, what) = match self.standby {
                true => ("standby", "a standby is not promoted"),
                false => ("operation", "no member is promoted in a removal"),
            };
            return refuse(&["change", key], what, "only health checks judge this change: omit `samples` and `verdict`");
        }
        Ok(())
    }
}

impl Scenario {
    /// Whether the events tell of a recovery or of a change of policies, which have an author and no change.
    pub(super) fn is_command_news(&self) -> bool {
        let first = self.events.iter().flatten().next();
        matches!(first.and_then(|event| event.get("operation")?.as_str()), Some("recover" | "policy"))
    }

    /// Whether the events are what a watcher tells about a voter.
    pub(super) fn is_voter_news(&self) -> bool {
        let last = self.events.iter().flatten().last();
        last.and_then(|event| event.get("kind")?.as_str()).is_some_and(|kind| VOTER_NEWS.contains(&kind))
    }
}
