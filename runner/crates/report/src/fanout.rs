//! Passes a run's events on: one event to many readers, and to a slow reader on a thread of its own.

use std::collections::VecDeque;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use super::{Lines, LinesOptions, Printer, Terminal, TerminalOptions};
use runner_core::event::{Event, EventKind, EventSink};
use runner_core::terms::VerdictKind;

/// How many events may wait for a slow reader before those that the next of their kind outdates are dropped.
const QUEUE: usize = 10_000;

/// How long the drop of a [`Background`] waits for its reader.
const LAST_WORDS: Duration = Duration::from_secs(2);

/// Passes every event to each reader, in order.
#[derive(Clone, Default)]
pub struct Fanout<Text = String>(pub Vec<Arc<dyn EventSink<Text>>>);

/// Passes events to a reader on a thread of its own, so that a full pipe or a stopped terminal (Ctrl-S) cannot hold up
/// the run.
///
/// A reader that keeps up loses nothing. For a slower one, progress, waiting, plugin logs, and verdicts that wait or
/// approve are dropped once 10 000 events wait; everything else is kept.
pub struct Background {
    shared: Arc<Shared>,
    /// Called directly if there is no thread.
    reader: Arc<dyn EventSink>,
    threaded: bool,
    thread: Option<JoinHandle<()>>,
}

struct Shared {
    queue: Mutex<Queue>,
    changed: Condvar,
}

#[derive(Default)]
struct Queue {
    events: VecDeque<Event>,
    busy: bool,
    closed: bool,
}

impl Background {
    /// Starts a thread for `reader`. If the system cannot start one, the reader is called directly.
    pub fn spawn(reader: impl EventSink + 'static) -> Self {
        let shared = Arc::new(Shared { queue: Mutex::default(), changed: Condvar::new() });
        let reader: Arc<dyn EventSink> = Arc::new(reader);
        let work = {
            let (shared, reader) = (shared.clone(), reader.clone());
            move || {
                while let Some(event) = shared.next() {
                    reader.emit(event)
                }
            }
        };
        let thread = thread::Builder::new().name("report".to_owned()).spawn(work).ok();
        Self { shared, reader, threaded: thread.is_some(), thread }
    }

    /// The reader for an operator who watches stderr: a [`Terminal`] if stderr is one, otherwise [`Lines`] with
    /// timestamps. The runs of several clusters cannot share a terminal, and get lines.
    ///
    /// `verbose` also shows plugins' debug lines, and notifiers that had nothing to say.
    pub fn for_people(printer: &Printer, verbose: bool) -> Self {
        let (style, cluster) = (printer.stderr.style, printer.cluster);
        if printer.stderr.terminal && cluster.is_none() {
            Self::spawn(Terminal::stderr(TerminalOptions { style, verbose }))
        } else {
            Self::spawn(Lines::stderr(LinesOptions { style, verbose, cluster, timestamps: true, ..LinesOptions::default() }))
        }
    }

    /// Waits until the reader has taken every event, or until the timeout. Returns whether it has.
    pub fn flush(&self, timeout: Duration) -> bool {
        let deadline = Instant::now() + timeout;
        let mut queue = self.shared.lock();
        while !queue.events.is_empty() || queue.busy {
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return false;
            }
            queue = self.shared.changed.wait_timeout(queue, left).unwrap_or_else(PoisonError::into_inner).0;
        }
        true
    }
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the next event, or `None` when there will be no more.
    fn next(&self) -> Option<Event> {
        let mut queue = self.lock();
        queue.busy = false;
        self.changed.notify_all();
        loop {
            if let Some(event) = queue.events.pop_front() {
                queue.busy = true;
                return Some(event);
            }
            if queue.closed {
                return None;
            }
            queue = self.changed.wait(queue).unwrap_or_else(PoisonError::into_inner);
        }
    }
}

impl<Text: Clone> EventSink<Text> for Fanout<Text> {
    fn emit(&self, event: Event<Text>) {
        if let Some((last, others)) = self.0.split_last() {
            others.iter().for_each(|sink| sink.emit(event.clone()));
            last.emit(event);
        }
    }
}

impl EventSink for Background {
    fn emit(&self, event: Event) {
        if !self.threaded {
            return self.reader.emit(event);
        }
        let mut queue = self.shared.lock();
        if queue.events.len() >= QUEUE && passing(&event.kind) {
            return;
        }
        queue.events.push_back(event);
        self.shared.changed.notify_all();
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        self.shared.lock().closed = true;
        self.shared.changed.notify_all();
        let done = self.flush(LAST_WORDS);
        if let (true, Some(thread)) = (done, self.thread.take()) {
            let _ = thread.join();
        }
    }
}

/// Whether the next event of its kind outdates this one.
fn passing(kind: &EventKind) -> bool {
    match kind {
        EventKind::SyncProgress(_) | EventKind::Waiting { .. } | EventKind::PluginLog { .. } => true,
        EventKind::PluginVerdict { verdict, would, .. } => {
            matches!(would.unwrap_or(*verdict), VerdictKind::Wait | VerdictKind::Approve)
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::super::Json;
    use super::super::fixture::{self, Shared as Stream};
    use super::*;

    #[test]
    fn every_reader_gets_every_event_in_order() {
        let (a, b) = (Stream::default(), Stream::default());
        let fanout = Fanout(vec![Arc::new(Json::new(a.clone())), Arc::new(Background::spawn(Json::new(b.clone())))]);
        fixture::joined().into_iter().for_each(|e| fanout.emit(e));
        drop(fanout);
        assert_eq!(a.text(), b.text());
        assert_eq!(a.text().lines().count(), fixture::joined().len());
        Fanout::default().emit(fixture::joined().remove(0));
    }

    #[test]
    fn a_reader_that_stops_reading_does_not_hold_up_the_run() {
        /// A reader that takes no event until the test ends.
        struct Stopped(Mutex<mpsc::Receiver<()>>, Lines);
        impl EventSink for Stopped {
            fn emit(&self, event: Event) {
                let _ = self.0.lock().unwrap().recv();
                self.1.emit(event);
            }
        }
        let (go, stop) = mpsc::channel();
        let out = Stream::default();
        let lines = Lines::new(out.clone(), LinesOptions::default());
        let background = Background::spawn(Stopped(Mutex::new(stop), lines));
        let events = fixture::joined();
        let (finish, progress) = (events.last().unwrap(), events.iter().find(|e| passing(&e.kind)).unwrap());
        for _ in 0..3 * QUEUE {
            background.emit(progress.clone());
        }
        background.emit(finish.clone());
        assert!(!background.flush(Duration::from_millis(20)));
        assert!(background.shared.lock().events.len() <= QUEUE + 1);
        drop(go);
        assert!(background.flush(Duration::from_secs(3600)));
        assert!(out.text().contains("joined after"), "what cannot be missed was kept");
    }
}
