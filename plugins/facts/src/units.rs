//! The units of numbers, and what arithmetic makes of them.

use std::ops::Range;

use crate::comparison::Value;

/// How many digits a unit of time has behind the second.
pub type Scale = i8;

/// The scale of seconds.
pub const SECONDS: Scale = 0;
/// The scale of milliseconds.
pub const MILLISECONDS: Scale = 3;
/// The scale of microseconds.
pub const MICROSECONDS: Scale = 6;
/// The scale of nanoseconds.
pub const NANOSECONDS: Scale = 9;

const SCALES: [Scale; 4] = [SECONDS, MILLISECONDS, MICROSECONDS, NANOSECONDS];

/// The years 2001 to 2100. A number in a rule that means such a time in some unit is taken to be in that unit.
const LIKELY_SECONDS_SINCE_1970: Range<f64> = 1e9..4.1e9;

/// What a number stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// Anything.
    Plain,
    /// A number from the first to the second.
    Between(i64, i64),
    /// The result of a division that has dropped its fraction.
    Quotient,
    /// A size.
    Bytes,
    /// A time since 1970.
    Instant(Scale),
    /// A length of time.
    Duration(Scale),
}

impl Unit {
    /// A number that is never negative.
    pub const COUNT: Self = Self::Between(0, i64::MAX);

    /// Returns the scale of a unit of time.
    pub fn scale(self) -> Option<Scale> {
        if let Self::Instant(scale) | Self::Duration(scale) = self { Some(scale) } else { None }
    }

    /// Returns the unit after a multiplication. Only a power of 1,000 is taken for a conversion.
    fn multiply(self, factor: f64) -> Self {
        let convert = |from| SCALES.into_iter().find(|to| (factor / compute_factor(from, *to) - 1.0).abs() < 1e-9);
        match self {
            Self::Instant(scale) => convert(scale).map_or(Self::Plain, Self::Instant),
            Self::Duration(scale) => convert(scale).map_or(Self::Plain, Self::Duration),
            _ => Self::Plain,
        }
    }
}

/// Names a unit of time.
pub fn describe_scale(scale: Scale) -> &'static str {
    match scale {
        SECONDS => "seconds",
        MILLISECONDS => "milliseconds",
        MICROSECONDS => "microseconds",
        _ => "nanoseconds",
    }
}

/// Returns what is known about the result of `+`, `-`, `*`, `/` or `%`.
pub fn compute(left: &[Value], operator: &str, right: &[Value]) -> Value {
    use Unit::{Duration, Instant};
    use Value::{FixedNumber, Number};
    let ([left], [right]) = (left, right) else { return Number(Unit::Plain) };
    Number(match (left, operator, right) {
        (FixedNumber(left), "*", FixedNumber(right)) => return FixedNumber(left * right),
        (Number(unit), "*", FixedNumber(factor)) | (FixedNumber(factor), "*", Number(unit)) => unit.multiply(*factor),
        (Number(unit), "/", FixedNumber(divisor)) => unit.multiply(1.0 / divisor),
        (Number(Instant(scale)), "-", Number(Instant(_))) => Duration(*scale),
        (Number(Instant(scale)), "-", FixedNumber(number)) if guess_scale(*number).is_some() => Duration(*scale),
        (Number(unit @ (Instant(_) | Duration(_))), "+" | "-", Number(Duration(_)) | FixedNumber(_))
        | (Number(Duration(_)) | FixedNumber(_), "+", Number(unit @ Instant(_))) => *unit,
        _ => Unit::Plain,
    })
}

/// Returns the scale in which this number is a time of our century.
pub(crate) fn guess_scale(number: f64) -> Option<Scale> {
    SCALES.into_iter().find(|scale| LIKELY_SECONDS_SINCE_1970.contains(&(number * compute_factor(*scale, SECONDS))))
}

/// Writes an expression that converts `source` to another scale.
pub fn write_conversion(source: &str, from: Scale, to: Scale) -> String {
    let is_sum = source.contains(" + ") || source.contains(" - ");
    let operand = if is_sum { format!("({source})") } else { source.to_owned() };
    let zeros = "0".repeat(from.abs_diff(to).into());
    match to.cmp(&from) {
        std::cmp::Ordering::Less => format!("{operand} / 1{zeros}"),
        std::cmp::Ordering::Equal => source.to_owned(),
        std::cmp::Ordering::Greater => format!("{operand} * 1{zeros}"),
    }
}

fn compute_factor(from: Scale, to: Scale) -> f64 {
    10_f64.powi((to - from).into())
}
