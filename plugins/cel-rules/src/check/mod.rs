//! Checks the settings when they are loaded.
//!
//! CEL decides about types when an expression is evaluated, and only where it comes to: behind `a ||` a misspelt field
//! would be found in the night in which `a` is false. So each expression is walked first, and each call is compared with
//! the function's signatures. What the walk cannot know, such as the contents of a response, passes.

use std::collections::{BTreeMap, BTreeSet};

use cel::Context;
use rule_facts::schema::{self, Record};
use rule_facts::{DOUBT_PREFIX, MAX_MISTAKES, MISTAKE_PREFIX};
use runner_plugin::prelude::*;

use crate::definition::{Definition, Group};
use crate::{Cel, Check, Criterion, Rule, language};
use severity::{Known, Mistake, Severity};
use shape::Shape;
use walk::Walk;

mod calls;
mod literals;
mod meanings;
mod severity;
mod shape;
mod signature;
mod spelling;
mod walk;

/// What a part of a URL may be made from.
const URL_PARTS: &[Shape] = &[Shape::Text, Shape::Int, Shape::Bool];

/// Checks expressions against the facts of one role.
struct Checker<'a> {
    settings: &'a Cel,
    context: Context<'static, 'static>,
    facts: BTreeMap<String, Known>,
    /// The definitions that expressions have named. `None` while a definition is being checked.
    definitions: BTreeMap<Definition, Option<Known>>,
    problems: Vec<Problem>,
}

/// Returns everything that is wrong with the settings.
pub(crate) fn find_problems(settings: &Cel) -> Result<Vec<Problem>> {
    let mut problems: Vec<Problem> = Group::ALL.into_iter().flat_map(|group| group.check_names(settings)).collect();
    let mut unused: BTreeSet<Definition> = Group::ALL
        .into_iter()
        .flat_map(|group| (0..group.list_names(settings).len()).map(move |index| Definition { group, index }))
        .collect();
    // A definition sees the facts of the rule that reads it, so it is checked with each role that does.
    let roles: [(&str, Vec<Rule<'_>>, &Record); 2] = [
        ("checks", settings.checks.iter().map(Check::rule).collect(), &schema::CHECK),
        ("promotion", settings.promotion.iter().map(Criterion::rule).collect(), &schema::PROMOTION),
    ];
    for (key, rules, facts) in roles.iter().filter(|(_, rules, _)| !rules.is_empty()) {
        let mut checker = Checker::new(settings, facts, problems)?;
        for (index, rule) in rules.iter().enumerate() {
            checker.check(&format!("{key}[{index}].expression"), rule.expression, &[Shape::Bool]);
            if let Some(expression) = rule.message_expression {
                checker.check(&format!("{key}[{index}].messageExpression"), expression, &[Shape::Text]);
            }
        }
        unused.retain(|definition| !checker.definitions.contains_key(definition));
        problems = checker.problems;
    }
    if !unused.is_empty() {
        let mut checker = Checker::new(settings, &schema::ALL, problems)?;
        for definition in unused {
            checker.check_definition(definition);
        }
        problems = checker.problems;
    }
    // Only one problem is kept for a path, so a refusal must come before a warning.
    let rank = |problem: &Problem| [MISTAKE_PREFIX, DOUBT_PREFIX].iter().position(|it| problem.message.starts_with(it));
    problems.sort_by_key(rank);
    let mut paths = BTreeSet::new();
    problems.retain(|problem| paths.insert(problem.path.clone()));
    let refusals = problems.partition_point(|problem| rank(problem).is_none());
    problems.truncate(refusals + MAX_MISTAKES);
    Ok(problems)
}

impl<'a> Checker<'a> {
    fn new(settings: &'a Cel, facts: &Record, problems: Vec<Problem>) -> Result<Self> {
        let facts = facts.fields.iter().map(|fact| (fact.name.to_owned(), Known::strictly(Shape::of(&fact.kind)))).collect();
        Ok(Self { settings, context: language::create_context(0)?, facts, definitions: BTreeMap::new(), problems })
    }

    /// Checks an expression that is to give one of the `wanted` shapes, and returns its shape.
    fn check(&mut self, path: &str, expression: &str, wanted: &[Shape]) -> Known {
        let parsed = match language::parse(expression) {
            Ok(parsed) => parsed,
            Err(message) => {
                self.problems.push(Problem::new(path, message));
                return Known::ANY;
            }
        };
        let mut walk = Walk::new(self);
        let known = walk.visit(&parsed.tree);
        let mut mistakes = walk.mistakes;
        if !wanted.iter().any(|wanted| known.shape.fits(wanted)) {
            let message = format!("gives {} instead of {}", known.shape.describe(), wanted[0].describe());
            mistakes.push(Mistake { part: None, message, severity: known.severity });
        }
        if let Some(Mistake { part, message, severity }) = mistakes.into_iter().min_by_key(|mistake| mistake.severity) {
            let before = part.and_then(|part| expression.get(..parsed.places.offset_for(part)?.0 as usize));
            let place = before.map(|text| format!("at character {}: ", text.chars().count() + 1)).unwrap_or_default();
            let prefix = match severity {
                Severity::Refusal => "",
                Severity::Warning => MISTAKE_PREFIX,
                Severity::Doubt => DOUBT_PREFIX,
            };
            self.problems.push(Problem::new(path, format!("{prefix}{place}{message}")));
        }
        known
    }

    /// Checks a definition once, and returns its shape, or `None` if it is being checked: then it needs itself.
    fn check_definition(&mut self, definition: Definition) -> Option<Known> {
        if let Some(shape) = self.definitions.get(&definition) {
            return shape.clone();
        }
        self.definitions.insert(definition, None);
        let Cel { variables, objects, requests, .. } = self.settings;
        let path = definition.path();
        let shape = match definition.group {
            Group::Variables => {
                self.check(&format!("{path}.expression"), &variables[definition.index].expression, &[Shape::Any])
            }
            Group::Objects => {
                let object = &objects[definition.index];
                self.problems.extend(object.check(&path));
                Known::strictly(if object.is_list() { Shape::list(Shape::Any) } else { Shape::Any })
            }
            Group::Responses => {
                let request = &requests[definition.index];
                self.problems.extend(request.check(&path));
                for (index, expression) in request.path.iter().enumerate() {
                    self.check(&format!("{path}.path[{index}]"), expression, URL_PARTS);
                }
                for (name, expression) in &request.query {
                    self.check(&format!("{path}.query.{name}"), expression, URL_PARTS);
                }
                if let Some(expression) = &request.body {
                    self.check(&format!("{path}.body"), expression, &[Shape::Any]);
                }
                let fields = [("status", Shape::Int), ("json", Shape::Any), ("text", Shape::Text)];
                Known::strictly(Shape::Record(fields.map(|(name, shape)| (name.to_owned(), shape)).into(), Vec::new()))
            }
        };
        self.definitions.insert(definition, Some(shape.clone()));
        Some(shape)
    }
}
