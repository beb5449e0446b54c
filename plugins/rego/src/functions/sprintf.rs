//! `sprintf` as in OPA, which hands Go's `fmt` an integer, a float, or the text of any other value.

use anyhow::{Result, ensure};
use regorus::Value;

/// The largest width or precision.
const MAX_WIDTH: usize = 10_000;

enum Argument {
    Integer(i128),
    Float(f64),
    Text(String),
}

/// What stands between `%` and the verb.
struct Options<'a> {
    flags: &'a str,
    width: usize,
    precision: Option<usize>,
}

pub(super) fn format<'a>(template: &str, values: impl Iterator<Item = &'a Value>) -> Result<String> {
    let mut arguments = values.map(Argument::of);
    let (mut rest, mut text) = (template, String::new());
    while let Some((before, after)) = rest.split_once('%') {
        text.push_str(before);
        let (flags, after) = after.split_at(after.find(|it| !"+-# 0".contains(it)).unwrap_or(after.len()));
        let (numbers, after) =
            after.split_at(after.find(|it: char| !it.is_ascii_digit() && it != '.').unwrap_or(after.len()));
        let (width, precision) = numbers.split_once('.').map_or((numbers, None), |(width, digits)| (width, Some(digits)));
        let options =
            Options { flags, width: width.parse().unwrap_or(0), precision: precision.map(|it| it.parse().unwrap_or(0)) };
        ensure!(
            options.width.max(options.precision.unwrap_or(0)) <= MAX_WIDTH,
            "a width or a precision is above {MAX_WIDTH}"
        );

        let mut characters = after.chars();
        text.push_str(&match characters.next() {
            None => "%!(NOVERB)".to_owned(),
            Some('%') => "%".to_owned(),
            Some(verb) => match arguments.next() {
                None => format!("%!{verb}(MISSING)"),
                Some(argument) => {
                    argument.format(verb, &options).unwrap_or_else(|| format!("%!{verb}({})", argument.describe(&options)))
                }
            },
        });
        rest = characters.as_str();
    }
    text.push_str(rest);

    let extra: Vec<_> =
        arguments.map(|argument| argument.describe(&Options { flags: "", width: 0, precision: None })).collect();
    text.extend((!extra.is_empty()).then(|| format!("%!(EXTRA {})", extra.join(", "))));
    Ok(text)
}

impl Argument {
    fn of(value: &Value) -> Self {
        match value {
            Value::String(text) => Self::Text(text.to_string()),
            Value::Number(_) => match value.as_i128() {
                Ok(integer) => Self::Integer(integer),
                Err(_) => Self::Float(value.as_f64().unwrap_or(f64::NAN)),
            },
            other => Self::Text(write_value(other)),
        }
    }

    /// Returns `TYPE=VALUE`, as Go shows an argument that does not fit.
    fn describe(&self, options: &Options<'_>) -> String {
        let kind = match self {
            Self::Integer(_) => "int64",
            Self::Float(_) => "float64",
            Self::Text(_) => "string",
        };
        format!("{kind}={}", self.format('v', options).unwrap_or_default())
    }

    /// Returns `None` if the verb is not for this type.
    fn format(&self, verb: char, options: &Options<'_>) -> Option<String> {
        match self {
            Self::Text(text) => {
                let text: String = text.chars().take(options.precision.unwrap_or(usize::MAX)).collect();
                let hex = || text.bytes().map(|byte| format!("{byte:02x}")).collect::<String>();
                let body = match verb {
                    's' | 'v' => text.clone(),
                    'q' => serde_json::Value::from(text.as_str()).to_string(),
                    'x' => hex(),
                    'X' => hex().to_uppercase(),
                    _ => return None,
                };
                Some(options.pad("", &body))
            }
            Self::Integer(number) => {
                let size = number.unsigned_abs();
                let (prefix, digits) = match verb {
                    'd' | 'v' => ("", size.to_string()),
                    'x' => ("0x", format!("{size:x}")),
                    'X' => ("0X", format!("{size:X}")),
                    'o' => ("0", format!("{size:o}")),
                    'b' => ("0b", format!("{size:b}")),
                    'c' => return Some(options.pad("", &char::from_u32(u32::try_from(*number).ok()?)?.to_string())),
                    _ => return None,
                };
                let lead = options.choose_sign(*number < 0, verb).to_owned()
                    + if options.flags.contains('#') { prefix } else { "" };
                let flags = if options.precision.is_some() { &options.flags.replace('0', "") } else { options.flags };
                Some(Options { flags, ..*options }.pad(&lead, &format!("{digits:0>0$}", options.precision.unwrap_or(0))))
            }
            Self::Float(number) => {
                let (size, decimals) = (number.abs(), options.precision.unwrap_or(6));
                let digits = match verb {
                    'f' | 'F' => format!("{size:.decimals$}"),
                    'e' => write_exponent(&format!("{size:.decimals$e}")),
                    'E' => write_exponent(&format!("{size:.decimals$e}")).to_uppercase(),
                    'g' | 'v' => write_shortest(size, options.precision),
                    _ => return None,
                };
                Some(options.pad(options.choose_sign(*number < 0.0, verb), &digits))
            }
        }
    }
}

impl Options<'_> {
    fn choose_sign(&self, is_negative: bool, verb: char) -> &'static str {
        match () {
            () if is_negative => "-",
            () if self.flags.contains('+') && verb != 'v' => "+",
            () if self.flags.contains(' ') => " ",
            () => "",
        }
    }

    /// Zeros go between the sign and the digits.
    fn pad(&self, lead: &str, body: &str) -> String {
        let missing = self.width.saturating_sub(lead.len() + body.chars().count());
        match () {
            () if self.flags.contains('-') => format!("{lead}{body}{}", " ".repeat(missing)),
            () if self.flags.contains('0') => format!("{lead}{}{body}", "0".repeat(missing)),
            () => format!("{}{lead}{body}", " ".repeat(missing)),
        }
    }
}

/// Go's exponent has a sign and two digits.
fn write_exponent(rust: &str) -> String {
    let (mantissa, exponent) = rust.split_once('e').unwrap_or((rust, "0"));
    format!("{mantissa}e{:+03}", exponent.parse::<i32>().unwrap_or(0))
}

fn write_shortest(size: f64, precision: Option<usize>) -> String {
    let digits = precision.map(|digits| digits.max(1));
    let rounded = digits.and_then(|digits| format!("{size:.0$e}", digits - 1).parse().ok()).unwrap_or(size);
    let scientific = format!("{rounded:e}");
    let exponent: i64 = scientific.split_once('e').and_then(|(_, exponent)| exponent.parse().ok()).unwrap_or(0);
    let limit = digits.map_or(6, |digits| digits as i64);
    if (-4..limit).contains(&exponent) { rounded.to_string() } else { write_exponent(&scientific) }
}

/// Writes a value in Rego's own syntax.
fn write_value(value: &Value) -> String {
    let join = |parts: Vec<String>| parts.join(", ");
    match value {
        Value::Array(list) => format!("[{}]", join(list.iter().map(write_value).collect())),
        Value::Set(set) if set.is_empty() => "set()".to_owned(),
        Value::Set(set) => format!("{{{}}}", join(set.iter().map(write_value).collect())),
        Value::Object(object) => {
            format!(
                "{{{}}}",
                join(object.iter().map(|(key, value)| format!("{}: {}", write_value(key), write_value(value))).collect())
            )
        }
        plain => serde_json::to_string(plain).unwrap_or_default(),
    }
}
