//! Per-thread memory that searches reuse.
//!
//! Threads of the search pools get their scratch at start, with free buffers. Other threads are
//! many, and begin their first search with an empty one. No thread ever waits for another.

use parking_lot::Mutex;
use std::cell::RefCell;
use std::ops::Range;
use std::sync::Arc;
use thread_local::ThreadLocal;
use vicinal_exec::Pools;
use vicinal_index::{Neighbor, Scratch, ScratchCounters, ScratchOptions, ScratchStats, TopK, Work};
use vicinal_planner::{Recall, Rivalry};

/// The scratch of every thread that searches.
pub struct Scratches {
    options: ScratchOptions,
    workers: ThreadLocal<RefCell<Worker>>,
    /// The counters of all workers. Locked when a thread searches for the first time and when
    /// statistics are read.
    counters: Mutex<Vec<Arc<ScratchCounters>>>,
}

/// The memory that one thread reuses from search to search.
#[derive(Default)]
pub struct Worker {
    /// For the search of one segment.
    pub buffers: Buffers,
    /// The rows found in all segments so far.
    pub candidates: Vec<Candidate>,
    /// The segments in the order in which they are searched.
    pub portions: Vec<Portion>,
}

/// The memory for the search of one segment.
#[derive(Default)]
pub struct Buffers {
    /// For indexes.
    pub scratch: Scratch,
    /// For scans.
    pub(crate) top: TopK,
    /// The rows found for the current query.
    pub found: Vec<Neighbor>,
    /// Whether a walk may stop early because earlier segments had nearer rows.
    pub(crate) competes: bool,
    /// The passing rows of all segments that compete.
    all_passing: u64,
    /// How the last search for a recall has ended, in words.
    pub ending: Option<&'static str>,
    /// Its recall, unless it has ended in a scan.
    pub ending_recall: Option<Recall>,
    /// The work done since this was last reset.
    pub work: Work,
}

impl Buffers {
    /// Starts a query whose rows from one segment shorten the walks through the next.
    pub fn compete(&mut self, all_passing: u64) {
        self.competes = true;
        self.all_passing = all_passing;
        self.scratch.forget_rivals();
    }

    /// What a segment in which so many rows pass has to beat, in a search for `k` rows.
    pub(crate) fn rivalry(&mut self, k: usize, passing: u64) -> Rivalry {
        if !self.competes {
            // Those of an earlier query would hide rows.
            self.scratch.forget_rivals();
            return Rivalry::NONE;
        }
        Rivalry {
            bar: self.scratch.beaten_beyond(k),
            share: passing as f32 / self.all_passing as f32,
        }
    }
}

/// A row found in a segment, by its key: smaller is nearer.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Candidate {
    /// The distance, or the negated score.
    pub key: f32,
    /// The segment's position in the view.
    pub segment: usize,
    /// The row's number in the segment.
    pub row: u32,
}

impl Scratches {
    /// Gives every thread of the search pools a scratch.
    pub fn new(options: ScratchOptions, pools: &Pools) -> Arc<Self> {
        let workers = ThreadLocal::new();
        let scratches = Arc::new(Self { options, workers, counters: Mutex::default() });
        for node in 0..pools.node_count() {
            pools.search(node).broadcast(|_| _ = scratches.worker(options.buffers));
        }
        scratches
    }

    /// Lends this thread's scratch, with no candidates and with competition off. `work` must not
    /// wait in a pool, which might run another search on this thread meanwhile.
    pub fn with<T>(&self, work: impl FnOnce(&mut Worker) -> T) -> T {
        let mut worker = self.worker(0).borrow_mut();
        worker.candidates.clear();
        worker.buffers.competes = false;
        let done = work(&mut worker);
        // A search for many rows in many segments leaves a buffer too large to keep.
        let kept = self.options.bytes_max / size_of::<Candidate>();
        if worker.candidates.capacity() > kept {
            worker.candidates.clear();
            worker.candidates.shrink_to(kept);
        }
        done
    }

    /// The combined statistics of all threads' buffer pools.
    pub fn stats(&self) -> ScratchStats {
        self.counters.lock().iter().map(|counters| counters.stats()).sum()
    }

    /// This thread's worker. A new one begins with so many free buffers of each size.
    fn worker(&self, buffers: usize) -> &RefCell<Worker> {
        self.workers.get_or(|| {
            let scratch = Scratch::new(ScratchOptions { buffers, ..self.options });
            self.counters.lock().push(Arc::clone(scratch.counters()));
            RefCell::new(Worker {
                buffers: Buffers { scratch, ..Buffers::default() },
                ..Worker::default()
            })
        })
    }
}

/// The part of a search that one thread runs.
#[derive(Clone, Debug)]
pub struct Portion {
    /// The segment's position in the view.
    pub segment: usize,
    /// The rows to scan. `None` means the whole segment, searched as planned.
    pub rows: Option<Range<u32>>,
}

impl Portion {
    /// All of a segment.
    pub fn whole(segment: usize) -> Self {
        Self { segment, rows: None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_exec::{PoolOptions, Topology};

    #[test]
    fn only_search_threads_begin_with_free_buffers() {
        let threads = PoolOptions { search_threads: 2, build_threads: 1, pin: false };
        let pools = Pools::new(&Topology::detect(), &threads).expect("threads");
        let options = ScratchOptions { buffers: 2, ..ScratchOptions::default() };
        let of_one = Scratch::new(options).counters().stats().free_bytes;
        let scratches = Scratches::new(options, &pools);
        scratches.with(|_| ());
        assert!(of_one > 0);
        assert_eq!(scratches.stats().free_bytes, of_one * pools.search_threads() as u64);
    }
}
