//! The engine: opening, closing, and access to its parts.

mod by_hand;

pub use by_hand::EngineThread;

use crate::admissions::Admissions;
use crate::branches::Branches;
use crate::catalogue::{Catalogue, Group, StoredCatalogue};
use crate::cluster::{Cluster, Keeper, start_splitter};
use crate::options::EngineOptions;
use crate::resources::Resources;
use crate::resources::far_pool::FarPool;
use crate::resources::queues::Queues;
use crate::resources::quotas::QuotaBook;
use crate::search::{Dispatcher, WaitingScans};
use crate::start::opening::{
    self, GROUPS_DIRECTORY, replay, start_node, start_pools, take_directory,
};
use crate::start::release;
use crate::upkeep::periodic::Periodic;
use crate::upkeep::{LongPast, Upkeep, start_ticker};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use vicinal_cluster::Node;
use vicinal_exec::Pools;
use vicinal_planner::MachineProfile;
use vicinal_segment::Pressure;
use vicinal_shard::command::CommandTime;
use vicinal_shard::{Background, Devices};
use vicinal_storage::DirLock;
use vicinal_types::{Error, Result, Threads};

/// One node's database. Clones are handles to the same database.
#[derive(Clone)]
pub struct Engine {
    inner: Arc<Inner>,
}

struct Inner {
    options: EngineOptions,
    threads: Threads,
    node: Node<Group>,
    catalogue: Arc<Catalogue>,
    background: Arc<Background>,
    resources: Arc<Resources>,
    queues: Queues,
    waiting_scans: Arc<WaitingScans>,

    cluster: Arc<Cluster>,
    /// None without a peer port.
    keeper: Option<Keeper>,
    ticker: Periodic,
    splitter: Periodic,
    upkeep: Arc<Upkeep>,

    /// They empty the caches of other parts of the process. Rank: a leaf.
    erasers: parking_lot::Mutex<Vec<Box<dyn Fn() + Send>>>,
    admissions: Admissions,
    /// The writes of the syncs of tables. Their next owner must not wait for an undo or a restore.
    table_admissions: Admissions,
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
        Self::open_with(options, Threads::Own)
    }

    fn open_with(options: EngineOptions, threads: Threads) -> Result<Self> {
        let (disk, directory) = (Arc::clone(&options.disk), options.directory.clone());
        let engine = Self::start(options, threads)
            .map_err(|error| release::explain(error, &*disk, &directory))?;
        release::note(&*disk, &directory);
        Ok(engine)
    }

    fn start(options: EngineOptions, threads: Threads) -> Result<Self> {
        let EngineOptions { disk, directory, clock, .. } = options.clone();
        let (lock, identity) = take_directory(&options)?;
        let pools = Arc::new(start_pools(&options, threads)?);
        let queues = Queues::new(Arc::clone(&pools), options.searches_waiting_max, &clock);
        let background =
            opening::start_background(&options, threads, &pools, (&queues.searches, &identity))?;
        let far = FarPool::start(background.tiers(), threads, &options);
        let far = far.inspect_err(|_| background.stop())?;
        let resources = Arc::new(Resources::new(&options, &background, far));
        let (stored, (node, peers)) = StoredCatalogue::read(disk, directory.join(GROUPS_DIRECTORY))
            .and_then(|stored| {
                start_node(&options, threads, identity, &stored).map(|it| (stored, it))
            })
            .inspect_err(|_| background.stop())?;
        let catalogue =
            Catalogue::new(stored, &options, (node.clone(), peers), Arc::clone(&background));
        let cluster =
            Cluster::new(&options, Arc::clone(&catalogue), node.clone(), Arc::clone(&background));
        let cluster = Arc::new(cluster);
        let upkeep = upkeep_of(&options, &cluster, &resources)
            .inspect_err(|_| stop(&catalogue, &node, &background))?;
        let (ticker, splitter, keeper) = replay(&node, &catalogue, (&background, threads))
            .and_then(|()| start_rounds(&upkeep, &cluster, &options, threads))
            .inspect_err(|_| stop(&catalogue, &node, &background))?;
        let inner = Inner {
            cluster,
            keeper,
            options,
            threads,
            node,
            catalogue,
            background,
            resources,
            queues,
            waiting_scans: Arc::default(),
            ticker,
            splitter,
            upkeep,
            erasers: Default::default(),
            admissions: Admissions::default(),
            table_admissions: Admissions::default(),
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

    pub(crate) fn admissions(&self) -> &Admissions {
        &self.inner.admissions
    }

    pub(crate) fn table_admissions(&self) -> &Admissions {
        &self.inner.table_admissions
    }

    /// Why writes are refused until a restart, if they are.
    pub fn failure(&self) -> Option<String> {
        self.inner.node.failure()
    }

    /// The bytes of memory that the node may use.
    pub fn memory_limit_bytes(&self) -> u64 {
        self.inner.background.budget().limit()
    }

    /// How full memory is.
    pub fn memory_pressure(&self) -> Pressure {
        self.inner.background.budget().pressure()
    }

    /// Counts memory held by another part of the process against this engine's budget.
    pub fn count_memory(
        &self,
        name: &'static str,
        bytes: impl Fn() -> u64 + Send + Sync + 'static,
    ) {
        self.inner.background.budget().add_source(name, Box::new(bytes));
    }

    /// Counts all otherwise uncounted memory of the process against this engine's budget.
    pub fn count_process_memory(&self, bytes: impl Fn() -> u64 + Send + Sync + 'static) {
        self.inner.background.budget().set_process(Box::new(bytes));
    }

    /// Has a cache of another part of the process emptied whenever rows are [erased](Self::erase).
    pub fn on_erase(&self, empty: impl Fn() + Send + 'static) {
        self.inner.erasers.lock().push(Box::new(empty));
    }

    /// Whether a test has planted a bug on its disk.
    pub fn has_planted(&self, bug: vicinal_storage::Bug) -> bool {
        bug.is_on(&*self.options().disk)
    }

    pub(crate) fn erase_other_caches(&self) {
        self.inner.erasers.lock().iter().for_each(|empty| empty());
    }

    pub(crate) fn branches(&self) -> &Branches {
        &self.inner.upkeep.branches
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

    pub(crate) fn cluster(&self) -> &Arc<Cluster> {
        &self.inner.cluster
    }

    pub(crate) fn upkeep(&self) -> &Upkeep {
        &self.inner.upkeep
    }

    pub(crate) fn resources(&self) -> &Arc<Resources> {
        &self.inner.resources
    }

    pub(crate) fn queues(&self) -> &Queues {
        &self.inner.queues
    }

    pub(crate) fn dispatcher(&self) -> Dispatcher<'_> {
        Dispatcher {
            resources: self.resources(),
            queues: self.queues(),
            scans: &self.inner.waiting_scans,
            devices: self.devices(),
        }
    }

    pub(crate) fn quotas(&self) -> &Arc<QuotaBook> {
        &self.inner.resources.quotas
    }

    pub(crate) fn node(&self) -> &Node<Group> {
        &self.inner.node
    }

    pub(crate) fn devices(&self) -> Option<&Arc<Devices>> {
        self.inner.background.devices()
    }

    pub(crate) fn pools(&self) -> &Pools {
        &self.inner.resources.pools
    }

    /// Notes that a write was refused for overload. Merges then leave most of the time to writes.
    pub fn note_refused_write(&self) {
        self.background().rush.note_refusal(self.inner.resources.clock.now());
    }

    pub(crate) fn background(&self) -> &Arc<Background> {
        &self.inner.background
    }

    /// The times of a command for a group that has applied commands up to `applied_micros`.
    pub(crate) fn command_time(&self, applied_micros: u64) -> CommandTime {
        self.inner.upkeep.times.next(applied_micros)
    }

    /// Makes the planner use this machine's measured speed. The figures come from the data
    /// directory, if it has undisturbed ones for this machine. Otherwise a low-priority thread
    /// measures them in about a second. Until then, and without this call, the planner assumes a
    /// typical machine.
    ///
    /// # Errors
    /// `Unavailable` if the figures cannot be read, `Exhausted` if the operating system cannot
    /// start a thread, `Invalid` for an engine opened by hand. The engine goes on as before.
    pub fn profile_machine(&self) -> Result<()> {
        if self.inner.threads == Threads::ByHand {
            return Err(Error::invalid(
                "an engine opened by hand does not measure the machine, since runs would differ; set the option `machine`",
            ));
        }
        self.inner.resources.profiler.load_or_measure(self.options(), self.background())
    }

    /// The profile used to plan searches.
    pub fn machine_profile(&self) -> Arc<MachineProfile> {
        self.inner.resources.profiler.profile()
    }
}

impl Inner {
    fn close(&self) {
        if self.is_closed.swap(true, Ordering::AcqRel) {
            return;
        }
        self.resources.profiler.stop();
        self.keeper.iter().for_each(Keeper::stop);
        self.ticker.stop();
        self.splitter.stop();
        self.cluster.end_split_waits();
        if let Some(devices) = self.background.devices() {
            devices.stop();
        }
        self.cluster.cancel_store_jobs();
        stop(&self.catalogue, &self.node, &self.background);
        self.resources.far.stop();
        self.background.tiers().close();
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.close();
    }
}

fn upkeep_of(
    options: &EngineOptions,
    cluster: &Arc<Cluster>,
    resources: &Arc<Resources>,
) -> Result<Arc<Upkeep>> {
    let tended = Arc::clone(cluster);
    Ok(Arc::new(Upkeep {
        tend_store: Box::new(move || tended.tend_store()),
        catalogue: Arc::clone(&cluster.catalogue),
        node: cluster.node.clone(),
        resources: Arc::clone(resources),
        background: Arc::clone(&cluster.background),
        times: Arc::clone(&cluster.times),
        long_past: LongPast::new(Arc::clone(&options.clock)),
        branches: Branches::open(options, cluster.background.tiers())?,
    }))
}

/// Starts the ticker, the splitter and, with a peer port, the keeper.
fn start_rounds(
    upkeep: &Arc<Upkeep>,
    cluster: &Arc<Cluster>,
    options: &EngineOptions,
    threads: Threads,
) -> Result<(Periodic, Periodic, Option<Keeper>)> {
    let ticker = start_ticker(Arc::clone(upkeep), options, threads)?;
    let splitter = start_splitter(cluster, threads).inspect_err(|_| ticker.stop())?;
    let keeper = options.cluster.as_ref().map(|_| Keeper::start(cluster, threads)).transpose();
    let keeper =
        keeper.inspect_err(|_| [&ticker, &splitter].into_iter().for_each(Periodic::stop))?;
    Ok((ticker, splitter, keeper))
}

/// Stops everything that writes, even if the engine failed to open. Nothing may touch the directory
/// once another engine opens it.
fn stop(catalogue: &Catalogue, node: &Node<Group>, background: &Background) {
    for shard in catalogue.shards().into_iter().chain(catalogue.late_shards()) {
        shard.stop();
    }
    node.stop();
    background.stop();
}

#[cfg(test)]
mod tests;
