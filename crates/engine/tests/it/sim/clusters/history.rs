//! All answers of a run, and the check that one order of writes explains them.
//!
//! Answers carry their positions, so that order is known. Each shard's writes are replayed once
//! through the model of the crash harness.

use super::columns::ABSENT;
use super::network::Millis;
use crate::crash::change::Change;
use crate::crash::world::{Collection, Row, counts};
use std::collections::{BTreeMap, BTreeSet};
use vicinal_engine::WriteOutcome;
use vicinal_types::ShardId;

#[derive(Default)]
pub(super) struct History {
    /// The shard of each id.
    pub(super) owners: Vec<ShardId>,
    pub(super) writes: Vec<Written>,
    pub(super) reads: Vec<Read>,
    /// Columns whose values are unknown, because an update of them was given up.
    pub(super) unknown: BTreeSet<String>,
    /// For each shard, when a client first saw a position or a later one.
    seen: BTreeMap<ShardId, Vec<(Millis, u64)>>,
}

/// An acknowledged write.
pub(super) struct Written {
    pub(super) change: Change,
    /// The added columns that its rows have values for.
    pub(super) columns: Vec<String>,
    pub(super) outcome: WriteOutcome,
}

/// All rows of one replica, at a position.
pub(super) struct Read {
    pub(super) place: String,
    pub(super) shard: ShardId,
    pub(super) index: u64,
    pub(super) rows: BTreeMap<i64, Row>,
}

impl History {
    pub(super) fn shards(&self) -> Vec<ShardId> {
        BTreeSet::from_iter(self.owners.iter().copied()).into_iter().collect()
    }

    pub(super) fn see(&mut self, now: Millis, (shard, index): (ShardId, u64)) {
        let seen = self.seen.entry(shard).or_default();
        if seen.last().is_none_or(|(_, last)| *last < index) {
            seen.push((now, index));
        }
    }

    /// The latest position that any client had seen by a time.
    pub(super) fn seen_by(&self, time: Millis, shard: ShardId) -> u64 {
        let mut seen = self.seen.get(&shard).into_iter().flatten().rev();
        seen.find(|(at, _)| *at <= time).map_or(0, |(_, index)| *index)
    }

    /// Panics unless every outcome and every read is that of the model at its position.
    pub(super) fn check(&self) {
        let mut expected = vec![WriteOutcome::default(); self.writes.len()];
        self.shards().into_iter().for_each(|shard| self.replay(shard, &mut expected));
        for (Written { change, outcome, .. }, mut expected) in self.writes.iter().zip(expected) {
            expected.left_out.sort_unstable();
            assert_eq!(counts(outcome), expected, "the outcome of {change:?} at {outcome:?}");
        }
    }

    /// Checks the reads of a shard, and adds its share to the outcome of each write.
    fn replay(&self, shard: ShardId, expected: &mut [WriteOutcome]) {
        let mut log = BTreeMap::new();
        for (at, written) in self.writes.iter().enumerate() {
            for (_, index) in written.outcome.positions.iter().filter(|(of, _)| *of == shard) {
                assert_eq!(log.insert(*index, at), None, "two writes at {index} of shard {shard}");
            }
        }
        let mut reads: Vec<_> = self.reads.iter().filter(|read| read.shard == shard).collect();
        reads.sort_by_key(|read| read.index);
        let (mut reads, mut model) = (reads.into_iter().peekable(), Collection::default());
        for (index, at) in log {
            while let Some(read) = reads.next_if(|read| read.index < index) {
                self.compare(read, &model);
            }
            let Written { change, columns, .. } = &self.writes[at];
            model.extras = columns.iter().map(|name| (name.clone(), ABSENT)).collect();
            let (part, places) = self.part(change, shard);
            let (outcome, sum) = (model.apply(&part), &mut expected[at]);
            sum.inserted += outcome.inserted;
            sum.replaced += outcome.replaced;
            sum.deleted += outcome.deleted;
            sum.left_out.extend(outcome.left_out.iter().map(|at| places[*at as usize]));
        }
        reads.for_each(|read| self.compare(read, &model));
    }

    /// A shard's part of a write, and the places of its ids in the whole.
    fn part(&self, change: &Change, shard: ShardId) -> (Change, Vec<u32>) {
        let mut part = change.clone();
        let ids = match &mut part {
            Change::Insert(ids, _)
            | Change::Upsert(ids, _)
            | Change::UpsertIf(ids, ..)
            | Change::Delete(ids)
            | Change::ClearWord(ids)
            | Change::Update(ids, ..) => ids,
            Change::DeleteWhere(_) | Change::UpdateWhere(..) => return (part, Vec::new()),
        };
        let is_own = |id: i64| self.owners[usize::try_from(id).expect("ids are small")] == shard;
        let places;
        (places, *ids) = (0..).zip(ids.clone()).filter(|(_, id)| is_own(*id)).unzip();
        (part, places)
    }

    fn compare(&self, Read { place, shard, index, rows }: &Read, model: &Collection) {
        let at = || format!("{place}, at {index} of shard {shard}");
        let lost: Vec<_> = model.rows.keys().filter(|id| !rows.contains_key(id)).collect();
        assert!(lost.is_empty(), "{}: rows {lost:?} are lost", at());
        for (id, row) in rows {
            let expected = model.rows.get(id).unwrap_or_else(|| panic!("{}: {id} is back", at()));
            assert_eq!(row.form, expected.form, "{}: the form of row {id}", at());
            for (name, value) in row.extras.iter().filter(|(it, _)| !self.unknown.contains(*it)) {
                let expected = expected.extras.get(name).unwrap_or(&ABSENT);
                assert_eq!(value, expected, "{}: `{name}` of row {id}", at());
            }
        }
    }
}
