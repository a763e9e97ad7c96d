//! The thread pools. Each NUMA node has a search pool. There is also one pool each for other large
//! reads, for the interim structures that searches use until an index is built, for index builds,
//! and for merges.

use crate::nodes::{Home, NodeStats, Nodes};
use crate::topology::{NumaNode, Topology};
use crate::units::Units;
use core_affinity::CoreId;
use rayon::{ThreadPool, ThreadPoolBuilder};
use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use vicinal_os::{CAN_PIN, bind};
use vicinal_types::Threads;

/// The nice value of threads that build interim structures. Their priority is below searches but
/// above index builds, because every search reads more until they are done.
pub const GROW_NICE: i32 = 5;

/// The nice value of build threads. Their priority is below searches, which are slower until
/// flushed rows have their index. When searches want all cores, builds get a tenth.
const BUILD_NICE: i32 = 10;

/// The nice value of a merge that is in no hurry: the lowest ordinary priority. It still gets a
/// share of a busy machine, which `SCHED_IDLE` would not give it.
const MERGE_NICE: i32 = 19;

/// The share of a busy core that a merge gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MergePriority {
    /// Hardly more than searches leave.
    Lowest,
    /// That of builds, about a tenth.
    Raised,
    /// That of interim structures, about a quarter.
    Highest,
}

/// How many threads the pools have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub struct PoolOptions {
    /// Search threads across all NUMA nodes, with at least one per node. Other reads get the same
    /// number. 0 means one for each core that the process may use.
    pub search_threads: usize,
    /// Threads that build indexes. Interim structures and merges each get the same number. 0 means
    /// one for each core that the process may use.
    pub build_threads: usize,
    /// Whether search threads are pinned to their node's cores. With one thread per core, each gets
    /// its own. Otherwise they may use any core of the node.
    pub pin: bool,
}

/// Why the pools could not be made.
#[derive(Debug, thiserror::Error)]
#[error(
    "pool `{name}` of {threads} threads could not be started: {source}; check the process's thread limit"
)]
pub struct PoolError {
    /// The pool.
    pub name: String,
    /// The pool's thread count.
    pub threads: usize,
    /// The error from rayon.
    pub source: rayon::ThreadPoolBuildError,
}

/// The worker threads of the process.
///
/// A panic in a task given to `spawn` is counted and logged. A panic within `install` or `scope`
/// propagates to the caller.
pub struct Pools {
    search: Vec<Arc<ThreadPool>>,
    read: Arc<ThreadPool>,
    grow: Arc<ThreadPool>,
    build: Arc<ThreadPool>,
    merge: Arc<ThreadPool>,
    threads: Threads,
    /// Gives the calling thread a nice value.
    lower: fn(i32),
    counters: Arc<Counters>,
    nodes: Arc<Nodes>,
    next_node: AtomicUsize,
}

#[derive(Default)]
struct Counters {
    panics: AtomicUsize,
    pinned: AtomicUsize,
}

impl Pools {
    /// Starts all threads, named `search-NODE-THREAD`, `read-THREAD`, `grow-THREAD`,
    /// `build-THREAD` and `merge-THREAD`.
    ///
    /// Some containers forbid pinning a thread or lowering its priority. The thread then logs this
    /// and runs unchanged.
    ///
    /// # Errors
    /// [`PoolError`] if the operating system cannot start a thread.
    pub fn new(topology: &Topology, options: &PoolOptions) -> Result<Self, PoolError> {
        Self::start(topology, options, be_nice)
    }

    /// Like [`new`](Self::new), but all threads keep the priority of the process. Tests need that:
    /// they wait for builds and merges while other tests keep the cores busy.
    ///
    /// # Errors
    /// [`PoolError`] if the operating system cannot start a thread.
    pub fn of_one_priority(topology: &Topology, options: &PoolOptions) -> Result<Self, PoolError> {
        Self::start(topology, options, |_| ())
    }

    fn start(
        topology: &Topology,
        options: &PoolOptions,
        lower: fn(i32),
    ) -> Result<Self, PoolError> {
        let counters = Arc::new(Counters::default());
        let or_all = |threads: usize| match threads {
            0 => Topology::parallelism().min(topology.core_count()).max(1),
            threads => threads,
        };
        let shares = shares(topology.nodes(), or_all(options.search_threads));
        let search =
            topology.nodes().iter().zip(shares).enumerate().map(|(at, (node, threads))| {
                let places =
                    if options.pin && CAN_PIN { places(node, threads) } else { Vec::new() };
                let counters_here = Arc::clone(&counters);
                let start = move |thread: usize| {
                    if places.get(thread).is_some_and(|place| place.bind(&counters_here)) {
                        Nodes::pinned_to(at);
                    }
                };
                pool(format!("search-{at}"), threads, start, &counters)
            });
        let search = search.collect::<Result<_, _>>()?;
        let read = pool("read".into(), or_all(options.search_threads), |_| (), &counters)?;
        let threads = or_all(options.build_threads);
        let grow = pool("grow".into(), threads, move |_| lower(GROW_NICE), &counters)?;
        let build = pool("build".into(), threads, move |_| lower(BUILD_NICE), &counters)?;
        let merge = pool("merge".into(), threads, move |_| lower(MERGE_NICE), &counters)?;
        let (nodes, next_node) = (Nodes::new(topology), AtomicUsize::new(0));
        let threads = Threads::Own;
        Ok(Self { search, read, grow, build, merge, threads, lower, counters, nodes, next_node })
    }

    /// Pools for simulations, which give the same results on every run and machine. All of them
    /// share one thread, and a caller waits even for a task that it spawns. So two tasks never run
    /// at once.
    ///
    /// # Errors
    /// [`PoolError`] if the operating system cannot start the thread.
    pub fn by_hand() -> Result<Self, PoolError> {
        let counters = Arc::new(Counters::default());
        let only = pool("by-hand".into(), 1, |_| (), &counters)?;
        Ok(Self {
            search: vec![Arc::clone(&only)],
            read: Arc::clone(&only),
            grow: Arc::clone(&only),
            build: Arc::clone(&only),
            merge: only,
            threads: Threads::ByHand,
            lower: |_| (),
            counters,
            nodes: Nodes::new(&Topology::of(vec![NumaNode { number: 0, cores: vec![0] }])),
            next_node: AtomicUsize::new(0),
        })
    }

    /// NUMA nodes with a search pool.
    pub fn node_count(&self) -> usize {
        self.search.len()
    }

    /// The search pool of the node at that place in the topology.
    ///
    /// # Panics
    /// If `node` is not below [`node_count`](Self::node_count).
    pub fn search(&self, node: usize) -> &ThreadPool {
        &self.search[node]
    }

    /// Threads of all search pools.
    pub fn search_threads(&self) -> usize {
        self.search.iter().map(|pool| pool.current_num_threads()).sum()
    }

    /// The pool that builds the interim structures that searches use until an index is built. Its
    /// priority is between searches and builds.
    pub fn grow(&self) -> &ThreadPool {
        &self.grow
    }

    /// The pool that builds indexes, at low priority.
    pub fn build(&self) -> &ThreadPool {
        &self.build
    }

    /// A new pool like the build pool. The system shares the cores between two pools, whereas in a
    /// single pool a long task keeps others waiting.
    ///
    /// # Errors
    /// [`PoolError`] if the operating system cannot start a thread.
    pub fn another_build(&self) -> Result<Arc<ThreadPool>, PoolError> {
        self.another("build", BUILD_NICE)
    }

    /// The pool for one merge. Above the lowest priority it is a new one, because a thread needs a
    /// privilege to raise its priority.
    ///
    /// # Errors
    /// [`PoolError`] if the operating system cannot start a thread.
    pub fn merge_at(&self, priority: MergePriority) -> Result<Arc<ThreadPool>, PoolError> {
        match priority {
            MergePriority::Lowest => Ok(Arc::clone(&self.merge)),
            MergePriority::Raised => self.another("merge", BUILD_NICE),
            MergePriority::Highest => self.another("merge", GROW_NICE),
        }
    }

    fn another(&self, name: &str, nice: i32) -> Result<Arc<ThreadPool>, PoolError> {
        if self.threads == Threads::ByHand {
            return Ok(Arc::clone(&self.build));
        }
        let (threads, lower) = (self.build.current_num_threads(), self.lower);
        pool(name.into(), threads, move |_| lower(nice), &self.counters)
    }

    /// The pool that merges segments and builds their indexes, at the lowest priority.
    pub fn merge(&self) -> &ThreadPool {
        &self.merge
    }

    /// Gives a task to the search pools, node by node in turn.
    pub fn spawn_search(&self, task: impl FnOnce() + Send + 'static) {
        self.spawn(&self.search[self.next_node()], task);
    }

    /// The next node in rotation, for a task that has no home.
    pub fn next_node(&self) -> usize {
        self.next_node.fetch_add(1, Ordering::Relaxed) % self.search.len()
    }

    /// Gives a task to the search pool of a node.
    ///
    /// # Panics
    /// As [`search`](Self::search).
    pub fn spawn_search_on(&self, node: usize, task: impl FnOnce() + Send + 'static) {
        self.spawn(&self.search[node], task);
    }

    /// Gives a task to the pool for reads other than searches. Such reads may take seconds. In a
    /// search pool, a search waiting for its parts could pick one up and be delayed.
    pub fn spawn_read(&self, task: impl FnOnce() + Send + 'static) {
        self.spawn(&self.read, task);
    }

    fn spawn(&self, pool: &ThreadPool, task: impl FnOnce() + Send + 'static) {
        match self.threads {
            Threads::Own => pool.spawn(task),
            Threads::ByHand => {
                if let Err(panic) = catch_unwind(AssertUnwindSafe(|| pool.install(task))) {
                    self.counters.count_panic(&*panic);
                }
            }
        }
    }

    /// Runs units of work on all search pools. Each thread takes its own node's units first. The
    /// caller, a search pool thread, takes part. Returns when all units are taken, so some may
    /// still be running.
    pub fn share_units(&self, units: Units, work: impl Fn(usize) + Send + Sync + 'static) {
        let here = self.node_here().unwrap_or(0);
        let shared = Arc::new((units, work));
        for (node, pool) in self.search.iter().enumerate() {
            let others = pool.current_num_threads() - usize::from(node == here);
            for _ in 0..others.min(shared.0.count()) {
                let shared = Arc::clone(&shared);
                pool.spawn_fifo(move || Self::do_units(node, &shared.0, &shared.1));
            }
        }
        Self::do_units(here, &shared.0, &shared.1);
    }

    fn do_units(node: usize, units: &Units, work: &impl Fn(usize)) {
        while let Some(unit) = units.take(node) {
            work(unit);
        }
    }

    /// The position of the calling thread's node in the topology, or `None` if the node is not in
    /// it.
    pub fn node_here(&self) -> Option<usize> {
        self.nodes.here()
    }

    /// Places `bytes` on the node that has the fewest bytes per core.
    pub fn place(&self, bytes: u64) -> Home {
        self.nodes.place(bytes)
    }

    /// Runs work with the calling thread bound to a node's cores, so that memory it touches first
    /// is allocated on that node.
    ///
    /// # Panics
    /// If `node` is not below [`node_count`](Self::node_count).
    pub fn on_node<T>(&self, node: usize, work: impl FnOnce() -> T) -> T {
        self.nodes.stay(node, work)
    }

    /// Counts a search by the calling thread of data whose home is that node.
    pub fn count_search(&self, home: usize) {
        self.nodes.count_search(home);
    }

    /// The statistics of each node.
    pub fn node_stats(&self) -> Vec<NodeStats> {
        let threads = |at: usize| self.search[at].current_num_threads();
        let stats = self.nodes.stats().into_iter().enumerate();
        stats.map(|(at, stats)| NodeStats { search_threads: threads(at), ..stats }).collect()
    }

    /// Spawned tasks that panicked.
    pub fn panics(&self) -> usize {
        self.counters.panics.load(Ordering::Relaxed)
    }

    /// Search threads that were pinned.
    pub fn pinned_threads(&self) -> usize {
        self.counters.pinned.load(Ordering::Relaxed)
    }
}

impl Counters {
    fn count_panic(&self, panic: &(dyn Any + Send)) {
        self.panics.fetch_add(1, Ordering::Relaxed);
        tracing::error!(reason = panic_text(panic), "a task panicked");
    }
}

fn pool(
    name: String,
    threads: usize,
    start: impl Fn(usize) + Send + Sync + 'static,
    counters: &Arc<Counters>,
) -> Result<Arc<ThreadPool>, PoolError> {
    let (thread_name, panics) = (name.clone(), Arc::clone(counters));
    let built = ThreadPoolBuilder::new()
        .num_threads(threads)
        .thread_name(move |thread| format!("{thread_name}-{thread}"))
        .start_handler(start)
        .panic_handler(move |panic| panics.count_panic(&*panic))
        .build();
    let pool = built.map_err(|source| PoolError { name, threads, source })?;
    // Every thread answers, so every start handler has run when this returns.
    pool.broadcast(|_| ());
    Ok(Arc::new(pool))
}

/// Distributes threads to nodes in proportion to their cores, at least one to each.
fn shares(nodes: &[NumaNode], threads: usize) -> Vec<usize> {
    let mut cores_left: usize = nodes.iter().map(|node| node.cores.len()).sum();
    let mut threads_left = threads;
    let share = |node: &NumaNode| {
        let cores = node.cores.len();
        let share = (threads_left * cores).div_ceil(cores_left.max(1)).max(1);
        cores_left -= cores;
        threads_left = threads_left.saturating_sub(share);
        share
    };
    nodes.iter().map(share).collect()
}

/// The cores that a search thread is pinned to.
enum Place {
    Core(usize),
    AnyOf(Vec<usize>),
}

/// Gives each thread its own core if the counts match. Otherwise all threads share the node's
/// cores. With fewer threads, the scheduler knows best which cores are free. With more, fixed
/// pinning would give some cores two threads and others one.
fn places(node: &NumaNode, threads: usize) -> Vec<Place> {
    if threads == node.cores.len() {
        return node.cores.iter().map(|&core| Place::Core(core)).collect();
    }
    (0..threads).map(|_| Place::AnyOf(node.cores.clone())).collect()
}

impl Place {
    /// Pins the calling thread. Returns whether that worked.
    fn bind(&self, counters: &Counters) -> bool {
        let (is_bound, cores) = match self {
            Self::Core(core) => {
                (core_affinity::set_for_current(CoreId { id: *core }), std::slice::from_ref(core))
            }
            Self::AnyOf(cores) => (bind(cores).is_ok(), cores.as_slice()),
        };
        if is_bound {
            counters.pinned.fetch_add(1, Ordering::Relaxed);
        } else {
            tracing::warn!(?cores, "a search thread could not be pinned; it runs anywhere");
        }
        is_bound
    }
}

/// The cores that the calling thread may run on.
#[cfg(test)]
pub(crate) fn own_cores() -> Vec<usize> {
    vicinal_os::own_cores().expect("the system tells")
}

/// Makes the calling thread that much nicer than the main thread.
pub(crate) fn be_nice(nice: i32) {
    if let Err(error) = vicinal_os::be_nice(nice) {
        tracing::warn!(%error, "a background thread could not lower its priority");
    }
}

/// The message of a panic, if it has one.
pub(crate) fn panic_text(panic: &(dyn Any + Send)) -> &str {
    match (panic.downcast_ref::<&str>(), panic.downcast_ref::<String>()) {
        (Some(text), _) => text,
        (None, Some(text)) => text,
        (None, None) => "a panic without words",
    }
}

#[cfg(test)]
mod tests;
