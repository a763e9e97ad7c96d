//! Data directories that are emptied, copied, or put back from earlier.

use crate::crash::step::Stop;
use crate::fixture::{NAME, rows};
use crate::sim::clusters::clients::WRITTEN_TO_A_COPY;
use crate::sim::clusters::errands::{Errand, can_bear_a_loss};
use crate::sim::clusters::network::Millis;
use crate::sim::clusters::run::Run;
use crate::sim::clusters::world::World;
use std::collections::BTreeMap;
use vicinal_engine::{Engine, KnownNode, Standing, Write};
use vicinal_storage::SimDisk;
use vicinal_types::{NodeId, ShardId};

/// A disk is backed up in one of so many ticks of a storm.
const BACKUP_ONE_IN: u64 = 100;

/// A node stays down until it is told to start.
const FOR_NOW: Millis = 1_000_000;

impl Run {
    /// A node loses its directory, and joins again at its old address. The first node has no list
    /// of nodes to join, so it runs as a database of its own until the operator notices.
    pub(super) fn empty(&self, any: NodeId) {
        let mut world = self.0.lock();
        let is_first = world.members()[0] == NodeId(1) && world.draw.one_in(2);
        let node = if is_first { NodeId(1) } else { any };
        world.end_process(node, Stop::Kill, FOR_NOW);
        let address = world.hosts[&node].address;
        if node == NodeId(1) {
            let disk = world.new_disk();
            world.add_stray(node, address, disk);
        }
        drop(world);
        self.expect_progress(|world| {
            for engine in world.strays.iter().filter_map(|it| it.engine.as_ref()) {
                let id = Some(engine.identity().cluster_id);
                assert_ne!(id, world.cluster, "clients could not tell the emptied node by its id");
                assert_eq!(engine.standing(), Standing::Alone, "the emptied node");
            }
        });
        self.0.lock().end_strays();
        self.0.lock().replace(node, address);
        self.carry_out([]);
    }

    /// Copies of some nodes run at other addresses, and somebody writes to them. The cluster must
    /// neither suffer nor get these rows.
    pub(super) fn run_copies(&self, nodes: &[NodeId]) {
        self.pass(200);
        let mut world = self.0.lock();
        for node in nodes {
            let (address, disk) = (world.new_address(), world.take_backup(*node));
            world.add_stray(*node, address, disk);
        }
        let until = world.now + 3_000;
        drop(world);
        let watch = |world: &mut World| {
            world.write_to_strays();
            world.check_members_are_unmoved();
        };
        self.wait("the copies have run for a while", |world| {
            watch(world);
            world.now >= until
        });
        self.expect_progress(watch);
        let mut world = self.0.lock();
        for stray in &world.strays {
            // A copy from long ago may know no address at which anybody could tell it.
            let known = stray.serving(world.now).map(Engine::known_nodes).unwrap_or_default();
            let is_told = |it: &KnownNode| {
                it.node != stray.node()
                    && world.hosts[&it.node].is_member
                    && world.is_at(it.node, &it.contact)
            };
            assert!(!known.iter().any(is_told), "the copy of node {} serves", stray.node());
        }
        world.end_strays();
        drop(world);
        self.claim_store();
    }

    /// A node starts from an earlier copy of its directory. It must catch up or refuse to serve.
    /// In the second case the operator empties it.
    pub(super) fn put_back(&self, node: NodeId) {
        let backup = self.0.lock().take_backup(node);
        self.carry_out([Errand::DropKey]);
        self.expect_progress(|_| ());
        let mut world = self.0.lock();
        world.end_process(node, Stop::Kill, FOR_NOW);
        let machine = world.hosts[&node].port.machine;
        world.network.lock().silence(machine);
        drop(world);
        // An entry that only this node and one other had would be at the mercy of the next election.
        self.pass(400);
        let marks = self.0.lock().foremost_positions();
        self.wait("the others have all entries", |world| {
            world.has_reached(&marks, |it| it != node)
        });
        let mut world = self.0.lock();
        let host = world.host(node);
        (host.disk, host.is_put_back, host.until.down) = (backup, true, 0);
        drop(world);
        self.pass(1_000);
        let marks = self.0.lock().foremost_positions();
        let mut refuses = false;
        self.wait("the node catches up or refuses", |world| {
            refuses = world.hosts[&node].serving(world.now).is_none();
            refuses || world.has_reached(&marks, |_| true)
        });
        self.expect_progress(|_| ());
        let mut world = self.0.lock();
        world.happen(if refuses { "put back and refuses" } else { "put back and heals" }, node);
        if refuses {
            let address = world.hosts[&node].address;
            world.replace(node, address);
        }
        drop(world);
        self.carry_out([]);
    }
}

impl World {
    /// Keeps a copy of a running node's disk, as a snapshot of its volume would. A node that was the
    /// only voter of a group would lead it again, and nobody could stop that.
    pub(in crate::sim::clusters) fn back_up_now_and_then(&mut self) {
        if !self.draw.one_in(BACKUP_ONE_IN) {
            return;
        }
        let Some((node, engine)) = self.any_serving() else { return };
        let status = engine.cluster_status();
        let is_sound = status.is_whole && !self.hosts[&node].is_troubled;
        if is_sound && status.shards.iter().all(can_bear_a_loss) {
            let copy = self.copy_disk(node);
            self.backups.entry(node).or_insert(copy);
        }
    }

    /// An earlier copy of a node's disk, or else one of this moment.
    fn take_backup(&mut self, node: NodeId) -> SimDisk {
        self.backups.remove(&node).unwrap_or_else(|| self.copy_disk(node))
    }

    fn copy_disk(&mut self, node: NodeId) -> SimDisk {
        let copy = self.hosts[&node].disk.fork(self.draw.within(0..u64::MAX));
        self.draw.crash().end(&copy, None);
        copy
    }

    fn write_to_strays(&mut self) {
        for stray in self.strays.iter().filter(|_| self.draw.one_in(10)) {
            if let Some(Ok(collection)) = stray.serving(self.now).map(|it| it.collection("", NAME))
            {
                let write = Write::Upsert(rows(&[WRITTEN_TO_A_COPY], 0));
                collection.write(write, None, Box::new(drop));
            }
        }
    }

    /// Every member serves, and looks for the others where they are.
    fn check_members_are_unmoved(&self) {
        for node in self.members() {
            let engine = self.hosts[&node].serving(self.now);
            let engine = engine.unwrap_or_else(|| panic!("node {node} gives way to a copy"));
            for known in engine.known_nodes().iter() {
                let is_right = self.is_at(known.node, &known.contact);
                assert!(is_right, "node {node} takes a copy for node {}", known.node);
            }
        }
    }

    /// How far the foremost replica of each group is.
    fn foremost_positions(&self) -> BTreeMap<ShardId, u64> {
        let mut marks = BTreeMap::new();
        for of in
            self.members().into_iter().filter_map(|it| self.status(it)).flat_map(|it| it.shards)
        {
            let mark: &mut u64 = marks.entry(of.shard).or_default();
            *mark = of.replicas.iter().map(|it| it.applied).fold(*mark, u64::max);
        }
        marks
    }

    /// Whether some nodes know a leader of each group, and their replicas are sound and that far.
    fn has_reached(&self, marks: &BTreeMap<ShardId, u64>, counts: impl Fn(NodeId) -> bool) -> bool {
        let has_reached = |node: NodeId| {
            let Some(status) = self.status(node) else { return false };
            status.shards.iter().all(|of| {
                let mark = marks.get(&of.shard).copied().unwrap_or_default();
                let mut own = of.replicas.iter().filter(|it| it.node == node);
                of.leader.is_some_and(&counts)
                    && own.all(|it| it.applied >= mark && it.problem.is_none())
            })
        };
        self.now.is_multiple_of(200)
            && self.members().into_iter().filter(|it| counts(*it)).all(has_reached)
    }
}
