//! Reads durations, timestamps and numbers as Go does: the whole text, and exactly.

use cel::Value;
use chrono::{DateTime, Datelike as _, FixedOffset, TimeDelta, Timelike as _};

use super::{Failure, Function};

pub(super) const FUNCTIONS: &[Function] = &[
    ("duration(string): duration", |it| {
        let text = it.text(0)?;
        let form = "a duration such as \"1h30m\", with the units h, m, s, ms, us and ns, and below 292 years";
        parse_duration(text).map(Value::Duration).ok_or_else(|| Failure::of_text(text, form))
    }),
    ("timestamp(string): timestamp", |it| {
        let text = it.text(0)?;
        parse_timestamp(text)
            .map(Value::Timestamp)
            .ok_or_else(|| Failure::of_text(text, "a time such as \"2027-01-04T00:00:00Z\""))
    }),
    ("double(string): double", |it| {
        let text = it.text(0)?;
        // Digits that are too many for a double would become infinity.
        let number =
            text.parse::<f64>().ok().filter(|number| number.is_finite() || !text.contains(|c: char| c.is_ascii_digit()));
        number.map(Value::Float).ok_or_else(|| Failure::of_text(text, "a number"))
    }),
];

/// Each unit with its nanoseconds.
const UNITS: [(&str, i128); 8] = [
    ("ns", 1),
    ("us", 1_000),
    ("\u{b5}s", 1_000),
    ("\u{3bc}s", 1_000),
    ("ms", 1_000_000),
    ("s", 1_000_000_000),
    ("m", 60_000_000_000),
    ("h", 3_600_000_000_000),
];

/// Further digits of a fraction are less than a nanosecond in every unit.
const MAX_FRACTION_DIGITS: usize = 18;

fn parse_duration(text: &str) -> Option<TimeDelta> {
    let mut rest = text.strip_prefix(['-', '+']).unwrap_or(text);
    if rest == "0" {
        return Some(TimeDelta::zero());
    }
    let is_of_number = |c: char| c.is_ascii_digit() || c == '.';
    let read = |digits: &str| if digits.is_empty() { Some(0) } else { digits.parse::<u64>().ok().map(i128::from) };
    let mut nanoseconds = 0_i128;
    loop {
        let (number, after) = rest.split_at(rest.find(|c| !is_of_number(c))?);
        let (unit, after) = after.split_at(after.find(is_of_number).unwrap_or(after.len()));
        let (_, size) = UNITS.iter().find(|(name, _)| *name == unit)?;
        let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
        if (whole.is_empty() && fraction.is_empty()) || fraction.contains('.') {
            return None;
        }
        let fraction = &fraction[..fraction.len().min(MAX_FRACTION_DIGITS)];
        let part = read(whole)? * size + read(fraction)? * size / 10_i128.pow(u32::try_from(fraction.len()).ok()?);
        nanoseconds = nanoseconds.checked_add(part)?;
        rest = after;
        if rest.is_empty() {
            return i64::try_from(if text.starts_with('-') { -nanoseconds } else { nanoseconds })
                .ok()
                .map(TimeDelta::nanoseconds);
        }
    }
}

/// Returns the time in UTC, because a getter without a zone reads it there.
fn parse_timestamp(text: &str) -> Option<DateTime<FixedOffset>> {
    let time = DateTime::parse_from_rfc3339(text).ok()?.to_utc();
    let is_leap_second = time.nanosecond() >= 1_000_000_000;
    let is_plain = text.is_ascii() && !text.contains([' ', 't', 'z']);
    (is_plain && !is_leap_second && (1..=9999).contains(&time.year())).then(|| time.fixed_offset())
}
