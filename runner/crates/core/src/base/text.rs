//! Makes untrusted text (from guests, from etcd, members' names) safe for terminals and logs: it cannot move the
//! cursor, hide text or imitate a line of runner's.

/// Returns the text as one harmless line: without escape sequences and control characters, and with spaces for line
/// breaks and tabs. A text longer than `most` characters is cut and ends in `…`.
///
/// Also removes characters that reorder or hide text on screen (bidirectional overrides, zero-width characters). Does
/// not detect look-alike letters.
pub fn one_line(text: &str, most: usize) -> String {
    let mut clean = String::with_capacity(text.len().min(most));
    let mut taken = 0;
    // Line by line, so that an escape sequence without an end hides no later line.
    let stripped: String = text.split('\n').map(console::strip_ansi_codes).collect::<Vec<_>>().join("\n");
    for c in stripped.chars() {
        let kept = match c {
            '\n' | '\r' | '\t' | '\u{b}' | '\u{c}' | '\u{2028}' | '\u{2029}' => ' ',
            c if c.is_control() || invisible(c) => continue,
            c => c,
        };
        if taken == most {
            clean.truncate(clean.trim_end().len());
            clean.push('…');
            return clean;
        }
        clean.push(kept);
        taken += 1;
    }
    clean.truncate(clean.trim_end().len());
    clean
}

/// Returns the text as one word of a command line, in quotes if a shell needs them.
pub fn quote_for_shell(word: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_=./:,@+%".contains(c);
    if !word.is_empty() && word.chars().all(is_plain) {
        word.to_owned()
    } else {
        format!("'{}'", word.chars().map(quote_character).collect::<String>())
    }
}

/// Returns a character as it stands between single quotes. An invisible one would be dropped when the command is printed.
fn quote_character(character: char) -> String {
    match character {
        '\'' => r"'\''".to_owned(),
        _ if invisible(character) => {
            let octal: Vec<_> = character.to_string().bytes().map(|byte| format!("\\{byte:03o}")).collect();
            format!(r#"'"$(printf '{}')"'"#, octal.concat())
        }
        _ => character.to_string(),
    }
}

/// Whether a name can stand in a command as it is, and is not taken for a flag.
pub(crate) fn is_plain_name(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphanumeric()) && quote_for_shell(name) == name
}

/// Whether a character has no width of its own and hides or reorders others (Unicode's bidirectional controls,
/// zero-width and tag characters).
pub(crate) fn invisible(c: char) -> bool {
    matches!(c, '\u{ad}' | '\u{61c}' | '\u{180e}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}'
        | '\u{2060}'..='\u{206f}' | '\u{feff}' | '\u{fff9}'..='\u{fffb}' | '\u{e0000}'..='\u{e007f}')
}

/// Returns a URL's host and port.
pub fn get_authority(url: &str) -> &str {
    url.split_once("://").map_or(url, |(_, rest)| rest).trim_end_matches('/')
}

/// Returns the words as a command line, with quotes where a shell needs them.
pub fn join_for_shell(words: &[String]) -> String {
    words.iter().map(|word| quote_for_shell(word)).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escape_sequences_go_and_their_text_does_not_stay() {
        assert_eq!(one_line("a\u{1b}[31mred\u{1b}[0m b", 99), "ared b");
        assert_eq!(one_line("\u{1b}]0;title\u{7}x\u{1b}]8;;http://h\u{1b}\\y", 99), "xy");
        assert_eq!(one_line("\u{9b}2Kx\u{8}\u{0}\u{7f}", 99), "x");
        assert_eq!(one_line("ends in \u{1b}", 99), "ends in");
        assert_eq!(one_line("ends in \u{1b}[12", 99), "ends in");
    }

    #[test]
    fn it_stays_on_one_line_in_one_direction() {
        assert_eq!(one_line("a\r\nrunner: approved\u{2028}b", 99), "a  runner: approved b");
        assert_eq!(one_line("abc\u{202e}def", 99), "abcdef");
        assert_eq!(one_line("grüße 🧭", 99), "grüße 🧭");
    }

    #[test]
    fn it_is_cut_by_characters() {
        assert_eq!(one_line("äöü", 3), "äöü");
        assert_eq!(one_line("äöüß", 3), "äöü…");
    }
}
