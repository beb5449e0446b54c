//! Collects the mistakes of a walk, which may come to one place several times.

use std::collections::{BTreeMap, BTreeSet};

use regorus::unstable::Span;
use rule_facts::comparison::{Language, keep_negation};
use rule_facts::{DOUBT_PREFIX, MAX_MISTAKES, MISTAKE_PREFIX};

use super::absence::FactId;
use crate::syntax::{Place, locate};

/// What would show that a place is right after all.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Excuse {
    None,
    /// Another walk finds nothing wrong there.
    OtherWalk,
    /// A rule that sees the facts of this name deals with the absence of this fact.
    Test(&'static str, FactId),
}

struct Found {
    span: Span,
    message: String,
    excuse: Excuse,
    /// Whether the rule may be right after all.
    is_doubt: bool,
}

#[derive(Default)]
pub(crate) struct Findings {
    /// In the order in which they were found.
    found: Vec<Found>,
    reported: BTreeSet<(Place, Excuse, bool)>,
    /// Where some walk has found nothing wrong. A helper may serve both roles, and a function may take several types.
    cleared: BTreeSet<Place>,
    /// The facts whose absence some rule deals with, by the name of the facts that this rule sees.
    pub(super) tested: BTreeMap<&'static str, BTreeSet<FactId>>,
    /// Whether the walk is in rules that see other values than the real ones.
    pub(super) is_muted: bool,
}

impl Findings {
    pub(super) fn report(&mut self, span: &Span, message: impl ToString) {
        self.report_unless(Excuse::None, span, message);
    }

    pub(super) fn report_unless(&mut self, excuse: Excuse, span: &Span, message: impl ToString) {
        self.add(Found { span: span.clone(), message: message.to_string(), excuse, is_doubt: false });
    }

    pub(super) fn doubt_unless(&mut self, excuse: Excuse, span: &Span, message: String) {
        self.add(Found { span: span.clone(), message, excuse, is_doubt: true });
    }

    fn add(&mut self, found: Found) {
        if !self.is_muted && self.reported.insert((locate(&found.span), found.excuse.clone(), found.is_doubt)) {
            self.found.push(found);
        }
    }

    pub(super) fn count(&self) -> usize {
        self.found.len()
    }

    /// Negates what the mistakes from this number on suggest for the expression at this place.
    pub(super) fn negate_suggestions(&mut self, first: usize, negated: &Span) {
        let at_place = self.found[first..].iter_mut().filter(|found| locate(&found.span) == locate(negated));
        at_place.for_each(|found| keep_negation(&mut found.message, Language::Rego));
    }

    pub(super) fn clear(&mut self, span: &Span) {
        self.cleared.insert(locate(span));
    }

    /// Returns the first mistakes and then the doubts, each with its prefix and its place.
    pub(crate) fn describe(&self) -> Vec<(&'static str, anyhow::Error)> {
        let mut standing = Vec::from_iter(self.found.iter().filter(|found| !self.is_excused(found)));
        standing.sort_by_key(|found| found.is_doubt);
        let mut places = BTreeSet::new();
        let distinct = standing.into_iter().filter(|found| places.insert(locate(&found.span)));
        let describe = |it: &Found| (if it.is_doubt { DOUBT_PREFIX } else { MISTAKE_PREFIX }, it.span.error(&it.message));
        distinct.take(MAX_MISTAKES).map(describe).collect()
    }

    fn is_excused(&self, found: &Found) -> bool {
        match &found.excuse {
            Excuse::None => false,
            Excuse::OtherWalk => self.cleared.contains(&locate(&found.span)),
            Excuse::Test(role, fact) => self.tested.get(role).is_some_and(|tested| fact.is_among(tested)),
        }
    }
}
