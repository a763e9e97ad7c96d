//! What an index's curve says about the efforts of a search.

use super::calibration::Calibration;
use super::class::Route;
use super::ladder::Ladder;
use super::recall::Recall;
use super::unit::{EffortUnit, USUAL_K};
use super::verdicts::Verdicts;
use vicinal_types::IndexParams;

/// Why a search with a named effort has no bound.
pub(crate) const NAMED: &str =
    "the request names the effort; only searches for a recall are checked, so it has no bound";

/// Why the plan of a search for a recall has only usual figures.
pub(crate) const CHECKED: &str = "ends where checked searches like this one have found enough; only a run shows where that is, and whether there were any";

/// Why an index is not used for a recall.
pub(crate) const OUT_OF_REACH: &str = "no measured effort promises the recall asked for";

/// The facts about an indexed segment that matter for searching it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Indexed<'a> {
    /// Rows that can be found.
    pub rows: u64,
    /// Rows that the index has beside these.
    pub deleted: u64,
    /// The index's kind and parameters.
    pub params: IndexParams,
    /// Whether the index has codes of all rows, which it can scan when few pass.
    pub has_codes: bool,
    /// Whether it also has lists, with which it scans only the codes of near rows.
    pub has_lists: bool,
    /// For a compact graph, the bits of each dimension in these codes. Others have one bit.
    pub shared_bits: Option<u8>,
    /// The curve for few neighbours over all rows, if measured.
    pub calibration: Option<Calibration<'a>>,
    /// What its audits have shown.
    pub verdicts: Option<&'a Verdicts>,
}

impl Indexed<'_> {
    /// A built index of which nothing was measured.
    pub fn new(params: IndexParams, rows: u64) -> Self {
        let has_codes = params.has_records();
        Self {
            rows,
            deleted: 0,
            params,
            has_codes,
            has_lists: false,
            shared_bits: None,
            calibration: None,
            verdicts: None,
        }
    }

    /// The unit of effort for this index.
    pub fn unit(&self) -> EffortUnit {
        EffortUnit::of(&self.params)
    }

    /// The ladder of a search for `k` of `passing` rows, on the index's main route.
    pub fn ladder(&self, k: usize, passing: u64) -> Ladder {
        let route =
            if matches!(self.params, IndexParams::Graph(_)) { Route::Walk } else { Route::Own };
        Ladder::new(route, self.unit(), k, self.rows + self.deleted, passing)
    }

    /// Asks the measured curve, or else a cautious one that is assumed.
    fn with_curve<T>(&self, ask: impl FnOnce(&Calibration<'_>) -> T) -> T {
        match self.calibration.filter(|curve| !curve.points.is_empty() && curve.k > 0) {
            Some(curve) => ask(&curve),
            None => {
                let points = &self.unit().usual_points();
                ask(&Calibration { k: USUAL_K, samples: 0, points, visits: &[] })
            }
        }
    }

    /// The recall that stored rows have at a named effort.
    pub(crate) fn recall_at(&self, effort: usize, k: usize) -> Recall {
        Recall::assumed(
            self.with_curve(|curve| curve.recall_at(self.unit().unscaled(effort, k, curve.k))),
        )
    }

    /// The named effort that should give a recall to queries like the rows.
    pub(crate) fn effort_for(&self, target: f32, k: usize) -> Option<usize> {
        self.with_curve(|curve| curve.effort_for(target, k, self.unit()))
    }

    /// The visits of a search among all rows with a named effort, if they were counted.
    pub(crate) fn visits(&self, effort: usize) -> Option<f64> {
        let visits = self.calibration?.visits_at(effort, self.unit())?;
        // Every kept candidate was visited.
        Some(if self.unit() == EffortUnit::Candidates { visits.max(effort as f64) } else { visits })
    }
}
