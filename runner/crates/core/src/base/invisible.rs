//! Shows invisible characters, which make a file wrong although it looks right in an editor.

/// Whether an editor shows this character as nothing, or as an ordinary space that it is not.
fn is_invisible(c: char) -> bool {
    let is_ordinary = matches!(c, ' ' | '\t' | '\n' | '\r');
    let is_filler = matches!(c, '\u{34f}' | '\u{2800}' | '\u{3164}' | '\u{fe00}'..='\u{fe0f}');
    !is_ordinary && (c.is_whitespace() || c.is_control() || is_filler || crate::text::invisible(c))
}

/// Writes invisible characters as `<U+200B>`. Leaves control characters to
/// [`one_line`](crate::text::one_line), which removes their whole sequences.
pub fn reveal(text: &str) -> String {
    let show = |c: char| if is_invisible(c) && !c.is_control() { format!("<U+{:04X}>", u32::from(c)) } else { c.into() };
    text.chars().map(show).collect()
}
