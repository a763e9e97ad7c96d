//! The searches of one index that wait for their audit.

use std::collections::HashSet;
use std::sync::Arc;
use vicinal_planner::{Ladder, Need, Rivalry};
use vicinal_types::Bitmap;

/// The first so many searches are all taken. Afterwards so many wait whatever their need.
const FAIR_AT_FIRST: usize = 256;
const FAIR_MAX: usize = 16;

/// The searches that wait at most, and their bytes. One search may always wait.
const WAITING_MAX: usize = 1_024;
const BYTES_MAX: usize = 4 << 20;

/// The searches that are remembered, because one that comes again tells nothing new.
const SEEN_MAX: usize = 7_000;

/// The queries that share one pass over the rows.
const TOGETHER: usize = 32;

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

/// A user's search.
#[derive(Debug)]
pub(crate) struct Asked {
    /// As vectors are stored.
    pub(crate) query: Vec<u8>,
    pub(crate) setting: Setting,
    pub(crate) rivalry: Rivalry,
    pub(crate) served: Option<Served>,
    pub(crate) need: Need,
    /// Whether it was taken whatever its need, and so belongs to a fair sample of all searches.
    pub(crate) is_fair: bool,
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
    /// Those of them that are fair, and the bytes of all.
    fair: usize,
    bytes: usize,
    /// The searches that were ever taken.
    taken: usize,
    seen: HashSet<u64>,
    /// Stored rows that are to be audited.
    pub(super) rows: Option<Batch>,
    /// The searches that the ledger could not judge.
    pub(super) blind: u64,
    were_rows_last: bool,
}

impl Waiting {
    /// Whether the next search is taken whatever its need.
    pub(super) fn takes_any(&self) -> bool {
        self.has_room() && (self.taken < FAIR_AT_FIRST || self.fair < FAIR_MAX)
    }

    fn has_room(&self) -> bool {
        self.queries.len() < WAITING_MAX && self.bytes < BYTES_MAX
    }

    /// Takes a search with this hash, if it is wanted.
    pub(super) fn offer(&mut self, hash: u64, need: Need, asked: impl FnOnce() -> Asked) {
        let is_fair = self.takes_any();
        if self.seen.len() >= SEEN_MAX {
            self.seen.clear();
        }
        // Those that cannot wait long find room even behind searches with large masks.
        let is_needed =
            need <= Need::Urgent && (self.has_room() || self.need() > Some(Need::Urgent));
        if (is_fair || is_needed) && self.seen.insert(hash) {
            let need = if self.taken < FAIR_AT_FIRST { need.min(Need::Urgent) } else { need };
            self.taken += 1;
            self.push(Asked { is_fair, need, ..asked() });
        }
    }

    fn push(&mut self, asked: Asked) {
        let before = self.queries.last().and_then(|last| last.setting.allowed.as_ref());
        let mask = asked.setting.allowed.as_ref();
        let mask = mask.filter(|mask| before.is_none_or(|before| !Arc::ptr_eq(mask, before)));
        self.bytes +=
            size_of::<Asked>() + asked.query.len() + mask.map_or(0, |mask| mask.len() / 8);
        self.fair += usize::from(asked.is_fair);
        self.queries.push(asked);
    }

    /// The greatest need of all that wait.
    pub(super) fn need(&self) -> Option<Need> {
        let of_rows = self.rows.as_ref().map(|_| Need::Blind);
        of_rows.or_else(|| self.queries.iter().map(|asked| asked.need).min())
    }

    /// Takes the audits that are needed most. Rows and queries take turns.
    pub(super) fn take(&mut self) -> Option<Batch> {
        self.were_rows_last =
            self.rows.is_some() && (!self.were_rows_last || self.queries.is_empty());
        if self.were_rows_last {
            return self.rows.take();
        }
        let mut all = std::mem::take(&mut self.queries);
        all.sort_by_key(|asked| asked.need);
        let kind =
            |asked: &Asked| (asked.setting.ladder.group.wanted(), asked.need <= Need::Urgent);
        let first = kind(all.first()?);
        let batch = all.extract_if(.., |asked| kind(asked) == first).take(TOGETHER).collect();
        self.fair = 0;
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

    fn taken(
        waiting: &mut Waiting,
        hashes: std::ops::Range<u64>,
        need: Need,
        bytes: usize,
    ) -> usize {
        let ladder = Ladder::new(Route::Walk, EffortUnit::Candidates, 10, 1_000, 1_000);
        for hash in hashes {
            let setting = Setting { ladder, allowed: None, rows: 1_000 };
            let query = vec![0; bytes];
            waiting.offer(hash, need, || Asked {
                query,
                setting,
                rivalry: Rivalry::NONE,
                served: None,
                need,
                is_fair: false,
            });
        }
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
}
