//! A walk through an expression, which finds the shape of each part and the mistakes.

use std::collections::{BTreeMap, BTreeSet};

use cel::common::ast::{ComprehensionExpr, EntryExpr, Expr, IdedExpr, ListExpr, LiteralValue, MapExpr, operators};
use rule_facts::comparison::{Language, Value, keep_negation};

use super::Checker;
use super::literals::read_text;
use super::severity::{Known, Mistake, Severity};
use super::shape::Shape;
use crate::definition::{Definition, Group};
use crate::language;

/// The groups of functions that Kubernetes or cel-go have, and this plugin has not.
const UNSUPPORTED_GROUPS: [&str; 6] = ["authorizer", "format", "json", "jsonpatch", "proto", "regex"];

/// The groups of functions that every release lets pass as a name.
const GROUPS: [&str; 4] = ["lists", "math", "optional", "strings"];

pub(super) struct Walk<'a, 'b> {
    pub(super) checker: &'a mut Checker<'b>,
    pub(super) mistakes: Vec<Mistake>,
    /// The facts, and the variables of the comprehensions around the current part.
    names: BTreeMap<String, Known>,
}

impl<'a, 'b> Walk<'a, 'b> {
    pub(super) fn new(checker: &'a mut Checker<'b>) -> Self {
        Self { names: checker.facts.clone(), checker, mistakes: Vec::new() }
    }

    pub(super) fn visit(&mut self, part: &IdedExpr) -> Known {
        match &part.expr {
            Expr::Literal(literal) => match literal {
                LiteralValue::Boolean(_) => Known::strictly(Shape::Bool),
                LiteralValue::String(text) => Known::strictly(Shape::scalar(Value::FixedText(text.inner().into()))),
                LiteralValue::Int(number) => Known::strictly(Shape::scalar(Value::FixedNumber(*number.inner() as f64))),
                LiteralValue::Double(_) => Known::strictly(Shape::Double),
                LiteralValue::UInt(_) => Known::leniently(Shape::Uint),
                LiteralValue::Bytes(_) => Known::leniently(Shape::Bytes),
                LiteralValue::Null => Known::leniently(Shape::Null),
            },
            Expr::Ident(_) | Expr::Select(_)
                if self.spell_unbound(part).is_some_and(|name| language::is_type_name(&name)) =>
            {
                Known::leniently(Shape::Named("type"))
            }
            Expr::Ident(name) => self.visit_name(part, name),
            Expr::Select(select) => {
                let field = self.visit_field(part.id, &select.operand, &select.field);
                if select.test { Known::strictly(Shape::Bool) } else { field }
            }
            Expr::Call(call) if call.func_name == operators::LOGICAL_NOT => {
                let (first, known) = (self.mistakes.len(), self.visit_call(part, call));
                let negated = self.mistakes[first..].iter_mut().filter(|it| it.part == call.args.first().map(|it| it.id));
                negated.for_each(|mistake| keep_negation(&mut mistake.message, Language::Cel));
                known
            }
            Expr::Call(call) => self.visit_call(part, call),
            Expr::Comprehension(all) => self.visit_comprehension(all),
            Expr::List(list) => self.visit_list(list),
            Expr::Map(map) => self.visit_map(map),
            Expr::Struct(_) | Expr::Unspecified => {
                self.report(part.id, Severity::Warning, "messages of protocol buffers are unsupported".to_owned())
            }
        }
    }

    /// Notes a mistake. The part's shape is unknown then, so that no further mistake follows from this one.
    pub(super) fn report(&mut self, part: u64, severity: Severity, message: String) -> Known {
        self.mistakes.push(Mistake { part: Some(part), message, severity });
        Known::ANY
    }

    /// Returns a name such as `net.IP`, unless it begins with a fact or a variable.
    pub(super) fn spell_unbound(&self, part: &IdedExpr) -> Option<String> {
        match &part.expr {
            Expr::Ident(name) if !self.names.contains_key(name) => Some(name.clone()),
            Expr::Select(select) if !select.test => {
                Some(format!("{}.{}", self.spell_unbound(&select.operand)?, select.field))
            }
            _ => None,
        }
    }

    pub(super) fn visit_field(&mut self, id: u64, operand: &IdedExpr, field: &str) -> Known {
        if let Some(group) = self.find_group(operand) {
            return self.visit_definition(id, group, field);
        }
        let Known { shape, severity } = self.visit(operand);
        match select(&shape, field) {
            Ok(shape) => Known { shape, severity },
            Err(message) => self.report(id, severity, message),
        }
    }

    fn visit_name(&mut self, part: &IdedExpr, name: &str) -> Known {
        if let Some(known) = self.names.get(name) {
            return known.clone();
        }
        let message = if self.find_group(part).is_some() {
            // Only by a name can it be known what an expression needs.
            format!("write `{name}.NAME`")
        } else {
            let groups = Group::ALL.into_iter().filter(|group| !group.list_names(self.checker.settings).is_empty());
            let names = self.names.keys().map(String::as_str).chain(groups.map(|group| group.identifier()));
            let note = if UNSUPPORTED_GROUPS.contains(&name) { "; the functions of that name are unsupported" } else { "" };
            format!("there is no `{name}` here, only {}{note}", join_names(names))
        };
        self.report(part.id, if GROUPS.contains(&name) { Severity::Warning } else { Severity::Refusal }, message)
    }

    fn visit_definition(&mut self, id: u64, group: Group, name: &str) -> Known {
        let names = group.list_names(self.checker.settings);
        let Some(index) = names.iter().position(|defined| *defined == name) else {
            let others = if names.is_empty() { String::new() } else { format!(", only {}", join_names(names.into_iter())) };
            return self.report(id, Severity::Refusal, format!("the setting `{}` has no `{name}`{others}", group.setting()));
        };
        let known = self.checker.check_definition(Definition { group, index });
        known.unwrap_or_else(|| {
            self.report(id, Severity::Refusal, format!("`{}.{name}` depends on itself", group.identifier()))
        })
    }

    /// All macros but `has` are made from this.
    fn visit_comprehension(&mut self, all: &ComprehensionExpr) -> Known {
        let range = self.visit(&all.iter_range);
        let is_list = matches!(range.shape, Shape::List(_));
        let (key, value) = match range.shape {
            Shape::List(element) => (Shape::Int, *element),
            Shape::Map(key, value, _) => (*key, *value),
            Shape::Record(..) => (Shape::Text, Shape::Any),
            Shape::Any | Shape::Nothing => (Shape::Any, Shape::Any),
            other => {
                self.report(all.iter_range.id, Severity::Warning, format!("{} has no elements", other.describe()));
                (Shape::Any, Shape::Any)
            }
        };
        let start = self.visit(&all.accu_init);
        let outside = self.names.clone();
        match &all.iter_var2 {
            Some(second) => {
                self.names.extend([(all.iter_var.clone(), Known::leniently(key)), (second.clone(), Known::leniently(value))])
            }
            None if is_list => drop(self.names.insert(all.iter_var.clone(), Known { shape: value, ..range })),
            None => drop(self.names.insert(all.iter_var.clone(), Known::leniently(key))),
        }
        self.names.insert(all.accu_var.clone(), start.clone());
        self.visit(&all.loop_cond);
        let next = self.visit(&all.loop_step);
        self.names.insert(all.accu_var.clone(), Known { shape: start.shape.join(next.shape), ..next });
        let result = self.visit(&all.result);
        self.names = outside;
        if all.iter_var2.is_some() { Known::leniently(result.shape) } else { result }
    }

    fn visit_list(&mut self, list: &ListExpr) -> Known {
        let elements = list
            .elements
            .iter()
            .enumerate()
            .map(|(index, it)| self.visit_element(it, list.optional_indices.contains(&index)));
        let elements: Vec<Known> = elements.collect();
        let severity = Severity::of_all(&elements);
        Known { shape: Shape::list(elements.into_iter().map(|it| it.shape).fold(Shape::Nothing, Shape::join)), severity }
    }

    fn visit_map(&mut self, map: &MapExpr) -> Known {
        let (mut key, mut value, mut fields) = (Shape::Nothing, Shape::Nothing, BTreeMap::new());
        for entry in &map.entries {
            if let EntryExpr::MapEntry(entry) = &entry.expr {
                key = key.join(self.visit(&entry.key).shape);
                let field = self.visit_element(&entry.value, entry.optional).shape;
                fields.extend(read_text(&entry.key).map(|name| (name.to_owned(), field.clone())));
                value = value.join(field);
            }
        }
        Known::leniently(Shape::Map(key.into(), value.into(), fields))
    }

    /// An element behind a `?` is an optional, whose value is added if it has one.
    fn visit_element(&mut self, part: &IdedExpr, is_optional: bool) -> Known {
        match self.visit(part) {
            known if !is_optional || known.shape.is_unknown() => known,
            Known { shape: Shape::Optional(value), .. } => Known::leniently(*value),
            other => self.report(part.id, Severity::Warning, format!("{} is not an optional", other.shape.describe())),
        }
    }

    /// Returns the group that this part names, unless a comprehension's variable has that name.
    fn find_group(&self, part: &IdedExpr) -> Option<Group> {
        let Expr::Ident(name) = &part.expr else { return None };
        Group::ALL.into_iter().find(|group| group.identifier() == name && !self.names.contains_key(name))
    }
}

/// Returns the shape of a field.
pub(super) fn select(shape: &Shape, field: &str) -> Result<Shape, String> {
    match shape {
        Shape::Any | Shape::Nothing => Ok(Shape::Any),
        Shape::Map(key, value, fields) if key.fits(&Shape::Text) => {
            Ok(fields.get(field).cloned().unwrap_or_else(|| (**value).clone().pick()))
        }
        Shape::Optional(value) => select(value, field).map(Shape::optional),
        Shape::Record(fields, _) => fields
            .get(field)
            .cloned()
            .ok_or_else(|| format!("there is no field `{field}`, only {}", join_names(fields.keys().map(String::as_str)))),
        other => Err(format!("{} has no field `{field}`", other.describe())),
    }
}

/// Joins names in alphabetical order, without those that CEL's macros make up.
fn join_names<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let names: BTreeSet<_> = names.filter(|name| !name.starts_with(['@', '#'])).collect();
    Vec::from_iter(names).join(", ")
}
