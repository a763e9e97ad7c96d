//! Counts a node's index builds, their CPU time, and the indexes that it fetched instead.
//!
//! A build runs on all threads of a pool, and several builds may share one. So each thread reads its
//! own CPU clock when a build begins and ends, and no time is counted twice.

use rustix::time::{ClockId, clock_gettime};
use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use vicinal_types::Threads;

thread_local! {
    /// The builds that use this thread, and its CPU time in microseconds when it was last counted.
    static COUNTING: Cell<(u32, u64)> = const { Cell::new((0, 0)) };
}

/// The figures of a node.
#[derive(Debug)]
pub(crate) struct BuildMeter {
    threads: Threads,
    builds: AtomicU64,
    cpu_micros: AtomicU64,
    fetched: AtomicU64,
    inserts: AtomicU64,
}

/// Counts the CPU time of a pool and of the calling thread until it is dropped.
pub(crate) struct Metering<'a> {
    meter: Arc<BuildMeter>,
    pool: Option<&'a rayon::ThreadPool>,
}

impl BuildMeter {
    pub(crate) fn new(threads: Threads) -> Arc<Self> {
        let [builds, cpu_micros, fetched, inserts] = [0; 4].map(AtomicU64::new);
        Arc::new(Self { threads, builds, cpu_micros, fetched, inserts })
    }

    /// Begins to count. A simulation counts nothing, because its runs must be equal.
    pub(crate) fn begin<'a>(self: &Arc<Self>, pool: &'a rayon::ThreadPool) -> Option<Metering<'a>> {
        self.begin_with(Some(pool))
    }

    /// The same for the calling thread, and for a pool only if the job uses one. Counting wakes its threads.
    pub(crate) fn begin_with<'a>(
        self: &Arc<Self>,
        pool: Option<&'a rayon::ThreadPool>,
    ) -> Option<Metering<'a>> {
        if self.threads == Threads::ByHand {
            return None;
        }
        let begin = || {
            let (builds, counted) = COUNTING.get();
            COUNTING.set((builds + 1, if builds == 0 { thread_micros() } else { counted }));
        };
        begin();
        pool.inspect(|pool| pool.spawn_broadcast(move |_| begin()));
        Some(Metering { meter: Arc::clone(self), pool })
    }

    pub(crate) fn count_build(&self) {
        self.builds.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn count_fetched(&self) {
        self.fetched.fetch_add(1, Ordering::Relaxed);
        metrics::counter!("vicinal_indexes_fetched_total").increment(1);
    }

    /// Counts rows for which a build or a graph in memory looks for a place.
    pub(crate) fn count_inserts(&self, rows: u64) {
        self.inserts.fetch_add(rows, Ordering::Relaxed);
        metrics::counter!("vicinal_index_inserts_total").increment(rows);
    }

    pub(crate) fn inserts(&self) -> u64 {
        self.inserts.load(Ordering::Relaxed)
    }

    /// The builds, their CPU time, and the fetched indexes.
    pub(crate) fn figures(&self) -> (u64, Duration, u64) {
        let [builds, micros, fetched] =
            [&self.builds, &self.cpu_micros, &self.fetched].map(|of| of.load(Ordering::Relaxed));
        (builds, Duration::from_micros(micros), fetched)
    }

    fn end(&self) {
        let ((builds, counted), now) = (COUNTING.get(), thread_micros());
        COUNTING.set((builds.saturating_sub(1), now));
        let micros = now.saturating_sub(counted);
        self.cpu_micros.fetch_add(micros, Ordering::Relaxed);
        metrics::counter!("vicinal_index_build_cpu_microseconds_total").increment(micros);
    }
}

impl Drop for Metering<'_> {
    fn drop(&mut self) {
        self.meter.end();
        let meter = Arc::clone(&self.meter);
        self.pool.inspect(|pool| pool.spawn_broadcast(move |_| meter.end()));
    }
}

/// The CPU time of the calling thread.
pub(crate) fn thread_micros() -> u64 {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    u64::try_from(time.tv_sec * 1_000_000 + time.tv_nsec / 1_000).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_of_a_pool_counts_once_and_only_during_builds() {
        let pool = rayon::ThreadPoolBuilder::new().num_threads(2).build().expect("threads");
        let work = |millis: u64| {
            pool.broadcast(|_| {
                let end = thread_micros() + 1_000 * millis;
                while thread_micros() < end {}
            });
        };
        let meter = BuildMeter::new(Threads::Own);
        work(20);
        let builds = [meter.begin(&pool), meter.begin(&pool)];
        work(20);
        drop(builds);
        work(20);
        let millis = meter.figures().1.as_millis();
        assert!((40..70).contains(&millis), "{millis} ms");
    }
}
