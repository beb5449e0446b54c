//! The steps of a run and of its undo, each with a bar for its time.

use maud::{Markup, html};

use super::text::{show, show_with_code};
use super::{choose_tone, format_millis, measure_offset};
use crate::history::stored::{Step, StoredRecord};

/// The width of the narrowest bar, in percent of the run.
const MIN_BAR_WIDTH: f64 = 1.0;

pub(super) fn render(record: &StoredRecord) -> Markup {
    let steps = record.steps.iter().map(|step| (step, false));
    let undone = record.undo.iter().filter(|step| step.state != "nothing").map(|step| (step, true));
    let mut rows: Vec<(&Step, bool)> = steps.chain(undone).collect();
    rows.sort_by_key(|(step, _)| step.started);
    let ends =
        rows.iter().map(|(step, _)| measure_offset(record, step.started).saturating_add(step.duration_ms.unwrap_or(0)));
    let total = ends.max().unwrap_or(0).max(1);

    html! {
        @if !rows.is_empty() {
            section #timeline {
                h2 { "Timeline" }
                table {
                    thead { tr { th { "Step" } th.number { "Start" } th.number { "Took" } th.bar {} th { "Result" } } }
                    tbody { @for (step, is_undo) in rows { (render_row(record, step, is_undo, total)) } }
                }
            }
        }
    }
}

fn render_row(record: &StoredRecord, step: &Step, is_undo: bool, total: u64) -> Markup {
    let start = measure_offset(record, step.started);
    let percent = |millis: u64| 100.0 * millis as f64 / total as f64;
    let width = percent(step.duration_ms.unwrap_or(0)).max(MIN_BAR_WIDTH);
    let left = percent(start).min(100.0 - width);
    let tone = if step.state == "done" { "plain" } else { choose_tone(&step.state) };
    // A step may run twice. A wait belongs to the last one that began before it.
    let waits = record.waits.iter().filter(|wait| {
        let owner = record.steps.iter().rfind(|other| other.name == wait.step && other.started <= wait.first);
        owner.is_some_and(|owner| std::ptr::eq(owner, step))
    });
    html! {
        tr {
            td.short { @if is_undo { "undo " } (show(&step.name)) }
            td.number { "+" (format_millis(start)) }
            td.number { @if let Some(duration) = step.duration_ms { (format_millis(duration)) } }
            td.bar {
                svg width="100%" height="10" aria-hidden="true" {
                    rect.(tone) x=(format!("{left:.1}%")) width=(format!("{width:.1}%")) height="10" rx="1" {}
                }
            }
            td {
                @if step.state != "done" { span.badge.(tone) { (show(&step.state)) } " " }
                @for text in step.summary.iter().chain(&step.error) { (show_with_code(text)) }
                @if let Some(remedy) = &step.remedy { div.note { (show_with_code(remedy)) } }
                @for wait in waits { div.note { "Waited: " (show(&wait.reason)) } }
            }
        }
    }
}
