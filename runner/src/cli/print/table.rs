//! Prints rows as aligned columns.

use runner_report::text::{fit_lines, pad};

use crate::cli::invocation::context::Context;

const COLUMN_GAP: &str = "  ";

/// Writes the rows to stdout. The cells may hold text that others wrote.
pub(crate) fn print_table<const N: usize>(heading: [&str; N], rows: impl Iterator<Item = [String; N]>, context: &Context) {
    let stream = context.printer.stdout;
    for line in align(heading, rows.map(|row| row.map(|cell| stream.style.clean(&cell))), stream.width) {
        let _ = context.printer.data(&line);
    }
}

/// Returns the lines of a table. The columns that do not fit into `width` stand below each row, so that no cell is cut.
pub(crate) fn align<const N: usize>(
    heading: [&str; N],
    rows: impl Iterator<Item = [String; N]>,
    width: Option<usize>,
) -> Vec<String> {
    let rows: Vec<[String; N]> = std::iter::once(heading.map(str::to_owned)).chain(rows).collect();
    let widths: [usize; N] =
        std::array::from_fn(|column| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0));
    let measure = |count: usize| widths[..count].iter().sum::<usize>() + COLUMN_GAP.len() * (count - 1);
    let fitting = (1..=N).rfind(|count| width.is_none_or(|width| measure(*count) <= width)).unwrap_or(1);

    let mut lines = Vec::new();
    for (number, row) in rows.iter().enumerate() {
        let cells: Vec<String> = row.iter().zip(widths).take(fitting).map(|(cell, width)| pad(cell, width)).collect();
        lines.push(cells.join(COLUMN_GAP).trim_end().to_owned());

        let others = heading.iter().zip(row).skip(fitting).filter(|(_, cell)| !cell.is_empty());
        let others: Vec<_> = others.map(|(name, cell)| format!("{}: {cell}", name.to_lowercase())).collect();
        if number > 0 && !others.is_empty() {
            lines.push(fit_lines(&format!("  {}", others.join("; ")), width));
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_columns_that_do_not_fit_stand_below_their_row() {
        let rows =
            [["cp-1", "joined", "a note of several words"], ["cp-2", "removed", ""]].map(|row| row.map(str::to_owned));
        let render = |width| align(["NAME", "OUTCOME", "NOTES"], rows.clone().into_iter(), width).join("\n");
        insta::assert_snapshot!(format!("{}\n\n{}", render(None), render(Some(26))), @r"
        NAME  OUTCOME  NOTES
        cp-1  joined   a note of several words
        cp-2  removed

        NAME  OUTCOME
        cp-1  joined
          notes: a note of several
                 words
        cp-2  removed
        ");
    }
}
