//! Whether a step of a search runs on one thread or on the whole pool.

use rayon::prelude::*;
use vicinal_types::Result;

/// A single-query search predicted to take at least this long is spread over the pool.
const SPREAD_NANOS_MIN: u64 = 1_000_000;

/// The threads that a step may use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Threads {
    /// The calling thread.
    One,
    /// All threads of the caller's pool.
    Pool,
}

impl Threads {
    /// The threads for work that is predicted to take `nanos`.
    pub(crate) fn for_work(nanos: u64) -> Self {
        if nanos >= SPREAD_NANOS_MIN { Self::Pool } else { Self::One }
    }

    pub(crate) fn count(self) -> usize {
        match self {
            Self::One => 1,
            Self::Pool => rayon::current_num_threads(),
        }
    }

    /// Calls `step` for each number below `count`, and returns the results in order.
    pub(crate) fn map<T: Send, E: Send>(
        self,
        count: usize,
        step: impl Fn(usize) -> Result<T, E> + Sync,
    ) -> Result<Vec<T>, E> {
        if self == Self::Pool {
            return (0..count).into_par_iter().map(&step).collect();
        }
        // Collecting results would grow the list step by step.
        let mut results = Vec::with_capacity(count);
        for at in 0..count {
            results.push(step(at)?);
        }
        Ok(results)
    }

    /// Like [`map`](Self::map), but joins the rows and adds up the distances computed.
    pub(crate) fn gather<T: Send, E: Send>(
        self,
        count: usize,
        step: impl Fn(usize) -> Result<(Vec<T>, u64), E> + Sync,
    ) -> Result<(Vec<T>, u64), E> {
        let found = self.map(count, step)?;
        let distances = found.iter().map(|(_, distances)| distances).sum();
        Ok((found.into_iter().flat_map(|(rows, _)| rows).collect(), distances))
    }
}
