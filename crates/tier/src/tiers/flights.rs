//! The reads that are under way: one for each piece, and a bounded number of bytes.

use bytes::Bytes;
use parking_lot::{Condvar, Mutex};
use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use vicinal_storage::PieceKey;
use vicinal_types::{Cancel, Stopped};

/// The bytes that may be on their way if L1 is smaller.
const BYTES_MIN: u64 = 64 << 20;

/// A waiting thread looks at its deadline this often.
const LOOK: Duration = Duration::from_millis(10);

/// The outcome of a read. None if its reader has given up.
type Flight = Arc<OnceLock<Option<Bytes>>>;

/// The reads of a node that have missed L1.
pub(crate) struct Flights {
    bytes_max: u64,
    /// Rank: a leaf.
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    flights: HashMap<PieceKey, Flight>,
    bytes: u64,
}

/// One thread's share in the reads of some pieces. Dropping it gives up those that it has not
/// landed.
pub(crate) struct Claim<'a> {
    all: &'a Flights,
    /// For each piece its key, its read, and whether this thread makes it.
    flights: Vec<(PieceKey, Flight, bool)>,
}

/// Bytes that are on their way.
pub(crate) struct Reserved<'a> {
    all: &'a Flights,
    bytes: u64,
}

impl Flights {
    pub(super) fn new(l1_bytes: u64) -> Self {
        Self {
            bytes_max: l1_bytes.max(BYTES_MIN),
            state: Mutex::default(),
            changed: Condvar::new(),
        }
    }

    /// Bytes that are on their way.
    pub(crate) fn bytes(&self) -> u64 {
        self.state.lock().bytes
    }

    /// Takes on the pieces that nobody is reading.
    pub(crate) fn claim(&self, keys: impl Iterator<Item = PieceKey>) -> Claim<'_> {
        let mut state = self.state.lock();
        let claim = |key| match state.flights.entry(key) {
            Entry::Occupied(other) => (key, Arc::clone(other.get()), false),
            Entry::Vacant(free) => (key, Arc::clone(free.insert(Flight::default())), true),
        };
        Claim { all: self, flights: keys.map(claim).collect() }
    }

    /// Waits for room. A read that is alone always has it.
    pub(crate) fn reserve(&self, bytes: u64, cancel: &Cancel) -> Result<Reserved<'_>, Stopped> {
        let mut state = self.state.lock();
        while state.bytes > 0 && state.bytes + bytes > self.bytes_max {
            cancel.check()?;
            self.changed.wait_for(&mut state, LOOK);
        }
        state.bytes += bytes;
        Ok(Reserved { all: self, bytes })
    }
}

impl Claim<'_> {
    /// Whether this thread reads the piece at a position.
    pub(crate) fn is_own(&self, at: usize) -> bool {
        self.flights[at].2
    }

    /// Gives a piece to those who wait for it.
    pub(crate) fn land(&self, at: usize, piece: &Bytes) {
        self.flights[at].1.get_or_init(|| Some(piece.clone()));
    }

    /// Ends this thread's reads, so that nobody waits for them.
    pub(crate) fn release(&mut self) {
        let mut state = self.all.state.lock();
        for (key, flight, is_own) in &mut self.flights {
            if std::mem::take(is_own) {
                flight.get_or_init(|| None);
                state.flights.remove(key);
            }
        }
        self.all.changed.notify_all();
    }

    /// Waits for the read of another thread. Call [`release`](Self::release) first.
    pub(crate) fn wait(&self, at: usize, cancel: &Cancel) -> Result<Option<Bytes>, Stopped> {
        let mut state = self.all.state.lock();
        loop {
            if let Some(outcome) = self.flights[at].1.get() {
                return Ok(outcome.clone());
            }
            cancel.check()?;
            self.all.changed.wait_for(&mut state, LOOK);
        }
    }
}

impl Drop for Claim<'_> {
    fn drop(&mut self) {
        self.release();
    }
}

impl Drop for Reserved<'_> {
    fn drop(&mut self) {
        self.all.state.lock().bytes -= self.bytes;
        self.all.changed.notify_all();
    }
}
