//! Converts the contract's `change` into the SDK's types.

use super::host::change as wit;
use crate::change::{Author, Change, HistoryEntry, Labels, Measurement, Participant, Policy};

pub(crate) fn read() -> Option<Change> {
    let operation = Some(wit::operation()).filter(|operation| !operation.is_empty())?;
    Some(Change {
        operation,
        run: wit::run(),
        initiator: wit::initiator(),
        labels: convert_labels(wit::labels()),
        joining: wit::joining().map(convert_participant),
        leaving: wit::leaving().map(convert_participant),
        leaving_is_lost: wit::leaving_is_lost(),
        voters_after: wit::voters_after().into_iter().map(convert_participant).collect(),
        override_reason: wit::override_reason(),
    })
}

pub(crate) fn read_member_labels(id: &str) -> Labels {
    convert_labels(wit::member_labels(id))
}

pub(crate) fn read_author() -> Option<Author> {
    wit::author().map(convert_author)
}

pub(crate) fn read_policies() -> Vec<Policy> {
    convert_policies(wit::policies())
}

pub(crate) fn read_history() -> Result<Vec<HistoryEntry>, String> {
    let convert = |entry: wit::HistoryEntry| HistoryEntry {
        operation: entry.operation,
        at_ms: entry.at_ms,
        run: entry.run,
        member: entry.member,
        author: entry.author.map(convert_author),
        initiator: entry.initiator,
        labels: convert_labels(entry.labels),
        policies: convert_policies(entry.policies),
        override_reason: entry.override_reason,
        outcome: entry.outcome,
        has_changed_voters: entry.has_changed_voters,
    };
    Ok(wit::history()?.into_iter().map(convert).collect())
}

pub(crate) fn read_metric(id: &str, name: &str) -> Result<Measurement, String> {
    let wit::Measurement { value, rate, quantile } = wit::member_metric(id, name)?;
    Ok(Measurement { value, rate, quantile })
}

pub(crate) fn read_fact(name: &str) -> Result<String, String> {
    wit::fact(name)
}

fn convert_author(wit::Identity { user, sudo_user, host }: wit::Identity) -> Author {
    Author { user, sudo_user, host }
}

fn convert_policies(policies: Vec<wit::Policy>) -> Vec<Policy> {
    policies.into_iter().map(|wit::Policy { name, digest }| Policy { name, digest }).collect()
}

fn convert_participant(participant: wit::Participant) -> Participant {
    Participant { id: participant.id, name: participant.name, labels: convert_labels(participant.labels) }
}

fn convert_labels(labels: Vec<wit::Label>) -> Labels {
    labels.into_iter().map(|label| (label.key, label.value)).collect()
}
