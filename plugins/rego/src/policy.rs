//! The modules in the interpreter, and the rules of their package that runner asks for.

use std::collections::BTreeSet;

use jiff::Timestamp;
use regorus::Engine;
use rule_facts::Facts;
use runner_plugin::prelude::*;
use serde_json::Value;

use crate::objection::Objection;
use crate::{Rego, RegoVersion, functions, mistakes, syntax};

// The interpreter loses results without `regorus.patch`, which `cargo xtask builtins` applies.
const _: () = regorus::PATCHED_FOR_RUNNER;

/// How the message of a problem begins with which a run still loads the plugin. The host looks for it.
const MISTAKE_PREFIX: &str = "a mistake: ";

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
        rule.strip_prefix(self.name()).is_some_and(|rest| rest.is_empty() || rest.starts_with('_'))
    }

    pub(crate) fn of(rule: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.includes(rule))
    }

    pub(crate) fn is_for_promotion(self) -> bool {
        matches!(self, Self::Wait | Self::Reject)
    }

    pub(crate) fn describe_all() -> String {
        format!("{}, also with a suffix as in deny_zones", Self::ALL.map(Self::name).join(", "))
    }
}

impl Policy {
    /// Parses the modules. Fails if the package has no rule that would ever be asked: it would allow everything.
    pub(crate) fn load(settings: &Rego) -> Result<Self, Problem> {
        let mut engine = Engine::new();
        engine.set_rego_v0(settings.rego_version == RegoVersion::V0);
        engine.set_gather_prints(true);
        functions::add_all(&mut engine).map_err(|error| locate("", &error))?;
        engine.add_data(Value::Object(settings.data.clone()).into()).map_err(|error| locate("data", &error))?;
        let mut packages = Vec::new();
        for (index, module) in settings.modules.iter().enumerate() {
            let (path, text) = (module.name(index), module.text());
            let package = engine.add_policy(path.clone(), text.to_owned()).map_err(|error| {
                let mut problem = locate(&path, &error);
                if settings.rego_version == RegoVersion::V1 && is_valid_v0(text) {
                    problem.message.push_str("; for the syntax before OPA 1.0, set `regoVersion: v0`");
                } else if text.contains("$\"")
                    || text.contains("$`")
                    || problem.message.contains("`or`")
                    || problem.message.contains("keyword")
                {
                    problem.message.push_str("; the syntax is that of OPA 1.2, without template strings, `and` and `or`");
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
                return Err(Problem::new(
                    format!("data.{name}.{rule}"),
                    format!("is also a rule of {}", settings.modules[index].name(index)),
                ));
            }
            let found: Vec<String> = syntax::list_rules(module).filter(|rule| RuleKind::of(rule).is_some()).collect();
            let has_verdicts = found.iter().any(|rule| !has_promotion_prefix(rule));
            if *name == package {
                rules.extend(found);
            } else if settings.package.is_none() && has_verdicts {
                let message =
                    format!("its package `{name}` has rules, but only `{package}` is asked; choose with `package`");
                return Err(Problem::new(settings.modules[index].name(index), message));
            }
        }
        // A constant such as `wait_seconds` is a helper, and so is a rule that another rule reads.
        let read = mistakes::list_read_rules(engine.get_modules(), false);
        let own_modules = engine.get_modules().iter().zip(&packages).filter(|(_, name)| **name == package);
        let computed = own_modules.flat_map(|(module, _)| &module.policy).filter(|rule| !syntax::is_constant(rule));
        let computed: BTreeSet<&str> = computed.filter_map(|rule| syntax::read_head(rule).0.first().copied()).collect();
        rules.retain(|rule| {
            !has_promotion_prefix(rule) || (computed.contains(rule.as_str()) && !read.contains(&format!("{package}.{rule}")))
        });
        if rules.is_empty() {
            let names = RuleKind::ALL.map(RuleKind::name).join(", ");
            return Err(Problem::new("modules", format!("the package `{package}` has none of the rules {names}")));
        }
        Ok(Self { engine, package, rules })
    }

    /// Finds what is wrong beyond the syntax: unknown functions and unsafe variables.
    pub(crate) fn check(&mut self) -> Result<(), Problem> {
        syntax::check_calls(self.engine.get_modules()).map_err(|error| locate("modules", &error))?;
        for rule in &self.rules {
            let path = format!("data.{}.{rule}", self.package);
            self.engine.compile_with_entrypoint(&path.into()).map_err(|error| locate("modules", &error))?;
        }
        Ok(())
    }

    /// Finds the rules that are valid, and cannot do what their author means.
    pub(crate) fn find_mistakes(&mut self, settings: &Rego) -> Vec<Problem> {
        let mistakes = mistakes::find_all(self.engine.get_modules(), &self.package, settings);
        let mark = |Problem { path, message }| Problem::new(path, format!("{MISTAKE_PREFIX}{message}"));
        mistakes.iter().map(|mistake| mark(locate("modules", mistake))).collect()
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

pub(crate) fn has_promotion_prefix(rule: &str) -> bool {
    rule.starts_with("wait_") || rule.starts_with("reject_")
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
