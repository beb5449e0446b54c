//! Estimates a quantile from two readings of a histogram, as `histogram_quantile` does in Prometheus.

use super::Reading;

/// The fewest observations that have a quantile. An idle Kubernetes control plane writes about that often in ten seconds.
const MIN_OBSERVATIONS: f64 = 10.0;

/// Returns the quantile of the observations between the readings, or `None` if there are too few.
pub(super) fn estimate_quantile(quantile: f64, earlier: &Reading, later: &Reading) -> Option<f64> {
    let observations = later.value - earlier.value;
    if observations < MIN_OBSERVATIONS || earlier.buckets.len() != later.buckets.len() {
        return None;
    }

    let rank = quantile * observations;
    let (mut lower_bound, mut below) = (0.0, 0.0);
    for ((upper_bound, count), (_, earlier_count)) in later.buckets.iter().zip(&earlier.buckets) {
        let within = count - earlier_count;
        if within >= rank && within > below {
            return Some(lower_bound + (upper_bound - lower_bound) * (rank - below) / (within - below));
        }
        (lower_bound, below) = (*upper_bound, within);
    }
    // The quantile is above every bound, and the histogram does not say by how much.
    later.buckets.last().map(|(highest_bound, _)| *highest_bound)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn histogram(counts: [f64; 3], total: f64) -> Reading {
        Reading { value: total, is_cumulative: true, buckets: [1.0, 2.0, 4.0].into_iter().zip(counts).collect() }
    }

    #[test]
    fn only_the_observations_between_the_readings_count() {
        let earlier = histogram([0.0, 0.0, 500.0], 500.0);
        for (added, total, quantile, expected) in [
            ([10.0, 10.0, 10.0], 10.0, 0.5, Some(0.5)),
            ([50.0, 100.0, 100.0], 100.0, 0.75, Some(1.5)),
            ([98.0, 98.0, 100.0], 100.0, 0.99, Some(3.0)),
            ([0.0, 0.0, 20.0], 20.0, 1.0, Some(4.0)),
            ([0.0, 0.0, 0.0], 20.0, 0.5, Some(4.0)),
            ([9.0, 9.0, 9.0], 9.0, 0.5, None),
            ([0.0, 0.0, 0.0], 0.0, 0.5, None),
        ] {
            let later = histogram([added[0], added[1], added[2] + 500.0], total + 500.0);
            assert_eq!(estimate_quantile(quantile, &earlier, &later), expected, "{added:?} of {total}");
        }
    }
}
