//! Trying indexes on a sample of the rows.

use crate::codes::floats;
use crate::{Calibration, Index, IndexParams, Progress, Vectors, calibrate};
use vicinal_types::{Among, Cancel, RecallCurve, Result};

const CALIBRATION: [Calibration; 1] = [Calibration { k: 10, among: Among::All, queries: 128 }];

/// Builds each index over about `rows` rows and measures its recall curve, if it has one.
///
/// # Errors
/// If a build fails, or `cancel` says to stop.
pub fn sample_curves<const N: usize>(
    vectors: &Vectors,
    rows: u32,
    indexes: [IndexParams; N],
    pool: &rayon::ThreadPool,
    cancel: &Cancel,
) -> Result<[Option<RecallCurve>; N]> {
    let sample: Vec<_> = floats::sample(vectors, rows).map(|row| vectors.row(row)).collect();
    let sample = Vectors::new(vectors.vector_type(), sample.concat().into())?;
    let mut curves = [const { None }; N];
    for (curve, params) in curves.iter_mut().zip(indexes) {
        let index = Index::build(&params, &sample, pool, &Progress::default(), cancel)?;
        *curve = calibrate(&index, &sample, pool, &CALIBRATION, 0, cancel)?.pop();
    }
    Ok(curves)
}
