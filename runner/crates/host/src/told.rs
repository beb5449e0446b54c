//! Remembers what each notifier has taken, so that a watcher that tries again and again tells it
//! the same news once.

use std::collections::HashMap;

use parking_lot::Mutex;
use runner_core::event::{Event, EventKind};
use runner_core::policy::change::{Change, Notice, Occasion};
use runner_core::terms::RunKind;

/// The last news that each notifier has taken about each member.
#[derive(Debug, Default)]
pub struct Told(Mutex<HashMap<(String, String, Occasion), String>>);

/// One piece of news, reduced to what makes it the same as an earlier one.
#[derive(Clone, Debug)]
pub(crate) struct News {
    /// The members that it is about.
    subject: String,
    pub(crate) occasion: Occasion,
    gist: String,
    /// Whether nothing more will be said about the subject.
    is_final: bool,
}

impl News {
    pub(crate) fn of_notice(notice: &Notice, change: Option<&Change>) -> Self {
        let gist = match notice {
            Notice::ApprovalAwaited { reason, .. } => drop_digits(reason),
            Notice::VoterLost(_) => "lost".to_owned(),
            Notice::ChangeStarted | Notice::VoterBack(_) | Notice::VoterRemoved(_) => String::new(),
        };
        let subject = notice.voter().map_or_else(|| name_subject(change), |voter| voter.id.to_string());
        Self { subject, occasion: notice.occasion(), gist, is_final: false }
    }

    pub(crate) fn of_end(events: &[Event], change: Option<&Change>) -> Self {
        // Only a watcher that cannot use its policy tells notifiers of a check, and repeats that news.
        let first = events.first().map(|event| &event.kind);
        let is_repeated = change.is_some() || matches!(first, Some(EventKind::RunStarted { operation: RunKind::Check, .. }));
        let (gist, is_final) = match events.last().map(|event| &event.kind) {
            Some(EventKind::RunFinished { outcome, exit_status, message, .. }) => {
                (format!("{outcome}: {}", drop_digits(message)), *exit_status == 0 || !is_repeated)
            }
            _ => (String::new(), true),
        };
        Self { subject: name_subject(change), occasion: Occasion::End, gist, is_final }
    }
}

impl Told {
    /// Whether this is the last news of its kind that the plugin has taken.
    pub(crate) fn has(&self, plugin: &str, news: &News) -> bool {
        self.0.lock().get(&(plugin.to_owned(), news.subject.clone(), news.occasion)) == Some(&news.gist)
    }

    /// Notes that the plugin has taken the news.
    pub(crate) fn add(&self, plugin: &str, news: &News) {
        let mut told = self.0.lock();
        if news.is_final {
            told.retain(|(name, subject, _), _| name != plugin || *subject != news.subject);
        } else {
            told.insert((plugin.to_owned(), news.subject.clone(), news.occasion), news.gist.clone());
        }
    }
}

fn name_subject(change: Option<&Change>) -> String {
    let Some(change) = change else { return String::new() };
    let members = [&change.joining, &change.leaving].map(|member| member.as_ref().map(|it| (&it.name, it.id)));
    format!("{} {members:?}", change.operation)
}

/// Lags and times in a message differ from try to try.
fn drop_digits(text: &str) -> String {
    text.replace(|c: char| c.is_ascii_digit(), "")
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use runner_core::policy::change::Participant;
    use runner_core::terms::Outcome;

    use super::*;

    fn end(member: &str, outcome: Outcome, message: &str) -> News {
        let joining = Some(Participant { name: member.to_owned(), ..Participant::default() });
        let finished = Event::now(EventKind::RunFinished {
            outcome,
            exit_status: u8::from(outcome != Outcome::Joined),
            message: message.to_owned(),
            hints: Vec::new(),
            duration: Duration::ZERO,
            details: Default::default(),
        });
        News::of_end(&[finished], Some(&Change { joining, ..Change::default() }))
    }

    #[test]
    fn a_refusal_is_news_until_it_was_taken_and_again_after_a_success() {
        let told = Told::default();
        let frozen = end("cp-4", Outcome::PluginRefused, "frozen for 12 more hours");
        assert!(!told.has("chat", &frozen));

        told.add("chat", &frozen);
        assert!(told.has("chat", &end("cp-4", Outcome::PluginRefused, "frozen for 9 more hours")));
        assert!(!told.has("pager", &frozen));
        assert!(!told.has("chat", &end("cp-5", Outcome::PluginRefused, "frozen for 12 more hours")));
        assert!(!told.has("chat", &end("cp-4", Outcome::PluginRefused, "the ticket is closed")));

        let joined = end("cp-4", Outcome::Joined, "cp-4 is a voter");
        told.add("chat", &joined);
        assert!(!told.has("chat", &frozen) && !told.has("chat", &joined));
    }
}
