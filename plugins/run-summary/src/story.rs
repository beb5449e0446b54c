//! Builds the message from the events.

use std::fmt::Write;

use runner_plugin::Severity;
use runner_plugin::change::Change;
use runner_plugin::events::{Details, Found, PluginVerdict, RunFinished};
use runner_plugin::log::Level;

/// What the events so far say about the run.
#[derive(Debug, Default)]
pub(crate) struct Story {
    /// `join of node-3`, or empty if the event of the run's start is missing.
    title: String,
    change: Option<Change>,
    steps: Vec<(String, u64, String)>,
    /// The plugins that asked to wait, how many times each, and its last reason. All reasons would take one line for
    /// each sample.
    waits: Vec<(String, u32, String)>,
    notes: Vec<String>,
}

/// The number of notes beyond which verdicts of monitored plugins are left out.
const NOTES: usize = 100;

impl Story {
    pub(crate) fn new(change: Option<Change>) -> Self {
        Self { change, ..Self::default() }
    }

    /// Returns the message for news other than the end of a run, or `None` for any other event.
    pub(crate) fn describe_news(&self, details: &Details) -> Option<(Level, String)> {
        match details {
            Details::ChangeStarted(_) => Some((Level::Info, self.add_title("started"))),
            Details::ApprovalAwaited(wait) => {
                let text = format!("waits up to {} for approval: {}", duration(wait.left_ms), wait.reason);
                Some((Level::Info, self.add_title(&text)))
            }
            Details::VoterLost(voter) => Some((Level::Error, voter.message.clone())),
            Details::VoterBack(voter) | Details::VoterRemoved(voter) => Some((Level::Info, voter.message.clone())),
            _ => None,
        }
    }

    pub(crate) fn add(&mut self, details: Details) {
        match details {
            Details::RunStarted(run) => self.title = run.describe(self.change.as_ref()),
            Details::StepFinished(step) => self.steps.push((step.step, step.duration_ms, step.summary)),
            Details::StepFailed(failed) => self.notes.push(format!("failed: {}: {}", failed.step, failed.error)),
            Details::PluginVerdict(verdict) => self.verdict(verdict),
            Details::Finding(found) => self.finding(found),
            Details::Undone(undone) => self.notes.push(format!("undone: {}: {}", undone.step, undone.summary)),
            Details::UndoFailed(failed) => {
                self.notes.push(format!("not undone: {}: {}; to do: {}", failed.step, failed.error, failed.remedy));
            }
            _ => {}
        }
    }

    fn verdict(&mut self, PluginVerdict { plugin, verdict, would, reason, .. }: PluginVerdict) {
        match verdict.as_str() {
            "monitored" if matches!(would.as_deref(), Some("reject" | "failed")) => {
                let would = if would.as_deref() == Some("reject") { "would refuse" } else { "failed" };
                self.note_once(format!("monitored: {plugin} {would}: {reason}"));
            }
            "wait" => self.waited(plugin, reason),
            "reject" | "failed" | "ignored" => self.notes.push(format!("{verdict}: {plugin}: {reason}")),
            _ => {}
        }
    }

    fn finding(&mut self, found: Found) {
        if found.severity == Severity::Info {
            return;
        }
        let waived = found.waived.map(|why| format!("waived, because {why}: ")).unwrap_or_default();
        let monitored = if found.monitored { "monitored: " } else { "" };
        let remedy = found.remedy.map(|text| format!(" ({text})")).unwrap_or_default();
        self.notes.push(format!("{waived}{monitored}{}: {}: {}{remedy}", found.severity, found.source, found.message));
    }

    /// Returns the first line of the message.
    pub(crate) fn headline(&self, end: &RunFinished) -> String {
        self.add_title(&format!("{} in {}: {}", end.outcome, duration(end.duration_ms), end.message))
    }

    fn add_title(&self, text: &str) -> String {
        if self.title.is_empty() { text.to_owned() } else { format!("{}: {text}", self.title) }
    }

    /// Returns the whole message.
    pub(crate) fn tell(&self, end: &RunFinished) -> String {
        let mut text = self.headline(end);
        let width = self.steps.iter().map(|(step, ..)| step.len()).max().unwrap_or_default();
        for (step, took, summary) in &self.steps {
            let line = format!("  {step:width$}  {:>8}  {summary}", duration(*took));
            let _ = write!(text, "\n{}", line.trim_end());
        }
        for (plugin, times, reason) in &self.waits {
            let _ = write!(text, "\n  waited: {plugin}, {}, last: {reason}", counted(*times));
        }
        for note in &self.notes {
            let _ = write!(text, "\n  {note}");
        }
        for hint in &end.hints {
            let _ = write!(text, "\n  hint: {hint}");
        }
        text
    }

    /// Adds a note, unless it is there already: a monitored plugin may give the same verdict with every sample.
    fn note_once(&mut self, note: String) {
        if !self.notes.contains(&note) && self.notes.len() < NOTES {
            self.notes.push(note);
        }
    }

    fn waited(&mut self, plugin: String, reason: String) {
        match self.waits.iter_mut().find(|(known, ..)| *known == plugin) {
            Some((_, times, last)) => (*times, *last) = (*times + 1, reason),
            None => self.waits.push((plugin, 1, reason)),
        }
    }
}

/// Formats a duration: `850 ms`, `4.2 s`, `3 min 20 s`.
fn duration(ms: u64) -> String {
    match ms {
        0..1000 => format!("{ms} ms"),
        1000..60_000 => format!("{}.{} s", ms / 1000, ms % 1000 / 100),
        _ => format!("{} min {} s", ms / 60_000, ms % 60_000 / 1000),
    }
}

fn counted(times: u32) -> String {
    match times {
        1 => "once".to_owned(),
        2 => "twice".to_owned(),
        _ => format!("{times} times"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_readable() {
        assert_eq!(
            [0, 999, 1000, 4290, 59_999, 200_500].map(duration),
            ["0 ms", "999 ms", "1.0 s", "4.2 s", "59.9 s", "3 min 20 s"]
        );
    }
}
