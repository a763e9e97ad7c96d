//! Opens a table and its collection, and checks that they belong together. It changes neither.

use super::job::Job;
use super::target::Target;
use std::sync::Arc;
use vicinal_client::{Client, Code, column_name, proto};
use vicinal_sources::Error;
use vicinal_sources::postgres::{Relation, Slot, Wanted};
use xxhash_rust::xxh3::xxh3_64;

/// The server, and the collection if it exists.
pub(super) struct Destination {
    pub(super) client: Client,
    pub(super) cluster: String,
    pub(super) target: Option<Target>,
}

pub(super) struct Pair {
    pub(super) destination: Destination,
    pub(super) relation: Relation,
    pub(super) slot: Slot,
}

impl Destination {
    /// The state that lies with the collection replaces the job's.
    pub(super) async fn open(job: &mut Job) -> Result<Self, Error> {
        if job.args.table.is_none() {
            return Err(Error::new("name the table with --table, and its collection with -c"));
        }
        let builder =
            job.connection.builder().map_err(Error::new)?.wait_for_models(|_, asked| asked);
        let client = builder.connect(&job.connection.address).await?;
        let target = match Target::open(&client, job.collection()).await {
            Err(error) if error.code() == Code::NotFound => None,
            target => Some(target?),
        };
        let opened = Self { cluster: client.cluster_id().await?, client, target };
        let Some(sync) = opened.target.as_ref().and_then(|target| target.sync.as_ref()) else {
            return Ok(opened);
        };
        let is_of_another = !job.saved.slot.is_empty()
            && !opened.is_owned(job)
            && !job.saved.pair.ends_with(&pair(job, ""));
        if !sync.state.is_empty()
            && !is_of_another
            && (sync.is_supported || job.saved.slot.is_empty())
        {
            job.saved = serde_json::from_str(&sync.state).map_err(|error| {
                Error::new(format!("the collection has the state of another kind of sync: {error}"))
            })?;
        } else if sync.is_supported && job.saved.position > 0 {
            // The server may have lost the state, and rows with it.
            job.saved.ask_comparison();
        }
        Ok(opened)
    }

    /// What tells the collection from all others.
    pub(super) fn identity(&self) -> Option<String> {
        self.target
            .as_ref()
            .map(|target| format!("{}/{}", self.cluster, target.described.collection_id))
    }

    /// A lost state leads to the same name, and so leaves no slot behind.
    pub(super) fn slot_name(&self, job: &Job, table: &str) -> String {
        if !job.saved.slot.is_empty() {
            return job.saved.slot.clone();
        }
        let hash = xxh3_64(format!("{} {}", self.cluster, pair(job, table)).as_bytes());
        format!(
            "vicinal_{:.30}_{hash:016x}",
            column_name(job.collection()).to_lowercase().replace(['.', '-'], "_")
        )
    }

    fn is_owned(&self, job: &Job) -> bool {
        self.identity().as_ref() == Some(&job.saved.owned)
    }
}

impl Pair {
    pub(super) async fn open(job: &mut Job) -> Result<Self, Error> {
        let destination = Destination::open(job).await?;
        let relation = Relation::open(job.connect()?, wanted(job))?;
        let slot = Slot {
            name: destination.slot_name(job, &relation.name),
            session: Arc::clone(&relation.session),
        };
        Ok(Self { destination, relation, slot })
    }

    /// A sync deletes every row that the table lacks, so it must not get at another collection by a slip.
    pub(super) async fn check_ours(&self, job: &Job) -> Result<(), Error> {
        let saved = &job.saved;
        let is_owned = self.destination.is_owned(job);
        // Either may have been renamed.
        let is_its_table = saved.table == self.relation.oid
            || saved.pair.starts_with(&format!("{} to ", self.relation.name));
        let is_async = |of: &proto::Scaling| of.replication() == proto::Replication::Async;
        Err(Error::new(match &self.destination.target {
            _ if !saved.slot.is_empty() && !is_owned && saved.pair != pair(job, &self.relation.name) => {
                format!("the file of --state is for {}; name another, or end that sync with --remove", saved.pair)
            }
            Some(target) if target.described.scaling.as_ref().is_some_and(is_async) => {
                "the collection has `replication: async`, and may lose writes that the slot has forgotten; make it quorum with `vicinal apply`".to_owned()
            }
            _ if job.overwrites || is_owned && is_its_table => return Ok(()),
            Some(_) if is_owned && !saved.slot.is_empty() => {
                format!("the collection belongs to the sync of {}; check --table, or give it this table's rows with --overwrite", saved.pair)
            }
            Some(target) if target.collection.count().await? > 0 => {
                "the collection has rows that this sync has not written; --overwrite makes it equal to the table, and deletes its other rows".to_owned()
            }
            None if saved.is_established() || self.slot.position()?.is_some() => {
                "the collection of this sync is gone; if it was renamed, give its new name with -c; else check --address, or copy the table anew with --overwrite".to_owned()
            }
            Some(_) | None => return Ok(()),
        }))
    }
}

pub(super) fn wanted(job: &Job) -> Wanted<'_> {
    Wanted {
        table: job.args.table.as_deref().unwrap_or_default(),
        condition: job.args.part.row_condition.as_deref(),
    }
}

/// The names of both.
pub(super) fn pair(job: &Job, table: &str) -> String {
    format!("{table} to {}/{}", job.connection.database(), job.collection())
}
