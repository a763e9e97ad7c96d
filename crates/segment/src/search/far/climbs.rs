//! Searching far segments for a recall. They are searched together, so they also climb together, by the
//! ledger of the largest.

use super::{FarSearch, Found, Target};
use crate::auditor::{Asked, FarAuditor, Member, Served, Setting, standing_by};
use crate::search::climbs::VOUCHED;
use crate::view::SegmentView;
use std::cmp::Reverse;
use std::sync::Arc;
use vicinal_index::{Gauge, Scratch};
use vicinal_planner::{Climb, Climber, Need, Recall, Rivalry, Step};
use vicinal_types::Result;

/// How a climb has ended, for EXPLAIN.
const BLIND: &str = "no bound: too few searches like this one were checked yet; it took at least four times the effort that stored rows need";
const HOPELESS: &str = "no bound: checked searches like this one have missed too much even at the highest effort; an exact search reads all rows";

/// The largest of the segments that climb.
pub(super) struct Lead<'a> {
    keeper: &'a FarAuditor,
    gauge: &'a Gauge,
    /// The climb of them all.
    climb: Climb,
    members: Vec<Member>,
    /// The bytes of one piece of its vectors, and of all members' vectors.
    piece_bytes: u64,
    pass_bytes: u64,
}

impl<'a> FarSearch<'a> {
    /// None if no segment climbs.
    pub(super) fn lead(&self, targets: &[Target<'a>]) -> Option<Lead<'a>> {
        let mut climbing = Vec::from_iter(targets.iter().filter(|target| target.climb.is_some()));
        climbing.sort_by_key(|target| Reverse(target.of.order.len()));
        let (largest, others) = climbing.split_first()?;
        let view = self.view;
        let file = |at: usize| match &view.segments[at] {
            SegmentView::Sealed(sealed) => &*sealed.file,
            SegmentView::Memory(_) => unreachable!("a far segment is sealed"),
        };
        let keeper = file(largest.at).far_auditor(self.question.column).expect("it has lists");
        let members = climbing.iter().map(|target| Member {
            far: Arc::downgrade(file(target.at).rows.far.as_ref().expect("a target is far")),
            allowed: self.parts[target.at].passing.rows.clone(),
            passing: target.passing,
        });
        let others = others.iter().filter_map(|target| target.climb);
        Some(Lead {
            keeper,
            gauge: largest.of.lists.as_ref()?.gauge(),
            climb: largest.climb?.joined(others, &keeper.auditor.verdicts()),
            members: members.collect(),
            piece_bytes: u64::from(largest.of.piece_rows) * largest.of.kind.row_bytes() as u64,
            pass_bytes: climbing.iter().map(|target| target.of.bytes()).sum(),
        })
    }

    /// [`round`](Self::round) at the usual rung, and again at a higher one for the queries that need it.
    pub(super) fn climb(
        &self,
        lead: &Lead<'_>,
        targets: &[Target<'a>],
        queries: &[&[u8]],
        k: usize,
        distances: &mut u64,
    ) -> Result<Vec<Found>> {
        let ladder = lead.climb.ladder;
        let auditor = &lead.keeper.auditor;
        let verdicts = auditor.verdicts();
        let mut scratch = Scratch::default();
        let mut climbers = Vec::from_iter(queries.iter().map(|query| {
            let sorter = ladder.sorter(lead.gauge.bearing(query, &mut scratch), Rivalry::NONE);
            auditor.climber(lead.climb, &verdicts, sorter, self.question.cohort)
        }));
        let mut targets = targets.to_vec();
        let mut found = vec![Found::default(); queries.len()];
        let mut open = Vec::from_iter(0..queries.len());
        // All take the highest rung that any needs, so that they share their trips.
        while let Some(rung) = open.iter().map(|at| climbers[*at].rung).max() {
            for (lists, effort) in targets.iter_mut().filter_map(|target| target.lists.as_mut()) {
                *effort = ladder.far_effort(rung, lists.list_count());
            }
            let asked = Vec::from_iter(open.iter().map(|at| queries[*at]));
            let round = self.round(&targets, &asked, (k, ladder.group.wanted()), distances)?;
            targets.retain(|target| target.lists.is_some());
            for (at, mut rows) in std::mem::take(&mut open).into_iter().zip(round) {
                let climber = &mut climbers[at];
                climber.rung = rung;
                rows.estimated.sort_unstable_by(|a, b| a.key.total_cmp(&b.key));
                let key = |rank: usize| rows.estimated.get(rank).map(|row| row.key);
                match climber.judge(&standing_by(&ladder, key)) {
                    Step::Higher => open.push(at),
                    Step::End(recall) => {
                        lead.keeper
                            .earn(rows.estimated.len() as u64 * lead.piece_bytes, lead.pass_bytes);
                        self.end(lead, queries[at], climber, recall);
                    }
                    Step::GiveUp => unreachable!("a far search ends without a bound instead"),
                }
                found[at].scanned.append(&mut rows.scanned);
                found[at].estimated = rows.estimated;
            }
        }
        Ok(found)
    }

    /// Notes the recall for the report, and leaves the search for an audit.
    fn end(&self, lead: &Lead<'_>, query: &[u8], climber: &Climber<'_>, recall: Recall) {
        let ladder = lead.climb.ladder;
        let cohort = self.question.cohort;
        let served = Served::new(&lead.climb, climber, Step::End(recall));
        let ending = match served {
            Some(_) => VOUCHED,
            None if climber.need == Need::Blind => BLIND,
            None => HOPELESS,
        };
        self.question.shortfall.climbed_far(ladder.passing, recall, ending);
        lead.keeper.auditor.offer(&self.question.offer(query, &ladder, climber.need), || {
            let setting = Setting { ladder, allowed: None, rows: 0 };
            Asked { members: lead.members.clone(), served, ..Asked::new(query, setting, cohort) }
        });
    }
}
