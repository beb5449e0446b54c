//! Converts the contract's `change` into the SDK's types.

use super::host::change as wit;
use crate::change::{Change, Labels, Participant};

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

fn convert_participant(participant: wit::Participant) -> Participant {
    Participant { id: participant.id, name: participant.name, labels: convert_labels(participant.labels) }
}

fn convert_labels(labels: Vec<wit::Label>) -> Labels {
    labels.into_iter().map(|label| (label.key, label.value)).collect()
}
