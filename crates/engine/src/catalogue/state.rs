//! The catalogue's documents, and what commands do to them.
//!
//! Kept as one JSON document in the manifest of group 0.

mod aliases;
mod columns;
mod copied;
mod copies;
mod databases;
mod erasures;
mod ids;
mod level;
mod needs;
mod nodes;
mod notes;
mod places;
mod recovery;
mod renaming;
mod renewal;
mod restore;
mod shared_entry;
mod splits;
mod standby;
mod store;
mod table_syncs;

pub(crate) use copies::{Copies, CopiesChange, Duty, FIRST_NODE, ReplicaEntry};
pub(crate) use databases::DatabaseCommand;
pub(crate) use erasures::{ERASURES, ErasedFamily, ErasureCommand, Origins};
pub use erasures::{ErasedDrop, ErasureNote};
pub use nodes::Secrets;
pub(crate) use nodes::{ClusterCommand, ShardChange};
pub use notes::NotesChange;
pub(crate) use notes::NotesCommand;
pub(crate) use places::{Birth, Place};
pub(crate) use recovery::Keeper;
pub(crate) use renaming::Rename;
pub(crate) use renewal::RenewalStep;
pub(crate) use restore::Restored;
pub(crate) use shared_entry::SharedEntry;
pub(crate) use splits::SplitStep;
pub use standby::{Following, Standby, StandbyCopy, StandbyProgress, StandbyStep};
pub(crate) use standby::{Roles, STANDBY};
pub use table_syncs::{TableReport, TableSync};

use super::access::{AccessEdits, AccessRecords};
use super::database_name;
use super::declaration::{self, AddedIndex, StoredSpec};
use super::schemas::texts::TextChange;
use super::schemas::{ColumnDrops, declared_schema};
use crate::peers::Roster;
use crate::request::notes::CatalogueNotes;
use copied::Copied;
use erasures::Erasures;
use places::Places;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use vicinal_shard::document::{self, Later};
use vicinal_storage::LogPosition;
use vicinal_tier::Owner;
use vicinal_types::{
    CollectionId, CollectionSpec, Column, ColumnId, DatabaseId, Error, GroupId, NodeId, ReplicaId,
    RequestId, Result, Schema, SlotRange, check_object_name, limits,
};

/// Number of requests whose outcomes are remembered. Retries come within seconds, and collections
/// are rarely declared.
const REQUESTS_KEPT: usize = 256;

/// Number of dropped columns remembered per collection. A column is needed while the log may hold a
/// write whose filter reads it, which is a matter of minutes.
const DROPPED_KEPT: usize = 1_000;

/// A catalogue change, as stored in the log.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum CatalogueCommand {
    /// Creates a collection.
    Create {
        database: String,
        #[serde(with = "declaration")]
        spec: CollectionSpec,
    },
    /// Creates a collection from files that are staged on this node.
    Restore {
        database: String,
        #[serde(with = "declaration")]
        spec: CollectionSpec,
        schema_version: u32,
        next_column: u32,
        restored: Restored,
    },
    /// Gives a collection the columns, segment limits and indexes of the
    /// declaration.
    Alter {
        database: String,
        #[serde(with = "declaration")]
        spec: CollectionSpec,
        #[serde(default)]
        drops: ColumnDrops,
        /// Whether it was proposed with more shards than the collection had.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        splits: bool,
    },
    /// Begins or ends the split of a shard.
    Split { collection: CollectionId, step: SplitStep },
    /// Adds a column. The catalogue assigns its number.
    AddColumn {
        database: String,
        collection: String,
        column: Column,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        index: Option<AddedIndex>,
    },
    /// Drops a column.
    DropColumn { database: String, collection: String, column: String },
    /// Adds or drops a text index.
    ChangeText { database: String, collection: String, change: TextChange },
    /// Begins or ends building the text indexes of an earlier analysis anew.
    RenewTexts { collection: CollectionId, step: RenewalStep },
    /// Gives a column with a model its fingerprint, unless it has one.
    Fingerprint { collection: CollectionId, column: ColumnId, text: String },
    /// Drops a collection and its aliases.
    Drop { database: String, name: String },
    /// Points an alias at a collection.
    SetAlias { database: String, alias: String, collection: String },
    /// Removes an alias.
    DropAlias { database: String, alias: String },
    /// Changes users, keys and roles, if they are still at that version.
    Access { version: u64, edits: AccessEdits },
    /// Replaces the secrets for sessions, if they are still at that version.
    Sessions(Secrets),
    /// Holds the feature level that may be written. It never has a request id, because earlier
    /// releases could not read its remembered outcome.
    HoldLevel {
        level: u32,
        /// The highest level that the commands of shards may have had.
        of_rows: u32,
    },
    /// Changes the nodes, or the places of replicas.
    Cluster(ClusterCommand),
    /// Replaces the claim on the store, if it still has that number. Without a claim that is 0.
    OwnStore { previous: u64, owner: Owner },
    /// Sets the notes of a collection, perhaps together with another change of it.
    Notes(NotesCommand),
    /// Creates, changes or drops a database.
    Database(DatabaseCommand),
    /// Gives a collection another name or database.
    Rename(Rename),
    /// Takes ids that are never given again.
    ReserveIds { count: u32 },
    /// Notes an erasure, or what a later one must know.
    Erasure(ErasureCommand),
    /// Changes the role as a standby, of one database or with the empty name of all.
    Standby { database: String, step: StandbyStep, micros: u64 },
    /// Stores the state of a table's sync.
    TableSync(TableReport),
}

impl CatalogueCommand {
    /// Whether the command removes something. Such commands are accepted even if the disk is full.
    pub(crate) fn makes_room(&self) -> bool {
        match self {
            Self::Drop { .. } | Self::DropColumn { .. } | Self::DropAlias { .. } => true,
            Self::ChangeText { change, .. } => matches!(change, TextChange::Drop(_)),
            // A leaked key must be revoked on a full disk, too.
            Self::Access { .. } | Self::Sessions(_) => true,
            // A store is a way out of a full disk.
            Self::OwnStore { .. } => true,
            // So is an erasure, or a move to the other site.
            Self::Erasure(_) | Self::Standby { .. } | Self::TableSync(_) => true,
            Self::Notes(notes) => notes.along().is_some_and(Self::makes_room),
            Self::Database(command) => matches!(command, DatabaseCommand::Drop { .. }),
            Self::Create { .. }
            | Self::Restore { .. }
            | Self::Alter { .. }
            | Self::AddColumn { .. }
            | Self::Fingerprint { .. }
            | Self::RenewTexts { .. }
            | Self::SetAlias { .. }
            | Self::HoldLevel { .. }
            | Self::Split { .. }
            | Self::Rename(_)
            | Self::ReserveIds { .. }
            | Self::Cluster(_) => false,
        }
    }
}

/// The result of a change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum CatalogueOutcome {
    Created(CollectionId),
    Altered,
    ColumnAdded(ColumnId),
    ColumnDropped,
    Dropped,
    /// The alias's previous target.
    AliasSet(Option<String>),
    AliasDropped,
    AccessChanged,
    LevelHeld,
    Admitted(NodeId),
    ClusterChanged,
    StoreOwned,
    /// The first of the ids.
    IdsReserved(u64),
}

/// The documents.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct State {
    version: u32,
    applied_index: u64,
    applied_term: u64,
    /// The ordering timestamp of the last applied command.
    #[serde(default, skip_serializing_if = "document::is_zero")]
    pub(super) applied_micros: u64,
    next_collection: u32,
    pub(super) next_group: u64,
    /// A number higher than that of any database so far. Version 0.1.0 does not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    next_database: Option<u32>,
    databases: BTreeMap<String, DatabaseId>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    database_notes: BTreeMap<String, CatalogueNotes>,
    /// A number higher than all reserved ids, or 0 if there are none.
    #[serde(default, skip_serializing_if = "document::is_zero")]
    next_id: u64,
    collections: BTreeMap<CollectionId, SharedEntry>,
    /// Database, alias, collection name.
    aliases: BTreeMap<String, BTreeMap<String, String>>,
    #[serde(default, skip_serializing_if = "AccessRecords::was_never_changed")]
    pub(super) access: AccessRecords,
    /// The feature level that may be written, if one is held. Releases before 0.9.0 keep the field
    /// and write at their own level.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    level: Option<u32>,
    #[serde(default, skip_serializing_if = "Roster::is_empty")]
    pub(crate) roster: Roster,
    #[serde(default, skip_serializing_if = "Secrets::is_unset")]
    pub(super) secrets: Secrets,
    /// They sign cookies. Unlike `access`, they go into no snapshot.
    #[serde(default, skip_serializing_if = "Secrets::is_unset")]
    sessions: Secrets,
    /// The latest claim on the store, from its first use on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    owner: Option<Owner>,
    #[serde(default, skip_serializing_if = "Erasures::is_empty")]
    pub(crate) erasures: Erasures,
    #[serde(default, skip_serializing_if = "Roles::is_empty")]
    pub(crate) roles: Roles,
    /// Oldest first.
    requests: Vec<(RequestId, CatalogueOutcome)>,
    #[serde(flatten)]
    later: Later,
}

/// A collection.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Entry {
    pub(crate) database: String,
    pub(crate) spec: StoredSpec,
    pub(crate) schema_version: u32,
    /// The number of the next column, unless an existing column has a higher one. Numbers are never
    /// reused, because files may still hold dropped columns.
    #[serde(default)]
    next_column: u32,
    /// Dropped scalar columns, oldest first. Remaining readers of such a column need its default
    /// for rows that are older than the column.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) dropped: Vec<Column>,
    /// The data that the collection was restored from, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) restored: Option<Restored>,
    #[serde(default, skip_serializing_if = "Copied::is_unset")]
    pub(crate) copied: Copied,
    #[serde(default, skip_serializing_if = "CatalogueNotes::is_unset")]
    pub(crate) notes: CatalogueNotes,
    /// Its shards.
    #[serde(flatten)]
    pub(crate) places: Places,
    #[serde(flatten)]
    later: Later,
}

impl Entry {
    /// The number of the next column.
    fn next_column(&self) -> ColumnId {
        let texts =
            self.spec.schema.texts().iter().map(|index| index.successor.unwrap_or(index.id).0);
        let highest =
            self.spec.schema.columns().iter().map(|column| column.id.0).chain(texts).max();
        ColumnId(self.next_column.max(highest.unwrap_or_default() + 1))
    }

    /// Replaces the schema if it differs.
    fn set_schema(&mut self, schema: Schema) {
        if self.spec.schema == schema {
            return;
        }
        // Record this before dropping columns, so that their numbers are not reused.
        self.next_column = self.next_column().0;
        let scalars = self.spec.schema.scalars().map(|(column, ..)| column);
        let is_gone = |column: &&Column| schema.columns().iter().all(|of| of.id != column.id);
        self.dropped.extend(scalars.filter(is_gone).cloned());
        self.dropped.drain(..self.dropped.len().saturating_sub(DROPPED_KEPT));
        self.spec.schema = schema;
        self.schema_version += 1;
    }
}

impl Default for State {
    fn default() -> Self {
        Self {
            version: document::VERSION,
            applied_index: 0,
            applied_term: 0,
            applied_micros: 0,
            next_collection: 1,
            next_group: 1,
            next_database: None,
            databases: BTreeMap::from([(database_name("").to_owned(), DatabaseId(0))]),
            database_notes: BTreeMap::new(),
            next_id: 0,
            collections: BTreeMap::new(),
            aliases: BTreeMap::new(),
            access: AccessRecords::default(),
            level: None,
            roster: Roster::default(),
            secrets: Secrets::default(),
            sessions: Secrets::default(),
            owner: None,
            erasures: Erasures::default(),
            roles: Roles::default(),
            requests: Vec::new(),
            later: Later::new(),
        }
    }
}

impl State {
    /// Reads the document.
    ///
    /// # Errors
    /// `Corrupt` if the document is malformed, `Invalid` if a later version wrote it.
    pub(crate) fn decode(bytes: &[u8], dir: &Path) -> Result<Self> {
        let mut state: Self =
            document::decode(&format!("the catalogue in {}", dir.display()), bytes)?;
        // The needs are worked out anew whenever the document is written.
        state.later.remove("needs");
        Ok(state)
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let access = (!self.access.is_empty()).then_some(document::ACCESS);
        let rules = self.access.has_extended_rule().then_some(document::EXTENDED_RULES);
        let functions = self.access.has_rule_with_functions().then_some(document::RULE_FUNCTIONS);
        let grants = self.access.has_history_grant().then_some(document::HISTORY_GRANTS);
        let rules = rules.into_iter().chain(functions).chain(grants);
        let needs = self.collections.values().filter_map(|entry| declaration::needs(&entry.spec));
        let needs = needs.chain(self.roles.has_standby().then_some(document::STANDBY));
        let cluster = (!self.roster.is_empty()).then_some(document::CLUSTER);
        let splits = self.knows_splits().then_some(document::SCALING);
        let store = self.owner.as_ref().map(|_| document::FAR);
        let notes = self.has_notes_or_ids().then_some(document::NOTES);
        document::encode_document(
            self,
            needs.chain(splits).chain(access).chain(cluster).chain(store).chain(notes).chain(rules),
        )
        .into_bytes()
    }

    pub(crate) fn applied(&self) -> LogPosition {
        LogPosition { index: self.applied_index, term: self.applied_term }
    }

    pub(super) fn set_applied(&mut self, position: LogPosition) {
        let position = position.max(self.applied());
        (self.applied_index, self.applied_term) = (position.index, position.term);
    }

    pub(crate) fn collections(&self) -> impl Iterator<Item = (CollectionId, &SharedEntry)> {
        self.collections.iter().map(|(id, entry)| (*id, entry))
    }

    /// The replicas of shards that a node should run.
    pub(crate) fn replicas_on(&self, node: NodeId) -> impl Iterator<Item = (GroupId, ReplicaId)> {
        let places = self.collections.values().flat_map(|entry| entry.places.iter());
        places.filter_map(move |place| Some((place.group, place.copies.on(node)?.replica)))
    }

    pub(super) fn aliases(&self) -> impl Iterator<Item = (&str, &str, &str)> {
        self.aliases.iter().flat_map(|(database, aliases)| {
            aliases.iter().map(|(alias, name)| (database.as_str(), alias.as_str(), name.as_str()))
        })
    }

    /// Applies a command; the outcome is the same on every replica.
    pub(crate) fn apply(
        &mut self,
        position: LogPosition,
        request: Option<RequestId>,
        command: CatalogueCommand,
    ) -> Result<CatalogueOutcome> {
        self.set_applied(position);
        if let Some(outcome) = self.outcome_of(request) {
            return Ok(outcome.clone());
        }
        self.check_level_again(&command)?;
        let outcome = self.change(command)?;
        if let Some(request) = request {
            self.requests.push((request, outcome.clone()));
            let beyond = self.requests.len().saturating_sub(REQUESTS_KEPT);
            self.requests.drain(..beyond);
        }
        Ok(outcome)
    }

    fn change(&mut self, command: CatalogueCommand) -> Result<CatalogueOutcome> {
        match self.with_analysis_in_force(command) {
            CatalogueCommand::RenewTexts { collection, step } => self.renew_texts(collection, step),
            CatalogueCommand::Create { database, spec } => self.create(database, spec),
            CatalogueCommand::Restore { database, spec, schema_version, next_column, restored } => {
                self.restore(database, spec, schema_version, next_column, restored)
            }
            CatalogueCommand::Alter { database, spec, drops, splits: _ } => {
                self.alter(&database, spec, drops)
            }
            CatalogueCommand::Split { collection, step } => self.split(collection, step),
            CatalogueCommand::AddColumn { database, collection, column, index } => {
                self.add_column(&database, &collection, column, index)
            }
            CatalogueCommand::DropColumn { database, collection, column } => {
                self.drop_column(&database, &collection, &column)
            }
            CatalogueCommand::ChangeText { database, collection, change } => {
                let entry = self.existing_entry(&database, &collection)?;
                entry.set_schema(change.apply(&entry.spec.schema, entry.next_column())?);
                Ok(CatalogueOutcome::Altered)
            }
            CatalogueCommand::Fingerprint { collection, column, text } => {
                self.entry(collection)?;
                let entry = self.entry_mut(collection);
                entry.set_schema(entry.spec.schema.clone().with_fingerprint(column, &text));
                Ok(CatalogueOutcome::Altered)
            }
            CatalogueCommand::Drop { database, name } => self.drop(&database, &name),
            CatalogueCommand::SetAlias { database, alias, collection } => {
                self.set_alias(&database, alias, collection)
            }
            CatalogueCommand::DropAlias { database, alias } => self.drop_alias(&database, &alias),
            CatalogueCommand::Access { version, edits } => {
                self.access.apply(version, edits).map(|()| CatalogueOutcome::AccessChanged)
            }
            CatalogueCommand::Sessions(next) => {
                self.sessions.replace(next).map(|()| CatalogueOutcome::AccessChanged)
            }
            CatalogueCommand::HoldLevel { level, of_rows } => self.hold_level(level, of_rows),
            CatalogueCommand::Cluster(command) => self.change_cluster(command),
            CatalogueCommand::OwnStore { previous, owner } => self.own_store(previous, owner),
            CatalogueCommand::Notes(command) => self.change_notes(command),
            CatalogueCommand::Database(command) => self.change_database(command),
            CatalogueCommand::Rename(rename) => self.rename(rename),
            CatalogueCommand::ReserveIds { count } => self.reserve_ids(count),
            CatalogueCommand::Erasure(command) => Ok(self.note_erasure(command)),
            CatalogueCommand::TableSync(report) => self.report_table(report),
            CatalogueCommand::Standby { database, step, micros } => {
                self.change_role(database, step, micros)
            }
        }
    }

    /// Checks a command before it is proposed.
    ///
    /// # Errors
    /// The same as applying it, and `Invalid` if it needs more than the level in force.
    pub(crate) fn check(
        &self,
        command: &CatalogueCommand,
        request: Option<RequestId>,
    ) -> Result<()> {
        if self.outcome_of(request).is_none() {
            self.clone().change(command.clone())?;
        }
        // Last, so that nobody raises the level for a change that is refused anyway.
        self.check_level(command)
    }

    /// The outcome of the first attempt, if a request is repeated.
    pub(crate) fn outcome_of(&self, request: Option<RequestId>) -> Option<&CatalogueOutcome> {
        self.requests.iter().find(|(known, _)| Some(*known) == request).map(|(_, outcome)| outcome)
    }

    fn create(&mut self, database: String, spec: CollectionSpec) -> Result<CatalogueOutcome> {
        spec.check()?;
        let slots = SlotRange::cut(spec.shards).collect();
        self.create_with(database, spec, slots)
    }

    /// Creates a collection from a checked declaration, with a shard for each range of slots.
    fn create_with(
        &mut self,
        database: String,
        spec: CollectionSpec,
        slots: Vec<SlotRange>,
    ) -> Result<CatalogueOutcome> {
        check_object_name("database", &database)?;
        self.check_name_is_free(&database, &spec.name)?;
        let max = limits::COLLECTIONS_MAX;
        if self.collections.len() >= max {
            return Err(Error::exhausted(format!(
                "the node has {max} collections, which is the limit; drop one first"
            )));
        }
        self.check_more_shards(slots.len())?;
        let places = Places::new(self.next_group, slots)?;
        self.next_group += places.len() as u64;
        let id = CollectionId(self.next_collection);
        self.next_collection += 1;
        self.add_database(&database);
        let entry = Entry {
            database,
            spec: spec.into(),
            schema_version: 1,
            next_column: 0,
            dropped: Vec::new(),
            restored: None,
            copied: Copied::default(),
            notes: CatalogueNotes::default(),
            places,
            later: Later::new(),
        };
        self.collections.insert(id, SharedEntry(Arc::new(entry)));
        Ok(CatalogueOutcome::Created(id))
    }

    fn alter(
        &mut self,
        database: &str,
        spec: CollectionSpec,
        drops: ColumnDrops,
    ) -> Result<CatalogueOutcome> {
        spec.check()?;
        let id = self.existing(database, &spec.name)?;
        let shards = self.declared_shards(self.entry(id)?.spec.shards, &spec)?;
        let entry = self.existing_entry(database, &spec.name)?;
        let schema = declared_schema(&entry.spec, &spec, drops, entry.next_column())?;
        entry.set_schema(schema);
        entry.spec.segments = spec.segments;
        entry.spec.indexes = spec.indexes;
        entry.spec.ttl = spec.ttl;
        (entry.spec.tiering, entry.spec.scaling) = (spec.tiering, spec.scaling);
        (entry.spec.replicas, entry.spec.readers) = (spec.replicas, spec.readers);
        entry.spec.shards = shards;
        self.begin_declared_splits(id);
        Ok(CatalogueOutcome::Altered)
    }

    fn drop(&mut self, database: &str, name: &str) -> Result<CatalogueOutcome> {
        let id = self.existing(database, name)?;
        self.note_origin_of(id);
        self.collections.remove(&id);
        self.roles.tables.remove(&id);
        if let Some(aliases) = self.aliases.get_mut(database) {
            aliases.retain(|_, collection| collection != name);
        }
        Ok(CatalogueOutcome::Dropped)
    }

    fn find(&self, database: &str, name: &str) -> Option<CollectionId> {
        let mut collections = self.collections.iter();
        let is_it = |entry: &Entry| entry.database == database && entry.spec.name == name;
        collections.find(|(_, entry)| is_it(entry)).map(|(id, _)| *id)
    }

    fn existing_entry(&mut self, database: &str, name: &str) -> Result<&mut Entry> {
        let id = self.existing(database, name)?;
        let shared = self.collections.get_mut(&id).expect("it was just found");
        Ok(Arc::make_mut(&mut shared.0))
    }

    fn existing(&self, database: &str, name: &str) -> Result<CollectionId> {
        self.find(database, name).ok_or_else(|| {
            Error::not_found(format!("there is no collection `{name}` in database `{database}`"))
        })
    }
}

#[cfg(test)]
mod tests;
