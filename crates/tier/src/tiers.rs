//! What all requests of a node share: L1, L2, the store, and the packs that it knows.

mod flights;
mod warmth;

use flights::Flights;
pub(crate) use warmth::{Warmth, Wish};

use crate::counters::{TierFigures, UnreadablePack};
use crate::names::{Held, Hold};
use crate::options::TierOptions;
use crate::pack::Pack;
use crate::store::Store;
use crate::troubles::Troubles;
use bytes::Bytes;
use moka::policy::EvictionPolicy;
use moka::sync::Cache;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::hash::{BuildHasherDefault, DefaultHasher};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;
use vicinal_storage::{Disk, PieceKey};
use vicinal_types::{Clock, CollectionId, Eviction, Threads};

/// By default L1 has the memory limit divided by this.
const L1_PART: u64 = 8;

/// The bytes of an entry of L1 beside its piece.
const ENTRY_BYTES: usize = 256;

/// moka takes no longer time.
const IDLE_MAX: Duration = Duration::from_secs(100 * 365 * 86_400);

/// The parts of a node that its tiers need.
pub struct Surroundings {
    /// The file system.
    pub disk: Arc<dyn Disk>,
    /// The data directory, where the counts of warm-up are kept.
    pub directory: PathBuf,
    /// The source of time.
    pub clock: Arc<dyn Clock>,
    /// Whether a wait takes real time.
    pub threads: Threads,
    /// The id of the node's cluster, which the store's marker must name.
    pub cluster: String,
    /// The node's memory limit.
    pub memory_bytes: u64,
    /// Bytes that differ for each start of each node. The ids of packs come from them.
    pub entropy: Vec<u8>,
}

/// The levels of a node.
pub struct Tiers {
    pub(crate) options: TierOptions,
    pub(crate) around: Surroundings,
    pub(crate) store: Store,
    pub(crate) l1: Cache<PieceKey, Bytes, BuildHasherDefault<DefaultHasher>>,
    pub(crate) flights: Flights,
    /// The sums among the figures. Rank: a leaf.
    pub(crate) counted: Mutex<TierFigures>,
    /// Rank: a leaf.
    pub(crate) troubles: Mutex<Troubles>,
    /// Rank: above `packs` and `counted`.
    pub(crate) warmth: Mutex<Warmth>,
    /// The packs of open segments. Rank: a leaf.
    packs: Mutex<Vec<(CollectionId, Weak<Pack>)>>,
    /// Whether one of them was read since warm-up last looked.
    pub(crate) is_any_read: Arc<AtomicBool>,
    held: Held,
    drawn: AtomicU64,
}

impl Tiers {
    /// Empty caches over a store. It makes no request.
    pub fn new(mut options: TierOptions, around: Surroundings) -> Arc<Self> {
        if options.l1_bytes == 0 {
            options.l1_bytes = around.memory_bytes / L1_PART;
        }
        let weight =
            |_: &_, piece: &Bytes| u32::try_from(piece.len() + ENTRY_BYTES).unwrap_or(u32::MAX);
        let l1 = Cache::builder()
            .max_capacity(options.l1_bytes)
            .weigher(weight)
            .time_to_idle(options.idle.min(IDLE_MAX))
            .eviction_policy(match options.eviction {
                Eviction::Frequency => EvictionPolicy::tiny_lfu(),
                Eviction::Lru => EvictionPolicy::lru(),
            })
            .build_with_hasher(BuildHasherDefault::default());
        let is_used = options.objects.is_some();
        let saved = is_used.then(|| Warmth::load(&*around.disk, &around.directory));
        Arc::new(Self {
            store: Store::new(options.objects.clone(), Arc::clone(&around.clock), around.threads),
            l1,
            flights: Flights::new(options.l1_bytes),
            counted: Mutex::default(),
            troubles: Mutex::default(),
            warmth: Mutex::new(saved.unwrap_or_default()),
            packs: Mutex::default(),
            is_any_read: Arc::default(),
            held: Held::default(),
            drawn: AtomicU64::new(0),
            options,
            around,
        })
    }

    /// Whether the node has a store.
    pub fn has_store(&self) -> bool {
        self.options.objects.is_some()
    }

    /// The settings, with the size of L1 filled in.
    pub fn options(&self) -> &TierOptions {
        &self.options
    }

    /// The time of a trip to the store: a moving average of real ones.
    pub fn trip(&self) -> Duration {
        self.store.trip()
    }

    /// A number that no node draws again.
    pub fn draw(&self) -> u128 {
        let count = self.drawn.fetch_add(1, Ordering::Relaxed).to_le_bytes();
        let time = self.around.clock.unix_micros().to_le_bytes();
        xxhash_rust::xxh3::xxh3_128(&[&self.around.entropy[..], &count, &time].concat())
    }

    /// Notes the pack of an open segment. Sweeps keep it for as long as somebody has it.
    pub fn register(&self, collection: CollectionId, pack: &Arc<Pack>) {
        pack.is_any_read.get_or_init(|| Arc::clone(&self.is_any_read));
        self.packs.lock().push((collection, Arc::downgrade(pack)));
        // It may have been read already.
        self.is_any_read.store(true, Ordering::Release);
    }

    /// Keeps sweeps from removing a pack that no manifest may name.
    pub fn hold(&self, name: &str) -> Hold {
        Hold::new(&self.held, name.to_owned())
    }

    /// The names of the packs that are registered or held.
    pub fn names(&self) -> BTreeSet<String> {
        let held: Vec<_> = self.held.lock().keys().cloned().collect();
        self.packs().iter().map(|(_, pack)| pack.name().to_owned()).chain(held).collect()
    }

    /// The packs of a collection's open segments.
    pub fn packs_of(&self, collection: CollectionId) -> Vec<Arc<Pack>> {
        self.packs().into_iter().filter(|(of, _)| *of == collection).map(|(_, pack)| pack).collect()
    }

    /// The registered packs that somebody still has.
    pub(crate) fn packs(&self) -> Vec<(CollectionId, Arc<Pack>)> {
        let mut packs = self.packs.lock();
        packs.retain(|(_, pack)| pack.strong_count() > 0);
        packs.iter().filter_map(|(collection, pack)| Some((*collection, pack.upgrade()?))).collect()
    }

    /// Bytes of L1, and of pieces on their way.
    pub fn memory_bytes(&self) -> (u64, u64) {
        self.l1.run_pending_tasks();
        (self.l1.weighted_size(), self.flights.bytes())
    }

    /// Offers a piece to L1.
    pub(crate) fn keep_in_l1(&self, key: PieceKey, content: Bytes) {
        self.l1.insert(key, content);
        // Otherwise moka evicts by the real time, and two runs of a seed would differ.
        if self.around.threads == Threads::ByHand {
            self.l1.run_pending_tasks();
        }
    }

    /// Drops every second piece of L1, because memory is short.
    pub fn give_way(&self) {
        self.l1.iter().step_by(2).for_each(|(key, _)| self.l1.invalidate(&*key));
    }

    /// Empties L1 and L2.
    ///
    /// # Errors
    /// `Unavailable` if bytes may be left in L2.
    pub fn erase_caches(&self, cancel: &vicinal_types::Cancel) -> vicinal_types::Result<()> {
        self.l1.iter().for_each(|(key, _)| self.l1.invalidate(&*key));
        self.options.cache.as_ref().map_or(Ok(()), |cache| cache.erase(cancel))
    }

    /// The state of the levels, and their work so far.
    pub fn figures(&self) -> TierFigures {
        let counted = self.counted.lock().clone();
        let failure = self.store.failure().or(counted.failure);
        let is_any = failure.is_none() && !self.troubles.lock().unreadable.is_empty();
        let packs = if is_any { self.packs() } else { Vec::new() };
        let (l1_bytes, troubles) = (self.memory_bytes().0, self.troubles.lock());
        let unreadable = |(collection, pack): &(CollectionId, Arc<Pack>)| {
            let reason = troubles.unreadable.get(pack.name())?.reason.clone();
            Some(UnreadablePack { collection: *collection, reason })
        };
        TierFigures {
            unreadable: packs.iter().filter_map(unreadable).collect(),
            barrier: troubles.barrier.clone(),
            upload_failure: troubles.upload_failure(self.around.clock.now()),
            l1_bytes,
            l1_capacity_bytes: self.options.l1_bytes,
            l2: self.options.cache.as_ref().map(|cache| cache.figures()).unwrap_or_default(),
            failure,
            ..counted
        }
    }
}

impl std::fmt::Debug for Tiers {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Tiers").field("options", &self.options).finish_non_exhaustive()
    }
}
