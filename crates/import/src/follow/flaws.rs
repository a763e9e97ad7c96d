//! Counts and names the rows that are not as in the table.

use super::events::{Event, Flawed, Report};
use super::saved::{Marks, Saved};
use std::collections::HashSet;
use std::sync::{Mutex, MutexGuard, PoisonError};
use vicinal_sources::postgres::Key;
use vicinal_terminal::output;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// So many rows of a kind are told apart in memory, where they take 20 MB. Further ones are only counted.
const KNOWN_MAX: usize = 1 << 20;

/// And so many in the state.
const SAVED_MAX: usize = 1_000;

/// What becomes of a row with a value that cannot be written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Policy {
    KeepRow,
    LeaveOut,
    Stop,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Lack {
    Row,
    Value,
    Embedding,
}

pub(super) struct Flaw {
    pub(super) key: Key,
    pub(super) lack: Lack,
    pub(super) reason: String,
}

pub(super) struct Flaws {
    /// By [`Lack`]. Guards only this value.
    marks: Mutex<[Marks; 3]>,
    /// So many rows of a kind are named.
    named_max: usize,
    report: Report,
}

impl Flaws {
    /// Refused texts are not in the state, since each start tries them again.
    pub(super) fn new(saved: &Saved, named_max: usize, report: Report) -> Self {
        let marks =
            Mutex::new([saved.left_out.clone(), saved.incomplete.clone(), Marks::default()]);
        Self { marks, named_max, report }
    }

    pub(super) fn counts(&self) -> Flawed {
        let [left_out, incomplete, refused] = self.marks().each_ref().map(Marks::count);
        Flawed { left_out, incomplete, refused }
    }

    pub(super) fn has(&self, lack: Lack, key: &Key) -> bool {
        self.marks()[lack as usize].hashes.contains(&hash(key))
    }

    /// Takes in all flaws of one kind that some rows have now.
    pub(super) fn replace<'a>(
        &self,
        lack: Lack,
        keys: impl IntoIterator<Item = &'a Key>,
        found: &[Flaw],
    ) {
        let marks = &mut self.marks()[lack as usize];
        let mut known = HashSet::new();
        if !marks.hashes.is_empty() {
            known.extend(keys.into_iter().map(hash).filter(|hash| marks.hashes.remove(hash)));
        }
        for Flaw { key, reason, .. } in found.iter().filter(|flaw| flaw.lack == lack) {
            let count = marks.hashes.len();
            if count < KNOWN_MAX {
                marks.hashes.insert(hash(key));
            } else {
                marks.counted = marks.count() + 1;
            }
            if known.contains(&hash(key)) {
                continue;
            }
            if count < self.named_max {
                let kind = ["bad row", "value left out", "no embedding"][lack as usize];
                output::note(format_args!("{kind}: {key}: {reason}"));
            } else if count == self.named_max {
                output::note("further such rows are only counted; --check lists them all");
            }
        }
    }

    /// A comparison of all rows finds them again.
    pub(super) fn clear(&self) {
        *self.marks() = Default::default();
    }

    /// Tells the state and the status.
    pub(super) fn publish(&self, saved: &mut Saved) {
        [saved.left_out, saved.incomplete, _] = self.marks().each_ref().map(|marks| Marks {
            hashes: marks.hashes.iter().take(SAVED_MAX).copied().collect(),
            counted: if marks.count() > SAVED_MAX { marks.count() } else { 0 },
        });
        (self.report)(Event::Flawed(self.counts()));
    }

    fn marks(&self) -> MutexGuard<'_, [Marks; 3]> {
        self.marks.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn hash(key: &Key) -> u64 {
    xxh3_64_with_seed(
        key.id.as_bytes(),
        xxh3_64(key.tenant.as_deref().unwrap_or_default().as_bytes()),
    )
}
