//! Tracks which data is on which NUMA node, and from where it is searched.

use crate::topology::{NumaNode, Topology};
use parking_lot::Mutex;
use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use vicinal_os::{bind, current_core, own_cores};

thread_local! {
    /// The position of the node that this thread is pinned to, if any.
    static PINNED: Cell<Option<usize>> = const { Cell::new(None) };
}

/// The nodes of a topology, by their place in it.
#[derive(Debug)]
pub(crate) struct Nodes {
    nodes: Vec<NumaNode>,
    counts: Vec<Counts>,
    /// The data placed on each node. Rank: a leaf.
    held: Mutex<Vec<Held>>,
}

/// The data placed on one node.
#[derive(Clone, Copy, Debug, Default)]
struct Held {
    pieces: u64,
    bytes: u64,
}

/// Counts searches by a node's threads. It has its own cache lines, because all these threads
/// update it.
#[derive(Debug, Default)]
#[repr(align(128))]
struct Counts {
    local: AtomicU64,
    remote: AtomicU64,
}

/// The node that a piece of data lies on; its bytes count there until this is dropped.
#[derive(Debug)]
pub struct Home {
    nodes: Arc<Nodes>,
    node: usize,
    bytes: u64,
}

/// A NUMA node and its statistics.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeStats {
    /// The operating system's number of the node.
    pub number: usize,
    /// The operating system's numbers of its hardware threads.
    pub cores: Vec<usize>,
    /// Threads of its search pool.
    pub search_threads: usize,
    /// Pieces of data placed on the node.
    pub pieces: u64,
    /// Total bytes of the node's [`pieces`](Self::pieces).
    pub bytes: u64,
    /// Searches of its own pieces by its threads.
    pub local_searches: u64,
    /// Searches of other nodes' pieces by its threads.
    pub remote_searches: u64,
}

impl Nodes {
    pub(crate) fn new(topology: &Topology) -> Arc<Self> {
        let nodes = topology.nodes().to_vec();
        let counts = nodes.iter().map(|_| Counts::default()).collect();
        let held = Mutex::new(vec![Held::default(); nodes.len()]);
        Arc::new(Self { nodes, counts, held })
    }

    /// Records that the calling thread is pinned to a node.
    pub(crate) fn pinned_to(node: usize) {
        PINNED.set(Some(node));
    }

    /// The calling thread's node, or `None` if that is not in the topology.
    pub(crate) fn here(&self) -> Option<usize> {
        if self.nodes.len() == 1 {
            return Some(0);
        }
        if let Some(node) = PINNED.get() {
            return Some(node).filter(|node| *node < self.nodes.len());
        }
        let core = current_core()?;
        self.nodes.iter().position(|node| node.cores.binary_search(&core).is_ok())
    }

    /// Places `bytes` on the node that has the fewest bytes per core.
    pub(crate) fn place(self: &Arc<Self>, bytes: u64) -> Home {
        let mut held = self.held.lock();
        let load = |at: usize| {
            let (all, cores) = (held[at].bytes.saturating_add(bytes), self.nodes[at].cores.len());
            (all / cores.max(1) as u64, held[at].pieces, at)
        };
        let node = (0..held.len()).min_by_key(|at| load(*at)).unwrap_or(0);
        held[node].pieces += 1;
        held[node].bytes += bytes;
        Home { nodes: Arc::clone(self), node, bytes }
    }

    /// Counts a search by the calling thread of data on the node `home`.
    pub(crate) fn count_search(&self, home: usize) {
        let Some(here) = self.here() else { return };
        let counts = &self.counts[here];
        let count = if here == home { &counts.local } else { &counts.remote };
        count.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn stats(&self) -> Vec<NodeStats> {
        let held = self.held.lock().clone();
        let stats = |((node, counts), held): ((&NumaNode, &Counts), Held)| NodeStats {
            number: node.number,
            cores: node.cores.clone(),
            search_threads: 0,
            pieces: held.pieces,
            bytes: held.bytes,
            local_searches: counts.local.load(Ordering::Relaxed),
            remote_searches: counts.remote.load(Ordering::Relaxed),
        };
        self.nodes.iter().zip(&self.counts).zip(held).map(stats).collect()
    }

    /// Keeps the calling thread on the cores of a node while it does work.
    pub(crate) fn stay<T>(&self, node: usize, work: impl FnOnce() -> T) -> T {
        if self.nodes.len() == 1 {
            return work();
        }
        let _stay = Stay::new(&self.nodes[node].cores);
        work()
    }
}

impl Home {
    /// The place of the node in the topology.
    pub fn node(&self) -> usize {
        self.node
    }
}

impl Drop for Home {
    fn drop(&mut self) {
        let held = &mut self.nodes.held.lock()[self.node];
        held.pieces -= 1;
        held.bytes -= self.bytes;
    }
}

/// A thread that stays on some cores, until this is dropped.
struct Stay {
    /// The thread's previous cores, or `None` if it could not be moved.
    before: Option<Vec<usize>>,
}

impl Stay {
    fn new(cores: &[usize]) -> Self {
        let before = own_cores().ok().filter(|_| bind(cores).is_ok());
        if before.is_none() {
            tracing::warn!(?cores, "a thread could not be moved to its data's node");
        }
        Self { before }
    }
}

impl Drop for Stay {
    fn drop(&mut self) {
        if let Some(before) = &self.before
            && let Err(error) = bind(before)
        {
            tracing::warn!(%error, "a thread stays on the cores that it was moved to");
        }
    }
}

#[cfg(test)]
mod tests;
