//! How good an answer is, and how sure a difference.

use std::collections::{HashMap, HashSet};

/// The nDCG, the recall and the reciprocal rank of the first `k` hits, as trec_eval has them.
pub(super) fn of_answer(hits: &[String], relevant: &HashMap<String, f64>, k: usize) -> [f64; 3] {
    let discounted = |grades: &[f64]| {
        (2_u32..).zip(grades).take(k).map(|(at, grade)| grade / f64::from(at).log2()).sum::<f64>()
    };
    // Tenants may repeat an id.
    let mut seen = HashSet::new();
    let found = Vec::from_iter(
        hits.iter().map(|id| relevant.get(id).copied().filter(|_| seen.insert(id)).unwrap_or(0.0)),
    );
    let mut best = Vec::from_iter(relevant.values().copied());
    best.sort_by(|a, b| b.total_cmp(a));
    let first = found.iter().position(|grade| *grade > 0.0);
    [
        discounted(&found) / discounted(&best) + 0.0,
        seen.iter().filter(|id| relevant.contains_key(**id)).count() as f64 / best.len() as f64,
        first.map_or(0.0, |at| 1.0 / (at + 1) as f64),
    ]
}

pub(super) fn mean(values: &[f64]) -> f64 {
    values.iter().sum::<f64>() / values.len() as f64
}

/// Half of the 95 % interval of a mean, by Student's t. None for fewer than three values.
pub(super) fn margin(values: &[f64]) -> Option<f64> {
    let (mean, freedom) =
        (mean(values), values.len().checked_sub(1).filter(|freedom| *freedom >= 2)? as f64);
    // The expansion of Cornish and Fisher is off by less than a hundredth.
    let quantile =
        [1.589, 2.556, 2.822, 2.372, 1.960].iter().fold(0.0, |sum, term| sum / freedom + term);
    let variance = values.iter().map(|value| (value - mean).powi(2)).sum::<f64>() / freedom;
    Some(quantile * (variance / values.len() as f64).sqrt())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn measures_have_the_values_of_their_definitions() {
        let relevant = HashMap::from(
            [("a", 2.0), ("b", 1.0), ("c", 1.0)].map(|(id, grade)| (id.to_owned(), grade)),
        );
        let [ndcg, recall, rank] = of_answer(&["x", "a", "a"].map(str::to_owned), &relevant, 3);
        assert!((ndcg - 0.403_03).abs() < 1e-5, "{ndcg}");
        assert_eq!([recall, rank], [1.0 / 3.0, 0.5]);
        // Student's quantile for 4 degrees of freedom is 2.776.
        let margin = margin(&[1.0, 2.0, 3.0, 4.0, 5.0]).expect("five values");
        assert!((margin - 2.776 * 0.5_f64.sqrt()).abs() < 2e-3, "{margin}");
    }
}
