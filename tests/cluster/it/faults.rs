//! The things that go wrong. Each run draws its own mix of them.

use crate::network::Weather;
use crate::time::{HOUR, MILLI, millis};
use crate::world::{Event, World};
use rand::RngExt as _;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use std::collections::BTreeSet;
use vicinal_cluster::Origin;
use vicinal_storage::Survivors;
use vicinal_types::NodeId;

/// The kinds of faults, each under the name by which it is counted.
const FAULTS: [(Fault, &str); 21] = [
    (Fault::Isolate, "network: one node is cut off"),
    (Fault::Split, "network: two halves"),
    (Fault::OneWay, "network: one-way partition"),
    (Fault::Bridge, "network: two majorities share a node"),
    (Fault::Flap, "network: a partition comes and goes"),
    (Fault::Noise, "network: noisy"),
    (Fault::NarrowLanes, "network: narrow lanes"),
    (Fault::PowerLoss, "process: power fails"),
    (Fault::PowerLossOfAll, "process: power fails on all nodes"),
    (Fault::PowerLossAtCall, "process: power fails at a disk call"),
    (Fault::Kill, "process: killed"),
    (Fault::Stop, "process: stopped cleanly"),
    (Fault::Pause, "process: paused"),
    (Fault::SlowApply, "process: applies slowly"),
    (Fault::SlowSyncs, "disk: syncs take seconds"),
    SLUGGISH_SYNCS,
    (Fault::FailedSync, "disk: a sync fails"),
    (Fault::FullDisk, "disk: full"),
    (Fault::LostDisk, "disk: lost, under the old number"),
    (Fault::ClockForward, "clock: jumps an hour ahead"),
    (Fault::ClockBack, "clock: jumps an hour back"),
];

const SLUGGISH_SYNCS: (Fault, &str) = (Fault::SluggishSyncs, "disk: syncs take 300 to 700 ms");

const AT_BAD_MOMENT: &str = "process: power fails at a bad moment";

/// The names of all faults.
pub(crate) const EVENTS: &[&str] = &{
    let mut names = [AT_BAD_MOMENT; FAULTS.len() + 1];
    let mut at = 0;
    while at < FAULTS.len() {
        names[at] = FAULTS[at].1;
        at += 1;
    }
    names
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    Isolate,
    Split,
    OneWay,
    Bridge,
    Flap,
    Noise,
    NarrowLanes,
    PowerLoss,
    PowerLossOfAll,
    PowerLossAtCall,
    Kill,
    Stop,
    Pause,
    SlowApply,
    SlowSyncs,
    SluggishSyncs,
    FailedSync,
    FullDisk,
    LostDisk,
    ClockForward,
    ClockBack,
}

/// The faults of one run.
pub(crate) struct Mix {
    faults: Vec<(Fault, &'static str)>,
    /// The longest time between two of them.
    gap_ms: u64,
    /// The probability that the power fails right after a vote, new members or a seed.
    bad_moment_share: f64,
}

impl Mix {
    /// Only faults that must not cause an election.
    pub(crate) fn calm() -> Self {
        Self { faults: vec![SLUGGISH_SYNCS], gap_ms: 1_500, bad_moment_share: 0.0 }
    }

    /// Leaving kinds out lets the others pile up.
    pub(crate) fn draw(rng: &mut rand::rngs::SmallRng) -> Self {
        let count = rng.random_range(3..=FAULTS.len());
        Self {
            faults: FAULTS.sample(rng, count).copied().collect(),
            gap_ms: rng.random_range(500..4_000),
            bad_moment_share: [0.0, 0.05, 0.25][rng.random_range(0..3)],
        }
    }
}

impl World<'_> {
    /// Lets one fault strike. Half of them go for a leader.
    pub(crate) fn fault_turn(&mut self) {
        if self.is_healed {
            return;
        }
        self.agenda.after(millis(&mut self.rng, 0..self.mix.gap_ms), Event::Fault);
        let (fault, name) = *self.mix.faults.choose(&mut self.rng).unwrap();
        let group = *self.groups.keys().nth(self.rng.random_range(0..self.groups.len())).unwrap();
        let leader = self.any_leader(group).filter(|_| self.rng.random_bool(0.5));
        let node = leader.unwrap_or_else(|| self.any_node());
        let has_lost = self.hosts.iter().any(|host| host.is_lost);
        if fault == Fault::LostDisk && (has_lost || !self.could_lose(node)) {
            return;
        }
        self.trace.count(name);
        self.trace.note(format_args!("{} {name}: node {node}", self.agenda.now));
        self.strike(fault, node);
        if leader.is_some() && self.rng.random_bool(0.5) {
            self.burst(group, node);
        }
    }

    /// Sometimes cuts the power of a node that has just done something delicate.
    pub(crate) fn bad_moment(&mut self, node: NodeId) {
        if !self.is_healed && self.rng.random_bool(self.mix.bad_moment_share) {
            self.trace.count(AT_BAD_MOMENT);
            self.cut_power(node);
        }
    }

    pub(crate) fn cut_power(&mut self, node: NodeId) {
        let survivors = *[Survivors::Torn, *Survivors::ALL.choose(&mut self.rng).unwrap()]
            .choose(&mut self.rng)
            .unwrap();
        self.trace.note(format_args!("{} node {node} loses power: {survivors:?}", self.agenda.now));
        self.host(node).disk.power_off();
        self.end_process(node);
        self.host(node).disk.crash_leaving(survivors);
        self.host_mut(node).has_failing_disk = false;
    }

    /// Ends all faults for good.
    pub(crate) fn heal(&mut self) {
        self.is_healed = true;
        self.network.lock().weather = Weather::default();
        for host in &mut self.hosts {
            (host.paused_until, host.slow_disk_until, host.slow_apply_until) = (0, 0, 0);
            host.sluggish_disk_until = 0;
            host.disk.set_capacity(None);
        }
    }

    fn strike(&mut self, fault: Fault, node: NodeId) {
        let lasts = millis(&mut self.rng, 200..3_000);
        let (until, calls) = (self.agenda.now + lasts, self.rng.random_range(1..12));
        let host = self.host_mut(node);
        match fault {
            Fault::Isolate | Fault::Split | Fault::OneWay | Fault::Bridge | Fault::Flap => {
                self.part(fault, node);
                self.agenda.after(lasts, Event::Reunion);
            }
            Fault::Noise | Fault::NarrowLanes => self.disturb(fault),
            Fault::PowerLoss => self.cut_power(node),
            Fault::PowerLossOfAll => self.nodes().into_iter().for_each(|node| self.cut_power(node)),
            Fault::PowerLossAtCall | Fault::FailedSync => {
                host.has_failing_disk = true;
                match fault == Fault::FailedSync {
                    true => host.disk.fail_sync(calls),
                    false => host.disk.crash_at(calls),
                }
                self.agenda.after(500 * MILLI, Event::PowerLoss { node });
            }
            Fault::Kill => self.kill(node),
            Fault::Stop => self.end_process(node),
            Fault::Pause => host.paused_until = until,
            Fault::SlowApply => host.slow_apply_until = until,
            Fault::SlowSyncs => host.slow_disk_until = until,
            Fault::SluggishSyncs => host.sluggish_disk_until = until,
            Fault::FullDisk => {
                host.disk.set_capacity(Some(host.disk.used_bytes() + 20 * calls));
                host.full_disk_until = host.full_disk_until.max(until);
                self.agenda.after(lasts, Event::Room { node });
            }
            Fault::LostDisk => self.lose_disk(node),
            Fault::ClockForward => host.clock.skip(HOUR),
            Fault::ClockBack => host.clock.set_back(HOUR),
        }
    }

    /// Ends the process, and keeps all that it wrote, synced or not.
    fn kill(&mut self, node: NodeId) {
        self.trace.note(format_args!("{} node {node} is killed", self.agenda.now));
        self.host(node).disk.power_off();
        self.end_process(node);
        self.host(node).disk.kill();
    }

    fn part(&mut self, fault: Fault, node: NodeId) {
        let mut others: Vec<_> = self.nodes().into_iter().filter(|other| *other != node).collect();
        others.shuffle(&mut self.rng);
        let (near, far) = others.split_at(others.len() / 2);
        let (one, other) = if fault == Fault::Bridge {
            (near.to_vec(), far.to_vec())
        } else if fault == Fault::Isolate || self.rng.random_bool(0.5) && fault != Fault::Split {
            (vec![node], others.clone())
        } else {
            ([near, &[node]].concat(), far.to_vec())
        };
        let out = one.iter().flat_map(|from| other.iter().map(move |to| (*from, *to)));
        let back = out.clone().map(|(from, to)| (to, from));
        let partition: BTreeSet<_> = match (fault == Fault::OneWay, self.rng.random()) {
            (true, true) => out.collect(),
            (true, false) => back.collect(),
            (false, _) => out.chain(back).collect(),
        };
        let flap = (fault == Fault::Flap).then(|| millis(&mut self.rng, 50..900));
        let weather = &mut self.network.lock().weather;
        (weather.partition, weather.flap) = (partition, flap);
    }

    /// Changes the weather until the next change.
    fn disturb(&mut self, fault: Fault) {
        let weather = &mut self.network.lock().weather;
        if fault == Fault::NarrowLanes {
            weather.lane_bytes = self.rng.random_bool(0.7).then(|| self.rng.random_range(100..600));
            return;
        }
        let mut share = |most: f64| [0.0, most / 10.0, most][self.rng.random_range(0..3)];
        (weather.lost_share, weather.repeated_share) = (share(0.2), share(0.3));
        (weather.cut_share, weather.late_share) = (share(0.1), share(0.2));
        weather.delay_ms = [0, 20, 150][self.rng.random_range(0..3)];
    }

    /// The node comes back with its old settings on an empty disk. A new node joins in its place.
    fn lose_disk(&mut self, node: NodeId) {
        self.cut_power(node);
        let (disk, incarnation) = (self.new_disk(), self.rng.random());
        let host = self.host_mut(node);
        (host.disk, host.incarnation, host.is_lost) = (disk, incarnation, true);
        host.promises.clear();
        // A node that is told to join never founds a cluster of its own.
        host.duties.retain(|_, duty| match &duty.origin {
            Origin::Alone => false,
            Origin::Founder(voters) => voters.len() > 1,
            Origin::Joiner(_) => true,
        });
        self.add_host();
    }
}
