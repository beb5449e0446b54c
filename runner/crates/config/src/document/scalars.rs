//! What unquoted YAML scalars mean. YAML readers disagree about `010`, `1__0` or `tRUE`, and change
//! between releases. The rules are fixed here, so that users' files keep their meaning.

use std::collections::HashMap;

use serde_json::{Number, Value};
use serde_saphyr::granit_parser::{Event, Parser, ScalarStyle};

/// Returns the values of a text's unquoted scalars, by their offsets in characters. Scalars with a
/// standard tag, such as `!!str`, are left to the library.
pub(super) fn resolve_all(text: &str) -> HashMap<u64, Value> {
    let events = Parser::new_from_str(text).map_while(Result::ok);
    let values = events.filter_map(|(event, span)| match event {
        // An omitted value has no place of its own.
        Event::Scalar { value: word, style: ScalarStyle::Plain { .. }, tag, .. } if !word.is_empty() && word != "~" => {
            let is_typed = tag.is_some_and(|tag| tag.is_yaml_core_schema() || matches!(tag.suffix(), "" | "!" | "binary"));
            (!is_typed).then(|| (span.start.index() as u64, resolve(&word)))
        }
        _ => None,
    });
    values.collect()
}

fn resolve(word: &str) -> Value {
    match word.trim().to_ascii_lowercase().as_str() {
        "null" if word.trim() == word => Value::Null,
        "true" => true.into(),
        "false" => false.into(),
        // JSON has no such numbers.
        ".inf" | "+.inf" => ".inf".into(),
        "-.inf" => "-.inf".into(),
        ".nan" | "+.nan" | "-.nan" => ".nan".into(),
        other => {
            let number = parse_integer(other).or_else(|| Number::from_f64(other.parse().ok()?));
            number.map_or_else(|| word.into(), Value::Number)
        }
    }
}

/// Parses an integer of 64 bits. Underscores are ignored, and a leading zero does not mean octal.
fn parse_integer(word: &str) -> Option<Number> {
    let unsigned = word.strip_prefix(['+', '-']).unwrap_or(word);
    let (radix, digits) = match unsigned.split_at_checked(2) {
        Some(("0x", digits)) => (16, digits),
        Some(("0o", digits)) => (8, digits),
        Some(("0b", digits)) => (2, digits),
        _ => (10, unsigned),
    };
    if digits.contains('+') {
        return None;
    }
    let magnitude = i128::from(u64::from_str_radix(&digits.replace('_', ""), radix).ok()?);
    Number::from_i128(if word.starts_with('-') { -magnitude } else { magnitude })
}
