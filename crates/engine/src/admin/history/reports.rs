//! What the replicas tell of their past, and of their files.

use super::asking::{Replica, first_answers};
use super::asks::Ask;
use crate::engine::Engine;
use crate::handle::CollectionHandle;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use vicinal_shard::{PastFigures, Verified, WriteNote};
use vicinal_types::{Cancel, GroupId, NodeId, Result, ShardId};

/// The writes that a history lists.
const WRITES_MAX: usize = 100;

pub(super) type Described = (PastFigures, Vec<WriteNote>);

/// The past of a collection.
#[derive(Clone, Debug, Default)]
pub struct History {
    /// The earliest moment in reach. 0 if all is.
    pub earliest_micros: u64,
    /// Its size, for one replica of each shard.
    pub bytes: u64,
    /// The last writes that had a filter or ended many rows, the latest first.
    pub writes: Vec<PastWrite>,
}

/// A write with its parts in all shards.
#[derive(Clone, Debug, Default)]
pub struct PastWrite {
    /// Its time.
    pub micros: u64,
    /// The name of its command.
    pub kind: &'static str,
    /// Whether a filter chose rows.
    pub has_filter: bool,
    /// The rows that it deleted or replaced.
    pub ended: u64,
    /// Its parts.
    pub positions: Vec<(ShardId, u64)>,
}

/// The past and the drops of a node.
#[derive(Clone, Copy, Debug, Default)]
pub struct HistoryFigures {
    /// Their size.
    pub bytes: u64,
    /// How far back the worst shard goes, if lack of room or damage has left less than is to be kept.
    pub cut_short: Option<Duration>,
    /// The most that they may take, if the disk has little room.
    pub small_room: Option<u64>,
}

/// What a replica has found in its files.
#[derive(Clone, Debug)]
pub struct VerifiedReplica {
    /// Its shard.
    pub shard: ShardId,
    /// Its node.
    pub node: NodeId,
    /// Its findings.
    pub verified: Verified,
}

impl CollectionHandle {
    /// Says how far back one can go, and lists the writes that may have been slips.
    ///
    /// # Errors
    /// `Unavailable` if a shard has no replica that is up to date.
    pub fn history(&self, cancel: &Cancel) -> Result<History> {
        if self.engine.check_history().is_err() {
            return Ok(History {
                earliest_micros: self.engine.options().clock.unix_micros(),
                ..History::default()
            });
        }
        let (shards, live) = (self.replicas()?, self.live()?);
        let ask = |times: Option<&_>| {
            first_answers(&shards, |turn| self.engine.describe_each(turn, times, cancel))
        };
        let mut answers = ask(None)?;
        let times = BTreeSet::from_iter(
            answers.iter().flat_map(|(_, (_, notes))| notes).map(|of| of.micros),
        );
        // The parts of a write have one time, and some may be too small to be listed.
        if shards.len() > 1 && !times.is_empty() {
            answers = ask(Some(&times.into_iter().rev().take(WRITES_MAX).collect()))?;
        }
        let (mut history, mut writes) = (History::default(), BTreeMap::<u64, PastWrite>::new());
        history.earliest_micros = live.entry.copied.whole_micros;
        for (Replica { group, .. }, (figures, notes)) in answers {
            history.earliest_micros = history.earliest_micros.max(figures.earliest_micros);
            history.bytes += figures.bytes;
            // The child of a split has its parent's notes too.
            let birth = live.places().iter().find(|of| of.group == group).and_then(|of| of.birth);
            for note in
                notes.into_iter().filter(|of| birth.is_none_or(|birth| of.index > birth.index))
            {
                let write = writes.entry(note.micros).or_default();
                (write.micros, write.kind) = (note.micros, note.kind.name());
                write.has_filter |= note.has_filter;
                write.ended += u64::from(note.ended);
                write.positions.push((group, note.index));
            }
        }
        history.writes =
            writes.into_values().rev().filter(|of| of.micros > history.earliest_micros).collect();
        Ok(history)
    }

    /// Has every replica check its files, one shard after another.
    ///
    /// # Errors
    /// `NotFound` if the collection was dropped, and those of `cancel`.
    pub fn verify(&self, cancel: &Cancel) -> Result<Vec<VerifiedReplica>> {
        let mut all = Vec::new();
        for replicas in self.replicas()? {
            let asks = Vec::from_iter(replicas.iter().map(|of| (of.node, Ask::Verify(of.group))));
            for (of, answer) in replicas.iter().zip(self.engine.ask_each(&asks, cancel)) {
                let unchecked = |error| Verified {
                    problems: vec![format!("not checked: {error}")],
                    ..Verified::default()
                };
                all.push(VerifiedReplica {
                    shard: of.group,
                    node: of.node,
                    verified: answer.unwrap_or_else(unchecked),
                });
            }
            cancel.check()?;
        }
        all.sort_by_key(|of| (of.shard, of.node));
        Ok(all)
    }
}

impl Engine {
    /// The past and the drops of this node.
    pub fn history_figures(&self) -> HistoryFigures {
        let (shards, options) = (self.catalogue().shards(), self.options());
        let cut =
            shards.iter().map(|shard| shard.files().past_figures()).filter(|of| of.is_cut_short);
        let reach = cut.map(|of| {
            Duration::from_micros(options.clock.unix_micros().saturating_sub(of.earliest_micros))
        });
        let cut_short = reach.min().filter(|reach| *reach < options.history.keep);
        let room = self.background().disk_room();
        HistoryFigures { bytes: room.past_bytes(), cut_short, small_room: room.small_room() }
    }

    /// The most bytes of this node's past, if its disk has room only for a small one.
    pub fn small_history_room(&self) -> Option<u64> {
        self.background().disk_room().small_room()
    }

    /// How long this node keeps them.
    pub fn history_keep(&self) -> Duration {
        self.options().history.keep
    }

    pub(super) fn describe_each(
        &self,
        replicas: &[Replica],
        times: Option<&BTreeSet<u64>>,
        cancel: &Cancel,
    ) -> Vec<Result<Described>> {
        let asks = replicas
            .iter()
            .map(|of| (of.node, Ask::Describe { group: of.group, times: times.cloned() }));
        self.ask_each(&Vec::from_iter(asks), cancel)
    }

    pub(super) fn describe_past(
        &self,
        group: GroupId,
        times: Option<&BTreeSet<u64>>,
    ) -> Result<Described> {
        let shard = self.replica(group)?;
        Ok((shard.files().past_figures(), shard.files().listed_writes(WRITES_MAX, times)?))
    }
}
