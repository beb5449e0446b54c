//! Reads any series from a metrics page in Prometheus' text format.

use std::collections::BTreeMap;

use runner_core::metrics::{Reading, Scrape, Series};

/// One line of the page.
struct Line<'a> {
    /// What follows the wanted name in the line's name, such as `_bucket`.
    suffix: &'a str,
    labels: BTreeMap<&'a str, String>,
    value: f64,
}

/// Finds these series, and the member whose page this is.
pub(super) fn read(page: &str, wanted: &[Series]) -> Scrape {
    let member = list_lines(page, "etcd_server_id").find_map(|line| line.labels.get("server_id")?.parse().ok());
    let readings = wanted.iter().filter_map(|series| Some((series.clone(), read_series(page, series)?))).collect();
    Scrape { member, readings }
}

/// Returns `None` if no line matches, or if the sum is not a finite number.
fn read_series(page: &str, series: &Series) -> Option<Reading> {
    let declaration = format!("# TYPE {} ", series.name);
    let kind = page.lines().find_map(|line| line.strip_prefix(&declaration));
    let value_suffix = if matches!(kind, Some("histogram" | "summary")) { "_count" } else { "" };
    let has_labels = |line: &Line<'_>| series.labels.iter().all(|(key, value)| line.labels.get(key.as_str()) == Some(value));

    let (mut value, mut buckets) = (None, Vec::new());
    for line in list_lines(page, &series.name).filter(has_labels) {
        if line.suffix == value_suffix {
            *value.get_or_insert(0.0) += line.value;
        } else if line.suffix == "_bucket" && kind == Some("histogram") {
            add_bucket(&mut buckets, line.labels.get("le")?.parse().ok()?, line.value);
        }
    }
    let value: f64 = value?;
    let is_finite = value.is_finite() && buckets.iter().all(|(_, count)| count.is_finite());
    // The `_sum` and the `_count` of a histogram have no declaration of their own.
    is_finite.then_some(Reading { value, is_cumulative: !matches!(kind, Some("gauge" | "untyped")), buckets })
}

fn add_bucket(buckets: &mut Vec<(f64, f64)>, bound: f64, count: f64) {
    if !bound.is_finite() {
        return;
    }
    match buckets.binary_search_by(|(known, _)| known.total_cmp(&bound)) {
        Ok(index) => buckets[index].1 += count,
        Err(index) => buckets.insert(index, (bound, count)),
    }
}

/// Lists the lines whose name begins with this one.
fn list_lines<'a>(page: &'a str, name: &'a str) -> impl Iterator<Item = Line<'a>> {
    page.lines().filter_map(move |line| {
        let rest = line.strip_prefix(name)?;
        let (suffix, rest) = rest.split_at(rest.find(['{', ' '])?);
        let (labels, rest) = rest.strip_prefix('{').map_or(Some((BTreeMap::new(), rest)), parse_labels)?;
        Some(Line { suffix, labels, value: rest.split_whitespace().next()?.parse().ok()? })
    })
}

/// Parses what follows a `{`. Also returns what follows the `}`.
fn parse_labels(mut rest: &str) -> Option<(BTreeMap<&str, String>, &str)> {
    let mut labels = BTreeMap::new();
    loop {
        rest = rest.trim_start_matches(',');
        if let Some(end) = rest.strip_prefix('}') {
            return Some((labels, end));
        }
        let (key, quoted) = rest.split_once("=\"")?;
        let (mut characters, mut value) = (quoted.chars(), String::new());
        loop {
            match characters.next()? {
                '"' => break,
                '\\' => value.push(characters.next().map(|escaped| if escaped == 'n' { '\n' } else { escaped })?),
                other => value.push(other),
            }
        }
        labels.insert(key, value);
        rest = characters.as_str();
    }
}

#[cfg(test)]
mod tests {
    use runner_core::cluster::MemberId;

    use super::*;

    const PAGE: &str = r#"# TYPE etcd_server_id gauge
etcd_server_id{server_id="a1"} 1
# TYPE size gauge
size 2.5e+06
size_in_use 7
# TYPE sent_total counter
sent_total{To="b2",note="a \"}\", b"} 10
sent_total{To="c3",note=""} 5 1700000000
# TYPE trip histogram
trip_bucket{To="b2",le="0.5"} 1
trip_bucket{To="b2",le="1"} 2
trip_bucket{To="b2",le="+Inf"} 3
trip_sum{To="b2"} 4.5
trip_count{To="b2"} 3
trip_bucket{To="c3",le="0.5"} 10
trip_bucket{To="c3",le="1"} 10
trip_bucket{To="c3",le="+Inf"} 10
trip_sum{To="c3"} 1
trip_count{To="c3"} 10
broken NaN
"#;

    #[test]
    fn the_matching_lines_are_added_up() {
        let reading =
            |value, is_cumulative, buckets: &[(f64, f64)]| Some(Reading { value, is_cumulative, buckets: buckets.into() });
        for (name, label, expected) in [
            ("size", None, reading(2.5e6, false, &[])),
            ("sent_total", None, reading(15.0, true, &[])),
            ("sent_total", Some(("note", "a \"}\", b")), reading(10.0, true, &[])),
            ("trip", None, reading(13.0, true, &[(0.5, 11.0), (1.0, 12.0)])),
            ("trip", Some(("To", "b2")), reading(3.0, true, &[(0.5, 1.0), (1.0, 2.0)])),
            ("trip_sum", None, reading(5.5, true, &[])),
            ("sent_total", Some(("To", "d4")), None),
            ("sent", None, None),
            ("broken", None, None),
        ] {
            let labels = label.into_iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
            let series = Series { name: name.to_owned(), labels };
            let mut scrape = read(PAGE, std::slice::from_ref(&series));
            assert_eq!((scrape.member, scrape.readings.remove(&series)), (Some(MemberId(0xa1)), expected), "{series}");
        }
    }
}
