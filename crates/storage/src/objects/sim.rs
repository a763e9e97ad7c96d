//! A store and a cache in memory, which fail by a seed.

use super::{CacheFigures, ObjectRange, Objects, PieceCache, PieceKey};
use crate::rng::Rng;
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use vicinal_types::{Cancel, Error, Result};

/// The pause between two looks at a store that hangs.
const LOOK: Duration = Duration::from_millis(1);

/// A simulated store. Clones are the same store.
#[derive(Clone, Debug)]
pub struct SimObjects {
    state: Arc<Mutex<State>>,
}

/// How a [`SimObjects`] fails.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StoreFaults {
    /// One request in this many fails; 0: none. It is refused, answers too late, has its body cut,
    /// or has its effect and loses the answer.
    pub one_in: u64,
    /// Every request fails at once.
    pub is_away: bool,
    /// Every request waits until this is cleared or the caller gives up. It needs real threads.
    pub hangs: bool,
    /// Every write fails for lack of room.
    pub is_full: bool,
    /// Every request fails for wrong keys.
    pub denies: bool,
}

/// What is wrong with one object of a [`SimObjects`]. Its bytes stay as they are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ObjectFault {
    /// Reads do not find it.
    Lost,
    /// Reads get a flipped bit at this offset, modulo its size.
    Damaged(u64),
    /// Reads are refused.
    Archived,
    /// Reads get no answer in the time that a request has.
    Slow,
    /// Reads wait until the caller gives up. It needs real threads.
    Hanging,
}

#[derive(Debug)]
struct State {
    broken: BTreeMap<String, ObjectFault>,
    ignores_conditions: bool,
    objects: BTreeMap<String, Bytes>,
    faults: StoreFaults,
    rng: Rng,
    requests: u64,
    removed: Vec<String>,
}

impl SimObjects {
    /// An empty store without faults.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        let (objects, faults, removed, broken, ignores_conditions) = Default::default();
        let (rng, requests) = (Rng(seed), 0);
        let state = State { broken, ignores_conditions, objects, faults, rng, requests, removed };
        Self { state: Arc::new(Mutex::new(state)) }
    }

    /// Another store with the same objects and no faults.
    #[must_use]
    pub fn copy(&self, seed: u64) -> Self {
        let copy = Self::new(seed);
        copy.state.lock().objects = self.state.lock().objects.clone();
        copy
    }

    /// Sets the faults of later requests.
    pub fn set_faults(&self, faults: StoreFaults) {
        self.state.lock().faults = faults;
    }

    /// Gives an object a fault, or mends it.
    pub fn set_object_fault(&self, name: &str, fault: Option<ObjectFault>) {
        let broken = &mut self.state.lock().broken;
        broken.remove(name);
        broken.extend(fault.map(|fault| (name.to_owned(), fault)));
    }

    /// Lets every later `create` replace its object, as some stores do.
    pub fn ignore_conditions(&self) {
        self.state.lock().ignores_conditions = true;
    }

    /// The requests so far, failed ones included.
    #[must_use]
    pub fn requests(&self) -> u64 {
        self.state.lock().requests
    }

    /// The objects that requests have removed, in order.
    #[must_use]
    pub fn removed(&self) -> Vec<String> {
        self.state.lock().removed.clone()
    }

    /// Reads or changes the objects behind the back of their users.
    pub fn edit<T>(&self, edit: impl FnOnce(&mut BTreeMap<String, Bytes>) -> T) -> T {
        edit(&mut self.state.lock().objects)
    }

    /// Runs one request, unless a fault comes first.
    fn request<T>(
        &self,
        name: &str,
        cancel: &Cancel,
        run: impl FnOnce(&mut State) -> Result<T>,
    ) -> Result<T> {
        self.state.lock().requests += 1;
        while self.state.lock().hangs(name) {
            cancel.check()?;
            std::thread::park_timeout(LOOK);
        }
        let mut state = self.state.lock();
        let StoreFaults { one_in, is_away, denies, .. } = state.faults;
        let failed = |cause| Err(Error::unavailable(format!("{name} in the store: {cause}")));
        if denies {
            return Err(Error::denied(format!("{name} in the store: 403, the key is unknown")));
        }
        if is_away {
            return failed("the connection was refused");
        }
        if one_in == 0 || state.rng.below(one_in) > 0 {
            return run(&mut state);
        }
        match state.rng.below(4) {
            0 => failed("503, slow down"),
            1 => failed("no answer came in time"),
            2 => failed("the body was cut"),
            _ => run(&mut state).and_then(|_| failed("the answer was lost")),
        }
    }
}

impl State {
    fn hangs(&self, name: &str) -> bool {
        self.faults.hangs || self.broken.get(name) == Some(&ObjectFault::Hanging)
    }

    fn object(&self, name: &str) -> Result<Bytes> {
        let missing = || Error::not_found(format!("the store has no {name}"));
        let object = self.objects.get(name).ok_or_else(missing)?;
        match self.broken.get(name) {
            None => Ok(object.clone()),
            Some(ObjectFault::Lost) => Err(missing()),
            Some(ObjectFault::Damaged(at)) => {
                let mut bytes = object.to_vec();
                bytes[usize::try_from(at % object.len() as u64).expect("below a length")] ^= 1;
                Ok(bytes.into())
            }
            Some(ObjectFault::Archived) => {
                Err(Error::denied(format!("{name} in the store: 403 InvalidObjectState")))
            }
            Some(ObjectFault::Slow | ObjectFault::Hanging) => {
                Err(Error::unavailable(format!("{name} in the store: no answer came in time")))
            }
        }
    }

    fn write(&mut self, name: &str, bytes: Bytes) -> Result<()> {
        if self.faults.is_full {
            return Err(Error::exhausted(format!("the store has no room for {name}")));
        }
        self.objects.insert(name.to_owned(), bytes);
        Ok(())
    }
}

impl Objects for SimObjects {
    fn read(&self, ranges: &[ObjectRange<'_>], cancel: &Cancel) -> Vec<Result<Bytes>> {
        let read = |ObjectRange { name, bytes }: &ObjectRange<'_>| {
            self.request(name, cancel, |state| {
                let (object, at) = (state.object(name)?, |at| usize::try_from(at).ok());
                let part = at(bytes.start).zip(at(bytes.end)).and_then(|(a, b)| object.get(a..b));
                let short = || Error::corrupt(format!("{name} ends before byte {}", bytes.end));
                part.map(|part| object.slice_ref(part)).ok_or_else(short)
            })
        };
        ranges.iter().map(read).collect()
    }

    fn get(&self, name: &str, cancel: &Cancel) -> Result<Bytes> {
        self.request(name, cancel, |state| state.object(name))
    }

    fn put(
        &self,
        name: &str,
        _: u64,
        parts: &mut dyn Iterator<Item = Result<Bytes>>,
        cancel: &Cancel,
    ) -> Result<()> {
        let bytes = parts.collect::<Result<Vec<_>>>()?.concat();
        self.request(name, cancel, |state| state.write(name, bytes.into()))
    }

    fn create(&self, name: &str, bytes: Bytes, cancel: &Cancel) -> Result<bool> {
        self.request(name, cancel, |state| {
            let is_new = state.ignores_conditions || !state.objects.contains_key(name);
            if is_new { state.write(name, bytes).map(|()| true) } else { Ok(false) }
        })
    }

    fn list(&self, folder: &str, cancel: &Cancel) -> Result<Vec<(String, u64)>> {
        self.request(folder, cancel, |state| {
            let prefix = format!("{folder}/");
            let within = state.objects.iter().filter(|(name, _)| name.starts_with(&prefix));
            Ok(within.map(|(name, bytes)| (name.clone(), bytes.len() as u64)).collect())
        })
    }

    fn remove(&self, name: &str, cancel: &Cancel) -> Result<()> {
        self.request(name, cancel, |state| {
            state.removed.extend(state.objects.remove_entry(name).map(|(name, _)| name));
            Ok(())
        })
    }

    fn requests_max(&self) -> usize {
        128
    }
}

/// A simulated L2 that forgets its oldest pieces. Clones are the same cache.
#[derive(Clone, Debug)]
pub struct SimPieceCache {
    capacity_bytes: u64,
    pieces: Arc<Mutex<Pieces>>,
}

#[derive(Debug, Default)]
struct Pieces {
    by_key: BTreeMap<PieceKey, Bytes>,
    by_age: VecDeque<PieceKey>,
    bytes: u64,
}

impl SimPieceCache {
    /// An empty cache.
    #[must_use]
    pub fn new(capacity_bytes: u64) -> Self {
        Self { capacity_bytes, pieces: Arc::default() }
    }

    /// Flips one bit of every piece.
    pub fn flip_bits(&self, seed: u64) {
        let mut rng = Rng(seed);
        for piece in self.pieces.lock().by_key.values_mut() {
            let mut bytes = piece.to_vec();
            let at = usize::try_from(rng.below(bytes.len() as u64)).expect("below a length");
            bytes[at] ^= 1 << rng.below(8);
            *piece = bytes.into();
        }
    }
}

impl PieceCache for SimPieceCache {
    fn load(&self, keys: &[PieceKey], _: &Cancel) -> Vec<Option<Bytes>> {
        let pieces = self.pieces.lock();
        keys.iter().map(|key| pieces.by_key.get(key).cloned()).collect()
    }

    fn may_have(&self, key: PieceKey) -> bool {
        self.pieces.lock().by_key.contains_key(&key)
    }

    fn keep(&self, key: PieceKey, bytes: Bytes) {
        let Pieces { by_key, by_age, bytes: all } = &mut *self.pieces.lock();
        *all += bytes.len() as u64;
        match by_key.insert(key, bytes) {
            Some(replaced) => *all -= replaced.len() as u64,
            None => by_age.push_back(key),
        }
        while *all > self.capacity_bytes {
            let oldest = by_age.pop_front().and_then(|key| by_key.remove(&key));
            *all -= oldest.expect("the bytes are those of pieces").len() as u64;
        }
    }

    fn settle(&self, _: &Cancel) {}

    fn erase(&self, _: &Cancel) -> Result<()> {
        *self.pieces.lock() = Pieces::default();
        Ok(())
    }

    fn figures(&self) -> CacheFigures {
        let (capacity_bytes, disk_bytes) = (self.capacity_bytes, self.pieces.lock().bytes);
        CacheFigures { capacity_bytes, disk_bytes, dropped_writes: 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{check_objects, check_piece_cache};

    #[test]
    fn both_keep_their_contracts() {
        check_objects(&SimObjects::new(1), 200_000);
        check_piece_cache(&SimPieceCache::new(16 << 20));
    }
}
