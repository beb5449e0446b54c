//! Kubernetes' functions for quantities such as `2Gi` and `500m`.

use std::cmp::Ordering;

use cel::Value;
use cel::objects::Opaque;
use num_bigint::BigInt;

use super::{Arguments, Failure, Function, wrap};

pub(super) const NAME: &str = "kubernetes.Quantity";

pub(super) const FUNCTIONS: &[Function] = &[
    ("quantity(string): quantity", |it| {
        let text = it.text(0)?;
        Quantity::parse(text)?.map(wrap).ok_or_else(|| Failure::of_text(text, "a quantity such as 2Gi, 1.5G or 500m"))
    }),
    ("isQuantity(string): bool", |it| Ok(Quantity::parse(it.text(0)?)?.is_some().into())),
    ("sign(quantity): int", find_sign),
    ("sign(.quantity): int", find_sign),
    ("isInteger(.quantity): bool", |it| Ok(it.get::<Quantity>(0)?.to_int().is_some().into())),
    ("asInteger(.quantity): int", |it| {
        let message = "the quantity is too large, or is written with a fraction; see `asApproximateFloat()`";
        it.get::<Quantity>(0)?.to_int().map(Value::Int).ok_or_else(|| message.into())
    }),
    ("asApproximateFloat(.quantity): double", |it| Ok(it.get::<Quantity>(0)?.to_double().into())),
    ("add(.quantity, quantity|int): quantity", |it| add(it, 1)),
    ("sub(.quantity, quantity|int): quantity", |it| add(it, -1)),
    ("isGreaterThan(.quantity, quantity): bool", |it| Ok(compare(it)?.is_gt().into())),
    ("isLessThan(.quantity, quantity): bool", |it| Ok(compare(it)?.is_lt().into())),
    ("compareTo(.quantity, quantity): int", |it| Ok(Value::Int(compare(it)? as i64))),
];

/// Each suffix with its power of ten.
const DECIMAL_SUFFIXES: [(&str, i32); 10] =
    [("n", -9), ("u", -6), ("m", -3), ("", 0), ("k", 3), ("M", 6), ("G", 9), ("T", 12), ("P", 15), ("E", 18)];

/// Each suffix with its power of two.
const BINARY_SUFFIXES: [(&str, usize); 6] = [("Ki", 10), ("Mi", 20), ("Gi", 30), ("Ti", 40), ("Pi", 50), ("Ei", 60)];

/// Quantities are rounded up to this power of ten.
const FINEST_SCALE: i32 = -9;

/// Bounds the digits and the exponent, so that a server's answer cannot use up the call's time.
const MAX_DIGITS: u32 = 1_000;

#[derive(Clone, Debug)]
struct Quantity {
    billionths: BigInt,
    /// The power of ten with which Kubernetes would keep this in 64 bits, if it would. Only then, and only with a power
    /// that is not negative, is a quantity an integer there: `1.5Gi` and `1000m` are not.
    scale: Option<i32>,
}

impl Opaque for Quantity {
    fn runtime_type_name(&self) -> &str {
        NAME
    }
}

impl PartialEq for Quantity {
    fn eq(&self, other: &Self) -> bool {
        self.billionths == other.billionths
    }
}

impl Eq for Quantity {}

impl Quantity {
    /// Returns `None` for a text that is no quantity.
    fn parse(text: &str) -> Result<Option<Self>, Failure> {
        let (whole, rest) = split_digits(text.strip_prefix(['-', '+']).unwrap_or(text));
        let (fraction, suffix) = rest.strip_prefix('.').map_or(("", rest), split_digits);
        let bits = BINARY_SUFFIXES.iter().find(|(name, _)| *name == suffix).map(|(_, bits)| *bits);
        let power = DECIMAL_SUFFIXES.iter().find(|(name, _)| *name == suffix).map(|(_, power)| *power);
        let power = power.or(bits.map(|_| 0)).or_else(|| suffix.strip_prefix(['e', 'E'])?.parse().ok());
        let Some(power) = power.filter(|_| !text.is_empty()) else { return Ok(None) };
        if power.unsigned_abs() > MAX_DIGITS || text.len() > MAX_DIGITS as usize {
            return Err(Failure::Invalid(format!("the quantity has more than {MAX_DIGITS} digits")));
        }

        let scale = power - i32::try_from(fraction.len()).unwrap_or_default();
        let digits = whole.trim_start_matches('0').len().max(1) + fraction.len();
        let is_small = match bits {
            Some(bits) => fraction.is_empty() && digits + bits * 3 / 10 <= 14,
            None => digits <= 18 && scale >= FINEST_SCALE,
        };
        // Kubernetes reads a small quantity without digits, such as `Ki`, as zero.
        if whole.is_empty() && fraction.is_empty() && !is_small {
            return Ok(None);
        }
        let number = format!("0{whole}{fraction}").parse::<BigInt>().unwrap_or_default() << bits.unwrap_or(0);
        let step = raise_ten(scale - FINEST_SCALE);
        let mut billionths = if scale >= FINEST_SCALE { number * step } else { (number + &step - 1) / step };
        if bits.is_some() {
            billionths = billionths.min(Self::from_int(i64::MAX).billionths);
        }
        let billionths = if text.starts_with('-') { -billionths } else { billionths };
        Ok(Some(Self { billionths, scale: is_small.then_some(scale) }))
    }

    fn from_int(number: i64) -> Self {
        Self { billionths: number * raise_ten(FINEST_SCALE), scale: Some(0) }
    }

    /// Returns how often the quantity holds ten to the power of `scale`.
    fn count(&self, scale: i32) -> BigInt {
        &self.billionths / raise_ten(scale - FINEST_SCALE)
    }

    fn to_int(&self) -> Option<i64> {
        self.scale.filter(|scale| *scale >= 0).and_then(|_| self.count(0).try_into().ok())
    }

    /// Rounds twice, as Kubernetes does.
    fn to_double(&self) -> f64 {
        let scale = self.scale.unwrap_or(FINEST_SCALE);
        let read = |text: String| text.parse::<f64>().unwrap_or(f64::NAN);
        let step = read(format!("1e{}", scale.abs()));
        read(self.count(scale).to_string()) * if scale < 0 { 1.0 / step } else { step }
    }
}

fn split_digits(text: &str) -> (&str, &str) {
    text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()))
}

/// Ignores the exponent's sign.
fn raise_ten(exponent: i32) -> BigInt {
    BigInt::from(10).pow(exponent.unsigned_abs())
}

fn add(arguments: &Arguments, factor: i32) -> Result<Value, Failure> {
    let left = arguments.get::<Quantity>(0)?;
    let right = arguments.int(1).map(Quantity::from_int).or_else(|_| arguments.get(1).cloned())?;
    let mut sum = Quantity { billionths: &left.billionths + &right.billionths * factor, scale: None };
    sum.scale = left.scale.zip(right.scale).and_then(|(left_scale, right_scale)| {
        if right.billionths == BigInt::ZERO {
            return Some(left_scale);
        }
        let scale = if left.billionths == BigInt::ZERO { right_scale } else { left_scale.min(right_scale) };
        [left, &right, &sum].iter().all(|it| i64::try_from(it.count(scale)).is_ok()).then_some(scale)
    });
    Ok(wrap(sum))
}

fn find_sign(arguments: &Arguments) -> Result<Value, Failure> {
    Ok(Value::Int(arguments.get::<Quantity>(0)?.billionths.cmp(&BigInt::ZERO) as i64))
}

fn compare(arguments: &Arguments) -> Result<Ordering, Failure> {
    Ok(arguments.get::<Quantity>(0)?.billionths.cmp(&arguments.get::<Quantity>(1)?.billionths))
}
