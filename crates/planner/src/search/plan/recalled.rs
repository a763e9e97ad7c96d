//! The ways through an index for a recall. Each costs what it does at its usual rung.

use super::{Candidate, Candidates, Prediction, SearchPlan, Segment, Way};
use crate::search::class::Route;
use crate::search::climb::{Climb, FIRST_OF_CODES};
use crate::search::cost::{Cost, MASKED_FACTOR};
use crate::search::effort::{CHECKED, Indexed, OUT_OF_REACH};
use crate::search::filters::listed_codes;
use crate::search::ladder::Ladder;
use crate::search::recall::Recall;
use crate::search::unit::EffortUnit;

const UNCHECKED: &str =
    "few searches for so many rows among so many were checked yet, so it may have no bound";
const TOO_FEW: &str = "the effort needed would take in a large part of the rows that pass";

/// A gathering needs a walk that meets some passing vertices. From here on, fewer than 2.2 % pass.
const GATHERED_HALVINGS_MAX: u8 = 5;

/// A gathering visits so many times the vertices of its unfiltered walk.
const GATHERED_TIMES: f64 = 1.5;

/// From so many audits on, a gathering is priced by its own usual rung.
const SETTLED_AUDITS: f32 = 512.0;

/// A search for a recall through one index.
pub(super) struct Wish<'a> {
    pub(super) asked: f32,
    pub(super) k: usize,
    pub(super) indexed: &'a Indexed<'a>,
    pub(super) segment: &'a Segment<'a>,
    /// The time of a scan of the passing rows.
    pub(super) scan_nanos: u64,
}

impl Wish<'_> {
    pub(super) fn push_ways(&self, candidates: &mut Candidates) {
        let indexed = self.indexed;
        let main = indexed.ladder(self.k, self.segment.passing.count);
        let wanted = main.group.wanted();
        let Some(effort) = indexed.effort_for(self.asked, wanted) else {
            return candidates.push(Candidate::refused(Way::Index, OUT_OF_REACH));
        };
        let is_coded = indexed.has_codes && main.group.halvings > 0;
        let are_few = is_coded && main.masked(effort).looks_at_codes();
        if !is_coded || main.group.route == Route::Own {
            let way = if are_few { Way::Codes } else { Way::Index };
            return candidates.push(self.way(way, main, main.rung_of(effort)));
        }
        let lists = main.masked(effort).probed(main.rows.isqrt());
        if let Some(lists) = lists.filter(|_| indexed.has_lists) {
            let ladder = main.by(Route::Lists);
            candidates.push(self.way(Way::Codes, ladder, ladder.rung_of(lists).saturating_sub(1)));
        } else if indexed.shared_bits.is_some() && main.group.halvings <= GATHERED_HALVINGS_MAX {
            candidates.push(self.gathering(main.by(Route::Gather), main.rung_of(effort)));
        } else if !are_few {
            candidates.push(self.way(Way::Index, main, main.rung_of(effort)));
        }
        candidates.push(self.way(Way::Codes, main.by(Route::Codes), FIRST_OF_CODES));
    }

    /// A gathering needs about the rung of an unfiltered walk. Its own first audits vouch only for much
    /// higher rungs, and a plan that went by them would turn to the codes for good.
    fn gathering(&self, ladder: Ladder, forecast: usize) -> Candidate {
        let Some(verdicts) = self.indexed.verdicts else {
            return self.way(Way::Index, ladder, forecast);
        };
        let unfiltered = verdicts.usual(ladder.group.unfiltered(), self.asked);
        let forecast = unfiltered.map_or(forecast, |(rung, _)| rung);
        if verdicts.audits(ladder.group) >= SETTLED_AUDITS {
            return self.way(Way::Index, ladder, forecast);
        }
        let predicted = self.predict(Way::Index, ladder, forecast, Recall::assumed(self.asked));
        Candidate { way: Way::Index, predicted, reason: predicted.map_or(TOO_FEW, |_| UNCHECKED) }
    }

    /// A way at the rung that is usual by the ledger, or else at the one that was forecast.
    fn way(&self, way: Way, ladder: Ladder, forecast: usize) -> Candidate {
        let usual = self.indexed.verdicts.and_then(|all| all.usual(ladder.group, self.asked));
        let usual = usual.and_then(|(rung, recall)| self.predict(way, ladder, rung, recall));
        // A plan to scan would end the audits, so some hard queries would slow all later ones for good.
        if usual.is_some_and(|usual| usual.cost.latency_nanos < self.scan_nanos) {
            return Candidate { way, predicted: usual, reason: CHECKED };
        }
        let predicted = self.predict(way, ladder, forecast, Recall::assumed(self.asked));
        let reason = if usual.is_some() { CHECKED } else { UNCHECKED };
        Candidate { way, predicted, reason: predicted.map_or(TOO_FEW, |_| reason) }
    }

    /// The visits of a walk without the filter: as audited, or as on the curve, or else its beam.
    fn unfiltered_visits(&self, ladder: Ladder, rung: usize) -> f64 {
        let beam = ladder.effort(rung);
        let audited =
            self.indexed.verdicts.and_then(|all| all.visits(ladder.group.unfiltered(), rung));
        audited.or_else(|| self.indexed.visits(beam)).unwrap_or(beam as f64)
    }

    fn predict(&self, way: Way, ladder: Ladder, rung: usize, recall: Recall) -> Option<Prediction> {
        let Self { asked, indexed, scan_nanos, .. } = *self;
        let row = self.segment.row;
        let effort = ladder.has(rung).then(|| ladder.effort(rung))?;
        let route = ladder.group.route;
        let compared = ladder.masked(effort).compared();
        let visits = indexed.verdicts.and_then(|all| all.visits(ladder.group, rung));
        let cost = match (route, visits) {
            (Route::Codes, _) => Cost::of_codes(ladder.passing, effort as u64, indexed, row),
            (Route::Lists, _) => {
                Cost::of_codes(listed_codes(effort, ladder.rows), compared, indexed, row)
            }
            (Route::Own, _) if way == Way::Codes => {
                Cost::of_codes(ladder.passing, compared, indexed, row)
            }
            (Route::Gather, _) => {
                let visits =
                    visits.unwrap_or_else(|| self.unfiltered_visits(ladder, rung) * GATHERED_TIMES);
                Cost::of_gathering(effort, visits, indexed, ladder.passing, row)
            }
            (Route::Walk | Route::Own, Some(visits)) => {
                let is_masked =
                    ladder.group.halvings > 0 && indexed.unit() == EffortUnit::Candidates;
                let visits = if is_masked { visits * MASKED_FACTOR } else { visits };
                Cost::of_visits(effort, visits, indexed, row)
            }
            (Route::Far | Route::Onward, _) => unreachable!("these are not planned here"),
            (Route::Walk | Route::Own, None) => {
                Cost::of_index(effort, indexed, ladder.passing, row)
            }
        };
        let times = usize::try_from(scan_nanos.div_ceil(cost.latency_nanos)).unwrap_or(usize::MAX);
        let effort_max =
            if route == Route::Own { effort.saturating_mul(times) } else { usize::MAX };
        let codes_nanos = || Cost::of_codes(ladder.passing, 0, indexed, row).latency_nanos;
        let climb = Climb {
            ladder,
            asked,
            first: if route.walks() { 0 } else { rung },
            effort_max,
            scan_nanos,
            codes_nanos: indexed.has_codes.then(codes_nanos),
            blind: None,
        };
        Some(Prediction { plan: SearchPlan::Index { effort }, cost, recall, climb: Some(climb) })
    }
}
