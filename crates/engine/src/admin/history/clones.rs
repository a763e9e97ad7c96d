//! Clones of a collection or of a drop.
//!
//! A replica of each shard stages a branch, and its node founds the new shard. The command is that of a
//! restore, so a crash is handled in the same way.

use super::asking::{Leases, Replica, first_answers};
use super::asks::{Ask, Declared, Original};
use super::drops::KeptDrop;
use crate::admin::snapshot::is_refusal;
use crate::branches::{DroppedShard, Lease};
use crate::catalogue::{
    CatalogueCommand, CatalogueOutcome, ClusterCommand, Restored, check_engines,
};
use crate::engine::Engine;
use crate::handle::CollectionHandle;
use crate::reads::past::out_of_reach;
use crate::request::Collection;
use crate::resources::quotas::{Coming, Holding};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;
use vicinal_shard::{Branch, Moment};
use vicinal_storage::LogPosition;
use vicinal_types::{Cancel, CollectionId, Error, ErrorKind, Result, ShardId, SlotRange};

/// A new clone.
#[derive(Clone, Debug, Default)]
pub struct Cloned {
    /// Its live rows.
    pub rows: u64,
    /// It has the original's writes up to here.
    pub positions: Vec<(ShardId, u64)>,
    /// The aliases that the original had.
    pub aliases: Vec<String>,
    /// Whether it lacks the original's `ttl`, by which the rows of a moment would expire at once.
    pub lacks_ttl: bool,
}

/// A shard that a node has staged.
#[derive(Serialize, Deserialize)]
pub(super) struct Staged {
    declared: Declared,
    /// The index and the term at which its own log begins.
    position: (u64, u64),
    /// The index whose rows it has, if a moment was asked for.
    moment: Option<u64>,
    rows: u64,
    bytes: u64,
}

impl CollectionHandle {
    /// Makes a collection of the same database with the rows of now, or of a moment.
    ///
    /// # Errors
    /// `AlreadyExists` for the name, `Invalid` for a moment out of reach, `Exhausted` for a quota,
    /// `Unavailable` if a shard has no replica that is up to date.
    pub fn clone_as(&self, name: &str, at_micros: Option<u64>, cancel: &Cancel) -> Result<Cloned> {
        let engine = &self.engine;
        let at = at_micros.map(|micros| self.moment(micros)).transpose()?;
        engine.check_free(&self.database, name)?;
        let (leases, staged) = self.across_splits(|shards| {
            let leases = engine.leases();
            let stage =
                |of| Ask::Stage { from: Original::Live(of), folder: leases.folder(of.slots), at };
            let staged =
                first_answers(shards, |replicas| engine.ask_sealed(replicas, &stage, cancel))?;
            Ok((leases, staged))
        })?;
        engine.install_clone(&self.database, name, leases, &staged, cancel)
    }
}

impl Engine {
    /// Makes a collection of a drop, as it was then or at an earlier moment. The drop stays.
    ///
    /// # Errors
    /// As [`CollectionHandle::clone_as`].
    pub fn undrop(
        &self,
        drop: &KeptDrop,
        name: &str,
        at_micros: Option<u64>,
        cancel: &Cancel,
    ) -> Result<Cloned> {
        if !drop.is_whole {
            return Err(Error::unavailable(format!(
                "no node that answers has kept every shard of drop {}; start the nodes that are away, or restore a snapshot",
                drop.id
            )));
        }
        let at = at_micros.map(|micros| self.moment(micros)).transpose()?;
        self.check_free(&drop.database, name)?;
        let leases = self.leases();
        let stage = |of: &Replica| {
            let from = Original::Dropped { drop: drop.id, group: of.group };
            (of.node, Ask::Stage { folder: leases.folder(of.slots), from, at })
        };
        let staged = first_answers(&drop.shards, |replicas| {
            self.ask_each(&Vec::from_iter(replicas.iter().map(stage)), cancel)
        })?;
        self.install_clone(&drop.database, name, leases, &staged, cancel)
    }

    fn check_free(&self, database: &str, name: &str) -> Result<()> {
        self.catch_up()?;
        self.collection(database, name).map_or(Ok(()), |_| Err(name_taken(name)))
    }

    fn install_clone(
        &self,
        database: &str,
        name: &str,
        mut leases: Leases<'_>,
        staged: &[(Replica, Staged)],
        cancel: &Cancel,
    ) -> Result<Cloned> {
        let (_, newest) = staged
            .iter()
            .max_by_key(|(_, of)| of.declared.schema_version)
            .expect("there is a shard");
        let Declared { family, mut spec, schema_version, next_column, notes, aliases, .. } =
            newest.declared.clone();
        (spec.name, spec.shards) =
            (name.to_owned(), u32::try_from(staged.len()).expect("shards are few"));
        let lacks_ttl = spec.ttl.take_if(|_| newest.moment.is_some()).is_some();
        check_engines(&spec)?;
        let begins = |(at, of): &(Replica, Staged)| {
            (at.slots, LogPosition { index: of.position.0, term: of.position.1 })
        };
        let mut restored =
            Restored::new(leases.prefix.clone(), &Vec::from_iter(staged.iter().map(begins)));
        restored.family = Some(family);
        let database = database.to_owned();
        let command = CatalogueCommand::Restore {
            database: database.clone(),
            spec: spec.clone(),
            schema_version,
            next_column,
            restored,
        };
        let command = command.with_first_notes((!notes.is_unset()).then(|| notes.bytes()));
        let adds: Holding = staged
            .iter()
            .map(|(_, of)| Holding { rows: of.rows, memory_bytes: 0, disk_bytes: of.bytes })
            .sum();
        let (rows, id) = (adds.rows, CollectionId::default());
        let newcomer = Collection { shard_count: 0, id, database, schema_version, spec, notes };
        let _until_created = self.share(&newcomer, Coming { adds, ..Coming::default() })?;
        // The catalogue's advice is to drop what has the name, which would lose another request's rows.
        self.found_clone(command, &mut leases, staged, cancel).map_err(|error| {
            if error.kind() == ErrorKind::AlreadyExists { name_taken(name) } else { error }
        })?;
        let positions =
            staged.iter().map(|(at, of)| (at.group, of.moment.unwrap_or(of.position.0))).collect();
        Ok(Cloned { rows, positions, aliases, lacks_ttl })
    }

    /// Proposes the command while the founders have their files, and waits until they have opened them.
    fn found_clone(
        &self,
        mut command: CatalogueCommand,
        leases: &mut Leases<'_>,
        staged: &[(Replica, Staged)],
        cancel: &Cancel,
    ) -> Result<()> {
        let renew =
            staged.iter().map(|(of, _)| (of.node, Ask::Renew { folder: leases.folder(of.slots) }));
        self.ask_each::<bool>(&Vec::from_iter(renew), cancel)
            .into_iter()
            .try_for_each(|it| it.map(drop))?;
        if self.cluster().peers.is_in_cluster() {
            let founders = staged.iter().map(|(of, _)| vec![of.node]).collect();
            command = CatalogueCommand::Cluster(ClusterCommand::Placed {
                founders,
                command: Box::new(command),
            });
        }
        let outcome = self
            .change(command, None)
            .inspect_err(|error| leases.are_left = !is_refusal(error.kind()))?;
        let CatalogueOutcome::Created(id) = outcome else {
            return Err(Error::internal("a clone came to something else than a collection"));
        };
        let Some(live) = self.catalogue().names().numbered(id).cloned() else { return Ok(()) };
        if !self.cluster().peers.is_in_cluster() {
            return live.shards.view(false).map(drop);
        }
        let opened = |turn: &[Replica]| self.describe_each(turn, None, cancel);
        first_answers(&self.handle_of(&live).replicas()?, opened).map(drop).map_err(|error| {
            let name = &live.info.spec.name;
            Error::unavailable(format!("`{name}` was created, but does not answer yet; if that stays so, drop it and try again: {error}"))
                .in_doubt()
        })
    }

    pub(super) fn stage_shard(
        &self,
        folder: String,
        from: Original,
        at: Option<Moment>,
        cancel: &Cancel,
    ) -> Result<Option<Staged>> {
        let (dir, now) =
            (self.catalogue().staging_dir().join(&folder), self.options().clock.unix_micros());
        let _until_lent = self.branches().announce_lease(self.collection_of(from)?);
        let (mut branch, declared, slots) = match from {
            Original::Live(of) => match self.branch(of, dir)? {
                Some((branch, declared)) => (branch, declared, of.slots),
                None => return Ok(None),
            },
            Original::Dropped { drop, group } => {
                self.branch_of_drop(self.branches().dropped_dir(drop, group), dir, cancel)?
            }
        };
        let _holds = self.branches().hold(&branch);
        let mut rewind = |at| {
            let index =
                branch.index_at(at)?.ok_or_else(|| out_of_reach(branch.earliest_micros()))?;
            branch
                .rewind(index, slots, &declared.spec.schema, self.background().disk_room())
                .map(|()| index)
        };
        let moment = at
            .map(|at| match from {
                Original::Live(of) => self.reading_past(of.group, || rewind(at)),
                Original::Dropped { .. } => rewind(at),
            })
            .transpose()?;
        if moment.is_some() || matches!(from, Original::Live(_)) {
            branch.forget_past(now);
        }
        let (rows, bytes, LogPosition { index, term }) =
            (branch.live_count(), branch.present_bytes()?, branch.position());
        branch.keep(None)?;
        self.branches().lend(folder, Lease { collection: declared.id, reversal: None, _holds });
        Ok(Some(Staged { declared, position: (index, term), moment, rows, bytes }))
    }

    fn collection_of(&self, original: Original) -> Result<CollectionId> {
        match original {
            Original::Live(of) => Ok(self.replica(of.group)?.collection()),
            Original::Dropped { drop, .. } => {
                let all = self
                    .branches()
                    .dropped(|of| (of.drop.id == drop).then_some(of.drop.collection));
                all.into_iter().flatten().next().ok_or_else(drop_is_gone)
            }
        }
    }

    fn branch_of_drop(
        &self,
        kept: PathBuf,
        dir: PathBuf,
        cancel: &Cancel,
    ) -> Result<(Branch, Declared, SlotRange)> {
        #[derive(Deserialize)]
        struct Label {
            shard: DroppedShard,
            declared: Declared,
        }
        let kept = Branch::open(&self.options().disk, kept)?;
        let label = kept.as_ref().and_then(|kept| Label::deserialize(kept.label()?).ok());
        let (kept, label) = kept.zip(label).ok_or_else(drop_is_gone)?;
        // A release that knows no drops may have swept them.
        if kept.packs().next().is_some() {
            let there = self.check_store().and_then(|()| self.background().tiers().list(cancel))?;
            let mut objects = kept.packs().map(|pack| vicinal_tier::pack_object(&pack.name));
            if let Some(lost) = objects.find(|object| there.binary_search(object).is_err()) {
                return Err(Error::corrupt(format!(
                    "the store no longer has {lost}; restore a snapshot"
                )));
            }
        }
        Ok((
            kept.branch(dir, self.options().clock.unix_micros())?,
            label.declared,
            label.shard.slots,
        ))
    }
}

fn drop_is_gone() -> Error {
    Error::not_found("the drop is no longer kept")
}

fn name_taken(name: &str) -> Error {
    Error::already_exists(format!("the name `{name}` is taken; give the copy another with `into`"))
}
