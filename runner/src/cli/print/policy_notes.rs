//! Prints what a run will say about its policy.

use std::path::Path;

use runner_core::change::ChangeKind;
use runner_core::pipeline::Severity;
use runner_policy::choice::NodePolicy;

use crate::cli::invocation::context::Context;

/// Prints which policy applies and which plugins are not asked, for an operator who is about to confirm this change.
pub(crate) fn print_policy_notes(policy: &NodePolicy, change: ChangeKind, log_dir: Option<&Path>, context: &Context) {
    let printer = context.printer;
    for note in policy.list_notes(change, log_dir, &context.defaults.distribution) {
        match note.severity {
            Severity::Info if note.code == "no-policy" && context.global.verbose == 0 => {}
            Severity::Info => printer.say(&printer.stderr.style.clean(&note.message)),
            Severity::Warning | Severity::Error => printer.print_warning(&note.message),
        }
    }
}
