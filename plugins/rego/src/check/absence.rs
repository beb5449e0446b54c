//! Follows the facts that may be absent, and reports the rules that have no result just when they should refuse.

use std::collections::BTreeSet;
use std::rc::Rc;

use regorus::unstable::Span;

use super::findings::Excuse;
use super::walk::{Effect, Walk};

/// The name of a label or of a setting whose key is computed.
pub(super) const ANY_KEY: &str = "*";

/// The name of all facts that only a member which answers has.
pub(super) const ANSWER: &str = "reachable";

/// The kind of object whose facts are the elements of a list. Their name is how the rule writes that list.
pub(super) const LIST: &str = "a list";

/// The most facts that are followed for one expression.
pub(super) const MAX_FACTS: usize = 8;

/// A fact, whichever variable leads to it: the kind of object that has it, and its name.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FactId(pub(super) &'static str, pub(super) Rc<str>);

/// One reading of a fact that may be absent.
#[derive(Clone)]
pub(super) struct Reading {
    pub(super) id: FactId,
    pub(super) span: Span,
    /// How the rule writes the object, and the key in it.
    pub(super) owner: Rc<str>,
    pub(super) key: Rc<str>,
    /// Whether it is in the body that the walk is in, and is certainly absent if the fact of its id is.
    pub(super) is_direct: bool,
    /// Whether OPA would evaluate it before a negation around it.
    pub(super) is_operand: bool,
    /// Whether it is absent merely because nobody has set it, as a label is.
    pub(super) is_label: bool,
}

/// Whether an expression may be undefined.
#[derive(Clone)]
pub(super) struct Absence {
    pub(super) is_possible: bool,
    /// The facts without which it is undefined, as far as they are followed.
    pub(super) readings: Vec<Reading>,
}

/// What the statements of one body have shown so far.
#[derive(Default)]
pub(super) struct Body {
    /// The facts that are absent, each with the object that lacks it.
    pub(super) absent: Vec<(Rc<str>, Rc<str>)>,
    /// Whether a statement tests for a type, so that the body may be meant for other values than it gets.
    pub(super) tests_type: bool,
    /// The facts that it assigns to variables.
    pub(super) assigned: Absence,
    /// The negations that are undefined without a fact. A later statement may still need that fact anyway.
    negations: Vec<(Span, Reading)>,
}

impl FactId {
    pub(super) fn is_among(&self, all: &BTreeSet<Self>) -> bool {
        all.contains(self) || all.contains(&Self(self.0, ANY_KEY.into()))
    }
}

impl Absence {
    pub(super) const NEVER: Self = Self { is_possible: false, readings: Vec::new() };
    pub(super) const POSSIBLE: Self = Self { is_possible: true, readings: Vec::new() };

    /// Returns the absence of an expression that needs both.
    pub(super) fn and(mut self, other: Self) -> Self {
        self.readings.extend(other.readings);
        self.readings.truncate(MAX_FACTS);
        Self { is_possible: self.is_possible || other.is_possible, ..self }
    }

    pub(super) fn into_operand(mut self) -> Self {
        self.readings.iter_mut().for_each(|reading| reading.is_operand = true);
        self
    }

    /// Returns the absence of a rule or of a call that has this value.
    pub(super) fn into_result(mut self) -> Self {
        self.readings.iter_mut().for_each(|reading| (reading.is_direct, reading.is_operand) = (false, false));
        self
    }
}

impl Default for Absence {
    fn default() -> Self {
        Self::POSSIBLE
    }
}

impl From<Reading> for Absence {
    fn from(reading: Reading) -> Self {
        Self { is_possible: true, readings: vec![reading] }
    }
}

impl Walk<'_> {
    /// Notes that the body fails if this is absent.
    pub(super) fn require(&mut self, absence: &Absence) {
        for reading @ Reading { id, span, owner, key, is_direct, .. } in &absence.readings {
            if *is_direct && self.frame.body.absent.contains(&(owner.clone(), id.1.clone())) {
                let message = format!("`{owner}` has no {key} where the rule comes to this, so the rule never has a result");
                self.findings.report(span, message);
            }
            self.present.insert(id.clone());
            // After a negation of an absent value, runner gives the rule a result all the same.
            let is_negated = self.frame.body.negations.iter().any(|(_, negated)| negated.id == *id);
            match self.frame.purpose.effect {
                Effect::Allows => self.note_test(id.clone()),
                Effect::Refuses if reading.is_label && !is_negated => {
                    self.report_absence(span, reading, "this rule has no result, and so allows the change");
                }
                _ => {}
            }
        }
    }

    /// Notes that a statement only asks whether these labels are there. Its author has then thought of their absence.
    pub(super) fn note_presence_test(&mut self, absence: &Absence) {
        for reading in absence.readings.iter().filter(|reading| reading.is_label && !reading.is_operand) {
            self.note_test(reading.id.clone());
        }
    }

    /// Notes that a rule has a result although this fact is absent.
    pub(super) fn note_test(&mut self, fact: FactId) {
        if self.frame.purpose.effect != Effect::None {
            self.findings.tested.entry(self.frame.purpose.facts.name).or_default().insert(fact);
        }
    }

    /// Notes the readings in a negation. `is_plain` says that it negates a reference, and no comparison.
    pub(super) fn negate(&mut self, negation: &Span, absence: Absence, is_plain: bool) {
        for reading in absence.readings {
            if is_plain && reading.is_direct && !reading.is_operand {
                self.frame.body.absent.push((reading.owner.clone(), reading.id.1.clone()));
            }
            match self.frame.purpose.effect {
                Effect::Allows | Effect::None => {}
                _ if reading.is_operand => self.frame.body.negations.push((negation.clone(), reading)),
                _ => self.note_test(reading.id),
            }
        }
    }

    /// Reports a test for an empty value, which is undefined for an absent one.
    pub(super) fn check_test_for_empty(&mut self, span: &Span, absence: &Absence) {
        if let ([reading @ Reading { is_label: false, .. }], Effect::Refuses) =
            (&absence.readings[..], self.frame.purpose.effect)
        {
            self.report_absence(span, reading, "this is undefined");
        }
    }

    pub(super) fn finish_body(&mut self) {
        for (span, reading) in std::mem::take(&mut self.frame.body).negations {
            if !reading.id.is_among(&self.present) {
                // runner refuses then, so the rule allows nothing by accident.
                let (excuse, message) = self.describe_absence(&reading, "this negation is undefined in OPA");
                self.findings.doubt_unless(excuse, &span, message);
            }
        }
    }

    fn report_absence(&mut self, span: &Span, reading: &Reading, consequence: &str) {
        let (excuse, message) = self.describe_absence(reading, consequence);
        self.findings.report_unless(excuse, span, message);
    }

    /// A further rule with `not` is no advice for a label: `not input.newcomer.labels.zone` also refuses every removal.
    fn describe_absence(&self, Reading { id, owner, key, .. }: &Reading, consequence: &str) -> (Excuse, String) {
        let advice = match (id.0, &*id.1) {
            (LIST, _) => format!("add a rule about `count({owner})`"),
            (_, ANSWER) => format!("say with `{owner}.reachable` what holds for a member that does not answer"),
            _ => format!(
                "give it a default, as in `object.get({owner}, {key}, \"\")`, and choose one that the rule refuses if \
                 the value is required; only if it is optional, begin the rule with `_ = {owner}[{key}]`"
            ),
        };
        let message = format!("if `{owner}` has no {key}, {consequence}; {advice}");
        (Excuse::Test(self.frame.purpose.facts.name, id.clone()), message)
    }
}
