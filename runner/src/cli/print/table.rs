//! Prints rows as aligned columns.

use runner_report::text::pad;

use crate::cli::invocation::context::Context;

/// Writes the rows to stdout. The cells may hold text that others wrote.
pub(crate) fn print_table<const N: usize>(heading: [&str; N], rows: impl Iterator<Item = [String; N]>, context: &Context) {
    let style = context.printer.stdout.style;
    for line in align(heading, rows.map(|row| row.map(|cell| style.clean(&cell)))) {
        let _ = context.printer.data(&line);
    }
}

/// Returns the lines of a table.
pub(crate) fn align<const N: usize>(heading: [&str; N], rows: impl Iterator<Item = [String; N]>) -> Vec<String> {
    let rows: Vec<[String; N]> = std::iter::once(heading.map(str::to_owned)).chain(rows).collect();
    let widths: [usize; N] =
        std::array::from_fn(|column| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0));
    let mut lines = Vec::new();
    for row in rows {
        let cells: Vec<String> = row.iter().zip(widths).map(|(cell, width)| pad(cell, width)).collect();
        lines.push(cells.join("  ").trim_end().to_owned());
    }
    lines
}
