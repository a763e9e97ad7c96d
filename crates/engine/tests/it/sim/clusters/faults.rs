//! The faults of a run, and their end.

use super::host::Until;
use super::network::{Millis, Weather};
use super::run::Setting;
use super::world::World;
use crate::crash::step::Stop;
use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use vicinal_types::NodeId;

pub(super) const EVENTS: &[&str] = &[
    "crash",
    "crash of all nodes",
    "clean stop",
    "power fails at a disk call",
    "sync fails",
    "pause",
    "disk hangs",
    "disk is full",
    "apply hangs",
    "clock jumps",
    "cut off",
    "cut off one way",
    "link cut",
    "large packets are lost",
    "restart at a new address",
];

pub(super) const HOUR_MICROS: i64 = 3_600_000_000;

/// A fault strikes in one of so many ticks.
const FAULT_ONE_IN: u64 = 45;

impl World {
    /// Draws how unreliable the network is until the faults end.
    pub(super) fn draw_weather(&mut self) {
        if !self.has_faults() {
            return;
        }
        self.network.lock().weather = Weather {
            lost: self.draw.pick(&[0, 5, 50]),
            repeated: self.draw.pick(&[0, 30]),
            late: self.draw.pick(&[0, 10]),
            delay_max: self.draw.pick(&[0, 40, 100]),
            ..Weather::default()
        };
    }

    pub(super) fn tick_faults(&mut self) {
        if self.now >= self.partition_until {
            let weather = &mut self.network.lock().weather;
            weather.partition.clear();
            weather.narrow.clear();
        }
        for host in self.hosts.values_mut() {
            if (1..=self.now).contains(&host.until.disk_full) {
                host.until.disk_full = 0;
                host.disk.set_capacity(None);
            }
        }
        if self.now >= self.calm_at {
            self.heal();
        } else if self.has_faults() && !self.is_lull && self.draw.one_in(FAULT_ONE_IN) {
            self.strike();
        }
    }

    /// How long a node stays down.
    pub(super) fn downtime(&mut self) -> Millis {
        self.draw.pick(&[20, 20, 500, 2_000, 7_000])
    }

    pub(super) fn has_faults(&self) -> bool {
        !matches!(self.setting, Setting::Calm)
    }

    fn heal(&mut self) {
        self.network.lock().weather = Weather::default();
        for host in self.hosts.values_mut() {
            host.until = Until { disk_full: host.until.disk_full.min(1), ..Until::default() };
            host.clock.wall_offset_micros.store(0, Ordering::Relaxed);
            if host.is_troubled {
                host.disk.power_off();
            }
        }
    }

    /// Half of the faults go for a leader.
    pub(super) fn victim(&mut self) -> NodeId {
        let any = self.members();
        let any = self.draw.pick(&any);
        let Some((_, engine)) = self.any_serving().filter(|_| self.draw.one_in(2)) else {
            return any;
        };
        let leader = self.draw.pick(&engine.cluster_status().shards).leader;
        leader.filter(|node| self.hosts.contains_key(node)).unwrap_or(any)
    }

    pub(super) fn strike(&mut self) {
        let node = self.victim();
        let until = self.now + self.draw.pick(&[300, 1_500, 3_000, 6_000]);
        let (kind, ahead, down) =
            (self.draw.within(0..26), self.draw.within(1..60), self.downtime());
        let (is_idle, address) = (!self.busy.contains(&node), self.new_address());
        let host = self.host(node);
        let event = match kind {
            _ if host.engine.is_none() => return,
            0..3 => {
                host.is_troubled = true;
                host.disk.power_off();
                "crash"
            }
            3..6 => {
                host.is_troubled = true;
                host.disk.crash_at(ahead);
                "power fails at a disk call"
            }
            6 => {
                host.is_troubled = true;
                host.disk.fail_sync(1 + ahead / 6);
                host.disk.crash_at(100 + ahead);
                "sync fails"
            }
            7..9 if is_idle && !host.is_troubled => {
                self.end_process(node, Stop::Clean, down);
                "clean stop"
            }
            9 => {
                self.hosts.values_mut().filter(|it| it.engine.is_some()).for_each(|host| {
                    host.is_troubled = true;
                    host.disk.power_off();
                });
                "crash of all nodes"
            }
            25 => {
                (host.is_troubled, host.address) = (true, address);
                host.disk.power_off();
                "restart at a new address"
            }
            24 => {
                let ways = Vec::from_iter(self.hosts.keys().map(|to| (node, *to)));
                let is_inward = self.draw.one_in(3);
                let turned = ways
                    .into_iter()
                    .map(|(from, to)| if is_inward { (to, from) } else { (from, to) });
                self.cut_ways(turned.collect(), true, until);
                "large packets are lost"
            }
            10..18 => self.hinder(node, kind - 10, until),
            _ => self.part(node, until),
        };
        self.happen(event, node);
    }

    /// Hinders a node that keeps running.
    fn hinder(&mut self, node: NodeId, kind: u64, until: Millis) -> &'static str {
        let (room, jump) = (self.draw.within(0..20_000), self.draw.pick(&[1, -1]) * HOUR_MICROS);
        // Rows expire by the clocks of most nodes, so those must be right.
        let may_jump = self.spec.ttl.is_none();
        let host = self.host(node);
        let (event, ends) = match kind {
            0 => ("pause", &mut host.until.paused),
            1 => ("disk hangs", &mut host.until.disk_hangs),
            5..7 => {
                host.disk.set_capacity(Some(host.disk.used_bytes() + room));
                ("disk is full", &mut host.until.disk_full)
            }
            7 if may_jump => {
                host.clock.wall_offset_micros.fetch_add(jump, Ordering::Relaxed);
                return "clock jumps";
            }
            _ => ("apply hangs", &mut host.until.apply_hangs),
        };
        *ends = until;
        event
    }

    /// Cuts a node off from all others, or from one of them.
    pub(super) fn part(&mut self, node: NodeId, until: Millis) -> &'static str {
        let others: Vec<_> = self.hosts.keys().copied().filter(|other| *other != node).collect();
        let both_ways = |other: &NodeId| [(node, *other), (*other, node)];
        let way = self.draw.pick(&[0, 1]);
        let (event, cut) = match self.draw.within(0..5) {
            0 => ("cut off one way", others.iter().map(|it| both_ways(it)[way]).collect()),
            1..3 if !others.is_empty() => ("link cut", both_ways(&self.draw.pick(&others)).into()),
            _ => ("cut off", others.iter().flat_map(both_ways).collect()),
        };
        self.cut_ways(cut, false, until);
        event
    }

    /// Loses the packets from some senders to their receivers: all, or only the large ones.
    pub(super) fn cut_ways(
        &mut self,
        ways: BTreeSet<(NodeId, NodeId)>,
        is_narrow: bool,
        until: Millis,
    ) {
        self.partition_until = until;
        let weather = &mut self.network.lock().weather;
        *if is_narrow { &mut weather.narrow } else { &mut weather.partition } = ways;
    }
}
