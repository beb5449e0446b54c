//! CEL with its extensions, and the facts as its values.

use std::collections::HashMap;
use std::sync::Arc;

use cel::extractors::This;
use cel::{Context, Env, ParseErrors, Program, Value, extensions};
use chrono::DateTime;
use rule_facts::Facts;
use runner_plugin::{Error, Result};
use serde_json::Value as Json;

thread_local! {
    /// CEL's standard library, and its extensions.
    static LANGUAGE: Arc<Env> = {
        let mut env = Env::stdlib();
        // They fail only if two of them declare the same function.
        let added = [extensions::strings, extensions::lists, extensions::math].map(|extension| env.add_extension(extension));
        debug_assert!(added.iter().all(std::result::Result::is_ok));
        Arc::new(env)
    };
}

/// Parses an expression.
pub(crate) fn parse(expression: &str) -> Result<Program, ParseErrors> {
    LANGUAGE.with(|env| env.compile(expression))
}

/// Creates a context with the functions and the facts. Fails only by a mistake of this plugin.
pub(crate) fn create_context(facts: &Facts) -> Result<Context<'static, 'static>> {
    let mut context = Context::with_env(LANGUAGE.with(Arc::clone));
    if let Value::Map(fields) = cel::to_value(facts)? {
        fields.map.iter().for_each(|(name, value)| context.add_variable_from_value(name.to_string(), value));
    }
    let time = DateTime::from_timestamp_millis(facts.now).ok_or_else(|| Error::new("the time is out of range"))?;
    context.add_variable_from_value("time", Value::Timestamp(time.fixed_offset()));
    context.add_function("newest", take_newest)?;
    Ok(context)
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

/// Returns the last elements of a list, or all of them if it has fewer.
fn take_newest(This(list): This<Arc<Vec<Value>>>, count: i64) -> Value {
    let count = usize::try_from(count).unwrap_or(0).min(list.len());
    Value::List(list[list.len() - count..].to_vec().into())
}
