//! The news of a call, as far as a message reports it.

use runner_plugin::change::Change;
use runner_plugin::events::{Details, Found, RunFinished, RunStarted, VoterNews};
use runner_plugin::prelude::*;
use serde_json::Value;

/// The most lines of a message, and the most characters of a text in it: chat services have limits, and so do readers.
/// What the operator must do is exempt from both.
const MOST_LINES: usize = 20;
const LONGEST_TEXT: usize = 500;

/// The code of runner's own finding about an override.
const OVERRIDE_CODE: &str = "emergency-override";

/// What a call is about.
#[derive(Debug)]
pub(crate) enum News {
    Started,
    Waiting {
        reason: String,
        left_ms: u64,
    },
    Ended(RunFinished),
    VoterLost(VoterNews),
    /// A lost voter is back, or was removed.
    VoterSettled(VoterNews),
}

/// Which lines a message that is too long loses first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Rank {
    Detail,
    Cause,
    Essential,
}

/// A run or a voter, as a message reports it.
#[derive(Debug, Default)]
pub(crate) struct Story {
    pub(crate) start: Option<RunStarted>,
    pub(crate) change: Option<Change>,
    /// The news, with the kind of its event.
    pub(crate) news: Option<(String, News)>,
    /// Every event with its kind.
    pub(crate) events: Vec<(String, Value)>,
    lines: Vec<(Rank, String)>,
}

impl Story {
    /// Reads the events. Unknown kinds are kept only in `events`.
    pub(crate) fn of(events: &[Event], change: Option<Change>) -> Result<Self> {
        let lines = change.iter().flat_map(describe_change).map(|line| (Rank::Essential, line)).collect();
        let mut story = Self { change, lines, ..Self::default() };
        for event in events {
            if let Some(news) = story.add(event.details()?) {
                story.news = Some((event.kind.clone(), news));
            }
            story.events.push((event.kind.clone(), event.parse()?));
        }
        story.lines.extend(story.describe_author().map(|line| (Rank::Essential, cut(&line))));
        Ok(story)
    }

    /// Returns a field of the event with which the run has started.
    pub(crate) fn find_at_start(&self, field: &str) -> Option<&Value> {
        self.events.iter().find(|(kind, _)| kind == "run-started")?.1.get(field)
    }

    fn describe_author(&self) -> Option<String> {
        let author = self.find_at_start("author")?;
        let caller = author["sudoUser"].as_str().map(|name| format!("{name} as ")).unwrap_or_default();
        let policies = self.find_at_start("policies").and_then(Value::as_array).into_iter().flatten();
        let names: String = policies.filter_map(|policy| Some(format!(", policy {}", policy["name"].as_str()?))).collect();
        Some(format!("by {caller}{} on {}{names}", author["user"].as_str()?, author["host"].as_str()?))
    }

    pub(crate) fn news(&self) -> Option<&News> {
        self.news.as_ref().map(|(_, news)| news)
    }

    pub(crate) fn end(&self) -> Option<&RunFinished> {
        match self.news()? {
            News::Ended(end) => Some(end),
            _ => None,
        }
    }

    pub(crate) fn voter(&self) -> Option<&VoterNews> {
        match self.news()? {
            News::VoterLost(voter) | News::VoterSettled(voter) => Some(voter),
            _ => None,
        }
    }

    pub(crate) fn override_reason(&self) -> Option<&str> {
        self.change.as_ref()?.override_reason.as_deref()
    }

    /// Returns the name of the voter, or of the member that the run is about.
    pub(crate) fn member(&self) -> Option<&str> {
        self.voter().map(|voter| voter.member.as_str()).or(self.start.as_ref().map(|start| start.member.as_str()))
    }

    /// Returns the cluster's name from the settings, or else its id if the news has that.
    pub(crate) fn name_cluster<'a>(&'a self, configured: Option<&'a str>) -> Option<&'a str> {
        configured.or(self.voter().map(|voter| voter.cluster.as_str()))
    }

    /// Returns the headline, such as `join of cp-4 in prod-1: joined in 4.2 s: cp-4 is a voter`, or `None` if there is
    /// no news.
    pub(crate) fn headline(&self, cluster: Option<&str>) -> Option<String> {
        let run = self.start.as_ref().map_or_else(|| "run".to_owned(), |start| start.describe(self.change.as_ref()));
        let place = self.name_cluster(cluster).map(|name| format!(" in {name}")).unwrap_or_default();
        let text = match self.news()? {
            News::Started => format!("{run}{place}: started"),
            News::Waiting { reason, left_ms } => {
                format!("{run}{place}: waits up to {} s for approval: {reason}", left_ms.div_ceil(1000))
            }
            News::Ended(end) => {
                let took = format!("{}.{} s", end.duration_ms / 1000, end.duration_ms % 1000 / 100);
                format!("{run}{place}: {} in {took}: {}", end.outcome, end.message)
            }
            News::VoterLost(voter) | News::VoterSettled(voter) => format!("etcd{place}: {}", voter.message),
        };
        Some(flatten(&cut(&text)))
    }

    /// Returns the lines of the message after the headline, in order.
    pub(crate) fn list_lines(&self) -> Vec<String> {
        let mut lines = self.lines.clone();
        for rank in [Rank::Detail, Rank::Cause] {
            while lines.len() > MOST_LINES
                && let Some(last) = lines.iter().rposition(|(other, _)| *other == rank)
            {
                lines.remove(last);
            }
        }
        let dropped = self.lines.len() - lines.len();
        let more = (dropped > 0).then(|| format!("… and {dropped} more"));
        lines.iter().map(|(_, line)| flatten(line)).chain(more).collect()
    }

    /// Whether a run has ended well, and obeyed the policy.
    pub(crate) fn went_well(&self) -> bool {
        self.end().is_some_and(|end| end.exit_status == 0) && self.override_reason().is_none()
    }

    /// Notes an event, and returns it if it is news.
    fn add(&mut self, details: Details) -> Option<News> {
        match details {
            Details::RunStarted(start) => self.start = Some(start),
            Details::Finding(found) => self.add_finding(found),
            Details::StepFailed(failed) => {
                self.lines.push((Rank::Cause, format!("failed: {}: {}", failed.step, cut(&failed.error))));
            }
            Details::Undone(undone) => {
                self.lines.push((Rank::Detail, format!("undone: {}: {}", undone.step, cut(&undone.summary))));
            }
            Details::UndoFailed(failed) => {
                let line = format!("not undone: {}: {}; to do: {}", failed.step, cut(&failed.error), failed.remedy);
                self.lines.push((Rank::Essential, line));
            }
            Details::RunFinished(end) => {
                self.lines.extend(end.hints.iter().map(|hint| (Rank::Essential, format!("hint: {hint}"))));
                return Some(News::Ended(end));
            }
            Details::ChangeStarted(_) => return Some(News::Started),
            Details::ApprovalAwaited(wait) => return Some(News::Waiting { reason: wait.reason, left_ms: wait.left_ms }),
            Details::VoterLost(voter) => return Some(News::VoterLost(voter)),
            Details::VoterBack(voter) | Details::VoterRemoved(voter) => return Some(News::VoterSettled(voter)),
            _ => {}
        }
        None
    }

    fn add_finding(&mut self, found: Found) {
        let is_told_already = found.source == "runner" && found.code == OVERRIDE_CODE && self.override_reason().is_some();
        if found.severity == Severity::Info || is_told_already {
            return;
        }
        let remedy = found.remedy.map(|text| format!(" ({})", cut(&text))).unwrap_or_default();
        let aside = match found.waived {
            Some(reason) => format!(", waived ({})", cut(&reason)),
            None if found.monitored => ", only monitored".to_owned(),
            None => String::new(),
        };
        let rank = if found.severity == Severity::Error && aside.is_empty() { Rank::Cause } else { Rank::Detail };
        self.lines.push((rank, format!("{}{aside}: {}: {}{remedy}", found.severity, found.source, cut(&found.message))));
    }
}

/// Returns what the headline does not say about a change.
fn describe_change(change: &Change) -> Vec<String> {
    let mut lines = Vec::new();
    if let Some(reason) = &change.override_reason {
        lines.push(format!("emergency override of the policy: {reason}"));
    }
    if let Some(lost) = change.leaving.as_ref().filter(|_| change.leaving_is_lost) {
        lines.push(format!("leaves because it is down: {}", lost.describe()));
    }
    if change.initiator == "watcher" {
        lines.push("begun by the watcher".to_owned());
    }
    if !change.labels.is_empty() {
        let labels: Vec<_> = change.labels.iter().map(|(key, value)| format!("{key}={value}")).collect();
        lines.push(format!("labels: {}", cut(&labels.join(", "))));
    }
    lines
}

/// Shortens the text to `LONGEST_TEXT` characters.
fn cut(text: &str) -> String {
    match text.char_indices().nth(LONGEST_TEXT) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

/// Turns the text into one line without control characters.
fn flatten(text: &str) -> String {
    text.replace(char::is_control, " ")
}
