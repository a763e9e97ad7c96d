//! Adds up the rows of several stages.

use std::collections::HashMap;
use std::f64::consts::PI;

use vicinal_types::Metric;

use super::forest::{Action, Checked};
use super::format::Row;
use crate::request::trees::FuseMethod;

/// All rows of the inputs with their sums. The rows of an input come best first.
#[expect(clippy::cast_possible_truncation, reason = "a score is its sum, rounded to f32")]
pub(super) fn fuse<'a>(
    method: FuseMethod,
    inputs: impl Iterator<Item = (&'a Checked, &'a [Row])>,
) -> Vec<Row> {
    let inputs = Vec::from_iter(inputs);
    let count = inputs.iter().map(|(_, rows)| rows.len()).sum();
    let (mut places, mut sums) = (HashMap::with_capacity(count), Vec::with_capacity(count));
    for (stage, rows) in inputs {
        for (row, value) in rows.iter().zip(comparable(method, stage, rows)) {
            let at = *places.entry(&row.id).or_insert(sums.len());
            if at == sums.len() {
                sums.push((row, 0.0));
            }
            sums[at].1 += f64::from(stage.weight) * value;
        }
    }
    sums.into_iter().map(|(row, sum)| Row::new(row.id.clone(), sum as f32, row.place)).collect()
}

pub(super) fn comparable(method: FuseMethod, stage: &Checked, rows: &[Row]) -> Vec<f64> {
    // A null counts like a row that the stage lacks.
    let mut values = of_numbers(method, stage, &rows[..rows.partition_point(|row| !row.is_null())]);
    values.resize(rows.len(), 0.0);
    values
}

fn of_numbers(method: FuseMethod, stage: &Checked, rows: &[Row]) -> Vec<f64> {
    // A product can overflow, and infinities have no differences.
    let merits = rows.iter().map(|row| {
        f64::from(stage.merit(row.score()).clamp(f32::MIN, f32::MAX))
            + row.rest().clamp(-1e30, 1e30)
    });
    let (Some(most), Some(least)) = (merits.clone().next(), merits.clone().next_back()) else {
        return Vec::new();
    };
    match method {
        FuseMethod::Rrf(k) => {
            let mut values = Vec::with_capacity(rows.len());
            for tie in rows.chunk_by(Row::ties) {
                let rank = values.len() + 1;
                values.resize(values.len() + tie.len(), 1.0 / (f64::from(k) + rank as f64));
            }
            values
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
        | Action::Multi(..)
        | Action::Fuse(_)
        | Action::Formula(_)
        | Action::Rerank(_)
        | Action::Order(_)
        | Action::Diverse(_) => 0.5 + angle,
        Action::Text(..) => 2.0 * angle,
    }
}
