//! The modules in the interpreter, and the rules of their package that runner asks for.

use std::collections::BTreeSet;
use std::ops::Range;

use jiff::Timestamp;
use regorus::Engine;
use regorus::unstable::{Ref, Rule};
use rule_facts::Facts;
use runner_plugin::description::Description;
use runner_plugin::prelude::*;
use serde_json::Value;

use crate::objection::Objection;
use crate::rules::{RuleKind, Rules, has_promotion_prefix};
use crate::{Rego, RegoVersion, check, description, functions, history, metrics, negations, syntax};

/// They exist only with `regorus.patch`, so a build without the patch fails. `cargo xtask builtins` applies it.
const HOOKS: regorus::Hooks = regorus::Hooks {
    count_extension_arguments: functions::count_arguments,
    translate_pattern: rule_facts::patterns::translate,
    has_result_without_operand: negations::has_result_without_operand,
    is_excused_negation_undefined: negations::skips_newcomer_rules,
    forfeits_excuse: negations::is_test_for_newcomer,
    note_absent_key: |object, key| {
        history::note_absent_key(object, key);
        metrics::note_absent_key(object, key);
        negations::is_lacking_in_operation(object, key)
    },
};

pub(crate) struct Policy<'a> {
    settings: &'a Rego,
    engine: Engine,
    /// Without `data.`.
    package: String,
    /// The names of the rules that are asked, each with its parts: `deny.zones` has two.
    rules: BTreeSet<Vec<String>>,
    /// Why `input` has no history.
    history_error: Option<String>,
}

impl<'a> Policy<'a> {
    /// Parses the modules. Fails if the package has no rule that would ever be asked: it would allow everything.
    pub(crate) fn load(settings: &'a Rego) -> Result<Self, Problem> {
        *regorus::HOOKS.lock() = Some(HOOKS);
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
                    || text.contains("keywords.and")
                    || text.contains("keywords.or")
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
        let (modules, mut rules) = (engine.get_modules(), BTreeSet::new());
        for (index, (module, name)) in modules.iter().zip(&packages).enumerate() {
            // The interpreter would take the data, and never ask the rule.
            if let Some(rule) = syntax::list_rules(module).map(|rule| rule[0]).find(|rule| has_data(settings, name, rule)) {
                return Err(Problem::new(
                    format!("data.{name}.{rule}"),
                    format!("is also a rule of {}", settings.modules[index].name(index)),
                ));
            }
            let found: Vec<_> = syntax::list_rules(module).filter(|rule| RuleKind::of(rule[0]).is_some()).collect();
            let has_verdicts = found.iter().any(|rule| !has_promotion_prefix(rule[0]));
            if *name == package {
                rules.extend(found);
            } else if settings.package.is_none() && has_verdicts {
                let message = format!(
                    "its package `{name}` has rules, but only `{package}` is asked; move them there, \
                     or set `package` and let a rule of that package read them"
                );
                return Err(Problem::new(settings.modules[index].name(index), message));
            }
        }
        // A rule without a body, such as `wait_seconds := 30`, is a helper. So is a rule that another rule reads.
        if rules.iter().any(|rule| has_promotion_prefix(rule[0])) {
            let all = Rules::index(modules);
            let read = all.list_read(false);
            let is_asked = |name| {
                let path = Vec::from_iter(package.split('.').chain([name]));
                let mut definitions = all.definitions.get(&path).into_iter().flatten();
                !read.contains(&path) && definitions.any(|it| syntax::has_conditions(it.rule))
            };
            rules.retain(|rule| !has_promotion_prefix(rule[0]) || is_asked(rule[0]));
        }
        if rules.is_empty() {
            let names = RuleKind::ALL.map(RuleKind::name).join(", ");
            return Err(Problem::new("modules", format!("the package `{package}` has none of the rules {names}")));
        }
        let rules = rules.iter().map(|rule| rule.iter().map(|part| (*part).to_owned()).collect()).collect();
        Ok(Self { settings, engine, package, rules, history_error: None })
    }

    /// Finds what is wrong beyond the syntax: unknown functions and unsafe variables.
    pub(crate) fn check(&mut self) -> Result<(), Problem> {
        syntax::check_calls(self.engine.get_modules()).map_err(|error| locate("modules", &error))?;
        // Any entry point makes the interpreter analyse all modules.
        if let Some(rule) = self.rules.first() {
            let path = write_path(&self.package, rule);
            self.engine.compile_with_entrypoint(&path.into()).map_err(|error| locate("modules", &error))?;
        }
        Ok(())
    }

    /// Finds the rules that are valid, and cannot do what their author means.
    pub(crate) fn find_mistakes(&mut self) -> Vec<Problem> {
        let mark = |prefix, Problem { path, message }| Problem::new(path, format!("{prefix}{message}"));
        let asked = self.rules.iter().map(|rule| rule[0].as_str()).collect();
        let findings = check::examine(self.engine.get_modules(), &self.package, &asked, &self.settings.data);
        findings.describe().iter().map(|(prefix, found)| mark(prefix, locate("modules", found))).collect()
    }

    pub(crate) fn describe(&mut self) -> Description {
        let kinds: Vec<RuleKind> = self.rules.iter().filter_map(|parts| RuleKind::of(&parts[0])).collect();
        description::describe(self.engine.get_modules(), &kinds)
    }

    pub(crate) fn set_input(&mut self, facts: &Facts) -> Result<()> {
        let mut input = serde_json::to_value(facts)?;
        input["time"] = Timestamp::from_millisecond(facts.now).map_err(Error::new)?.to_string().into();
        if self.settings.modules.iter().any(|module| module.text().contains(rule_facts::history::NAME)) {
            match rule_facts::history::read() {
                Ok(entries) => input[rule_facts::history::NAME] = serde_json::to_value(entries)?,
                Err(why) => self.history_error = Some(why),
            }
        }
        self.engine.set_input(input.into());
        Ok(())
    }

    /// Returns the results of each definition of this kind that works by itself. One error ends the evaluation of all of them, and
    /// a policy can ignore that failure.
    pub(crate) fn salvage(&mut self, kind: RuleKind, facts: &Facts) -> Vec<Objection> {
        let mut objections = Vec::new();
        for rule in self.rules.clone().iter().filter(|parts| RuleKind::of(&parts[0]) == Some(kind)) {
            let definitions = self.list_definitions(rule);
            for kept in &definitions {
                let mut settings = self.settings.clone();
                for (module, place) in definitions.iter().filter(|other| *other != kept) {
                    settings.modules[*module].blank(place.clone());
                }
                let Ok(mut alone) = settings.prepare(facts) else { continue };
                alone.rules.retain(|other| other == rule);
                let found = alone.evaluate(kind);
                if metrics::take_unknown().is_none() {
                    objections.extend(found.unwrap_or_default());
                }
            }
        }
        objections
    }

    /// Lists the modules and the bytes of a rule's definitions, apart from its default.
    fn list_definitions(&mut self, rule: &[String]) -> Vec<(usize, Range<usize>)> {
        let mut definitions = Vec::new();
        for (index, module) in self.engine.get_modules().iter().enumerate() {
            if syntax::read_path(&module.package.refr).join(".") != self.package {
                continue;
            }
            let is_own = |it: &&Ref<Rule>| matches!(it.as_ref(), Rule::Spec { .. }) && syntax::read_head(it).0[0] == rule[0];
            let spans = module.policy.iter().filter(is_own).map(|it| it.span());
            definitions.extend(spans.map(|span| (index, span.start as usize..span.end as usize)));
        }
        definitions
    }

    /// Evaluates the rules of one kind.
    pub(crate) fn evaluate(&mut self, kind: RuleKind) -> Result<Vec<Objection>> {
        if kind == RuleKind::Warn {
            return self.ask(kind);
        }
        negations::evaluate_strictly(|| self.ask(kind))
    }

    fn ask(&mut self, kind: RuleKind) -> Result<Vec<Objection>> {
        let mut objections = Vec::new();
        for parts in self.rules.iter().filter(|parts| RuleKind::of(&parts[0]) == Some(kind)) {
            let (rule, value) = (&parts.join("."), self.engine.eval_rule(write_path(&self.package, parts)));
            self.engine.take_prints().unwrap_or_default().into_iter().for_each(log::info);
            let value = value.map_err(|error| {
                let Problem { path, message } = locate(rule, &error);
                Error::new(format!("{path}: {message}"))
            })?;
            match self.history_error.as_ref().filter(|_| history::take_miss()) {
                Some(why) if kind == RuleKind::Warn => log::warn(format!("{rule}: {why}")),
                Some(why) => return Err(Error::new(format!("{rule}: {why}"))),
                None => {}
            }
            objections.extend(Objection::read_all(rule, &value)?);
        }
        Ok(objections)
    }
}

fn write_path(package: &str, rule: &[String]) -> String {
    let keys: String = rule[1..].iter().map(|key| format!("[\"{key}\"]")).collect();
    format!("data.{package}.{}{keys}", rule[0])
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
