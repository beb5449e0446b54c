//! A diagnosis as text and as JSON: the table of members, the causes, and the next step.

use runner_core::message::Renderer;
use serde_json::{Value, json};

use super::{render_table, summarize};
use crate::printer::Style;
use crate::text::{fit_lines, wrap};
use runner_core::diagnosis::{Cause, Diagnosis};
use runner_core::terms::Severity;

/// With more steps below the next one, the output would not fit a screen.
const MAX_FURTHER_STEPS: usize = 3;

/// Returns the table of the members, and the line that sums them up. Returns nothing if no member has answered.
pub fn render_members(diagnosis: &Diagnosis, style: Style, width: Option<usize>) -> Vec<String> {
    let Some(view) = &diagnosis.view else { return Vec::new() };
    let mut lines = render_table(view, &diagnosis.waiting, style, width);
    lines.push(String::new());
    let out_of_reach = view.voters().filter(|seen| diagnosis.out_of_reach.contains(&seen.member.id)).count();
    let room = width.unwrap_or(usize::MAX);
    lines.extend(summarize(view, diagnosis.has_quorum, out_of_reach, diagnosis.fault_tolerance, style, room));
    lines
}

/// Returns each cause, and then the next step: that of the worst cause, with its alternatives. The steps of the other causes
/// stand below those causes, but only with `shows_all_steps`.
pub fn render_causes(causes: &[Cause<String>], style: Style, width: Option<usize>, shows_all_steps: bool) -> Vec<String> {
    let room = width.unwrap_or(usize::MAX);
    let render_item = |step: &String| fit_lines(&format!("  - {}", style.clean(step)), width);
    let urgent = causes.iter().position(|cause| !cause.next_steps.is_empty());
    let mut lines = Vec::new();
    let mut has_hidden_steps = false;
    for (number, cause) in causes.iter().enumerate() {
        lines.extend(render_message(cause, style, room));
        if Some(number) == urgent {
            continue;
        }
        if shows_all_steps {
            lines.extend(cause.next_steps.iter().map(render_item));
        } else {
            has_hidden_steps |= !cause.next_steps.is_empty();
        }
    }

    let Some((first, others)) = urgent.and_then(|number| causes[number].next_steps.split_first()) else { return lines };
    if has_hidden_steps {
        lines.push(style.dim("(-v shows the steps for each finding)"));
    }
    lines.push(String::new());
    lines.extend(wrap(&format!("{} {}", style.bold("next:"), style.clean(first)), room));
    if shows_all_steps || others.len() <= MAX_FURTHER_STEPS {
        lines.extend(others.iter().map(render_item));
    } else {
        // The rest is a procedure, of which no part must stand alone.
        lines.push(render_item(&others[0]));
        lines.push(render_item(&"for the other ways on, run the same command with -v".to_owned()));
    }
    lines
}

/// Returns the diagnosis as JSON. Fields may be added, but none is removed.
pub fn render_json(diagnosis: &Diagnosis, renderer: &dyn Renderer) -> Value {
    let mut value = diagnosis.view.as_ref().map_or_else(|| json!({}), super::json);
    if let Some(view) = &diagnosis.view {
        value["faultTolerance"] = json!(view.fault_tolerance().min(diagnosis.fault_tolerance.unwrap_or(0)));
    }
    value["hasQuorum"] = json!(diagnosis.has_quorum);
    value["newestMember"] = json!(diagnosis.newest);
    value["problems"] = diagnosis.causes.iter().map(|cause| json!(cause.render(renderer))).collect();
    value
}

fn render_message(cause: &Cause<String>, style: Style, width: usize) -> Vec<String> {
    let (label, dress): (&str, fn(Style, &str) -> String) = match cause.severity {
        Severity::Info => ("note", |_, line| line.to_owned()),
        Severity::Warning => ("warning", Style::yellow),
        Severity::Error => ("error", Style::red),
    };
    let message = style.clean(&format!("{label}: {} [{}]", cause.message, cause.code));
    wrap(&message, width).iter().map(|line| dress(style, line)).collect()
}
