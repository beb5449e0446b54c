//! Asks the operator before something is done that cannot be undone.

use std::io::{self, BufRead, IsTerminal, Write};

use runner_report::text::fit_lines;
use runner_report::{ColorChoice, Printer};

use crate::cli::invocation::stopwatch;

/// Asks a question that is answered with yes or no. Returns `None` if there is no terminal to ask on.
pub(crate) fn confirmed(question: &str) -> Option<bool> {
    if !can_ask() {
        return None;
    }
    let question = fit_lines(&format!("{question} [y/N]"), Printer::detect(ColorChoice::Never).stderr.width);
    let mut stderr = io::stderr().lock();
    let _ = write!(stderr, "{question} ");
    let _ = stderr.flush();
    drop(stderr);
    let mut answer = String::new();
    let read = stopwatch::pause(|| io::stdin().lock().read_line(&mut answer));
    Some(read.is_ok() && matches!(answer.trim(), "y" | "Y" | "yes"))
}

/// Whether there is a terminal to ask on. The printer does not count `TERM=dumb` as one, but a question needs no cursor movement.
pub(crate) fn can_ask() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}
