//! How hard vectors are to search, measured on a sample where forecasts cannot be trusted.
//!
//! Forecasts were fitted on vectors with certain profiles. For others, four small indexes are built
//! over a sample of the rows. Forecast efforts are then corrected by how far they are off there.

use super::declaration::{compact, declared, needs_compact};
use super::facts::Hardness;
use super::prior::{INTRINSIC_DIMS, usual_effort};
use crate::SegmentFacts;
use std::ops::RangeInclusive;
use vicinal_types::{ElementType, IndexCodes, IndexKind, IndexParams, IndexSpec, RecallCurve};

/// Rows of the sample.
pub const SAMPLE_ROWS: u32 = 4_096;

/// Measuring a smaller segment would take longer than building its index.
const ROWS_MIN: u64 = 6 * SAMPLE_ROWS as u64;

/// How clustered the fitted sets are.
const CLUSTERING: RangeInclusive<f32> = 0.505..=0.70;

/// The recall at which efforts are compared. A sample is small, so a lower one tells little.
const RECALL: f32 = 0.98;

/// The factor for an index that never reaches the recall.
const NEVER: f32 = 1e6;

impl Hardness {
    /// The indexes to build over [`SAMPLE_ROWS`] rows before AUTO chooses, if any.
    pub fn to_measure(segment: &SegmentFacts<'_>, spec: &IndexSpec) -> Option<[IndexParams; 4]> {
        let near = segment.profile?.neighborhood?;
        let is_usual =
            INTRINSIC_DIMS.contains(&near.intrinsic_dim) && CLUSTERING.contains(&near.clustering);
        let has_choice = spec.kind == IndexKind::Auto
            && segment.rows >= ROWS_MIN.max(spec.flat_below_rows)
            && segment.vector.element() != ElementType::Binary;
        (has_choice && !is_usual).then(|| families(segment))
    }

    /// Computes the hardness from the curves of the sample indexes, in the same order. If a curve
    /// is missing, the forecast is not corrected.
    pub fn of(segment: &SegmentFacts<'_>, curves: &[Option<RecallCurve>; 4]) -> Self {
        let (sample, families) =
            (SegmentFacts { rows: SAMPLE_ROWS.into(), ..*segment }, families(segment));
        let [inlined, layered, coded, lists] = std::array::from_fn(|family| {
            let Some(curve) = &curves[family] else { return 1.0 };
            let Some(at) = curve.points.iter().position(|point| point.1 >= RECALL) else {
                return NEVER;
            };
            let (effort, recall) = curve.points[at];
            let missed = f64::from(1.0 - recall).max(1e-3);
            #[expect(clippy::cast_possible_truncation, reason = "a rough factor")]
            let times =
                (f64::from(effort) / usual_effort(&families[family], missed, &sample)) as f32;
            // Where the smallest effort was enough, a smaller one might have been.
            times.min(if at == 0 { 1.0 } else { NEVER })
        });
        Self { inlined, layered, coded, lists }
    }
}

fn families(segment: &SegmentFacts<'_>) -> [IndexParams; 4] {
    use {
        IndexCodes as Codes,
        IndexKind::{Hnsw, IvfFlat},
    };
    [(Hnsw, Codes::Auto), (Hnsw, Codes::None), (Hnsw, Codes::Sq8), (IvfFlat, Codes::Auto)].map(
        |(kind, codes)| {
            let spec = IndexSpec { kind, codes, ..IndexSpec::default() };
            if (kind, codes) == (Hnsw, Codes::Auto) && needs_compact(segment) {
                return compact(&spec);
            }
            declared(SAMPLE_ROWS.into(), segment.vector, &spec).0
        },
    )
}
