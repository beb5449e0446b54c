//! The cluster's history and the authors of changes, as rules see them.

use runner_plugin::change::{self, Author, HistoryEntry, Labels};
use serde::Serialize;

use crate::to_int;

/// An entry of the history.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct EntryFacts {
    operation: String,
    at: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    member: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    author: Option<AuthorFacts>,
    #[serde(skip_serializing_if = "Option::is_none")]
    initiator: Option<String>,
    labels: Labels,
    #[serde(skip_serializing_if = "Option::is_none")]
    override_reason: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    outcome: Option<String>,
    has_changed_voters: bool,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct AuthorFacts {
    user: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    sudo_user: Option<String>,
    host: String,
}

/// The fact's name. Converting the entries takes time, so a plugin reads them only for rules whose text has this word.
pub const NAME: &str = "history";

/// Reads the entries, or returns why they are not known.
pub fn read() -> Result<Vec<EntryFacts>, String> {
    let convert = |entry: HistoryEntry| EntryFacts {
        operation: entry.operation,
        at: to_int(entry.at_ms),
        member: entry.member,
        author: entry.author.map(Into::into),
        initiator: entry.initiator,
        labels: entry.labels,
        override_reason: entry.override_reason,
        outcome: entry.outcome,
        has_changed_voters: entry.has_changed_voters,
    };
    change::history().map(|entries| entries.into_iter().map(convert).collect()).map_err(|error| error.to_string())
}

impl From<Author> for AuthorFacts {
    fn from(Author { user, sudo_user, host, .. }: Author) -> Self {
        Self { user, sudo_user, host }
    }
}
