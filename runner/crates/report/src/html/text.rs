//! Prepares the texts of a run for a page that other people read. `maud` then escapes them.

use maud::{Markup, html};
use runner_core::invisible::reveal;
use runner_core::text::one_line;

/// The longest text that is shown, in characters.
const MAX_CHARS: usize = 2000;

/// The flags with free-form values. A hint repeats the run's flags, so that it can be pasted.
const SECRET_FLAGS: [&str; 2] = ["--plugin-settings=", "--etcd-arg="];

const HIDDEN: &str = "<hidden>";

/// Returns the text in an element of its own, so that right-to-left letters reorder nothing around it.
pub(super) fn show(text: &str) -> Markup {
    html! { bdi { (clean(text)) } }
}

/// Like [`show`], with the parts in backquotes as code.
pub(super) fn show_with_code(text: &str) -> Markup {
    let text = clean(text);
    let is_balanced = text.matches('`').count().is_multiple_of(2);
    let parts: Vec<&str> = if is_balanced { text.split('`').collect() } else { vec![&text] };
    html! { bdi { @for (index, part) in parts.iter().enumerate() { @if index % 2 == 1 { code { (part) } } @else { (part) } } } }
}

/// Returns one line without secrets and control characters. Invisible characters are spelled out,
/// so that two names that differ by one do not look alike.
pub(super) fn clean(text: &str) -> String {
    let line = one_line(&reveal(text), usize::MAX);
    let line = SECRET_FLAGS.iter().fold(line, |line, flag| hide_after(&line, flag, measure_shell_word));
    let line = hide_after(&line, "://", measure_credentials);
    one_line(&line, MAX_CHARS)
}

/// Hides as many bytes after each `marker` as `measure` returns for the rest of the text.
fn hide_after(text: &str, marker: &str, measure: fn(&str) -> usize) -> String {
    let mut shown = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once(marker) {
        let length = measure(after);
        shown.extend([before, marker, if length > 0 { HIDDEN } else { "" }]);
        rest = &after[length..];
    }
    shown + rest
}

/// Returns the length of the word that `quote_for_shell` has written at the start of the text.
fn measure_shell_word(text: &str) -> usize {
    let mut is_quoted = false;
    let mut is_escaped = false;
    for (index, character) in text.char_indices() {
        match character {
            _ if is_escaped => is_escaped = false,
            '\'' => is_quoted = !is_quoted,
            '\\' if !is_quoted => is_escaped = true,
            ' ' | '`' if !is_quoted => return index,
            _ => {}
        }
    }
    text.len()
}

/// Returns the length of the user and password in what follows a URL's scheme.
fn measure_credentials(text: &str) -> usize {
    text.split(['/', ' ']).next().and_then(|authority| authority.rfind('@')).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_that_may_be_secret_are_hidden() {
        for (given, shown) in [
            (
                r#"`runner promote a --plugin-settings='p={"k":"it'\''s `a` b"}' --max-lag=5` tries again"#,
                "`runner promote a --plugin-settings=<hidden> --max-lag=5` tries again",
            ),
            ("`runner join --etcd-arg=--a=b --etcd-arg=--c=d`", "`runner join --etcd-arg=<hidden> --etcd-arg=<hidden>`"),
            ("cut short: --plugin-settings='p={\"k\": \"secr", "cut short: --plugin-settings=<hidden>"),
            ("https://me:p@ss@host/a and oci://host/b@sha256:1", "https://<hidden>@host/a and oci://host/b@sha256:1"),
        ] {
            assert_eq!(clean(given), shown);
        }
    }
}
