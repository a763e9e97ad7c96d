//! Whether this node may serve, and whether it is ready. The keeper watches what decides that.

use super::{Cluster, named};
use crate::options::EngineOptions;
use crate::peers::{Bar, Standing};
use crate::start::outdated;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Instant;
use vicinal_cluster::Freshness;
use vicinal_storage::Disk;
use vicinal_types::{CollectionId, Error, GroupId, NodeId, Result};

/// The findings of the [`Watch`], for requests and probes.
pub(super) struct Condition {
    /// Why this node's replica of the catalogue has stopped.
    catalogue_stop: OnceLock<String>,
    /// The wait after the start is over.
    has_started: AtomicBool,
    pub(super) disk: Arc<dyn Disk>,
    directory: PathBuf,
}

pub(super) struct Watch {
    /// Guards the groups that were asked for their latest state. Rank: a leaf.
    groups: Arc<Mutex<BTreeMap<GroupId, Progress>>>,
    /// The last time that a group which is still awaited had a leader.
    led_at: Instant,
    is_marked: bool,
    /// Whether this node's clock is wrong, and whose differ from it, as the log last heard.
    clocks: (bool, Vec<NodeId>),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Progress {
    Asked,
    CaughtUp,
}

impl Condition {
    pub(super) fn new(options: &EngineOptions) -> Self {
        Self {
            catalogue_stop: OnceLock::new(),
            has_started: AtomicBool::new(false),
            disk: Arc::clone(&options.disk),
            directory: options.directory.clone(),
        }
    }
}

impl Cluster {
    pub(crate) fn check_serving(&self) -> Result<()> {
        if self.peers.standing() == Standing::Removed {
            return Err(Error::unavailable(
                "this node was removed from its cluster; ask another node. To bring it back, stop it, empty its data directory and start it with --join",
            ));
        }
        self.peers.processes.check()?;
        let Some(reason) = self.condition.catalogue_stop.get() else { return Ok(()) };
        Err(Error::unavailable(format!(
            "the catalogue has stopped on node {}, so its names and rights may be old; ask another node, and restart this one: {reason}",
            self.peers.own()
        )))
    }

    pub(crate) fn check_ready(&self) -> Result<()> {
        self.check_serving()?;
        self.peers.clocks.check()?;
        if self.condition.has_started.load(Ordering::Relaxed) || !self.peers.is_in_cluster() {
            return Ok(());
        }
        Err(Error::unavailable(format!(
            "node {} has not caught up with its cluster since its start",
            self.peers.own()
        )))
    }

    /// Refuses if a collection's rows expire, and this node's clock is wrong.
    pub(crate) fn check_clock(&self, collection: CollectionId) -> Result<()> {
        let has_ttl = || {
            let names = self.catalogue.names();
            names.numbered(collection).is_some_and(|live| live.info.spec.ttl.is_some())
        };
        if self.peers.is_in_cluster() && has_ttl() { self.peers.clocks.check() } else { Ok(()) }
    }
}

impl Watch {
    pub(super) fn new(now: Instant) -> Self {
        Self { groups: Arc::default(), led_at: now, is_marked: false, clocks: (false, Vec::new()) }
    }

    pub(super) fn round(&mut self, cluster: &Arc<Cluster>, now: Instant) {
        let has_started = &cluster.condition.has_started;
        if !cluster.peers.is_in_cluster() {
            return has_started.store(true, Ordering::Relaxed);
        }
        self.watch_log(cluster);
        self.watch_clocks(cluster);
        if !has_started.load(Ordering::Relaxed) && self.is_wait_over(cluster, now) {
            has_started.store(true, Ordering::Relaxed);
        }
    }

    fn watch_log(&mut self, cluster: &Cluster) {
        let (processes, condition) = (&cluster.peers.processes, &cluster.condition);
        // The status comes first, because the log notes its loss before it stops a group.
        let status = cluster.node.status(GroupId::CATALOGUE).filter(|it| !it.is_removed);
        if let Some(lost) = cluster.node.lost_entries() {
            processes.bar(Bar::Outdated, &lost);
        }
        // This is the keeper's only write. The node has nothing else to do from then on.
        if processes.is_outdated()
            && !std::mem::replace(&mut self.is_marked, true)
            && let Err(error) =
                outdated::mark(&*condition.disk, &condition.directory, cluster.peers.identity)
        {
            tracing::error!(%error, "a restart may not notice that this node is outdated");
        }
        // A failed log stops all groups, and has its own refusals.
        let stopped = status.and_then(|it| it.stopped).filter(|_| cluster.node.failure().is_none());
        if let Some(reason) = stopped {
            condition.catalogue_stop.get_or_init(|| reason);
        }
    }

    fn watch_clocks(&mut self, cluster: &Cluster) {
        let clocks = &cluster.peers.clocks;
        let checked = clocks.check();
        let state = (checked.is_err(), clocks.differing());
        if state == self.clocks {
            return;
        }
        match (checked, &state.1[..]) {
            (Err(wrong), _) => tracing::error!("{wrong}"),
            (Ok(()), []) => tracing::info!("the clocks of the nodes agree again"),
            (Ok(()), nodes) => tracing::warn!(
                "this node's clock is far from that of {}; synchronise the clocks",
                named(nodes)
            ),
        }
        self.clocks = state;
    }

    /// Asks the leaders of this node's groups how far they are. Says whether all replicas have come
    /// that far, or the rest has been without leaders for too long.
    fn is_wait_over(&mut self, cluster: &Arc<Cluster>, now: Instant) -> bool {
        // Before the replicas are listed, since the catalogue may bring new ones.
        let progress = self.groups.lock().clone();
        let hosted = cluster.catalogue.hosted();
        let sound = hosted.iter().filter(|(group, hosted)| {
            hosted.seeded().is_some() && cluster.problem_of(**group, hosted).is_none()
        });
        let mut awaited: Vec<_> =
            sound.map(|(group, _)| *group).chain([GroupId::CATALOGUE]).collect();
        awaited.retain(|group| progress.get(group) != Some(&Progress::CaughtUp));
        for group in awaited.iter().copied().filter(|group| !progress.contains_key(group)) {
            self.groups.lock().insert(group, Progress::Asked);
            let groups = Arc::clone(&self.groups);
            let reply = move |fresh: Result<()>| {
                match fresh {
                    Ok(()) => groups.lock().insert(group, Progress::CaughtUp),
                    Err(_) => groups.lock().remove(&group),
                };
            };
            cluster.await_fresh(
                vec![(group, Freshness::Latest)],
                cluster.patience(),
                Box::new(reply),
            );
        }
        let nodes: Vec<_> = cluster.peers.roster().nodes.keys().copied().collect();
        if awaited.iter().any(|group| cluster.peers.board.leader(*group, &nodes).is_some()) {
            self.led_at = now;
            return false;
        }
        let is_late =
            now.saturating_duration_since(self.led_at) >= cluster.setting(|it| it.ready_wait);
        if is_late && !awaited.is_empty() {
            tracing::warn!("this node waits no longer for the leaders of {} groups", awaited.len());
        }
        is_late || awaited.is_empty()
    }
}
