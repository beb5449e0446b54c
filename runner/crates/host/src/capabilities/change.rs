//! `change`: the change of the members that the call is about.

use runner_core::cluster::history::RecentEntry;
use runner_core::cluster::metrics::{Measurement, find_measurement};
use runner_core::cluster::requirement::PolicyId;
use runner_core::policy::change::{Change, Labels, Participant};
use runner_core::policy::summary::Author;

use crate::bindings::runner::plugin::change as wit;
use crate::named_facts::read_fact;
use crate::state::{Ctx, millis};

type Result<T> = wasmtime::Result<T>;

impl Ctx {
    /// Reads one fact of the change. Returns its type's empty value if the call is about none.
    fn read_change<T: Default>(&mut self, fact: impl FnOnce(&Change) -> T) -> Result<T> {
        self.host_call()?;
        Ok(self.subject.change.as_deref().map(fact).unwrap_or_default())
    }

    /// Returns the value of `key` among the labels that `find` chooses.
    pub(super) fn read_label(&mut self, key: &str, find: impl FnOnce(&Change) -> Option<&Labels>) -> Result<Option<String>> {
        self.meter.take(key.len())?;
        let value = self.read_change(|change| find(change)?.get(key).cloned())?;
        self.optional_text(value)
    }

    fn give_labels(&mut self, labels: Labels) -> Result<Vec<wit::Label>> {
        labels.into_iter().map(|(key, value)| Ok(wit::Label { key: self.text(key)?, value: self.text(value)? })).collect()
    }

    fn give_participant(&mut self, participant: Participant) -> Result<wit::Participant> {
        Ok(wit::Participant {
            id: self.optional_text(participant.id.map(|id| id.to_string()))?,
            name: self.text(participant.name)?,
            labels: self.give_labels(participant.labels)?,
        })
    }

    fn give_author(&mut self, author: Option<Author>) -> Result<Option<wit::Identity>> {
        let Some(Author { user, sudo_user, host, .. }) = author else { return Ok(None) };
        Ok(Some(wit::Identity { user: self.text(user)?, sudo_user: self.optional_text(sudo_user)?, host: self.text(host)? }))
    }

    fn give_policies(&mut self, policies: Vec<PolicyId>) -> Result<Vec<wit::Policy>> {
        policies.into_iter().map(|it| Ok(wit::Policy { name: self.text(it.name)?, digest: self.text(it.digest)? })).collect()
    }

    fn give_entry(&mut self, entry: RecentEntry) -> Result<wit::HistoryEntry> {
        Ok(wit::HistoryEntry {
            operation: self.text(entry.operation.to_string())?,
            at_ms: millis(entry.at),
            run: self.optional_text(entry.run)?,
            member: self.optional_text(entry.member)?,
            author: self.give_author(entry.author)?,
            initiator: self.optional_text(entry.initiator.map(|initiator| initiator.to_string()))?,
            labels: self.give_labels(entry.labels)?,
            policies: self.give_policies(entry.policies)?,
            override_reason: self.optional_text(entry.override_reason)?,
            outcome: self.optional_text(entry.outcome)?,
            has_changed_voters: entry.has_changed_voters,
        })
    }
}

impl wit::Host for Ctx {
    fn operation(&mut self) -> Result<String> {
        let operation = self.read_change(|change| change.operation.to_string())?;
        self.text(operation)
    }

    fn run(&mut self) -> Result<String> {
        let run = self.read_change(|change| change.run.clone())?;
        self.text(run)
    }

    fn initiator(&mut self) -> Result<String> {
        let initiator = self.read_change(|change| change.initiator.to_string())?;
        self.text(initiator)
    }

    fn labels(&mut self) -> Result<Vec<wit::Label>> {
        let labels = self.read_change(|change| change.labels.clone())?;
        self.give_labels(labels)
    }

    fn joining(&mut self) -> Result<Option<wit::Participant>> {
        self.read_change(|change| change.joining.clone())?.map(|joining| self.give_participant(joining)).transpose()
    }

    fn leaving(&mut self) -> Result<Option<wit::Participant>> {
        self.read_change(|change| change.leaving.clone())?.map(|leaving| self.give_participant(leaving)).transpose()
    }

    fn leaving_is_lost(&mut self) -> Result<bool> {
        self.read_change(|change| change.leaving_is_lost)
    }

    fn voters_after(&mut self) -> Result<Vec<wit::Participant>> {
        let voters = self.read_change(|change| change.voters_after.clone())?;
        voters.into_iter().map(|voter| self.give_participant(voter)).collect()
    }

    fn member_labels(&mut self, id: String) -> Result<Vec<wit::Label>> {
        self.meter.take(id.len())?;
        let labels = self.read_change(|change| change.member_labels.get(&id).cloned().unwrap_or_default())?;
        self.give_labels(labels)
    }

    fn override_reason(&mut self) -> Result<Option<String>> {
        let reason = self.read_change(|change| change.override_reason.clone())?;
        self.optional_text(reason)
    }

    fn author(&mut self) -> Result<Option<wit::Identity>> {
        self.host_call()?;
        self.give_author(self.subject.context.author.clone())
    }

    fn policies(&mut self) -> Result<Vec<wit::Policy>> {
        self.host_call()?;
        self.give_policies(self.subject.context.policies.clone())
    }

    fn history(&mut self) -> Result<std::result::Result<Vec<wit::HistoryEntry>, String>> {
        self.host_call()?;
        match self.subject.context.history.clone() {
            Ok(entries) => entries.into_iter().map(|entry| self.give_entry(entry)).collect::<Result<_>>().map(Ok),
            Err(why) => self.text(why).map(Err),
        }
    }

    fn member_metric(&mut self, id: String, name: String) -> Result<std::result::Result<wit::Measurement, String>> {
        self.host_call()?;
        self.meter.take(id.len() + name.len())?;
        match find_measurement(&self.subject.context.metrics, &id, &name) {
            Ok(measured @ Measurement { value, rate, quantile }) => {
                let read = (name, measured);
                if !self.read_metrics.contains(&read) {
                    self.read_metrics.push(read);
                }
                Ok(Ok(wit::Measurement { value, rate, quantile }))
            }
            Err(why) => self.text(why).map(Err),
        }
    }

    fn fact(&mut self, name: String) -> Result<std::result::Result<String, String>> {
        self.host_call()?;
        self.meter.take(name.len())?;
        let Some(change) = &self.subject.change else {
            return self.text("this call is about no change of the members".to_owned()).map(Err);
        };
        match read_fact(&name, change, &self.subject.context) {
            Ok(fact) => self.text(fact.to_string()).map(Ok),
            Err(why) => self.text(why).map(Err),
        }
    }
}
