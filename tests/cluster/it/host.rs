//! One machine: its disk, its clock, and the node that runs on it.

use crate::network::{Network, Port};
use crate::promises::Promises;
use crate::registers::{Registers, Shown};
use crate::time::{CLOCK_PERCENT, Micros, NodeClock};
use parking_lot::Mutex;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use vicinal_cluster::{GroupStart, Incarnation, Node, NodeOptions, Origin, Peering};
use vicinal_cluster_tests::Trace;
use vicinal_storage::{Log, LogError, LogOptions, LogPosition, Member, SimDisk};
use vicinal_types::{GroupId, NodeId, ReplicaId, Threads};

/// The replicas that a machine should hold. In a real cluster the catalogue knows them.
pub(crate) type Duties = BTreeMap<GroupId, Duty>;

/// One replica, and how it came to be.
pub(crate) struct Duty {
    pub(crate) replica: ReplicaId,
    pub(crate) origin: Origin,
    pub(crate) begins_at: LogPosition,
}

/// The settings that all nodes of a run share. They are small, so that limits are reached.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Settings {
    log_file_bytes: u64,
    log_cache_bytes: usize,
    commit_bytes_max: usize,
    follower_bytes_max: u64,
}

pub(crate) struct Host {
    pub(crate) id: NodeId,
    pub(crate) incarnation: Incarnation,
    pub(crate) disk: SimDisk,
    pub(crate) clock: Arc<NodeClock>,
    pub(crate) duties: Duties,
    pub(crate) promises: BTreeMap<GroupId, Promises>,
    pub(crate) process: Option<Process>,
    /// Counts the starts. Events of an earlier process are dropped.
    pub(crate) life: u64,
    /// It runs on a new disk under its old number, and nobody should listen to it.
    pub(crate) is_lost: bool,
    /// Its disk was told to fail a call, and has not lost its power since.
    pub(crate) has_failing_disk: bool,
    pub(crate) full_disk_until: Micros,
    pub(crate) paused_until: Micros,
    pub(crate) slow_disk_until: Micros,
    pub(crate) sluggish_disk_until: Micros,
    pub(crate) slow_apply_until: Micros,
}

/// A running node.
pub(crate) struct Process {
    pub(crate) node: Node<Registers>,
    pub(crate) replicas: BTreeMap<GroupId, Running>,
    /// The state machines of removed replicas, which may still apply their last entries.
    pub(crate) leaving: Vec<(GroupId, Arc<Mutex<Shown>>)>,
    /// Whether a step of each thread is on the agenda.
    pub(crate) is_scheduled: [bool; 3],
    /// When the stand-in first looked at the round that waits for its sync.
    pub(crate) held_since: Option<Micros>,
    pub(crate) syncs: u64,
}

/// A running replica.
pub(crate) struct Running {
    pub(crate) own: Member,
    pub(crate) shown: Arc<Mutex<Shown>>,
    /// The indexes in its log at the last look.
    pub(crate) entries: Range<u64>,
    /// The leader that it knew then.
    pub(crate) leader: Option<NodeId>,
}

impl Duty {
    pub(crate) fn joiner(replica: ReplicaId) -> Self {
        Self { replica, origin: Origin::Joiner(replica), begins_at: LogPosition::default() }
    }
}

impl Settings {
    pub(crate) fn draw(rng: &mut SmallRng) -> Self {
        Self {
            log_file_bytes: 1 << rng.random_range(11..17),
            log_cache_bytes: 1 << rng.random_range(8..17),
            commit_bytes_max: 1 << rng.random_range(6..14),
            follower_bytes_max: [0, 0, 1_000, 100_000][rng.random_range(0..4)],
        }
    }
}

impl Host {
    pub(crate) fn new(id: NodeId, disk: SimDisk, rng: &mut SmallRng) -> Self {
        Self {
            id,
            incarnation: rng.random(),
            disk,
            clock: Arc::new(NodeClock::new(rng.random_range(CLOCK_PERCENT))),
            duties: Duties::new(),
            promises: BTreeMap::new(),
            process: None,
            life: 0,
            is_lost: false,
            has_failing_disk: false,
            full_disk_until: 0,
            paused_until: 0,
            slow_disk_until: 0,
            sluggish_disk_until: 0,
            slow_apply_until: 0,
        }
    }

    /// Starts the node, and checks that its disk has kept all promises. Fails on a full disk.
    pub(crate) fn start(
        &mut self,
        settings: Settings,
        network: &Arc<Mutex<Network>>,
        rng: &mut SmallRng,
        trace: &mut Trace,
    ) -> Result<(), LogError> {
        let Settings { log_file_bytes, log_cache_bytes, commit_bytes_max, follower_bytes_max } =
            settings;
        let log_options = LogOptions {
            file_bytes: log_file_bytes,
            cache_bytes: log_cache_bytes,
            waits_for_room: true,
        };
        let (log, _) = Log::open(Arc::new(self.disk.clone()), Path::new("log"), log_options)?;
        for (group, promises) in &mut self.promises {
            let Duty { replica, begins_at, .. } = self.duties[group];
            let dir = folder(*group, replica);
            if let Ok((machine, staged)) = Registers::open(&self.disk, dir, begins_at, rng.clone())
            {
                let applied = machine.shown.lock().position;
                promises.check(&log, *group, applied.index);
                if staged == Some(log.purged(*group)) && staged > Some(applied) {
                    trace.count("seed: a start finishes adopting it");
                }
            }
        }
        let transport = Arc::new(Port { node: self.id, network: Arc::clone(network) });
        let options = NodeOptions {
            peering: Some(Peering { cluster: [7; 16], incarnation: self.incarnation, transport }),
            threads: Threads::ByHand,
            random_seed: rng.random(),
            commit_bytes_max,
            follower_bytes_max,
            ..NodeOptions::new(self.id)
        };
        let node = Node::start(options, log, self.clock.clone()).unwrap();
        for group in node.groups_in_log().iter().filter(|group| !self.duties.contains_key(group)) {
            node.remove_group(*group);
        }
        let syncs = node.log_stats().syncs;
        self.process = Some(Process {
            node,
            replicas: BTreeMap::new(),
            leaving: Vec::new(),
            is_scheduled: [false; 3],
            held_since: None,
            syncs,
        });
        Ok(())
    }

    /// Gives the machine another replica of a group, or none.
    pub(crate) fn assign(&mut self, group: GroupId, duty: Option<Duty>) {
        self.promises.remove(&group);
        self.duties.remove(&group);
        self.duties.extend(duty.map(|duty| (group, duty)));
        if let Some(Process { node, replicas, leaving, .. }) = &mut self.process
            && let Some(running) = replicas.remove(&group)
        {
            leaving.push((group, running.shown));
            node.remove_group(group);
        }
    }

    /// Starts the replicas that do not run yet. One that the disk refuses is tried again later.
    pub(crate) fn take_up_duties(&mut self, rng: &mut SmallRng) {
        let Some(Process { node, replicas, .. }) = &mut self.process else {
            return;
        };
        for (&group, Duty { replica, origin, begins_at }) in &self.duties {
            if replicas.contains_key(&group) {
                continue;
            }
            let own_rng = SmallRng::seed_from_u64(rng.random());
            let Ok((machine, staged)) =
                Registers::open(&self.disk, folder(group, *replica), *begins_at, own_rng)
            else {
                continue;
            };
            let shown = Arc::clone(&machine.shown);
            let (applied, origin) = (shown.lock().position, origin.clone());
            node.add_group(
                GroupStart { applied, staged, origin, group, begins_at: *begins_at },
                machine,
            );
            replicas.insert(
                group,
                Running {
                    own: Member { replica: *replica, node: self.id },
                    shown,
                    entries: 0..0,
                    leader: None,
                },
            );
            self.promises.entry(group).or_default();
        }
    }
}

fn folder(group: GroupId, replica: ReplicaId) -> PathBuf {
    format!("{group}.{replica}").into()
}
