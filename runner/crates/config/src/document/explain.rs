//! Translates serde's error messages into plain ones.

use super::nearest::nearest;

/// A key that its mapping does not take.
pub(crate) struct UnknownKey {
    given: String,
    /// The keys that the mapping takes.
    pub(crate) known: Vec<String>,
}

impl UnknownKey {
    /// Returns the key that serde's message `said` is about, or `None` if the mistake is another one.
    pub(super) fn find(said: &str) -> Option<Self> {
        let (given, names) = unknown(said, "unknown field ")?;
        Some(Self { given: given.to_owned(), known: names.into_iter().map(str::to_owned).collect() })
    }

    /// Whether it is close to a known key.
    pub(crate) fn is_misspelt(&self) -> bool {
        nearest(&self.given, self.known.iter().map(String::as_str)).is_some()
    }

    /// Returns the hint that names the known keys.
    pub(crate) fn suggest(&self) -> String {
        choice(&self.given, &Vec::from_iter(self.known.iter().map(String::as_str)))
    }
}

/// Returns what is wrong, and a hint if there is one, for serde's message `said`.
pub(super) fn explain(said: &str) -> (String, Option<String>) {
    if let Some(key) = UnknownKey::find(said) {
        return (format!("unknown key `{}`", key.given), Some(key.suggest()));
    }
    if let Some((given, names)) = unknown(said, "unknown variant ") {
        return (format!("unknown value `{given}`"), Some(choice(given, &names)));
    }
    if let Some(name) = said.strip_prefix("missing field ") {
        return (format!("{name} is missing"), None);
    }
    if let Some((found, expected)) = said.strip_prefix("invalid type: ").and_then(|rest| rest.split_once(", expected ")) {
        let hint = match (found.split(' ').next(), expected) {
            (Some("integer" | "floating" | "boolean"), "a string") => Some("put it in quotes".to_owned()),
            (Some("null" | "unit"), _) => Some("give it a value, or remove the key".to_owned()),
            _ => None,
        };
        return (format!("expected {}, found {}", kind(expected), kind(found)), hint);
    }
    if let Some((found, expected)) = said.strip_prefix("invalid value: ").and_then(|rest| rest.split_once(", expected ")) {
        return (format!("expected {}, found {}", kind(expected), kind(found)), None);
    }
    (said.to_owned(), None)
}

/// Returns the given name and the expected names from serde's message "unknown field `x`, expected one of `a`, `b`".
fn unknown<'a>(said: &'a str, start: &str) -> Option<(&'a str, Vec<&'a str>)> {
    let rest = said.strip_prefix(start)?.strip_prefix('`')?;
    // The name comes from the file and may contain anything, so the message is split at the last "expected".
    let (given, names) = match rest.rsplit_once("`, expected ") {
        Some(cut) => cut,
        None => (rest.rsplit_once("`, there are no ")?.0, ""),
    };
    Some((given, names.split('`').skip(1).step_by(2).collect()))
}

fn choice(given: &str, names: &[&str]) -> String {
    let all = names.join(", ");
    match nearest(given, names.iter().copied()) {
        _ if names.is_empty() => "this mapping takes no keys".to_owned(),
        Some(near) if names.len() == 1 => format!("did you mean `{near}`?"),
        Some(near) => format!("did you mean `{near}`? expected one of {all}"),
        None if names.len() == 1 => format!("expected {all}"),
        None => format!("expected one of {all}"),
    }
}

/// Translates serde's name for a kind of value into YAML's.
fn kind(said: &str) -> String {
    match said {
        "map" => "a mapping".to_owned(),
        "sequence" | "a sequence" => "a list".to_owned(),
        "null" | "unit" | "unit value" => "nothing".to_owned(),
        "a map" => "a mapping".to_owned(),
        "a boolean" => "true or false".to_owned(),
        "u16" => "a whole number from 0 to 65535".to_owned(),
        "u32" | "u64" | "usize" => "a non-negative whole number".to_owned(),
        "i32" | "i64" => "a whole number".to_owned(),
        _ if said.starts_with("struct ") => "a mapping".to_owned(),
        _ => match said.split_once(' ') {
            Some(("string", text)) => format!("string {text}"),
            Some(("integer" | "boolean", value)) => value.to_owned(),
            Some(("floating", value)) => value.trim_start_matches("point ").to_owned(),
            _ => said.to_owned(),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_strange_name_does_not_confuse_it() {
        let said = "unknown field `a`, expected `b``, expected one of `name`, `source`";
        let (what, hint) = explain(said);
        assert_eq!(what, "unknown key `a`, expected `b``");
        assert_eq!(hint.unwrap(), "expected one of name, source");
    }

    #[test]
    fn kinds_have_yamls_names() {
        assert_eq!(explain("invalid type: map, expected a sequence").0, "expected a list, found a mapping");
        assert_eq!(explain("invalid type: null, expected struct Spec").0, "expected a mapping, found nothing");
        assert_eq!(explain("invalid type: integer `7`, expected a string").1.unwrap(), "put it in quotes");
    }
}
