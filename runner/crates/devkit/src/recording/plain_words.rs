//! Decides which words of a recording may leave the node: plain ones, and those of the cluster's own facts.
//!
//! A list of what to hide would miss a token under an unusual name. So every other word gets a stand-in.

use std::collections::BTreeSet;

use runner_host::Secrets;
use serde_json::Value;

/// A shorter piece of a word has too little room for a token.
const MIN_TOKEN_CHARS: usize = 12;

/// The digits of a time in nanoseconds.
const MAX_DIGITS: usize = 19;

const MAX_NAME_CHARS: usize = 40;

/// The words of one scenario.
#[derive(Default)]
pub(super) struct Words {
    known: BTreeSet<String>,
    /// The words that are not kept. Each has the number of its place.
    replaced: Vec<String>,
}

impl Words {
    /// Keeps every word of these facts from now on, such as the members' ids.
    pub(super) fn allow(&mut self, facts: &Value) {
        self.known.extend(facts.to_string().split(|it| !is_in_word(it)).map(str::to_owned));
    }

    /// Replaces the other words in what a plugin is given. The same word gets the same stand-in.
    pub(super) fn replace(&mut self, value: &mut Value) {
        let Self { known, replaced } = self;
        edit_texts(value, &mut |text| {
            replace_words(text, known, |word| {
                let place = replaced.iter().position(|other| other == word).unwrap_or(replaced.len());
                if place == replaced.len() {
                    replaced.push(word.to_owned());
                }
                format!("omitted{}", place + 1)
            })
        });
    }

    /// Makes a pattern of what a plugin has said. It may compute with a credential, so any text may stand in the place of one.
    pub(super) fn make_pattern(&self, value: &mut Value) {
        edit_texts(value, &mut |text| replace_words(&Secrets::mask(text), &self.known, |_| "*".to_owned()));
    }
}

fn edit_texts(value: &mut Value, edit: &mut impl FnMut(&str) -> String) {
    match value {
        Value::String(text) => *text = edit(text),
        Value::Array(items) => items.iter_mut().for_each(|item| edit_texts(item, edit)),
        // Nothing tells what these bytes hold.
        Value::Object(fields) if fields.len() == 1 && fields.contains_key("base64") => {
            *value = edit("[secret bytes]").into()
        }
        Value::Object(fields) => fields.values_mut().for_each(|field| edit_texts(field, edit)),
        _ => {}
    }
}

fn replace_words(text: &str, known: &BTreeSet<String>, mut replace: impl FnMut(&str) -> String) -> String {
    let mut kept = String::new();
    for part in text.split_inclusive(|it| !is_in_word(it)) {
        let word = part.trim_end_matches(|it| !is_in_word(it));
        let is_kept = word.split(['-', '_', '+']).all(is_plain) || known.contains(word);
        kept += &if is_kept { part.to_owned() } else { replace(word) + &part[word.len()..] };
    }
    kept
}

fn is_in_word(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || "-_+".contains(letter)
}

/// Whether this is short, a number, or a name of words such as `raftAppliedIndex`.
fn is_plain(piece: &str) -> bool {
    let count = |test: fn(&u8) -> bool| piece.bytes().filter(test).count();
    let length = piece.len();
    let is_number = count(u8::is_ascii_digit) == length && length <= MAX_DIGITS;
    // Random letters have more capitals and fewer vowels.
    let is_name = count(u8::is_ascii_alphabetic) == length
        && length <= MAX_NAME_CHARS
        && (count(u8::is_ascii_uppercase) * 4 <= length || count(u8::is_ascii_lowercase) == 0)
        && count(|letter| b"aeiouy".contains(&letter.to_ascii_lowercase())) * 10 >= length * 3;
    length < MIN_TOKEN_CHARS || is_number || is_name
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_plain_and_known_words_are_kept() {
        let mut words = Words::default();
        words.allow(&json!({ "id": "8e9e05c52164694d" }));
        let plain = "CHG0012345 of 8e9e05c52164694d: raftAppliedIndex 1799463600000 at 2027-01-09T03:14:42.149Z, Zürich";
        let mut value =
            json!([plain, "https://a.example/xoxb-12-Zk3Qm9XvT1pLw8?a=qwrtzpsdfghjklxcv", "xoxb-12-Zk3Qm9XvT1pLw8"]);
        words.replace(&mut value);
        assert_eq!(value, json!([plain, "https://a.example/omitted1?a=omitted2", "omitted1"]));

        let mut said = json!("Zk3Qm9XvT1pLw8, [secret hook] and redacted12 are wrong");
        words.make_pattern(&mut said);
        assert_eq!(said, "*, * and * are wrong");
    }
}
