//! Changes of the catalogue: collections and aliases.

use super::history::Kept;
use crate::catalogue::{
    CatalogueCommand, CatalogueOutcome, ColumnDrops, LiveCollection, NotesChange, available,
    changes, check_engines, check_some_engines, database_name,
};
use crate::engine::Engine;
use crate::request::{Applied, ApplyMode};
use std::sync::Arc;
use std::time::Duration;
use vicinal_cluster::Freshness;
use vicinal_segment::SegmentView;
use vicinal_shard::{Shard, params_of};
use vicinal_types::{
    CollectionId, CollectionSpec, Column, Error, ErrorKind, GroupId, IndexSpec, RequestId, Result,
};

/// An apply begins anew when another client creates or drops its collection meanwhile. Clients that
/// apply the same declaration need two attempts.
const APPLY_ATTEMPTS: usize = 4;

/// How long an apply waits for the shards of a collection that another client has just created.
const OPENING_MAX: Duration = Duration::from_secs(60);

impl Engine {
    /// Creates a collection and waits until it is durable.
    ///
    /// # Errors
    /// `AlreadyExists` if its name is taken, `Invalid` for its declaration, `Unavailable`
    /// or `Exhausted` if it is declared, and cannot be opened yet.
    pub fn create_collection(
        &self,
        database: &str,
        spec: CollectionSpec,
        request: Option<RequestId>,
    ) -> Result<CollectionId> {
        self.create_with_notes(database, spec, None, request)
    }

    /// Like [`create_collection`](Self::create_collection), with notes from the start.
    ///
    /// # Errors
    /// Also `Invalid` or `Exhausted` for the size of the notes.
    pub fn create_with_notes(
        &self,
        database: &str,
        spec: CollectionSpec,
        notes: Option<&[u8]>,
        request: Option<RequestId>,
    ) -> Result<CollectionId> {
        check_engines(&spec)?;
        let database = database_name(database).to_owned();
        self.create(CatalogueCommand::Create { database, spec }.with_first_notes(notes), request)
    }

    /// Creates a collection, and reports success only if it is usable. Otherwise it stays declared,
    /// and a retry with the same request id gets its current state.
    fn create(
        &self,
        command: CatalogueCommand,
        request: Option<RequestId>,
    ) -> Result<CollectionId> {
        let outcome = self.change(command, request)?;
        let CatalogueOutcome::Created(id) = outcome else { return Err(other_request(&outcome)) };
        // Not there if it was dropped meanwhile.
        let names = self.catalogue().names();
        // In a cluster the shard's other replicas serve it meanwhile.
        let live = names.numbered(id).filter(|_| !self.cluster().peers.is_in_cluster());
        live.map_or(Ok(id), |live| live.shards.all().map(|_| id))
    }

    /// Makes a collection match a declaration, by creating it or by applying the allowed changes.
    /// Segments get new indexes in the background. Any number of clients may apply the same one at
    /// once, and one of them creates it.
    ///
    /// # Errors
    /// `Invalid` for the declaration, or for a column that cannot be changed as declared.
    /// `Conflict` if others keep creating and dropping the collection.
    pub fn apply_collection(
        &self,
        database: &str,
        spec: CollectionSpec,
        mode: ApplyMode,
        request: Option<RequestId>,
    ) -> Result<Applied> {
        spec.check()?;
        for _ in 0..APPLY_ATTEMPTS {
            self.catch_up()?;
            match self.apply_once(database, (spec.clone(), None), mode, request) {
                // Another client has created or dropped it since this one looked.
                Err(error)
                    if matches!(error.kind(), ErrorKind::AlreadyExists | ErrorKind::NotFound) =>
                {
                    self.await_names()?;
                }
                outcome => return outcome,
            }
        }
        Err(Error::conflict(format!(
            "other clients keep creating and dropping collection `{}`; apply it again",
            spec.name
        )))
    }

    /// Makes the collection of the notes match a declaration, and changes the notes by the same
    /// command. It never creates a collection.
    ///
    /// # Errors
    /// `Conflict` if the collection is not as the notes have seen it. Otherwise those of
    /// [`apply_collection`](Self::apply_collection).
    pub fn apply_with_notes(
        &self,
        spec: CollectionSpec,
        notes: NotesChange,
        mode: ApplyMode,
        request: Option<RequestId>,
    ) -> Result<Applied> {
        let spec = CollectionSpec { name: notes.collection().to_owned(), ..spec };
        spec.check()?;
        self.catch_up()?;
        // An outdated declaration is a conflict, whatever else is wrong with it.
        self.check_change(&CatalogueCommand::of_notes(notes.clone()), request)?;
        let database = notes.database().to_owned();
        self.apply_once(&database, (spec, Some(notes)), mode, request)
    }

    /// Waits until lookups show every change that the documents have. A change is in the documents
    /// first, and in the names once its shards are open.
    fn await_names(&self) -> Result<()> {
        let index = self.catalogue().read(|state| state.applied().index);
        let groups = vec![(GroupId::CATALOGUE, Freshness::After(index))];
        self.wait_for(|done| self.cluster().await_fresh(groups, OPENING_MAX, done))
    }

    /// Compares a declaration with the collection as it is now, and proposes the difference.
    fn apply_once(
        &self,
        database: &str,
        (spec, notes): (CollectionSpec, Option<NotesChange>),
        mode: ApplyMode,
        request: Option<RequestId>,
    ) -> Result<Applied> {
        let database = database_name(database).to_owned();
        let names = self.catalogue().names();
        let there = names.get(&database, &spec.name);
        // An existing index may be declared again, even if this build lacks its engine.
        let is_known = |index: &IndexSpec| {
            there.as_ref().is_ok_and(|live| live.info.spec.indexes.values().any(|of| of == index))
        };
        check_some_engines(spec.indexes.iter().filter(|(_, index)| !is_known(index)))?;
        let live = match (there, &notes) {
            (Ok(live), _) => live,
            (Err(_), Some(notes)) => return Err(notes.conflict()),
            (Err(_), None) => {
                let command = CatalogueCommand::Create { database, spec };
                if mode.dry_run {
                    self.check_change(&command, request)?;
                } else {
                    self.create(command, request)?;
                }
                return Ok(Applied { created: true, ..Applied::default() });
            }
        };
        let is = &live.info.spec;
        if is.name != spec.name {
            let (alias, name) = (&spec.name, &is.name);
            return Err(Error::invalid(format!(
                "`{alias}` is an alias of collection `{name}`; declare `{name}`"
            )));
        }
        // The collection may have split by itself since the declaration was written.
        let least = if spec.scaling.auto_split { is.shards } else { 0 };
        let spec = CollectionSpec { shards: spec.shards.max(least), ..spec };
        let (changes, splits) = (changes(is, &spec), spec.shards > is.shards);
        self.check_room_for_cosine(live, &spec)?;
        let segments_to_reindex = segments_to_reindex(live, &spec);
        if !self.cluster().peers.is_in_cluster() {
            live.shards.all().map(drop)?;
        }
        // A dry run should show which columns would be dropped.
        let drops = if mode.drop_columns || mode.dry_run {
            ColumnDrops::Allowed
        } else {
            ColumnDrops::Refused
        };
        let is_same = changes.is_empty() && notes.is_none();
        let command = CatalogueCommand::Alter { database, spec, drops, splits }.with_notes(notes);
        if mode.dry_run || is_same {
            // A difference that cannot be applied may not be listed, but must still be an error.
            self.check_change(&command, request)?;
        } else {
            self.keep_before(&command, request).and_then(|_| self.change(command, request))?;
        }
        Ok(Applied { created: false, changes, segments_to_reindex })
    }

    /// Drops a collection with its aliases. Its files are kept for an [undrop](Self::undrop).
    ///
    /// # Errors
    /// `NotFound` if there is no collection of that name.
    pub fn drop_collection(
        &self,
        database: &str,
        name: &str,
        request: Option<RequestId>,
    ) -> Result<Kept> {
        let (database, name) = (database_name(database).to_owned(), name.to_owned());
        let command = CatalogueCommand::Drop { database, name };
        let (kept, outcome) =
            (self.keep_before(&command, request)?, self.change(command, request)?);
        if let CatalogueOutcome::Dropped = outcome {
            Ok(kept)
        } else {
            Err(other_request(&outcome))
        }
    }

    /// Points an alias at a collection, and returns its previous target.
    ///
    /// # Errors
    /// `NotFound` for the collection, `AlreadyExists` if a collection has the name.
    pub fn set_alias(
        &self,
        database: &str,
        alias: &str,
        collection: &str,
        request: Option<RequestId>,
    ) -> Result<Option<String>> {
        let command = CatalogueCommand::SetAlias {
            database: database_name(database).to_owned(),
            alias: alias.to_owned(),
            collection: collection.to_owned(),
        };
        let outcome = self.change(command, request)?;
        if let CatalogueOutcome::AliasSet(previous) = outcome {
            Ok(previous)
        } else {
            Err(other_request(&outcome))
        }
    }

    /// Removes an alias.
    ///
    /// # Errors
    /// `NotFound` if it is not there.
    pub fn drop_alias(
        &self,
        database: &str,
        alias: &str,
        request: Option<RequestId>,
    ) -> Result<()> {
        let (database, alias) = (database_name(database).to_owned(), alias.to_owned());
        let outcome = self.change(CatalogueCommand::DropAlias { database, alias }, request)?;
        if let CatalogueOutcome::AliasDropped = outcome {
            Ok(())
        } else {
            Err(other_request(&outcome))
        }
    }
}

/// Counts in this node's replicas.
fn segments_to_reindex(live: &LiveCollection, spec: &CollectionSpec) -> u64 {
    let known = live.info.spec.schema.texts();
    let adds_text =
        spec.schema.texts().iter().any(|new| known.iter().all(|of| of.name != new.name));
    let differs = |shard: &Shard, segment: &SegmentView| {
        let SegmentView::Sealed(sealed) = segment else {
            return false;
        };
        let indexed = |column: &Column| {
            let declared = spec.schema.column(&column.name);
            let index = declared.map_or(column.index, |declared| declared.index);
            Column { index, ..column.clone() }
        };
        let mut scalars = live.info.spec.schema.scalars();
        let rows = &sealed.file.rows;
        if adds_text
            || scalars.any(|(column, scalar, _)| {
                !sealed.scalar_indexes.is_as_declared(&indexed(column), scalar, rows)
            })
        {
            return true;
        }
        let stays = |name: &str| spec.schema.column(name).is_some();
        let columns =
            live.info.spec.schema.vectors().filter(|(column, _)| segment.has_vectors(column.id));
        columns.filter(|(column, _)| stays(&column.name)).any(|(column, kind)| {
            if spec.schema.column(&column.name).is_some_and(|of| of.kind != column.kind) {
                return true;
            }
            let wanted = shard.indexes().would_have(
                sealed,
                column.search_id(),
                kind,
                &available(spec.index(&column.name)),
            );
            params_of(sealed.index(column.search_id())) != wanted
        })
    };
    let of_shard = |shard: &Arc<Shard>| {
        shard.view().segments.iter().filter(|segment| differs(shard, segment)).count() as u64
    };
    live.shards.open().map(of_shard).sum()
}

/// The error for a request id that was already used for another kind of change.
pub(super) fn other_request(outcome: &CatalogueOutcome) -> Error {
    Error::invalid(format!(
        "the request id was used for another change before, which came to {outcome:?}; use a new id for each"
    ))
}
