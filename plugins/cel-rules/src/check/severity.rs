//! Whether a mistake keeps a run from loading the plugin.
//!
//! A repair must be able to use a stored policy after an upgrade. So only the mistakes that every release refuses are refusals:
//! those with the facts, literals and the basic operations. The host decides what any other mistake means for a change.

use cel::common::ast::operators as op;

use super::shape::Shape;

/// The operations that are refused if their operands are of different kinds.
const STRICT_OPERATIONS: [&str; 17] = [
    op::LOGICAL_AND,
    op::LOGICAL_OR,
    op::EQUALS,
    op::NOT_EQUALS,
    op::LESS,
    op::LESS_EQUALS,
    op::GREATER,
    op::GREATER_EQUALS,
    op::ADD,
    op::SUBSTRACT,
    op::MULTIPLY,
    op::DIVIDE,
    op::MODULO,
    "contains",
    "startsWith",
    "endsWith",
    "matches",
];

/// The further functions whose results a refusal may rest on, beside the getters of time.
const STRICT_RESULTS: [&str; 12] = [
    op::CONDITIONAL,
    op::INDEX,
    op::IN,
    op::LOGICAL_NOT,
    op::NEGATE,
    op::NOT_STRICTLY_FALSE,
    "double",
    "duration",
    "int",
    "size",
    "string",
    "timestamp",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Severity {
    Refusal,
    Warning,
    /// The rule may be right after all.
    Doubt,
}

/// What is wrong, and the id of the part of the expression where it is.
pub(super) struct Mistake {
    pub(super) part: Option<u64>,
    pub(super) message: String,
    pub(super) severity: Severity,
}

/// A shape, with the severity of a mistake that is found by it.
#[derive(Clone, Debug)]
pub(super) struct Known {
    pub(super) shape: Shape,
    pub(super) severity: Severity,
}

impl Severity {
    /// Returns the severity for a call that fits no signature.
    pub(super) fn of_misfit(function: &str, operands: &[Known]) -> Self {
        // No stored policy has a value of Kubernetes' libraries.
        if operands.iter().any(|it| matches!(it.shape, Shape::Named(name) if name != "type")) {
            return Self::Refusal;
        }
        let describe = |it: &Known| if it.shape == Shape::Double { "a fraction" } else { it.shape.describe() };
        let kinds: Vec<_> = operands.iter().filter(|it| !it.shape.is_unknown()).map(describe).collect();
        let is_mixed = STRICT_OPERATIONS.contains(&function) && kinds.windows(2).any(|pair| pair[0] != pair[1]);
        if is_mixed { Self::of_all(operands) } else { Self::Warning }
    }

    /// Returns the severity for the result of a call. `operands` begin with a method's target.
    pub(super) fn of_result(function: &str, is_method: bool, operands: &[Known]) -> Self {
        let is_strict =
            STRICT_OPERATIONS.contains(&function) || STRICT_RESULTS.contains(&function) || function.starts_with("get");
        match function {
            "newest" if is_method => Self::of_all(operands),
            // The shape of a sum follows from one operand if the other is unknown.
            _ if is_strict && !operands.iter().any(|it| it.shape == Shape::Any && function == op::ADD) => {
                Self::of_all(operands)
            }
            _ => Self::Warning,
        }
    }

    pub(super) fn of_all(operands: &[Known]) -> Self {
        operands.iter().map(|operand| operand.severity).max().unwrap_or(Self::Refusal)
    }
}

impl Known {
    pub(super) const ANY: Self = Self::leniently(Shape::Any);

    pub(super) const fn strictly(shape: Shape) -> Self {
        Self { shape, severity: Severity::Refusal }
    }

    pub(super) const fn leniently(shape: Shape) -> Self {
        Self { shape, severity: Severity::Warning }
    }
}
