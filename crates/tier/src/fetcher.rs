//! Reads pieces for one request, from the nearest level that has them.

mod requests;

use crate::counters::{FarWork, LevelFigures};
use crate::format;
use crate::pack::Pack;
use crate::tiers::Tiers;
use crate::troubles::Unreadable;
use bytes::Bytes;
use parking_lot::Mutex;
use requests::{Request, in_rounds, requests};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;
use vicinal_storage::{ObjectRange, PieceKey};
use vicinal_types::{Cancel, Error, ErrorKind, Result};

/// One piece of a pack.
#[derive(Clone, Copy, Debug)]
pub struct Piece<'a> {
    /// The pack.
    pub pack: &'a Pack,
    /// The piece's position in it, from 0.
    pub number: u32,
}

/// The farthest level that a thread may wait for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reach {
    /// It does not wait.
    L1,
    /// The SSD.
    L2,
    /// The store.
    Store,
}

/// Which caches keep what is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Caching {
    /// L1 and L2.
    Both,
    /// Only L2.
    L2,
    /// Neither. This is for long reads, which would push out everything else.
    Neither,
}

/// The reads of one request.
#[derive(Debug)]
pub struct Fetcher {
    tiers: Arc<Tiers>,
    reach: Reach,
    cancel: Cancel,
    /// Whether its work counts among the node's reads.
    is_counted: bool,
    /// Whether each trip gets only half of the time that is left.
    spares_time: bool,
    /// Rank: a leaf.
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    work: FarWork,
    has_missed: bool,
    /// The packs that could not be read, with the reason.
    lost: BTreeMap<String, String>,
}

/// Takes the position of a piece among those asked for, and its content.
type Take<'a> = dyn FnMut(usize, &Bytes) -> Result<()> + 'a;

impl Caching {
    /// A read of more bytes is a long one.
    pub const LONG_BYTES: u64 = 16 << 20;
}

impl Piece<'_> {
    fn key(&self) -> PieceKey {
        self.pack.key(self.number)
    }

    /// Its size in the store.
    pub fn bytes(&self) -> u64 {
        self.pack.bytes_of(self.number..self.number + 1)
    }
}

impl Fetcher {
    /// A fetcher that has read nothing.
    pub fn new(tiers: &Arc<Tiers>, reach: Reach, cancel: Cancel) -> Self {
        let (tiers, state) = (Arc::clone(tiers), Mutex::default());
        Self { tiers, reach, cancel, is_counted: true, spares_time: false, state }
    }

    /// The same for a request that goes on without lost packs. One that is silent then leaves time
    /// for the others.
    #[must_use]
    pub fn sparing_time(mut self) -> Self {
        self.spares_time = true;
        self
    }

    /// A fetcher for warm-up and audits, whose reads are no hits or misses of users.
    pub fn uncounted(tiers: &Arc<Tiers>, cancel: Cancel) -> Self {
        let (tiers, state) = (Arc::clone(tiers), Mutex::default());
        Self { tiers, reach: Reach::Store, cancel, is_counted: false, spares_time: false, state }
    }

    /// The farthest level that it waits for.
    pub fn reach(&self) -> Reach {
        self.reach
    }

    /// Calls `take` once for each piece, in any order. All that miss share their trips to the
    /// store, up to 32 MiB in each.
    ///
    /// # Errors
    /// `Unavailable` if a piece is beyond the reach, see [`has_missed`](Self::has_missed), or the
    /// store is away. `Corrupt`, naming the object, if the store's bytes are wrong. Those of `take`.
    pub fn each(&self, pieces: &[Piece<'_>], caching: Caching, take: &mut Take<'_>) -> Result<()> {
        if pieces.is_empty() {
            return Ok(());
        }
        let began = self.now();
        let cached: Vec<_> = pieces.iter().map(|piece| self.tiers.l1.get(&piece.key())).collect();
        let mut missing: Vec<_> = (0..pieces.len()).filter(|at| cached[*at].is_none()).collect();
        let figures = self.figures(&cached, began);
        self.state.lock().work.l1 += figures;
        if !missing.is_empty() && self.reach == Reach::L1 {
            return Err(self.miss());
        }
        for (at, content) in cached.into_iter().enumerate() {
            content.map_or(Ok(()), |content| take(at, &content))?;
        }
        missing.sort_unstable_by_key(|at| pieces[*at].key());
        for round in in_rounds(&missing, |at| pieces[*at].bytes()) {
            let mut left = self.read_l2(pieces, round, caching, take)?;
            if !left.is_empty() && self.reach < Reach::Store {
                return Err(self.miss());
            }
            while !left.is_empty() {
                left = self.read(pieces, &left, caching, take)?;
            }
        }
        Ok(())
    }

    /// Whether a read has failed only because its piece was beyond the reach. The request should
    /// begin again on a thread that may wait longer.
    pub fn has_missed(&self) -> bool {
        self.state.lock().has_missed
    }

    /// Why a pack could not be read, if that happened.
    pub fn loss(&self, pack: &Pack) -> Option<String> {
        self.state.lock().lost.get(pack.name()).cloned()
    }

    /// The number of packs that could not be read.
    pub fn lost_count(&self) -> usize {
        self.state.lock().lost.len()
    }

    /// Its work so far.
    pub fn work(&self) -> FarWork {
        self.state.lock().work
    }

    /// Reads pieces that both caches lack. Returns those that another thread was to read, and gave up.
    fn read(
        &self,
        pieces: &[Piece<'_>],
        wanted: &[usize],
        caching: Caching,
        take: &mut Take<'_>,
    ) -> Result<Vec<usize>> {
        let mut claim = self.tiers.flights.claim(wanted.iter().map(|at| pieces[*at].key()));
        let (claimed, others): (Vec<_>, Vec<_>) =
            (0..wanted.len()).partition(|at| claim.is_own(*at));
        let mut own = Vec::with_capacity(claimed.len());
        for at in claimed {
            // Another thread's read may have ended since this one missed the caches.
            let (l1, key) = (&self.tiers.l1, pieces[wanted[at]].key());
            let Some(content) = l1.contains_key(&key).then(|| l1.get(&key)).flatten() else {
                own.push(at);
                continue;
            };
            claim.land(at, &content);
            take(wanted[at], &content)?;
        }
        let (of_own, before): (Vec<_>, _) =
            (own.iter().map(|at| pieces[wanted[*at]]).collect(), self.work().trips);
        self.read_own(&of_own, caching, &mut |at, content| {
            if caching == Caching::Both {
                self.tiers.keep_in_l1(of_own[at].key(), content.clone());
            }
            claim.land(own[at], content);
            take(wanted[own[at]], content)
        })?;
        claim.release();
        if others.is_empty() {
            return Ok(Vec::new());
        }
        let (began, cancel) = (self.now(), self.for_trip());
        let landed = others.iter().map(|at| {
            let pack = pieces[wanted[*at]].pack;
            claim.wait(*at, &cancel).map_err(|stopped| self.lose(pack, stopped.into()))
        });
        let landed = landed.collect::<Result<Vec<_>>>()?;
        let mut state = self.state.lock();
        state.work.trips = state.work.trips.max(before + 1);
        state.work.store += LevelFigures { bytes: 0, misses: 0, ..self.figures(&landed, began) };
        drop(state);
        let mut left = Vec::new();
        for (at, content) in others.iter().map(|at| wanted[*at]).zip(landed) {
            match content {
                Some(content) => take(at, &content)?,
                None => left.push(at),
            }
        }
        Ok(left)
    }

    /// Reads pieces from the store that no other thread is reading.
    fn read_own(&self, pieces: &[Piece<'_>], caching: Caching, take: &mut Take<'_>) -> Result<()> {
        let mut missing: Vec<_> = (0..pieces.len()).collect();
        // A piece that fails its checksum is read once more.
        for _ in 0..2 {
            let (requests, mut damaged) = (requests(pieces, &missing), Vec::new());
            for round in in_rounds(&requests, Request::bytes) {
                self.read_store(pieces, round, caching, (&mut damaged, take))?;
            }
            missing = damaged;
        }
        let error = |piece: Piece<'_>| {
            let (object, offset) = (&piece.pack.object, piece.key().offset);
            let what = format!("{object} in the store fails its checksum at byte {offset}");
            self.lose_piece(piece, damage(&what))
        };
        // Each pack with a damaged piece is noted as lost.
        let errors: Vec<_> = missing.iter().map(|at| error(pieces[*at])).collect();
        errors.into_iter().next().map_or(Ok(()), Err)
    }

    /// Takes the wanted pieces that L2 has, and returns the others. It claims none, so it never
    /// depends on a thread that waits for the store.
    fn read_l2(
        &self,
        pieces: &[Piece<'_>],
        wanted: &[usize],
        caching: Caching,
        take: &mut Take<'_>,
    ) -> Result<Vec<usize>> {
        let Some(cache) = &self.tiers.options.cache else { return Ok(wanted.to_vec()) };
        let keys: Vec<_> = wanted.iter().map(|at| pieces[*at].key()).collect();
        let began = self.now();
        let stored = cache.load(&keys, &self.cancel);
        let open = |(key, stored): (&PieceKey, Option<Bytes>)| self.open(*key, &stored?, "L2");
        let opened: Vec<_> = keys.iter().zip(stored).map(open).collect();
        let figures = self.figures(&opened, began);
        self.state.lock().work.l2 += figures;
        metrics::histogram!("vicinal_tier_wait_seconds", "level" => "l2").record(figures.time);
        let mut missing = Vec::new();
        for ((at, key), content) in wanted.iter().zip(keys).zip(opened) {
            let Some(content) = content else {
                missing.push(*at);
                continue;
            };
            take(*at, &content)?;
            if caching == Caching::Both {
                self.tiers.l1.insert(key, content);
            }
        }
        Ok(missing)
    }

    /// Makes requests at the same time. Adds the pieces that fail their checksum to `damaged`.
    fn read_store(
        &self,
        pieces: &[Piece<'_>],
        requests: &[Request<'_>],
        caching: Caching,
        (damaged, take): (&mut Vec<usize>, &mut Take<'_>),
    ) -> Result<()> {
        let (bytes, began) = (requests.iter().map(Request::bytes).sum(), self.now());
        let ranges: Vec<ObjectRange<'_>> = requests.iter().map(Request::range).collect();
        let reserved = self.tiers.flights.reserve(bytes, &self.cancel).map_err(Error::from);
        let read =
            reserved.and_then(|room| Ok((room, self.tiers.store.read(&ranges, &self.for_trip())?)));
        let (_reserved, (bodies, (trips, count))) = read.map_err(|error| {
            self.state.lock().work.store.misses += requests.iter().map(Request::len).sum::<u64>();
            requests.iter().fold(error, |error, request| self.lose(request.pack, error))
        })?;
        let time = self.now().saturating_duration_since(began);
        metrics::histogram!("vicinal_tier_wait_seconds", "level" => "store").record(time);
        let (mut store, mut outcome) = (LevelFigures { time, ..LevelFigures::default() }, Ok(()));
        for (request, body) in requests.iter().zip(bodies) {
            let first = pieces[request.first()];
            let Ok(body) = body.map_err(|error| outcome = Err(self.failure(first, error))) else {
                store.misses += request.len();
                continue;
            };
            store.bytes += body.len() as u64;
            for (at, stored) in request.cut(pieces, &body) {
                let Some(content) = self.open(pieces[at].key(), stored, "the store") else {
                    damaged.push(at);
                    continue;
                };
                store.hits += 1;
                if let Some(cache) =
                    self.tiers.options.cache.as_ref().filter(|_| caching != Caching::Neither)
                {
                    cache.keep(pieces[at].key(), Bytes::copy_from_slice(stored));
                }
                take(at, &content)?;
            }
        }
        self.state.lock().work += FarWork { trips, requests: count, store, ..FarWork::default() };
        outcome
    }

    fn open(&self, key: PieceKey, stored: &[u8], level: &str) -> Option<Bytes> {
        let content = format::open(key, stored);
        if content.is_none() {
            let mut counted = self.tiers.counted.lock();
            counted.damaged_pieces += 1;
            // A broken SSD has millions of them.
            if counted.damaged_pieces.is_power_of_two() {
                let count = counted.damaged_pieces;
                tracing::warn!(
                    "a piece from {level} fails its checksum and is read from the store; {count} have so far"
                );
            }
        }
        content
    }

    /// What it means that the store has not given a part of a pack.
    fn failure(&self, piece: Piece<'_>, error: Error) -> Error {
        let kind = error.kind();
        if matches!(kind, ErrorKind::Deadline | ErrorKind::Cancelled) {
            return self.lose(piece.pack, error);
        }
        if !matches!(kind, ErrorKind::NotFound | ErrorKind::Corrupt) {
            let error = Error::unavailable(format!("far values cannot be read: {error}"));
            return self.lose_piece(piece, error);
        }
        // In a directory that is not mounted, nothing is lost.
        match self.tiers.check_marker(&self.cancel) {
            Ok(()) => self.lose_piece(piece, damage(&error.to_string())),
            Err(away) => self.lose(piece.pack, away),
        }
    }

    /// Like [`lose`](Self::lose), for a fault of the pack that the node's doctor is to know.
    fn lose_piece(&self, Piece { pack, number }: Piece<'_>, error: Error) -> Error {
        let found =
            Unreadable { piece: Some(number), reason: error.to_string(), tried: self.now() };
        self.tiers.troubles.lock().unreadable.insert(pack.name().to_owned(), found);
        self.lose(pack, error)
    }

    /// The end of one wait for the store.
    fn for_trip(&self) -> Cancel {
        let (clock, left) = (&self.tiers.around.clock, self.cancel.time_left());
        match self.cancel.deadline().filter(|_| self.spares_time) {
            Some(end) => Cancel::new(Arc::clone(clock), Some(end - left / 2)).within(&self.cancel),
            None => self.cancel.clone(),
        }
    }

    /// Notes that a pack could not be read, unless the caller has gone.
    fn lose(&self, pack: &Pack, error: Error) -> Error {
        if error.kind() != ErrorKind::Cancelled {
            self.state.lock().lost.insert(pack.name().to_owned(), error.to_string());
        }
        error
    }

    fn miss(&self) -> Error {
        self.state.lock().has_missed = true;
        Error::unavailable(
            "far values are not in the caches, and this thread may not wait for them",
        )
    }

    fn figures(&self, found: &[Option<Bytes>], began: Instant) -> LevelFigures {
        let hits = found.iter().flatten().count() as u64;
        let bytes = found.iter().flatten().map(|piece| piece.len() as u64).sum();
        let time = self.now().saturating_duration_since(began);
        LevelFigures { hits, misses: found.len() as u64 - hits, bytes, time }
    }

    fn now(&self) -> Instant {
        self.tiers.around.clock.now()
    }
}

impl Drop for Fetcher {
    fn drop(&mut self) {
        let State { work, has_missed, .. } = self.state.get_mut();
        // After a miss the request begins again, and would count its pieces twice.
        if self.is_counted && !*has_missed && *work != FarWork::default() {
            let mut counted = self.tiers.counted.lock();
            counted.reads += *work;
            // A store that lacked its marker is back once it gives all pieces.
            if work.store.hits > 0 && work.store.misses == 0 {
                counted.failure = None;
            }
        }
    }
}

fn damage(what: &str) -> Error {
    Error::corrupt(format!(
        "{what}; `vicinal store verify` names the lost rows; put a good copy in its place, or restore a snapshot"
    ))
}
