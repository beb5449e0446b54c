//! Keeps a run's events in memory, without growing with the time that the run waits.

use parking_lot::Mutex;
use runner_core::event::{Event, EventKind, EventSink};

/// How many repeating events are kept from the beginning, and as many from the end.
const KEPT_PER_END: usize = 512;

/// Keeps the events of a run. Its size is bounded: of the events that repeat (progress, waiting, and
/// the verdicts and logs of plugins), only the first 512 and the latest 512 stay. All others stay.
#[derive(Default)]
pub struct Buffer {
    events: Mutex<Vec<Event>>,
}

impl Buffer {
    /// An empty buffer.
    pub fn new() -> Self {
        Self::default()
    }

    /// The events kept so far, in order.
    pub fn events(&self) -> Vec<Event> {
        self.events.lock().clone()
    }
}

impl EventSink for Buffer {
    fn emit(&self, event: Event) {
        let mut events = self.events.lock();
        events.push(event);
        let repeating: Vec<usize> = (0..events.len()).filter(|at| is_repeating(&events[*at].kind)).collect();
        if repeating.len() > 2 * KEPT_PER_END {
            events.remove(repeating[KEPT_PER_END]);
        }
    }
}

fn is_repeating(kind: &EventKind) -> bool {
    matches!(
        kind,
        EventKind::SyncProgress(_)
            | EventKind::Waiting { .. }
            | EventKind::PluginVerdict { .. }
            | EventKind::PluginLog { .. }
    )
}

#[cfg(test)]
mod tests {
    use super::super::fixture;
    use super::*;
    use runner_core::terms::Step;

    #[test]
    fn a_run_of_ordinary_length_is_kept_whole() {
        let buffer = Buffer::new();
        fixture::joined().into_iter().for_each(|e| buffer.emit(e));
        assert_eq!(buffer.events().len(), fixture::joined().len());
    }

    #[test]
    fn a_long_wait_keeps_its_ends_and_the_events_that_do_not_repeat() {
        let buffer = Buffer::new();
        let total = 5 * KEPT_PER_END;
        for n in 0..total {
            buffer.emit(Event::now(EventKind::Waiting { step: Step::Sync, reason: n.to_string(), left: None }));
            if n == total / 2 {
                buffer.emit(Event::now(EventKind::StepStarted { step: Step::Promote }));
            }
        }

        let describe = |event: Event| match event.kind {
            EventKind::Waiting { reason, .. } => reason,
            _ => "step".to_owned(),
        };
        let kept: Vec<String> = buffer.events().into_iter().map(describe).collect();
        let ends = (0..KEPT_PER_END).chain(total - KEPT_PER_END..total);
        let mut expected: Vec<String> = ends.map(|n| n.to_string()).collect();
        expected.insert(KEPT_PER_END, "step".to_owned());
        assert_eq!(kept, expected);
    }
}
