//! Keeps a refusing rule from allowing a change in silence, only because a value in its negation is not known.
//!
//! In OPA, `deny if not startswith(labels.ticket, "CHG")` has no result without that label. The check reports such a negation as a
//! mistake, unless another rule seems to deal with the absence. A run only warns of mistakes, and that other rule may not apply. So
//! a run takes the negation for true. Where the check cannot follow the value, the run has OPA's result, and logs a warning.

use std::cell::RefCell;
use std::collections::BTreeSet;

use regorus::unstable::Span;
use runner_plugin::prelude::log;

use crate::check::Findings;
use crate::syntax::{Place, locate};

/// Where an undefined operand makes its expression false, and so a negation true.
#[derive(Default)]
enum Fallback {
    #[default]
    Nowhere,
    At(BTreeSet<Place>),
    Everywhere,
}

thread_local! {
    /// The first place at which an operand was undefined.
    static MET: RefCell<Option<Span>> = RefCell::default();
    static FALLBACK: RefCell<Fallback> = RefCell::default();
}

/// The interpreter asks this at a negation, or an `in`, with an undefined operand.
pub(crate) fn has_result_without_operand(place: &Span) -> bool {
    MET.with_borrow_mut(|met| *met = met.take().or_else(|| Some(place.clone())));
    FALLBACK.with_borrow(|fallback| match fallback {
        Fallback::Nowhere => false,
        Fallback::At(places) => places.contains(&locate(place)),
        Fallback::Everywhere => true,
    })
}

/// Returns the refusals of `evaluate`, with those that an absent fact has hidden. `examine` takes time, so it is called only if
/// some operand was undefined.
pub(crate) fn evaluate_both_ways<S, T: PartialEq, E>(
    state: &mut S,
    evaluate: impl Fn(&mut S) -> Result<Vec<T>, E>,
    examine: impl FnOnce(&mut S) -> Findings,
) -> Result<Vec<T>, E> {
    MET.take();
    let mut results = evaluate(state)?;
    let Some(met) = MET.take() else { return Ok(results) };
    let findings = examine(state);
    let mut evaluate_with = |fallback| {
        FALLBACK.set(fallback);
        let further = evaluate(state);
        FALLBACK.take();
        further
    };

    let places = if results.is_empty() { findings.negations_of_facts } else { findings.list_places() };
    if !places.is_empty() {
        let further = evaluate_with(Fallback::At(places))?;
        results.extend(Vec::from_iter(further.into_iter().filter(|result| !results.contains(result))));
    }
    if results.is_empty() && !evaluate_with(Fallback::Everywhere).is_ok_and(|further| further.is_empty()) {
        let (module, line) = (met.source.get_path(), met.line);
        log::warn(format!(
            "a rule refuses nothing only because a value is absent; the first such value is in {module}, line {line}"
        ));
    }
    Ok(results)
}
