//! Finds the invisible character that makes a file wrong although it looks right in an editor.
//!
//! Such characters are valid in comments and texts, so they cannot simply be refused. One is named
//! only if the file is rejected, and is judged differently without it.

use std::fmt;

/// An invisible character and its place. Both numbers count from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, derive_more::Display)]
#[display("line {line}, column {column} has {}: {}", describe(*character), self.remedy())]
pub struct Invisible {
    /// The character.
    pub character: char,
    /// The line.
    pub line: u64,
    /// The column, in characters.
    pub column: u64,
}

impl Invisible {
    /// Returns what to do about the character.
    pub fn remedy(&self) -> &'static str {
        if self.character.is_whitespace() { "replace it with an ordinary space" } else { "delete it" }
    }
}

/// Whether an editor shows this character as nothing, or as an ordinary space that it is not.
pub fn is_invisible(c: char) -> bool {
    let is_ordinary = matches!(c, ' ' | '\t' | '\n' | '\r');
    let is_filler = matches!(c, '\u{34f}' | '\u{2800}' | '\u{3164}' | '\u{fe00}'..='\u{fe0f}');
    !is_ordinary && (c.is_whitespace() || c.is_control() || is_filler || crate::text::invisible(c))
}

/// Returns a character's name for messages: `a no-break space (U+00A0)`.
pub fn describe(c: char) -> String {
    let name = match c {
        '\u{a0}' | '\u{2007}' | '\u{202f}' => "a no-break space",
        '\u{ad}' => "a soft hyphen",
        '\u{200b}' => "a zero-width space",
        '\u{2028}' | '\u{2029}' => "a Unicode line break",
        '\u{feff}' => "a byte order mark",
        c if c.is_control() => "a control character",
        c if c.is_whitespace() => "a typographic space",
        _ => "an invisible character",
    };
    format!("{name} (U+{:04X})", u32::from(c))
}

/// Writes invisible characters as `<U+200B>`. Leaves control characters to
/// [`one_line`](crate::text::one_line), which removes their whole sequences.
pub fn reveal(text: &str) -> String {
    let show = |c: char| if is_invisible(c) && !c.is_control() { format!("<U+{:04X}>", u32::from(c)) } else { c.into() };
    text.chars().map(show).collect()
}

/// Returns the invisible character that causes a text's error, if one does. `check` returns the
/// error of a text; it is called about log₂ n times for n such characters.
pub fn find_cause(text: &str, check: impl Fn(&str) -> Option<String>) -> Option<Invisible> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let suspects: Vec<(usize, char)> = text.char_indices().filter(|(_, c)| is_invisible(*c)).collect();
    if suspects.is_empty() {
        return None;
    }

    let error = strip_columns(&check(text)?);
    let harmless = suspects.partition_point(|(offset, c)| {
        let (start, rest) = text.split_at(offset + c.len_utf8());
        check(&(clean(start) + rest)).is_some_and(|other| strip_columns(&other) == error)
    });
    let &(offset, character) = suspects.get(harmless)?;

    let before = &text[..offset];
    let line = before.matches('\n').count() as u64 + 1;
    let column = before.chars().rev().take_while(|c| *c != '\n').count() as u64 + 1;
    Some(Invisible { character, line, column })
}

/// Parses a text.
///
/// # Errors
///
/// The parser's message, or the place of the invisible character that caused it.
pub fn parse<T, E: fmt::Display>(text: &str, parser: impl Fn(&str) -> Result<T, E>) -> Result<T, String> {
    parser(text).map_err(|error| {
        let cause = find_cause(text, |text| parser(text).err().map(|error| error.to_string()));
        cause.map_or_else(|| error.to_string(), |cause| cause.to_string())
    })
}

/// Returns the text that an editor shows.
fn clean(text: &str) -> String {
    text.chars().filter_map(|c| if is_invisible(c) { c.is_whitespace().then_some(' ') } else { Some(c) }).collect()
}

/// Removes column numbers: an unrelated error moves when a character before it is deleted.
fn strip_columns(error: &str) -> String {
    let mut parts = error.split("column ");
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |text, part| text + part.trim_start_matches(|c: char| c.is_ascii_digit()))
}
