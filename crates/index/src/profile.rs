//! Statistics of a segment's vectors, computed from a sample.
//!
//! All distances are Euclidean, over the stored values. Binary vectors count as zeros and ones, so
//! a squared distance is the number of differing bits. The results depend only on the rows.

mod codes;
mod neighbors;
mod sample;
mod spread;
#[cfg(test)]
mod tests;

use crate::Vectors;
use crate::graph::inlined::has_far_clusters;
use sample::Sample;
use vicinal_types::{Cancel, ElementType, Stopped, VectorProfile};

/// Rows looked at, at most.
const SAMPLE_ROWS: usize = 4_096;

/// Maximum number of values sampled, unless the minimum number of rows needs more.
const SAMPLE_VALUES: usize = 4 * 1024 * 1024;

/// Minimum number of rows sampled, if there are that many.
const SAMPLE_ROWS_MIN: usize = 512;

/// Profiles vectors by a sample of them: at most some tenths of a second.
///
/// # Errors
/// [`Stopped`] when `cancel` says so.
pub fn profile(vectors: &Vectors, cancel: &Cancel) -> Result<VectorProfile, Stopped> {
    let sample = Sample::of(vectors, sampled_rows(vectors));
    cancel.check()?;
    let shape = spread::shape(&sample);
    cancel.check()?;
    let neighborhood = neighbors::neighborhood(&sample, cancel)?;
    let is_coded = vectors.vector_type().element() != ElementType::Binary;
    let codes = if is_coded { codes::errors(&sample, vectors, cancel)? } else { None };
    let measured = VectorProfile {
        rows: vectors.len(),
        sampled: u32::try_from(sample.len()).unwrap_or(u32::MAX),
        duplicates: sample.duplicates,
        zeros: shape.zeros,
        norms: shape.norms,
        deviations: shape.deviations,
        correlation: shape.correlation,
        effective_dims: shape.effective_dims,
        neighborhood,
        codes,
        has_far_clusters: false,
    };
    Ok(inherit_profile(&measured, vectors))
}

/// The profile of vectors of which most have this known one. Only far clusters are looked for
/// again: that is cheap, and a few new rows can make one.
pub fn inherit_profile(known: &VectorProfile, vectors: &Vectors) -> VectorProfile {
    let is_coded = vectors.vector_type().element() != ElementType::Binary;
    let has_far_clusters = is_coded && known.neighborhood.is_some() && has_far_clusters(vectors);
    VectorProfile { has_far_clusters, ..*known }
}

fn sampled_rows(vectors: &Vectors) -> usize {
    let by_values = SAMPLE_VALUES / vectors.vector_type().dim();
    by_values.clamp(SAMPLE_ROWS_MIN, SAMPLE_ROWS).min(vectors.len() as usize)
}

/// Converts a binary64 result to a finite float, since JSON has no infinity. Huge values or
/// neighbours at distance zero can give non-finite results.
#[expect(clippy::cast_possible_truncation, reason = "figures have fewer digits than binary32")]
fn narrow(figure: f64) -> f32 {
    if figure.is_nan() { 0.0 } else { figure.clamp(f32::MIN.into(), f32::MAX.into()) as f32 }
}
