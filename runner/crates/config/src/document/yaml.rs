//! Parses YAML into a tree in which every value has its place.

use std::fmt;
use std::path::Path;

use serde::de::{Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::{Number, Value};
use serde_saphyr::{DuplicateKeyPolicy, Options, Spanned};

use super::diagnostic::{Diagnostic, Location};
use super::format::Format;
use super::tree::{Content, Key, Node};

/// Parses every document in a text and skips the empty ones. A mapping may hold a key twice: see
/// [`Node::remove_repeated`].
///
/// # Errors
///
/// Fails if the text is not valid YAML, or if it exceeds the limits, with the place.
pub(super) fn documents(format: &Format, file: &Path, text: &str) -> Result<Vec<Node>, Diagnostic> {
    serde_saphyr::from_multiple_with_options(text, options(format)).map_err(|error| {
        let location =
            error.location().map_or(Location::START, |at| Location { line: at.line().max(1), column: at.column().max(1) });
        let diagnostic = Diagnostic::of_file(file, what(error.without_snippet(), format.noun)).at(location);
        let tab = indented_by_tab(text, location.line);
        if tab { diagnostic.hint("YAML does not allow tabs for indentation: use spaces") } else { diagnostic }
    })
}

/// Whether this line, or the one before it, is indented with a tab. The parser reports the error there or a line later.
fn indented_by_tab(text: &str, line: u64) -> bool {
    let line = usize::try_from(line).unwrap_or(usize::MAX);
    text.lines().take(line).skip(line.saturating_sub(2)).any(|l| l.trim_start_matches(' ').starts_with('\t'))
}

/// The parser's limits. They are tight, because these files are written by hand: 50,000 values and 100
/// documents for each MiB that such a file may have. Expanded aliases count like values that are written out.
fn options(format: &Format) -> Options {
    let mebibytes = usize::try_from(format.max_size.div_ceil(1 << 20)).unwrap_or(usize::MAX);
    let max_nodes = mebibytes.saturating_mul(50_000);
    let budget = serde_saphyr::budget! {
        max_events: max_nodes.saturating_mul(2),
        max_aliases: 1000,
        max_anchors: 1000,
        max_depth: 64,
        max_documents: mebibytes.saturating_mul(100),
        max_nodes: max_nodes,
        max_merge_keys: 1000,
        enforce_alias_anchor_ratio: false,
    };
    let mut options = Options::default();
    options.budget = budget;
    options.alias_limits.max_total_replayed_events = 20_000;
    options.alias_limits.max_replay_stack_depth = 16;
    // `yes`, `on` and `y` are texts, as in YAML 1.2.
    options.strict_booleans = true;
    options.with_snippet = false;
    // The tree then holds each entry, and tells which keys are repeated.
    options.duplicate_keys = DuplicateKeyPolicy::LastWins;
    options
}

/// Translates the parser's errors into runner's words.
fn what(error: &serde_saphyr::Error, noun: &str) -> String {
    use serde_saphyr::Error;
    use serde_saphyr::budget::BudgetBreach;
    match error {
        Error::Message { msg, .. } if msg.contains("alias replay") => {
            format!("its aliases expand to more values than a {noun} may have")
        }
        Error::Message { msg, .. } => format!("not valid YAML: {msg}"),
        Error::Budget { breach, .. } => match breach {
            BudgetBreach::Depth { .. } => "it is nested more than 64 levels deep".to_owned(),
            BudgetBreach::Aliases { .. } | BudgetBreach::Anchors { .. } | BudgetBreach::MergeKeys { .. } => {
                format!("it has more anchors and aliases than a {noun} may have")
            }
            _ => format!("it has more values than a {noun} may have"),
        },
        Error::Eof { .. } => "not valid YAML: it ends too early".to_owned(),
        Error::UnknownAnchor { .. } => "not valid YAML: no anchor of this name is defined before the alias".to_owned(),
        other => {
            let text = other.to_string();
            let content = text.rsplit_once(" at line ").map_or(text.as_str(), |(content, _)| content);
            format!("not valid YAML: {content}")
        }
    }
}

impl<'de> Deserialize<'de> for Node {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let spanned = Spanned::<Content>::deserialize(deserializer)?;
        Ok(Self { location: location(&spanned), content: spanned.value })
    }
}

impl<'de> Deserialize<'de> for Key {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let spanned = Spanned::<String>::deserialize(deserializer)?;
        Ok(Self { location: location(&spanned), text: spanned.value })
    }
}

fn location<T>(spanned: &Spanned<T>) -> Location {
    // For an alias, this is the place of its use: the line that the operator has to change.
    let at = if spanned.referenced.line() > 0 { spanned.referenced } else { spanned.defined };
    Location { line: at.line().max(1), column: at.column().max(1) }
}

impl<'de> Deserialize<'de> for Content {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Anything;

        impl<'de> Visitor<'de> for Anything {
            type Value = Content;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a value")
            }

            fn visit_unit<E>(self) -> Result<Content, E> {
                Ok(Content::Scalar(Value::Null))
            }

            fn visit_bool<E>(self, value: bool) -> Result<Content, E> {
                Ok(Content::Scalar(Value::Bool(value)))
            }

            fn visit_i64<E>(self, value: i64) -> Result<Content, E> {
                Ok(Content::Scalar(value.into()))
            }

            fn visit_u64<E>(self, value: u64) -> Result<Content, E> {
                Ok(Content::Scalar(value.into()))
            }

            fn visit_f64<E>(self, value: f64) -> Result<Content, E> {
                Ok(Content::Scalar(Number::from_f64(value).map_or_else(|| value.to_string().into(), Value::Number)))
            }

            fn visit_str<E>(self, value: &str) -> Result<Content, E> {
                Ok(Content::Scalar(value.into()))
            }

            fn visit_string<E>(self, value: String) -> Result<Content, E> {
                Ok(Content::Scalar(value.into()))
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Content, A::Error> {
                let mut list = Vec::new();
                while let Some(item) = items.next_element()? {
                    list.push(item);
                }
                Ok(Content::List(list))
            }

            fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Content, A::Error> {
                let mut mapping = Vec::new();
                while let Some(key) = entries.next_key()? {
                    mapping.push((key, entries.next_value()?));
                }
                Ok(Content::Mapping(mapping))
            }
        }

        deserializer.deserialize_any(Anything)
    }
}
