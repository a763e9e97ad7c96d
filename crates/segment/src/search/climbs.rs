//! Searching an index for a recall: from rung to rung, until its ledger lets the search end.

use super::{Question, SegmentPlan};
use crate::auditor::{
    Asked, Auditor, Find, Offer, Served, Setting, run_once, standing_of, walk_of,
};
use crate::scratches::Buffers;
use crate::sealed::SealedView;
use std::cell::{Cell, RefCell};
use std::sync::Arc;
use vicinal_index::{Attempt, Gauge, Neighbor, Scratch, SearchError, Vicinity, Work};
use vicinal_planner::{Climb, Climber, Grounds, Ladder, Need, Recall, Rivalry, Step};
use vicinal_types::Bitmap;

/// How a climb has ended, for EXPLAIN.
pub(super) const VOUCHED: &str = "it ended where checked searches like this one have found enough";
const BLIND: &str = "no bound: too few searches like this one were checked yet; it went further than unfiltered searches need, or until much more effort found nothing new";
const SCANNED_BLIND: &str =
    "too few searches like this one were checked yet, so it scanned the rows that pass";
const SCANNED: &str = "no effort below that of a scan is enough for searches like this one, so it scanned the rows that pass";

/// One query in one index.
pub(super) struct Climbing<'a> {
    pub(super) query: &'a [u8],
    pub(super) auditor: &'a Auditor,
    pub(super) gauge: &'a Gauge,
    /// The rows of the index, and those that may be found.
    pub(super) rows: u32,
    pub(super) allowed: Option<&'a Arc<Bitmap>>,
    /// Where an onward walk begins.
    pub(super) vicinity: Option<&'a Vicinity>,
}

impl Climbing<'_> {
    /// Leaves the search for an audit.
    fn offer(
        &self,
        climb: &Climb,
        climber: &Climber<'_>,
        step: Step,
        rivalry: Rivalry,
        found: &[Neighbor],
        question: &Question,
    ) {
        let ladder = climb.ladder;
        let mut offer = question.offer(self.query, &ladder, climber.need);
        if self.vicinity.is_none() {
            offer.note_answer(self.rows, found);
        }
        self.auditor.offer(&offer, || {
            let setting = Setting { ladder, allowed: self.allowed.cloned(), rows: self.rows };
            let served = Served::new(climb, climber, step);
            let vicinity = self.vicinity.map(|vicinity| Box::new(vicinity.kept()));
            Asked { rivalry, served, vicinity, ..Asked::new(self.query, setting, question.cohort) }
        });
    }
}

impl Question {
    /// One of its queries, as an auditor sees it.
    pub(super) fn offer<'a>(&self, query: &'a [u8], ladder: &'a Ladder, need: Need) -> Offer<'a> {
        let variant = self.filter.as_ref().map_or(0, |filter| filter.fingerprint());
        Offer { query, variant, ladder, cohort: self.cohort, need }
    }

    /// Climbs, and notes the recall for the report. Without rows, the segment must be scanned.
    pub(super) fn climb(
        &self,
        first: Climb,
        climbing: &Climbing<'_>,
        find: Find<'_>,
        buffers: &mut Buffers,
    ) -> Result<Attempt, SearchError> {
        let passing = first.ladder.passing;
        let rivalry = buffers.rivalry(self.k, passing);
        let verdicts = climbing.auditor.verdicts();
        let bearing = climbing.gauge.bearing(climbing.query, &mut buffers.scratch);
        let mut work = Work::default();
        let mut next = Some(first);
        while let Some(climb) = next {
            let sorter = climb.ladder.sorter(bearing, rivalry);
            let mut climber = climbing.auditor.climber(climb, &verdicts, sorter, self.cohort);
            let (attempt, step) = climb_route(&climb, &mut climber, find, &mut buffers.scratch)?;
            work += attempt.work;
            if work.is_cut {
                return Ok(Attempt { work, ..attempt });
            }
            if let Some(found) = &attempt.neighbors {
                climbing.offer(&climb, &climber, step, rivalry, found, self);
            }
            match (step, attempt.neighbors) {
                (Step::End(recall), Some(rows)) => {
                    buffers.ending =
                        Some(if recall.grounds == Grounds::Assumed { BLIND } else { VOUCHED });
                    buffers.ending_recall = Some(recall);
                    self.shortfall.climbed(passing, recall);
                    return Ok(Attempt { neighbors: Some(rows), work });
                }
                (_, rows) => rows.into_iter().for_each(|rows| buffers.scratch.give_back(rows)),
            }
            buffers.ending =
                Some(if climber.need == Need::Blind { SCANNED_BLIND } else { SCANNED });
            next = climb.instead(&verdicts);
        }
        Ok(Attempt { neighbors: None, work })
    }

    /// Whether a search may end with the rows that a device has found in the planned lists. If so, its
    /// recall is noted.
    pub fn ends_with(
        &self,
        sealed: &SealedView,
        part: &SegmentPlan,
        query: &[u8],
        found: &[Neighbor],
        scratch: &mut Scratch,
    ) -> bool {
        let Some(climb) = part.climb else { return true };
        let rows = sealed.file.rows.vectors(self.column);
        let Some((built, rows)) = sealed.index(self.column).zip(rows) else { return false };
        let auditor = &built.auditor;
        let gauge = auditor.gauge(&rows.vectors);
        let verdicts = auditor.verdicts();
        let sorter = climb.ladder.sorter(gauge.bearing(query, scratch), Rivalry::NONE);
        let mut climber = auditor.climber(climb, &verdicts, sorter, self.cohort);
        let step = climber.judge(&standing_of(found, &climb.ladder));
        let Step::End(recall) = step else { return false };
        let allowed = part.passing.rows.as_ref();
        let climbing =
            Climbing { query, auditor, gauge, rows: rows.vectors.len(), allowed, vicinity: None };
        climbing.offer(&climb, &climber, step, Rivalry::NONE, found, self);
        self.shortfall.climbed(part.passing.count, recall);
        true
    }

    /// Notes that a query has scanned a segment, with this recall, where the plan was to climb.
    pub fn note_scan(&self, part: &SegmentPlan, recall: Recall) {
        if part.climb.is_some() {
            self.shortfall.climbed(part.passing.count, recall);
        }
    }
}

/// Climbs one route. A walk goes on from rung to rung, and other searches begin again.
fn climb_route(
    climb: &Climb,
    climber: &mut Climber<'_>,
    find: Find<'_>,
    scratch: &mut Scratch,
) -> Result<(Attempt, Step), SearchError> {
    if climb.ladder.group.route.walks() {
        let beam = climber.effort();
        let climber = RefCell::new(climber);
        let step = Cell::new(Step::GiveUp);
        let judge = |standing| {
            let mut climber = climber.borrow_mut();
            step.set(climber.judge(&standing));
            matches!(step.get(), Step::Higher).then(|| climber.effort())
        };
        return Ok((find(beam, walk_of(&climb.ladder, &judge), scratch)?, step.get()));
    }
    let mut work = Work::default();
    let mut before = None;
    loop {
        let (attempt, standing) = run_once(&climb.ladder, climber.rung, find, scratch)?;
        work += attempt.work;
        if work.is_cut {
            return Ok((Attempt { neighbors: before.or(attempt.neighbors), work }, Step::GiveUp));
        }
        before.into_iter().for_each(|rows| scratch.give_back(rows));
        match standing.map_or(Step::GiveUp, |standing| climber.judge(&standing)) {
            Step::Higher => before = attempt.neighbors,
            step @ (Step::End(_) | Step::GiveUp) => return Ok((Attempt { work, ..attempt }, step)),
        }
    }
}
