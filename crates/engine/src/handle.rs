//! A collection as one request uses it: its name is looked up once.

pub(crate) mod row_rule;
mod tenants;
pub(crate) mod terms;

use crate::catalogue::LiveCollection;
use crate::engine::Engine;
use crate::handle::row_rule::RowRule;
use crate::handle::terms::Terms;
use crate::request::explanation::{Explain, Explanation};
use crate::request::{Collection, Done, Search, SearchAnswer};
use crate::resources::Resources;
use crate::search::Request;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;
use vicinal_filter::RowFilter;
use vicinal_segment::{CompiledFilter, RowNames};
use vicinal_types::{Cancel, ColumnId, Error, Ids, Result, ShardId, TenantKey};

/// A collection that was looked up by name. The handle keeps referring to this collection even if
/// the name is reassigned. Once the collection is dropped, calls are refused.
///
/// It shows the [`Collection`] as it was at lookup. Columns may be added or dropped later. Writes
/// refer to columns by number, and numbers are never reused.
#[derive(Clone)]
pub struct CollectionHandle {
    pub(crate) engine: Engine,
    info: Arc<Collection>,
    pub(crate) terms: Terms,
    /// The shards that reads see, sorted. `None` means all.
    part: Option<Arc<[ShardId]>>,
    /// The tenant of gets, deletes and updates.
    key: Option<TenantKey>,
    /// The columns of texts, if its updates only fill in the vectors of these.
    pub(crate) sources: Vec<ColumnId>,
    /// Whether its writes also find the rows that have expired.
    pub(crate) reaches_expired: bool,
}

impl Deref for CollectionHandle {
    type Target = Collection;

    fn deref(&self) -> &Collection {
        &self.info
    }
}

impl Engine {
    /// The collection of a name or alias; the empty database is `default`.
    ///
    /// # Errors
    /// `NotFound` naming what was looked for.
    pub fn collection(&self, database: &str, name: &str) -> Result<CollectionHandle> {
        Ok(self.handle_of(self.catalogue().names().get(database, name)?))
    }

    /// The collections of a database at one moment, by name.
    pub fn collections(&self, database: &str) -> Vec<CollectionHandle> {
        let names = self.catalogue().names();
        names.list(database).into_iter().map(|live| self.handle_of(live)).collect()
    }

    pub(crate) fn handle_of(&self, live: &LiveCollection) -> CollectionHandle {
        CollectionHandle {
            engine: self.clone(),
            info: Arc::clone(&live.info),
            terms: Terms::default(),
            part: None,
            key: None,
            sources: Vec::new(),
            reaches_expired: false,
        }
    }
}

impl CollectionHandle {
    /// The collection as it was at lookup.
    pub fn info(&self) -> &Arc<Collection> {
        &self.info
    }

    /// Finds the nearest rows of each query vector. A cheap search runs before this returns, and
    /// others run on the search pool.
    pub fn search(&self, search: Search, cancel: Cancel, done: Done<SearchAnswer>) {
        match self.request(search, cancel) {
            Ok(request) => self.engine.dispatcher().start(request, done),
            Err(error) => done(Err(error)),
        }
    }

    /// Says how a search would go, and how it went if it is also run. The filter is always
    /// evaluated, because plans depend on the rows that pass.
    pub fn explain(
        &self,
        search: Search,
        explain: Explain,
        cancel: Cancel,
        done: Done<Explanation>,
    ) {
        if search.cursor.is_some() {
            return done(Err(Error::invalid(
                "a walk in pages cannot be explained; leave out `cursor` and ask for the rows of a page",
            )));
        }
        match self.request(search, cancel) {
            Ok(request) => request.submit_explained(explain, self.engine.queues(), done),
            Err(error) => done(Err(error)),
        }
    }

    fn request(&self, mut search: Search, cancel: Cancel) -> Result<Request> {
        let live = self.live_part()?;
        if let Some(rule) = self.rule_for(&live)? {
            search.filter = Some(rule.and(search.filter.as_ref())?);
        }
        let mut request = Request::new(Arc::clone(self.resources()), live, search, cancel)?;
        request.journal.clone_from(&self.terms.journal);
        request.set_cohort(self.terms.cohort);
        Ok(request)
    }

    /// Returns the same collection for one caller.
    #[must_use]
    pub fn on_terms(self, terms: Terms) -> Self {
        Self { terms, ..self }
    }

    /// Returns the same collection with only these shards, for reads, flushes and descriptions.
    /// Writes still reach all shards.
    ///
    /// Its answers are meant to be merged. A page has marks in place of its cursor, for
    /// [`merge_pages`](crate::merge_pages) or [`merge_scrolled`](Self::merge_scrolled). An aggregate
    /// has all groups and unrounded sums, for [`Aggregate::merge`](crate::Aggregate::merge).
    #[must_use]
    pub fn part(self, shards: &[ShardId]) -> Self {
        let mut shards = shards.to_vec();
        shards.sort_unstable();
        shards.dedup();
        Self { part: Some(shards.into()), ..self }
    }

    /// Returns the caller's row rule.
    pub fn row_rule(&self) -> Option<&RowFilter> {
        self.terms.rule.as_deref()
    }

    /// Checks the caller's row rule against the collection as it is now.
    pub(crate) fn rule_for<'a>(&'a self, live: &'a LiveCollection) -> Result<Option<RowRule<'a>>> {
        let check =
            |rule| RowRule::new(rule, &live.info.spec, self.resources().clock.unix_micros());
        self.row_rule().map(check).transpose()
    }

    /// Compiles a read's filter together with the row rule and the expiry of rows.
    pub(crate) fn compile(
        &self,
        live: &LiveCollection,
        filter: Option<&RowFilter>,
        cancel: &Cancel,
    ) -> Result<Option<CompiledFilter>> {
        self.resources().compile(live, self.ruled(live, filter)?.as_ref().or(filter), cancel)
    }

    /// A read's filter together with the row rule, if the caller has one.
    pub(crate) fn ruled(
        &self,
        live: &LiveCollection,
        filter: Option<&RowFilter>,
    ) -> Result<Option<RowFilter>> {
        self.rule_for(live)?.map(|rule| rule.and(filter)).transpose()
    }

    /// The node's resources, with the quota of the caller's key if it has one.
    pub(crate) fn resources(&self) -> &Arc<Resources> {
        self.terms.key.as_ref().map_or(self.engine.resources(), |key| &key.resources)
    }

    /// The shard that owns each of the ids, whether or not it has a row.
    ///
    /// # Errors
    /// `NotFound` if it was dropped, `Invalid` if the ids lack their key.
    pub fn shards_of(&self, ids: &Ids) -> Result<Vec<ShardId>> {
        let mut owners = vec![ShardId::default(); ids.len()];
        let key = self.key_of_ids(None, "a get")?;
        for (member, places) in self.live()?.shards.cut(RowNames::new(ids, key.as_ref())) {
            places.into_iter().for_each(|at| owners[at as usize] = member.group);
        }
        Ok(owners)
    }

    /// Whether the collection still exists.
    pub fn is_there(&self) -> bool {
        self.live().is_ok()
    }

    /// The collection as it is now.
    ///
    /// # Errors
    /// `NotFound` if it was dropped.
    pub(crate) fn live(&self) -> Result<Arc<LiveCollection>> {
        let names = self.engine.catalogue().names();
        names.numbered(self.info.id).cloned().ok_or_else(|| {
            let (database, name) = (&self.info.database, &self.info.spec.name);
            Error::not_found(format!(
                "collection `{name}` of database `{database}` was dropped meanwhile"
            ))
        })
    }

    /// The collection as it is now, with the shards that reads see.
    ///
    /// # Errors
    /// `NotFound` if it was dropped, `Unavailable` if it lacks a shard of the part.
    pub(crate) fn live_part(&self) -> Result<Arc<LiveCollection>> {
        match &self.part {
            None => self.live(),
            Some(shards) => {
                let live = self.live()?;
                if live.info.shard_count != self.shard_count {
                    let name = &self.spec.name;
                    return Err(Error::conflict(format!(
                        "collection `{name}` has split; try again"
                    )));
                }
                live.part(shards).map(Arc::new)
            }
        }
    }

    /// Admits a request of `bytes` bytes if the quotas allow it.
    ///
    /// # Errors
    /// `Exhausted`, naming the quota and when to retry.
    pub fn admit(&self, bytes: u64) -> Result<()> {
        self.engine.quotas().admit(&self.info, bytes)
    }

    /// How long a write should wait before it is submitted. The delay keeps segments from filling
    /// faster than they are flushed, and keeps memory and disk from running out. Zero while there
    /// is room.
    pub fn write_delay(&self) -> Duration {
        let slowest =
            |live: Arc<LiveCollection>| live.shards.open().map(|of| of.write_delay()).max();
        let of_shard = self.live().ok().and_then(slowest).unwrap_or_default();
        if self.engine.cluster().peers.is_in_cluster() {
            // The write goes to its leaders, and a node that is short of room stops leading.
            return of_shard;
        }
        let background = self.engine.background();
        of_shard.max(background.budget().write_delay()).max(background.disk_room().write_delay())
    }

    /// A number that changes whenever the data visible to searches changes.
    ///
    /// # Errors
    /// `NotFound` if it was dropped.
    pub fn view_number(&self) -> Result<u64> {
        self.live_part()?.shards.view_number()
    }

    /// Describes the unreadable rows: the file, row count and id range of each damaged segment.
    /// They stay unreadable until a restart. Also names the shards that are not open.
    ///
    /// # Errors
    /// `NotFound` if it was dropped.
    pub fn missing_rows(&self) -> Result<Vec<String>> {
        let damaged = self.live_part()?.shards.view(true)?.damaged.clone();
        if self.row_rule().is_some() && !damaged.is_empty() {
            // Counts and ids would tell of hidden rows.
            return Ok(vec!["a part of the collection is damaged; ask an admin".to_owned()]);
        }
        Ok(damaged)
    }
}
