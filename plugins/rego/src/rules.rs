//! The rules of all modules by their paths: what each name means to runner, and which rules read which.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use regorus::unstable::{AssignOp, Expr, Import, Module, Ref, Rule, Span};

use crate::syntax::{list_parts, list_rule_parts, read_head, read_path};

/// Stands in a path for an index that is computed.
const ANY_KEY: &str = "\0";

/// The parts of a package's name and the first part of a rule's name, without `data`.
pub(crate) type Path<'a> = Vec<&'a str>;

/// What a rule's name says about its results.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RuleKind {
    Deny,
    Violation,
    Warn,
    Wait,
    Reject,
}

/// The names that a module has beside those of its package.
pub(crate) struct Namespace<'a> {
    pub(crate) package: Path<'a>,
    pub(crate) imports: BTreeMap<&'a str, &'a Import>,
}

/// One of the definitions of a rule or of a function.
#[derive(Clone)]
pub(crate) struct Definition<'a> {
    pub(crate) rule: &'a Rule,
    pub(crate) namespace: Rc<Namespace<'a>>,
}

pub(crate) struct Rules<'a> {
    pub(crate) definitions: BTreeMap<Path<'a>, Vec<Definition<'a>>>,
    /// The packages, of which one may have no rules.
    pub(crate) packages: BTreeSet<Path<'a>>,
    /// All parts of the paths of both.
    pub(crate) names: BTreeSet<&'a str>,
}

/// All that some rules depend on, also through other rules.
#[derive(Default)]
pub(crate) struct Reach<'a> {
    pub(crate) rules: BTreeSet<&'a Path<'a>>,
    pub(crate) has_facts: bool,
}

impl RuleKind {
    pub(crate) const ALL: [Self; 5] = [Self::Deny, Self::Violation, Self::Warn, Self::Wait, Self::Reject];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Deny => "deny",
            Self::Violation => "violation",
            Self::Warn => "warn",
            Self::Wait => "wait",
            Self::Reject => "reject",
        }
    }

    /// As in conftest, `deny_zones` is a `deny`.
    pub(crate) fn of(rule: &str) -> Option<Self> {
        let (start, _) = rule.split_once('_').unwrap_or((rule, ""));
        Self::ALL.into_iter().find(|kind| kind.name() == start)
    }

    pub(crate) fn is_for_promotion(self) -> bool {
        matches!(self, Self::Wait | Self::Reject)
    }
}

/// Such a name is also usual for a helper, such as `wait_seconds`.
pub(crate) fn has_promotion_prefix(rule: &str) -> bool {
    rule.starts_with("wait_") || rule.starts_with("reject_")
}

/// Whether this is the path of one of OPA's unit tests, also of one that it skips.
pub(crate) fn is_test(path: &[&str]) -> bool {
    path.last().is_some_and(|name| name.trim_start_matches("todo_").starts_with("test_"))
}

impl<'a> Rules<'a> {
    pub(crate) fn index(modules: &'a [Ref<Module>]) -> Self {
        let mut definitions = BTreeMap::<_, Vec<_>>::new();
        for module in modules {
            let imports = module.imports.iter().filter_map(|import| {
                let path = read_path(&import.refr);
                let name = import.r#as.as_ref().map(Span::text).or(path.get(1..)?.last().copied())?;
                matches!(path[0], "data" | "input").then_some((name, import))
            });
            let namespace = Rc::new(Namespace { package: read_path(&module.package.refr), imports: imports.collect() });
            for rule in &module.policy {
                let path = [&namespace.package, &read_head(rule).0[..1]].concat();
                definitions.entry(path).or_default().push(Definition { rule, namespace: namespace.clone() });
            }
        }
        let packages: BTreeSet<_> = modules.iter().map(|module| read_path(&module.package.refr)).collect();
        Self { names: definitions.keys().chain(&packages).flatten().copied().collect(), definitions, packages }
    }

    /// Lists the rules whose paths begin with this one.
    pub(crate) fn list_below<'b>(&'b self, start: &[&'a str]) -> impl Iterator<Item = &'b Path<'a>> + use<'a, 'b> {
        let start = start.to_vec();
        self.definitions.range(start.clone()..).map(|(path, _)| path).take_while(move |path| path.starts_with(&start))
    }

    /// Returns the rules that another rule names, among other paths.
    pub(crate) fn list_read(&self, counts_tests: bool) -> BTreeSet<Path<'a>> {
        let readers = self.definitions.iter().filter(|(path, _)| counts_tests || !is_test(path));
        let mut read = BTreeSet::new();
        for path in readers.flat_map(|(_, definitions)| definitions).flat_map(Definition::list_reads) {
            read.extend((2..=path.len()).filter(|_| path[0] == "data").map(|end| path[1..end].to_vec()));
        }
        read
    }

    pub(crate) fn reach(&'a self, starts: impl Iterator<Item = &'a Path<'a>>) -> Reach<'a> {
        let (mut reach, mut pending, mut followed) = (Reach::default(), Vec::from_iter(starts), BTreeSet::new());
        while let Some(path) = pending.pop() {
            if !reach.rules.insert(path) {
                continue;
            }
            for read in self.definitions[path].iter().flat_map(Definition::list_reads) {
                reach.has_facts |= read[0] == "input" || read.ends_with(&["time", "now_ns"]);
                if read[0] == "data" && followed.insert(read.clone()) {
                    pending.extend(self.list_matching(&read[1..]));
                }
            }
        }
        reach
    }

    /// Lists the rules that a reference below `data` may lead into, or lead to.
    fn list_matching(&self, read: &[&'a str]) -> Vec<&Path<'a>> {
        let known = &read[..read.iter().position(|key| *key == ANY_KEY).unwrap_or(read.len())];
        let above = (1..known.len()).filter_map(|end| Some(self.definitions.get_key_value(&known[..end])?.0));
        let fits = |path: &&Path<'_>| path.iter().zip(read).all(|(part, key)| part == key || *key == ANY_KEY);
        above.chain(self.list_below(known).filter(fits)).collect()
    }
}

impl<'a> Definition<'a> {
    /// Lists the references in it, each beginning with `data` or `input`. A name that is no rule gives a path that leads nowhere.
    fn list_reads(&self) -> Vec<Path<'a>> {
        let (mut pending, mut references) = (list_rule_parts(self.rule), Vec::new());
        let mut locals = BTreeSet::from([read_head(self.rule).0[0]]);
        while let Some(expression) = pending.pop() {
            let mut reference = expression;
            match expression.as_ref() {
                Expr::Var { .. } | Expr::RefDot { .. } | Expr::RefBrack { .. } => {}
                other => {
                    pending.extend(list_parts(other));
                    match other {
                        Expr::AssignExpr { op: AssignOp::ColEq, lhs, .. } => locals.extend(read_path(lhs)),
                        Expr::Call { fcn, .. } => pending.push(fcn),
                        _ => {}
                    }
                    continue;
                }
            }
            let mut keys = Vec::new();
            while let Expr::RefDot { refr, .. } | Expr::RefBrack { refr, .. } = reference.as_ref() {
                keys.push(match reference.as_ref() {
                    Expr::RefDot { field, .. } => field.0.text(),
                    Expr::RefBrack { index, .. } if matches!(index.as_ref(), Expr::String { .. }) => index.span().text(),
                    other => {
                        pending.extend(list_parts(other).pop());
                        ANY_KEY
                    }
                });
                reference = refr;
            }
            match reference.as_ref() {
                Expr::Var { span, .. } => references.push((span.text(), keys)),
                _ => pending.push(reference),
            }
        }
        references.retain(|(name, _)| !locals.contains(name));
        references
            .into_iter()
            .map(|(name, keys)| self.namespace.resolve(name).into_iter().chain(keys.into_iter().rev()).collect())
            .collect()
    }
}

impl<'a> Namespace<'a> {
    /// Returns the path for which a name stands, beginning with `data` or `input`.
    pub(crate) fn resolve(&self, name: &'a str) -> Path<'a> {
        match self.imports.get(name) {
            Some(import) => read_path(&import.refr),
            None if name == "data" || name == "input" => vec![name],
            None => [&["data"], &self.package[..], &[name]].concat(),
        }
    }
}
