//! The changes that a loss makes to the documents. A recovery makes them outside the log.

use super::copies::Copies;
use super::{Birth, Entry, Place, State};
use std::sync::Arc;
use vicinal_shard::LoggedSchema;
use vicinal_storage::{LogPosition, Member};
use vicinal_types::{GroupId, NodeId, ReplicaId, limits};

/// After a loss of entries, the numbers of new nodes go on behind a multiple of this.
const NODE_NUMBERS_SKIPPED: u64 = 100;

/// More changes of the list of nodes than lost entries can have held.
const ROSTER_VERSIONS_SKIPPED: u64 = 1 << 20;

/// The replica from which a shard goes on.
#[derive(Clone, Copy)]
pub(crate) struct Keeper {
    pub(crate) member: Member,
    /// The highest replica number that any survivor has seen.
    pub(crate) replica_max: ReplicaId,
}

impl State {
    /// Moves the documents to a position, and removes all nodes but the survivors.
    pub(crate) fn go_on_at(&mut self, position: LogPosition, survivors: &[NodeId]) {
        self.set_applied(position);
        self.roster.nodes.retain(|node, _| survivors.contains(node));
        self.roster.version += 1;
    }

    pub(crate) fn secrets_text(&self) -> &str {
        &self.secrets.text
    }

    /// Whether a group was made after these documents.
    pub(crate) fn is_later(&self, group: GroupId) -> bool {
        group.0 >= self.next_group
    }

    /// Passes over the numbers that lost entries may have given. A lost node that these documents
    /// never knew then counts as removed too. `seen` is the highest group on the survivors.
    pub(crate) fn skip_unknown_numbers(&mut self, seen: GroupId) {
        let roster = &mut self.roster;
        roster.last = NodeId(
            (roster.last.0 + limits::NODES_MAX as u64).next_multiple_of(NODE_NUMBERS_SKIPPED),
        );
        roster.version += ROSTER_VERSIONS_SKIPPED;
        self.next_group = self.next_group.max(seen.0 + 1);
    }

    /// Takes a schema from a shard's log, if the entries that declared it are lost. The shard would
    /// refuse all writes with an earlier one.
    pub(crate) fn catch_up_with(&mut self, group: GroupId, logged: &LoggedSchema) {
        let Some(entry) = self.entry_of(group).filter(|it| it.schema_version < logged.version)
        else {
            return;
        };
        // Versions in between may have had columns that files still hold.
        let unknown = (logged.version - entry.schema_version) as usize * limits::COLUMNS_MAX;
        let next_column = entry.next_column().0.saturating_add(unknown.try_into().unwrap_or(0));
        entry.set_schema(logged.schema.clone());
        (entry.schema_version, entry.next_column) = (logged.version, next_column);
        let has = |column: &str| logged.schema.column(column).is_some();
        entry.spec.indexes.retain(|column, _| has(column));
        entry.spec.ttl.take_if(|ttl| !has(&ttl.column));
    }

    /// Makes one replica the only one of its shard.
    pub(crate) fn keep_only(&mut self, group: GroupId, keeper: Keeper) {
        if let Some(place) = self.place_of(group) {
            place.copies.keep_only(keeper.member, keeper.replica_max);
        }
    }

    /// Takes a number that no group has had.
    pub(crate) fn take_group(&mut self) -> GroupId {
        self.next_group += 1;
        GroupId(self.next_group - 1)
    }

    /// Ends a split that its parent has been through, and says whether there is a child now. Without the
    /// child's first slot the parent keeps all slots.
    pub(crate) fn end_lost_split(&mut self, child: Option<(u16, GroupId)>, birth: Birth) -> bool {
        let Some(parent) = self.place_of(birth.parent) else { return false };
        (parent.splits, parent.splitting) = (parent.splits + 1, None);
        let halves = child.and_then(|(slot, child)| Some((parent.slots.split_at(slot)?, child)));
        let Some(((lower, upper), child)) = halves else { return false };
        parent.slots = lower;
        let mut place = Place::new(child, upper, parent.copies.of_child(&[]));
        (place.splits, place.birth) = (parent.splits, Some(birth));
        let entry = self.entry_of(birth.parent).expect("it has the parent");
        entry.places.insert(place);
        let count = u32::try_from(entry.places.len()).expect("shards are few");
        entry.spec.shards = entry.spec.shards.max(count);
        true
    }

    /// Makes one replica the only founder of a child.
    pub(crate) fn begin_child(&mut self, child: GroupId, birth: Birth, founder: Member) {
        if let Some(place) = self.place_of(child) {
            let version = place.copies.version;
            place.copies = place.copies.of_child(&[(founder.replica, founder.node)]);
            (place.copies.version, place.birth) = (version, Some(birth));
        }
    }

    /// Sets the split count of a shard to that of its replica.
    pub(crate) fn count_splits(&mut self, group: GroupId, splits: usize) {
        if let Some(place) = self.place_of(group) {
            place.splits = u32::try_from(splits).expect("each split adds a shard");
        }
    }

    /// Marks the splits that collections need to have their declared shards.
    pub(crate) fn resume_declared_splits(&mut self) {
        for id in Vec::from_iter(self.collections.keys().copied()) {
            self.begin_declared_splits(id);
        }
    }

    /// Gives the slots of a shard to a new, empty one on a node.
    pub(crate) fn begin_anew(&mut self, group: GroupId, node: NodeId) {
        self.found_anew(group, vec![node]);
    }

    /// Gives the slots of a shard to a new, empty one with these first voters.
    pub(super) fn found_anew(&mut self, group: GroupId, founders: Vec<NodeId>) {
        // The new shard must not look for the files of a snapshot. The others have theirs.
        if let Some(entry) = self.entry_of(group) {
            entry.restored = None;
        }
        let new = self.take_group();
        if let Some(place) = self.place_of(group) {
            *place = Place::new(new, place.slots, Copies::founded(founders));
        }
        let has_it = |entry: &Entry| entry.places.iter().any(|place| place.group == new);
        let id = self.collections().find(|(_, entry)| has_it(entry)).map(|(id, _)| id);
        id.into_iter().for_each(|id| self.begin_declared_splits(id));
    }

    fn entry_of(&mut self, group: GroupId) -> Option<&mut Entry> {
        let mut entries = self.collections.values_mut();
        let shared = entries.find(|entry| entry.places.iter().any(|place| place.group == group))?;
        Some(Arc::make_mut(&mut shared.0))
    }

    fn place_of(&mut self, group: GroupId) -> Option<&mut Place> {
        self.entry_of(group)?.places.iter_mut().find(|place| place.group == group)
    }
}
