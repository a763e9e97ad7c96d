//! Predicts the effort needed for a recall before the index is built.
//!
//! Fitted to the board of vectors by `benches/indexes/vectors/fit.py`; docs/internals/vectors.md has the errors. The
//! powers of the row count are from runs on 10,000 and 50,000 rows of six sets. So are the efforts
//! of 4-bit, 1-bit and product codes, relative to their nearest kin on the board.

use crate::{EffortUnit, SegmentFacts};
use std::ops::RangeInclusive;
use vicinal_types::{FaissParams, HnswCodes, IndexParams, IvfCodes};

/// A search for a recall leaves room for so many times the misses that it has on average.
const MARGIN: f32 = 1.5;

/// Rows, dimensions and intrinsic dimensions at which the efforts below hold.
const ROWS: f64 = 50_000.0;
const DIM: f64 = 384.0;
const INTRINSIC_DIM: f32 = 20.0;

/// The minimum dimension and the range of intrinsic dimensions of the fitted sets.
const DIM_MIN: usize = 50;
pub(crate) const INTRINSIC_DIMS: RangeInclusive<f32> = 8.0..=70.0;

/// Neighbours that the runs asked for.
const K: f64 = 10.0;

/// Candidates beyond which no recall is measured when an index is built.
const CANDIDATES_MAX: f64 = 512.0;

/// The candidates for each neighbour that a truncated index is assumed to need at least. It depends
/// on the model, and only the curve of the built index tells.
const TRUNCATED_PER_NEIGHBOR: f64 = 4.0;

/// The effort for a recall of 1 − 1/e, and the exponents with which it grows. For lists, the effort
/// is a fraction of all lists.
struct Prior {
    effort: f64,
    /// The exponent of the logarithm of the allowed miss rate.
    missed: f64,
    /// The exponent of the row count.
    rows: f64,
    /// The exponent of the intrinsic dimension.
    intrinsic: f64,
    /// The exponent of the dimension. Codes with more bits are more precise.
    dim: f64,
}

impl Prior {
    const fn new(effort: f64, missed: f64, rows: f64, intrinsic: f64, dim: f64) -> Self {
        Self { effort, missed, rows, intrinsic, dim }
    }

    fn of(params: &IndexParams) -> Self {
        const INLINED: Prior = Prior::new(1.91, 2.14, 0.27, 1.57, -0.25);
        const PLAIN: Prior = Prior::new(2.33, 2.60, 0.20, 2.04, -0.27);
        const PRODUCT: Prior = Prior::new(0.0060, 2.34, -0.43, 1.71, -0.34);
        const OTHERS: Prior = Prior::new(0.0047, 2.33, -0.46, 1.71, -0.37);
        match params {
            IndexParams::Truncated(of) => Self::of(&of.inner()),
            IndexParams::Graph(_) => INLINED,
            IndexParams::Hnsw(params) | IndexParams::Paged(params) => match params.codes {
                HnswCodes::None => PLAIN,
                HnswCodes::Sq8 => Self::new(5.57, 2.21, 0.17, 1.11, -0.03),
                HnswCodes::Sq4 => Self::new(6.0, 2.34, 0.26, 1.11, -0.21),
                HnswCodes::Rabitq1 => Self::new(13.0, 1.99, 0.24, 1.11, -0.58),
            },
            IndexParams::Ivf(params) => match params.codes {
                IvfCodes::Pq { .. } | IvfCodes::Scann { .. } => PRODUCT,
                IvfCodes::None | IvfCodes::Sq8 | IvfCodes::Rabitq { .. } => OTHERS,
            },
            IndexParams::Faiss(FaissParams::IvfPq(_)) => PRODUCT,
            // This is never asked for exact indexes.
            IndexParams::HnswRs(_)
            | IndexParams::Faiss(_)
            | IndexParams::Flat
            | IndexParams::FlatCodes(_) => PLAIN,
        }
    }

    /// The factor of the effort that does not depend on the recall.
    fn scale(&self, segment: &SegmentFacts<'_>) -> f64 {
        let near = segment.profile.and_then(|profile| profile.neighborhood);
        let intrinsic = near.map_or(INTRINSIC_DIM, |near| near.intrinsic_dim);
        let intrinsic = intrinsic.clamp(*INTRINSIC_DIMS.start(), *INTRINSIC_DIMS.end());
        self.effort
            * (segment.rows.max(1) as f64 / ROWS).powf(self.rows)
            * f64::from(intrinsic / INTRINSIC_DIM).powf(self.intrinsic)
            * (segment.vector.dim().max(DIM_MIN) as f64 / DIM).powf(self.dim)
    }
}

/// The effort with which a search for ten neighbours usually misses this part of them.
pub(crate) fn usual_effort(params: &IndexParams, missed: f64, segment: &SegmentFacts<'_>) -> f64 {
    let unit = if let EffortUnit::Lists(lists) = EffortUnit::of(params) { lists } else { 1 };
    let prior = Prior::of(params);
    f64::from(unit) * prior.scale(segment) * (-missed.ln()).powf(prior.missed)
}

/// The effort that reaches a recall for `k` neighbours, and that recall. If the index cannot reach
/// it, returns the maximum effort and its recall. Exact indexes need no effort.
pub(crate) fn effort_for(
    params: &IndexParams,
    recall: f32,
    k: usize,
    segment: &SegmentFacts<'_>,
) -> (usize, f32) {
    // More neighbours need more effort, scaled as for a measured index. A graph keeps at least `k`
    // candidates.
    let more = (k as f64 / K).max(1.0);
    let (scale, least, most) = match EffortUnit::of(params) {
        EffortUnit::Nothing => return (0, 1.0),
        EffortUnit::Candidates => {
            let each = if params.dimensions() > 0 { TRUNCATED_PER_NEIGHBOR } else { 1.0 };
            (more, k.max(1) as f64 * each, CANDIDATES_MAX * more)
        }
        EffortUnit::Lists(lists) => {
            let lists = f64::from(lists);
            (lists * more.sqrt(), 1.0, (lists / 2.0 - 1.0).max(1.0))
        }
    };
    let prior = Prior::of(params);
    let harder = segment.hardness.map_or(1.0, |hardness| hardness.times(params));
    let scale = scale * harder * prior.scale(segment);
    // Curves are measured with rows, and real queries miss more.
    let missed = (1.0 - f64::from(recall)) / f64::from(MARGIN);
    let effort = scale * (-missed.ln()).powf(prior.missed);
    if effort <= most {
        return (rounded_up(effort.max(least)), recall);
    }
    let missed = (-(most / scale).powf(1.0 / prior.missed)).exp();
    #[expect(clippy::cast_possible_truncation, reason = "a recall is between 0 and 1")]
    let reached = (1.0 - missed * f64::from(MARGIN)).max(0.0) as f32;
    // Rounding must not make the recall appear to reach the target.
    (rounded_up(most), reached.min(recall.next_down()))
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "an effort is small and not negative"
)]
fn rounded_up(effort: f64) -> usize {
    effort.ceil() as usize
}
