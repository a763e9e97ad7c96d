//! The workers and budgets of background work: flushes, index builds and merges.

use crate::build_meter::BuildMeter;
use crate::checks::Checks;
use crate::devices::Devices;
use crate::disk_room::{DiskRoom, DiskShare};
use crate::erased::ErasedNames;
use crate::rush::Rush;
use crate::transfers::{self, Transfers};
use arc_swap::ArcSwap;
use parking_lot::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use vicinal_exec::{GROW_NICE, Pools, Workers};
use vicinal_planner::{MachineProfile, estimate_build_bytes, estimate_file_bytes};
use vicinal_segment::{HotMemory, MemoryBudget};
use vicinal_tier::Tiers;
use vicinal_types::{Error, IndexParams, Result, Threads, VectorType};

/// Index builds and merges together take at most all memory divided by this number.
const MEMORY_PART: u64 = 4;

/// Number of collections that may build an index outside the queue at once.
const SIDE_BUILDS: usize = 3;

/// Jobs that wait for the store at once. A warm-up and a sweep leave the rest to updates.
const STORE_THREADS: usize = 16;

/// The same workers on a node without a store. Checks of files take long, and must leave one to a drop.
const HISTORY_THREADS: usize = 4;

/// The kinds of background jobs. Each has workers of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JobKind {
    /// Writes the file of a frozen segment, or copies indexes to faster memory.
    Flush,
    /// Builds a vector index in queue order.
    Build,
    /// Builds a vector index while another shard occupies the queue.
    SideBuild,
    /// Merges segments.
    Merge,
    /// Builds the interim structures that searches use until there is an index.
    Grow,
    /// Builds the indexes of scalar columns.
    ScalarBuild,
    /// Fetches files from other nodes, answers their requests, or makes and stages a seed.
    Transfer,
    /// Waits for the store: fetches far values for an update, warms the caches, or sweeps. It also checks files,
    /// and reads the past for other nodes.
    Store,
}

/// The background jobs of one kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Jobs {
    /// The kind's name in metrics.
    pub kind: &'static str,
    /// Those that run.
    pub running: u64,
    /// Those that wait for a worker.
    pub waiting: u64,
}

/// Where an index is built.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BuildPlace {
    /// In queue order, on the build pool.
    Queue,
    /// On separate threads, because another collection occupies the queue. At most one such build
    /// per shard.
    Side,
}

/// Memory and disk for index builds and merges that run side by side.
pub struct WorkBudget {
    limit: u64,
    /// Guards the reserved bytes of memory. Rank: a leaf.
    taken: Mutex<u64>,
    memory: Arc<MemoryBudget>,
    disk: Arc<DiskRoom>,
}

/// The estimated memory and disk usage of a job.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct WorkBytes {
    /// Bytes of memory while it runs.
    pub memory: u64,
    /// Bytes of the files that it writes.
    pub disk: u64,
    /// Bytes of the files that the new ones replace.
    pub(crate) given_back: u64,
}

impl WorkBytes {
    /// The estimate for building an index over `rows` rows.
    pub(crate) fn of_index(rows: u64, vector: VectorType, params: &IndexParams) -> Self {
        Self {
            memory: estimate_build_bytes(rows, vector, params),
            disk: estimate_file_bytes(rows, vector, params),
            given_back: 0,
        }
    }

    /// Work that writes no files.
    pub fn of_memory(bytes: u64) -> Self {
        Self { memory: bytes, ..Self::default() }
    }
}

/// A share of the budget, released when dropped.
pub struct WorkShare {
    budget: Arc<WorkBudget>,
    bytes: u64,
    _disk: DiskShare,
}

/// The settings and shared resources of [`Background`].
pub struct BackgroundOptions {
    /// Whether the workers have threads, or [`Background::step`] runs their jobs.
    pub threads: Threads,
    /// Threads that write segment files.
    pub flush_workers: usize,
    /// Index builds that run at once. As many merges may run.
    pub build_workers: usize,
    /// Jobs of each kind that may wait.
    pub jobs_waiting_max: usize,
    /// Memory for copies of indexes.
    pub hot_index_bytes: u64,
    /// Memory for partial indexes.
    pub partial_index_bytes: u64,
    /// The machine's speed, until it is measured.
    pub machine: MachineProfile,
    /// The threads that builds run on.
    pub pools: Arc<Pools>,
    /// The node's memory.
    pub budget: Arc<MemoryBudget>,
    /// The node's disk space.
    pub disk_room: Arc<DiskRoom>,
    /// GPUs that builds may use.
    pub devices: Option<Arc<Devices>>,
    /// The caches and the store.
    pub tiers: Arc<Tiers>,
}

/// The workers of a node, and the parts of the node that they need.
pub struct Background {
    /// Whether the workers have threads.
    pub(crate) threads: Threads,
    flushers: Workers,
    builders: Workers,
    side_builders: Workers,
    mergers: Workers,
    growers: Workers,
    auditors: Workers,
    scalar_builders: Workers,
    analysers: Workers,
    transfers: Arc<Transfers>,
    store_workers: Workers,
    tiers: Arc<Tiers>,
    /// Takes the place of every pause, if a simulation has set it.
    on_pause: OnceLock<Box<dyn Fn() + Send + Sync>>,
    /// Called when the far values of an update have come.
    on_fetched: OnceLock<Box<dyn Fn() + Send + Sync>>,
    work: Arc<WorkBudget>,
    meter: Arc<BuildMeter>,
    checks: Checks,
    /// Whether writes are being refused.
    pub rush: Rush,
    /// What the feed knows of erased rows.
    pub erased_names: ErasedNames,
    /// Whether some shard audits its far segments.
    pub(crate) is_auditing_far: Arc<AtomicBool>,
    pools: Arc<Pools>,
    hot_memory: Arc<HotMemory>,
    partial_memory: Arc<HotMemory>,
    budget: Arc<MemoryBudget>,
    /// The working set of searches in the chosen indexes of all shards, in bytes.
    index_bytes: AtomicU64,
    digest_mismatches: AtomicU64,
    machine: ArcSwap<MachineProfile>,
    devices: Option<Arc<Devices>>,
}

impl Background {
    /// Starts the worker threads. The options give the number for flushes and for index builds, and
    /// merges get as many as builds. Builds and merges run on the build pool. One thread inserts
    /// into graphs. Another builds scalar indexes, which take less than a second and should not
    /// wait for other jobs.
    ///
    /// # Errors
    /// `Exhausted` if the operating system cannot start a thread.
    pub fn new(options: BackgroundOptions) -> Result<Self> {
        let BackgroundOptions { pools, budget, .. } = options;
        let start_with = |name, nice, threads, jobs_max| match options.threads {
            Threads::ByHand => Ok(Workers::by_hand(name, threads, jobs_max)),
            Threads::Own => Workers::nice(name, nice, threads, jobs_max).map_err(|error| {
                Error::exhausted("no thread could be started for maintenance").caused_by(error)
            }),
        };
        let start = |name, nice, threads| start_with(name, nice, threads, options.jobs_waiting_max);
        let carriers = start_with("transfer", 0, transfers::THREADS, transfers::JOBS_MAX)?;
        Ok(Self {
            threads: options.threads,
            flushers: start("flush", 0, options.flush_workers)?,
            builders: start("build", 0, options.build_workers)?,
            side_builders: start("beside", 0, SIDE_BUILDS)?,
            mergers: start("merge", 0, options.build_workers)?,
            growers: start("grow", GROW_NICE, 1)?,
            auditors: start("audit", GROW_NICE, 1)?,
            scalar_builders: start("scalar", 0, 1)?,
            analysers: start("words", 0, 1)?,
            transfers: Transfers::new(carriers, Arc::clone(&options.disk_room)),
            store_workers: start(
                "store",
                0,
                if options.tiers.has_store() { STORE_THREADS } else { HISTORY_THREADS },
            )?,
            tiers: options.tiers,
            on_pause: OnceLock::new(),
            on_fetched: OnceLock::new(),
            work: WorkBudget::new(Arc::clone(&budget), options.disk_room),
            meter: BuildMeter::new(options.threads),
            rush: Rush::default(),
            erased_names: ErasedNames::default(),
            is_auditing_far: Arc::default(),
            checks: Checks::new(options.threads),
            pools,
            hot_memory: HotMemory::new(options.hot_index_bytes, Arc::clone(&budget)),
            partial_memory: HotMemory::new(options.partial_index_bytes, Arc::clone(&budget)),
            budget,
            index_bytes: AtomicU64::new(0),
            digest_mismatches: AtomicU64::new(0),
            machine: ArcSwap::from_pointee(options.machine),
            devices: options.devices,
        })
    }

    /// Runs the oldest job of a kind, if the workers have no threads. Says whether it did.
    pub fn step(&self, kind: JobKind) -> bool {
        match kind {
            JobKind::Flush => self.flushers.step(),
            JobKind::Build => self.builders.step(),
            JobKind::SideBuild => self.side_builders.step(),
            JobKind::Merge => self.mergers.step(),
            JobKind::Grow => self.growers.step() || self.auditors.step(),
            JobKind::ScalarBuild => self.scalar_builders.step() || self.analysers.step(),
            JobKind::Transfer => self.transfers.step(),
            JobKind::Store => self.store_workers.step(),
        }
    }

    /// The jobs of each kind.
    pub fn jobs(&self) -> Vec<Jobs> {
        let of = |(kind, workers): (_, &Workers)| Jobs {
            kind,
            running: workers.running() as u64,
            waiting: workers.queued() as u64,
        };
        let all = [
            ("flush", &self.flushers),
            ("build", &self.builders),
            ("side_build", &self.side_builders),
            ("merge", &self.mergers),
            ("grow", &self.growers),
            ("audit", &self.auditors),
            ("scalar_build", &self.scalar_builders),
            ("transfer", self.transfers.workers()),
            ("store", &self.store_workers),
            ("words", &self.analysers),
        ];
        all.map(of).to_vec()
    }

    /// Segments whose rows differed from those of another replica, since the start.
    pub fn digest_mismatches(&self) -> u64 {
        self.digest_mismatches.load(Ordering::Relaxed)
    }

    pub(crate) fn count_digest_mismatch(&self) {
        metrics::counter!("vicinal_digest_mismatches_total").increment(1);
        self.digest_mismatches.fetch_add(1, Ordering::Relaxed);
    }

    /// Lets other threads work for at most `time`. Every loop that polls for their results pauses
    /// here, so that a simulation can take steps instead.
    pub fn pause(&self, time: Duration) {
        match self.on_pause.get() {
            Some(take_steps) => take_steps(),
            None => std::thread::park_timeout(time),
        }
    }

    /// Makes every later [`pause`](Self::pause) call `take_steps`.
    ///
    /// # Panics
    /// If it was called before.
    pub fn on_pause(&self, take_steps: Box<dyn Fn() + Send + Sync>) {
        assert!(self.on_pause.set(take_steps).is_ok(), "one simulation steps a node");
    }

    /// Has `resume` called whenever the far values of a waiting update have come.
    ///
    /// # Panics
    /// If it was called before.
    pub fn on_fetched(&self, resume: Box<dyn Fn() + Send + Sync>) {
        assert!(self.on_fetched.set(resume).is_ok(), "one node applies the commands");
    }

    pub(crate) fn note_fetched(&self) {
        self.on_fetched.get().inspect(|resume| resume());
    }

    /// The devices that builds may ask, if there are any.
    pub fn devices(&self) -> Option<&Arc<Devices>> {
        self.devices.as_ref()
    }

    /// The workers that write segment files.
    pub(crate) fn flushers(&self) -> &Workers {
        &self.flushers
    }

    /// The worker that runs index builds.
    pub(crate) fn builders(&self) -> &Workers {
        &self.builders
    }

    /// The place for a shard's next build, given the place of its current builds. `None` means that
    /// the shard must ask again later.
    pub(crate) fn build_place(&self, under_way: Option<BuildPlace>) -> Option<BuildPlace> {
        match under_way {
            Some(BuildPlace::Side) => None,
            None if jobs(&self.builders) > 0 => Some(BuildPlace::Side),
            Some(BuildPlace::Queue) | None => Some(BuildPlace::Queue),
        }
    }

    /// Starts a build if there is room for it. Returns whether it did.
    pub(crate) fn start_build(
        &self,
        place: BuildPlace,
        work: WorkBytes,
        build: impl FnOnce(&rayon::ThreadPool) + Send + 'static,
    ) -> bool {
        let (workers, share) = match place {
            BuildPlace::Queue => (&self.builders, self.work.take(work)),
            BuildPlace::Side if jobs(&self.side_builders) < SIDE_BUILDS => {
                (&self.side_builders, self.work.take_beside(work))
            }
            BuildPlace::Side => (&self.side_builders, self.work.take(work)),
        };
        let (Some(share), pools) = (share, Arc::clone(&self.pools)) else { return false };
        let job = move || {
            let own = (place == BuildPlace::Side).then(|| pools.another_build()).transpose();
            let own =
                own.inspect_err(|error| tracing::warn!("builds share their threads: {error}"));
            build(own.ok().flatten().as_deref().unwrap_or(pools.build()));
            drop(share);
        };
        workers.submit(job).is_ok()
    }

    /// The workers that merge segments.
    pub(crate) fn mergers(&self) -> &Workers {
        &self.mergers
    }

    /// The worker that builds the interim structures that searches use until there is an index:
    /// codes, lists, and graphs over segments in memory.
    pub(crate) fn growers(&self) -> &Workers {
        &self.growers
    }

    /// The worker that asks queries again. New rows would wait behind it in the growers' queue.
    pub(crate) fn auditors(&self) -> &Workers {
        &self.auditors
    }

    /// The worker that builds indexes of scalar columns.
    pub(crate) fn scalar_builders(&self) -> &Workers {
        &self.scalar_builders
    }

    /// The worker that makes the postings of new rows.
    pub(crate) fn analysers(&self) -> &Workers {
        &self.analysers
    }

    /// The workers whose jobs wait for the store.
    pub fn store_workers(&self) -> &Workers {
        &self.store_workers
    }

    /// The caches and the store.
    pub fn tiers(&self) -> &Arc<Tiers> {
        &self.tiers
    }

    /// The files on their way from other nodes.
    pub fn transfers(&self) -> &Arc<Transfers> {
        &self.transfers
    }

    /// The vector indexes that this node has built, the CPU time of that, and the indexes that it
    /// has fetched instead. The time includes choosing and measuring them, and interim structures.
    pub fn build_figures(&self) -> (u64, Duration, u64) {
        self.meter.figures()
    }

    /// The rows for which a build or a graph in memory has looked for a place on this node.
    pub fn index_inserts(&self) -> u64 {
        self.meter.inserts()
    }

    /// The checks of files, and what they have found.
    pub fn checks(&self) -> &Checks {
        &self.checks
    }

    pub(crate) fn meter(&self) -> &Arc<BuildMeter> {
        &self.meter
    }

    /// The budget that index builds and merges share.
    pub fn work(&self) -> &Arc<WorkBudget> {
        &self.work
    }

    /// The pools.
    pub fn pools(&self) -> &Arc<Pools> {
        &self.pools
    }

    /// The memory for copies of indexes.
    pub fn hot_memory(&self) -> &Arc<HotMemory> {
        &self.hot_memory
    }

    /// The memory for partial indexes of frequent filters.
    pub fn partial_memory(&self) -> &Arc<HotMemory> {
        &self.partial_memory
    }

    /// Refuses a job that would not fit, even alone.
    ///
    /// # Errors
    /// `Exhausted`, with the figures of the resource that is short.
    pub fn check_job(&self, what: &str, work: WorkBytes) -> Result<()> {
        self.budget.check_job(what, work.memory)?;
        self.disk_room().check_job(what, work.disk, work.given_back)
    }

    /// The room on the disk.
    pub fn disk_room(&self) -> &Arc<DiskRoom> {
        &self.work.disk
    }

    /// The memory budget.
    pub fn budget(&self) -> &Arc<MemoryBudget> {
        &self.budget
    }

    /// Memory that a job would have if no other ran and copies of indexes made room.
    pub(crate) fn job_room(&self) -> u64 {
        self.budget.room_without(self.hot_memory.used() + self.work.taken())
    }

    /// The working set of searches in the indexes of all shards, in bytes, as of the last count.
    pub fn index_bytes(&self) -> u64 {
        self.index_bytes.load(Ordering::Relaxed)
    }

    /// Adds the bytes of an index chosen since the last count.
    pub(crate) fn add_index_bytes(&self, bytes: u64) {
        self.index_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Replaces the index bytes with a new count.
    pub fn set_index_bytes(&self, bytes: u64) {
        self.index_bytes.store(bytes, Ordering::Relaxed);
    }

    /// The machine's speed profile, used to choose indexes.
    pub(crate) fn machine(&self) -> Arc<MachineProfile> {
        self.machine.load_full()
    }

    /// Sets a newly measured profile.
    pub fn set_machine(&self, machine: Arc<MachineProfile>) {
        self.machine.store(machine);
    }

    /// Ends the workers after the jobs they have begun.
    pub fn stop(&self) {
        self.devices.iter().for_each(|devices| devices.stop());
        self.transfers.stop();
        self.flushers.stop();
        self.builders.stop();
        self.side_builders.stop();
        self.mergers.stop();
        self.growers.stop();
        self.auditors.stop();
        self.scalar_builders.stop();
        self.analysers.stop();
        self.store_workers.stop();
    }
}

fn jobs(workers: &Workers) -> usize {
    workers.queued() + workers.running()
}

impl WorkBudget {
    fn new(memory: Arc<MemoryBudget>, disk: Arc<DiskRoom>) -> Arc<Self> {
        let (limit, taken) = (memory.limit() / MEMORY_PART, Mutex::new(0));
        Arc::new(Self { limit, taken, memory, disk })
    }

    /// Reserves a share for a job, if there is room. A job that runs alone may exceed the jobs'
    /// memory limit, as long as writes would not be refused. A job that needs no memory never waits
    /// for memory.
    pub fn take(self: &Arc<Self>, work: WorkBytes) -> Option<WorkShare> {
        self.take_within(work, self.limit)
    }

    /// Like `take`, for a job that must not wait for the others. A small job may exceed the jobs'
    /// memory limit, as long as writes would not be refused.
    pub(crate) fn take_beside(self: &Arc<Self>, work: WorkBytes) -> Option<WorkShare> {
        let is_small = work.memory <= self.limit / (SIDE_BUILDS as u64 + 1);
        self.take_within(work, if is_small { u64::MAX } else { self.limit })
    }

    fn take_within(self: &Arc<Self>, work: WorkBytes, limit: u64) -> Option<WorkShare> {
        let bytes = work.memory;
        let mut taken = self.taken.lock();
        let is_alone = *taken == 0;
        let is_too_much = !is_alone && *taken + bytes > limit;
        if bytes > 0 && (is_too_much || !self.memory.has_room(bytes)) {
            if is_alone {
                self.memory.want(bytes);
            }
            return None;
        }
        let disk = self.disk.take(work.disk, work.given_back)?;
        *taken += bytes;
        self.memory.add(bytes);
        Some(WorkShare { budget: Arc::clone(self), bytes, _disk: disk })
    }

    /// Bytes of memory reserved by running and queued jobs.
    pub fn taken(&self) -> u64 {
        *self.taken.lock()
    }
}

impl Drop for WorkShare {
    fn drop(&mut self) {
        *self.budget.taken.lock() -= self.bytes;
        self.budget.memory.release(self.bytes);
    }
}
