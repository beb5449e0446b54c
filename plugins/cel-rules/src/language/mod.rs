//! CEL with its extensions, and the facts as its values.

use std::collections::HashMap;
use std::sync::Arc;

use cel::common::ast::SourceInfo;
use cel::common::types::Type;
use cel::{Context, DeclarationError, Env, ExecutionError, IdedExpr, ParseErrors, Value, extensions};
use chrono::DateTime;
use rule_facts::Facts;
use runner_plugin::{Error, Result};
use serde_json::Value as Json;

use crate::functions;

mod builder;
mod corrections;

/// How deep an expression may be, as in cel-go. Each operator of a chain such as `a + b + c` is one level.
const MAX_DEPTH: u16 = 250;

/// How many brackets may be open at once. The parser needs much more stack for a bracket than for an operator.
const MAX_OPEN_BRACKETS: usize = 96;

type Extension = fn(&mut Env) -> Result<(), DeclarationError>;

thread_local! {
    /// CEL's standard library, and its extensions.
    static LANGUAGE: Arc<Env> = {
        let mut env = Env::stdlib();
        let extensions: [Extension; 9] = [
            extensions::strings,
            extensions::lists,
            extensions::math,
            extensions::encoders,
            extensions::bindings,
            extensions::sets,
            extensions::two_var_comprehensions,
            corrections::add_all,
            |env| functions::TYPE_NAMES.into_iter().try_for_each(|name| env.add_type(Type::new_opaque_type(name))),
        ];
        // They fail only if two of them declare the same function.
        let added = extensions.map(|extension| env.add_extension(extension));
        debug_assert!(added.iter().all(std::result::Result::is_ok));
        Arc::new(env)
    };
}

/// An expression as its author wrote it, with the macros expanded.
pub(crate) struct Parsed {
    pub(crate) tree: IdedExpr,
    pub(crate) places: SourceInfo,
}

/// Parses an expression.
pub(crate) fn parse(expression: &str) -> Result<Parsed, String> {
    if count_open_brackets(expression) > MAX_OPEN_BRACKETS {
        return Err(format!("has more than {MAX_OPEN_BRACKETS} brackets inside each other; move a part into `variables`"));
    }
    let parser = LANGUAGE.with(|env| env.parser()).max_recursion_depth(MAX_DEPTH).enable_ident_escape_syntax(true);
    let (tree, places) = parser.parse_with_source_info(expression).map_err(|errors| describe_syntax_errors(&errors))?;
    Ok(Parsed { tree, places })
}

/// Returns the tree that gives the expression's value in a context of [`create_context`].
pub(crate) fn prepare(mut tree: IdedExpr) -> IdedExpr {
    corrections::apply(&mut tree);
    tree
}

/// Whether this names a type, such as `int` or `net.IP`.
pub(crate) fn is_type_name(name: &str) -> bool {
    LANGUAGE.with(|env| env.types().find_type(name).is_some())
}

/// Describes an error without the values in it, which may be a server's whole answer.
pub(crate) fn describe_error(error: &ExecutionError) -> String {
    match error {
        ExecutionError::NoSuchOverload(call) if call.function().starts_with("_<") || call.function().starts_with("_>") => {
            Vec::from_iter(call.argument_types().iter().map(|name| describe_type(name))).join(" is compared with ")
        }
        ExecutionError::ValuesNotComparable(left, right) => {
            format!("{} is compared with {}", describe_value(left), describe_value(right))
        }
        ExecutionError::UnsupportedBinaryOperator(_, left, right) => {
            format!("{} and {} cannot be combined", describe_value(left), describe_value(right))
        }
        ExecutionError::UnsupportedIndex(key, _) | ExecutionError::UnsupportedKeyType(key) => {
            format!("{} cannot be a key or an index here", describe_value(key))
        }
        ExecutionError::FunctionError { function, message } => {
            format!("`{}`: {message}", functions::name_for_authors(function))
        }
        other => other.to_string(),
    }
}

/// Names the type of a value.
pub(crate) fn describe_value(value: &Value) -> &str {
    match value {
        Value::List(_) => "a list",
        Value::Map(_) | Value::Struct(_) => "an object",
        Value::Int(_) | Value::UInt(_) => "a number",
        Value::Float(_) => "a number with a fraction",
        Value::String(_) => "a text",
        Value::Bytes(_) => "bytes",
        Value::Bool(_) => "true or false",
        Value::Duration(_) => "a duration",
        Value::Timestamp(_) => "a timestamp",
        Value::Null => "null",
        Value::Function(..) => "a function",
        Value::Opaque(value) => value.runtime_type_name(),
    }
}

fn describe_type(name: &str) -> &str {
    match name {
        "string" => "a text",
        "int" | "uint" | "double" => "a number",
        "list" => "a list",
        "map" => "an object",
        other => other.trim_end_matches("_type"),
    }
}

fn describe_syntax_errors(errors: &ParseErrors) -> String {
    let text = errors.to_string();
    if text.contains("Recursion limit") {
        return format!("is more than {MAX_DEPTH} operations deep; move a part into `variables`");
    }
    text
}

/// Returns the most brackets that are open at once, outside texts and comments.
fn count_open_brackets(expression: &str) -> usize {
    let (mut rest, mut open, mut most, mut is_raw) = (expression, 0_usize, 0, false);
    while let Some(first) = rest.chars().next() {
        let end = ["\"\"\"", "'''", "\"", "'", "//"].into_iter().find(|start| rest.starts_with(start));
        rest = &rest[end.map_or(first.len_utf8(), str::len)..];
        match (first, end) {
            ('(' | '[' | '{', _) => open += 1,
            (')' | ']' | '}', _) => open = open.saturating_sub(1),
            (_, Some("//")) => rest = skip_past(rest, "\n", true),
            (_, Some(quote)) => rest = skip_past(rest, quote, is_raw),
            _ => {}
        }
        (most, is_raw) = (most.max(open), matches!(first, 'r' | 'R'));
    }
    most
}

fn skip_past<'a>(text: &'a str, end: &str, is_raw: bool) -> &'a str {
    let mut characters = text.chars();
    loop {
        if let Some(rest) = characters.as_str().strip_prefix(end) {
            return rest;
        }
        match characters.next() {
            Some('\\') if !is_raw => drop(characters.next()),
            Some(_) => {}
            None => return "",
        }
    }
}

/// Creates a context with the functions, and with `time` at `now`. Fails only by a mistake of this plugin.
pub(crate) fn create_context(now: i64) -> Result<Context<'static, 'static>> {
    let mut context = Context::with_env(LANGUAGE.with(Arc::clone));
    let time = DateTime::from_timestamp_millis(now).ok_or_else(|| Error::new("the time is out of range"))?;
    context.add_variable_from_value("time", Value::Timestamp(time.fixed_offset()));
    functions::add_all(&mut context)?;
    Ok(context)
}

pub(crate) fn add_facts(context: &mut Context<'_, '_>, facts: &Facts) -> Result<()> {
    if let Value::Map(fields) = cel::to_value(facts)? {
        fields.map.iter().for_each(|(name, value)| context.add_variable_from_value(name.to_string(), value));
    }
    Ok(())
}

/// Converts JSON. Whole numbers become `int`: through serde they would become `uint`, to which `1` cannot be added.
pub(crate) fn convert_json(json: Json) -> Value {
    match json {
        Json::Null => Value::Null,
        Json::Bool(value) => Value::Bool(value),
        Json::Number(number) => match (number.as_i64(), number.as_u64()) {
            (Some(int), _) => Value::Int(int),
            (None, Some(large)) => Value::UInt(large),
            (None, None) => number.as_f64().map_or(Value::Null, Value::Float),
        },
        Json::String(text) => text.into(),
        Json::Array(elements) => Value::List(Arc::new(elements.into_iter().map(convert_json).collect())),
        Json::Object(fields) => {
            fields.into_iter().map(|(name, value)| (name, convert_json(value))).collect::<HashMap<_, _>>().into()
        }
    }
}
