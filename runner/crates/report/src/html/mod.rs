//! The report of a run: one HTML page that loads nothing and runs nothing.
//!
//! All text from a run's files goes through `text`, and none of it into an attribute.

use std::time::Duration;

use jiff::Timestamp;
use maud::{DOCTYPE, Markup, PreEscaped, html};
use runner_core::terms::{Outcome, Word as _};
use runner_core::{Problem, human};

use self::text::{show, show_with_code};
use crate::history::PastRun;
use crate::history::stored::StoredRecord;

mod chart;
mod members;
mod policy;
mod text;
mod timeline;

/// How every page begins, so that an earlier page can be told from another file.
pub const PAGE_START: &str = r#"<!DOCTYPE html><html lang="en" class="run-report">"#;

const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'";

/// Returns the page of a run. `program` is the name and version in its footer.
///
/// # Errors
/// Fails if the run's files cannot be read.
pub fn render_page(run: &PastRun, program: &str) -> Result<String, Problem> {
    let record = run.read_details()?;
    let title = describe_change(run, &record);
    let page = html! {
        (DOCTYPE)
        html lang="en" class="run-report" {
            head {
                meta charset="utf-8";
                meta http-equiv="Content-Security-Policy" content=(CONTENT_SECURITY_POLICY);
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (text::clean(&title)) ": " (text::clean(&run.describe_outcome())) }
                style { (PreEscaped(include_str!("page.css"))) }
            }
            body {
                (render_header(run, &record))
                (policy::render_overrides(&record))
                (members::render(&record.summary))
                (timeline::render(&record))
                (chart::render(&record))
                (policy::render_verdicts(&record))
                (policy::render_findings(&record))
                footer { "Written by " (show(program)) ". Times are UTC." }
            }
        }
    };
    Ok(page.into_string())
}

fn describe_change(run: &PastRun, record: &StoredRecord) -> String {
    match record.summary.leaving.as_ref().filter(|_| run.operation == "replace") {
        Some(old) => format!("replace {old} with {}", run.member),
        None => format!("{} {}", run.operation, run.member),
    }
}

fn render_header(run: &PastRun, record: &StoredRecord) -> Markup {
    let is_current = record.outcome == run.outcome && !run.running;
    let tone = match run.outcome.as_deref().and_then(Outcome::from_name) {
        Some(outcome) if outcome.exit_status() == 0 => "good",
        Some(_) if !run.running => "bad",
        _ => "warn",
    };
    html! {
        header {
            h1 { (show(&describe_change(run, record))) " " span.badge.(tone) { (show(&run.describe_outcome())) } }
            @if is_current {
                @if let Some(message) = &record.message { p.lead { (show_with_code(message)) } }
                @for hint in &record.hints { p.hint { "Hint: " (show_with_code(hint)) } }
            }
            @if let Some(note) = describe_gap(run, is_current) { p.note { (note) } }
            dl {
                div { dt { "Run" } dd { code { (show(&run.run)) } } }
                @if let Some(started) = run.started { div { dt { "Started" } dd { (format_time(started)) } } }
                @if let Some(duration) = run.duration_ms { div { dt { "Duration" } dd { (format_millis(duration)) } } }
                @if let Some(initiator) = &record.summary.initiator { div { dt { "Begun by" } dd { (show(initiator)) } } }
                @if let Some(author) = &record.summary.author { div { dt { "User" } dd { (show(&author.to_string())) } } }
                @if let Some(leaving) = record.summary.leaving.as_ref().filter(|_| run.operation != "remove") {
                    div { dt { "In the place of" } dd { (show(leaving)) } }
                }
                @if let Some(status) = record.exit_status.filter(|_| is_current) { div { dt { "Exit status" } dd { (status) } } }
            }
            @if !record.summary.labels.is_empty() {
                dl { div {
                    dt { "Labels" }
                    dd { @for (key, value) in &record.summary.labels { code.label { (show(key)) "=" (show(value)) } " " } }
                } }
            }
        }
    }
}

/// Says which part of the run the page cannot show.
fn describe_gap(run: &PastRun, is_current: bool) -> Option<&'static str> {
    match run.operation.as_str() {
        _ if run.running => Some("This run is going on. Its steps are recorded when it ends."),
        "init" | "start" => None,
        _ if run.record.is_none() => Some("This run left no readable record. The page shows what its journal holds."),
        _ if !is_current => Some("This run went on after its record was written. The page shows the earlier part."),
        "resume" | "rollback" => Some("This continued an earlier part of the run, whose steps are not shown."),
        _ => None,
    }
}

fn format_time(time: Timestamp) -> String {
    time.strftime("%Y-%m-%d %H:%M:%S").to_string()
}

fn format_millis(millis: u64) -> String {
    human::duration(Duration::from_millis(millis))
}

/// Returns the milliseconds from the run's start to this time.
fn measure_offset(record: &StoredRecord, time: Timestamp) -> u64 {
    let start = record.started.unwrap_or(time);
    u64::try_from(time.as_millisecond() - start.as_millisecond()).unwrap_or(0)
}

/// Returns the CSS class for a state, a severity or a verdict.
fn choose_tone(word: &str) -> &'static str {
    match word {
        "done" | "pass" | "approve" | "told" => "good",
        "warning" | "wait" | "ignored" | "running" => "warn",
        "error" | "failed" | "reject" => "bad",
        _ => "plain",
    }
}
