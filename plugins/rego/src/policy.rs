//! The modules in the interpreter, and the rules of their package that runner asks for.

use std::collections::BTreeSet;

use jiff::Timestamp;
use regorus::Engine;
use rule_facts::Facts;
use runner_plugin::prelude::*;
use serde_json::Value;

use crate::objection::Objection;
use crate::{Rego, RegoVersion, syntax, time};

/// What a rule's name says about its results.
#[derive(Clone, Copy, Debug)]
pub(crate) enum RuleKind {
    Deny,
    Violation,
    Warn,
    Wait,
    Reject,
}

pub(crate) struct Policy {
    engine: Engine,
    /// Without `data.`.
    package: String,
    /// The names of the package's rules that are of a [`RuleKind`].
    rules: BTreeSet<String>,
}

impl RuleKind {
    const ALL: [Self; 5] = [Self::Deny, Self::Violation, Self::Warn, Self::Wait, Self::Reject];

    fn name(self) -> &'static str {
        match self {
            Self::Deny => "deny",
            Self::Violation => "violation",
            Self::Warn => "warn",
            Self::Wait => "wait",
            Self::Reject => "reject",
        }
    }

    /// Whether the rule is of this kind. As in conftest, `deny_zones` is a `deny`.
    fn includes(self, rule: &str) -> bool {
        let allows_suffix = matches!(self, Self::Deny | Self::Violation | Self::Warn);
        rule.strip_prefix(self.name()).is_some_and(|rest| rest.is_empty() || (allows_suffix && rest.starts_with('_')))
    }
}

impl Policy {
    /// Parses the modules. Fails if the package has no rule that would ever be asked: it would allow everything.
    pub(crate) fn load(settings: &Rego) -> Result<Self, Problem> {
        let mut engine = Engine::new();
        engine.set_rego_v0(settings.rego_version == RegoVersion::V0);
        engine.set_gather_prints(true);
        time::add_functions(&mut engine).map_err(|error| locate("", &error))?;
        engine.add_data(Value::Object(settings.data.clone()).into()).map_err(|error| locate("data", &error))?;
        let mut packages = Vec::new();
        for (index, text) in settings.modules.iter().enumerate() {
            let path = format!("modules[{index}]");
            let package = engine.add_policy(path.clone(), text.clone()).map_err(|error| {
                let mut problem = locate(&path, &error);
                if settings.rego_version == RegoVersion::V1 && is_valid_v0(text) {
                    problem.message.push_str("; for the syntax before OPA 1.0, set `regoVersion: v0`");
                }
                problem
            })?;
            packages.push(package.strip_prefix("data.").unwrap_or(&package).to_owned());
        }
        let first = packages.first().ok_or_else(|| Problem::new("modules", "give at least one module, as text"))?;
        let package = settings.package.as_ref().unwrap_or(first).clone();
        if !packages.contains(&package) {
            return Err(Problem::new("package", format!("no module has this package, only {}", packages.join(", "))));
        }
        let mut rules = BTreeSet::new();
        for (index, (module, name)) in engine.get_modules().iter().zip(&packages).enumerate() {
            // The interpreter would take the data, and never ask the rule.
            if let Some(rule) = syntax::list_rules(module).find(|rule| has_data(settings, name, rule)) {
                return Err(Problem::new(format!("data.{name}.{rule}"), format!("is also a rule of modules[{index}]")));
            }
            let found = syntax::list_rules(module).filter(|rule| RuleKind::ALL.iter().any(|kind| kind.includes(rule)));
            let found: Vec<String> = found.collect();
            if *name == package {
                rules.extend(found);
            } else if settings.package.is_none() && !found.is_empty() {
                let message =
                    format!("its package `{name}` has rules, but only `{package}` is asked; choose with `package`");
                return Err(Problem::new(format!("modules[{index}]"), message));
            }
        }
        if rules.is_empty() {
            let names = RuleKind::ALL.map(RuleKind::name).join(", ");
            return Err(Problem::new("modules", format!("the package `{package}` has none of the rules {names}")));
        }
        Ok(Self { engine, package, rules })
    }

    /// Finds what is wrong beyond the syntax: unknown functions and unsafe variables.
    pub(crate) fn check(mut self) -> Result<(), Problem> {
        syntax::check_calls(self.engine.get_modules()).map_err(|error| locate("modules", &error))?;
        for rule in &self.rules {
            let path = format!("data.{}.{rule}", self.package);
            self.engine.compile_with_entrypoint(&path.into()).map_err(|error| locate("modules", &error))?;
        }
        Ok(())
    }

    pub(crate) fn set_input(&mut self, facts: &Facts) -> Result<()> {
        let mut input = serde_json::to_value(facts)?;
        input["time"] = Timestamp::from_millisecond(facts.now).map_err(Error::new)?.to_string().into();
        self.engine.set_input(input.into());
        Ok(())
    }

    /// Evaluates the rules of one kind.
    pub(crate) fn evaluate(&mut self, kind: RuleKind) -> Result<Vec<Objection>> {
        let mut objections = Vec::new();
        for rule in self.rules.iter().filter(|rule| kind.includes(rule)) {
            let value = self.engine.eval_rule(format!("data.{}.{rule}", self.package));
            self.engine.take_prints().unwrap_or_default().into_iter().for_each(log::info);
            let value = value.map_err(|error| {
                let Problem { path, message } = locate(rule, &error);
                Error::new(format!("{path}: {message}"))
            })?;
            objections.extend(Objection::read_all(rule, &value)?);
        }
        Ok(objections)
    }
}

fn has_data(settings: &Rego, package: &str, rule: &str) -> bool {
    let fields = package.split('.').try_fold(&settings.data, |fields, key| fields.get(key)?.as_object());
    fields.is_some_and(|fields| fields.contains_key(rule))
}

fn is_valid_v0(text: &str) -> bool {
    let mut engine = Engine::new();
    engine.set_rego_v0(true);
    engine.add_policy(String::new(), text.to_owned()).is_ok()
}

/// Puts the interpreter's error on one line, with the module that it names, or else with `path`. The interpreter writes
/// `--> MODULE:LINE:COLUMN`, an excerpt, and `error: MESSAGE`.
fn locate(path: &str, error: &anyhow::Error) -> Problem {
    let text = format!("{error:#}");
    let parse = || {
        let (_, rest) = text.split_once("--> ")?;
        let (module, place) = rest.lines().next()?.split_once(':')?;
        let (line, column) = place.split_once(':')?;
        let (_, message) = rest.split_once("\nerror: ")?;
        Some(Problem::new(module, format!("line {line}, column {column}: {}", message.lines().next()?)))
    };
    parse().unwrap_or_else(|| Problem::new(path, text.trim()))
}
