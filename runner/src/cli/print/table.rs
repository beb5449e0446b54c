//! Prints rows as aligned columns.

use runner_report::text::pad;

use crate::cli::invocation::context::Context;

/// Writes the rows to stdout. The cells may hold text that others wrote.
pub(crate) fn print_table<const N: usize>(heading: [&str; N], rows: impl Iterator<Item = [String; N]>, context: &Context) {
    let style = context.printer.stdout.style;
    let rows = rows.map(|row| row.map(|cell| style.clean(&cell)));
    let rows: Vec<[String; N]> = std::iter::once(heading.map(str::to_owned)).chain(rows).collect();
    let widths: [usize; N] =
        std::array::from_fn(|column| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0));
    for row in rows {
        let cells: Vec<String> = row.iter().zip(widths).map(|(cell, width)| pad(cell, width)).collect();
        let _ = context.printer.data(cells.join("  ").trim_end());
    }
}
