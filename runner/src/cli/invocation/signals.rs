//! Handles Ctrl-C, SIGTERM and a closed terminal: the first signal undoes the run, the second leaves everything as it
//! is. Ctrl-Z is ignored during a run: a member whose database is being copied keeps all old pages until the copy ends, and
//! a stopped runner could hold it up until that database is full.
//!
//! One listener serves the whole command, however many runs it has. A handler stays once it is installed, so a signal
//! between two runs must be handled, too, and a signal for a finished run must not count for the next.

use std::sync::Once;

use parking_lot::Mutex;
use runner_core::Failure;
use runner_core::pipeline::Interrupt;
use runner_core::terms::Outcome;
use runner_report::Printer;
use rustix::process::{Signal as Stop, getpid, kill_process};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::Notify;

/// How the next signal is handled.
static NOW: Mutex<Answers> = Mutex::new(Answers { run: None, heard: 0, quiet: false, exits: false });

/// Wakes [`stop_requested`] at each signal.
static HEARD: Notify = Notify::const_new();

/// Starts the listener only once.
static STARTED: Once = Once::new();

struct Answers {
    /// The run to interrupt, the messages for the first and the second signal, and where to print them.
    run: Option<(Interrupt, [&'static str; 2], Printer)>,
    /// The number of signals since that run began, or since the last one ended.
    heard: usize,
    /// Whether signals are ignored here, because the member's supervisor handles them.
    quiet: bool,
    /// Whether a signal ends the program, because it waits for an answer and has changed nothing.
    exits: bool,
}

/// Starts to listen before the first run of a command that has several parts. [`between`] reports a signal that comes
/// before that run.
pub(crate) fn begin() {
    STARTED.call_once(|| {
        // Without a handler the default applies: the process ends, and its journal can be resumed.
        let signals: Result<Vec<_>, _> = kinds().into_iter().map(|kind| signal(kind).map(|stream| (kind, stream))).collect();
        if let Ok(signals) = signals {
            tokio::spawn(hear(signals));
        }
        if let Ok(stop) = signal(SignalKind::from_raw(Stop::TSTP.as_raw())) {
            tokio::spawn(keep_going(stop));
        }
    });
}

/// Starts to listen for a run. The first two signals each print what they do.
pub(crate) fn listen(printer: Printer) -> Interrupt {
    let first = "interrupted: undoing what can be undone (interrupt again to leave everything as it is and resume later)";
    for_a_run(printer, [first, "interrupted again: leaving everything as it is"])
}

/// Like [`listen`], for the promotion of a learner that runs already.
pub(crate) fn listen_for_promotion(printer: Printer) -> Interrupt {
    let first = "interrupted: stopping, unless the learner must get its vote because the voter that it replaces has left";
    for_a_run(printer, [first, "interrupted again: leaving everything as it is"])
}

/// Like [`listen`], for the removal of a member.
pub(crate) fn listen_for_removal(printer: Printer) -> Interrupt {
    for_a_run(printer, ["interrupted: stopping, unless the removal was requested already", "interrupted again: not waiting"])
}

/// Like [`listen`], for a watcher and all of its promotions.
pub(crate) fn listen_for_watcher(printer: Printer) -> Interrupt {
    for_a_run(printer, ["stopping", "interrupted again: leaving everything as it is"])
}

/// Like [`listen`], for the demo, which undoes all of its work.
pub(crate) fn listen_for_demo(printer: Printer) -> Interrupt {
    let first = "interrupted: stopping and removing everything";
    for_a_run(printer, [first, "interrupted again: not waiting for the running join"])
}

/// Ends a run within a command that goes on. [`between`] reports the signals that come from now on.
pub(crate) fn over() {
    let mut now = NOW.lock();
    (now.run, now.heard) = (None, 0);
}

/// Ends a run that has changed nothing, before a question. Until the next run, a signal ends the program.
pub(crate) fn exit_at_signal() {
    *NOW.lock() = Answers { run: None, heard: 0, quiet: false, exits: true };
}

/// Like [`over`], for a command that goes on only if nothing interrupted the run: fails if a signal came during it.
pub(crate) fn over_undisturbed() -> Result<(), Failure> {
    let mut now = NOW.lock();
    let heard = std::mem::take(&mut now.heard);
    now.run = None;
    if heard > 0 { Err(Failure::interrupted()) } else { Ok(()) }
}

/// Fails if a signal came since the last part of the command ended.
pub(crate) fn between() -> Result<(), Failure> {
    let now = NOW.lock();
    if now.run.is_none() && now.heard > 0 { Err(Failure::interrupted()) } else { Ok(()) }
}

/// Waits, between two runs of a command, until a signal ends that command.
pub(crate) async fn stop_requested() {
    loop {
        let heard = HEARD.notified();
        if between().is_err() {
            return;
        }
        heard.await;
    }
}

/// Stops handling signals: the member's supervisor handles them from now on.
pub(crate) fn hand_over() {
    let mut now = NOW.lock();
    (now.run, now.quiet) = (None, true);
}

fn for_a_run(printer: Printer, words: [&'static str; 2]) -> Interrupt {
    let interrupt = Interrupt::default();
    {
        let mut now = NOW.lock();
        // A signal that came while this run was prepared is meant for it.
        let heard = if now.run.is_none() { now.heard } else { 0 };
        if heard > 0 {
            interrupt.undo.cancel();
        }
        if heard > 1 {
            interrupt.leave.cancel();
        }
        *now = Answers { run: Some((interrupt.clone(), words, printer)), heard, quiet: false, exits: false };
    }
    begin();
    interrupt
}

/// Returns the signals that interrupt a run. A closed terminal is one of them, unless the command is to outlive it
/// (`nohup`).
fn kinds() -> Vec<SignalKind> {
    let mut kinds = vec![SignalKind::interrupt(), SignalKind::terminate()];
    if !hangup_is_ignored(&std::fs::read_to_string("/proc/self/status").unwrap_or_default()) {
        kinds.push(SignalKind::hangup());
    }
    kinds
}

/// Whether SIGHUP is ignored: it is the first bit in the mask of ignored signals, see proc_pid_status(5).
fn hangup_is_ignored(status: &str) -> bool {
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).is_some_and(|mask| mask & 1 == 1)
}

/// Handles signals until the program ends. A third signal does nothing, so that it cannot end the program in the middle
/// of its work.
async fn hear(mut signals: Vec<(SignalKind, Signal)>) {
    loop {
        let next = signals.iter_mut().map(|(_, signal)| Box::pin(signal.recv()));
        let index = futures::future::select_all(next).await.1;
        let mut now = NOW.lock();
        // A closed terminal sends SIGHUP twice, from the shell and from the kernel, and nobody is
        // left to resume the run: it must not cut off an undo.
        if now.heard > 0 && signals[index].0 == SignalKind::hangup() {
            continue;
        }
        if now.exits {
            #[expect(clippy::exit, reason = "the command's own thread is blocked until it has read an answer")]
            std::process::exit(Outcome::Interrupted.exit_status().into());
        }
        now.heard += 1;
        HEARD.notify_waiters();
        if now.quiet {
            continue;
        }
        if let (Some((interrupt, words, printer)), heard @ (1 | 2)) = (&now.run, now.heard) {
            printer.say(words[heard - 1]);
            if heard == 1 { interrupt.undo.cancel() } else { interrupt.leave.cancel() }
        }
    }
}

/// Ignores Ctrl-Z while there is a run, and says so. At other times it stops the program, as usual.
async fn keep_going(mut stop: Signal) {
    while stop.recv().await.is_some() {
        let now = NOW.lock();
        match &now.run {
            Some((_, _, printer)) => {
                printer.say("Ctrl-Z is ignored: a stopped runner could hold up the cluster; Ctrl-C ends the run")
            }
            None => drop(kill_process(getpid(), Stop::STOP)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nohup_is_respected() {
        assert!(hangup_is_ignored("Name:\tx\nSigIgn:\t0000000000000001\n"));
        assert!(!hangup_is_ignored("SigIgn:\t0000000000001000\n"));
        assert!(!hangup_is_ignored(""));
    }
}
