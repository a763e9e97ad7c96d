//! Measures how well one series of numbers predicts another.

/// Spearman's rank correlation, 1 for the same order; equal numbers share their ranks.
pub(super) fn rank_correlation(pairs: &[(f64, f64)]) -> f64 {
    let ranks = |of: fn(&(f64, f64)) -> f64| ranks(&pairs.iter().map(of).collect::<Vec<_>>());
    let (first, second) = (ranks(|pair| pair.0), ranks(|pair| pair.1));
    let mean = (pairs.len() as f64 - 1.0) / 2.0;
    let (mut both, mut of_first, mut of_second) = (0.0, 0.0, 0.0);
    for (first, second) in first.iter().zip(&second) {
        both += (first - mean) * (second - mean);
        of_first += (first - mean).powi(2);
        of_second += (second - mean).powi(2);
    }
    both / (of_first * of_second).sqrt().max(f64::MIN_POSITIVE)
}

fn ranks(numbers: &[f64]) -> Vec<f64> {
    let mut order: Vec<usize> = (0..numbers.len()).collect();
    order.sort_unstable_by(|a, b| numbers[*a].total_cmp(&numbers[*b]));
    let mut ranks = vec![0.0; numbers.len()];
    let mut first = 0;
    for equal in order.chunk_by(|a, b| numbers[*a] == numbers[*b]) {
        let rank = first as f64 + (equal.len() as f64 - 1.0) / 2.0;
        equal.iter().for_each(|at| ranks[*at] = rank);
        first += equal.len();
    }
    ranks
}

/// The quantile at `part`, which is 0 to 1.
pub(super) fn quantile(numbers: impl Iterator<Item = f64>, part: f64) -> f64 {
    let mut numbers: Vec<_> = numbers.collect();
    numbers.sort_unstable_by(f64::total_cmp);
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a place in it")]
    let at = (part * (numbers.len().max(1) - 1) as f64).round() as usize;
    numbers.get(at).copied().unwrap_or(f64::NAN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_order_counts() {
        let close = |pairs: &[(f64, f64)], expected: f64| {
            let found = rank_correlation(pairs);
            assert!((found - expected).abs() < 1e-9, "{found}");
        };
        close(&[(1.0, 10.0), (2.0, 1e6), (0.5, -3.0)], 1.0);
        close(&[(1.0, 3.0), (2.0, 2.0), (3.0, 1.0)], -1.0);
        close(&[(1.0, 1.0), (1.0, 2.0), (2.0, 1.0), (2.0, 2.0)], 0.0);
    }

    #[test]
    fn quantiles_are_numbers_that_are_there() {
        let of = |part| quantile([4.0, 1.0, 3.0, 2.0, 5.0].into_iter(), part);
        assert_eq!([0.0, 0.5, 0.9, 1.0].map(of), [1.0, 3.0, 5.0, 5.0]);
        assert!(quantile(std::iter::empty(), 0.5).is_nan());
    }
}
