//! Comparisons of two texts.

use super::{Comparison, Conflict, Language, Operand, STARTS_WITH, Value, describe_sorted_versions};
use crate::schema::Form;

pub(super) const VERSIONS_AS_TEXTS: &str = "versions are compared as texts here, so 3.5.9 counts as newer than 3.5.16";

/// Words that a list may have beside the real choices, to mean "none" or "all of them".
const PLACEHOLDERS: [&str; 4] = ["all", "any", "default", "none"];

/// A word that begins with this many letters of a choice is taken for a misspelling of that choice.
const TELLING_LETTERS: usize = 4;

impl Comparison<'_> {
    pub(super) fn find_text_conflict(self) -> Option<Conflict> {
        let is_test_for_presence = self.other.values == [Value::FixedText("".into())];
        if is_test_for_presence || !self.other.values.iter().any(Value::is_text) {
            None
        } else if self.is_order() {
            self.find_wrong_order()
        } else if self.is_equality() || (self.operator == STARTS_WITH && !self.is_swapped) {
            self.find_impossible_text().or_else(|| self.find_other_form())
        } else {
            None
        }
    }

    fn find_wrong_order(self) -> Option<Conflict> {
        let (one, other) = (self.one, self.other);
        let has_form = |wanted| one.list_forms().any(|form| form == wanted);
        let has_text =
            |is_wanted: fn(&str) -> bool| other.list_fixed_texts().map(is_wanted).reduce(|a, b| a && b) == Some(true);
        let convert_both = |message: &str, convert: &dyn Fn(&Operand) -> Option<String>| {
            Some(Conflict::new(message, convert(one).zip(convert(other)).map(|(one, other)| self.write(&one, &other))))
        };
        if has_form(Form::Version) || (has_text(is_version) && one.values.iter().any(Value::is_text)) {
            Some(match self.write_for_versions() {
                None => Conflict::new(describe_sorted_versions(self.language) + ", where each has three numbers", None),
                meant => Conflict::new(VERSIONS_AS_TEXTS, meant),
            })
        } else if has_form(Form::VersionPart) || (has_form(Form::Label) && has_text(is_number)) {
            convert_both("numbers are compared as texts here, so 9 counts as more than 10", &|it| self.write_number(it))
        } else if has_form(Form::Label) && has_text(is_size) {
            convert_both("sizes are compared as texts here, so 9Mi counts as more than 1Gi", &|it| self.write_size(it))
        } else if has_form(Form::Time) && has_text(|text| !is_ordered_like_utc(text)) {
            let message = format!("`{}` is {}, and is compared as a text", one.source, Form::Time.describe());
            convert_both(&message, &|it| self.write_time(it))
        } else {
            None
        }
    }

    /// Finds a text of the policy that the fact can never be.
    fn find_impossible_text(self) -> Option<Conflict> {
        let (one, other, is_start) = (self.one, self.other, self.operator == STARTS_WITH);
        let form = one.list_forms().next()?;
        let is_possible = |text: &str| {
            one.list_forms().any(|form| if is_start { form.admits_start(text) } else { form.admits(text) })
                || one.list_fixed_texts().any(|fixed| fixed == text)
        };
        let are_all_fixed = other.list_forms().next().is_none();
        let mut impossible = other.list_fixed_texts().filter(|text| !is_possible(text));
        let is_hopeless = are_all_fixed && !other.list_fixed_texts().any(is_possible);
        let verb = if is_start { "never begins with" } else { "is never" };
        let Form::Choice(name, words) = form else {
            // A setting may name a member by id or by name, and be compared with both.
            let is_wrong = is_hopeless && (form != Form::Id || other.is_literal());
            // One right entry does not help the others in a list of versions.
            let is_listed_version = |text: &str| form == Form::Version && self.operator == "in" && text.contains('.');
            let text = impossible.find(|text| is_wrong || is_listed_version(text))?;
            let message = format!("`{}` {verb} {text:?}, because it is {}", one.source, form.describe());
            return Some(Conflict::new(message, self.suggest_for_form(form)));
        };
        let find_similar = |text: &str| {
            let text = text.to_ascii_lowercase();
            words.iter().find(|word| text.starts_with(word.get(..TELLING_LETTERS).unwrap_or(word)))
        };
        let is_word = |text: &str| text.starts_with(char::is_alphabetic) && !PLACEHOLDERS.contains(&text);
        let is_wrong = |text: &&str| {
            (is_hopeless && other.is_literal()) || find_similar(text).is_some() || (are_all_fixed && is_word(text))
        };
        let text = impossible.find(is_wrong)?;
        let message = format!("`{name}` {verb} {text:?}, only {}", words.join(", "));
        Some(Conflict::new(
            message,
            find_similar(text).filter(|_| text.chars().all(char::is_alphabetic)).map(|word| format!("{word:?}")),
        ))
    }

    pub(super) fn suggest_for_form(self, form: Form) -> Option<String> {
        let number = Some(self.other.source.as_str()).filter(|source| source.parse::<f64>().is_ok());
        let (source, other) = (&self.one.source, self.other.read_literal().or(number).filter(|text| !text.is_empty())?);
        let call = |cel: &str, rego: &str, text: &str| match self.language {
            Language::Cel => format!("{source}.{cel}({text:?})"),
            Language::Rego => format!("{rego}({source}, {text:?})"),
        };
        let number = other.trim_start_matches('v').trim_end_matches(['.', 'x', '*']);
        let test = match form {
            _ if self.operator == "in" => return None,
            Form::Id => return Some(self.write(&format!("{}.name", source.strip_suffix(".id")?), &self.other.source)),
            Form::Version if self.is_equality() && form.admits(number) => {
                return Some(self.write(source, &format!("{number:?}")));
            }
            Form::Version if form.admits(number) => call("startsWith", "startswith", number),
            Form::Version => call("startsWith", "startswith", &format!("{number}.")),
            _ => call("contains", "contains", other),
        };
        Some(match (self.operator, self.language) {
            ("!=", Language::Cel) => format!("!{test}"),
            ("!=", Language::Rego) => format!("not {test}"),
            _ => test,
        })
    }

    /// Finds two facts that stand for different things, such as an id and a name.
    fn find_other_form(self) -> Option<Conflict> {
        let ([Value::Text(one)], [Value::Text(other)]) = (&self.one.values[..], &self.other.values[..]) else { return None };
        let is_open = |form: &Form| matches!(form, Form::Plain | Form::Label | Form::VersionPart);
        if one == other || is_open(one) || is_open(other) || !self.is_equality() {
            return None;
        }
        let (left, right) = (&self.one.source, &self.other.source);
        let replace = |source: &str, old: &str, new: &str| Some(format!("{}{new}", source.strip_suffix(old)?));
        let meant = [(".id", ".name"), (".name", ".id")].into_iter().find_map(|(old, new)| {
            let with_left = replace(left, old, new).map(|left| self.write(&left, right));
            with_left.or_else(|| replace(right, old, new).map(|right| self.write(left, &right)))
        });
        let is_about_members = [one, other].iter().all(|form| matches!(form, Form::Id | Form::Name));
        let describe =
            |form: &Form| if let Form::Choice(name, _) = form { format!("the {name}") } else { form.describe().into() };
        let message = format!("{} is compared with {}", describe(one), describe(other));
        Some(Conflict::new(message, meant.filter(|_| is_about_members)))
    }
}

/// Whether this is like `3.5.16` or `v1.36`, and unlike the date `19.12.2026`.
fn is_version(text: &str) -> bool {
    let (numbers, _) = text.split_once('-').unwrap_or((text, ""));
    let parts: Vec<&str> = numbers.trim_start_matches('v').split('.').collect();
    (parts.len() == 3 || (parts.len() == 2 && text.starts_with('v')))
        && parts.iter().all(|part| is_number(part) && part.len() < 4)
}

/// A number with a zero in front, or a date such as `20270104`, has a fixed width. The order of texts is right for those.
fn is_number(text: &str) -> bool {
    text.parse::<u16>().is_ok_and(|number| number.to_string() == text)
}

fn is_size(text: &str) -> bool {
    text.trim_end_matches(['B', 'i']).strip_suffix(['K', 'M', 'G', 'T']).is_some_and(|number| number.parse::<f64>().is_ok())
}

/// Whether this is a time in UTC, or the beginning of one, such as `2027-01-04`.
fn is_ordered_like_utc(text: &str) -> bool {
    const PATTERN: &[u8] = b"0000-00-00T00:00:00";
    let fits = |(byte, wanted): (u8, &u8)| if *wanted == b'0' { byte.is_ascii_digit() } else { byte == *wanted };
    text.bytes().zip(PATTERN).all(fits) && (text.len() <= PATTERN.len() || text.ends_with('Z') || text.ends_with("+00:00"))
}
