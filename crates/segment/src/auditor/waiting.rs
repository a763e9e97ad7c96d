//! The searches of one index that wait for their audit.

use super::cohort::{COHORTS, Cohort};
use crate::pack::FarColumns;
use std::collections::HashSet;
use std::sync::{Arc, Weak};
use vicinal_index::Vicinity;
use vicinal_planner::{Climb, Climber, Ladder, Need, Rivalry, Step};
use vicinal_types::Bitmap;

/// The first so many searches of a cohort are all taken. Afterwards so many wait whatever their need.
const FAIR_AT_FIRST: usize = 256;
const FAIR_MAX: usize = 16;

/// The searches that wait at most, and their bytes. One search of each cohort may always wait.
const WAITING_MAX: usize = 1_024;
const BYTES_MAX: usize = 4 << 20;

/// The searches that are remembered, because one that comes again tells nothing new.
const SEEN_MAX: usize = 7_000;

/// The queries that share one pass over the rows. So many of them are fair, however many others are needed.
const TOGETHER: usize = 32;
const FAIR_TOGETHER: usize = 8;

/// A pass for one query takes nearly as long as for so many. So fewer do not hurry it, and wait for more.
const HURRYING_MIN: usize = 16;

/// What a search has asked of an index.
#[derive(Clone, Debug)]
pub(crate) struct Setting {
    pub(crate) ladder: Ladder,
    /// The rows that it could find, if not all.
    pub(crate) allowed: Option<Arc<Bitmap>>,
    /// The rows that the index had.
    pub(crate) rows: u32,
}

/// Where an answer with a bound has ended.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Served {
    pub(crate) rung: usize,
    pub(crate) bound: f32,
}

/// One of the far segments whose lists a search has read together.
#[derive(Clone, Debug)]
pub(crate) struct Member {
    /// A waiting search must not keep the file of a segment that was merged away.
    pub(crate) far: Weak<FarColumns>,
    pub(crate) allowed: Option<Arc<Bitmap>>,
    pub(crate) passing: u64,
}

/// A user's search.
#[derive(Debug)]
pub(crate) struct Asked {
    /// As vectors are stored.
    pub(crate) query: Vec<u8>,
    pub(crate) setting: Setting,
    /// The segments of a far search, the largest first. Its setting then has only the ladder.
    pub(crate) members: Vec<Member>,
    /// Where an onward walk has begun.
    pub(crate) vicinity: Option<Box<Vicinity>>,
    pub(crate) cohort: Cohort,
    pub(crate) rivalry: Rivalry,
    pub(crate) served: Option<Served>,
    pub(crate) need: Need,
    /// Whether it was taken whatever its need, and so belongs to a fair sample of all searches.
    pub(crate) is_fair: bool,
}

impl Served {
    /// None unless the last step of the climb has given a bound.
    pub(crate) fn new(climb: &Climb, climber: &Climber<'_>, step: Step) -> Option<Self> {
        matches!(step, Step::End(recall) if recall.at_least > 0.0)
            .then_some(Self { rung: climber.rung, bound: climb.asked })
    }
}

impl Asked {
    /// A search that had no rivals and no bound.
    pub(crate) fn new(query: &[u8], setting: Setting, cohort: Cohort) -> Self {
        Self {
            query: query.to_vec(),
            setting,
            members: Vec::new(),
            vicinity: None,
            cohort,
            rivalry: Rivalry::NONE,
            served: None,
            need: Need::Watch,
            is_fair: false,
        }
    }

    fn masks(&self) -> impl Iterator<Item = &Arc<Bitmap>> {
        self.setting.allowed.iter().chain(self.members.iter().flat_map(|member| &member.allowed))
    }
}

/// Audits that share one pass over the rows.
#[derive(Debug)]
pub(crate) enum Batch {
    /// Users' searches that want equally many rows.
    Queries(Vec<Asked>),
    /// Stored rows, drawn by a seed and searched as a user has searched.
    Rows { setting: Setting, seed: u64 },
}

/// The queue.
#[derive(Debug, Default)]
pub(super) struct Waiting {
    queries: Vec<Asked>,
    /// Those of them that are fair by cohort, and the bytes of all.
    fair: [usize; COHORTS],
    bytes: usize,
    /// The searches that were ever taken, by cohort.
    taken: [usize; COHORTS],
    seen: HashSet<u64>,
    /// Stored rows that are to be audited.
    pub(super) rows: Option<Batch>,
    /// The searches that the ledger could not judge.
    pub(super) blind: u64,
    were_rows_last: bool,
}

impl Waiting {
    /// Whether the next search of a cohort is taken whatever its need.
    pub(super) fn takes_any(&self, cohort: Cohort) -> bool {
        let fair = self.fair[cohort.at()];
        fair == 0
            || fair < FAIR_MAX && self.bytes < BYTES_MAX
            || self.taken[cohort.at()] < FAIR_AT_FIRST && self.has_room()
    }

    fn has_room(&self) -> bool {
        self.queries.len() < WAITING_MAX && self.bytes < BYTES_MAX
    }

    /// Takes a search with this hash, if it is wanted.
    pub(super) fn offer(
        &mut self,
        hash: u64,
        cohort: Cohort,
        need: Need,
        asked: impl FnOnce() -> Asked,
    ) {
        let is_fair = self.takes_any(cohort);
        if self.seen.len() >= SEEN_MAX {
            self.seen.clear();
        }
        // Those that cannot wait long find room even behind searches with large masks.
        let is_needed =
            need <= Need::Urgent && (self.has_room() || self.need() > Some(Need::Urgent));
        if (is_fair || is_needed) && self.seen.insert(hash) {
            let least = if self.taken.iter().sum::<usize>() < FAIR_AT_FIRST {
                Need::Urgent
            } else if self.taken[cohort.at()] < FAIR_AT_FIRST {
                Need::Useful
            } else {
                Need::Watch
            };
            self.taken[cohort.at()] += 1;
            self.push(Asked { is_fair, need: need.min(least), ..asked() });
        }
    }

    fn push(&mut self, asked: Asked) {
        let mut before = self.queries.last().into_iter().flat_map(Asked::masks);
        let new = asked
            .masks()
            .filter(move |mask| before.next().is_none_or(|old| !Arc::ptr_eq(mask, old)));
        let mask_bytes: usize = new.map(|mask| mask.len() / 8).sum();
        self.bytes +=
            size_of::<Asked>() + size_of_val(&asked.members[..]) + asked.query.len() + mask_bytes;
        self.bytes += asked.vicinity.as_ref().map_or(0, |vicinity| vicinity.kept_bytes());
        self.fair[asked.cohort.at()] += usize::from(asked.is_fair);
        self.queries.push(asked);
    }

    /// The greatest need of all that wait.
    pub(super) fn need(&self) -> Option<Need> {
        let of_rows = self.rows.as_ref().map(|_| Need::Blind);
        of_rows.or_else(|| self.queries.iter().map(|asked| asked.need).min())
    }

    /// The need that sets the pace of the audits.
    pub(super) fn haste(&self) -> Option<Need> {
        let urgent = self.queries.iter().filter(|asked| asked.need <= Need::Urgent);
        let may_wait = self.rows.is_none() && self.has_room() && urgent.count() < HURRYING_MIN;
        self.need().map(|need| if may_wait { need.max(Need::Useful) } else { need })
    }

    /// Takes the audits that are needed most. Rows and queries take turns.
    pub(super) fn take(&mut self) -> Option<Batch> {
        self.were_rows_last =
            self.rows.is_some() && (!self.were_rows_last || self.queries.is_empty());
        if self.were_rows_last {
            return self.rows.take();
        }
        let mut all = std::mem::take(&mut self.queries);
        let wanted = |asked: &Asked| asked.setting.ladder.group.wanted();
        let first = all.iter().min_by_key(|asked| asked.need)?;
        let rows = wanted(first);
        let is_urgent = first.need <= Need::Urgent;
        let fair = all.extract_if(.., |asked| asked.is_fair && wanted(asked) == rows);
        let mut batch = Vec::from_iter(fair.take(FAIR_TOGETHER));
        for need in
            if is_urgent { [Need::Blind, Need::Urgent] } else { [Need::Useful, Need::Watch] }
        {
            let room = TOGETHER - batch.len();
            batch.extend(
                all.extract_if(.., |asked| asked.need == need && wanted(asked) == rows).take(room),
            );
        }
        self.fair.fill(0);
        self.bytes = 0;
        all.into_iter().for_each(|asked| self.push(asked));
        Some(Batch::Queries(batch))
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes + (size_of::<u64>() + 1) * self.seen.capacity()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_planner::{EffortUnit, Route};

    fn offer(waiting: &mut Waiting, hash: u64, cohort: Cohort, need: Need, bytes: usize) {
        let ladder = Ladder::new(Route::Walk, EffortUnit::Candidates, 10, 1_000, 1_000);
        let setting = Setting { ladder, allowed: None, rows: 1_000 };
        waiting.offer(hash, cohort, need, || Asked::new(&vec![0; bytes], setting, cohort));
    }

    fn taken(
        waiting: &mut Waiting,
        hashes: std::ops::Range<u64>,
        need: Need,
        bytes: usize,
    ) -> usize {
        hashes.for_each(|hash| offer(waiting, hash, Cohort::default(), need, bytes));
        let count = |batch| if let Batch::Queries(all) = batch { all.len() } else { 0 };
        std::iter::from_fn(|| waiting.take()).map(count).sum()
    }

    #[test]
    fn needed_searches_wait_within_bounds_and_none_twice() {
        let waiting = &mut Waiting::default();
        assert_eq!(taken(waiting, 0..1_000, Need::Watch, 8), FAIR_AT_FIRST);
        assert_eq!(taken(waiting, 0..100, Need::Blind, 8), 0);
        assert_eq!(taken(waiting, 1_000..2_000, Need::Watch, 8), FAIR_MAX);
        assert_eq!(taken(waiting, 2_000..5_000, Need::Blind, 8), WAITING_MAX);
        assert_eq!(taken(waiting, 5_000..5_100, Need::Blind, BYTES_MAX / 4), 4);
    }

    #[test]
    fn a_few_needed_searches_wait_for_more_unless_there_is_no_room() {
        for (bytes, hurrying) in [(8, HURRYING_MIN), (BYTES_MAX / 4, 4)] {
            let waiting = &mut Waiting::default();
            assert_eq!(waiting.haste(), None);
            for hash in 1..hurrying as u64 {
                offer(waiting, hash, Cohort::default(), Need::Blind, bytes);
                assert_eq!(waiting.haste(), Some(Need::Useful));
            }
            offer(waiting, 0, Cohort::default(), Need::Blind, bytes);
            assert_eq!(waiting.haste(), Some(Need::Blind));
        }
    }

    #[test]
    fn a_flood_of_needed_searches_leaves_another_caller_its_audits() {
        let waiting = &mut Waiting::default();
        let other = Cohort::named("other");
        taken(waiting, 0..1_000, Need::Blind, 8);
        (1_000..3_000).for_each(|hash| offer(waiting, hash, Cohort::default(), Need::Blind, 8));
        offer(waiting, 3_000, other, Need::Watch, 8);
        let has_other = |batch| matches!(batch, Batch::Queries(all) if all.iter().any(|one| one.cohort == other));
        assert_eq!(std::iter::from_fn(|| waiting.take()).position(has_other), Some(1));
    }
}
