//! The store that the nodes of some runs share: its faults, and its checks.

use super::errands::Errand;
use super::network::Millis;
use super::run::{HEALING_MAX, Run, Setting};
use super::world::World;
use crate::crash::say;
use crate::crash::store::{Named, check_named, check_tidy};
use crate::sim::draw::Draw;
use std::collections::BTreeMap;
use vicinal_cluster_tests::{Trace, check_repeats, find_planted, first_finding, sweep};
use vicinal_storage::{Bug, SimObjects, StoreFaults};
use vicinal_types::{CollectionId, Error, ErrorKind, NodeId, Tier};

/// A fault of the store strikes in one of so many ticks.
const FAULT_ONE_IN: u64 = 120;

/// A node asks a store that has kept failing only once in this time.
const PROBES_APART: Millis = 1_000;

pub(super) struct Store {
    pub(super) objects: SimObjects,
    /// When its last fault ends.
    fails_until: Option<Millis>,
    /// The removals that are checked.
    removed: usize,
}

impl Store {
    pub(super) fn new(objects: SimObjects) -> Self {
        Self { objects, fails_until: None, removed: 0 }
    }

    /// Whether a fault of the store may be the cause of an error.
    pub(super) fn excuses(&self, error: &Error, now: Millis) -> bool {
        error.kind() == ErrorKind::Unavailable
            && self.fails_until.is_some_and(|until| now <= until + PROBES_APART)
    }
}

impl World {
    /// Begins and ends the faults of the store and of L2.
    pub(super) fn tick_store(&mut self) {
        let (now, is_stormy) = (self.now, self.has_faults() && !self.is_lull);
        let Some(store) = &mut self.store else { return };
        let is_stormy = is_stormy && now < self.calm_at;
        if let Some(until) = store.fails_until.as_mut().filter(|it| now >= **it || !is_stormy) {
            *until = now.min(*until);
            store.objects.set_faults(StoreFaults::default());
        }
        if !is_stormy || !self.draw.one_in(FAULT_ONE_IN) {
            return;
        }
        if self.draw.one_in(4) {
            let node = self.victim();
            self.hosts[&node].cache.flip_bits(self.draw.within(0..u64::MAX));
            return self.happen("bits of L2 flipped", node);
        }
        let (event, faults) = self.draw.store_fault();
        store.objects.set_faults(faults);
        store.fails_until = Some(now + self.draw.pick(&[300, 1_500, 4_000]));
        self.happen(event, NodeId(0));
    }

    /// Holds the store against the manifests of all members, also of those that are down. It does so
    /// after each removal, and after jobs that may have changed a manifest.
    pub(super) fn check_store(&mut self, has_new_files: bool) {
        let Some(store) = &mut self.store else { return };
        let (objects, removed) = (store.objects.clone(), store.objects.removed());
        let new = &removed[std::mem::replace(&mut store.removed, removed.len())..];
        for object in new {
            self.trace.count("object removed");
            self.note(format_args!("{object} is removed"));
        }
        if new.is_empty() && !has_new_files {
            return;
        }
        let mut packs = BTreeMap::new();
        for node in self.members() {
            // Sweeps cannot know what a directory names that is put back later.
            if self.hosts[&node].is_put_back {
                continue;
            }
            let named = Named::on(&self.hosts[&node].disk, &self.tiers());
            check_named(&named, &objects).unwrap_or_else(|error| panic!("node {node}: {error}"));
            for of in named {
                let is_far = of.segments.values().any(Option::is_some);
                if *packs.entry(of.shard()).or_insert(is_far) != is_far {
                    self.trace.count("far and near replicas side by side");
                }
            }
        }
    }

    /// The clients' collection, once it is made, with its declared tier.
    fn tiers(&self) -> BTreeMap<CollectionId, Tier> {
        self.collection_id.map(|id| (id, self.spec.tiering.tier)).into_iter().collect()
    }

    fn check_tidy_store(&self) -> Result<(), String> {
        let Some(store) = &self.store else { return Ok(()) };
        let tiers = self.tiers();
        let members = self.hosts.values().filter(|host| host.is_member);
        let named: Vec<_> = members.flat_map(|host| Named::on(&host.disk, &tiers)).collect();
        check_tidy(&named, &tiers, &store.objects)
    }
}

impl Run {
    /// Claims the store, as an operator must after copies of the nodes have swept it.
    pub(super) fn claim_store(&self) {
        if self.0.lock().store.is_some() {
            self.carry_out([Errand::ClaimStore]);
        }
    }

    /// Waits until the store has one pack for each far segment, and no other.
    pub(super) fn wait_for_tidy_store(&self) {
        // After failures of the store, merges rest for up to a minute.
        self.wait_within(HEALING_MAX + 60_000, "the store is tidy", |world| {
            if world.store.is_none() || !world.now.is_multiple_of(500) {
                return world.store.is_none();
            }
            let checked = world.check_tidy_store();
            checked.inspect_err(|error| world.note(format_args!("{error}"))).is_ok()
        });
    }
}

fn run(seed: u64, trace: &mut Trace) {
    Run::with(Draw::far(seed), Setting::Faults).play_through(trace);
}

#[test]
fn far_seeds_find_nothing() {
    let mut expected = crate::sim::far::EVENTS.to_vec();
    expected.retain(|event| *event != "far segment");
    expected.extend(["far and near replicas side by side", "claim the store", "digests compared"]);
    sweep("cluster with a store", 6, &expected, run);
}

/// In this seed the only voter of a shard is asked to remove itself while two others become voters.
#[test]
fn a_node_stays_while_a_change_of_voters_needs_it() {
    assert_eq!(first_finding(356..357, run), None);
}

#[test]
fn far_seeds_run_twice_leave_equal_traces() {
    check_repeats(0..1, run);
}

#[test]
fn the_simulator_finds_planted_bugs_of_tiers() {
    for bug in Bug::OF_TIERS {
        let (seed, how) =
            find_planted("cluster with a store", bug, 0..100, |seed, is_on, trace| {
                let run = Run::with(Draw::far(seed), Setting::Planted(is_on.then_some(bug)));
                // With several replicas the skipped node must lag far behind, which takes dozens of seeds.
                if bug == Bug::SweepSkipsNode {
                    let spec = &mut run.0.lock().spec;
                    (spec.shards, spec.replicas, spec.readers) = (4, Some(1), 0);
                }
                run.play_through(trace);
            });
        say(&format!("{bug:?}, seed {seed}: {how:.200}"));
    }
}
