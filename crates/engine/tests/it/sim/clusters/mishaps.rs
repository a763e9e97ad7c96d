//! What operators do to a cluster, one mishap a run.
//!
//! A mishap begins in a whole cluster. The clients go on meanwhile, and other faults wait. So its
//! checks can ask for more than those of a storm: that writes go on, and that no sound node suffers.
//! Some mishaps also need this, because Raft cannot bear a node that forgets amid a second fault.

mod directories;
mod surroundings;

use super::columns::with_expiry;
use super::errands::can_bear_a_loss;
use super::network::Millis;
use super::run::Run;
use super::world::World;
use crate::crash::change::Change;
use crate::fixture::range;
use std::collections::BTreeMap;
use vicinal_cluster_tests::first_finding;
use vicinal_engine::JobKind;
use vicinal_types::NodeId;

/// The time in which a write is acknowledged while one node is of no use. It allows for an election,
/// and for a client that asks that node a few times.
const PROGRESS_MAX: Millis = 10_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mishap {
    Emptied,
    Copied,
    AllCopied,
    PutBack,
    AllMoved,
    AddressesExchanged,
    WrongClock,
    KeyDroppedMeanwhile,
    ShortOfDisk,
    AppliedAtOnce,
}

impl Mishap {
    pub(super) const ALL: [Self; 10] = [
        Self::Emptied,
        Self::Copied,
        Self::AllCopied,
        Self::PutBack,
        Self::AllMoved,
        Self::AddressesExchanged,
        Self::WrongClock,
        Self::KeyDroppedMeanwhile,
        Self::ShortOfDisk,
        Self::AppliedAtOnce,
    ];

    pub(super) fn event(self) -> &'static str {
        match self {
            Self::Emptied => "mishap: a directory is emptied",
            Self::Copied => "mishap: a copy of a node runs",
            Self::AllCopied => "mishap: copies of all nodes run",
            Self::PutBack => "mishap: a directory is put back",
            Self::AllMoved => "mishap: all nodes get new addresses",
            Self::AddressesExchanged => "mishap: the nodes exchange addresses",
            Self::WrongClock => "mishap: a clock is wrong",
            Self::KeyDroppedMeanwhile => "mishap: rights change while a node is away",
            Self::ShortOfDisk => "mishap: a node is short of disk",
            Self::AppliedAtOnce => "mishap: clients apply a declaration at once",
        }
    }

    /// Whether the cluster must do without one of its nodes.
    fn costs_a_node(self) -> bool {
        matches!(self, Self::Emptied | Self::PutBack | Self::WrongClock | Self::ShortOfDisk)
    }
}

impl Run {
    pub(super) fn suffer(&self, mishap: Mishap) {
        if mishap.costs_a_node() {
            self.allow_missing_voters();
        }
        let mut world = self.0.lock();
        (world.calm_at, world.is_lull) = (Millis::MAX, true);
        let node = world.victim();
        world.happen(mishap.event(), node);
        let members = world.members();
        drop(world);
        match mishap {
            Mishap::Emptied => self.empty(node),
            Mishap::Copied => self.run_copies(&[node]),
            Mishap::AllCopied => self.run_copies(&members),
            Mishap::PutBack => self.put_back(node),
            Mishap::AllMoved => {
                let addresses = members.iter().map(|_| self.0.lock().new_address()).collect();
                self.move_all(addresses);
            }
            Mishap::AddressesExchanged => {
                let mut addresses: Vec<_> =
                    members.iter().map(|node| self.0.lock().hosts[node].address).collect();
                addresses.rotate_left(1);
                self.move_all(addresses);
            }
            Mishap::WrongClock => self.set_clock_wrong(node),
            Mishap::KeyDroppedMeanwhile => self.drop_key_without(node),
            Mishap::ShortOfDisk => self.fill_disk(node),
            Mishap::AppliedAtOnce => (0..3).for_each(|_| {
                let errand = self.0.lock().plan_declaration();
                self.carry_out([errand]);
            }),
        }
    }

    /// Goes on until a new write to all shards is acknowledged. `meanwhile` runs before each tick.
    ///
    /// Slow flushes are another fault, so they pause: a node that has them rightly refuses writes.
    fn expect_progress(&self, mut meanwhile: impl FnMut(&mut World)) {
        let mut slow = BTreeMap::new();
        let at = self.0.lock().begin_write(Change::Upsert(range(0..12), 1));
        self.wait_within(PROGRESS_MAX, "writes go on", |world| {
            meanwhile(world);
            for (node, pace) in flush_paces(world).filter(|(_, pace)| **pace > 1) {
                slow.insert(node, std::mem::replace(pace, 1));
            }
            !world.clients.open.contains(&at)
        });
        for (node, pace) in flush_paces(&mut self.0.lock()) {
            *pace = slow.remove(&node).unwrap_or(*pace);
        }
    }
}

fn flush_paces(world: &mut World) -> impl Iterator<Item = (NodeId, &mut u64)> {
    world.hosts.iter_mut().filter_map(|(node, host)| {
        let (_, pace) = host.paces.iter_mut().find(|(kind, _)| *kind == JobKind::Flush)?;
        Some((*node, pace))
    })
}

impl World {
    /// Any mishap that this cluster should bear. Few runs can have a wrong clock, so they often do.
    pub(super) fn draw_mishap(&mut self) -> Mishap {
        let status = self.status(self.members()[0]).expect("all members serve");
        let (has_spare, has_ttl) =
            (status.shards.iter().all(can_bear_a_loss), self.spec.ttl.is_some());
        if has_spare && has_ttl && self.draw.one_in(3) {
            return Mishap::WrongClock;
        }
        let is_borne = |it: &Mishap| *it != Mishap::WrongClock && (has_spare || !it.costs_a_node());
        self.draw.pick(&Vec::from_iter(Mishap::ALL.into_iter().filter(is_borne)))
    }

    /// Changes the declaration so that the cluster will bear a mishap, and show its harm.
    pub(super) fn prepare_for(&mut self, mishap: Mishap) {
        if mishap.costs_a_node() {
            self.spec.replicas = None;
        }
        if mishap == Mishap::WrongClock {
            self.spec = with_expiry(self.spec.clone());
        }
    }

    /// Whether the other members agree that a node leads no shard.
    fn leads_nothing(&self, node: NodeId) -> bool {
        self.members().into_iter().filter(|it| *it != node).all(|other| {
            let shards = self.status(other).map(|mut status| status.shards.split_off(1));
            shards.is_some_and(|all| all.iter().all(|it| it.leader.is_some_and(|it| it != node)))
        })
    }
}

/// Plays the mishap alone. The seeds differ in whom it strikes, and how.
fn check(mishap: Mishap) {
    if let Some((seed, finding)) = first_finding(0..3, |seed, _| Run::play_only(seed, mishap)) {
        panic!("seed {seed}: {finding}");
    }
}

#[test]
fn an_emptied_node_is_a_stranger_until_it_joins_again() {
    check(Mishap::Emptied);
}

#[test]
fn a_copy_of_a_node_does_no_harm() {
    check(Mishap::Copied);
}

#[test]
fn copies_of_all_nodes_do_no_harm() {
    check(Mishap::AllCopied);
}

#[test]
fn a_node_that_is_put_back_heals_or_refuses() {
    check(Mishap::PutBack);
}

#[test]
fn nodes_find_each_other_at_new_addresses() {
    check(Mishap::AllMoved);
}

#[test]
fn nodes_find_each_other_at_exchanged_addresses() {
    check(Mishap::AddressesExchanged);
}

#[test]
fn a_wrong_clock_neither_hides_nor_revives_rows() {
    check(Mishap::WrongClock);
}

#[test]
fn a_node_that_was_away_takes_no_dropped_key() {
    check(Mishap::KeyDroppedMeanwhile);
}

#[test]
fn writes_go_on_while_a_node_is_short_of_disk() {
    check(Mishap::ShortOfDisk);
}

#[test]
fn clients_that_apply_one_declaration_at_once_all_succeed() {
    check(Mishap::AppliedAtOnce);
}
