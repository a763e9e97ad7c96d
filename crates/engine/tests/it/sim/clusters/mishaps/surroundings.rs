//! Addresses, clocks, rights and free space that change around a node.

use crate::crash::step::Stop;
use crate::sim::clusters::errands::Errand;
use crate::sim::clusters::faults::HOUR_MICROS;
use crate::sim::clusters::network::{Address, Millis};
use crate::sim::clusters::run::Run;
use crate::sim::clusters::world::World;
use vicinal_types::{NodeId, Replication};

/// The time in which a node that should not lead has given its shards away.
const HAND_OVER_MAX: Millis = 8_000;

impl Run {
    /// All nodes stop, and come back one by one at other addresses.
    pub(super) fn move_all(&self, addresses: Vec<Address>) {
        self.pass(200);
        let mut world = self.0.lock();
        for (node, address) in world.members().into_iter().zip(addresses) {
            let (crash, down) = (world.draw.crash(), world.draw.pick(&[20, 20, 500, 2_000]));
            let stop = world.draw.pick(&[Stop::Clean, crash]);
            world.end_process(node, stop, down);
            world.host(node).address = address;
        }
        // Open writes hold the clients back, except when they are answered early. They then write at half the pace.
        let usual = world.write_one_in;
        world.write_one_in *=
            if world.spec.scaling.replication == Replication::Async { 2 } else { 1 };
        drop(world);
        self.wait("the nodes find each other, and are ready while writes go on", |world| {
            let knows_all = |node| {
                let mut nodes = world.status(node).into_iter().flat_map(|it| it.nodes);
                world.is_ready(node) && nodes.all(|it| world.is_at(it.node, &it.contact))
            };
            world.now.is_multiple_of(200) && world.members().into_iter().all(knows_all)
        });
        self.0.lock().write_one_in = usual;
        self.expect_progress(|_| ());
    }

    /// A node's clock is an hour off, from a start on or from a jump. By that clock all rows have
    /// expired, or an expired one lives. The checks of reads and outcomes would notice either.
    pub(super) fn set_clock_wrong(&self, node: NodeId) {
        let mut world = self.0.lock();
        if world.draw.one_in(2) {
            world.end_process(node, Stop::Clean, 20);
        }
        let (ahead, now) = (world.draw.pick(&[1, -1]) * HOUR_MICROS, world.now);
        world.host(node).set_clock(ahead, now);
        drop(world);
        self.wait("a second has passed", |world| {
            if world.now < now + 100 || world.draw.one_in(10) {
                world.ask(node);
                world.try_to_revive(node);
            }
            world.now >= now + 1_000
        });
        self.wait_for_hand_over(node, |_| ());
        self.expect_progress(|world| assert!(!world.is_ready(node), "node {node} is ready"));
        self.wait("all others are ready", |world| {
            world.members().into_iter().all(|it| it == node || world.is_ready(it))
        });
        let now = self.0.lock().now;
        self.0.lock().host(node).set_clock(0, now);
    }

    /// A key is dropped while a node is stopped, paused, cut off or slow to apply. The clients try
    /// that key on the node for as long as it has it.
    pub(super) fn drop_key_without(&self, node: NodeId) {
        let mut world = self.0.lock();
        let until = world.now + 4_000;
        match world.draw.within(0..4) {
            0 => world.end_process(node, Stop::Kill, 4_000),
            1 => world.host(node).until.paused = until,
            2 => world.host(node).until.apply_hangs = until,
            _ => _ = world.part(node, until),
        }
        drop(world);
        self.carry_out([Errand::DropKey]);
        self.wait("the node hears of the change", |world| {
            let engine = world.hosts[&node].serving(world.now);
            engine.is_some_and(|it| it.access_version() >= world.clients.rights)
        });
    }

    /// Another program takes all space that a node frees, and leaves it nothing or half its reserve.
    /// The others must take over, and a key can still be dropped.
    pub(super) fn fill_disk(&self, node: NodeId) {
        let mut world = self.0.lock();
        let reserve = world.options.disk_reserve_bytes;
        let room = world.draw.pick(&[0, reserve / 2, reserve / 2]);
        world.host(node).until.disk_full = Millis::MAX;
        drop(world);
        let take_space = |world: &mut World| {
            let disk = &world.hosts[&node].disk;
            disk.set_capacity(Some(disk.used_bytes() + room));
        };
        // Without a reserve, only a failed write shows the shortage. An idle shard keeps its leader.
        if reserve > 0 {
            self.wait_for_hand_over(node, take_space);
        }
        self.expect_progress(take_space);
        self.0.lock().operator.errands.push_back(Errand::DropKey);
        self.wait("the key is dropped", |world| {
            take_space(world);
            world.operator.errands.is_empty()
        });
        self.wait_within(HAND_OVER_MAX, "every status tells of the full disk", |world| {
            take_space(world);
            let tells = |other| {
                let mut nodes = world.status(other).into_iter().flat_map(|it| it.nodes);
                nodes.any(|it| it.node == node && it.is_short_of_room)
            };
            reserve == 0 || world.members().into_iter().all(tells)
        });
        // It stays short for a part of the next storm.
        let mut world = self.0.lock();
        world.host(node).until.disk_full = world.now + 2_000;
    }

    fn wait_for_hand_over(&self, node: NodeId, meanwhile: impl Fn(&mut World)) {
        self.wait_within(HAND_OVER_MAX, "the node leads no shard", |world| {
            meanwhile(world);
            world.now.is_multiple_of(200) && world.leads_nothing(node)
        });
    }
}
