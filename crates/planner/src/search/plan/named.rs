//! The way through an index for an effort that the request names. A [`MaskedSearch`] names it, as for the index.

use super::{Candidate, Prediction, SearchPlan, Segment, Way};
use crate::search::cost::Cost;
use crate::search::effort::{Indexed, NAMED};
use crate::search::filters::listed_codes;
use crate::search::unit::EffortUnit;
use vicinal_types::MaskedSearch;
use vicinal_types::limits::EFFORT_MAX;

pub(super) fn way(
    effort: usize,
    k: usize,
    indexed: &Indexed<'_>,
    segment: &Segment<'_>,
) -> Candidate {
    let Indexed { rows, has_lists, .. } = *indexed;
    let passing = segment.passing.count;
    let effort = indexed.unit().bounded(effort, k);
    if effort > EFFORT_MAX {
        return Candidate::refused(Way::Index, "the effort needed is above the limit");
    }
    if matches!(indexed.unit(), EffortUnit::Lists(lists) if effort * 2 >= lists as usize) {
        return Candidate::refused(Way::Index, "half of the lists would have to be probed");
    }
    let by = |way, cost| {
        let recall = indexed.recall_at(effort, k);
        let predicted =
            Prediction { plan: SearchPlan::Index { effort }, cost, recall, climb: None };
        Candidate { way, predicted: Some(predicted), reason: NAMED }
    };
    if passing < rows && indexed.has_codes {
        let masked = MaskedSearch::new(effort, k, rows, passing);
        if masked.compares_all() {
            let reason = "so few rows pass that the index compares with them, too";
            return Candidate::refused(Way::Codes, reason);
        }
        if let Some(lists) = masked.probed(rows.isqrt()).filter(|_| has_lists) {
            let codes = listed_codes(lists, rows);
            return by(Way::Codes, Cost::of_codes(codes, masked.compared(), indexed, segment.row));
        }
        if masked.looks_at_codes() {
            let compared = masked.compared_after_scan(has_lists);
            return by(Way::Codes, Cost::of_codes(passing, compared, indexed, segment.row));
        }
    }
    let mut cost = Cost::of_index(effort, indexed, passing, segment.row);
    if passing < rows && !indexed.has_codes && indexed.unit() == EffortUnit::Candidates {
        // These graphs fall back to comparing the passing rows when a walk would not pay. In that
        // case the plan can scan directly.
        let compared = Cost::of_survivors(segment.passing, rows, segment.row);
        cost = cost.cheaper(Cost { latency_nanos: compared.latency_nanos + 1, ..compared });
    }
    by(Way::Index, cost)
}
