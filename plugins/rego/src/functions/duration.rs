//! Reads durations as Go does, and with OPA's further units for days, weeks and years.

const SECOND: i128 = 1_000_000_000;
const DAY: i128 = 86_400 * SECOND;

const UNITS: [(&str, i128); 11] = [
    ("ns", 1),
    ("us", 1000),
    ("µs", 1000),
    ("μs", 1000),
    ("ms", 1_000_000),
    ("s", SECOND),
    ("m", 60 * SECOND),
    ("h", 3600 * SECOND),
    ("d", DAY),
    ("w", 7 * DAY),
    ("y", 365 * DAY),
];

/// Further digits of a fraction are less than a nanosecond in every unit.
const MAX_FRACTION_DIGITS: usize = 18;

/// Returns the nanoseconds of a text such as `-1h2.5m`, or `None` if it is no duration.
pub(super) fn parse(text: &str) -> Option<i64> {
    let mut rest = text.strip_prefix(['-', '+']).unwrap_or(text);
    if rest.is_empty() || rest == "0" {
        return (rest == "0").then_some(0);
    }

    let is_numeric = |character: char| character.is_ascii_digit() || character == '.';
    let mut sum: i128 = 0;
    while !rest.is_empty() {
        let (number, after) = rest.split_at(rest.find(|character| !is_numeric(character))?);
        let (unit, after) = after.split_at(after.find(is_numeric).unwrap_or(after.len()));
        let (_, scale) = UNITS.iter().find(|(name, _)| *name == unit)?;
        let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
        let fraction = &fraction[..fraction.len().min(MAX_FRACTION_DIGITS)];
        let digits: i128 = format!("{whole}{fraction}").parse().ok()?;
        sum = sum.checked_add(digits.checked_mul(*scale)? / 10_i128.pow(u32::try_from(fraction.len()).ok()?))?;
        rest = after;
    }
    i64::try_from(if text.starts_with('-') { -sum } else { sum }).ok()
}
