//! Keeps the ledger of one index: searches read its verdicts and leave their queries, and audits are
//! booked in it. `docs/internals/planning.md` explains the whole.

mod cohort;
mod far;
mod reruns;
mod steadiness;
#[cfg(test)]
mod tests;
mod waiting;

pub use cohort::Cohort;
pub use far::FarAuditor;
pub(crate) use reruns::{
    Find, finds_all, keys, reruns, reruns_until, run_once, spot, standing_by, standing_of, walk_of,
};
pub(crate) use waiting::{Asked, Batch, Member, Served, Setting};

use arc_swap::{ArcSwap, Guard};
use cohort::COHORTS;
use parking_lot::Mutex;
use std::collections::HashSet;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::sync::{Arc, OnceLock};
use steadiness::{KEPT_AUDITS, Steadiness};
use vicinal_index::{Gauge, Neighbor, Vectors};
use vicinal_planner::{
    Audit, Climb, Climber, Group, Ladder, Ledger, Need, Route, Sorter, Verdicts,
};
use waiting::Waiting;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// After so many searches that the ledger could not judge, stored rows are audited in their setting.
/// So a new `k` or filter is learned even from few distinct queries, and so is an index without a ledger.
const BLIND_PER_BATCH: u64 = 8;

/// That ends when a group of searches has had so many rows.
const ROWS_ENOUGH: f32 = 768.0;

/// The rungs that are added at most for a cohort whose answers have missed too much.
const CAUTION_MAX: u8 = 6;

/// A filter that so many rows pass hardly changes a search, unless it changes the answer.
const BROAD_PERCENT: u64 = 99;

/// The spots that are remembered.
const SPOTS_MAX: usize = 3_500;

/// The ledger of one index, and the searches that wait for their audit.
#[derive(Debug, Default)]
pub struct Auditor {
    gauge: OnceLock<Gauge>,
    verdicts: ArcSwap<Verdicts>,
    /// Rank: leaves.
    books: Mutex<Books>,
    waiting: Mutex<Waiting>,
    /// Whether only the needed searches of a cohort are taken. Others then do not touch the lock.
    is_choosy: [AtomicBool; COHORTS],
    /// The rungs that the searches of a cohort add. Only the holder of `books` changes them.
    caution: [AtomicU8; COHORTS],
}

#[derive(Debug, Default)]
struct Books {
    ledger: Ledger,
    /// For each cohort that was audited.
    watches: [Option<Steadiness>; COHORTS],
    /// Those of the queries that were booked, each mixed with its group.
    spots: HashSet<u64>,
}

/// A search that may be audited.
pub(crate) struct Offer<'a> {
    pub(crate) query: &'a [u8],
    /// Tells it from other searches with this query, as the fingerprint of its filter does.
    pub(crate) variant: u64,
    pub(crate) ladder: &'a Ladder,
    pub(crate) cohort: Cohort,
    pub(crate) need: Need,
}

impl Offer<'_> {
    /// If nearly all `rows` pass, a query is the same search for as long as it finds the same nearest rows. A
    /// popular one with each user's list of excluded ids would else be audited again and again, and booked once.
    pub(crate) fn note_answer(&mut self, rows: u32, found: &[Neighbor]) {
        if self.ladder.passing * 100 >= u64::from(rows) * BROAD_PERCENT {
            self.variant = spot(found.iter().map(|near| near.row));
        }
    }

    /// It is the same for a search that comes again, until an eighth to a quarter of its rows has come or
    /// gone. If each write made it a new one, a few popular queries would keep the audits busy for ever.
    fn hash(&self) -> u64 {
        let passing = self.ladder.passing;
        let ignored_bits = passing.checked_ilog2().unwrap_or(0).saturating_sub(2);
        let about = passing >> ignored_bits << ignored_bits;
        xxh3_64_with_seed(self.query, (about << 24 | number(self.ladder.group)) ^ self.variant)
    }
}

impl Auditor {
    /// Smaller graphs that grow, and filters that fewer rows pass, are not worth a record.
    pub const ROWS_MIN: u32 = 1_024;

    /// The gauge of the index's rows. Only the first call reads them.
    pub(crate) fn gauge(&self, rows: &Vectors) -> &Gauge {
        self.gauge.get_or_init(|| Gauge::new(rows))
    }

    /// What searches go by.
    pub(crate) fn verdicts(&self) -> Guard<Arc<Verdicts>> {
        self.verdicts.load()
    }

    /// A copy of the ledger.
    pub fn ledger(&self) -> Ledger {
        self.books.lock().ledger.clone()
    }

    /// Changes the ledger, and lets searches go by the result.
    pub fn amend(&self, change: impl FnOnce(&mut Ledger)) {
        let mut books = self.books.lock();
        change(&mut books.ledger);
        books.ledger.trim();
        self.verdicts.store(Arc::new(Verdicts::new(&books.ledger)));
    }

    /// Keeps what an extension of this index has learned about onward walks, for the next one.
    pub(crate) fn keep_onward(&self, extension: &Self) {
        let lessons = extension.ledger();
        self.books.lock().ledger.take_onward(&lessons);
    }

    /// Lets searches go by the audits that were booked.
    pub fn publish(&self) {
        self.amend(|_| ());
    }

    /// A query of a cohort before its first rung.
    #[inline]
    pub(crate) fn climber<'a>(
        &self,
        climb: Climb,
        verdicts: &'a Verdicts,
        sorter: Sorter,
        cohort: Cohort,
    ) -> Climber<'a> {
        let mut climber = Climber::new(climb, verdicts, sorter);
        climber.caution = self.caution[cohort.at()].load(Ordering::Relaxed).into();
        climber
    }

    /// Books the audit of a stored row.
    pub(crate) fn book_row(&self, audit: &Audit) {
        self.books.lock().ledger.book(audit);
    }

    /// Books the audit of a user's search. Almost equal queries count once, since they do not show
    /// how others of their class fare.
    pub(crate) fn book(&self, audit: &Audit, asked: &Asked) {
        let mut books = self.books.lock();
        if books.spots.len() >= SPOTS_MAX {
            books.spots.clear();
        }
        if books.spots.insert(audit.spot ^ number(audit.group())) {
            self.watch(&mut books, audit, asked);
            books.ledger.book(audit);
        }
    }

    /// Notices if the answers of a cohort miss more than their bounds allow. The ledger then forgets much.
    /// Other cohorts may soon fill it with easier queries again, so this one also climbs a rung higher.
    fn watch(&self, books: &mut Books, audit: &Audit, asked: &Asked) {
        let caution = &self.caution[asked.cohort.at()];
        let added = caution.load(Ordering::Relaxed);
        let watch = books.watches[asked.cohort.at()].get_or_insert_default();
        let Some(Served { rung, bound }) = asked.served else { return };
        let bound = audit.least_left(bound);
        if watch.add(audit.missed_at(rung), bound) {
            books.ledger.count_queries_as(KEPT_AUDITS);
            if books.watches.iter().flatten().count() > 1 {
                caution.store(CAUTION_MAX.min(added + 1), Ordering::Relaxed);
            }
        } else if added > 0 && watch.add_lower(audit.missed_at(rung.saturating_sub(1)), bound) {
            caution.store(added - 1, Ordering::Relaxed);
        }
    }

    /// Keeps a search for an audit, if that is needed or there is room in the sample.
    #[inline]
    pub(crate) fn offer(&self, offer: &Offer<'_>, asked: impl Fn() -> Asked) {
        let &Offer { ladder, cohort, need, .. } = offer;
        if need > Need::Urgent && self.is_choosy[cohort.at()].load(Ordering::Relaxed) {
            return;
        }
        let group = ladder.group;
        let hash = offer.hash();
        // The thread of the audits has a low priority, and a search must not wait for it.
        let Some(mut waiting) = self.waiting.try_lock() else { return };
        waiting.offer(hash, cohort, need, &asked);
        self.is_choosy[cohort.at()].store(!waiting.takes_any(cohort), Ordering::Relaxed);
        let do_rows_help = match group.route {
            Route::Walk | Route::Gather | Route::Lists | Route::Own => true,
            // Rows say nothing about the few queries that fall back on a scan of all codes.
            Route::Codes => group.halvings > 0,
            // Only a search has a walk to go on from.
            Route::Onward => false,
            // A pass over the store is better spent on users' queries.
            Route::Far => false,
        };
        if need == Need::Blind && do_rows_help {
            waiting.blind += 1;
            if waiting.blind.is_multiple_of(BLIND_PER_BATCH) {
                let enough = ROWS_ENOUGH.min(ladder.passing as f32 / 8.0);
                if self.verdicts().audited_rows(group) < enough {
                    let seed = hash ^ waiting.blind;
                    waiting.rows = Some(Batch::Rows { setting: asked().setting, seed });
                }
            }
        }
    }

    /// The greatest need of the audits that wait.
    pub fn need(&self) -> Option<Need> {
        self.waiting.lock().need()
    }

    /// The need that sets their pace. It is lower while they are too few for a pass over the rows.
    pub fn haste(&self) -> Option<Need> {
        self.waiting.lock().haste()
    }

    /// Takes the audits that are needed most.
    pub(crate) fn take(&self) -> Option<Batch> {
        let mut waiting = self.waiting.lock();
        let batch = waiting.take();
        self.is_choosy.iter().for_each(|is_choosy| is_choosy.store(false, Ordering::Relaxed));
        batch
    }

    /// About the bytes that it takes. The ledger is no larger than its verdicts.
    pub fn bytes(&self) -> usize {
        2 * self.verdicts().bytes() + self.waiting.lock().bytes()
    }
}

/// A group as a number of three bytes.
fn number(group: Group) -> u64 {
    u64::from(group.halvings) << 16 | u64::from(group.k_band) << 8 | group.route as u64
}
