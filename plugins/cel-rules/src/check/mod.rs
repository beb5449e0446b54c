//! Checks the settings when they are loaded.
//!
//! CEL decides about types when an expression is evaluated, and only where it comes to: behind `a ||` a misspelt field
//! would be found in the night in which `a` is false. So each expression is walked first, and then tried with made-up
//! facts. What the walk cannot know (the contents of a response, the result of an unusual function) passes.

use std::collections::{BTreeMap, BTreeSet};

use cel::{Context, ExecutionError};
use rule_facts::Facts;
use runner_plugin::prelude::*;

use crate::definition::{Definition, Group};
use crate::{Cel, Check, Criterion, Rule, language};
use shape::Shape;
use walk::Walk;

mod shape;
mod walk;

/// What a part of a URL may be made from.
const URL_PARTS: &[Shape] = &[Shape::Text, Shape::Int, Shape::Bool];

/// Checks expressions against the facts of one role.
struct Checker<'a> {
    settings: &'a Cel,
    context: Context<'static, 'static>,
    facts: BTreeMap<String, Shape>,
    /// The definitions that expressions have named. `None` while a definition is being checked.
    definitions: BTreeMap<Definition, Option<Shape>>,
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
    let roles: [(&str, Vec<Rule<'_>>, Facts); 2] = [
        ("checks", settings.checks.iter().map(Check::rule).collect(), Facts::example_for_check()),
        ("promotion", settings.promotion.iter().map(Criterion::rule).collect(), Facts::example_for_promotion()),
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
        let mut checker = Checker::new(settings, &Facts::example(), problems)?;
        for definition in unused {
            checker.check_definition(definition);
        }
        problems = checker.problems;
    }
    let mut paths = BTreeSet::new();
    problems.retain(|problem| paths.insert(problem.path.clone()));
    Ok(problems)
}

impl<'a> Checker<'a> {
    fn new(settings: &'a Cel, example: &Facts, problems: Vec<Problem>) -> Result<Self> {
        let mut facts = BTreeMap::from([("time".to_owned(), Shape::Timestamp)]);
        if let Shape::Record(fields) = Shape::of(&serde_json::to_value(example)?) {
            facts.extend(fields);
        }
        Ok(Self { settings, context: language::create_context(example)?, facts, definitions: BTreeMap::new(), problems })
    }

    /// Checks an expression that is to give one of the `wanted` shapes, and returns its shape.
    fn check(&mut self, path: &str, expression: &str, wanted: &[Shape]) -> Shape {
        self.find_shape(expression, wanted).unwrap_or_else(|message| {
            self.problems.push(Problem::new(path, message));
            Shape::Any
        })
    }

    fn find_shape(&mut self, expression: &str, wanted: &[Shape]) -> Result<Shape, String> {
        let program = language::parse(expression).map_err(|error| error.to_string())?;
        let shape = Walk::new(self).visit(program.expression()).map_err(|mistake| {
            let place = program.source_info().offset_for(mistake.part);
            match place.and_then(|(start, _)| expression.get(..start as usize)) {
                Some(before) => format!("at character {}: {}", before.chars().count() + 1, mistake.message),
                None => mistake.message,
            }
        })?;
        if !wanted.iter().any(|wanted| shape.fits(wanted)) {
            return Err(format!("gives {} instead of {}", shape.describe(), wanted[0].describe()));
        }
        match program.execute(&self.context) {
            Err(error) if !depends_on_facts(&error) => Err(error.to_string()),
            _ => Ok(shape),
        }
    }

    /// Checks a definition once, and returns its shape, or `None` if it is being checked: then it needs itself.
    fn check_definition(&mut self, definition: Definition) -> Option<Shape> {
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
                if object.is_list() { Shape::list(Shape::Any) } else { Shape::Any }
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
                Shape::Record(fields.map(|(name, shape)| (name.to_owned(), shape)).into())
            }
        };
        self.definitions.insert(definition, Some(shape.clone()));
        Some(shape)
    }
}

/// Whether the same expression may work with other facts: with a longer list, or with the definitions, which the
/// made-up facts lack.
fn depends_on_facts(error: &ExecutionError) -> bool {
    match error {
        ExecutionError::UndeclaredReference(name) => Group::ALL.iter().any(|group| group.identifier() == name.as_str()),
        ExecutionError::NoSuchKey(_)
        | ExecutionError::IndexOutOfBounds(_)
        | ExecutionError::DivisionByZero(_)
        | ExecutionError::RemainderByZero(_)
        | ExecutionError::Overflow(..) => true,
        _ => false,
    }
}
