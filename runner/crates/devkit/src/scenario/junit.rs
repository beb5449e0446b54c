//! The results of scenarios as JUnit XML, which CI servers show as tests.

use std::time::Duration;

use super::report::Report;
use runner_core::Problem;
use runner_core::message::Renderer;

const DECLARATION: &str = r#"<?xml version="1.0" encoding="UTF-8"?>"#;

/// Returns a document of this name, with a test suite for each scenario file and a test case for each scenario.
pub fn format_junit(name: &str, reports: &[Report]) -> String {
    let mut lines = vec![DECLARATION.to_owned(), format!("<testsuites {}>", summarize(name, reports))];
    for suite in reports.chunk_by(|a, b| a.file == b.file) {
        lines.push(format!("  <testsuite {}>", summarize(&suite[0].file, suite)));
        lines.extend(suite.iter().flat_map(format_case));
        lines.push("  </testsuite>".to_owned());
    }
    lines.push("</testsuites>\n".to_owned());
    lines.join("\n")
}

/// Returns a document with one test case that has an error: no scenario could be run.
pub fn format_junit_error(name: &str, problem: &Problem, renderer: &dyn Renderer) -> String {
    let name = escape_attribute(name);
    let totals = format!(r#"name="{name}" tests="1" failures="0" errors="1""#);
    let headline = renderer.render(&problem.message);
    let message = escape_attribute(&headline);
    let text = renderer.render_all(&problem.hints).iter().fold(headline, |text, hint| format!("{text}\nhint: {hint}"));
    let lines = [
        DECLARATION.to_owned(),
        format!("<testsuites {totals}>"),
        format!("  <testsuite {totals}>"),
        format!(r#"    <testcase name="loading" classname="{name}">"#),
        format!(r#"      <error message="{message}">{}</error>"#, escape_text(&text)),
        "    </testcase>\n  </testsuite>\n</testsuites>\n".to_owned(),
    ];
    lines.join("\n")
}

fn summarize(name: &str, reports: &[Report]) -> String {
    let name = escape_attribute(name);
    let failures = reports.iter().filter(|report| !report.passed).count();
    let seconds = reports.iter().map(|report| report.took).sum::<Duration>().as_secs_f64();
    format!(r#"name="{name}" tests="{}" failures="{failures}" errors="0" time="{seconds:.3}""#, reports.len())
}

fn format_case(report: &Report) -> Vec<String> {
    let name = escape_attribute(&report.name);
    let file = escape_attribute(&report.file);
    let seconds = report.took.as_secs_f64();
    let mut lines = vec![format!(r#"    <testcase name="{name}" classname="{file}" file="{file}" time="{seconds:.3}">"#)];
    if !report.passed {
        let message = escape_attribute(report.differences.first().map_or("", |difference| &difference.what));
        lines.push(format!(r#"      <failure message="{message}">{}</failure>"#, escape_text(&report.to_string())));
    }
    if !report.log.is_empty() {
        lines.push(format!("      <system-out>{}</system-out>", escape_text(&report.log.join("\n"))));
    }
    lines.push("    </testcase>".to_owned());
    lines
}

/// XML 1.0 cannot hold most control characters, not even as references, so they are spelled out as `\u{1b}`.
fn escape_text(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '\n' | '\t' => escaped.push(character),
            '\0'..='\u{1f}' | '\u{7f}'..='\u{9f}' | '\u{fffe}' | '\u{ffff}' => escaped.extend(character.escape_unicode()),
            _ => escaped.push(character),
        }
    }
    escaped
}

/// A parser turns line breaks and tabs in an attribute into spaces, unless they are references.
fn escape_attribute(text: &str) -> String {
    escape_text(text).replace('"', "&quot;").replace('\n', "&#10;").replace('\t', "&#9;")
}
