//! Parses YAML into a tree in which every value has its place.

use std::collections::{HashMap, HashSet};
use std::path::Path;
use std::{fmt, panic, thread};

use serde::de::{Deserialize, Deserializer, Error as _, MapAccess, SeqAccess, Visitor};
use serde_json::{Number, Value};
use serde_saphyr::{Budget, DuplicateKeyPolicy, MergeKeyPolicy, NonFiniteFloatPolicy, Options, Spanned};

use super::diagnostic::{Diagnostic, Location};
use super::format::Format;
use super::tree::{Content, Key, Node};
use super::{controls, scalars};

/// At the deepest nesting that is allowed, an unoptimised library overflows a thread's usual 2 MiB.
const PARSER_STACK_SIZE: usize = 8 << 20;

/// How many values and documents a file may have for each MiB of its largest size.
const NODES_PER_MIB: usize = 50_000;
const DOCUMENTS_PER_MIB: usize = 100;

const INVALID_MERGE: &str = "not valid YAML: `<<` takes a mapping or a list of mappings";

/// What `yes`, `no`, `on`, `off`, `y` and `n` mean.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Dialect {
    /// They are texts, as in YAML 1.2.
    Runner,
    /// They are booleans, as in YAML 1.1.
    Kubernetes,
}

/// A value as the library reads it.
enum Parsed {
    Scalar(Value),
    List(Vec<Spanned<Self>>),
    Mapping(Vec<(Spanned<String>, Spanned<Self>)>),
}

/// Parses every document in a text and skips the empty ones. A mapping may hold a key twice: see
/// [`Node::remove_repeated`].
///
/// # Errors
///
/// Fails if the text is not valid YAML, or if it exceeds the limits, with the place.
pub(super) fn documents(format: &Format, file: &Path, text: &str, dialect: Dialect) -> Result<Vec<Node>, Diagnostic> {
    thread::scope(|scope| {
        let parser =
            thread::Builder::new().stack_size(PARSER_STACK_SIZE).spawn_scoped(scope, || parse(format, file, text, dialect));
        let parser =
            parser.map_err(|error| Diagnostic::of_file(file, format!("cannot start a thread to read it: {error}")))?;
        parser.join().unwrap_or_else(|cause| panic::resume_unwind(cause))
    })
}

fn parse(format: &Format, file: &Path, text: &str, dialect: Dialect) -> Result<Vec<Node>, Diagnostic> {
    // The library would skip a mark, and its offsets would differ from those of the scalars.
    let text = &controls::mask(text.trim_start_matches('\u{feff}'));
    let parsed = serde_saphyr::from_str_multiple_with_options(text, options(format, dialect));
    let parsed: Vec<Spanned<Parsed>> = parsed.map_err(|error| {
        let location =
            error.location().map_or(Location::START, |at| Location { line: at.line().max(1), column: at.column().max(1) });
        let diagnostic = Diagnostic::of_file(file, what(error.without_snippet(), format)).at(location);
        let tab = indented_by_tab(text, location.line);
        if tab { diagnostic.hint("YAML does not allow tabs for indentation: use spaces") } else { diagnostic }
    })?;

    let scalars = scalars::resolve_all(text);
    let documents: Result<Vec<_>, _> = parsed.into_iter().map(|document| build_node(document, &scalars)).collect();
    let mut documents = documents.map_err(|at| Diagnostic::of_file(file, INVALID_MERGE).at(at))?;
    documents.retain(|document| document.content != Content::Scalar(Value::Null));
    Ok(documents)
}

/// Builds the tree, with the values from [`scalars::resolve_all`]. Fails at an invalid merge.
fn build_node(parsed: Spanned<Parsed>, scalars: &HashMap<u64, Value>) -> Result<Node, Location> {
    let at = location(&parsed);
    let content = match parsed.value {
        // The dialect decides on booleans, and an empty value may share its place with the next key.
        Parsed::Scalar(value) if value.is_boolean() || value.is_null() || value == "" => Content::Scalar(value),
        Parsed::Scalar(value) => match scalars.get(&parsed.defined.span().offset()).unwrap_or(&value) {
            Value::String(text) => Content::Scalar(controls::unmask(text).into()),
            other => Content::Scalar(other.clone()),
        },
        Parsed::List(items) => {
            Content::List(items.into_iter().map(|item| build_node(item, scalars)).collect::<Result<_, _>>()?)
        }
        Parsed::Mapping(written) => {
            let mut entries = Vec::new();
            let mut sources = Vec::new();
            for (key, value) in written {
                let value = build_node(value, scalars)?;
                if key.value == "<<" && scalars.contains_key(&key.defined.span().offset()) {
                    sources.push(value);
                } else {
                    entries.push((Key { location: location(&key), text: controls::unmask(&key.value) }, value));
                }
            }
            Content::Mapping(merge(entries, sources)?)
        }
    };
    Ok(Node { location: at, content })
}

/// Adds the entries under `<<` that a mapping lacks. Of several sources the last wins, as in every
/// release of runner. The library prefers the first, which would silently change users' policies.
fn merge(mut entries: Vec<(Key, Node)>, mut sources: Vec<Node>) -> Result<Vec<(Key, Node)>, Location> {
    let mut keys: HashSet<String> = entries.iter().map(|(key, _)| key.text.clone()).collect();
    while let Some(source) = sources.pop() {
        match source.content {
            Content::Mapping(more) => entries.extend(more.into_iter().filter(|(key, _)| keys.insert(key.text.clone()))),
            Content::List(more) => sources.extend(more),
            Content::Scalar(Value::Null) => {}
            Content::Scalar(_) => return Err(source.location),
        }
    }
    Ok(entries)
}

/// Whether this line, or the one before it, is indented with a tab. The parser reports the error there or a line later.
fn indented_by_tab(text: &str, line: u64) -> bool {
    let line = usize::try_from(line).unwrap_or(usize::MAX);
    text.lines().take(line).skip(line.saturating_sub(2)).any(|l| l.trim_start_matches(' ').starts_with('\t'))
}

/// The parser's limits. They are tight, because these files are written by hand. Expanded aliases count
/// like values that are written out.
fn options(format: &Format, dialect: Dialect) -> Options {
    let max_nodes = scale_to_size(format, NODES_PER_MIB);
    let mut budget = Budget::default();
    budget.max_events = max_nodes.saturating_mul(2);
    budget.max_aliases = 1000;
    budget.max_anchors = 1000;
    budget.max_depth = 64;
    budget.max_documents = scale_to_size(format, DOCUMENTS_PER_MIB);
    budget.max_nodes = max_nodes;
    budget.enforce_alias_anchor_ratio = false;

    let mut options = Options::default();
    options.budget = Some(budget);
    options.alias_limits.max_total_replayed_events = 20_000;
    options.alias_limits.max_replay_stack_depth = 16;
    options.strict_booleans = dialect == Dialect::Runner;
    options.non_finite_float_policy = NonFiniteFloatPolicy::AsString;
    options.bom_inside_document_as_content = true;
    options.merge_keys = MergeKeyPolicy::AsOrdinary;
    options.emit_comments = false;
    options.with_snippet = false;
    // The tree then holds each entry, and tells which keys are repeated.
    options.duplicate_keys = DuplicateKeyPolicy::PassThrough;
    options
}

fn scale_to_size(format: &Format, per_mebibyte: usize) -> usize {
    usize::try_from(format.max_size.div_ceil(1 << 20)).unwrap_or(usize::MAX).saturating_mul(per_mebibyte)
}

/// Translates the parser's errors into runner's words.
fn what(error: &serde_saphyr::Error, format: &Format) -> String {
    use serde_saphyr::Error;
    use serde_saphyr::budget::BudgetBreach;
    let noun = format.noun;
    match error {
        Error::AliasError { error, .. } => what(error, format),
        Error::AliasReplayLimitExceeded { .. } | Error::AliasReplayStackDepthExceeded { .. } => {
            format!("its aliases expand to more values than a {noun} may have")
        }
        Error::Message { msg, .. } | Error::ExternalMessage { msg, .. } => format!("not valid YAML: {msg}"),
        Error::Budget { breach, .. } => match breach {
            BudgetBreach::Depth { .. } => "it is nested more than 64 levels deep".to_owned(),
            BudgetBreach::Aliases { .. } | BudgetBreach::Anchors { .. } => {
                format!("it has more anchors and aliases than a {noun} may have")
            }
            BudgetBreach::Documents { .. } => {
                format!("it has more than {} documents, the limit for a {noun}", scale_to_size(format, DOCUMENTS_PER_MIB))
            }
            BudgetBreach::Nodes { .. } => {
                format!("it has more than {} values, the limit for a {noun}", scale_to_size(format, NODES_PER_MIB))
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
        build_node(Spanned::deserialize(deserializer)?, &HashMap::new()).map_err(|_| D::Error::custom(INVALID_MERGE))
    }
}

fn location<T>(spanned: &Spanned<T>) -> Location {
    // For an alias, this is the place of its use: the line that the operator has to change.
    let at = if spanned.referenced.line() > 0 { spanned.referenced } else { spanned.defined };
    Location { line: at.line().max(1), column: at.column().max(1) }
}

impl<'de> Deserialize<'de> for Parsed {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Anything;

        impl<'de> Visitor<'de> for Anything {
            type Value = Parsed;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a value")
            }

            fn visit_unit<E>(self) -> Result<Parsed, E> {
                Ok(Parsed::Scalar(Value::Null))
            }

            fn visit_bool<E>(self, value: bool) -> Result<Parsed, E> {
                Ok(Parsed::Scalar(Value::Bool(value)))
            }

            fn visit_i64<E>(self, value: i64) -> Result<Parsed, E> {
                Ok(Parsed::Scalar(value.into()))
            }

            fn visit_u64<E>(self, value: u64) -> Result<Parsed, E> {
                Ok(Parsed::Scalar(value.into()))
            }

            fn visit_i128<E>(self, value: i128) -> Result<Parsed, E> {
                Ok(Parsed::Scalar((value as f64).into()))
            }

            fn visit_u128<E>(self, value: u128) -> Result<Parsed, E> {
                Ok(Parsed::Scalar((value as f64).into()))
            }

            fn visit_f64<E>(self, value: f64) -> Result<Parsed, E> {
                Ok(Parsed::Scalar(Number::from_f64(value).map_or_else(|| value.to_string().into(), Value::Number)))
            }

            fn visit_str<E>(self, value: &str) -> Result<Parsed, E> {
                Ok(Parsed::Scalar(value.into()))
            }

            fn visit_string<E>(self, value: String) -> Result<Parsed, E> {
                Ok(Parsed::Scalar(value.into()))
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Parsed, A::Error> {
                let mut list = Vec::new();
                while let Some(item) = items.next_element()? {
                    list.push(item);
                }
                Ok(Parsed::List(list))
            }

            fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Parsed, A::Error> {
                let mut mapping = Vec::new();
                while let Some(key) = entries.next_key()? {
                    mapping.push((key, entries.next_value()?));
                }
                Ok(Parsed::Mapping(mapping))
            }
        }

        deserializer.deserialize_any(Anything)
    }
}
