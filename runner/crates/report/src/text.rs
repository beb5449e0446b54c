//! Cleans text that others wrote, so that a terminal can show it; and wraps, pads and compares text.

use console::measure_text_width;

use runner_core::text::one_line;

/// The longest message that is shown, in characters; the event stream has all of it.
const LONGEST: usize = 2_000;

/// Returns one line of harmless text, see [`one_line`], cut to the longest that is shown.
pub(crate) fn sanitize(text: &str) -> String {
    one_line(text, LONGEST)
}

/// Returns harmless text line by line, for messages that may have several lines. Drops empty lines at the end, and
/// keeps at most `most` lines.
pub(crate) fn sanitize_lines(text: &str, most: usize) -> Vec<String> {
    let mut lines: Vec<String> = text.trim_end().split('\n').take(most.saturating_add(1)).map(sanitize).collect();
    if lines.len() > most {
        lines.truncate(most);
        lines.push("…".to_owned());
    }
    lines
}

/// Converts text to ASCII, for terminals that show nothing else: characters with an equivalent are replaced by it, all
/// others by `?`.
pub(crate) fn to_ascii(text: &str) -> String {
    let mut ascii = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            c if c.is_ascii() => ascii.push(c),
            '…' => ascii.push_str("..."),
            '–' | '—' | '‑' | '−' | '·' => ascii.push('-'),
            '“' | '”' | '„' => ascii.push('"'),
            '‘' | '’' => ascii.push('\''),
            '×' => ascii.push('x'),
            'µ' | 'μ' => ascii.push('u'),
            '≥' => ascii.push_str(">="),
            '≤' => ascii.push_str("<="),
            '→' => ascii.push_str("->"),
            '\u{a0}' | '\u{2009}' | '\u{202f}' => ascii.push(' '),
            _ => ascii.push('?'),
        }
    }
    ascii
}

/// Breaks text at spaces into lines of at most `width` columns.
///
/// A word and a command in backquotes are never broken, so that they can be copied. One that is too wide gets a line of its own.
pub fn wrap(text: &str, width: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    let mut column = 0;
    for word in split_words(text) {
        let wide = measure_text_width(word);
        if column > 0 && column + 1 + wide > width {
            lines.push(String::new());
            column = 0;
        }
        if column > 0 {
            push(&mut lines, " ");
            column += 1;
        }
        push(&mut lines, word);
        column += wide;
    }
    lines
}

/// Wraps each line that is wider than `width`. The further lines of an indented line, or of an item of a list, are indented, too.
/// Without a width, the text stays as it is.
pub fn fit_lines(text: &str, width: Option<usize>) -> String {
    let Some(width) = width else { return text.to_owned() };
    let mut lines = Vec::new();
    for line in text.split('\n') {
        if measure_text_width(line) <= width {
            lines.push(line.to_owned());
            continue;
        }
        let (margin, rest) = line.split_at(measure_margin(line));
        let wrapped = wrap(rest, width.saturating_sub(margin.len()));
        lines.push(format!("{margin}{}", wrapped.join(&format!("\n{}", " ".repeat(margin.len())))));
    }
    lines.join("\n")
}

/// Returns the length of the indentation, with a list's mark such as `- ` or `1. `, or with a label such as `Lost:` that is aligned.
fn measure_margin(line: &str) -> usize {
    let text = line.trim_start_matches(' ');
    let (first, rest) = text.split_once(' ').unwrap_or_default();
    let is_indented = text.len() < line.len();
    let is_mark = first.is_ascii() && (first == "-" || first.ends_with(['.', ':']));
    let body = if is_indented && is_mark { rest.trim_start_matches(' ') } else { text };
    line.len() - body.len()
}

/// Splits text at the spaces that are not between backquotes.
fn split_words(text: &str) -> Vec<&str> {
    let mut words = Vec::new();
    let (mut start, mut is_quoted) = (0, false);
    for (at, character) in text.char_indices() {
        match character {
            '`' => is_quoted = !is_quoted && text[at + 1..].contains('`'),
            ' ' if !is_quoted => {
                words.push(&text[start..at]);
                start = at + 1;
            }
            _ => {}
        }
    }
    words.push(&text[start..]);
    words.retain(|word| !word.is_empty());
    words
}

/// Joins the items by commas and breaks them into lines. A break falls only between items.
pub(crate) fn wrap_items(items: &[String], width: usize) -> Vec<String> {
    // Spaces within an item are made non-breaking until the lines are made.
    let glued: Vec<String> = items.iter().map(|item| item.replace(' ', "\u{a0}")).collect();
    wrap(&glued.join(", "), width).iter().map(|line| line.replace('\u{a0}', " ")).collect()
}

/// The part of a message that stays the same when it is repeated with other numbers: "lag is 12 entries" and "lag is 9
/// entries" have the same shape.
///
/// Every word with a digit becomes `#`, a unit after it is dropped, and several `#` in a row become one.
pub fn shape(text: &str) -> String {
    const UNITS: &[&str] = &[
        "ns", "us", "µs", "ms", "s", "m", "h", "d", "B", "KiB", "MiB", "GiB", "TiB", "KiB/s", "MiB/s", "GiB/s", "B/s", "%",
    ];
    let mut words: Vec<&str> = Vec::new();
    for word in text.split_whitespace().take(64) {
        let unit = UNITS.contains(&word.trim_end_matches([',', '.', ';', ':', ')']));
        if word.chars().any(|c| c.is_ascii_digit()) || (unit && words.last() == Some(&"#")) {
            if words.last() != Some(&"#") {
                words.push("#");
            }
        } else {
            words.push(word);
        }
    }
    words.join(" ")
}

/// Pads text with spaces to `width` columns. Escape sequences do not count.
pub fn pad(text: &str, width: usize) -> String {
    format!("{text}{}", " ".repeat(width.saturating_sub(measure_text_width(text))))
}

/// Pads text with spaces on the left.
pub(crate) fn pad_left(text: &str, width: usize) -> String {
    format!("{}{text}", " ".repeat(width.saturating_sub(measure_text_width(text))))
}

fn push(lines: &mut [String], text: &str) {
    if let Some(line) = lines.last_mut() {
        line.push_str(text);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_wrapped_line_keeps_its_margin_and_a_pipe_gets_no_wrapping() {
        let text = "one two three\n  1. four five six\n  Lost: a b c d\nx  y";
        assert_eq!(
            fit_lines(text, Some(12)),
            "one two\nthree\n  1. four\n     five\n     six\n  Lost: a b\n        c d\nx  y"
        );
        assert_eq!(fit_lines(text, None), text);
    }

    #[test]
    fn a_command_stays_on_one_line() {
        assert_eq!(wrap("then (`runner remove 1f`) or ` a b", 9), ["then", "(`runner remove 1f`)", "or ` a b"]);
        let lines = wrap("run `runner promote a --plugins='b  c'`, and wait", 12);
        assert_eq!(lines, ["run", "`runner promote a --plugins='b  c'`,", "and wait"]);
    }

    #[test]
    fn escape_sequences_do_not_reach_the_terminal() {
        for (given, shown) in [
            ("plain", "plain"),
            ("\u{1b}[2J\u{1b}[1;31mred\u{1b}[0m", "red"),
            ("a\u{1b}]0;a new title\u{7}b", "ab"),
            ("a\u{1b}]52;c;c2VjcmV0\u{1b}\\b", "ab"),
            ("a\u{1b}]8;;https://example.org\u{1b}\\link\u{1b}]8;;\u{1b}\\b", "alinkb"),
            ("a\u{1b}]0;no end\nnext line", "a next line"),
            ("a\u{1b}P1;2|dcs\u{1b}\\b\u{1b}(Bc\u{1b}7d\u{1b}", "abcd"),
            ("a\u{9b}31mb\u{9d}0;title\u{9c}c", "ab0;titlec"),
            ("one\r\ntwo\tthree\u{8}\u{0}\u{7f}", "one  two three"),
            ("safe\u{202e}txt.exe\u{200b}", "safetxt.exe"),
            ("\u{1b}[31\u{1b}[32mgreen", "green"),
            ("größer ✓ 表", "größer ✓ 表"),
        ] {
            assert_eq!(sanitize(given), shown, "{given:?}");
        }
    }

    #[test]
    fn what_is_very_long_is_cut() {
        assert_eq!(sanitize(&"x".repeat(2_000)).chars().count(), 2_000);
        assert_eq!(sanitize(&"x".repeat(1_000_000)).chars().count(), 2_001);
        assert_eq!(sanitize_lines("a\nb\n\u{1b}[1mc\n\n", 5), ["a", "b", "c"]);
        assert_eq!(sanitize_lines("a\nb\nc", 2), ["a", "b", "…"]);
    }

    #[test]
    fn alike_is_what_differs_in_numbers_only() {
        assert_eq!(shape("lag is 123, must be below 10"), shape("lag is 4, must be below 10"));
        assert_eq!(shape("stable for 350 ms of 2 s"), shape("stable for 1.2 s of 2 s"));
        assert_eq!(shape("held for 2 m 05 s"), shape("held for 59 s"));
        assert_ne!(shape("the leader changed"), shape("lag is 3"));
    }

    #[test]
    fn lines_break_only_at_spaces() {
        assert_eq!(wrap("one two three four", 9), ["one two", "three", "four"]);
        assert_eq!(wrap("abcdefghijkl mn", 8), ["abcdefghijkl", "mn"]);
        assert_eq!(wrap("", 20), [""]);
        assert_eq!(wrap_items(&["a b".to_owned(), "c d".to_owned(), "e f".to_owned()], 9), ["a b, c d,", "e f"]);
        assert_eq!(wrap("表表表 表表", 8), ["表表表", "表表"]);
    }

    proptest! {
        #[test]
        fn nothing_that_a_terminal_obeys_is_left(text in "(\\PC|[\\x00-\\x1f\\x7f-\\x9f\\[\\];mP\\\\]){0,40}") {
            let clean = sanitize(&text);
            prop_assert!(!clean.chars().any(char::is_control), "{clean:?}");
            prop_assert_eq!(sanitize(&clean), clean.clone());
            prop_assert!(to_ascii(&clean).is_ascii());
        }

        #[test]
        fn wrapped_lines_fit(text in "[a-z表 ]{0,80}", width in 8usize..40) {
            for line in wrap(&text, width) {
                prop_assert!(measure_text_width(&line) <= width || !line.contains(' '));
            }
        }
    }
}
