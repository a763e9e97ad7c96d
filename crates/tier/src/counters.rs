//! What the levels have done, for one request and for the node.

use std::ops::AddAssign;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use vicinal_storage::CacheFigures;

/// What one level has done.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LevelFigures {
    /// Pieces that it had.
    pub hits: u64,
    /// Pieces that it lacked. For the store, those that could not be read.
    pub misses: u64,
    /// Bytes that it gave. For the store, this includes the gaps between pieces.
    pub bytes: u64,
    /// The time spent waiting for it.
    pub time: Duration,
}

/// The same figures for a cache that many threads ask, such as that of results or of filters.
#[derive(Debug, Default)]
pub struct LevelCounters {
    hits: AtomicU64,
    misses: AtomicU64,
    bytes: AtomicU64,
    nanos: AtomicU64,
}

impl LevelCounters {
    /// Counts a look-up. `None` is a miss.
    pub fn count(&self, given_bytes: Option<u64>, time: Duration) {
        let kind = if given_bytes.is_some() { &self.hits } else { &self.misses };
        kind.fetch_add(1, Ordering::Relaxed);
        self.bytes.fetch_add(given_bytes.unwrap_or(0), Ordering::Relaxed);
        let nanos = u64::try_from(time.as_nanos()).unwrap_or(u64::MAX);
        self.nanos.fetch_add(nanos, Ordering::Relaxed);
    }

    /// The sums so far.
    pub fn figures(&self) -> LevelFigures {
        let [hits, misses, bytes, nanos] = [&self.hits, &self.misses, &self.bytes, &self.nanos]
            .map(|sum| sum.load(Ordering::Relaxed));
        LevelFigures { hits, misses, bytes, time: Duration::from_nanos(nanos) }
    }
}

/// The reading of far values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FarWork {
    /// Waits for the store, one after another.
    pub trips: u64,
    /// Requests to the store.
    pub requests: u64,
    /// The cache in memory.
    pub l1: LevelFigures,
    /// The cache on SSD.
    pub l2: LevelFigures,
    /// The store.
    pub store: LevelFigures,
}

/// What a codec has packed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CodecFigures {
    /// Bytes before.
    pub in_bytes: u64,
    /// Bytes after.
    pub out_bytes: u64,
    /// The time that it took.
    pub time: Duration,
}

/// The state of a node's tiers, and their work since its start.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TierFigures {
    /// The reads of searches, other requests and merges.
    pub reads: FarWork,
    /// Bytes that L1 holds.
    pub l1_bytes: u64,
    /// Bytes that it may hold.
    pub l1_capacity_bytes: u64,
    /// The size and use of L2.
    pub l2: CacheFigures,
    /// Pieces that failed their checksum, from L2 or the store.
    pub damaged_pieces: u64,
    /// Bytes of packs that were uploaded.
    pub uploaded_bytes: u64,
    /// Objects that sweeps have removed.
    pub removed_objects: u64,
    /// Bytes that warm-up has loaded.
    pub warmed_bytes: u64,
    /// The part of them whose lists were read within an hour.
    pub warmed_read_bytes: u64,
    /// The work of lz4.
    pub lz4: CodecFigures,
    /// The work of zstd.
    pub zstd: CodecFigures,
    /// Why the store is taken to be away, if it is.
    pub failure: Option<String>,
    /// The packs of open segments that could not be read. None are listed while the store is away.
    pub unreadable: Vec<UnreadablePack>,
    /// Why nothing is uploaded or removed, though the store answers.
    pub barrier: Option<String>,
    /// Why the last upload has failed, if it has.
    pub upload_failure: Option<String>,
}

/// A pack that is lost, damaged, archived or silent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnreadablePack {
    /// The collection of its segment.
    pub collection: vicinal_types::CollectionId,
    /// What is wrong. It names the object.
    pub reason: String,
}

impl AddAssign for LevelFigures {
    fn add_assign(&mut self, other: Self) {
        self.hits += other.hits;
        self.misses += other.misses;
        self.bytes += other.bytes;
        self.time += other.time;
    }
}

impl AddAssign for FarWork {
    fn add_assign(&mut self, other: Self) {
        self.trips += other.trips;
        self.requests += other.requests;
        self.l1 += other.l1;
        self.l2 += other.l2;
        self.store += other.store;
    }
}
