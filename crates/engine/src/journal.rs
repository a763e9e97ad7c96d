//! What the engine notes about one request: its phases, its plan and its commands.
//!
//! A journal holds figures and the names of columns, and never a value of the request.

use parking_lot::Mutex;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;
use vicinal_planner::Way;
use vicinal_planner::advice::MissingIndex;
use vicinal_types::{Clock, NodeId, SegmentId, ShardId, Stopwatch};

/// The segments and the commands that a journal keeps. A trace with more would be hard to read.
pub const NOTES_MAX: usize = 16;

/// Shared by the request's record and the threads that work for it.
pub struct Journal {
    stopwatch: Stopwatch,
    clock: Arc<dyn Clock>,
    /// Rank: a leaf.
    notes: Mutex<Notes>,
}

/// The notes of a request.
#[derive(Clone, Debug, Default)]
pub struct Notes {
    /// The predicted thread time of a search, with its filter. 0 if its cost is not known ahead.
    pub predicted_nanos: u64,
    /// The segments with the highest predicted cost.
    pub segments: Vec<SegmentNote>,
    /// Pages that a search read from the disk.
    pub pages: u64,
    /// The time that it waited for them.
    pub page_nanos: u64,
    /// The index that would speed up its filter. Only slow filters are looked at.
    pub missing_index: Option<Box<MissingIndex>>,
    /// The first commands of a write.
    pub commands: Vec<CommandNote>,
}

/// How a search went through one segment.
#[derive(Clone, Copy, Debug)]
pub struct SegmentNote {
    /// Its place in the search's view.
    pub(crate) at: u32,
    /// Its shard.
    pub shard: ShardId,
    /// Its number in the shard.
    pub segment: SegmentId,
    /// Rows that are not deleted.
    pub rows: u32,
    /// The kind of its index.
    pub index: &'static str,
    /// The ways that meet the request, cheapest first, with the predicted nanoseconds of all queries.
    pub ways: [Option<(Way, f32)>; 3],
    /// The thread time that it took. 0 if a GPU, the store's pool or a shared scan did the work.
    pub nanos: u64,
}

/// The way of one command to its shard.
#[derive(Clone, Copy, Debug)]
pub struct CommandNote {
    /// The shard.
    pub shard: ShardId,
    /// The node that was asked last.
    pub leader: NodeId,
    /// How often it was sent.
    pub attempts: u32,
    /// When it was first sent, from the request's start.
    pub start: Duration,
    /// When it had its outcome.
    pub end: Option<Duration>,
}

impl Journal {
    /// Starts now.
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        Self { stopwatch: Stopwatch::new(Arc::clone(&clock)), clock, notes: Mutex::default() }
    }

    /// The time since the start.
    pub fn age(&self) -> Duration {
        self.clock.now().saturating_duration_since(self.start())
    }

    /// Takes the notes away.
    pub fn take(&self) -> Notes {
        std::mem::take(&mut self.notes.lock())
    }

    /// Shows the notes so far.
    pub fn read<T>(&self, look: impl FnOnce(&Notes) -> T) -> T {
        look(&self.notes.lock())
    }

    pub(crate) fn write(&self, change: impl FnOnce(&mut Notes)) {
        change(&mut self.notes.lock());
    }

    /// Keeps a segment, if it is among the costliest.
    pub(crate) fn note_segment(&self, note: SegmentNote) {
        let segments = &mut self.notes.lock().segments;
        if segments.len() < NOTES_MAX {
            segments.reserve_exact(1);
            return segments.push(note);
        }
        let cheapest = segments.iter_mut().min_by_key(|kept| kept.predicted_nanos());
        if let Some(kept) = cheapest.filter(|kept| kept.predicted_nanos() < note.predicted_nanos())
        {
            *kept = note;
        }
    }

    /// Notes that a command is sent to a node.
    pub(crate) fn note_attempt(&self, shard: ShardId, leader: NodeId) {
        let now = self.age();
        let commands = &mut self.notes.lock().commands;
        if let Some(note) = commands.iter_mut().find(|note| note.shard == shard) {
            (note.leader, note.attempts, note.end) = (leader, note.attempts + 1, None);
        } else if commands.len() < NOTES_MAX {
            commands.push(CommandNote { shard, leader, attempts: 1, start: now, end: None });
        }
    }

    /// Notes that a command has its outcome.
    pub(crate) fn note_outcome(&self, shard: ShardId) {
        let now = self.age();
        let commands = &mut self.notes.lock().commands;
        commands.iter_mut().filter(|of| of.shard == shard).for_each(|of| of.end = Some(now));
    }
}

impl Deref for Journal {
    type Target = Stopwatch;

    fn deref(&self) -> &Stopwatch {
        &self.stopwatch
    }
}

impl SegmentNote {
    /// The predicted time of the way that was taken.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it saturates")]
    pub fn predicted_nanos(&self) -> u64 {
        self.ways[0].map_or(0, |(_, nanos)| nanos as u64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::{GroupId, SystemClock};

    #[test]
    fn the_costliest_segments_are_kept() {
        let journal = Journal::new(Arc::new(SystemClock));
        for at in (0..40_u8).map(|at| at * 5 % 41) {
            journal.note_segment(SegmentNote {
                at: at.into(),
                shard: GroupId(1),
                segment: SegmentId(at.into()),
                rows: 1,
                index: "flat",
                ways: [Some((Way::Scan, at.into())), None, None],
                nanos: 0,
            });
        }
        let mut kept: Vec<_> = journal.take().segments.iter().map(|note| note.at).collect();
        kept.sort_unstable();
        assert_eq!(kept, Vec::from_iter((24..=40).filter(|at| *at != 36)));
    }
}
