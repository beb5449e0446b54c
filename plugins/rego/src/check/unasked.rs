//! Finds the rules that look like verdicts, or like nothing else, and that no run would evaluate.

use std::collections::BTreeSet;

use super::findings::Excuse;
use super::walk::{Purpose, Walk};
use crate::rules::{Path, RuleKind, has_promotion_prefix, is_test};
use crate::syntax::{has_conditions, read_head};

pub(super) fn report_all<'a>(walk: &mut Walk<'a>, package: &[&str], asked: &BTreeSet<&'a Path<'a>>) {
    let rules = walk.rules;
    let [read, read_with_tests] = [false, true].map(|counts_tests| rules.list_read(counts_tests));
    let reached = rules.reach(asked.iter().copied()).rules;
    for (path, definitions) in rules.definitions.iter().filter(|(path, _)| !is_test(path) && !asked.contains(path)) {
        let (Some((name, own_package)), Some(first)) = (path.split_last(), definitions.first()) else { continue };
        let (parts, is_function) = read_head(first.rule);
        let has_body = definitions.iter().any(|it| has_conditions(it.rule));
        // A fixture of a test has no body.
        let is_read = if has_body { &read } else { &read_with_tests }.contains(path);
        let mut is_setting = || walk.visit_rule(path, Purpose::NONE).is_setting();
        let reads_facts = || rules.reach([path].into_iter()).has_facts;

        let message = if is_function {
            if own_package != package || RuleKind::of(name).is_none() || read_with_tests.contains(path) {
                continue;
            }
            format!("nothing calls the function `{name}`, and runner asks only rules without arguments")
        } else if own_package != package {
            let is_named = parts.iter().chain(own_package.last()).any(|part| looks_like_verdict(part));
            let is_of_tests = own_package.last().is_some_and(|last| last.ends_with("_test"));
            if !is_named || is_of_tests || reached.contains(path) || (!has_body && name.contains('_') && is_setting()) {
                continue;
            }
            let (package, rule) = (package.join("."), path.join("."));
            format!(
                "nothing asks or reads the rule `{name}`; only `{package}` is asked, so let a rule there read `data.{rule}`"
            )
        } else if has_promotion_prefix(name) && (has_body || (!is_setting() && reads_facts())) {
            if is_read {
                format!(
                    "`{name}` is not asked, because another rule reads it; give it a name that does not begin with \
                     `wait_` or `reject_`, and if it is a verdict, let `wait` or `reject` read it"
                )
            } else {
                format!("`{name}` is not asked, because it has no body; write `{name} if …` or `{name} contains …`")
            }
        } else if is_read {
            continue;
        } else if has_promotion_prefix(name) {
            format!("nothing asks or reads the rule `{name}`; runner asks such a rule only if it has `if` or `contains`")
        } else {
            let names = RuleKind::ALL.map(RuleKind::name).join(", ");
            format!("nothing asks or reads the rule `{name}`; runner asks {names}, also with a suffix as in deny_zones")
        };
        // Any other rule may be a helper that is left over.
        if is_function || own_package != package || looks_like_verdict(name) {
            walk.findings.report(first.rule.span(), message);
        } else {
            walk.findings.doubt_unless(Excuse::None, first.rule.span(), message);
        }
    }
}

/// Whether this is like `deny`, `deny_zones`, `denyAll`, `violations` or `allow`, and unlike `denylist`.
fn looks_like_verdict(name: &str) -> bool {
    let rest = RuleKind::ALL.into_iter().find_map(|kind| name.strip_prefix(kind.name()));
    rest.is_some_and(|rest| rest == "s" || !rest.starts_with(char::is_lowercase)) || matches!(name, "allow" | "denied")
}
