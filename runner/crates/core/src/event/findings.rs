//! Turns findings into events.

use super::EventKind;
use crate::message::Message;
use crate::terms::Severity;
use crate::{Finding, PluginFinding};

impl Finding {
    /// Returns the event that reports this finding as runner's own.
    pub fn to_event(&self) -> EventKind<Message> {
        let Self { severity, code, message, remedy, member } = self.clone();
        let (source, code) = ("runner".to_owned(), code.name().to_owned());
        EventKind::Finding { source, severity, code, message, remedy, member, waived: None, monitored: false }
    }
}

impl PluginFinding {
    /// Returns the event that reports it. `waived` is the reason of the waiver that covers it.
    pub fn to_event(&self, plugin: &str, waived: Option<String>, monitored: bool) -> EventKind<Message> {
        let Self { severity, code, message, remedy, member } = self.clone();
        let (message, remedy) = (message.into(), remedy.map(Message::from));
        EventKind::Finding { source: plugin.to_owned(), severity, code, message, remedy, member, waived, monitored }
    }
}

/// Returns the event of a warning that is named after an operation or an outcome, because it has no code of its own.
pub(crate) fn describe_warning(name: &'static str, message: Message) -> EventKind<Message> {
    EventKind::Finding {
        source: "runner".to_owned(),
        severity: Severity::Warning,
        code: name.to_owned(),
        message,
        remedy: None,
        member: None,
        waived: None,
        monitored: false,
    }
}
