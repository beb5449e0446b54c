//! Regular expressions. Those of CEL and Rego are RE2's, so a pattern is translated where Rust's syntax means something else.

/// In RE2 these classes have only ASCII.
const CLASSES: [(char, &str); 3] = [('d', "0-9"), ('s', r"\t\n\f\r "), ('w', "0-9A-Za-z_")];

/// Returns the pattern in the syntax of the library `regex`.
pub fn translate(pattern: &str) -> String {
    let (mut rest, mut translation) = (pattern, String::new());
    while let Some(first) = take_character(&mut rest) {
        match first {
            '\\' if rest.starts_with('Q') => {
                let (quoted, after) = rest[1..].split_once(r"\E").unwrap_or((&rest[1..], ""));
                translation += &escape(quoted);
                rest = after;
            }
            '\\' => translation += &translate_escape(&mut rest),
            '[' => translation += &translate_class(&mut rest),
            '{' if !starts_repetition(rest) => translation += r"\{",
            _ => translation.push(first),
        }
    }
    translation
}

/// `rest` begins behind the backslash.
fn translate_escape(rest: &mut &str) -> String {
    let Some(letter) = take_character(rest) else { return r"\".to_owned() };
    if let Some((_, class)) = CLASSES.iter().find(|(name, _)| letter.eq_ignore_ascii_case(name)) {
        return format!("[{}{class}]", if letter.is_ascii_uppercase() { "^" } else { "" });
    }
    let length = match letter {
        'b' | 'B' => return format!(r"(?-u:\{letter})"),
        '<' | '>' => return letter.to_string(),
        'p' | 'P' | 'x' | 'u' | 'U' if rest.starts_with('{') => rest.find('}').map_or(0, |end| end + 1),
        'p' | 'P' => 1,
        'x' => 2,
        _ => 0,
    };
    let (name, after) = rest.split_at_checked(length).unwrap_or(("", rest));
    *rest = after;
    format!(r"\{letter}{name}")
}

/// `rest` begins behind the opening bracket. In RE2, `[`, `&&`, `~~` and a `-` that makes no range stand for themselves.
fn translate_class(rest: &mut &str) -> String {
    let mut class = "[".to_owned();
    if let Some(after) = rest.strip_prefix('^') {
        class.push('^');
        *rest = after;
    }
    let start = class.len();
    let read_member = |first: char, rest: &mut &str| match first {
        '\\' => translate_escape(rest),
        _ => escape(&first.to_string()),
    };
    while let Some(first) = take_character(rest) {
        if first == ']' && class.len() > start {
            return class + "]";
        }
        if let Some((name, after)) = rest.split_once(":]").filter(|(name, _)| first == '[' && name.starts_with(':')) {
            class += &format!("[{name}:]");
            *rest = after;
            continue;
        }
        let member = read_member(first, rest);
        class += &member;
        let is_one_character = !["[", r"\p", r"\P"].iter().any(|group| member.starts_with(group));
        if let Some(after) = rest.strip_prefix('-').filter(|after| is_one_character && !after.starts_with(']')) {
            *rest = after;
            class.push('-');
            class.extend(take_character(rest).map(|last| read_member(last, rest)));
        }
    }
    class
}

/// Whether the text behind a `{` is like `2}`, `2,}` or `2,5}`.
fn starts_repetition(rest: &str) -> bool {
    let is_number = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    let bounds = rest.split_once('}').map(|(bounds, _)| bounds.split_once(',').unwrap_or((bounds, "")));
    bounds.is_some_and(|(least, most)| !least.is_empty() && is_number(least) && is_number(most))
}

fn take_character(rest: &mut &str) -> Option<char> {
    let first = rest.chars().next()?;
    *rest = &rest[first.len_utf8()..];
    Some(first)
}

fn escape(text: &str) -> String {
    text.chars().flat_map(|it| r"\.+*?()|[]{}^$#&-~".contains(it).then_some('\\').into_iter().chain([it])).collect()
}
