//! Comparisons of two numbers.

use super::{Comparison, Conflict, Value};
use crate::units::{Unit, describe_scale, guess_scale, write_conversion};

impl Comparison<'_> {
    pub(super) fn find_number_conflict(self) -> Option<Conflict> {
        match self.one.find_unit()? {
            Unit::Between(least, most) => self.find_impossible_number(least, most),
            unit => self.find_other_scale(unit),
        }
    }

    fn find_other_scale(self, unit: Unit) -> Option<Conflict> {
        let (one, other, scale) = (&self.one.source, &self.other.source, unit.scale()?);
        let other_scale = self.other.values.iter().find_map(|value| match value {
            Value::Number(unit) => unit.scale(),
            // A length of time that is added may be as large as a time in another unit.
            Value::FixedNumber(number) if matches!(unit, Unit::Instant(_)) && self.operator != "+" => {
                guess_scale(*number).filter(|guess| self.operator != "-" || *guess > scale)
            }
            _ => None,
        });
        // The values of a table may be meant for different facts.
        let is_mixed =
            self.other.values.iter().any(|it| matches!(it, Value::FixedNumber(it) if guess_scale(*it) == Some(scale)));
        let other_scale = other_scale.filter(|other_scale| *other_scale != scale && !is_mixed)?;
        let finer = scale.max(other_scale);
        let meant = self.write(&write_conversion(one, scale, finer), &write_conversion(other, other_scale, finer));
        let message =
            format!("`{one}` is in {}, and `{other}` is in {}", describe_scale(scale), describe_scale(other_scale));
        Some(Conflict::new(message, Some(meant).filter(|_| self.operator != "in")))
    }

    fn find_impossible_number(self, least: i64, most: i64) -> Option<Conflict> {
        let (low, high) = (least as f64, most as f64);
        let (relation, is_impossible): (_, &dyn Fn(f64) -> bool) = match (self.operator, self.is_swapped) {
            ("<", false) | (">", true) => ("below ", &|number| number <= low),
            ("<=", false) | (">=", true) => ("at most ", &|number| number < low),
            (">", false) | ("<", true) => ("above ", &|number| number >= high),
            (">=", false) | ("<=", true) => ("at least ", &|number| number > high),
            _ => ("", &|number| self.is_equality() && !(low..=high).contains(&number)),
        };
        // A limit in a setting may be meant to switch its rule off.
        if self.one.values.len() > 1 || !self.other.is_literal() || (self.operator != "in" && self.other.values.len() > 1) {
            return None;
        }
        let number = self.other.values.iter().find_map(|value| match value {
            Value::FixedNumber(number) if is_impossible(*number) => Some(number),
            _ => None,
        })?;
        let range = if most == i64::MAX { format!("at least {least}") } else { format!("from {least} to {most}") };
        Some(Conflict::new(format!("`{}` is always {range}, so it is never {relation}{number}", self.one.source), None))
    }
}
