//! Finds what OPA would accept although the rule can never work: a path that cannot exist, a value that never occurs, a rule that
//! nothing asks.

use std::collections::{BTreeMap, BTreeSet};

use regorus::unstable::{AssignOp, BoolOp, Expr, Literal, Module, Query, Ref, Rule, Span};
use rule_facts::{CHOICES, Facts};
use serde_json::{Map, Value};

use crate::Rego;
use crate::functions::count_arguments;
use crate::policy::{RuleKind, has_promotion_prefix};
use crate::syntax::{is_constant, list_parts, list_rule_parts, read_head, read_path};

/// A part of the made-up facts or of the data, with the way in which a rule writes it.
#[derive(Clone)]
struct Place<'a> {
    example: &'a Value,
    path: String,
    /// Whether it is of `data`, whose values are real and may differ from element to element.
    is_data: bool,
}

/// What the names in one rule stand for. `None` is a name that may stand for anything.
type Scope<'a> = BTreeMap<&'a str, Option<Place<'a>>>;

struct Search<'a> {
    scope: Scope<'a>,
    /// The functions that the modules define. One may have the name of a built-in function.
    defined: &'a BTreeSet<&'a str>,
    found: Vec<anyhow::Error>,
}

/// Returns the mistakes, each with its place. `package` is the one that is asked.
pub(crate) fn find_all(modules: &[Ref<Module>], package: &str, settings: &Rego) -> Vec<anyhow::Error> {
    let data = add_rules(modules, &settings.data);
    let inputs = [Facts::example_for_check(), Facts::example_for_promotion(), Facts::example()].map(|facts| {
        let mut input = serde_json::to_value(facts).unwrap_or_default();
        input["time"] = "".into();
        input
    });
    let defined = modules.iter().flat_map(|module| &module.policy).filter_map(|rule| read_head(rule).0.pop()).collect();
    let [read, read_with_tests] = [false, true].map(|counts_tests| list_read_rules(modules, counts_tests));

    let mut found = Vec::new();
    for module in modules {
        let own_package = read_path(&module.package.refr).join(".");
        let is_asked = own_package == package;
        let search = |input| {
            let root = |example, path: &'static str| {
                (path, Some(Place { example, path: path.to_owned(), is_data: path == "data" }))
            };
            let mut search =
                Search { scope: [root(input, "input"), root(&data, "data")].into(), defined: &defined, found: Vec::new() };
            search.import(module);
            search
        };
        found.extend(search(&inputs[2]).found);

        for rule in &module.policy {
            let (path, is_function) = read_head(rule);
            let Some(name) = path.first().filter(|name| !name.starts_with("test_")) else { continue };
            let kind = RuleKind::of(name).filter(|_| is_asked && !is_function);
            // A fixture of a test is a constant, and so is a setting such as `wait_seconds`.
            let is_constant =
                module.policy.iter().filter(|it| read_head(it).0.first() == Some(name)).all(|it| is_constant(it));
            let readers = if is_constant { &read_with_tests } else { &read };
            let is_read = readers.contains(&format!("{own_package}.{name}"));
            let text = match (is_asked, has_promotion_prefix(name)) {
                _ if is_function => None,
                (true, true) if is_read && !is_constant => Some(format!(
                    "`{name}` is not asked, because another rule reads it; rename it, and let `wait` or `reject` read it if it is to count"
                )),
                (true, has_prefix) if !is_read && (kind.is_none() || (has_prefix && is_constant)) => {
                    Some(format!("nothing asks or reads the rule `{name}`; runner asks {}", RuleKind::describe_all()))
                }
                (false, true) if !is_read && !is_constant && settings.package.is_none() => {
                    Some(format!("nothing asks or reads the rule `{name}`; only `{package}` is asked"))
                }
                _ => None,
            };
            found.extend(text.map(|text| rule.span().error(&text)));
            let mut search = search(&inputs[kind.map_or(2, |kind| usize::from(kind.is_for_promotion()))]);
            search.found.clear();
            search.visit_rule(rule);
            found.extend(search.found);
        }
    }
    found
}

/// Returns the data with a null in the place of each rule.
fn add_rules(modules: &[Ref<Module>], data: &Map<String, Value>) -> Value {
    let mut data = Value::Object(data.clone());
    for module in modules {
        let package = read_path(&module.package.refr).into_iter().fold(&mut data, |place, key| {
            if !place.is_object() {
                *place = Value::Object(Map::new());
            }
            &mut place[key]
        });
        if !package.is_object() {
            *package = Value::Object(Map::new());
        }
        module
            .policy
            .iter()
            .filter_map(|rule| read_head(rule).0.first().copied())
            .for_each(|name| package[name] = Value::Null);
    }
    data
}

/// Returns the rules that another rule reads, as `package.rule`, among other paths.
pub(crate) fn list_read_rules(modules: &[Ref<Module>], counts_tests: bool) -> BTreeSet<String> {
    let mut read = BTreeSet::new();
    for module in modules {
        let package = [vec!["data"], read_path(&module.package.refr)].concat();
        let imports = module.imports.iter().map(|import| (import.r#as.as_ref().map(Span::text), read_path(&import.refr)));
        let imports: BTreeMap<_, _> =
            imports.filter_map(|(name, path)| Some((name.or(path.last().copied())?, path))).collect();
        for rule in &module.policy {
            let Some(own) = read_head(rule).0.first().copied().filter(|name| counts_tests || !name.starts_with("test_"))
            else {
                continue;
            };
            let mut pending = list_rule_parts(rule);
            let mut paths = Vec::new();
            let mut locals = BTreeSet::new();
            while let Some(expression) = pending.pop() {
                if let Expr::AssignExpr { op: AssignOp::ColEq, lhs, .. } = expression.as_ref() {
                    locals.extend(read_path(lhs));
                }
                paths.push(read_path(expression));
                pending.extend(list_parts(expression));
            }
            for (first, rest) in paths.iter().filter_map(|path| path.split_first()) {
                let start = match imports.get(first) {
                    _ if *first == own || locals.contains(first) => continue,
                    Some(import) => import.clone(),
                    None if *first == "data" => vec!["data"],
                    None => [&package[..], &[first]].concat(),
                };
                let path = [&start, rest].concat();
                read.extend((2..=path.len()).filter(|_| path[0] == "data").map(|end| path[1..end].join(".")));
            }
        }
    }
    read
}

impl<'a> Search<'a> {
    fn import(&mut self, module: &'a Module) {
        for import in &module.imports {
            let path = read_path(&import.refr);
            if path == ["future", "keywords", "not"] {
                self.report(&import.span, "`not { … }` is not supported, and would never be true");
            }
            let place = self.visit(&import.refr);
            if let Some(name) = import.r#as.as_ref().map(Span::text).or(path.last().copied()).filter(|_| path.len() > 1) {
                self.scope.insert(name, place);
            }
        }
    }

    fn visit_rule(&mut self, rule: &'a Rule) {
        let Rule::Spec { head, bodies, .. } = rule else { return };
        if let regorus::unstable::RuleHead::Func { args, .. } = head {
            args.iter().for_each(|argument| self.bind(argument, None));
        }
        let outer = self.scope.clone();
        let head_parts = crate::syntax::list_head_parts(head);
        for (number, body) in bodies.iter().enumerate() {
            self.scope = outer.clone();
            self.visit_query(&body.query);
            let own = body.assign.iter().map(|assign| &assign.value);
            for part in own.chain(head_parts.iter().copied().filter(|_| number == 0)) {
                self.visit(part);
            }
        }
        for part in head_parts.iter().filter(|_| bodies.is_empty()) {
            self.visit(part);
        }
    }

    fn visit_query(&mut self, query: &'a Query) {
        // `with` puts other values in the place of the real ones.
        for statement in query.stmts.iter().filter(|statement| statement.with_mods.is_empty()) {
            match &statement.literal {
                Literal::SomeVars { vars, .. } => self.scope.extend(vars.iter().map(|name| (name.text(), None))),
                Literal::SomeIn { key, value, collection, .. } => {
                    let element = self.visit(collection).and_then(Place::select_element);
                    key.iter().for_each(|key| self.bind(key, None));
                    self.bind(value, element);
                }
                Literal::Every { key, value, domain, query, .. } => {
                    let (element, outer) = (self.visit(domain).and_then(Place::select_element), self.scope.clone());
                    self.scope.extend(key.iter().map(|key| (key.text(), None)).chain([(value.text(), element)]));
                    self.visit_query(query);
                    self.scope = outer;
                }
                Literal::Expr { expr, .. } | Literal::NotExpr { expr, .. } => drop(self.visit(expr)),
            }
        }
    }

    fn bind(&mut self, pattern: &'a Expr, place: Option<Place<'a>>) {
        match pattern {
            Expr::Var { span, .. } => drop(self.scope.insert(span.text(), place.filter(|_| span.text() != "_"))),
            _ => list_parts(pattern).into_iter().for_each(|part| self.bind(part, None)),
        }
    }

    /// Checks an expression. Returns what it stands for, if that is known.
    fn visit(&mut self, expression: &'a Expr) -> Option<Place<'a>> {
        match expression {
            Expr::Var { span, .. } => return self.scope.get(span.text()).cloned().flatten(),
            Expr::RefDot { refr, field, .. } => return self.visit(refr).and_then(|place| self.select(place, &field.0)),
            Expr::RefBrack { refr, index, .. } => {
                let (place, _) = (self.visit(refr), self.visit(index));
                return match index.as_ref() {
                    Expr::String { span, .. } if !span.text().contains('\\') => self.select(place?, span),
                    _ => place?.select_element(),
                };
            }
            Expr::AssignExpr { op: AssignOp::ColEq, lhs, rhs, .. } => {
                let place = self.visit(rhs);
                self.bind(lhs, place);
            }
            Expr::BoolExpr { op: BoolOp::Eq | BoolOp::Ne, lhs, rhs, .. } | Expr::AssignExpr { lhs, rhs, .. } => {
                let (left, right) = (self.visit(lhs), self.visit(rhs));
                self.check_choice(left.as_ref(), rhs);
                self.check_choice(right.as_ref(), lhs);
            }
            Expr::Membership { key: None, value, collection, .. } => {
                let (place, _) = (self.visit(value), self.visit(collection));
                if let Expr::Set { items, .. } | Expr::Array { items, .. } = collection.as_ref() {
                    items.iter().for_each(|item| self.check_choice(place.as_ref(), item));
                }
            }
            Expr::ArrayCompr { term, query, .. } | Expr::SetCompr { term, query, .. } => {
                self.visit_comprehension(query, &[term])
            }
            Expr::ObjectCompr { key, value, query, .. } => self.visit_comprehension(query, &[key, value]),
            _ => {
                self.check_call(expression);
                list_parts(expression).into_iter().for_each(|part| drop(self.visit(part)));
            }
        }
        None
    }

    fn visit_comprehension(&mut self, query: &'a Query, terms: &[&'a Ref<Expr>]) {
        let outer = self.scope.clone();
        self.visit_query(query);
        terms.iter().for_each(|term| drop(self.visit(term)));
        self.scope = outer;
    }

    fn select(&mut self, place: Place<'a>, field: &Span) -> Option<Place<'a>> {
        let (name, path) = (field.text(), &place.path);
        let text = match place.example {
            Value::Null => return None,
            Value::Object(_) if !place.is_data && path.ends_with(".labels") => return None,
            Value::Object(fields) => match fields.get(name) {
                Some(example) => return Some(Place { example, path: format!("{path}.{name}"), ..place }),
                None if fields.is_empty() => format!("`{path}` is empty, so it has no `{name}`"),
                None => {
                    format!("`{path}` has no `{name}` here, only {}", fields.keys().cloned().collect::<Vec<_>>().join(", "))
                }
            },
            _ => format!("`{path}` is not an object, so it has no `{name}`"),
        };
        self.report(field, &text);
        None
    }

    fn check_choice(&mut self, place: Option<&Place<'_>>, value: &Expr) {
        let (Some(place), Expr::String { span, .. }) = (place.filter(|place| !place.is_data), value) else { return };
        let choices = CHOICES.iter().find(|(field, _)| place.path.rsplit('.').next() == Some(field));
        if let Some((_, choices)) = choices.filter(|(_, choices)| !choices.contains(&span.text())) {
            self.report(span, &format!("`{}` is never {:?}, only {}", place.path, span.text(), choices.join(", ")));
        } else if !place.example.is_string() {
            self.report(span, &format!("`{}` is never a text", place.path));
        }
    }

    fn check_call(&mut self, expression: &Expr) {
        let Expr::Call { span, fcn, params, .. } = expression else { return };
        let path = read_path(fcn);
        let name = path.join(".");
        let count =
            count_arguments(&name).filter(|_| name != "print" && !self.defined.contains(name.as_str())).map(usize::from);
        // One more argument takes the result.
        if let Some(count) = count.filter(|count| !(*count..=count + 1).contains(&params.len())) {
            self.report(span, &format!("`{name}` takes {count} arguments, not {}", params.len()));
        }
    }

    fn report(&mut self, span: &Span, text: &str) {
        self.found.push(span.error(text));
    }
}

impl Place<'_> {
    /// Returns what every element of a list of the facts is like.
    fn select_element(self) -> Option<Self> {
        let example = self.example.as_array().filter(|_| !self.is_data)?.first()?;
        Some(Self { example, path: format!("{}[_]", self.path), ..self })
    }
}
