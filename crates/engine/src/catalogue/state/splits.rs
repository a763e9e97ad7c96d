//! The marks of splits in the documents.

use super::places::{Birth, Place, Splitting};
use super::{CatalogueOutcome, Entry, State};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use vicinal_types::{
    CollectionId, CollectionSpec, Error, GroupId, NodeId, ReplicaId, Result, SlotRange, limits,
};

/// A step of a split, which a shard's leader proposes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum SplitStep {
    /// Begins to split a shard that has grown, if it still has this split count.
    Begin { group: GroupId, splits: u32, slot: u16 },
    /// Gives the child its slots. The first of the voters stands for election at once.
    End { child: GroupId, birth: Birth, voters: Vec<(ReplicaId, NodeId)> },
}

impl Entry {
    /// Its shards, with those that splits are making.
    fn coming_shards(&self) -> usize {
        self.places.len() + self.places.iter().filter(|place| place.splitting.is_some()).count()
    }
}

impl State {
    /// Whether a program must know splits to use the documents.
    pub(super) fn knows_splits(&self) -> bool {
        self.collections.values().any(|entry| entry.places.iter().any(Place::knows_splits))
    }

    /// Whether a group may still get its files from a fork.
    pub(crate) fn may_split_into(&self, child: GroupId) -> bool {
        let places = || self.collections.values().flat_map(|entry| entry.places.iter());
        self.is_later(child) || places().filter_map(|of| of.splitting).any(|of| of.child == child)
    }

    /// The number of shards after a declaration.
    ///
    /// # Errors
    /// `Invalid` if it declares fewer without `auto_split`, `Exhausted` if there would be too many.
    pub(super) fn declared_shards(&self, has: u32, spec: &CollectionSpec) -> Result<u32> {
        let (name, declared) = (&spec.name, spec.shards);
        if declared < has && !spec.scaling.auto_split {
            return Err(Error::invalid(format!(
                "shards of collection `{name}` cannot be lowered from {has} to {declared}; declare `shards: {has}`, or export its rows into a new collection and point an alias at that"
            )));
        }
        self.check_more_shards(declared.saturating_sub(has) as usize).map(|()| declared.max(has))
    }

    pub(super) fn check_more_shards(&self, more: usize) -> Result<()> {
        let has: usize = self.collections.values().map(|entry| entry.spec.shards as usize).sum();
        let max = limits::NODE_SHARDS_MAX;
        if more > 0 && has + more > max {
            return Err(Error::exhausted(format!(
                "the node has {has} shards and {more} would come, the limit is {max}; declare fewer or drop a collection first"
            )));
        }
        Ok(())
    }

    /// Marks the shards that must split next for a collection to have the declared number.
    pub(super) fn begin_declared_splits(&mut self, id: CollectionId) {
        let is_short = |entry: &Entry| entry.coming_shards() < entry.spec.shards as usize;
        let Some(shared) = self.collections.get_mut(&id).filter(|entry| is_short(entry)) else {
            return;
        };
        let entry = Arc::make_mut(&mut shared.0);
        let halves = |place: &Place| {
            let halves = place.splitting.and_then(|of| place.slots.split_at(of.slot));
            halves.map_or_else(|| vec![place.slots], |(lower, upper)| vec![lower, upper])
        };
        let ranges = Vec::from_iter(entry.places.iter().flat_map(halves));
        let cuts =
            Vec::from_iter(ranges.iter().copied().zip(next_cuts(&ranges, entry.spec.shards)));
        for place in entry.places.iter_mut().filter(|place| place.splitting.is_none()) {
            if let Some((_, Some(slot))) = cuts.iter().find(|(slots, _)| *slots == place.slots) {
                place.splitting = Some(Splitting { child: GroupId(self.next_group), slot: *slot });
                self.next_group += 1;
            }
        }
    }

    pub(super) fn split(&mut self, id: CollectionId, step: SplitStep) -> Result<CatalogueOutcome> {
        let entry = self.entry(id)?;
        let outdated = || Error::conflict("the shard's split has gone on meanwhile");
        match step {
            SplitStep::Begin { group, splits, slot } => {
                let is_it = |of: &Place| {
                    (of.group, of.splits) == (group, splits)
                        && of.splitting.is_none()
                        && of.slots.split_at(slot).is_some()
                };
                let at = entry.places.iter().position(is_it).ok_or_else(outdated)?;
                let count = u32::try_from(entry.coming_shards() + 1).unwrap_or(u32::MAX);
                let spec = CollectionSpec {
                    shards: count.max(entry.spec.shards),
                    ..CollectionSpec::clone(&entry.spec)
                };
                spec.check()?;
                let shards = self.declared_shards(entry.spec.shards, &spec)?;
                let splitting = Some(Splitting { child: GroupId(self.next_group), slot });
                self.next_group += 1;
                let entry = self.entry_mut(id);
                entry.spec.shards = shards;
                entry.places.iter_mut().nth(at).expect("it was just found").splitting = splitting;
            }
            SplitStep::End { child, birth, voters } => {
                let halves = |(at, of): (usize, &Place)| {
                    let splitting = of.splitting.filter(|it| it.child == child)?;
                    Some((at, of.slots.split_at(splitting.slot)?))
                };
                let found = entry.places.iter().enumerate().find_map(halves);
                let (at, (lower, upper)) = found.ok_or_else(outdated)?;
                let places = &mut self.entry_mut(id).places;
                let parent = places.iter_mut().nth(at).expect("it was just found");
                (parent.slots, parent.splits, parent.splitting) = (lower, parent.splits + 1, None);
                let mut place = Place::new(child, upper, parent.copies.of_child(&voters));
                (place.splits, place.birth) = (parent.splits, Some(birth));
                places.insert(place);
                self.begin_declared_splits(id);
            }
        }
        Ok(CatalogueOutcome::Altered)
    }

    pub(super) fn entry_mut(&mut self, id: CollectionId) -> &mut Entry {
        Arc::make_mut(&mut self.collections.get_mut(&id).expect("it was just found").0)
    }
}

/// For each range, the slot at which it is cut next on the way to `count` ranges.
fn next_cuts(ranges: &[SlotRange], count: u32) -> Vec<Option<u16>> {
    let mut parts = vec![1_u32; ranges.len()];
    for _ in ranges.len()..count as usize {
        // The widest parts, compared without a division. The first of equals wins.
        let wider = |a: &usize, b: &usize| {
            (ranges[*a].count() * parts[*b]).cmp(&(ranges[*b].count() * parts[*a])).then(b.cmp(a))
        };
        let widest = (0..ranges.len()).max_by(wider).expect("a collection has a shard");
        parts[widest] += 1;
    }
    let cut = |(range, parts): (&SlotRange, u32)| {
        let lower = u16::try_from(range.count() * (parts / 2) / parts).expect("15 bits");
        (lower > 0).then_some(range.first() + lower)
    };
    ranges.iter().zip(parts).map(cut).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cuts_end_in_the_declared_number_of_nearly_equal_ranges() {
        for (from, to) in [(1, 2), (1, 3), (1, 6), (2, 6), (3, 6), (1, 7), (1, 100), (4, 1_024)] {
            let mut ranges = Vec::from_iter(SlotRange::cut(from));
            while ranges.len() < to as usize {
                let cut = |(range, slot): (&SlotRange, Option<u16>)| {
                    let halves = slot.and_then(|slot| range.split_at(slot));
                    halves.map_or_else(|| vec![*range], |(lower, upper)| vec![lower, upper])
                };
                ranges = ranges.iter().zip(next_cuts(&ranges, to)).flat_map(cut).collect();
            }
            assert!(SlotRange::cover_all(ranges.iter().copied()) && ranges.len() == to as usize);
            let even = SlotRange::ALL.count() / to;
            assert!(ranges.iter().all(|of| of.count().abs_diff(even) <= 1), "{ranges:?}");
        }
    }
}
