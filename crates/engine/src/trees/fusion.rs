//! Adds up the rows of several stages.

use std::f64::consts::PI;

use vicinal_types::Metric;

use super::forest::{Action, Checked};
use super::format::Row;
use crate::request::trees::FuseMethod;

/// All rows of the inputs with their sums, by id. The rows of an input come best first.
#[expect(clippy::cast_possible_truncation, reason = "a score is its sum, rounded to f32")]
pub(super) fn fuse<'a>(
    method: FuseMethod,
    inputs: impl Iterator<Item = (&'a Checked, &'a [Row])>,
) -> Vec<Row> {
    let mut all = Vec::new();
    for (stage, rows) in inputs {
        let values = comparable(method, stage, rows).into_iter();
        all.extend(rows.iter().zip(values.map(|value| f64::from(stage.weight) * value)));
    }
    // It is stable, so a row's values are added in the order of the inputs.
    all.sort_by(|(a, _), (b, _)| a.id.cmp(&b.id));
    let sum = |same: &[(&Row, f64)]| {
        let sum = same.iter().fold(0.0, |sum, (_, value)| sum + value);
        Row::new(same[0].0.id.clone(), sum as f32, same[0].0.place)
    };
    all.chunk_by(|(a, _), (b, _)| a.id == b.id).map(sum).collect()
}

fn comparable(method: FuseMethod, stage: &Checked, rows: &[Row]) -> Vec<f64> {
    // A product can overflow, and infinities have no differences.
    let merits =
        rows.iter().map(|row| f64::from(stage.merit(row.score()).clamp(f32::MIN, f32::MAX)));
    let (Some(most), Some(least)) = (merits.clone().next(), merits.clone().next_back()) else {
        return Vec::new();
    };
    match method {
        FuseMethod::Rrf(k) => {
            (1..=rows.len()).map(|rank| 1.0 / (f64::from(k) + rank as f64)).collect()
        }
        FuseMethod::MinMax if most == least => vec![1.0; rows.len()],
        FuseMethod::MinMax => merits.map(|merit| (merit - least) / (most - least)).collect(),
        FuseMethod::Dbsf if most == least => vec![0.5; rows.len()],
        FuseMethod::Dbsf => {
            let count = rows.len() as f64;
            let mean = merits.clone().sum::<f64>() / count;
            let squares: f64 = merits.clone().map(|merit| (merit - mean) * (merit - mean)).sum();
            let deviation = (squares / (count - 1.0)).sqrt();
            merits.map(|merit| 0.5 + (merit - mean) / (6.0 * deviation)).collect()
        }
        FuseMethod::Arctan => merits.map(|merit| squashed(&stage.action, merit)).collect(),
    }
}

/// Maps all scores that a stage can give to 0..1.
fn squashed(action: &Action, merit: f64) -> f64 {
    let angle = libm::atan(merit) / PI;
    match action {
        Action::Dense { metric: Metric::Cosine, .. } => (1.0 + merit) / 2.0,
        Action::Dense { metric: Metric::L2 | Metric::Hamming | Metric::Jaccard, .. } => {
            1.0 + 2.0 * angle
        }
        Action::Dense { metric: Metric::InnerProduct, .. }
        | Action::Sparse(..)
        | Action::Fuse(_) => 0.5 + angle,
        Action::Text(..) => 2.0 * angle,
    }
}
