//! Outcomes of recent writes by request id, so that a retry gets the first attempt's outcome.
//!
//! Which outcomes a command can see depends only on the log. So every replica answers the same,
//! even when it replays the command after a crash. To allow this, an outcome is kept until the
//! files hold every command that could see it.
//!
//! The file that keeps them over a restart has one section, kind 1, version 1:
//! for each outcome, oldest first, little-endian: Raft index (8), request id
//! (16), rows inserted (4), replaced (4), deleted (4), number of places of rows
//! that were left out (4), those places (4 each). Section 2, version 1, has the digest of
//! each outcome's request (4), or zero. It may be missing, and older releases ignore it.

use crate::write::{REUSED_ID, WriteOutcome};
use std::collections::{HashMap, VecDeque};
use std::num::NonZeroU32;
use std::path::Path;
use std::sync::Arc;
use vicinal_storage::{Disk, SectionFile, SectionWriter, SegmentError};
use vicinal_types::limits::{REQUEST_IDS_KEPT, REQUEST_PLACES_KEPT};
use vicinal_types::{Error, ErrorKind, RequestId, Result};

const REQUESTS: u32 = 1;
const DIGESTS: u32 = 2;
const SECTION_VERSION: u16 = 1;
const FIXED_BYTES: usize = 40;

/// Outcomes per block. A block is dropped as a whole, and shared with the flush that writes it.
const BLOCK: usize = 4_096;

/// A hash of what a request asks for, if its maker has made one.
pub(crate) type Digest = Option<NonZeroU32>;

/// The outcomes of recent writes.
#[derive(Debug, Default)]
pub(crate) struct RequestWindow {
    /// Oldest first; all blocks but the last are full.
    blocks: VecDeque<Arc<Vec<Outcome>>>,
    /// The number of outcomes dropped so far.
    gone: u64,
    /// The sequence number of each request's latest outcome, counting dropped outcomes too.
    numbers: HashMap<RequestId, u64>,
}

/// The result of a write. Its position is only stored as the index.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Outcome {
    index: u64,
    request: RequestId,
    digest: Digest,
    inserted: u32,
    replaced: u32,
    deleted: u32,
    left_out: Arc<[u32]>,
    /// Rows left out by this write and those before.
    left_out_so_far: u64,
}

impl RequestWindow {
    /// The outcome of an earlier write with the same id, and its index, for the command at
    /// `index`.
    pub(crate) fn get(&self, request: RequestId, index: u64) -> Option<(u64, WriteOutcome)> {
        let outcome = self.outcome(request)?;
        let left_out_since = self.last()?.left_out_so_far - outcome.left_out_so_far;
        if outcome.index + REQUEST_IDS_KEPT <= index || left_out_since > REQUEST_PLACES_KEPT {
            return None;
        }
        let found = WriteOutcome {
            inserted: u64::from(outcome.inserted),
            replaced: u64::from(outcome.replaced),
            deleted: u64::from(outcome.deleted),
            left_out: outcome.left_out.to_vec(),
            ..WriteOutcome::default()
        };
        Some((outcome.index, found))
    }

    /// Refuses a known id that comes with another request. That changes no row, as a retry does not.
    /// So replicas that know no digests agree.
    pub(crate) fn check_digest(
        &self,
        request: Option<RequestId>,
        digest: Digest,
    ) -> Result<(), (ErrorKind, String)> {
        let first = request.and_then(|request| self.outcome(request)?.digest);
        if first.zip(digest).is_none_or(|(first, digest)| first == digest) {
            return Ok(());
        }
        Err((ErrorKind::Invalid, REUSED_ID.to_owned()))
    }

    fn outcome(&self, request: RequestId) -> Option<&Outcome> {
        let place = usize::try_from(self.numbers.get(&request)? - self.gone).ok()?;
        self.blocks.get(place / BLOCK)?.get(place % BLOCK)
    }

    /// Remembers the outcome of the write at `index`.
    pub(crate) fn insert(
        &mut self,
        index: u64,
        (request, digest): (RequestId, Digest),
        outcome: &WriteOutcome,
    ) {
        // Only a delete by filter can exceed 32 bits. A retry then gets the maximum.
        let count = |rows: u64| u32::try_from(rows).unwrap_or(u32::MAX);
        self.put(Outcome {
            index,
            request,
            digest,
            inserted: count(outcome.inserted),
            replaced: count(outcome.replaced),
            deleted: count(outcome.deleted),
            left_out: shared(&outcome.left_out),
            left_out_so_far: 0,
        });
    }

    fn put(&mut self, mut outcome: Outcome) {
        let before = self.last().map_or(0, |last| last.left_out_so_far);
        outcome.left_out_so_far = before + outcome.left_out.len() as u64;
        if self.blocks.back().is_none_or(|block| block.len() == BLOCK) {
            self.blocks.push_back(Arc::default());
        }
        let full = (self.blocks.len() - 1) * BLOCK;
        if let Some(block) = self.blocks.back_mut() {
            let number = self.gone + (full + block.len()) as u64;
            self.numbers.insert(outcome.request, number);
            Arc::make_mut(block).push(outcome);
        }
    }

    fn last(&self) -> Option<&Outcome> {
        self.blocks.back()?.last()
    }

    /// Drops some outcomes that no command after `durable` can see, if there are any. Commands up
    /// to that index are never replayed.
    pub(crate) fn forget(&mut self, durable: u64) {
        let full = self.blocks.front().filter(|block| block.len() == BLOCK);
        let Some(newest) = full.and_then(|block| block.last()) else { return };
        let is_behind = newest.index + REQUEST_IDS_KEPT <= durable;
        let is_crowded = |left_out| left_out > newest.left_out_so_far + REQUEST_PLACES_KEPT;
        // The limit is almost never reached, which the last outcome shows cheaply.
        let is_crowded = self.last().is_some_and(|last| is_crowded(last.left_out_so_far))
            && is_crowded(self.left_out_until(durable));
        if !is_behind && !is_crowded {
            return;
        }
        let block = self.blocks.pop_front().unwrap_or_default();
        for (number, outcome) in (self.gone..).zip(&*block) {
            // The id may have been used again since.
            if self.numbers.get(&outcome.request) == Some(&number) {
                self.numbers.remove(&outcome.request);
            }
        }
        self.gone += BLOCK as u64;
    }

    /// Rows left out by writes up to `index`.
    fn left_out_until(&self, index: u64) -> u64 {
        let is_within = |outcome: &Outcome| outcome.index <= index;
        let blocks = self.blocks.partition_point(|block| block.first().is_some_and(is_within));
        let block = blocks.checked_sub(1).and_then(|at| self.blocks.get(at));
        let last = block.and_then(|block| block[..block.partition_point(is_within)].last());
        last.map_or(0, |outcome| outcome.left_out_so_far)
    }

    /// Outcomes of writes up to `index`, to be written to a file.
    pub(crate) fn up_to(&self, index: u64) -> Remembered {
        Remembered { blocks: self.blocks.iter().cloned().collect(), index }
    }

    /// Bytes that it takes in memory.
    pub(crate) fn bytes(&self) -> usize {
        let capacity: usize = self.blocks.iter().map(|block| block.capacity()).sum();
        let first = self.blocks.front().and_then(|block| block.first());
        let places = first.zip(self.last()).map_or(0, |(first, last)| {
            let behind = last.left_out_so_far - first.left_out_so_far;
            first.left_out.len() + usize::try_from(behind).unwrap_or(usize::MAX / 8)
        });
        let number = size_of::<(RequestId, u64)>() + 1;
        capacity * size_of::<Outcome>() + self.numbers.capacity() * number + places * 4
    }

    /// Reads a file written by [`Remembered::write`].
    ///
    /// # Errors
    /// `Corrupt` if the file is damaged.
    pub(crate) fn read(disk: &dyn Disk, path: &Path, file: u64) -> Result<Self> {
        let file = SectionFile::open(disk, path, file)?;
        let section = file.section(REQUESTS)?;
        let digests = file.has_section(DIGESTS).then(|| file.section(DIGESTS)).transpose()?;
        let digests = digests.iter().flat_map(|section| section.bytes.as_chunks().0);
        let mut digests = digests.map(|digest| NonZeroU32::new(u32::from_le_bytes(*digest)));
        let mut window = Self::default();
        let mut rest = &section.bytes[..];
        while !rest.is_empty() {
            let Some((outcome, after)) = decode(rest) else {
                let path = path.display();
                return Err(Error::corrupt(format!(
                    "request ids in {path} are not as they were written"
                )));
            };
            window.put(Outcome { digest: digests.next().flatten(), ..outcome });
            rest = after;
        }
        Ok(window)
    }
}

/// A shared list. Nearly all are empty, and those allocate nothing.
fn shared(places: &[u32]) -> Arc<[u32]> {
    if places.is_empty() { Arc::default() } else { places.into() }
}

/// The outcomes up to an index, to be written to a file.
pub(crate) struct Remembered {
    blocks: Vec<Arc<Vec<Outcome>>>,
    index: u64,
}

impl Remembered {
    fn outcomes(&self) -> impl Iterator<Item = &Outcome> {
        let all = self.blocks.iter().flat_map(|block| block.iter());
        all.take_while(|outcome| outcome.index <= self.index)
    }

    /// Whether there is nothing to write.
    pub(crate) fn is_empty(&self) -> bool {
        self.outcomes().next().is_none()
    }

    /// Writes the outcomes and makes the file durable.
    pub(crate) fn write(
        &self,
        disk: &Arc<dyn Disk>,
        path: &Path,
        file: u64,
    ) -> Result<u64, SegmentError> {
        let mut writer = SectionWriter::create(Arc::clone(disk), path, file)?;
        writer.begin(REQUESTS, SECTION_VERSION)?;
        for outcome in self.outcomes() {
            let places = u32::try_from(outcome.left_out.len()).expect("at most a write's rows");
            writer.write(&outcome.index.to_le_bytes())?;
            writer.write(&outcome.request.0)?;
            for number in [outcome.inserted, outcome.replaced, outcome.deleted, places] {
                writer.write(&number.to_le_bytes())?;
            }
            for place in &*outcome.left_out {
                writer.write(&place.to_le_bytes())?;
            }
        }
        if self.outcomes().any(|outcome| outcome.digest.is_some()) {
            writer.begin(DIGESTS, SECTION_VERSION)?;
            for outcome in self.outcomes() {
                writer.write(&outcome.digest.map_or(0, NonZeroU32::get).to_le_bytes())?;
            }
        }
        writer.finish()
    }
}

fn decode(bytes: &[u8]) -> Option<(Outcome, &[u8])> {
    let (fixed, rest) = bytes.split_first_chunk::<FIXED_BYTES>()?;
    let number = |at: usize| fixed[at..at + 4].try_into().map_or(0, u32::from_le_bytes);
    let (places, rest) = rest.split_at_checked(number(36) as usize * 4)?;
    let outcome = Outcome {
        index: u64::from_le_bytes(fixed[..8].try_into().ok()?),
        request: RequestId(fixed[8..24].try_into().ok()?),
        digest: None,
        inserted: number(24),
        replaced: number(28),
        deleted: number(32),
        left_out: places.as_chunks().0.iter().map(|place| u32::from_le_bytes(*place)).collect(),
        left_out_so_far: 0,
    };
    Some((outcome, rest))
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_storage::SimDisk;

    fn id(number: u64) -> RequestId {
        RequestId(u128::from(number).to_le_bytes())
    }

    fn outcome(inserted: u64, left_out: Vec<u32>) -> WriteOutcome {
        WriteOutcome { inserted, left_out, ..WriteOutcome::default() }
    }

    fn through_a_file(remembered: &Remembered) -> RequestWindow {
        let disk: Arc<dyn Disk> = Arc::new(SimDisk::new(1));
        remembered.write(&disk, Path::new("a.req"), 7).expect("a disk that works");
        RequestWindow::read(&*disk, Path::new("a.req"), 7).expect("what was written")
    }

    #[test]
    fn outcomes_come_back_from_their_file_up_to_an_index() {
        let mut window = RequestWindow::default();
        for index in 1..=5 {
            window.insert(index, (id(index), None), &outcome(index, vec![3, 9]));
        }
        let read = through_a_file(&window.up_to(3));
        assert_eq!(read.get(id(3), 6), Some((3, outcome(3, vec![3, 9]))));
        assert_eq!(read.get(id(4), 6), None);
        assert!(window.up_to(0).is_empty() && !window.up_to(1).is_empty());
    }

    #[test]
    fn an_id_with_another_request_is_refused_also_after_a_restart() {
        let (mut window, digest) = (RequestWindow::default(), NonZeroU32::new);
        window.insert(1, (id(1), None), &outcome(1, Vec::new()));
        window.insert(2, (id(2), digest(7)), &outcome(1, Vec::new()));
        for window in [&through_a_file(&window.up_to(2)), &window] {
            let passes = |(number, of)| window.check_digest(Some(id(number)), digest(of)).is_ok();
            assert_eq!([(1, 8), (2, 7), (2, 0), (2, 8)].map(passes), [true, true, true, false]);
        }
    }

    #[test]
    fn the_same_retries_are_known_when_the_log_is_applied_again() {
        let (durable, applied) = (10_000, REQUEST_IDS_KEPT + 50_000);
        let mut window = RequestWindow::default();
        for index in 1..=applied {
            window.forget(durable);
            window.insert(index, (id(index), None), &outcome(1, Vec::new()));
        }
        let again = through_a_file(&window.up_to(durable));
        for first in [durable - 5_000, durable] {
            for window in [&window, &again] {
                assert!(window.get(id(first), first + REQUEST_IDS_KEPT - 1).is_some());
                assert!(window.get(id(first), first + REQUEST_IDS_KEPT).is_none());
            }
        }
        let before = window.numbers.len();
        (0..20).for_each(|_| window.forget(applied));
        assert_eq!(before - window.numbers.len(), 12 * BLOCK, "the rest may be asked for");
        assert!(window.get(id(applied - REQUEST_IDS_KEPT + 1), applied).is_some());
    }

    #[test]
    fn writes_that_leave_out_many_rows_are_forgotten_sooner() {
        let mut window = RequestWindow::default();
        let places: Vec<u32> = (0..4_096).collect();
        let fitting = REQUEST_PLACES_KEPT / 4_096;
        for index in 1..=fitting + 1 {
            window.insert(index, (id(index), None), &outcome(0, places.clone()));
        }
        assert!(window.get(id(1), fitting + 2).is_some());
        window.insert(fitting + 2, (id(fitting + 2), None), &outcome(0, places));
        assert!(
            window.get(id(1), fitting + 3).is_none() && window.get(id(2), fitting + 3).is_some()
        );
    }

    #[test]
    fn an_id_that_comes_again_after_its_time_has_its_new_outcome() {
        let mut window = RequestWindow::default();
        let late = REQUEST_IDS_KEPT + 1;
        window.insert(1, (id(1), None), &outcome(1, Vec::new()));
        assert_eq!(window.get(id(1), late), None);
        window.insert(late, (id(1), None), &outcome(2, Vec::new()));
        for index in 1..=BLOCK as u64 {
            window.insert(late + index, (id(1 + index), None), &outcome(1, Vec::new()));
        }
        let again = late + 5_000;
        window.insert(again, (id(1), None), &outcome(3, Vec::new()));
        window.forget(again + REQUEST_IDS_KEPT - 1);
        assert_eq!(window.gone, BLOCK as u64, "its first two outcomes are gone");
        let found = window.get(id(1), again + REQUEST_IDS_KEPT - 1);
        assert_eq!(found, Some((again, outcome(3, Vec::new()))));
    }
}
