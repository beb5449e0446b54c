//! Follows names, fields and indexes, and reports those that cannot exist.

use std::collections::BTreeSet;

use regorus::unstable::{Expr, Span};
use rule_facts::comparison::{Language, Value, describe_sorted_versions};
use rule_facts::schema::{self, Form, Presence, Type};
use serde_json::{Map, Value as Json};

use super::absence::{ANSWER, ANY_KEY, Absence, FactId, LIST, MAX_FACTS, Reading};
use super::findings::Excuse;
use super::shape::{Known, Shape};
use super::walk::{Purpose, Walk};
use crate::rules::Path;
use crate::syntax::{list_parts, read_path, spell};

/// The most keys that a message lists.
const MAX_LISTED_KEYS: usize = 24;

impl<'a> Walk<'a> {
    pub(super) fn visit_name(&mut self, name: &'a str, purpose: Purpose) -> Known<'a> {
        let root = |shape, absence| Known { shapes: vec![shape], absence, path: Some(name.into()) };
        if let Some(known) = self.frame.names.get(name) {
            return known.clone().unwrap_or_else(Known::any);
        }
        match (name, self.find_rule(name), self.frame.namespace.as_ref().and_then(|it| it.imports.get(name).copied())) {
            ("input", ..) => root(Shape::Leaf(Value::Record(purpose.facts)), Absence::NEVER),
            ("data", ..) => root(Shape::Package(Vec::new()), Absence::NEVER),
            (_, Some(path), _) => self.visit_rule(path, purpose),
            (_, _, Some(import)) => self.visit_for(&import.refr, purpose.effect),
            _ => Known::any(),
        }
    }

    fn find_rule(&self, name: &'a str) -> Option<&'a Path<'a>> {
        let path = [&self.frame.namespace.as_ref()?.package[..], &[name]].concat();
        Some(self.rules.definitions.get_key_value(&path)?.0)
    }

    /// Whether this has a variable without a value, so that `=` or an index gives it one.
    pub(super) fn is_pattern(&self, expression: &'a Expr) -> bool {
        match expression {
            Expr::Var { span, .. } => self.frame.names.get(span.text()).map_or_else(
                || {
                    let is_imported = self.frame.namespace.iter().any(|it| it.imports.contains_key(span.text()));
                    !is_imported && !matches!(span.text(), "input" | "data") && self.find_rule(span.text()).is_none()
                },
                Option::is_none,
            ),
            Expr::Array { .. } | Expr::Object { .. } => list_parts(expression).into_iter().any(|part| self.is_pattern(part)),
            _ => false,
        }
    }

    pub(super) fn visit_index(&mut self, source: &'a Expr, index: &'a Expr, purpose: Purpose) -> Known<'a> {
        let owner = self.visit_for(source, purpose.effect);
        if let Expr::String { span, value, .. } = index
            && !owner.shapes.iter().any(|shape| matches!(shape, Shape::Set(_)))
        {
            return self.select(source, owner, value.as_string().map_or("", |text| text), span, purpose);
        }
        let absence = owner.absence.clone().and(Absence::POSSIBLE);
        if self.is_pattern(index) {
            let (keys, values) = self.list_entries(source, &owner);
            self.bind(index, keys);
            return values.with(absence.into_operand());
        }
        let is_sorted = matches!(source, Expr::Call { fcn, .. } if read_path(fcn) == ["sort"]);
        if is_sorted && owner.list_elements().has_form(Form::Version) {
            self.findings.report(source.span(), describe_sorted_versions(Language::Rego));
        }
        let (list, position) = (spell(source), spell(index));
        if owner.shapes.iter().all(|it| it.describe() == Some("an array"))
            && (position.starts_with('-') || position == format!("count({list})"))
        {
            self.findings.report(index.span(), format!("`{list}` has no such index; its last one is `count({list}) - 1`"));
        }
        let key = self.visit(index);
        let found = self.look_up(source, owner.with(Absence::POSSIBLE), index, &key);
        Known { absence: found.absence.and(absence).and(key.absence.into_operand()), ..found }
    }

    /// Returns the value under a key that need not exist in the policy's own data.
    pub(super) fn look_up(&mut self, source: &'a Expr, owner: Known<'a>, index: &'a Expr, key: &Known<'a>) -> Known<'a> {
        let is_object = owner.shapes.iter().all(|shape| shape.describe() == Some("an object"));
        match &key.shapes[..] {
            [Shape::Leaf(Value::FixedText(name))] if is_object => {
                let owner = Known { path: owner.path.filter(|path| path.starts_with("input")), ..owner };
                let purpose = Purpose { effect: self.frame.purpose.effect.blur(), ..self.frame.purpose };
                self.select(source, owner, name, index.span(), purpose)
            }
            [Shape::Leaf(Value::FixedNumber(position))] if !is_object => {
                let element = owner.select_position(*position as usize);
                // The lists that rules index have a first element, a version has three, and a URL has its parts.
                let is_of_url = spell(source).contains(['/', ':']);
                let is_sure = *position < 1.0 || element.has_form(Form::VersionPart) || is_of_url;
                element.with(match owner.shapes[..] {
                    [Shape::Array(_)] if !is_sure => {
                        read(FactId(LIST, spell(source).into()), source, format!("element {position}"), index.span()).into()
                    }
                    _ => Absence::POSSIBLE,
                })
            }
            _ => {
                let (keys, values) = owner.list_entries().unwrap_or_else(|| self.list_entries(source, &owner));
                let known_keys = keys.list_values();
                let is_complete = key.list_values().iter().all(|value| match value {
                    Value::Text(Form::Choice(_, words)) => {
                        words.iter().all(|it| known_keys.contains(&Value::FixedText((*it).into())))
                    }
                    other => matches!(other, Value::FixedText(_)) && known_keys.contains(other),
                });
                self.check_key(source, &owner, index, key, keys);
                let kind = match owner.shapes[..] {
                    [Shape::Labels(kind)] => kind,
                    [Shape::Data(Json::Object(_)) | Shape::Object(_)] if !is_complete => "a table",
                    _ => return values.with(Absence::POSSIBLE),
                };
                // A test of some labels says nothing about another label.
                let name = |shape: &Shape<'_>| match shape {
                    Shape::Leaf(Value::FixedText(name)) if key.shapes.len() <= MAX_FACTS => name.clone(),
                    _ => ANY_KEY.into(),
                };
                let readings = key.shapes.iter().map(|it| read(FactId(kind, name(it)), source, spell(index), index.span()));
                let is_label = matches!(owner.shapes[..], [Shape::Labels(_)]);
                values.with(
                    readings.fold(Absence::POSSIBLE, |all, it| all.and(Reading { is_direct: false, is_label, ..it }.into())),
                )
            }
        }
    }

    /// Returns the keys and the values of what a rule takes for a collection.
    pub(super) fn list_entries(&mut self, source: &Expr, known: &Known<'a>) -> (Known<'a>, Known<'a>) {
        if let [Shape::Labels(kind)] = known.shapes[..] {
            self.note_test(FactId(kind, ANY_KEY.into()));
        }
        let entries = known.list_entries();
        if entries.is_some() {
            self.clear(source.span(), known);
        } else if !self.frame.is_overloaded {
            let kind = known.shapes[0].describe().unwrap_or_default();
            let hint = if kind == "a text" { "; `contains` looks for a part of a text" } else { "" };
            let path = known.path.as_deref().map_or_else(|| spell(source), str::to_owned);
            let message = format!("`{path}` is {kind}, so it has no elements{hint}");
            self.findings.report_unless(Excuse::OtherWalk, source.span(), message);
        }
        entries.unwrap_or_else(|| (Known::any(), Known::any()))
    }

    /// Returns the value of a field. `span` is the place of its name.
    pub(super) fn select(
        &mut self,
        source: &Expr,
        owner: Known<'a>,
        name: &str,
        span: &Span,
        purpose: Purpose,
    ) -> Known<'a> {
        let found: Vec<Known<'a>> =
            owner.shapes.iter().filter_map(|it| self.select_in(source, it, (name, span), purpose)).collect();
        if found.is_empty() {
            // The elements of a setting need not all have the same keys, and another body may give a setting's default.
            let is_setting = owner.path.as_ref().is_some_and(|path| path.starts_with("data") && !path.contains("[_]"));
            let is_setting = is_setting && !self.frame.has_alternatives;
            let is_own = |shape: &Shape<'_>| shape.is_fixed() || matches!(shape, Shape::Object(_) | Shape::Package(_));
            if let Some(shape) = owner.shapes.iter().find(|shape| is_setting || !is_own(shape)) {
                let path = owner.path.as_deref().map_or_else(|| spell(source), str::to_owned);
                let hint = if is_setting { "; give a setting that is optional a value, such as false" } else { "" };
                self.findings.report_unless(Excuse::OtherWalk, span, self.describe_missing(&path, shape, name) + hint);
            }
            return Known::any();
        }
        self.clear(span, &owner);
        let found = Known::join(found);
        let absence = found.absence.and(owner.absence);
        let path = found.path.clone().or_else(|| owner.path.map(|path| format!("{path}.{name}").into()));
        Known { path, absence, ..found }
    }

    /// Notes that a place is right for a value, unless that proves nothing.
    pub(super) fn clear(&mut self, span: &Span, known: &Known<'_>) {
        if !known.is_open() && *self.frame.purpose.facts != schema::ALL {
            self.findings.clear(span);
        }
    }

    fn select_in(
        &mut self,
        source: &Expr,
        shape: &Shape<'a>,
        (name, span): (&str, &Span),
        purpose: Purpose,
    ) -> Option<Known<'a>> {
        let read = |kind, id: &str| read(FactId(kind, id.into()), source, format!("{name:?}"), span);
        Some(match shape {
            Shape::Any => Known::any(),
            Shape::Leaf(Value::Record(record)) => {
                let Some(field) = record.find(name) else {
                    let is_for_other_role = self.frame.has_alternatives && *record == purpose.facts;
                    return schema::ALL.find(name).filter(|_| is_for_other_role).map(|_| Known::any());
                };
                if name == ANSWER {
                    self.note_test(FactId(record.name, ANSWER.into()));
                }
                Known::from(Shape::of_fact(record.name, &field.kind)).with(match (field.presence, &field.kind) {
                    (Presence::Always, _) => Absence::NEVER,
                    // A rule about the member that joins is not meant for a removal.
                    (_, Type::Record(_)) => Absence::POSSIBLE,
                    (Presence::IfAnswering, _) => read(record.name, ANSWER).into(),
                    _ if record.find(ANSWER).is_some() => Reading { is_direct: false, ..read(record.name, ANSWER) }.into(),
                    _ => Reading { is_label: name == "sudoUser", ..read(record.name, name) }.into(),
                })
            }
            Shape::Labels(kind) => {
                Known::from(Shape::text(Form::Label)).with(Reading { is_label: true, ..read(kind, name) }.into())
            }
            Shape::Object(fields) => fields.get(name)?.clone(),
            Shape::Map(entry) => entry.1.clone().with(Absence::POSSIBLE),
            Shape::Set(element) => (**element).clone().with(Absence::POSSIBLE),
            Shape::Data(data) => Shape::of_data(data.get(name)?).into(),
            Shape::Package(package) => self.select_in_package(package, name, purpose)?,
            _ => return None,
        })
    }

    fn select_in_package(&mut self, package: &[&'a str], name: &str, purpose: Purpose) -> Option<Known<'a>> {
        let rules = self.rules;
        if let Some(path) = rules.names.get(name).map(|key| [package, &[key]].concat()) {
            if let Some((path, _)) = rules.definitions.get_key_value(&path) {
                return Some(self.visit_rule(path, purpose));
            } else if rules.packages.range(path.clone()..).next().is_some_and(|package| package.starts_with(&path)) {
                return Some(Shape::Package(path).into());
            }
        }
        Some(Shape::of_data(self.find_data(package)?.get(name)?).into())
    }

    fn find_data(&self, path: &[&str]) -> Option<&'a Map<String, Json>> {
        path.iter().try_fold(self.data, |fields, key| fields.get(*key)?.as_object())
    }

    fn describe_missing(&self, path: &str, shape: &Shape<'a>, name: &str) -> String {
        let keys: BTreeSet<&str> = match shape {
            Shape::Leaf(Value::Record(record)) => record.fields.iter().map(|field| field.name).collect(),
            Shape::Object(fields) => fields.keys().map(|key| &**key).collect(),
            Shape::Data(Json::Object(fields)) => fields.keys().map(String::as_str).collect(),
            Shape::Package(package) => {
                let data = self.find_data(package).into_iter().flat_map(Map::keys).map(String::as_str);
                self.rules.list_below(package).filter_map(|path| path.get(package.len()).copied()).chain(data).collect()
            }
            _ => return format!("`{path}` is not an object, so it has no `{name}`"),
        };
        let more = if keys.len() > MAX_LISTED_KEYS { ", …" } else { "" };
        match Vec::from_iter(keys.into_iter().take(MAX_LISTED_KEYS)).join(", ") {
            keys if keys.is_empty() => format!("`{path}` is empty, so it has no `{name}`"),
            keys => format!("`{path}` has no `{name}` here, only {keys}{more}"),
        }
    }
}

fn read(id: FactId, owner: &Expr, key: String, span: &Span) -> Reading {
    let (span, owner) = (span.clone(), spell(owner).into());
    Reading { id, span, owner, key: key.into(), is_direct: true, is_operand: false, is_label: false }
}
