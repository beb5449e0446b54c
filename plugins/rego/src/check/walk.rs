//! A walk through rules and their statements, which finds the shape of each rule.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::rc::Rc;

use regorus::unstable::{Expr, Literal, LiteralStmt, Query, Rule, RuleHead};
use rule_facts::schema::{self, Record};
use serde_json::{Map, Value as Json};

use super::absence::{Absence, Body, FactId};
use super::findings::Findings;
use super::shape::{Known, Shape};
use crate::rules::{Definition, Namespace, Path, RuleKind, Rules};
use crate::syntax::{list_parts, read_path, spell};

/// How many expressions may be open at once before the walk follows no further rule. It spares the stack.
const MAX_DEPTH: usize = 64;

/// What a result of a rule does to the change.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Effect {
    Refuses,
    Allows,
    /// It may do either, as an element of a list that is counted.
    Unknown,
    /// It is for a warning, or nothing reads it.
    None,
}

/// Why a rule is evaluated.
#[derive(Clone, Copy)]
pub(super) struct Purpose {
    pub(super) facts: &'static Record,
    pub(super) effect: Effect,
}

/// The definition in which the walk is.
pub(super) struct Frame<'a> {
    pub(super) namespace: Option<Rc<Namespace<'a>>>,
    /// The variables. `None` is one that `some` has declared, and that has no value yet.
    pub(super) names: BTreeMap<&'a str, Option<Known<'a>>>,
    pub(super) purpose: Purpose,
    pub(super) body: Body,
    /// Whether this is one of several bodies of a helper. Each may be meant for another role, or for other settings.
    pub(super) has_alternatives: bool,
    /// Whether this is one of several bodies of a function. Each may be meant for other types.
    pub(super) is_overloaded: bool,
}

pub(super) struct Walk<'a> {
    pub(super) rules: &'a Rules<'a>,
    pub(super) data: &'a Map<String, Json>,
    pub(super) frame: Frame<'a>,
    pub(super) findings: Findings,
    /// The facts that the statements so far need, also in the rules and functions that they name.
    pub(super) present: BTreeSet<FactId>,
    /// The work that has gone into calls, in bytes of rules. Each call walks its function again.
    pub(super) spent: usize,
    /// How many expressions are open.
    pub(super) depth: usize,
    /// By path, role, effect, and whether the walk was muted.
    results: BTreeMap<(&'a Path<'a>, &'static str, Effect, bool), Outcome<'a>>,
    visited: BTreeSet<*const Rule>,
}

/// A rule's value, and the facts that it needs.
type Outcome<'a> = (Known<'a>, BTreeSet<FactId>);

impl Effect {
    fn reverse(self) -> Self {
        match self {
            Self::Refuses => Self::Allows,
            Self::Allows => Self::Refuses,
            other => other,
        }
    }

    /// Returns the effect of a value that a statement computes with.
    pub(super) fn blur(self) -> Self {
        if self == Self::None { self } else { Self::Unknown }
    }
}

impl Purpose {
    pub(super) const NONE: Self = Self { facts: &schema::ALL, effect: Effect::None };

    pub(super) fn of(kind: RuleKind) -> Self {
        let facts = if kind.is_for_promotion() { &schema::PROMOTION } else { &schema::CHECK };
        Self { facts, effect: if kind == RuleKind::Warn { Effect::None } else { Effect::Refuses } }
    }
}

impl<'a> Frame<'a> {
    fn new(namespace: Option<Rc<Namespace<'a>>>, purpose: Purpose) -> Self {
        let (names, body) = Default::default();
        Self { namespace, names, purpose, body, has_alternatives: false, is_overloaded: false }
    }
}

impl<'a> Walk<'a> {
    pub(super) fn new(rules: &'a Rules<'a>, data: &'a Map<String, Json>) -> Self {
        let (findings, present, results, visited) = Default::default();
        Self { rules, data, frame: Frame::new(None, Purpose::NONE), findings, present, spent: 0, depth: 0, results, visited }
    }

    /// Walks a rule once for each purpose, and returns its value.
    pub(super) fn visit_rule(&mut self, path: &'a Path<'a>, purpose: Purpose) -> Known<'a> {
        let key = (path, purpose.facts.name, purpose.effect, self.findings.is_muted);
        if !self.results.contains_key(&key) && self.depth <= MAX_DEPTH {
            // This is what a rule finds that reads itself.
            self.results.insert(key, (Known::any(), BTreeSet::new()));
            let outer = mem::take(&mut self.present);
            let known = self.visit_definitions(&Vec::from_iter(&self.rules.definitions[path]), None, purpose);
            self.results.insert(key, (known, mem::replace(&mut self.present, outer)));
        }
        let Some((known, present)) = self.results.get(&key) else { return Known::any() };
        self.present.extend(present.iter().filter(|_| self.depth > 0).cloned());
        known.clone()
    }

    /// Walks the definitions and the imports to which no rule that runner asks has led.
    pub(super) fn visit_leftovers(&mut self, definitions: impl Iterator<Item = &'a Definition<'a>>) {
        let mut namespaces = BTreeSet::new();
        for definition in definitions {
            if !self.visited.contains(&std::ptr::from_ref(definition.rule)) {
                self.visit_definitions(&[definition], None, Purpose::NONE);
            }
            if namespaces.insert(Rc::as_ptr(&definition.namespace)) {
                definition.namespace.imports.values().for_each(|import| drop(self.visit(&import.refr)));
            }
            self.present.clear();
        }
    }

    /// Returns the value of a rule, or with `arguments` that of a call.
    pub(super) fn visit_definitions(
        &mut self,
        definitions: &[&'a Definition<'a>],
        arguments: Option<&[Known<'a>]>,
        purpose: Purpose,
    ) -> Known<'a> {
        if self.depth > MAX_DEPTH {
            return Known::any();
        }
        let (mut values, before, mut after) = (Vec::new(), self.present.clone(), BTreeSet::new());
        for definition in definitions {
            self.visited.insert(definition.rule);
            let bodies = if let Rule::Spec { bodies, .. } = definition.rule { &bodies[..] } else { &[] };
            let effect = if bodies.iter().any(|body| body.is_else) { purpose.effect.blur() } else { purpose.effect };
            let effect = if gives_false(definition.rule) { effect.reverse() } else { effect };
            let has_alternatives = self.depth > 0 && (definitions.len() > 1 || bodies.len() > 1);
            for number in 0..bodies.len().max(1) {
                let frame = Frame::new(Some(definition.namespace.clone()), Purpose { effect, ..purpose });
                let frame = Frame { has_alternatives, is_overloaded: has_alternatives && arguments.is_some(), ..frame };
                let outer = mem::replace(&mut self.frame, frame);
                values.push(self.visit_body(definition.rule, number, arguments));
                self.finish_body();
                self.frame = outer;
                after.extend(mem::replace(&mut self.present, before.clone()));
            }
        }
        self.present = after;
        let is_always_defined = values.iter().any(|value| !value.absence.is_possible);
        let known = Known::join(values);
        Known { absence: if is_always_defined { Absence::NEVER } else { known.absence.into_result() }, ..known }
    }

    /// Returns the value that the body with this number gives.
    fn visit_body(&mut self, rule: &'a Rule, number: usize, arguments: Option<&[Known<'a>]>) -> Known<'a> {
        let (head, body) = match rule {
            Rule::Spec { head, bodies, .. } => (head, bodies.get(number)),
            Rule::Default { refr, value, .. } if is_name(refr) => return self.visit(value).with(Absence::POSSIBLE),
            Rule::Default { .. } => return Known::any(),
        };
        if let RuleHead::Func { args, .. } = head {
            for (index, parameter) in args.iter().enumerate() {
                let given = arguments.and_then(|all| all.get(index)).cloned().unwrap_or_else(Known::any);
                // A function may look for a setting that is optional.
                self.bind(parameter, Known { path: given.path.filter(|path| path.starts_with("input")), ..given });
            }
        }
        body.into_iter().for_each(|body| self.visit_query(&body.query));
        let (reference, assignment) = match head {
            RuleHead::Set { refr, key, .. } => {
                let element = key.as_ref().map_or_else(Known::any, |key| self.visit_required(key));
                let set = Known::from(Shape::Set(element.into())).with(Absence::NEVER);
                return if is_name(refr) { set } else { Known::any() };
            }
            RuleHead::Compr { refr, assign, .. } | RuleHead::Func { refr, assign, .. } => {
                (refr, body.filter(|body| body.is_else).map_or(assign, |body| &body.assign))
            }
        };
        let mut value = assignment.as_ref().map_or_else(|| Shape::BOOL.into(), |assignment| self.visit(&assignment.value));
        self.require(&value.absence);
        if assignment.is_some() && body.is_some() {
            value.absence = value.absence.and(self.frame.body.assigned.clone());
        }
        value.absence.is_possible |= body.is_some() || arguments.is_some();
        match reference.as_ref() {
            _ if arguments.is_some() || is_name(reference) => value,
            Expr::RefBrack { refr, index, .. } if is_name(refr) => {
                Shape::Map((self.visit_required(index), value.with(Absence::POSSIBLE)).into()).into()
            }
            _ => Known::any(),
        }
    }

    pub(super) fn visit_query(&mut self, query: &'a Query) {
        for statement in &query.stmts {
            if statement.with_mods.is_empty() {
                self.visit_statement(statement);
            } else if statement.with_mods.iter().any(|with| matches!(read_path(&with.refr)[0], "input" | "data")) {
                // The rules that it names are meant for other values than the real ones, so they must not count as leftovers.
                let (names, was_muted) = (self.frame.names.clone(), mem::replace(&mut self.findings.is_muted, true));
                self.visit_statement(statement);
                self.findings.is_muted = was_muted;
                self.frame.names.values_mut().for_each(|known| *known = Some(Known::any()));
                self.frame.names.extend(names);
            }
        }
    }

    fn visit_statement(&mut self, statement: &'a LiteralStmt) {
        let effect = self.frame.purpose.effect;
        match &statement.literal {
            Literal::SomeVars { vars, .. } => self.frame.names.extend(vars.iter().map(|name| (name.text(), None))),
            Literal::SomeIn { key, value, collection, .. } => {
                let known = self.visit_for(collection, effect);
                self.require(&known.absence);
                let (keys, values) = self.list_entries(collection, &known);
                key.iter().for_each(|key| self.bind(key, keys.clone()));
                self.bind(value, values);
            }
            Literal::Every { key, value, domain, query, .. } => {
                let known = self.visit_required(domain);
                let (keys, values) = self.list_entries(domain, &known);
                let outer = (self.frame.names.clone(), mem::take(&mut self.frame.body.absent));
                let variables = key.iter().zip([keys]).chain([(value, values)]);
                self.frame.names.extend(variables.map(|(name, known)| (name.text(), Some(known.with(Absence::NEVER)))));
                self.visit_query(query);
                (self.frame.names, self.frame.body.absent) = outer;
            }
            Literal::Expr { expr, .. } => {
                let known = self.visit_for(expr, effect);
                self.check_condition(expr, &known);
            }
            Literal::NotExpr { span, expr } => {
                let (present, first) = (self.present.clone(), self.findings.count());
                let known = self.visit_for(expr, effect.reverse());
                self.findings.negate_suggestions(first, expr.span());
                self.present = present;
                self.check_negation(span, expr, known);
            }
        }
    }

    /// Gives the variables of a pattern their values.
    pub(super) fn bind(&mut self, pattern: &'a Expr, known: Known<'a>) {
        self.require(&known.absence);
        match pattern {
            Expr::Var { span, .. } if span.text() == "_" => {}
            Expr::Var { span, .. } => drop(self.frame.names.insert(span.text(), Some(known.with(Absence::NEVER)))),
            Expr::Array { items, .. } => {
                items.iter().enumerate().for_each(|(position, item)| self.bind(item, known.select_position(position)));
            }
            _ => list_parts(pattern).into_iter().for_each(|part| self.bind(part, Known::any())),
        }
    }
}

fn is_name(expression: &Expr) -> bool {
    matches!(expression, Expr::Var { .. })
}

/// Whether this is like `ok := false if …`, whose body works against its name.
fn gives_false(rule: &Rule) -> bool {
    matches!(rule, Rule::Spec { head: RuleHead::Compr { assign: Some(it), .. } | RuleHead::Func { assign: Some(it), .. }, .. }
        if spell(&it.value) == "false")
}
