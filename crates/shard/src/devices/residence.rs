//! Chooses the rows to keep on devices: those that save the most CPU time per byte.

use super::lists::{ListPace, Probes};
use parking_lot::Mutex;
use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::{Arc, Weak};
use vicinal_index::{Vectors, are_same_rows};
use vicinal_planner::Line;
use vicinal_segment::{BuiltIndex, SegmentFile};
use vicinal_types::ColumnId;

/// Decay factor per round for recorded search time. With rounds of 250 ms, the time halves in a
/// minute.
const KEPT: f64 = 0.997;

/// Time to read a byte from a file and copy it to a device, at 4 GB/s. Rows are worth copying once
/// their recent CPU search time exceeds the copy time.
const COPY_BYTE_NANOS: f64 = 0.25;

/// Rows evict others only if they are worth this many times as much. Otherwise they would keep
/// evicting each other.
const BETTER: f64 = 2.0;

/// A column is forgotten when its recent search time decays below this.
const FORGOTTEN_NANOS: f64 = 1_000.0;

/// Maximum number of rounds before a failed copy is retried.
const PAUSE_MAX: u32 = 1_024;

/// Identifies a vector column of a sealed segment by the segment's address. The address is not
/// reused while an entry exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Key(usize, ColumnId);

/// Rows on a device.
#[derive(Clone)]
pub(super) struct Held {
    pub(super) rows: Vectors,
    /// The number of the device.
    pub(super) device: usize,
    /// The time of a batch as a function of its query count.
    pub(super) pace: Line,
    /// The index whose lists are also on the device, if any, and the cost of searching them.
    pub(super) lists: Option<(Weak<BuiltIndex>, ListPace)>,
}

impl Held {
    /// The faster way to run `queries` queries: in lists, if the device has the right ones, or over
    /// all rows.
    pub(super) fn soonest(&self, probes: Option<Probes>, queries: usize) -> (Line, Option<Probes>) {
        let line = |probes: &Probes| {
            let (index, pace) = self.lists.as_ref()?;
            let is_there = index.as_ptr() == Arc::as_ptr(&probes.index);
            is_there.then(|| pace.line(probes.lists))
        };
        let queries = queries as f64;
        let listed = probes.and_then(|probes| Some((line(&probes)?, Some(probes))));
        let sooner = listed.filter(|(line, _)| line.nanos(queries) < self.pace.nanos(queries));
        sooner.unwrap_or((self.pace, None))
    }
}

struct Entry {
    sealed: Weak<SegmentFile>,
    bytes: u64,
    /// CPU time that recent searches took, or would have taken.
    nanos: f64,
    held: Option<Held>,
    /// The index whose lists searches probe, and whether copying them was already tried.
    listed: Weak<BuiltIndex>,
    is_tried: bool,
    /// Rounds until a copy is retried, and the length of the previous pause.
    pause: u32,
    last_pause: u32,
}

/// Tracks the columns that are searched.
#[derive(Default)]
pub(super) struct Residence {
    /// Rank: only an accelerator's own locks are taken while it is held.
    entries: Mutex<HashMap<Key, Entry>>,
}

/// A column that is on a device, or could be.
#[derive(Clone, Copy, Debug)]
struct Column {
    key: Key,
    bytes: u64,
    nanos: f64,
    device: Option<usize>,
}

/// A column worth copying, and the columns to evict for it.
#[derive(Debug, PartialEq, Eq)]
struct Move {
    load: Key,
    evict: Vec<Key>,
}

impl Residence {
    /// Records the CPU time that a search of a column would take, and returns the device's copy, if
    /// any. `bytes` gives the size of rows on a device.
    pub(super) fn ask(
        &self,
        sealed: &Arc<SegmentFile>,
        column: ColumnId,
        nanos: f64,
        probes: Option<&Probes>,
        bytes: impl Fn(&Vectors) -> u64,
    ) -> Option<Held> {
        let key = Key(Arc::as_ptr(sealed).addr(), column);
        let mut entries = self.entries.lock();
        let entry = entries.entry(key).or_insert_with(|| Entry {
            sealed: Arc::downgrade(sealed),
            bytes: sealed.rows.vectors(column).map_or(0, |part| bytes(&part.vectors)),
            nanos: 0.0,
            held: None,
            listed: Weak::new(),
            is_tried: false,
            pause: 0,
            last_pause: 0,
        });
        entry.nanos += nanos;
        if let Some(probes) = probes.filter(|of| entry.listed.as_ptr() != Arc::as_ptr(&of.index)) {
            (entry.listed, entry.is_tried) = (Arc::downgrade(&probes.index), false);
        }
        entry.held.clone()
    }

    /// Forgets columns that have not been searched for a long time. Rows no longer count as
    /// resident if their segment is gone, or if `home` does not find them on their device. Returns
    /// the rows of segments that are gone, for eviction.
    pub(super) fn round(&self, home: impl Fn(&Vectors) -> Option<usize>) -> Vec<Vectors> {
        let mut gone = Vec::new();
        self.entries.lock().retain(|_, entry| {
            entry.nanos *= KEPT;
            entry.pause = entry.pause.saturating_sub(1);
            if entry.sealed.strong_count() == 0 {
                gone.extend(entry.held.take().map(|held| held.rows));
                return false;
            }
            entry.held.take_if(|held| home(&held.rows) != Some(held.device));
            entry.held.is_some() || entry.nanos > FORGOTTEN_NANOS
        });
        gone
    }

    /// The next rows worth copying to a device, and the rows to evict for them. `free` is the free
    /// memory of each working device.
    pub(super) fn next(&self, free: &[Option<u64>]) -> Option<(Key, Vectors, Vec<Vectors>)> {
        let mut entries = self.entries.lock();
        let columns = entries.iter().filter(|(_, entry)| entry.pause == 0);
        let column = |(key, entry): (&Key, &Entry)| Column {
            key: *key,
            bytes: entry.bytes,
            nanos: entry.nanos,
            device: entry.held.as_ref().map(|held| held.device),
        };
        let Move { load, evict } = choose(columns.map(column).collect(), free)?;
        let sealed = entries.get(&load)?.sealed.upgrade()?;
        let rows = sealed.rows.vectors(load.1)?.vectors.clone();
        let given_up = evict.iter().filter_map(|key| entries.get_mut(key)?.held.take());
        Some((load, rows, given_up.map(|held| held.rows).collect()))
    }

    /// Notes that rows are on a device now, or that they could not be copied.
    pub(super) fn loaded(&self, key: Key, held: Option<Held>) {
        if let Some(entry) = self.entries.lock().get_mut(&key) {
            match &held {
                Some(_) => entry.last_pause = 0,
                None => entry.wait_longer(),
            }
            (entry.held, entry.is_tried) = (held, false);
        }
    }

    /// The next resident rows whose lists should be copied and have not been tried yet.
    pub(super) fn next_lists(&self) -> Option<(Key, Vectors, Arc<BuiltIndex>)> {
        let mut entries = self.entries.lock();
        entries.iter_mut().find_map(|(key, entry)| {
            let held = entry.held.as_mut().filter(|_| !entry.is_tried)?;
            let index = entry.listed.upgrade()?;
            // The lists of any other index are dropped.
            held.lists = None;
            entry.is_tried = true;
            Some((*key, held.rows.clone(), index))
        })
    }

    /// Records that the lists are now on the device with their rows.
    pub(super) fn listed(&self, key: Key, index: &Arc<BuiltIndex>, pace: ListPace) {
        let mut entries = self.entries.lock();
        if let Some(held) = entries.get_mut(&key).and_then(|entry| entry.held.as_mut()) {
            held.lists = Some((Arc::downgrade(index), pace));
        }
    }

    /// After a failure, leaves searches of these rows to the CPU until they are copied again.
    pub(super) fn distrust(&self, rows: &Vectors) {
        for entry in self.entries.lock().values_mut() {
            if entry.held.take_if(|held| are_same_rows(&held.rows, rows)).is_some() {
                entry.wait_longer();
            }
        }
    }
}

impl Entry {
    fn wait_longer(&mut self) {
        self.last_pause = (2 * self.last_pause).clamp(1, PAUSE_MAX);
        self.pause = self.last_pause;
    }
}

/// The column that saves the most CPU time per byte, among those that are worth copying and that
/// fit, possibly after evicting others.
fn choose(mut columns: Vec<Column>, free: &[Option<u64>]) -> Option<Move> {
    let worth = |column: &Column| column.nanos / column.bytes.max(1) as f64;
    columns.sort_by(|a, b| worth(b).total_cmp(&worth(a)).then(a.key.cmp(&b.key)));
    let is_wanted = |column: &&Column| {
        column.device.is_none() && column.nanos > column.bytes as f64 * COPY_BYTE_NANOS
    };
    columns.iter().filter(is_wanted).find_map(|wanted| {
        let mut devices: Vec<_> =
            free.iter().enumerate().filter_map(|(device, free)| Some((device, (*free)?))).collect();
        devices.sort_by_key(|(_, free)| Reverse(*free));
        devices.into_iter().find_map(|(device, mut room)| {
            let mut evict = Vec::new();
            let mut lost = 0.0;
            let held = columns.iter().rev().filter(|column| column.device == Some(device));
            for held in held {
                if room >= wanted.bytes {
                    break;
                }
                room += held.bytes;
                lost += held.nanos;
                evict.push(held.key);
            }
            let is_worth_it = room >= wanted.bytes && lost * BETTER <= wanted.nanos;
            is_worth_it.then_some(Move { load: wanted.key, evict })
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Bytes, nanoseconds and the device of each column.
    fn chosen(columns: &[(u64, f64, Option<usize>)], free: &[Option<u64>]) -> Option<Move> {
        let column = |(at, &(bytes, nanos, device))| Column { key: key(at), bytes, nanos, device };
        choose(columns.iter().enumerate().map(column).collect(), free)
    }

    fn key(at: usize) -> Key {
        Key(at, ColumnId(1))
    }

    #[test]
    fn what_spares_most_for_each_byte_is_copied_first() {
        let load = |at, evict: &[usize]| {
            Some(Move { load: key(at), evict: evict.iter().map(|at| key(*at)).collect() })
        };
        let columns = [(1_000, 1e6, None), (100, 5e5, None), (100, 10.0, None)];
        assert_eq!(chosen(&columns, &[Some(2_000)]), load(1, &[]));
        assert_eq!(chosen(&columns[..1], &[Some(999)]), None, "no room");
        assert_eq!(chosen(&columns[2..], &[Some(999)]), None, "not worth a copy");
        assert_eq!(chosen(&columns, &[None]), None, "the device is lost");
        // Evicts less valuable columns, the least valuable first, on either device.
        let columns = [(600, 1e6, None), (500, 4e5, Some(0)), (400, 1e5, Some(1))];
        assert_eq!(chosen(&columns, &[Some(100), Some(200)]), load(0, &[2]));
        assert_eq!(chosen(&columns, &[Some(100), None]), load(0, &[1]));
        let columns = [(600, 7e5, None), (500, 4e5, Some(0))];
        assert_eq!(chosen(&columns, &[Some(100)]), None, "not by so little");
    }
}
