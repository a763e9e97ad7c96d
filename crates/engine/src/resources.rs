//! The threads, caches and limits that all searches and reads of a node share.

pub(crate) mod far_pool;
pub(crate) mod plans;
pub(crate) mod profile;
pub(crate) mod queues;
pub(crate) mod quotas;
pub(crate) mod sights;

use crate::catalogue::LiveCollection;
use crate::options::EngineOptions;
use crate::request::Search;
use crate::resources::profile::Profiler;
use crate::resources::queues::inline_nanos_max;
use crate::resources::quotas::QuotaBook;
use far_pool::{FarPool, FarTicket};
use plans::PlanCounts;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use vicinal_exec::Pools;
use vicinal_filter::RowFilter;
use vicinal_segment::{
    AnswerMemory, AnswerRoom, Answers, CompiledFilter, FilterCache, FilterKey, GroupTexts,
    Scratches, SearchMemory, Searches,
};
use vicinal_segment::{Brought, Source, Wanted, bring};
use vicinal_shard::Background;
use vicinal_shard::command::living;
use vicinal_tier::{Caching, Fetcher};
use vicinal_types::{Cancel, Clock, Error, Result};

/// A request holds this for as long as it runs.
#[derive(Clone)]
pub(crate) struct Resources {
    pub(crate) pools: Arc<Pools>,
    pub(crate) far: Arc<FarPool>,
    pub(crate) scratches: Arc<Scratches>,
    pub(crate) quotas: Arc<QuotaBook>,
    pub(crate) profiler: Arc<Profiler>,
    pub(crate) filter_cache: Arc<FilterCache>,
    pub(crate) plans: Arc<PlanCounts>,
    pub(crate) answers: Arc<Answers>,
    pub(crate) searches: Arc<Searches>,
    /// Bytes of group keys that running searches and aggregations hold.
    pub(crate) group_texts: Arc<AtomicU64>,
    pub(crate) clock: Arc<dyn Clock>,
    /// The most queries that share one pass over the rows.
    pub(crate) together_max: usize,
    /// Whether the next request of a caller may go to another node.
    pub(crate) has_peer_port: bool,
    pub(crate) answer_bytes_max: usize,
    /// The bug that a test has planted.
    pub(crate) bug: Option<vicinal_storage::Bug>,
}

impl Resources {
    pub(crate) fn new(options: &EngineOptions, background: &Background, far: Arc<FarPool>) -> Self {
        let (pools, clock) = (Arc::clone(background.pools()), Arc::clone(&options.clock));
        let quotas = QuotaBook::new(&options.quotas, pools.search_threads(), Arc::clone(&clock));
        Self {
            scratches: Scratches::new(options.scratch, &pools),
            pools,
            far,
            quotas: Arc::new(quotas),
            profiler: Profiler::new(options.machine),
            filter_cache: Arc::new(FilterCache::new(options.filter_cache_bytes)),
            answers: Arc::new(Answers::new(Arc::clone(background.budget()))),
            searches: Arc::new(Searches::new(Arc::clone(background.budget()))),
            plans: Arc::default(),
            group_texts: Arc::default(),
            clock,
            has_peer_port: options.cluster.is_some(),
            together_max: options.queries_together_max.max(1),
            answer_bytes_max: options.answer_bytes_max,
            bug: options.disk.bug(),
        }
    }

    /// The size budget for the rows of one answer.
    pub(crate) fn room(&self) -> AnswerRoom {
        let memory = AnswerMemory::new(Arc::clone(&self.answers));
        AnswerRoom::new(self.answer_bytes_max, memory)
    }

    /// The budget of one search.
    pub(crate) fn search_memory(&self, search: &Search, cancel: Cancel) -> SearchMemory {
        if search.partial_ok {
            self.searches.begin_partial(cancel, Arc::clone(&self.clock))
        } else {
            self.searches.begin(cancel)
        }
    }

    /// The ticket of a request that may need far values. The calling thread tries L1 first.
    pub(crate) fn far_ticket(
        &self,
        live: &LiveCollection,
        cancel: &Cancel,
        partial_ok: bool,
    ) -> FarTicket {
        let tenant = self.quotas.tenant(&live.info).to_string();
        FarTicket { tenant, cancel: cancel.clone(), partial_ok, begins_here: true }
    }

    /// Brings the wanted far values of all rows of an answer.
    ///
    /// # Errors
    /// `Exhausted` if they do not fit into one message. Those of the store.
    pub(crate) fn bring_all(
        &self,
        sources: &[Source<'_>],
        wanted: &Wanted<'_>,
        fetcher: &Fetcher,
    ) -> Result<Brought> {
        let max = self.answer_bytes_max;
        let brought = bring(sources, &|column| wanted.has(column), max, (fetcher, Caching::Both))?;
        if brought.len() < sources.len() {
            return Err(Error::exhausted(format!(
                "the answer has more than the {max} bytes of one message; ask for fewer rows or columns"
            )));
        }
        Ok(brought)
    }

    /// A budget of `max` bytes for the strings of one search's or aggregation's groups.
    pub(crate) fn group_texts(&self, max: usize) -> GroupTexts {
        GroupTexts::new(Arc::clone(&self.group_texts), max)
    }

    /// Compiles a read's filter against the current schema, and also excludes expired rows. `None`
    /// means that all rows may be read.
    ///
    /// # Errors
    /// `Invalid` with the place in the filter's text.
    pub(crate) fn compile(
        &self,
        live: &LiveCollection,
        filter: Option<&RowFilter>,
        cancel: &Cancel,
    ) -> Result<Option<CompiledFilter>> {
        let (now, info) = (self.clock.unix_micros(), &live.info);
        let compile = |filter: &RowFilter| {
            let asked = FilterKey::new(info.schema_version, filter, now);
            let compiled = CompiledFilter::until(&info.spec.schema, filter, now, cancel)?;
            Ok::<_, Error>(compiled.cached(Arc::clone(&self.filter_cache), asked))
        };
        let filter = filter.map(compile).transpose()?;
        let living = living(&info.spec, now).as_ref().map(compile).transpose()?;
        Ok(match (filter, living) {
            (Some(filter), Some(living)) => Some(filter.and(living)),
            (filter, living) => filter.or(living),
        })
    }

    /// Maximum predicted time of a search or other read that runs on the calling thread.
    pub(crate) fn inline_nanos_max(&self) -> u64 {
        inline_nanos_max(self.profiler.profile().hand_off_nanos)
    }
}
