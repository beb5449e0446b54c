//! Keeps a refusing rule from allowing a change only because its negation reads an absent value.
//!
//! In OPA, `deny if not name in ticket.nodes` has no result if there is no such ticket. Here, such a negation counts as true. OPA's
//! result stays only where the operation lacks the fact, as a removal lacks the newcomer. The interpreter follows that absence
//! through rules and functions, and does not ask this module about the operands that the absence makes undefined.

use std::cell::{Cell, RefCell};

use regorus::Value;
use regorus::unstable::Span;
use runner_plugin::prelude::Result;

use crate::objection::Objection;
use crate::syntax::{Place, locate};

/// Which absent operands make their negation true.
#[derive(Clone, Copy, Default)]
enum Strictness {
    #[default]
    LikeOpa,
    At(Place),
    Everywhere,
}

thread_local! {
    /// The operands that were absent, in the order of the evaluation.
    static ABSENT_OPERANDS: RefCell<Vec<Span>> = RefCell::default();
    static STRICTNESS: RefCell<Strictness> = RefCell::default();
    static SKIPS_NEWCOMER_RULES: Cell<bool> = const { Cell::new(false) };
    static HAS_MISSED_NEWCOMER: Cell<bool> = const { Cell::new(false) };
}

/// Sets whether a negation that reads the absent newcomer has no result, so that its rule does not apply.
pub(crate) fn skip_newcomer_rules(skips: bool) {
    SKIPS_NEWCOMER_RULES.set(skips);
}

pub(crate) fn skips_newcomer_rules() -> bool {
    SKIPS_NEWCOMER_RULES.get()
}

/// Whether a rule has read the newcomer, although it is skipped for that.
pub(crate) fn has_skipped_rule() -> bool {
    skips_newcomer_rules() && HAS_MISSED_NEWCOMER.get()
}

/// Whether this condition only asks if a member joins. A rule with such a test is meant for removals, too.
pub(crate) fn is_test_for_newcomer(condition: &Span) -> bool {
    let last_key = condition.text().trim_end_matches(['"', ']']).rsplit(['.', '"']).next();
    skips_newcomer_rules() && matches!(last_key, Some("newcomer" | "joining"))
}

/// Whether this key is absent from the facts because the operation has no such member.
pub(crate) fn is_lacking_in_operation(object: &Value, key: &Value) -> bool {
    let Value::String(key) = key else { return false };
    let is_change = |value: &Value| value["votersAfter"] != Value::Undefined;
    let is_lacking = match &**key {
        // A promotion rule never sees a newcomer. To read one there is a mistake, which must not allow the promotion.
        "newcomer" => is_change(&object["change"]) && object["change"]["operation"] == Value::from("remove"),
        "joining" | "leaving" => is_change(object),
        _ => false,
    };
    if is_lacking && &**key != "leaving" {
        HAS_MISSED_NEWCOMER.set(true);
    }
    is_lacking
}

/// The interpreter asks this at a negation, or an `in`, with an absent operand.
pub(crate) fn has_result_without_operand(operand: &Span) -> bool {
    ABSENT_OPERANDS.with_borrow_mut(|known| {
        if !known.iter().any(|other| locate(other) == locate(operand)) {
            known.push(operand.clone());
        }
    });
    match STRICTNESS.with_borrow(|strictness| *strictness) {
        Strictness::LikeOpa => false,
        Strictness::At(place) => place == locate(operand),
        Strictness::Everywhere => true,
    }
}

/// Returns OPA's refusals, and those that an absent operand hides from OPA.
pub(crate) fn evaluate_strictly(mut evaluate: impl FnMut() -> Result<Vec<Objection>>) -> Result<Vec<Objection>> {
    let mut evaluate_with = |strictness| {
        STRICTNESS.set(strictness);
        let objections = evaluate();
        STRICTNESS.take();
        objections
    };

    ABSENT_OPERANDS.take();
    let mut objections = evaluate_with(Strictness::LikeOpa)?;
    let operands = ABSENT_OPERANDS.take();
    let Some(first_operand) = operands.first() else { return Ok(objections) };

    let mut hidden = match evaluate_with(Strictness::Everywhere) {
        Ok(hidden) => hidden,
        // A policy can ignore the failure of a plugin, so an error must not take the place of a refusal.
        Err(_) if !objections.is_empty() => return Ok(objections),
        Err(error) => return Err(error),
    };
    // A waiver goes by the code. If OPA refuses with that code, another rule deals with the absence or refuses anyway.
    hidden.retain(|objection| objections.iter().all(|other| other.code() != objection.code()));

    for operand in &operands {
        if hidden.is_empty() {
            break;
        }
        let caused = evaluate_with(Strictness::At(locate(operand))).unwrap_or_default();
        objections.extend(hidden.extract_if(.., |it| caused.contains(it)).map(|it| explain(it, operand)));
    }
    // Each of the others needs several absent operands.
    objections.extend(hidden.into_iter().map(|objection| explain(objection, first_operand)));
    Ok(objections)
}

fn explain(mut objection: Objection, operand: &Span) -> Objection {
    let value = Vec::from_iter(operand.text().split_whitespace()).join(" ");
    let (module, line) = (operand.source.get_path(), operand.line);
    objection.absence = Some(format!(
        "the rule applies because `{value}` is absent in {module}, line {line}; \
         only if every change without that value is fine, the policy's author can put `_ = {value}` before that condition, \
         within the rule's braces"
    ));
    objection
}
