//! Reads any series from a metrics page in Prometheus' text format.

use prometheus_parse::Labels;
use runner_core::cluster::metrics::{Reading, Scrape, Series};

use super::samples::{SERVER_ID, Samples};

/// Finds these series, and the member whose page this is.
pub(super) fn read(page: &str, wanted: &[Series]) -> Scrape {
    let names: Vec<&str> = wanted.iter().map(|series| series.name.as_str()).chain([SERVER_ID]).collect();
    let samples = Samples::parse(page, &names);
    let readings = wanted.iter().filter_map(|series| Some((series.clone(), read_series(page, &samples, series)?)));
    Scrape { member: samples.find_member(), readings: readings.collect() }
}

/// Returns `None` if no sample matches, or if a sum is not a finite number.
fn read_series(page: &str, samples: &Samples, series: &Series) -> Option<Reading> {
    let name = &series.name;
    let declaration = format!("# TYPE {name} ");
    let kind = page.lines().find_map(|line| line.strip_prefix(&declaration));
    let is_chosen = |labels: &Labels| series.labels.iter().all(|(key, value)| labels.get(key) == Some(value.as_str()));

    let value = match kind {
        Some("histogram" | "summary") => samples.sum_where(&format!("{name}_count"), is_chosen)?,
        _ => samples.sum_where(name, is_chosen)?,
    };
    let mut buckets = Vec::new();
    if kind == Some("histogram") {
        let bucket_name = format!("{name}_bucket");
        for (labels, count) in samples.list(&bucket_name).filter(|(labels, _)| is_chosen(labels)) {
            add_bucket(&mut buckets, labels.get("le")?.parse().ok()?, count);
        }
    }
    if buckets.iter().any(|(_, count)| !count.is_finite()) {
        return None;
    }
    // The `_sum` and the `_count` of a histogram have no declaration of their own.
    Some(Reading { value, is_cumulative: !matches!(kind, Some("gauge" | "untyped")), buckets })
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
