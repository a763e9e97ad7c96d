//! Ends the splits of which the survivors know different steps.
//!
//! | who is ahead | what the plan does |
//! |---|---|
//! | the parent | The catalogue gets the end of the split. |
//! | the catalogue | The parent's log gets the command. |
//!
//! A child without a replica then begins with a fork: one that a survivor has, or one that its
//! parent writes at the start. So a start needs nothing but the steps of an ordinary split.

use super::survey::{ForkSurvey, ReplicaSurvey, Survey};
use super::{Fate, GroupRecovery};
use crate::catalogue::{Birth, Place, State};
use vicinal_shard::{Lineage, PassedSplit};
use vicinal_storage::{LogEntry, Member};
use vicinal_types::{CollectionId, GroupId, NodeId, ReplicaId, SlotRange};

/// The work on the shards of one collection.
pub(super) struct Ending<'a> {
    pub(super) surveys: &'a [Survey],
    pub(super) state: &'a mut State,
    pub(super) groups: &'a mut Vec<GroupRecovery>,
    pub(super) collection: CollectionId,
}

/// The highest group that the forks and the logged splits of the survivors name.
pub(super) fn last_child(surveys: &[Survey]) -> GroupId {
    let forked = forks_of(surveys).map(|(_, fork)| fork.child);
    let splits = surveys.iter().flat_map(|of| &of.replicas).flat_map(|of| &of.lineage.splits);
    forked.chain(splits.filter_map(|split| Some(split.replayed?.0))).max().unwrap_or_default()
}

fn forks_of(surveys: &[Survey]) -> impl Iterator<Item = (NodeId, &ForkSurvey)> {
    surveys.iter().flat_map(|of| of.forks.iter().flatten().map(|fork| (of.node(), fork)))
}

impl Ending<'_> {
    /// Brings the catalogue and the shards to the same splits. A catalogue with a majority has lost no end.
    pub(super) fn run(&mut self, catalogue: Fate) {
        for place in self.places() {
            let is_whole = self.plan(place.group).is_some_and(|of| of.fate == Fate::Intact);
            if !is_whole || catalogue != Fate::Intact {
                self.follow_shard(place.group);
            }
        }
        // A parent comes before its children.
        for place in self.places() {
            self.take_fork(&place);
        }
        for place in self.places() {
            if self.keeper(place.group).is_none() {
                self.take_logged_split(&place);
            }
            self.follow_catalogue(place.group);
        }
    }

    fn places(&self) -> Vec<Place> {
        self.state.entry(self.collection).map(|entry| entry.places.to_vec()).unwrap_or_default()
    }

    fn place(&self, group: GroupId) -> Option<Place> {
        let places = &self.state.entry(self.collection).ok()?.places;
        places.iter().find(|place| place.group == group).cloned()
    }

    fn plan(&self, group: GroupId) -> Option<&GroupRecovery> {
        self.groups.iter().find(|of| of.group == group)
    }

    fn plan_mut(&mut self, group: GroupId) -> &mut GroupRecovery {
        self.groups.iter_mut().find(|of| of.group == group).expect("every shard has a plan")
    }

    /// The replica that a shard goes on from.
    fn keeper(&self, group: GroupId) -> Option<&ReplicaSurvey> {
        self.plan(group)?.replicas.first()
    }

    /// Gives the catalogue the ends of the splits that only the shard knows.
    fn follow_shard(&mut self, group: GroupId) {
        let splits = self.keeper(group).map(|of| of.lineage.splits.clone()).unwrap_or_default();
        while let Some(place) = self.place(group)
            && let Some(split) = splits.get(place.splits as usize)
        {
            // Its last entries may not be committed yet, and a sole replica commits them all.
            self.plan_mut(group).fate = Fate::CutBack;
            let later = splits.get(place.splits as usize + 1).map(|of| of.slots.last() + 1);
            let slot = split.slot.or(later).or(place.splitting.map(|of| of.slot));
            let is_its_fork = |fork: &&ForkSurvey| {
                let last = fork.lineage.splits.last();
                last.is_some_and(|of| (of.index, of.slots) == (split.index, split.slots))
            };
            let forked = forks_of(self.surveys).map(|(_, fork)| fork).find(is_its_fork);
            let known =
                split.replayed.map(|(child, _)| child).or(place.splitting.map(|of| of.child));
            let unused = forked.map(|fork| fork.child).filter(|it| self.plan(*it).is_none());
            let child = known.or(unused).unwrap_or_else(|| self.state.take_group());
            let birth = Birth { parent: group, index: split.index, term: 0 };
            if self.state.end_lost_split(slot.map(|slot| (slot, child)), birth) {
                let collection = self.plan_mut(group).collection.clone();
                self.groups.retain(|of| of.group != child);
                self.groups.push(GroupRecovery::new(child, collection, Vec::new(), Fate::Emptied));
            }
        }
    }

    /// Lets a child without a replica begin with the fork that a survivor has.
    fn take_fork(&mut self, place: &Place) {
        let Some(birth) = place.birth.filter(|_| self.keeper(place.group).is_none()) else {
            return;
        };
        let with_parent = self.keeper(birth.parent).map(|of| of.node);
        let forks = forks_of(self.surveys).filter(|(_, fork)| fork.child == place.group);
        if let Some((node, fork)) = forks.min_by_key(|(node, _)| Some(*node) != with_parent) {
            self.begin(place, birth.parent, (node, fork.replica), fork.lineage.clone());
        }
    }

    /// Lets it begin with the fork that its parent writes during the replay.
    fn take_logged_split(&mut self, place: &Place) {
        let of_parent = |parent: &GroupRecovery| {
            let keeper = parent.replicas.first()?;
            let is_it = |of: &PassedSplit| of.replayed.is_some_and(|it| it.0 == place.group);
            let at = keeper.lineage.splits.iter().position(is_it)?;
            let (index, (_, term)) =
                (keeper.lineage.splits[at].index, keeper.lineage.splits[at].replayed?);
            let stored = |of: &PassedSplit| PassedSplit { replayed: None, ..*of };
            let splits = keeper.lineage.splits[..=at].iter().map(stored).collect();
            Some((parent.group, keeper.node, Lineage { splits, index, term }))
        };
        if let Some((parent, node, lineage)) = self.groups.iter().find_map(of_parent) {
            self.begin(place, parent, (node, None), lineage);
        }
    }

    /// A replica whose folder has files keeps its number. Any other gets one that no log knows.
    fn begin(
        &mut self,
        place: &Place,
        parent: GroupId,
        (node, replica): (NodeId, Option<ReplicaId>),
        lineage: Lineage,
    ) {
        let member =
            Member { replica: replica.unwrap_or(ReplicaId(place.copies.last.0 + 1)), node };
        let birth = Birth { parent, index: lineage.index, term: lineage.term };
        self.state.begin_child(place.group, birth, member);
        let plan = self.plan_mut(place.group);
        plan.replicas = vec![ReplicaSurvey::of_child(place.group, member, lineage)];
        (plan.fate, plan.is_unborn) = (Fate::CutBack, true);
    }

    /// Gives a shard's log the splits that only the catalogue knows. Each descendant that has no other
    /// source gets its slots, and the rest of the given slots goes to forks that nobody takes.
    fn follow_catalogue(&mut self, group: GroupId) {
        let Some((place, mut keeper)) = self.place(group).zip(self.keeper(group).cloned()) else {
            return;
        };
        let count = |of: &ReplicaSurvey| of.lineage.splits.len();
        // A shard that has its majority ends its open split by itself.
        if count(&keeper) > place.splits as usize && !self.plan_mut(group).is_unborn {
            return;
        }
        let mut heirs = self.places();
        heirs.retain(|heir| count(&keeper) < place.splits as usize && self.inherits(heir, &keeper));
        let mut cuts = Vec::new();
        for heir in heirs.iter().rev() {
            cuts.extend([(heir.slots.last() + 1, None), (heir.slots.first(), Some(heir.group))]);
        }
        cuts.extend(
            (count(&keeper) < place.splits as usize).then(|| (place.slots.last() + 1, None)),
        );
        let version = self.state.entry(self.collection).map_or(0, |entry| entry.declaration().1);
        let (mut slots, mut entries) = (slots_at_most(&place, &keeper), Vec::new());
        for (slot, child) in cuts {
            let Some((lower, _)) = slots.split_at(slot) else { continue };
            let child = child.unwrap_or_else(|| self.state.take_group());
            let (index, term) = (keeper.index + 1 + entries.len() as u64, keeper.term.max(1));
            let data = keeper.lineage.split(
                (self.collection, version),
                (index, term),
                (slots, slot),
                child,
            );
            entries.push(LogEntry { index, term, kind: 0, data });
            slots = lower;
        }
        self.state.count_splits(group, count(&keeper));
        let plan = self.plan_mut(group);
        if !entries.is_empty() {
            (plan.fate, plan.replicas[0], plan.added) = (Fate::CutBack, keeper, entries);
        }
    }

    /// Whether a replica has the newest rows of a shard that has no source yet.
    fn inherits(&self, heir: &Place, holder: &ReplicaSurvey) -> bool {
        let is_logged = |group| {
            let keepers = self.groups.iter().filter_map(|of| of.replicas.first());
            keepers
                .flat_map(|of| &of.lineage.splits)
                .any(|of| of.replayed.is_some_and(|it| it.0 == group))
        };
        let mut child = heir.clone();
        while !is_logged(child.group)
            && let Some(birth) = child.birth.filter(|_| self.keeper(heir.group).is_none())
            && let Some(parent) = self.place(birth.parent)
        {
            let is_given = |of: &PassedSplit| match of.slot {
                Some(slot) => (parent.slots.first() + 1..=child.slots.first()).contains(&slot),
                None => of.index >= birth.index,
            };
            if self.keeper(parent.group).is_some_and(|of| !of.lineage.splits.iter().any(is_given)) {
                return parent.group == holder.group;
            }
            child = parent;
        }
        false
    }
}

/// The slots of a replica, or more: one that has never split does not know where its own end.
fn slots_at_most(place: &Place, keeper: &ReplicaSurvey) -> SlotRange {
    let first = place.slots.first();
    let last = keeper.lineage.splits.last().map_or(SlotRange::ALL.last(), |split| {
        split.slot.filter(|slot| *slot > first).map_or(split.slots.last(), |slot| slot - 1)
    });
    SlotRange::try_from([first, last]).unwrap_or(place.slots)
}
