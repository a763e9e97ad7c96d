//! The engine: opening and closing, and what its parts find one another by.

use crate::catalogue::{Catalogue, Group, StoredCatalogue};
use crate::opening::{self, GROUPS_DIRECTORY, replay, start_node, start_pools, take_directory};
use crate::options::EngineOptions;
use crate::profile::Profiler;
use crate::quotas::QuotaBook;
use crate::release;
use crate::search::WaitingScans;
use crate::upkeep::{LongPast, Ticker, Upkeep};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use vicinal_cluster::Node;
use vicinal_exec::{Admission, Pools};
use vicinal_planner::MachineProfile;
use vicinal_segment::{
    AnswerMemory, AnswerRoom, Answers, FilterCache, GroupTexts, Pressure, Scratches,
};
use vicinal_shard::command::{CommandClock, CommandTime};
use vicinal_shard::{Background, Devices};
use vicinal_storage::DirLock;
use vicinal_types::Result;

/// One node's database; clones are handles of the same.
#[derive(Clone)]
pub struct Engine {
    inner: Arc<Inner>,
}

struct Inner {
    options: EngineOptions,
    node: Node<Group>,
    catalogue: Arc<Catalogue>,
    background: Arc<Background>,
    pools: Arc<Pools>,
    scratches: Arc<Scratches>,
    admission: Admission,
    /// Of reads that are no searches.
    read_admission: Admission,
    waiting_scans: Arc<WaitingScans>,

    ticker: Ticker,
    upkeep: Arc<Upkeep>,
    quotas: Arc<QuotaBook>,
    profiler: Arc<Profiler>,
    is_closed: AtomicBool,
    _lock: DirLock,
}

impl Engine {
    /// Opens a data directory, creating it if it is missing, and returns when
    /// everything in its log is applied.
    ///
    /// # Errors
    /// `Unavailable` if the directory is in use or cannot be written, `Corrupt`
    /// if the log or the catalogue is damaged.
    pub fn open(options: EngineOptions) -> Result<Self> {
        let (disk, directory) = (Arc::clone(&options.disk), options.directory.clone());
        let engine =
            Self::start(options).map_err(|error| release::explain(error, &*disk, &directory))?;
        release::note(&*disk, &directory);
        Ok(engine)
    }

    fn start(options: EngineOptions) -> Result<Self> {
        let EngineOptions { disk, directory, clock, .. } = options.clone();
        let (lock, identity) = take_directory(&options)?;
        let pools = Arc::new(start_pools(&options)?);
        let scratches = Scratches::new(options.scratch, &pools);
        let (admission, read_admission) = opening::admissions(&options, &pools);
        let background = opening::start_background(&options, &pools, &admission)?;
        let (stored, node) = StoredCatalogue::read(disk, directory.join(GROUPS_DIRECTORY))
            .and_then(|stored| Ok((stored, start_node(&options, identity.node_id)?)))
            .inspect_err(|_| background.stop())?;
        let catalogue =
            Arc::new(Catalogue::new(stored, &options, node.clone(), Arc::clone(&background)));
        let upkeep = Arc::new(Upkeep {
            catalogue: Arc::clone(&catalogue),
            node: node.clone(),
            scratches: Arc::clone(&scratches),
            background: Arc::clone(&background),
            filter_cache: Arc::new(FilterCache::new(options.filter_cache_bytes)),
            times: CommandClock::new(Arc::clone(&clock)),
            long_past: LongPast::new(Arc::clone(&clock)),
            answers: Arc::new(Answers::new(Arc::clone(background.budget()))),
            group_texts: Arc::default(),
        });
        let ticker = replay(&node, &catalogue)
            .and_then(|()| Ticker::start(Arc::clone(&upkeep), &options))
            .inspect_err(|_| stop(&catalogue, &node, &background))?;
        let quotas = QuotaBook::new(&options.quotas, pools.search_threads(), clock);
        let inner = Inner {
            admission,
            read_admission,
            profiler: Profiler::new(options.machine),
            options,
            node,
            catalogue,
            background,
            pools,
            scratches,
            waiting_scans: Arc::default(),
            ticker,
            upkeep,
            quotas: Arc::new(quotas),
            is_closed: AtomicBool::new(false),
            _lock: lock,
        };
        Ok(Self { inner: Arc::new(inner) })
    }

    /// Finishes queued writes, syncs the log and ends all threads. Rows that are
    /// not sealed yet come back from the log.
    pub fn close(&self) {
        self.inner.close();
    }

    /// Why writes are refused until a restart, if they are.
    pub fn failure(&self) -> Option<String> {
        self.inner.node.failure()
    }

    /// How full memory is.
    pub fn memory_pressure(&self) -> Pressure {
        self.inner.background.budget().pressure()
    }

    /// Counts what somebody else in the process holds as this engine's memory.
    pub fn count_memory(
        &self,
        name: &'static str,
        bytes: impl Fn() -> u64 + Send + Sync + 'static,
    ) {
        self.inner.background.budget().add_source(name, Box::new(bytes));
    }

    /// Counts as this engine's memory what the process has beyond all that is counted.
    pub fn count_process_memory(&self, bytes: impl Fn() -> u64 + Send + Sync + 'static) {
        self.inner.background.budget().set_process(Box::new(bytes));
    }

    pub(crate) fn options(&self) -> &EngineOptions {
        &self.inner.options
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.inner.is_closed.load(Ordering::Acquire)
    }

    pub(crate) fn catalogue(&self) -> &Catalogue {
        &self.inner.catalogue
    }

    pub(crate) fn upkeep(&self) -> &Upkeep {
        &self.inner.upkeep
    }

    /// For the rows of one answer.
    pub(crate) fn room(&self) -> AnswerRoom {
        let memory = AnswerMemory::new(Arc::clone(&self.inner.upkeep.answers));
        AnswerRoom::new(self.options().answer_bytes_max, memory)
    }

    /// For the texts of one search's or aggregation's groups, `max` bytes of them.
    pub(crate) fn group_texts(&self, max: usize) -> GroupTexts {
        GroupTexts::new(Arc::clone(&self.inner.upkeep.group_texts), max)
    }

    pub(crate) fn quotas(&self) -> &Arc<QuotaBook> {
        &self.inner.quotas
    }

    pub(crate) fn node(&self) -> &Node<Group> {
        &self.inner.node
    }

    pub(crate) fn admission(&self) -> &Admission {
        &self.inner.admission
    }

    pub(crate) fn read_admission(&self) -> &Admission {
        &self.inner.read_admission
    }

    pub(crate) fn waiting_scans(&self) -> &Arc<WaitingScans> {
        &self.inner.waiting_scans
    }

    pub(crate) fn devices(&self) -> Option<&Arc<Devices>> {
        self.inner.background.devices()
    }

    pub(crate) fn pools(&self) -> &Pools {
        &self.inner.pools
    }

    pub(crate) fn filter_cache(&self) -> &Arc<FilterCache> {
        &self.inner.upkeep.filter_cache
    }

    pub(crate) fn background(&self) -> &Arc<Background> {
        &self.inner.background
    }

    pub(crate) fn scratches(&self) -> &Arc<Scratches> {
        &self.inner.scratches
    }

    /// The time on the clock, in microseconds since 1970.
    pub(crate) fn now_micros(&self) -> u64 {
        self.inner.options.clock.unix_micros()
    }

    /// The times of a command for a group that has applied commands up to `applied_micros`.
    pub(crate) fn command_time(&self, applied_micros: u64) -> CommandTime {
        self.inner.upkeep.times.next(applied_micros)
    }

    /// Plans searches by how fast this machine is from now on: by the figures in the
    /// data directory, or if it has none that are this machine's, and undisturbed, by
    /// those that a thread of low priority measures in about a second. Until then, and
    /// without this call, they are those of a typical machine.
    ///
    /// # Errors
    /// `Unavailable` if the figures cannot be read, `Exhausted` if the operating system
    /// gives no thread. The engine goes on as before.
    pub fn profile_machine(&self) -> Result<()> {
        self.inner.profiler.load_or_measure(self.options(), self.background())
    }

    /// What searches are planned with.
    pub fn machine_profile(&self) -> Arc<MachineProfile> {
        self.inner.profiler.profile()
    }
}

impl Inner {
    fn close(&self) {
        if self.is_closed.swap(true, Ordering::AcqRel) {
            return;
        }
        self.profiler.stop();
        self.ticker.stop();
        if let Some(devices) = self.background.devices() {
            devices.stop();
        }
        stop(&self.catalogue, &self.node, &self.background);
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.close();
    }
}

/// Ends what writes, also of an engine that did not open: nothing of it may touch the
/// directory when somebody else opens it.
fn stop(catalogue: &Catalogue, node: &Node<Group>, background: &Background) {
    for shard in catalogue.shards() {
        shard.stop();
    }
    node.stop();
    background.stop();
}

#[cfg(test)]
mod tests;
