//! The author of a scenario's change, and the history before it.

use jiff::Timestamp;
use runner_core::cluster::history::{EntryKind, RecentEntry};
use runner_core::cluster::requirement::PolicyId;
use runner_core::policy::change::{ChangeContext, InitiatorKind, Labels};
use runner_core::policy::summary::Author;
use serde::Deserialize;

use super::change::ChangeFacts;
use super::shorthand::Time;

#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub(super) struct AuthorFacts {
    user: String,
    sudo_user: Option<String>,
    host: String,
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub(super) struct EntryFacts {
    operation: Option<EntryKind>,
    at: Option<Timestamp>,
    ago: Option<Time>,
    run: Option<String>,
    member: Option<String>,
    author: Option<AuthorFacts>,
    initiator: Option<InitiatorKind>,
    labels: Labels,
    policies: Vec<PolicyId>,
    override_reason: Option<String>,
    outcome: Option<String>,
    has_changed_voters: Option<bool>,
}

impl Default for AuthorFacts {
    fn default() -> Self {
        Self { user: "root".to_owned(), sudo_user: None, host: "scenario".to_owned() }
    }
}

impl From<AuthorFacts> for Author {
    fn from(facts: AuthorFacts) -> Self {
        let mut author = Self::default();
        (author.user, author.sudo_user, author.host) = (facts.user, facts.sudo_user, facts.host);
        author
    }
}

impl EntryFacts {
    fn into_entry(self, now: Timestamp) -> Result<RecentEntry, String> {
        let at = match (self.at, self.ago) {
            (Some(at), None) => at,
            (None, Some(Time(ago))) => now.checked_sub(ago).map_err(|_| "`ago` is too long")?,
            _ => return Err("each entry needs either `at` or `ago`, as in `ago: 10m`".to_owned()),
        };
        let operation = self.operation.unwrap_or(EntryKind::Join);
        let is_recorded = operation != EntryKind::Unrecorded;
        Ok(RecentEntry {
            operation,
            at,
            run: self.run,
            member: self.member,
            author: self.author.or_else(|| is_recorded.then(AuthorFacts::default)).map(Into::into),
            initiator: self.initiator.or(is_recorded.then_some(InitiatorKind::Operator)),
            labels: self.labels,
            policies: self.policies,
            override_reason: self.override_reason,
            outcome: self.outcome,
            has_changed_voters: self.has_changed_voters.unwrap_or(operation != EntryKind::Policy),
        })
    }
}

impl ChangeFacts {
    /// Fails with what is wrong with `history`.
    pub(super) fn describe_context(&self, now: Timestamp) -> Result<ChangeContext, String> {
        let entries: Vec<_> = self.history.iter().map(|entry| entry.clone().into_entry(now)).collect::<Result<_, _>>()?;
        if self.history_error.is_some() && !entries.is_empty() {
            return Err("a history that cannot be read has no entries: omit `history` or `historyError`".to_owned());
        }
        let mut context = ChangeContext::default();
        (context.author, context.policies) = (Some(self.author.clone().into()), self.policies.clone());
        context.history = self.history_error.clone().map_or(Ok(entries), Err);
        Ok(context)
    }
}
