//! Keeps the ledger of one index: searches read its verdicts and leave their queries, and audits are
//! booked in it. `docs/internals/planning.md` explains the whole.

mod reruns;
mod steadiness;
mod waiting;

pub(crate) use reruns::{Find, keys, reruns, run_once, standing_of};
pub(crate) use waiting::{Asked, Batch, Served, Setting};

use arc_swap::{ArcSwap, Guard};
use parking_lot::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use steadiness::{KEPT_AUDITS, Steadiness};
use vicinal_index::{Gauge, Vectors};
use vicinal_planner::{Audit, Ladder, Ledger, Need, Route, Verdicts};
use waiting::Waiting;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// After so many searches that the ledger could not judge, stored rows are audited in their setting.
/// So a new `k` or filter is learned even from few distinct queries, and so is an index without a ledger.
const BLIND_PER_BATCH: u64 = 8;

/// That ends when a group of searches has had so many rows.
const ROWS_ENOUGH: f32 = 768.0;

/// The ledger of one index, and the searches that wait for their audit.
#[derive(Debug, Default)]
pub struct Auditor {
    gauge: OnceLock<Gauge>,
    verdicts: ArcSwap<Verdicts>,
    /// Rank: leaves.
    books: Mutex<Books>,
    waiting: Mutex<Waiting>,
    /// Whether only needed searches are taken. Others then do not touch the lock.
    is_choosy: AtomicBool,
}

#[derive(Debug, Default)]
struct Books {
    ledger: Ledger,
    steadiness: Steadiness,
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

    /// Lets searches go by the audits that were booked.
    pub fn publish(&self) {
        self.amend(|_| ());
    }

    /// Books an audit. `served` is where the user's search had ended with a bound.
    pub(crate) fn book(&self, audit: &Audit, served: Option<Served>) {
        let mut books = self.books.lock();
        if served
            .is_some_and(|served| books.steadiness.add(audit.missed_at(served.rung), served.bound))
        {
            books.ledger.count_queries_as(KEPT_AUDITS);
        }
        books.ledger.book(audit);
    }

    /// Keeps a search for an audit, if that is needed or there is room in the sample.
    #[inline]
    pub(crate) fn offer(
        &self,
        query: &[u8],
        ladder: &Ladder,
        need: Need,
        asked: impl Fn() -> Asked,
    ) {
        if need > Need::Urgent && self.is_choosy.load(Ordering::Relaxed) {
            return;
        }
        let group = ladder.group;
        let seed = ladder.passing << 16 | u64::from(group.k_band) << 8 | group.route as u64;
        let hash = xxh3_64_with_seed(query, seed);
        // The thread of the audits has a low priority, and a search must not wait for it.
        let Some(mut waiting) = self.waiting.try_lock() else { return };
        waiting.offer(hash, need, &asked);
        self.is_choosy.store(!waiting.takes_any(), Ordering::Relaxed);
        // Rows say nothing about the few queries that fall back on a scan of all codes.
        if need == Need::Blind && (group.route != Route::Codes || group.halvings > 0) {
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

    /// Takes the audits that are needed most.
    pub(crate) fn take(&self) -> Option<Batch> {
        let mut waiting = self.waiting.lock();
        let batch = waiting.take();
        self.is_choosy.store(!waiting.takes_any(), Ordering::Relaxed);
        batch
    }

    /// About the bytes that it takes. The ledger is no larger than its verdicts.
    pub fn bytes(&self) -> usize {
        2 * self.verdicts().bytes() + self.waiting.lock().bytes()
    }
}
