//! Reads over many rows other than searches: which rows they see, and where they run.

pub(crate) mod aggregate;
pub(crate) mod export;
pub(crate) mod feed;
pub(crate) mod feed_cursor;
pub(crate) mod past;
pub(crate) mod routes;
mod rows;
pub(crate) mod tenants;

use crate::catalogue::LiveCollection;
use crate::engine::Engine;
use crate::handle::CollectionHandle;
use crate::journal::Journal;
use crate::request::Done;
use crate::resources::far_pool::FarTicket;
use crate::resources::queues::{EVALUATE_NANOS_MAX, Pool, Ticket};
use crate::resources::quotas::QuotaBook;
use crate::resources::sights::Sight;
use std::sync::Arc;
use vicinal_filter::RowFilter;
use vicinal_segment::{Brought, Source, Wanted, bring};
use vicinal_segment::{CompiledFilter, Passing, SealedView, SegmentView, View};
use vicinal_tier::{Caching, Fetcher};
use vicinal_types::{Bitmap, Cancel, Result, TenantKey};

/// A collection as a read finds it.
pub(crate) struct Reading {
    pub(crate) live: Arc<LiveCollection>,
    pub(crate) view: Arc<View>,
    /// Which rows; none: all.
    filter: Option<CompiledFilter>,
    /// The tenants that the view is narrowed to.
    keys: Option<Vec<TenantKey>>,
    pub(crate) quotas: Arc<QuotaBook>,
    journal: Option<Arc<Journal>>,
    /// Reads far values, in a read that returns columns.
    pub(crate) fetcher: Option<Arc<Fetcher>>,
}

impl Reading {
    /// The same collection and segments, for a read that has already evaluated the filter.
    pub(crate) fn without_filter(&self) -> Self {
        Self {
            live: Arc::clone(&self.live),
            view: Arc::clone(&self.view),
            filter: None,
            keys: self.keys.clone(),
            quotas: Arc::clone(&self.quotas),
            journal: None,
            fetcher: None,
        }
    }

    /// Whether a shard is ahead of the declaration, so that rows may have columns which it lacks.
    fn lacks_columns(&self) -> bool {
        self.live
            .shards
            .open()
            .any(|of| of.settings().schema_version > self.live.info.schema_version)
    }

    /// About how long it takes to find the rows that pass.
    fn filter_nanos(&self) -> u64 {
        self.filter.as_ref().map_or(0, |filter| filter.estimated_nanos(&self.view))
    }

    /// How many rows of a sealed segment must be visited to find `passing` rows that pass, in an
    /// order unrelated to the filter. Assumes all rows unless the filter's count is known.
    pub(crate) fn rows_for(&self, passing: u64, sealed: &SealedView) -> u64 {
        let live = sealed.live_count();
        let Some(filter) = &self.filter else { return passing.min(live) };
        let all = filter.kept_count(sealed).filter(|all| *all > 0);
        all.map_or(live, |all| live.min(passing.saturating_mul(live) / all))
    }

    /// How many rows there are to be read.
    pub(crate) fn count(&self, cancel: &Cancel) -> Result<u64> {
        let all = || Ok(self.view.live_count());
        self.filter.as_ref().map_or_else(all, |filter| filter.count(&self.view, cancel))
    }

    /// Brings the wanted far values of the first of some rows, as far as `bytes_max` allows. None if
    /// all segments are near.
    pub(crate) fn bring(
        &self,
        sources: &[Source<'_>],
        wanted: &Wanted<'_>,
        (bytes_max, caching): (usize, Caching),
    ) -> Result<Option<Brought>> {
        let bring =
            |fetcher| bring(sources, &|column| wanted.has(column), bytes_max, (fetcher, caching));
        self.fetcher.as_deref().map(bring).transpose()
    }

    /// The rows of a segment that are to be read. One that could not be read has none.
    pub(crate) fn passing(&self, segment: &SegmentView, cancel: &Cancel) -> Result<Passing> {
        if self
            .fetcher
            .as_ref()
            .zip(segment.far())
            .is_some_and(|(of, far)| of.loss(&far.pack).is_some())
        {
            return Ok(Passing {
                rows: Some(Arc::new(Bitmap::new(segment.row_count() as usize))),
                ..Passing::default()
            });
        }
        match &self.filter {
            None => Ok(Passing::live(segment)),
            Some(filter) => filter.passing(segment, cancel),
        }
    }
}

impl CollectionHandle {
    /// The collection as it is now.
    ///
    /// # Errors
    /// `NotFound` if it was dropped, `Invalid` for the filter, `Exhausted` if its CPU share is used
    /// up, `Corrupt` if part of it is damaged and partial answers are not allowed.
    pub(crate) fn reading(
        &self,
        filter: Option<&RowFilter>,
        partial_ok: bool,
        cancel: &Cancel,
    ) -> Result<Reading> {
        let live = self.live_part()?;
        let quotas = Arc::clone(&self.resources().quotas);
        quotas.admit_cpu(&live.info)?;
        let ruled = self.ruled(&live, filter)?;
        let Sight { view, filter, keys } =
            self.resources().sight(&live, ruled.as_ref().or(filter), partial_ok, cancel)?;
        Ok(Reading {
            live,
            view,
            filter,
            keys,
            quotas,
            fetcher: None,
            journal: self.terms.journal.clone(),
        })
    }
}

impl Engine {
    /// Like [`read`](Self::read), for work that returns columns. If these may be far, it runs on the
    /// far pool, and perhaps more than once.
    pub(crate) fn read_columns<T: 'static>(
        &self,
        mut reading: Reading,
        (nanos, partial_ok): (u64, bool),
        cancel: Cancel,
        done: Done<T>,
        work: impl Fn(&Reading, &Cancel) -> Result<T> + Send + 'static,
    ) {
        if !reading.view.has_far() {
            return self.read(reading, nanos, cancel, done, work);
        }
        let ticket = self.resources().far_ticket(&reading.live, &cancel, partial_ok);
        self.resources().far.run(
            FarTicket { begins_here: false, ..ticket },
            done,
            move |fetcher| {
                reading.fetcher = Some(Arc::clone(fetcher));
                reading.quotas.charged(&reading.live.info, 1, || work(&reading, &cancel))
            },
        );
    }

    /// Runs work that is estimated at `nanos`, not counting the filter. If both are cheap, it runs
    /// on this thread. Otherwise it runs on the read pool when its database has its turn.
    pub(crate) fn read<T: 'static>(
        &self,
        reading: Reading,
        nanos: u64,
        cancel: Cancel,
        done: Done<T>,
        work: impl FnOnce(&Reading, &Cancel) -> Result<T> + Send + 'static,
    ) {
        let filter_nanos = reading.filter_nanos();
        let nanos = nanos.saturating_add(filter_nanos);
        let (quotas, collection) = (Arc::clone(&reading.quotas), Arc::clone(&reading.live.info));
        let journal = reading.journal.clone();
        let ticket =
            Ticket { collection, quotas, journal, nanos, pool: Pool::Read, cancel: cancel.clone() };
        let run = move || {
            cancel.check()?;
            reading.quotas.charged(&reading.live.info, 1, || work(&reading, &cancel))
        };
        if filter_nanos <= EVALUATE_NANOS_MAX && nanos <= self.resources().inline_nanos_max() {
            return done(run());
        }
        self.queues().submit(ticket, done, move |permit, done| {
            let answer = run();
            drop(permit);
            done(answer);
        });
    }
}
