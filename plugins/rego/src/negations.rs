//! Keeps a refusing rule from allowing a change only because a fact in its negation is not known.
//!
//! In OPA, `deny if not startswith(labels.ticket, "CHG")` has no result without that label. The check reports such a negation as a
//! mistake. A run only warns of mistakes, so there the negation is true, and the rule refuses.

use std::cell::RefCell;
use std::collections::BTreeSet;

use regorus::unstable::Span;

use crate::syntax::{Place, locate};

thread_local! {
    /// The negations in which an operand was undefined.
    static MET: RefCell<BTreeSet<Place>> = RefCell::default();
    /// The negations that are true all the same.
    static MISTAKEN: RefCell<BTreeSet<Place>> = RefCell::default();
}

/// The interpreter asks this at a negation with an undefined operand.
pub(crate) fn is_true_without_operand(negation: &Span) -> bool {
    MET.with_borrow_mut(|met| met.insert(locate(negation)));
    MISTAKEN.with_borrow(|mistaken| mistaken.contains(&locate(negation)))
}

/// Returns the results of `evaluate`. If it has come to a mistaken negation, also those with that negation true.
/// The search for these takes time, so it is made only if some negation has lacked an operand.
pub(crate) fn evaluate_both_ways<S, T: PartialEq, E>(
    state: &mut S,
    evaluate: impl Fn(&mut S) -> Result<Vec<T>, E>,
    find_mistaken: impl FnOnce(&mut S) -> BTreeSet<Place>,
) -> Result<Vec<T>, E> {
    let mut results = evaluate(state)?;
    let met = MET.take();
    let mistaken = if met.is_empty() { BTreeSet::new() } else { find_mistaken(state) };
    if !mistaken.is_disjoint(&met) {
        MISTAKEN.set(mistaken);
        let further = evaluate(state);
        MISTAKEN.take();
        results.extend(Vec::from_iter(further?.into_iter().filter(|result| !results.contains(result))));
    }
    Ok(results)
}
