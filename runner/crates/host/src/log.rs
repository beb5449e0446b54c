//! The log of one plugin call. Lines are cleaned, shown within the plugin's budget and counted beyond it, and the last
//! lines are kept for a fault.

use std::collections::VecDeque;
use std::sync::Arc;

use parking_lot::Mutex;
use runner_core::message::Message;

use super::limits::Limits;
use super::redact::Redactor;
use runner_core::event::{Event, EventKind, EventSink};
use runner_core::terms::LogLevel;

/// Longest line that is shown, in characters. The rest of the line is cut off.
const MAX_LINE: usize = 1000;

/// How many lines are kept for a fault: as many as fit on a screen beside the rest.
const TAIL: usize = 20;

/// The log of one call. Clones share it, because the guest can write to it in several ways.
#[derive(Clone)]
pub(super) struct GuestLog(Arc<Mutex<Inner>>);

struct Inner {
    plugin: String,
    sink: Arc<dyn EventSink<Message>>,
    redactor: Redactor,
    lines_left: usize,
    bytes_left: usize,
    dropped: u64,
    tail: VecDeque<String>,
}

impl GuestLog {
    pub(super) fn new(plugin: &str, limits: &Limits, sink: Arc<dyn EventSink<Message>>, redactor: Redactor) -> Self {
        Self(Arc::new(Mutex::new(Inner {
            plugin: plugin.to_owned(),
            sink,
            redactor,
            lines_left: limits.log_lines,
            bytes_left: limits.log_bytes,
            dropped: 0,
            tail: VecDeque::new(),
        })))
    }

    /// Logs a message, each of its lines separately.
    pub(super) fn say(&self, level: LogLevel, message: &str) {
        let mut inner = self.0.lock();
        // Redacts before the message is split into lines, because a secret may have several lines.
        let message = inner.redactor.out(message.to_owned());
        for line in message.lines().filter(|l| !l.trim().is_empty()) {
            inner.line(level, line);
        }
    }

    /// Returns the last lines, oldest first, including lines that were not shown.
    pub(super) fn tail(&self) -> Vec<String> {
        self.0.lock().tail.iter().cloned().collect()
    }

    /// Logs how many lines were not shown, if any.
    pub(super) fn finish(&self) {
        let mut inner = self.0.lock();
        let dropped = std::mem::take(&mut inner.dropped);
        if dropped > 0 {
            inner.emit(
                LogLevel::Warn,
                format!("{dropped} more lines of this call are not shown: over the plugin's log budget"),
            );
        }
    }
}

impl Inner {
    fn line(&mut self, level: LogLevel, line: &str) {
        // Beyond the budget only the tail is updated, so that a flood costs little.
        let text = self.redactor.line(line, MAX_LINE);
        if self.tail.len() == TAIL {
            self.tail.pop_front();
        }
        self.tail.push_back(text.clone());
        if self.lines_left == 0 || self.bytes_left < text.len() {
            self.lines_left = 0;
            self.dropped += 1;
            return;
        }
        self.lines_left -= 1;
        self.bytes_left -= text.len();
        self.emit(level, text);
    }

    fn emit(&self, level: LogLevel, message: String) {
        self.sink.emit(Event::now(EventKind::PluginLog { plugin: self.plugin.clone(), level, message }));
    }
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::WithoutFlags;

    use super::*;

    #[derive(Default)]
    struct Seen(Mutex<Vec<(String, String)>>);

    impl EventSink<Message> for Seen {
        fn emit(&self, event: Event<Message>) {
            let event = event.render(&WithoutFlags);
            if let EventKind::PluginLog { level, message, .. } = event.kind {
                self.0.lock().push((level.name().to_owned(), message));
            }
        }
    }

    #[test]
    fn a_flood_is_cut_and_counted_and_its_end_is_kept() {
        let seen = Arc::new(Seen::default());
        let log = GuestLog::new("p", &Limits { log_lines: 3, ..Limits::default() }, seen.clone(), Redactor::default());
        log.say(LogLevel::Info, "a\n\nb\u{1b}[2J");
        (0..100).for_each(|i| log.say(LogLevel::Warn, &format!("line {i}")));
        log.finish();
        log.finish();
        let seen = seen.0.lock();
        let texts: Vec<_> = seen.iter().map(|(_, text)| text.as_str()).collect();
        let end = "99 more lines of this call are not shown: over the plugin's log budget";
        assert_eq!(texts, ["a", "b", "line 0", end]);
        assert_eq!(log.tail().len(), TAIL);
        assert_eq!(log.tail().last().unwrap(), "line 99");
    }

    #[test]
    fn bytes_have_a_budget_too() {
        let seen = Arc::new(Seen::default());
        let log = GuestLog::new("p", &Limits { log_bytes: 10, ..Limits::default() }, seen.clone(), Redactor::default());
        ["12345", "67890", "1"].iter().for_each(|line| log.say(LogLevel::Info, line));
        assert_eq!(seen.0.lock().len(), 2);
    }
}
