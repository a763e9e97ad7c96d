//! Lengths of rows, and how the dimensions spread.

use super::narrow;
use super::sample::{Picks, Sample};
use vicinal_types::Spread;

/// Maximum number of row pairs used to estimate the correlation between dimensions.
const PAIRS: usize = 16_384;

/// Statistics of individual rows and dimensions.
pub(super) struct Shape {
    pub(super) zeros: f32,
    pub(super) norms: Spread,
    pub(super) deviations: Spread,
    pub(super) correlation: f32,
    pub(super) effective_dims: f32,
}

pub(super) fn shape(sample: &Sample) -> Shape {
    let values = sample.values();
    let zeros = values.iter().filter(|value| **value == 0.0).count();
    let norm =
        |row: &[f32]| narrow(row.iter().map(|value| f64::from(*value).powi(2)).sum::<f64>().sqrt());
    let means = sample.means();
    let variances = variances(sample, &means);
    let (correlation, effective_dims) = dependence(sample, &means, &variances);
    Shape {
        zeros: zeros as f32 / values.len().max(1) as f32,
        norms: spread(sample.rows().map(norm)),
        deviations: spread(variances.iter().map(|variance| narrow(variance.sqrt()))),
        correlation,
        effective_dims,
    }
}

fn spread(numbers: impl Iterator<Item = f32>) -> Spread {
    let start = Spread { least: f32::INFINITY, mean: 0.0, greatest: f32::NEG_INFINITY };
    let (mut spread, mut sum, mut count) = (start, 0.0, 0.0);
    for number in numbers {
        spread.least = spread.least.min(number);
        spread.greatest = spread.greatest.max(number);
        sum += f64::from(number);
        count += 1.0;
    }
    if count == 0.0 {
        return Spread::default();
    }
    Spread { mean: narrow(sum / count), ..spread }
}

/// The variance of each dimension.
fn variances(sample: &Sample, means: &[f64]) -> Vec<f64> {
    let (count, mut variances) = (sample.len().max(1) as f64, vec![0.0; sample.dim()]);
    for row in sample.rows() {
        for ((variance, mean), value) in variances.iter_mut().zip(means).zip(row) {
            *variance += (f64::from(*value) - mean).powi(2) / count;
        }
    }
    variances
}

/// Correlation of dimensions, and how many independent ones there seem to be.
///
/// The mean squared product of two independent, centred rows equals the sum of all squared
/// covariances, diagonal included. So a few thousand products estimate that sum of dim² terms. With
/// rows divided by the deviations, it is the sum of squared correlations.
fn dependence(sample: &Sample, means: &[f64], variances: &[f64]) -> (f32, f32) {
    let live = variances.iter().filter(|variance| **variance > 0.0).count() as f64;
    let total: f64 = variances.iter().sum();
    if sample.len() < 2 || total <= 0.0 {
        return (0.0, 0.0);
    }
    let pairs = pairs(sample.len());
    let (mut covariance, mut correlation) = (0.0, 0.0);
    for (first, second) in &pairs {
        let (mut plain, mut scaled) = (0.0, 0.0);
        let values = sample.row(*first).iter().zip(sample.row(*second));
        for ((a, b), (mean, variance)) in values.zip(means.iter().zip(variances)) {
            let product = (f64::from(*a) - mean) * (f64::from(*b) - mean);
            plain += product;
            if *variance > 0.0 {
                scaled += product / variance;
            }
        }
        covariance += plain * plain / pairs.len() as f64;
        correlation += scaled * scaled / pairs.len() as f64;
    }
    let others = (live * (live - 1.0)).max(1.0);
    let squared = ((correlation - live) / others).clamp(0.0, 1.0);
    let effective = (total * total / covariance.max(f64::MIN_POSITIVE)).clamp(1.0, live);
    (narrow(squared.sqrt()), narrow(effective))
}

/// Pairs of distinct rows: all pairs if there are few, otherwise a sample.
fn pairs(rows: usize) -> Vec<(usize, usize)> {
    if rows * (rows - 1) / 2 <= PAIRS {
        return (1..rows)
            .flat_map(|second| (0..second).map(move |first| (first, second)))
            .collect();
    }
    let mut picks = Picks::new();
    let mut pair = |_| {
        let first = picks.below(rows);
        (first, (first + 1 + picks.below(rows - 1)) % rows)
    };
    (0..PAIRS).map(&mut pair).collect()
}
