//! A node's tiers with all that outlasts them, and packs whose pieces tell their number.

use bytes::Bytes;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use vicinal_storage::{Disk as _, SimDisk, SimObjects, SimPieceCache, StoreFaults};
use vicinal_tier::{
    Caching, Content, FarWork, Fetcher, ListPieces, Pack, Piece, Reach, StoredPack, Surroundings,
    TierOptions, Tiers, name_prefix,
};
use vicinal_types::{Cancel, ErrorKind, GroupId, Result, SegmentId, TestClock, Threads};

/// Bytes that the store holds of a piece beside its content.
pub(crate) const TRAILER_BYTES: u64 = 12;

pub(crate) const AWAY: StoreFaults =
    StoreFaults { one_in: 0, is_away: true, hangs: false, is_full: false, denies: false };

/// Gives each start its own entropy.
static STARTS: AtomicU64 = AtomicU64::new(0);

pub(crate) struct Node {
    pub(crate) store: SimObjects,
    pub(crate) clock: Arc<TestClock>,
    pub(crate) disk: SimDisk,
    pub(crate) options: TierOptions,
    pub(crate) cluster: &'static str,
    pub(crate) tiers: Arc<Tiers>,
}

impl Node {
    /// A node with an L1 of 256 MiB and no L2, whose store has its marker.
    pub(crate) fn new() -> Self {
        Self::with(TierOptions::default())
    }

    pub(crate) fn with_l2(l2: &SimPieceCache, l1_bytes: u64) -> Self {
        Self::with(TierOptions {
            cache: Some(Arc::new(l2.clone())),
            l1_bytes,
            ..Default::default()
        })
    }

    pub(crate) fn with(options: TierOptions) -> Self {
        let node = Self::on(&SimObjects::new(1), "first", options);
        node.tiers.mark(&Cancel::never()).expect("an empty store");
        node
    }

    /// A node of some cluster that has made no request.
    pub(crate) fn on(store: &SimObjects, cluster: &'static str, options: TierOptions) -> Self {
        let options = TierOptions { objects: Some(Arc::new(store.clone())), ..options };
        let (clock, disk) = (Arc::default(), SimDisk::new(1));
        disk.create_dir_all("data".as_ref()).expect("an empty disk");
        let tiers = start(&options, &disk, &clock, cluster);
        Self { store: store.clone(), clock, disk, options, cluster, tiers }
    }

    /// Starts again with an empty L1.
    pub(crate) fn restart(&mut self) {
        self.tiers = start(&self.options, &self.disk, &self.clock, self.cluster);
    }

    /// Uploads a pack for a segment of shard 1. Its first half are the codes of its lists, and its
    /// second half their values.
    pub(crate) fn upload(
        &self,
        segment: u64,
        pieces: u32,
        bytes: usize,
    ) -> (Arc<Pack>, StoredPack) {
        let mut contents = (0..pieces).map(|number| Ok(Content::Dense(content(number, bytes))));
        let prefix = name_prefix(GroupId(1), SegmentId(segment));
        let made =
            self.tiers.upload((&prefix, 0), &mut contents, &Cancel::never()).expect("an upload");
        let one = |piece: u32| piece..piece + 1;
        let list = |at| ListPieces { codes: one(at), values: vec![one(pieces / 2 + at)] };
        let lists = (0..pieces / 2).map(list).collect();
        (Arc::new(Pack::new(&made.stored.name, made.id, made.ends, lists)), made.stored)
    }

    pub(crate) fn pack(&self, pieces: u32, bytes: usize) -> Arc<Pack> {
        self.upload(1, pieces, bytes).0
    }

    pub(crate) fn fetcher(&self, reach: Reach) -> Fetcher {
        Fetcher::new(&self.tiers, reach, Cancel::never())
    }

    /// Reads pieces as a search does.
    pub(crate) fn read(&self, pack: &Pack, numbers: &[u32]) -> Result<FarWork> {
        fetch(&self.fetcher(Reach::Store), pack, numbers, Caching::Both)
    }

    /// The outcome of some work, and the requests that the store got meanwhile.
    pub(crate) fn counting<T>(&self, work: impl FnOnce() -> T) -> (T, u64) {
        let before = self.store.requests();
        (work(), self.store.requests() - before)
    }

    /// Flips a bit of an object.
    pub(crate) fn flip(&self, object: &str, at: usize) {
        self.store.edit(|objects| {
            let mut bytes = objects[object].to_vec();
            bytes[at] ^= 1;
            objects.insert(object.to_owned(), bytes.into());
        });
    }
}

fn start(
    options: &TierOptions,
    disk: &SimDisk,
    clock: &Arc<TestClock>,
    cluster: &str,
) -> Arc<Tiers> {
    let around = Surroundings {
        disk: Arc::new(disk.clone()),
        directory: "data".into(),
        clock: Arc::clone(clock) as _,
        threads: Threads::ByHand,
        cluster: cluster.to_owned(),
        memory_bytes: 2 << 30,
        entropy: STARTS.fetch_add(1, Ordering::Relaxed).to_le_bytes().to_vec(),
    };
    Tiers::new(options.clone(), around)
}

fn content(number: u32, bytes: usize) -> Vec<u8> {
    number.to_le_bytes().repeat(bytes / 4)
}

/// Reads pieces, and checks that each comes once and with its own content.
pub(crate) fn fetch(
    fetcher: &Fetcher,
    pack: &Pack,
    numbers: &[u32],
    caching: Caching,
) -> Result<FarWork> {
    let pieces: Vec<_> = numbers.iter().map(|&number| Piece { pack, number }).collect();
    let mut times = vec![0; numbers.len()];
    fetcher.each(&pieces, caching, &mut |at, found: &Bytes| {
        let bytes = usize::try_from(pieces[at].bytes() - TRAILER_BYTES).expect("a small piece");
        assert!(*found == content(numbers[at], bytes), "piece {} is changed", numbers[at]);
        times[at] += 1;
        Ok(())
    })?;
    assert!(times.iter().all(|times| *times == 1), "{times:?}");
    Ok(fetcher.work())
}

#[track_caller]
pub(crate) fn refused<T>(outcome: Result<T>, kind: ErrorKind, words: &str) {
    let error = outcome.map(drop).expect_err(words);
    assert!(
        error.kind() == kind && error.to_string().contains(words),
        "{:?}: {error}",
        error.kind()
    );
}
