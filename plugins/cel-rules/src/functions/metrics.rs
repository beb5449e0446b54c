//! The function that reads a member's metrics.

use std::collections::HashMap;

use cel::Value;
use cel::objects::Key;

use super::{Arguments, Failure, Function};

pub(crate) const NAME: &str = "metric";

pub(super) const FUNCTIONS: &[Function] = &[("metric(.map<string,A>, string): measurement", read)];

fn read(arguments: &Arguments) -> Result<Value, Failure> {
    let Value::Map(member) = &arguments.0[0] else { return Err(Failure::OtherTypes) };
    let [Some(Value::String(id)), Some(Value::String(name))] = ["id", "name"].map(|key| member.map.get(&Key::from(key)))
    else {
        return Err(rule_facts::metrics::ONLY_MEMBERS.into());
    };
    let fields = rule_facts::metrics::read(id, name, arguments.text(1)?).map_err(Failure::Invalid)?;
    Ok(fields.into_iter().map(|(field, number)| (field, Value::Float(number))).collect::<HashMap<_, _>>().into())
}
