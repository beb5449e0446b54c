//! Questions to the operator.

use runner_core::Failure;

/// The person at the terminal.
pub trait Operator {
    /// Whether a person reads the output, and can answer a question.
    fn is_present(&self) -> bool;

    /// Asks a question that is answered with yes or no. Returns `None` if there is no terminal to ask on.
    fn ask(&self, question: &str) -> Option<bool>;

    /// Asks before the member `label` leaves, and fails unless the answer is yes. `verb` is what the command does to the member:
    /// "remove" or "replace".
    fn confirm_departure(&self, question: &str, label: &str, verb: &str) -> Result<(), Failure> {
        match self.ask(question) {
            Some(true) => Ok(()),
            Some(false) => Err(Failure::bad_input(format!("{label} was not {verb}d; nothing was changed"))),
            None => Err(Failure::bad_input(format!("{label} was not {verb}d: there is no terminal to ask on"))
                .hint(format!("pass --yes to {verb} it without a question"))),
        }
    }
}
