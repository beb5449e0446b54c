//! A diagnosis as text and as JSON: the table of members, and each cause with its next steps.

use serde_json::{Value, json};

use super::{render_table, summarize};
use crate::printer::Style;
use crate::text::wrap;
use runner_core::diagnosis::{Cause, Diagnosis};
use runner_core::terms::Severity;

/// Returns the text, without a line break at the end. It is no wider than `width`, except for commands.
pub fn render_text(diagnosis: &Diagnosis, style: Style, width: Option<usize>) -> String {
    let room = width.unwrap_or(usize::MAX);
    let mut lines = Vec::new();
    if let Some(view) = &diagnosis.view {
        lines = render_table(view, &diagnosis.waiting, style, width);
        lines.push(String::new());
        let out_of_reach = view.voters().filter(|seen| diagnosis.out_of_reach.contains(&seen.member.id)).count();
        lines.extend(summarize(view, diagnosis.has_quorum, out_of_reach, diagnosis.fault_tolerance, style, room));
    }
    lines.extend(diagnosis.causes.iter().flat_map(|cause| render_cause(cause, style, room)));
    lines.join("\n")
}

/// Returns the same as JSON. Fields may be added, but none is removed.
pub fn render_json(diagnosis: &Diagnosis) -> Value {
    let mut value = diagnosis.view.as_ref().map_or_else(|| json!({}), super::json);
    if let Some(view) = &diagnosis.view {
        value["faultTolerance"] = json!(view.fault_tolerance().min(diagnosis.fault_tolerance.unwrap_or(0)));
    }
    value["hasQuorum"] = json!(diagnosis.has_quorum);
    value["newestMember"] = json!(diagnosis.newest);
    value["problems"] = json!(diagnosis.causes);
    value
}

fn render_cause(cause: &Cause, style: Style, width: usize) -> Vec<String> {
    let (label, dress): (&str, fn(Style, &str) -> String) = match cause.severity {
        Severity::Info => ("note", |_, line| line.to_owned()),
        Severity::Warning => ("warning", Style::yellow),
        Severity::Error => ("error", Style::red),
    };
    let message = style.clean(&format!("{label}: {} [{}]", cause.message, cause.code));
    let mut lines: Vec<_> = wrap(&message, width).iter().map(|line| dress(style, line)).collect();
    for step in &cause.next_steps {
        for (number, line) in wrap(&style.clean(step), width.saturating_sub(4)).iter().enumerate() {
            lines.push(format!("  {} {line}", if number == 0 { "-" } else { " " }));
        }
    }
    lines
}
