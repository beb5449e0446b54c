//! Lets control characters pass the YAML library, which refuses them even in comments. Files in use
//! have them: a form feed, a colour code in a message, a dash that was encoded twice.
//!
//! Each is replaced by one private-use character during parsing, so places stay the same.

/// The character that stands for U+0000.
const FIRST_PLACEHOLDER: u32 = 0x10_ff00;

/// Replaces control characters with placeholders.
pub(super) fn mask(text: &str) -> String {
    let find_placeholder = |c: char| char::from_u32(FIRST_PLACEHOLDER + u32::from(c)).filter(|_| is_masked(c));
    text.chars().map(|c| find_placeholder(c).unwrap_or(c)).collect()
}

/// Reverses [`mask`].
pub(super) fn unmask(text: &str) -> String {
    let find_control = |c: char| char::from_u32(u32::from(c).checked_sub(FIRST_PLACEHOLDER)?).filter(|c| is_masked(*c));
    text.chars().map(|c| find_control(c).unwrap_or(c)).collect()
}

/// NUL stays refused: it is the sign of a damaged file.
fn is_masked(c: char) -> bool {
    c.is_control() && !matches!(c, '\0' | '\t' | '\n' | '\r' | '\u{85}')
}
