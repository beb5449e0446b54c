//! The function that reads a member's metrics.

use std::collections::HashMap;

use cel::Value;
use cel::objects::Key;

use super::{Arguments, Failure, Function};

pub(crate) const NAME: &str = "metric";

pub(super) const FUNCTIONS: &[Function] = &[("metric(.map<string,A>, string): measurement", read)];

fn read(arguments: &Arguments) -> Result<Value, Failure> {
    let Value::Map(member) = &arguments.0[0] else { return Err(Failure::OtherTypes) };
    let Some(Value::String(id)) = member.map.get(&Key::from("id")) else {
        return Err("only a member has metrics; a newcomer has none before it is added".into());
    };
    let fields = rule_facts::metrics::read(id, arguments.text(1)?).map_err(Failure::Invalid)?;
    Ok(fields.into_iter().map(|(field, number)| (field, Value::Float(number))).collect::<HashMap<_, _>>().into())
}
