//! A walk through an expression, which finds the shape of each part or the first mistake.

use std::collections::{BTreeMap, BTreeSet};

use cel::ExecutionError;
use cel::common::ast::{CallExpr, ComprehensionExpr, EntryExpr, Expr, IdedExpr, LiteralValue, operators as op};

use super::Checker;
use super::shape::Shape;
use crate::definition::{Definition, Group};
use crate::language;

/// The names of types, and of groups of functions (`math.abs`).
const WORDS: [&str; 14] = [
    "bool",
    "bytes",
    "double",
    "int",
    "list",
    "map",
    "null_type",
    "string",
    "type",
    "uint",
    "lists",
    "math",
    "optional",
    "strings",
];

/// The fields of `change` that have one of a few values. A rule that names another value would never, or always, hold.
const CHOICES: [(&str, &[&str]); 2] =
    [("operation", &["join", "replace", "promote", "remove"]), ("initiator", &["operator", "watcher"])];

/// What is wrong, and the id of the part of the expression where it is.
pub(super) struct Mistake {
    pub(super) part: u64,
    pub(super) message: String,
}

pub(super) struct Walk<'a, 'b> {
    checker: &'a mut Checker<'b>,
    /// The facts, and the variables of the comprehensions around the current part.
    known: BTreeMap<String, Shape>,
}

impl<'a, 'b> Walk<'a, 'b> {
    pub(super) fn new(checker: &'a mut Checker<'b>) -> Self {
        Self { known: checker.facts.clone(), checker }
    }

    pub(super) fn visit(&mut self, part: &IdedExpr) -> Result<Shape, Mistake> {
        Ok(match &part.expr {
            Expr::Literal(literal) => match literal {
                LiteralValue::Boolean(_) => Shape::Bool,
                LiteralValue::String(_) => Shape::Text,
                LiteralValue::Int(_) | LiteralValue::UInt(_) => Shape::Int,
                LiteralValue::Double(_) => Shape::Double,
                LiteralValue::Bytes(_) | LiteralValue::Null => Shape::Any,
            },
            Expr::Ident(name) => match self.known.get(name) {
                Some(shape) => shape.clone(),
                None if WORDS.contains(&name.as_str()) => Shape::Any,
                // Only by a name can it be known what an expression needs.
                None if self.find_group(part).is_some() => return refuse(part.id, format!("write `{name}.NAME`")),
                None => {
                    let groups = Group::ALL.into_iter().filter(|group| !group.list_names(self.checker.settings).is_empty());
                    let names = self.known.keys().map(String::as_str).chain(groups.map(|group| group.identifier()));
                    return refuse(part.id, format!("there is no `{name}` here, only {}", join_names(names)));
                }
            },
            Expr::Select(select) => {
                let field = self.visit_field(part.id, &select.operand, &select.field)?;
                if select.test { Shape::Bool } else { field }
            }
            Expr::Call(call) => self.visit_call(part.id, call)?,
            Expr::Comprehension(all) => self.visit_comprehension(all)?,
            Expr::List(list) => Shape::list(self.visit_all(&list.elements)?.into_iter().next().unwrap_or(Shape::Any)),
            Expr::Map(map) => {
                for entry in &map.entries {
                    if let EntryExpr::MapEntry(entry) = &entry.expr {
                        self.visit(&entry.key)?;
                        self.visit(&entry.value)?;
                    }
                }
                Shape::Any
            }
            Expr::Struct(_) | Expr::Unspecified => Shape::Any,
        })
    }

    fn visit_all(&mut self, parts: &[IdedExpr]) -> Result<Vec<Shape>, Mistake> {
        parts.iter().map(|part| self.visit(part)).collect()
    }

    fn visit_field(&mut self, id: u64, operand: &IdedExpr, field: &str) -> Result<Shape, Mistake> {
        if let Some(group) = self.find_group(operand) {
            return self.visit_definition(id, group, field);
        }
        match self.visit(operand)? {
            Shape::Any => Ok(Shape::Any),
            Shape::Labels => Ok(Shape::Text),
            Shape::Record(fields) => fields.get(field).cloned().map_or_else(
                || {
                    refuse(
                        id,
                        format!("there is no field `{field}`, only {}", join_names(fields.keys().map(String::as_str))),
                    )
                },
                Ok,
            ),
            other => refuse(id, format!("{} has no field `{field}`", other.describe())),
        }
    }

    fn visit_definition(&mut self, id: u64, group: Group, name: &str) -> Result<Shape, Mistake> {
        let names = group.list_names(self.checker.settings);
        let Some(index) = names.iter().position(|defined| *defined == name) else {
            let others = if names.is_empty() { String::new() } else { format!(", only {}", join_names(names.into_iter())) };
            return refuse(id, format!("the setting `{}` has no `{name}`{others}", group.setting()));
        };
        let shape = self.checker.check_definition(Definition { group, index });
        shape.map_or_else(|| refuse(id, format!("`{}.{name}` depends on itself", group.identifier())), Ok)
    }

    fn visit_call(&mut self, id: u64, call: &CallExpr) -> Result<Shape, Mistake> {
        let function = call.func_name.as_str();
        if let (op::INDEX | op::OPT_INDEX | op::OPT_SELECT, [operand, key]) = (function, call.args.as_slice())
            && let Expr::Literal(LiteralValue::String(field)) = &key.expr
        {
            let shape = self.visit_field(id, operand, field.inner())?;
            return Ok(if function == op::INDEX { shape } else { Shape::Any });
        }
        if let (op::EQUALS | op::NOT_EQUALS | op::IN, [left, right]) = (function, call.args.as_slice()) {
            check_choice(left, right)?;
            check_choice(right, left)?;
        }
        let target = call.target.as_ref().map(|target| self.visit(target)).transpose()?;
        let shapes = self.visit_all(&call.args)?;
        let is_qualified = matches!(call.target.as_deref(), Some(IdedExpr { expr: Expr::Ident(name), .. }) if WORDS.contains(&name.as_str()));
        if function.starts_with(char::is_alphabetic) && !is_qualified && !self.is_function(function) {
            return refuse(id, format!("there is no function `{function}`"));
        }
        Ok(match (function, shapes.as_slice()) {
            (op::LOGICAL_AND | op::LOGICAL_OR | op::LOGICAL_NOT, _) => {
                if let Some(other) = shapes.iter().find(|shape| !shape.fits(&Shape::Bool)) {
                    return refuse(id, format!("{} is not true or false", other.describe()));
                }
                Shape::Bool
            }
            (op::EQUALS | op::NOT_EQUALS | op::LESS | op::LESS_EQUALS | op::GREATER | op::GREATER_EQUALS, [left, right]) => {
                if !left.fits(right) {
                    return refuse(id, format!("{} is compared with {}", left.describe(), right.describe()));
                }
                Shape::Bool
            }
            ("contains" | "startsWith" | "endsWith" | "matches", _) => {
                if let Some(other) = target.iter().chain(&shapes).find(|shape| !shape.fits(&Shape::Text)) {
                    return refuse(id, format!("`{function}` needs texts, not {}", other.describe()));
                }
                Shape::Bool
            }
            (op::NOT_STRICTLY_FALSE | op::IN, _) => Shape::Bool,
            (op::CONDITIONAL, [_, shape, _]) | (op::NEGATE, [shape]) => shape.clone(),
            (op::INDEX, [Shape::List(element), _]) => (**element).clone(),
            (op::INDEX, [Shape::Labels, _]) | ("string", _) => Shape::Text,
            (op::ADD | op::SUBSTRACT | op::MULTIPLY | op::DIVIDE | op::MODULO, [left, right]) => {
                combine(function, left, right).or_else(|message| refuse(id, message))?
            }
            ("size" | "int" | "uint", _) => Shape::Int,
            ("double", _) => Shape::Double,
            ("timestamp", _) => self.try_literals(id, call).map(|()| Shape::Timestamp)?,
            ("duration", _) => self.try_literals(id, call).map(|()| Shape::Duration)?,
            (getter, _) if getter.starts_with("get") => self.try_literals(id, call).map(|()| Shape::Int)?,
            ("newest", _) => target.unwrap_or(Shape::Any),
            _ => Shape::Any,
        })
    }

    /// `all`, `exists`, `exists_one`, `map` and `filter` are all made from this.
    fn visit_comprehension(&mut self, all: &ComprehensionExpr) -> Result<Shape, Mistake> {
        let element = match self.visit(&all.iter_range)? {
            Shape::List(element) => *element,
            _ => Shape::Any,
        };
        let outside = self.known.clone();
        self.known.insert(all.iter_var.clone(), element);
        self.known.extend(all.iter_var2.iter().map(|name| (name.clone(), Shape::Any)));
        let so_far = self.visit(&all.accu_init)?;
        self.known.insert(all.accu_var.clone(), so_far.clone());
        self.visit(&all.loop_cond)?;
        let next = self.visit(&all.loop_step)?;
        self.known.insert(all.accu_var.clone(), if next == Shape::Any { so_far } else { next });
        let result = self.visit(&all.result);
        self.known = outside;
        result
    }

    /// Tries a function of time if its argument is written out: a date, a duration or a time zone may be misspelt.
    fn try_literals(&self, id: u64, call: &CallExpr) -> Result<(), Mistake> {
        if !matches!(call.args.as_slice(), [IdedExpr { expr: Expr::Literal(_), .. }]) {
            return Ok(());
        }
        let target = call.target.as_ref().map(|_| Box::new(IdedExpr { id, expr: Expr::Ident("time".to_owned()) }));
        let trial = IdedExpr { id, expr: Expr::Call(CallExpr { target, ..call.clone() }) };
        self.checker.context.resolve(&trial).map(drop).or_else(|error| refuse(id, error.to_string()))
    }

    /// Returns the group that this part names, unless a comprehension's variable has that name.
    fn find_group(&self, part: &IdedExpr) -> Option<Group> {
        let Expr::Ident(name) = &part.expr else { return None };
        Group::ALL.into_iter().find(|group| group.identifier() == name && !self.known.contains_key(name))
    }

    /// Whether there is a function of this name, as a function or as a method.
    fn is_function(&self, name: &str) -> bool {
        let exists = |call: String| {
            let ended = language::parse(&call).map(|program| program.execute(&self.checker.context));
            !matches!(ended, Ok(Err(ExecutionError::UndeclaredReference(_))))
        };
        exists(format!("{name}(now)")) || exists(format!("now.{name}()"))
    }
}

/// Returns the shape of a sum, a difference, a product, a quotient or a remainder.
fn combine(operator: &str, left: &Shape, right: &Shape) -> Result<Shape, String> {
    let describe = |shape: &Shape| if *shape == Shape::Double { "a number with a fraction" } else { shape.describe() };
    Ok(match (left, operator, right) {
        (Shape::Timestamp, op::SUBSTRACT, Shape::Timestamp) => Shape::Duration,
        (Shape::Timestamp, op::ADD | op::SUBSTRACT, Shape::Duration) | (Shape::Duration, op::ADD, Shape::Timestamp) => {
            Shape::Timestamp
        }
        (Shape::Any, _, Shape::Timestamp | Shape::Duration) | (Shape::Timestamp | Shape::Duration, _, Shape::Any) => {
            Shape::Any
        }
        (Shape::Any, _, known) | (known, _, Shape::Any) => known.clone(),
        // `map` and `filter` add to an empty list, which knows nothing about its elements.
        (Shape::List(_), _, Shape::List(element)) => if **element == Shape::Any { left } else { right }.clone(),
        (Shape::Timestamp, ..) | (.., Shape::Timestamp) => {
            return Err(format!("{} and {} cannot be combined: see `duration()`", describe(left), describe(right)));
        }
        _ if describe(left) == describe(right) => right.clone(),
        _ => {
            let hint = "see `string()`, `int()` and `double()`";
            return Err(format!("{} and {} cannot be combined: {hint}", describe(left), describe(right)));
        }
    })
}

fn refuse<T>(part: u64, message: String) -> Result<T, Mistake> {
    Err(Mistake { part, message })
}

/// Joins names in alphabetical order, without those that CEL's macros make up.
fn join_names<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let names: BTreeSet<_> = names.filter(|name| !name.starts_with('@')).collect();
    Vec::from_iter(names).join(", ")
}

/// Refuses a text, or a list of texts, that `field` can never be.
fn check_choice(field: &IdedExpr, values: &IdedExpr) -> Result<(), Mistake> {
    let Expr::Select(select) = &field.expr else { return Ok(()) };
    let is_of_change = matches!(&select.operand.expr, Expr::Ident(name) if name == "change");
    let Some((name, choices)) = CHOICES.iter().find(|(name, _)| is_of_change && *name == select.field) else {
        return Ok(());
    };
    match &values.expr {
        Expr::List(list) => list.elements.iter().try_for_each(|value| check_choice(field, value)),
        Expr::Literal(LiteralValue::String(text)) if !choices.contains(&text.inner()) => {
            let message = format!("`change.{name}` is never {:?}, only {}", text.inner(), choices.join(", "));
            Err(Mistake { part: values.id, message })
        }
        _ => Ok(()),
    }
}
