//! Collects the checks that a run could not make, because an implementation of a trait has left a method at its default.
//!
//! A method that was added to a released trait needs a default, and that default lets the change pass. A wrapper that does not
//! forward the method would then switch a check off in silence. So each such default calls [`note`], and the run warns.

use std::collections::BTreeSet;
use std::sync::Arc;

use parking_lot::Mutex;

tokio::task_local! {
    static NOTES: Arc<Mutex<Notes>>;
}

#[derive(Default)]
struct Notes {
    noted_methods: BTreeSet<&'static str>,
    unreported: Vec<String>,
}

/// Notes that the default of `method` was called, so that nobody has checked `question`. Does nothing outside a run.
pub(crate) fn note(method: &'static str, question: &str) {
    note_because(method, question, &format!("this program does not implement {method}"));
}

/// Notes that nobody has checked `question` for another reason, such as a call of `method` that has failed.
pub(crate) fn note_because(method: &'static str, question: &str, reason: &str) {
    let _ = NOTES.try_with(|notes| {
        let mut notes = notes.lock();
        if notes.noted_methods.insert(method) {
            notes.unreported.push(format!("not checked: {question}, because {reason}"));
        }
    });
}

/// Runs the future with the notes of the current run, also in another task, or with new notes if there is no run yet.
pub(crate) fn collect<F: Future>(future: F) -> impl Future<Output = F::Output> {
    NOTES.scope(NOTES.try_with(Arc::clone).unwrap_or_default(), future)
}

/// Returns a sentence for each method that was noted since the last call.
pub(crate) fn take() -> Vec<String> {
    let taken = NOTES.try_with(|notes| std::mem::take(&mut notes.lock().unreported));
    taken.unwrap_or_default()
}
