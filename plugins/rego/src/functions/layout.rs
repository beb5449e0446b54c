//! Go's layouts of times, such as `2006-01-02`, as the formats of `strftime`.

use anyhow::{Error, Result};
use jiff::fmt::strtime::BrokenDownTime;
use jiff::tz::{Offset, TimeZone};
use jiff::{Timestamp, ZonedDateTime};

pub(super) const DEFAULT: &str = "RFC3339Nano";

const NAMED: [(&str, &str); 10] = [
    ("ANSIC", "Mon Jan _2 15:04:05 2006"),
    ("UnixDate", "Mon Jan _2 15:04:05 MST 2006"),
    ("RubyDate", "Mon Jan 02 15:04:05 -0700 2006"),
    ("RFC822", "02 Jan 06 15:04 MST"),
    ("RFC822Z", "02 Jan 06 15:04 -0700"),
    ("RFC850", "Monday, 02-Jan-06 15:04:05 MST"),
    ("RFC1123", "Mon, 02 Jan 2006 15:04:05 MST"),
    ("RFC1123Z", "Mon, 02 Jan 2006 15:04:05 -0700"),
    ("RFC3339", "2006-01-02T15:04:05Z07:00"),
    ("RFC3339Nano", "2006-01-02T15:04:05.999999999Z07:00"),
];

/// Each part stands before the parts that begin it.
const PARTS: [(&str, &str); 31] = [
    ("January", "%B"),
    ("Jan", "%b"),
    ("Monday", "%A"),
    ("Mon", "%a"),
    ("MST", "%Z"),
    ("2006", "%Y"),
    ("_2006", "_%Y"),
    ("_2", "%e"),
    ("002", "%j"),
    ("01", "%m"),
    ("02", "%d"),
    ("03", "%I"),
    ("04", "%M"),
    ("05", "%S"),
    ("06", "%y"),
    ("15", "%H"),
    ("1", "%-m"),
    ("2", "%-d"),
    ("3", "%-I"),
    ("4", "%-M"),
    ("5", "%-S"),
    ("PM", "%p"),
    ("pm", "%P"),
    ("-07:00", "%:z"),
    ("-0700", "%z"),
    ("Z07:00", "%:z"),
    ("Z0700", "%z"),
    (".999999999", "%.f"),
    (".000000000", ".%9f"),
    (".000000", ".%6f"),
    (".000", ".%3f"),
];

/// `adapt` may put another format in the place of a part's.
fn translate(layout: &str, adapt: impl Fn(&str) -> Option<&'static str>) -> String {
    let mut rest = NAMED.iter().find(|(name, _)| *name == layout).map_or(layout, |(_, layout)| layout);
    let mut format = String::new();
    while let Some(character) = rest.chars().next() {
        let length = match PARTS.iter().find(|(part, _)| rest.starts_with(part)) {
            Some((part, usual)) => {
                format.push_str(adapt(part).unwrap_or(usual));
                part.len()
            }
            None => {
                format.extend((character == '%').then_some('%').into_iter().chain([character]));
                character.len_utf8()
            }
        };
        rest = &rest[length..];
    }
    format
}

pub(super) fn format(time: &ZonedDateTime, layout: &str) -> Result<String> {
    let is_utc = time.offset() == Offset::UTC;
    let format = translate(layout, |part| (is_utc && part.starts_with('Z')).then_some("Z"));
    jiff::fmt::strtime::format(format, time).map_err(Error::msg)
}

/// A time without an offset is in UTC. Of the names of zones, only `UTC` and `GMT` are read.
pub(super) fn parse(layout: &str, text: &str) -> Result<Timestamp> {
    let zone = if text.contains("GMT") { "GMT" } else { "UTC" };
    let mut error = None;
    for is_utc in [false, true] {
        let format = translate(layout, |part| match part {
            "MST" => Some(zone),
            // Go reads a fraction after the seconds even if the layout has none.
            "05" if !layout.contains("05.") => Some("%S%.f"),
            _ => (is_utc && part.starts_with('Z')).then_some("Z"),
        });
        match BrokenDownTime::parse(format, text) {
            Ok(time) => return complete(time).map_err(Error::msg),
            Err(failure) => error = error.or(Some(failure)),
        }
    }
    Err(anyhow::anyhow!(
        "{text:?} does not have the layout {layout:?}: {}",
        error.map(|it| it.to_string()).unwrap_or_default()
    ))
}

fn complete(mut time: BrokenDownTime) -> Result<Timestamp, jiff::Error> {
    if time.day_of_year().is_none() {
        time.set_month(time.month().or(Some(1)))?;
        time.set_day(time.day().or(Some(1)))?;
    }
    time.set_weekday(None);
    TimeZone::fixed(time.offset().unwrap_or(Offset::UTC)).to_timestamp(time.to_datetime()?)
}
