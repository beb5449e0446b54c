//! Writes what was measured to a folder: the table as a page, and a picture of the join's steps for each kind of cluster.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use jiff::Timestamp;

use crate::report::{Report, Rows};
use crate::table;

/// The width of a picture, without its margins, and the height of a step in it.
const WIDTH: f64 = 640.0;
const STEP: usize = 24;
/// The space on the left for the steps' names, and on the right for the last time.
const NAMES: f64 = 110.0;
const MARGIN: f64 = 70.0;

/// Writes `RESULTS.md` and the pictures. Replaces those of an earlier run with the same names.
pub(crate) fn write(folder: &Path, report: &Report) -> Result<()> {
    let mut page = format!(
        "# Results\n\nWritten by `{}` on {}. [Performance](../../docs/performance.md) explains it.\n\n",
        report.command,
        Timestamp::now().strftime("%F")
    );
    for rows in report.joins.iter().filter(|rows| !rows.steps.is_empty()) {
        let name = format!("join-{}-{}-{}.svg", rows.version, rows.voters, rows.megabytes);
        put(&folder.join(&name), &picture(rows))?;
        writeln!(page, "![The steps of a join: {}]({name})\n", title(rows))?;
    }
    write!(page, "```text\n{}\n```\n", table::render(report))?;
    put(&folder.join("RESULTS.md"), &page)
}

fn put(file: &Path, text: &str) -> Result<()> {
    fs::write(file, text).with_context(|| format!("cannot write {}", file.display()))
}

fn title(rows: &Rows) -> String {
    format!("etcd {}, {} to {} voters, {} MB", rows.version, rows.voters, rows.voters + 1, rows.megabytes)
}

/// Draws the steps one after the other, by the medians of their times.
fn picture(rows: &Rows) -> String {
    let total: f64 = rows.steps.iter().map(|(_, took)| took.median).sum();
    let (width, height) = (NAMES + WIDTH + MARGIN, (rows.steps.len() + 1) * STEP + 8);
    let mut lines = vec![
        format!(
            r#"<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" font-family="sans-serif" font-size="13">"#
        ),
        format!(r#"<rect width="{width}" height="{height}" fill="white"/>"#),
        format!(r#"<text x="4" y="17" font-weight="bold">{}, nothing copied: {total:.0} ms</text>"#, title(rows)),
    ];
    let mut before = 0.0;
    for (place, (name, took)) in rows.steps.iter().enumerate() {
        let (top, x) = ((place + 1) * STEP, NAMES + before / total * WIDTH);
        // Even the shortest step can be seen.
        let long = (took.median / total * WIDTH).max(1.0);
        lines.push(format!(r#"<text x="4" y="{}">{name}</text>"#, top + 17));
        lines.push(format!(
            r##"<rect x="{x:.1}" y="{}" width="{long:.1}" height="{}" fill="#4078c0"/>"##,
            top + 4,
            STEP - 8
        ));
        lines.push(format!(r#"<text x="{:.1}" y="{}">{:.0} ms</text>"#, x + long + 4.0, top + 17, took.median));
        before += took.median;
    }
    lines.push("</svg>\n".to_owned());
    lines.join("\n")
}
