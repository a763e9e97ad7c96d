//! Loads pieces into the caches before anybody asks for them.

use crate::fetcher::{Caching, Fetcher, Piece};
use crate::pack::Pack;
use crate::tiers::{Tiers, Warmth, Wish};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use vicinal_types::{Cancel, CollectionId, Result, Threads, WarmUp};

/// A strategy loads at most so many lists, into this part of the caches.
const LISTS_MAX: usize = 1_000;
const STRATEGY_PART: u64 = 4;

/// Warm-up has this part of the store's requests.
const REQUESTS_PART: usize = 4;

/// The bytes of one step. L2 drops writes when much more is queued.
const STEP_BYTES: u64 = 4 << 20;

/// The counts are taken and saved this often.
const COUNT_S: u64 = 60;

/// Before each step, warm-up waits up to so many pauses for other reads to end.
const YIELDS_MAX: usize = 20;
const YIELD: Duration = Duration::from_millis(10);

/// Wishes beyond this number are dropped, since the caches could not hold them.
const WISHES_MAX: usize = 4_096;

/// The outcome of warming a collection on one node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Warmed {
    /// The size of its packs.
    pub far_bytes: u64,
    /// The part that the caches have room for, and now hold.
    pub cached_bytes: u64,
    /// The part of that which came from the store.
    pub loaded_bytes: u64,
}

/// Pieces of a pack, and the list that they belong to.
struct Stretch<'a> {
    pack: &'a Pack,
    list: Option<usize>,
    pieces: Range<u32>,
}

impl Tiers {
    /// Notes what was read, and lets the strategies plan. Call it a few times a second. Returns
    /// whether [`work`](Self::work) must be called, which is never asked for twice at once.
    pub fn tend(&self) -> bool {
        if !self.has_store() {
            return false;
        }
        let (now_s, mut warmth) = (self.now_s(), self.warmth.lock());
        let is_count_due = warmth.counted_s.is_none_or(|at_s| now_s.abs_diff(at_s) >= COUNT_S);
        // A node may have thousands of packs that nobody reads.
        let has_news = self.is_any_read.swap(false, Ordering::Acquire) || is_count_due;
        let packs = if has_news { self.packs() } else { Vec::new() };
        let mut wishes = Vec::new();
        if warmth.counted_s.is_none() && self.uses(WarmUp::Frequency) && !packs.is_empty() {
            wishes.push(Wish::Hottest);
        }
        let read = packs.iter().filter(|(_, pack)| pack.is_read.swap(false, Ordering::Relaxed));
        for collection in read.map(|(collection, _)| *collection).collect::<BTreeSet<_>>() {
            let followers = warmth.habits.note_read(collection, now_s).into_iter();
            wishes
                .extend(followers.filter(|_| self.uses(WarmUp::Correlation)).map(Wish::Collection));
        }
        if self.uses(WarmUp::Time) {
            wishes.extend(warmth.habits.due(now_s).into_iter().map(Wish::Collection));
        }
        if is_count_due {
            self.counted.lock().warmed_read_bytes += warmth.count(&packs, now_s);
        }
        warmth.wishes.extend(wishes);
        warmth.wishes.truncate(WISHES_MAX);
        let has_work = warmth.is_unsaved || !warmth.wishes.is_empty();
        has_work && !std::mem::replace(&mut warmth.is_working, true)
    }

    /// Saves the counts, and loads what the strategies wish. It may take long.
    pub fn work(self: &Arc<Self>, cancel: &Cancel) {
        loop {
            self.save();
            let mut warmth = self.warmth.lock();
            let Some(wish) = warmth.wishes.pop_front().filter(|_| cancel.check().is_ok()) else {
                warmth.is_working = false;
                return;
            };
            drop(warmth);
            if let Err(error) = self.grant(&wish, cancel) {
                tracing::debug!("a warm-up is left out: {error}");
            }
        }
    }

    /// Saves the latest counts, before the node stops.
    pub fn close(&self) {
        if self.has_store() {
            let packs = self.packs();
            self.warmth.lock().count(&packs, self.now_s());
            self.save();
        }
    }

    /// Notes the pack of a merge. Its codes are loaded if the collection is being read.
    pub fn note_merged(&self, collection: CollectionId, pack: &Arc<Pack>) {
        let mut warmth = self.warmth.lock();
        if self.uses(WarmUp::Frequency) && warmth.habits.is_in_use(collection, self.now_s()) {
            warmth.wishes.push_back(Wish::Codes(Arc::downgrade(pack)));
        }
    }

    /// Loads packs, codes first, as far as the caches have room.
    ///
    /// # Errors
    /// As [`Fetcher::each`].
    pub fn warm(self: &Arc<Self>, packs: &[&Pack], cancel: &Cancel) -> Result<Warmed> {
        let hottest = self.warmth.lock().hottest(packs);
        let rest =
            packs.iter().map(|pack| Stretch { pack, list: None, pieces: 0..pack.piece_count() });
        let stretches = all_codes(packs).chain(values(&hottest)).chain(rest);
        // L2 frees whole blocks, and rounds pieces up to pages.
        let warmed = self.load(stretches, self.room(cancel) / 4 * 3, cancel)?;
        Ok(Warmed { far_bytes: packs.iter().map(|pack| pack.bytes()).sum(), ..warmed })
    }

    fn grant(self: &Arc<Self>, wish: &Wish, cancel: &Cancel) -> Result<Warmed> {
        let is_wished = |(collection, pack): &(CollectionId, Arc<Pack>)| match wish {
            Wish::Hottest => true,
            Wish::Collection(wished) => wished == collection,
            Wish::Codes(wished) => wished.as_ptr() == Arc::as_ptr(pack),
        };
        let packs: Vec<_> = self.packs().into_iter().filter(is_wished).collect();
        let packs: Vec<&Pack> = packs.iter().map(|(_, pack)| &**pack).collect();
        let mut hottest = self.warmth.lock().hottest(&packs);
        hottest.truncate(LISTS_MAX);
        let codes = hottest.iter().map(|&(pack, list)| codes(pack, list));
        // A pack that a merge has made since the last visit has no counts.
        let unread =
            packs.iter().filter(|pack| hottest.iter().all(|(of, _)| !std::ptr::eq(*of, **pack)));
        let unread: Vec<_> = unread.copied().filter(|_| !matches!(wish, Wish::Hottest)).collect();
        let stretches = codes.chain(all_codes(&unread)).chain(values(&hottest));
        self.load(stretches, self.room(cancel) / STRATEGY_PART, cancel)
    }

    /// Loads the first pieces that fit into `room` bytes. The very first also go to L1.
    fn load<'a>(
        self: &Arc<Self>,
        stretches: impl Iterator<Item = Stretch<'a>>,
        room: u64,
        cancel: &Cancel,
    ) -> Result<Warmed> {
        let requests = (self.store.objects()?.requests_max() / REQUESTS_PART).max(1);
        // If L2 is too small, the room is that of L1.
        let l2 = self.options.cache.as_ref().filter(|cache| cache.figures().capacity_bytes >= room);
        let l1_room = if l2.is_some() { self.options.l1_bytes / 2 } else { room };
        let (mut seen, mut warmed) = (BTreeSet::new(), Warmed::default());
        let mut step = Step::default();
        for (piece, list) in stretches.flat_map(Stretch::pieces) {
            let key = piece.pack.key(piece.number);
            if !seen.insert(key) {
                continue;
            }
            if warmed.cached_bytes + piece.bytes() > room {
                break;
            }
            warmed.cached_bytes += piece.bytes();
            let caching = if warmed.cached_bytes <= l1_room { Caching::Both } else { Caching::L2 };
            let is_in_l2 = l2.is_some_and(|cache| cache.may_have(key));
            if self.l1.contains_key(&key) || (is_in_l2 && caching == Caching::L2) {
                continue;
            }
            if !step.takes(piece, caching, requests) {
                warmed.loaded_bytes += self.take_step(std::mem::take(&mut step), cancel)?;
            }
            step.add(piece, list, caching);
        }
        warmed.loaded_bytes += self.take_step(step, cancel)?;
        Ok(warmed)
    }

    /// Returns the bytes that came from the store.
    fn take_step(self: &Arc<Self>, step: Step<'_>, cancel: &Cancel) -> Result<u64> {
        let Some(caching) = step.caching else { return Ok(0) };
        let is_busy = |_: &usize| self.flights.bytes() > 0 && self.around.threads == Threads::Own;
        (0..YIELDS_MAX).take_while(is_busy).for_each(|_| std::thread::park_timeout(YIELD));
        cancel.check()?;
        let fetcher = Fetcher::uncounted(self, cancel.clone());
        fetcher.each(&step.pieces, caching, &mut |_, _| Ok(()))?;
        self.options.cache.iter().for_each(|cache| cache.settle(cancel));
        let (now_s, mut warmth) = (self.now_s(), self.warmth.lock());
        for (piece, list) in step.pieces.iter().zip(step.lists) {
            list.inspect(|list| warmth.note_warmed(piece.pack, *list, piece.bytes(), now_s));
        }
        self.counted.lock().warmed_bytes += step.bytes;
        Ok(fetcher.work().store.bytes.min(step.bytes))
    }

    fn save(&self) {
        let mut warmth = self.warmth.lock();
        if std::mem::take(&mut warmth.is_unsaved) {
            let bytes = serde_json::to_vec(&*warmth).expect("names and numbers are always JSON");
            drop(warmth);
            Warmth::save(&self.around.disk, &self.around.directory, &bytes);
        }
    }

    /// The size of the larger cache, once L2 is open.
    fn room(&self, cancel: &Cancel) -> u64 {
        let l2 = self.options.cache.as_ref().inspect(|cache| cache.settle(cancel));
        l2.map_or(0, |cache| cache.figures().capacity_bytes).max(self.options.l1_bytes)
    }

    fn uses(&self, strategy: WarmUp) -> bool {
        self.options.warm_up.contains(&strategy)
    }

    fn now_s(&self) -> u64 {
        self.around.clock.unix_micros() / 1_000_000
    }
}

/// Pieces that are loaded together.
#[derive(Default)]
struct Step<'a> {
    pieces: Vec<Piece<'a>>,
    lists: Vec<Option<usize>>,
    caching: Option<Caching>,
    bytes: u64,
    /// Runs of pieces that follow each other. Each is about one request.
    runs: usize,
}

impl<'a> Step<'a> {
    fn follows(&self, piece: Piece<'_>) -> bool {
        let last = self.pieces.last();
        last.is_some_and(|last| {
            std::ptr::eq(last.pack, piece.pack) && last.number + 1 == piece.number
        })
    }

    fn takes(&self, piece: Piece<'_>, caching: Caching, requests: usize) -> bool {
        let has_room = self.bytes < STEP_BYTES && (self.runs < requests || self.follows(piece));
        has_room && self.caching.is_none_or(|own| own == caching)
    }

    fn add(&mut self, piece: Piece<'a>, list: Option<usize>, caching: Caching) {
        self.runs += usize::from(!self.follows(piece));
        self.bytes += piece.bytes();
        self.caching = Some(caching);
        self.pieces.push(piece);
        self.lists.push(list);
    }
}

impl<'a> Stretch<'a> {
    fn pieces(self) -> impl Iterator<Item = (Piece<'a>, Option<usize>)> {
        self.pieces.map(move |number| (Piece { pack: self.pack, number }, self.list))
    }
}

fn codes(pack: &Pack, list: usize) -> Stretch<'_> {
    Stretch { pack, list: Some(list), pieces: pack.lists[list].codes.clone() }
}

fn all_codes<'a>(packs: &[&'a Pack]) -> impl Iterator<Item = Stretch<'a>> {
    packs.iter().flat_map(|pack| (0..pack.lists.len()).map(|list| codes(pack, list)))
}

fn values<'a>(lists: &[(&'a Pack, usize)]) -> impl Iterator<Item = Stretch<'a>> {
    lists.iter().flat_map(|&(pack, list)| {
        let ranges = pack.lists[list].values.iter().cloned();
        ranges.map(move |pieces| Stretch { pack, list: Some(list), pieces })
    })
}
