//! The minimum, the median, the mean and the maximum of several measurements.

use serde::Serialize;

/// The spread of some measurements, in their own unit.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub(crate) struct Spread {
    pub(crate) min: f64,
    pub(crate) median: f64,
    pub(crate) mean: f64,
    pub(crate) max: f64,
    pub(crate) count: usize,
}

impl Spread {
    /// Returns the spread of these values, or `None` if there are none.
    pub(crate) fn of(values: impl IntoIterator<Item = f64>) -> Option<Self> {
        let mut values: Vec<f64> = values.into_iter().collect();
        values.sort_by(f64::total_cmp);
        let (min, max) = (*values.first()?, *values.last()?);
        let middle = values.len() / 2;
        let median = if values.len() % 2 == 1 { values[middle] } else { (values[middle - 1] + values[middle]) / 2.0 };
        let mean = values.iter().sum::<f64>() / values.len() as f64;
        Some(Self { min, median, mean, max, count: values.len() })
    }

    /// Returns the spread of the ratios within each round, so that a slow moment of the machine counts on both sides.
    pub(crate) fn ratio(above: &[f64], below: &[f64]) -> Option<Self> {
        Self::of(above.iter().zip(below).map(|(a, b)| a / b))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_middle_of_odd_and_even_counts() {
        assert_eq!(Spread::of([6.0, 1.0, 2.0]).unwrap(), Spread { min: 1.0, median: 2.0, mean: 3.0, max: 6.0, count: 3 });
        assert_eq!(Spread::of([4.0, 1.0]).unwrap().median, 2.5);
        assert_eq!(Spread::of([]), None);
    }

    #[test]
    fn ratios_are_of_the_same_round() {
        let ratio = Spread::ratio(&[2.0, 40.0], &[1.0, 10.0]).unwrap();
        assert_eq!((ratio.min, ratio.max), (2.0, 4.0));
    }
}
