//! Changes the members of groups at random, and makes and removes replicas as a catalogue would.

use crate::host::Duty;
use crate::time::millis;
use crate::world::{Event, World};
use rand::RngExt as _;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use vicinal_cluster::MemberChange;
use vicinal_storage::{Member, Members};
use vicinal_types::{GroupId, NodeId, ReplicaId};

pub(crate) const EVENTS: &[&str] = &[
    "leader: asked to hand over",
    "members: the leader is asked to leave",
    "members: voters are asked to become learners",
    "replica: removed by the catalogue",
    "replica: returns to a node",
];

impl World<'_> {
    pub(crate) fn steward_turn(&mut self) {
        self.agenda.after(millis(&mut self.rng, 50..400), Event::Steward);
        for group in self.groups.keys().copied().collect::<Vec<_>>() {
            self.place_replicas(group);
            if !self.is_healed && self.rng.random_bool(self.change_share) {
                self.change(group);
            }
        }
    }

    /// Whether every group would keep a majority if this node lost its disk now. All voters must
    /// know the latest members, since the node could be the only one that does.
    pub(crate) fn could_lose(&self, node: NodeId) -> bool {
        self.groups.iter().all(|(id, group)| {
            let members = group.ledger.members();
            let knows = |voter: &Member| {
                let status =
                    self.host(voter.node).process.as_ref().and_then(|it| it.node.status(*id));
                status.is_some_and(|status| status.members == *members)
            };
            let open = group.wishes.iter().filter(|wish| wish.after == members.index);
            let mut voters = open.map(|wish| &wish.voters).chain([&members.voters]);
            !members.is_joint()
                && members.voters.iter().all(knows)
                && voters.all(|voters| voters.len() >= 3 || voters.iter().all(|it| it.node != node))
        })
    }

    /// Makes the replicas that the members name. Removed ones mostly find out by themselves, but
    /// one that was never seeded knows nobody to ask.
    fn place_replicas(&mut self, group: GroupId) {
        let ledger = &self.groups[&group].ledger;
        let (members, confirmed) = (ledger.members(), &ledger.confirmed);
        for host in self.hosts.iter_mut().filter(|host| !host.is_lost) {
            let held = host.duties.get(&group).map(|duty| duty.replica);
            let named = members.all().find(|member| member.node == host.id).map(|it| it.replica);
            let is_gone =
                |replica| replica <= confirmed.replica_max && confirmed.get(replica).is_none();
            if let Some(replica) = named.filter(|_| named > held) {
                let was_here = self.placed.insert((group, host.id), replica);
                if was_here.is_some_and(|earlier| earlier == replica) {
                    continue;
                }
                if was_here.is_some() {
                    self.trace.count("replica: returns to a node");
                }
                host.assign(group, Some(Duty::joiner(replica)));
            } else if held.is_some_and(is_gone) && self.rng.random_bool(0.1) {
                self.trace.count("replica: removed by the catalogue");
                host.assign(group, None);
            }
        }
    }

    /// Asks a node that believes to lead for a change. Many are refused, which is fine.
    fn change(&mut self, group: GroupId) {
        let Some(leader) = self.any_leader(group) else {
            return;
        };
        let members =
            self.host(leader).process.as_ref().unwrap().node.status(group).unwrap().members;
        if self.rng.random_bool(0.15) {
            self.trace.count("leader: asked to hand over");
            let to = members.voters.choose(&mut self.rng).unwrap().replica;
            return self.enter(leader).unwrap().node.hand_over(group, to);
        }
        let change = self.draw_change(group, members);
        self.trace.note(format_args!("{} node {leader} is asked for {change:?}", self.agenda.now));
        if change.voters.iter().all(|voter| voter.node != leader) {
            self.trace.count("members: the leader is asked to leave");
        }
        self.groups.get_mut(&group).unwrap().wishes.push(change.clone());
        self.enter(leader).unwrap().node.change_members(group, change, Box::new(drop));
    }

    fn draw_change(&mut self, group: GroupId, members: Members) -> MemberChange {
        let Members { index: after, mut voters, mut learners, .. } = members;
        let is_used = |node| voters.iter().chain(&learners).any(|member| member.node == node);
        let free = self.hosts.iter().filter(|host| !host.is_lost && !is_used(host.id));
        let free = free.map(|host| host.id).collect::<Vec<_>>().choose(&mut self.rng).copied();
        learners.retain(|learner| !self.host(learner.node).is_lost);
        learners.shuffle(&mut self.rng);
        voters.shuffle(&mut self.rng);
        // The last are the first to go.
        voters.sort_by_key(|voter| self.host(voter.node).is_lost);
        let (voter_count, learner_count) = (voters.len(), learners.len());
        let is_growing = free.is_some() && self.rng.random_bool(0.5);
        match (self.rng.random_range(0..10), free) {
            (0..4, _) if learner_count >= 2 => voters.extend(learners.split_off(learner_count - 2)),
            (0..6, _) if learner_count >= 1 && !is_growing => {
                voters[voter_count - 1] = learners.remove(0)
            }
            (6, _) | (0..6, None) if voter_count >= 3 => {
                let gone = voters.split_off(voter_count - 2);
                if self.rng.random_bool(0.5) {
                    self.trace.count("members: voters are asked to become learners");
                    learners.extend(gone.into_iter().filter(|it| !self.host(it.node).is_lost));
                }
            }
            (7, _) | (_, None) => drop(learners.pop()),
            (_, Some(node)) => {
                let last = &mut self.groups.get_mut(&group).unwrap().last_replica;
                *last = ReplicaId(last.0 + 1);
                learners.push(Member { replica: *last, node });
            }
        }
        MemberChange { after, voters, learners }
    }
}
