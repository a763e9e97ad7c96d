//! Which nodes should hold the replicas of each shard, and which should lead them.
//!
//! Repairs come first: broken and missing replicas, then draining nodes, then zones. Bytes and
//! leaders are balanced only while everything else is at rest.

use std::collections::BTreeMap;
use vicinal_types::{GroupId, NodeId};

/// The number of voters where a collection declares none. Three survive one failure.
const VOTERS_DEFAULT: usize = 3;

/// Replicas that one node is given to catch up at a time. Most are small, and the node fetches the
/// files of only two at once.
const INCOMING_MAX: usize = 8;

/// Every replica counts this much more than its bytes, so that empty shards spread out too.
const REPLICA_BYTES: u64 = 16 << 20;

/// Replicas are moved once the emptiest node has this part less than the fullest.
const GAP_PART: u64 = 10;

/// Leaderships that are handed over in one step. Each holds up its shard's writes for a round trip,
/// and costs its voters a sync.
const HAND_OVERS_MAX: usize = 32;

/// A node, as placement sees it.
#[derive(Clone, Debug)]
pub struct NodeFacts {
    /// Its number.
    pub node: NodeId,
    /// Nodes of one zone may fail together. An empty zone is shared with nobody.
    pub zone: String,
    /// Its state.
    pub health: Health,
    /// Its replicas should go elsewhere.
    pub is_draining: bool,
}

/// The state of a node. A removed node is simply not listed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Health {
    /// It may be given replicas.
    Fit,
    /// It runs, and its disk is full. It gets no more replicas, and is the first to give some away.
    Full,
    /// It keeps its replicas and gets no more. It may be restarting, or short of memory.
    Unfit,
    /// It has been silent for so long that its replicas are replaced.
    Lost,
}

/// A shard, as placement sees it.
#[derive(Clone, Debug, Default)]
pub struct ShardFacts {
    /// Its group.
    pub group: GroupId,
    /// The size of one replica.
    pub bytes: u64,
    /// The declared number of voters, if any.
    pub replicas_declared: Option<u32>,
    /// The declared number of readers.
    pub readers_declared: u32,
    /// The nodes that should vote.
    pub voters: Vec<NodeId>,
    /// The nodes that should only follow.
    pub readers: Vec<NodeId>,
    /// Nodes whose replica cannot go on.
    pub broken: Vec<NodeId>,
    /// Nodes whose replica the group has removed, although it is wished.
    pub dropped: Vec<NodeId>,
    /// Nodes whose replica has not caught up yet.
    pub incoming: Vec<NodeId>,
    /// Whether the group's members are the wished ones.
    pub is_settled: bool,
    /// Its replicas are not moved just to even out the nodes.
    pub is_pinned: bool,
    /// Its leader. A group without one cannot change its members.
    pub leader: Option<NodeId>,
}

/// The nodes that should hold a shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wish {
    /// An odd number of voters.
    pub voters: Vec<NodeId>,
    /// The readers.
    pub readers: Vec<NodeId>,
    /// These nodes drop their replica and begin a new one.
    pub renewed: Vec<NodeId>,
    /// Why, for people.
    pub reason: String,
}

/// The nodes and shards of a cluster, with the load that the plans so far put on each node.
pub struct Placement<'a> {
    nodes: &'a [NodeFacts],
    shards: &'a [ShardFacts],
    loads: BTreeMap<NodeId, Load>,
}

#[derive(Clone, Copy, Default)]
struct Load {
    bytes: u64,
    leads: usize,
    incoming: usize,
}

impl ShardFacts {
    fn holders(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.voters.iter().chain(&self.readers).copied()
    }

    fn weight(&self) -> u64 {
        self.bytes + REPLICA_BYTES
    }

    /// The number of voters that the declaration asks for, given enough nodes.
    pub fn voters_asked(&self) -> usize {
        self.replicas_declared.map_or(VOTERS_DEFAULT, |count| count as usize)
    }

    /// The number of voters that it should have among so many nodes. Without a declaration that is
    /// as many as the nodes allow.
    pub fn voters_promised(&self, node_count: usize) -> usize {
        let default = || odd(node_count.clamp(1, VOTERS_DEFAULT));
        self.replicas_declared.map_or_else(default, |count| count as usize)
    }

    /// The present wish, with one node in the place of another.
    pub fn moved(&self, from: NodeId, to: NodeId, reason: String) -> Wish {
        let swap =
            |list: &[NodeId]| list.iter().map(|it| if *it == from { to } else { *it }).collect();
        Wish { voters: swap(&self.voters), readers: swap(&self.readers), renewed: vec![], reason }
    }
}

impl<'a> Placement<'a> {
    /// Counts the load of each node.
    pub fn new(nodes: &'a [NodeFacts], shards: &'a [ShardFacts]) -> Self {
        let mut loads = BTreeMap::<NodeId, Load>::new();
        for shard in shards {
            shard.holders().for_each(|node| loads.entry(node).or_default().bytes += shard.weight());
            shard.incoming.iter().for_each(|node| loads.entry(*node).or_default().incoming += 1);
            let leader = shard.leader.or(shard.voters.first().copied());
            leader.into_iter().for_each(|node| loads.entry(node).or_default().leads += 1);
        }
        Self { nodes, shards, loads }
    }

    /// The first voters of a new shard. The first of them should lead.
    ///
    /// Nodes that are away, even lost ones, are taken where there are no others. With fewer voters
    /// a write would be acknowledged on fewer disks. A declared number takes draining nodes too.
    pub fn found(&mut self, replicas: Option<u32>) -> Vec<NodeId> {
        let asked = ShardFacts { replicas_declared: replicas, ..ShardFacts::default() };
        let nodes = self.nodes;
        let able = || nodes.iter().filter(|it| !it.is_draining || replicas.is_some());
        let present = able().filter(|it| it.health != Health::Lost).count();
        // Beyond three, lost nodes are left out before they cost the majority.
        let room = match present {
            0 => 0,
            _ => able().count().min((2 * present - 1).max(VOTERS_DEFAULT)),
        };
        let mut voters = Vec::new();
        for _ in 0..odd(asked.voters_asked().min(room)) {
            let best = able().filter(|it| !voters.contains(&it.node)).min_by_key(|it| {
                let flaws = (it.health == Health::Lost, it.is_draining, it.health != Health::Fit);
                (flaws, self.rank(it, &voters))
            });
            voters.extend(best.map(|it| it.node));
        }
        let is_unfit = |node: &NodeId| !self.is_fit(*node);
        voters.sort_by_key(|node| (is_unfit(node), self.load(*node).leads));
        voters.iter().for_each(|node| self.loads.entry(*node).or_default().bytes += asked.weight());
        voters.first().inspect(|node| self.loads.entry(**node).or_default().leads += 1);
        voters
    }

    /// The changes that bring shards closer to their declarations.
    pub fn repairs(&mut self) -> Vec<(GroupId, Wish)> {
        let mut wishes = Vec::new();
        for shard in self.shards.iter().filter(|shard| shard.leader.is_some()) {
            let wish = self.renewal(shard).or_else(|| self.replacement(shard));
            let wish = wish.or_else(|| self.recount(shard)).or_else(|| self.zone_move(shard));
            let Some(wish) = wish else { continue };
            for node in wish.voters.iter().chain(&wish.readers) {
                if shard.holders().all(|holder| holder != *node) {
                    let load = self.loads.entry(*node).or_default();
                    (load.bytes, load.incoming) = (load.bytes + shard.weight(), load.incoming + 1);
                }
            }
            wishes.push((shard.group, wish));
        }
        wishes
    }

    /// Whether every node that should hold replicas can take more, or lacks only the disk space.
    pub fn are_nodes_calm(&self) -> bool {
        self.usable().all(|node| matches!(node.health, Health::Fit | Health::Full))
    }

    /// Whether every shard has a leader and its wished members.
    pub fn are_shards_settled(&self) -> bool {
        self.shards.iter().all(|shard| shard.is_settled && shard.leader.is_some())
    }

    /// The move to the emptiest node, from one whose disk is full or else from the fullest.
    pub fn balancing_move(&self) -> Option<(GroupId, Wish)> {
        let bytes = |node: &&NodeFacts| self.load(node.node).bytes;
        let empty = self.usable().filter(|node| node.health == Health::Fit).min_by_key(bytes)?;
        let short = self.usable().filter(|node| node.health == Health::Full);
        short.chain(self.usable().max_by_key(bytes)).find_map(|full| self.move_between(full, empty))
    }

    /// The move that brings two nodes closest to each other.
    fn move_between(&self, full: &NodeFacts, empty: &NodeFacts) -> Option<(GroupId, Wish)> {
        let bytes = |node: &&NodeFacts| self.load(node.node).bytes;
        let gap = bytes(&full).checked_sub(bytes(&empty))?;
        let is_movable = |shard: &&ShardFacts| {
            let others: Vec<_> = shard.holders().filter(|node| *node != full.node).collect();
            !shard.is_pinned
                && shard.holders().any(|node| node == full.node)
                && !others.contains(&empty.node)
                && self.neighbours(empty, &others) <= self.neighbours(full, &others)
                // The gap must shrink by a tenth of the shard, or growing shards would go to and fro.
                && shard.weight() + shard.weight() / GAP_PART < gap
        };
        let movable =
            self.shards.iter().filter(|_| gap > bytes(&full) / GAP_PART).filter(is_movable);
        let shard = movable.min_by_key(|shard| shard.weight().abs_diff(gap / 2))?;
        let (from, to) = (full.node, empty.node);
        let reason = format!("node {from} holds more than node {to}");
        Some((shard.group, shard.moved(from, to, reason)))
    }

    /// The next hand-overs, each with a shard, its leader, and a voter that leads at least two
    /// shards fewer. There are none during an election, which would make the counts wrong.
    pub fn leader_moves(&mut self) -> Vec<(GroupId, NodeId, NodeId)> {
        let is_electing = |shard: &ShardFacts| {
            let fit = shard.voters.iter().filter(|node| self.is_fit(**node)).count();
            shard.leader.is_none() && 2 * fit > shard.voters.len()
        };
        let mut moves = Vec::new();
        if self.shards.iter().any(is_electing) {
            return moves;
        }
        let mut left: Vec<_> = self.shards.iter().filter(|shard| shard.is_settled).collect();
        while moves.len() < HAND_OVERS_MAX
            && let Some((group, from, to)) = self.leader_move(&left)
        {
            left.retain(|shard| shard.group != group);
            self.loads.entry(from).or_default().leads -= 1;
            self.loads.entry(to).or_default().leads += 1;
            moves.push((group, from, to));
        }
        moves
    }

    /// The hand-over that closes the widest gap.
    fn leader_move(&self, shards: &[&ShardFacts]) -> Option<(GroupId, NodeId, NodeId)> {
        let leads = |node: NodeId| self.load(node).leads;
        let of_shard = |shard: &&ShardFacts| {
            let from = shard.leader?;
            let fit = shard.voters.iter().copied().filter(|node| self.is_fit(*node));
            let to = fit.min_by_key(|node| leads(*node))?;
            (leads(from) >= leads(to) + 2).then_some((shard.group, from, to))
        };
        shards.iter().filter_map(of_shard).max_by_key(|(_, from, to)| leads(*from) - leads(*to))
    }

    /// Begins a broken replica anew. That drops its data, so the other voters must be a majority,
    /// unless the group does without it already.
    fn renewal(&self, shard: &ShardFacts) -> Option<Wish> {
        let is_sound = |node: &&NodeId| {
            self.is_fit(**node) && !shard.broken.contains(node) && !shard.incoming.contains(node)
        };
        let has_majority = 2 * shard.voters.iter().filter(is_sound).count() > shard.voters.len();
        let is_due = |node: &&NodeId| self.is_fit(**node) && shard.leader != Some(**node);
        let broken = shard.broken.iter().filter(|_| has_majority);
        let node = *shard.dropped.iter().chain(broken).find(is_due)?;
        let reason = format!("the replica on node {node} is broken");
        Some(Wish { renewed: vec![node], ..shard.moved(node, node, reason) })
    }

    /// Replaces a replica whose node is lost, removed or draining.
    fn replacement(&self, shard: &ShardFacts) -> Option<Wish> {
        let why = |node: NodeId| match self.facts(node) {
            None => Some("was removed"),
            Some(NodeFacts { health: Health::Lost, .. }) => Some("has been away for too long"),
            Some(NodeFacts { is_draining: true, .. }) => Some("is draining"),
            Some(_) => None,
        };
        let of_node = |from: NodeId| {
            let reason = format!("node {from} {}", why(from)?);
            let staying: Vec<_> = shard.holders().filter(|node| why(*node).is_none()).collect();
            let mut wish = shard.moved(from, from, reason.clone());
            if let Some(to) = self.target(shard, &staying) {
                return Some(shard.moved(from, to, reason));
            }
            if shard.readers.contains(&from) {
                wish.readers.retain(|node| *node != from);
                return Some(wish);
            }
            // Without a free node, a reader takes the vote.
            let reader = *shard.readers.iter().find(|node| self.is_fit(**node))?;
            wish.readers.retain(|node| *node != reader);
            wish.voters = shard.moved(from, reader, String::new()).voters;
            Some(wish)
        };
        shard.holders().find_map(of_node)
    }

    /// Adds or drops replicas to reach the declared numbers. Only a declaration lowers the voters.
    fn recount(&self, shard: &ShardFacts) -> Option<Wish> {
        let (asked, room) = (shard.voters_asked(), self.usable().count());
        let copies =
            (asked + shard.readers_declared as usize).min(room.max(shard.holders().count()));
        let mut nodes: Vec<_> = shard.holders().collect();
        // The last are dropped or lose their vote.
        nodes.sort_by_key(|node| {
            let is_reader = shard.readers.contains(node);
            (is_reader, !self.is_fit(*node), shard.leader != Some(*node))
        });
        nodes.truncate(copies);
        while let Some(node) = self.target(shard, &nodes).filter(|_| nodes.len() < copies) {
            nodes.push(node);
        }
        let readers = nodes.split_off(odd(asked.min(nodes.len())));
        let counts = (nodes.len(), readers.len());
        let reason =
            format!("it should have {} voting and {} reading replicas", counts.0, counts.1);
        let is_changed = counts != (shard.voters.len(), shard.readers.len());
        is_changed.then_some(Wish { voters: nodes, readers, renewed: Vec::new(), reason })
    }

    /// Moves a voter out of a zone that has more of them than another.
    fn zone_move(&self, shard: &ShardFacts) -> Option<Wish> {
        let of_voter = |from: &NodeId| {
            let others: Vec<_> = shard.voters.iter().copied().filter(|it| it != from).collect();
            let (facts, to) = (self.facts(*from)?, self.target(shard, &others)?);
            let is_better =
                self.neighbours(self.facts(to)?, &others) < self.neighbours(facts, &others);
            let reason = || format!("zone `{}` holds several of its voters", facts.zone);
            is_better.then(|| shard.moved(*from, to, reason()))
        };
        shard.voters.iter().filter(|_| shard.is_settled).find_map(of_voter)
    }

    /// The best node for one more replica beside those that stay.
    fn target(&self, shard: &ShardFacts, staying: &[NodeId]) -> Option<NodeId> {
        let is_free = |it: &&NodeFacts| {
            self.is_fit(it.node)
                && self.load(it.node).incoming < INCOMING_MAX
                && !staying.contains(&it.node)
                && shard.holders().all(|holder| holder != it.node)
        };
        self.nodes.iter().filter(is_free).min_by_key(|it| self.rank(it, staying)).map(|it| it.node)
    }

    fn rank(&self, node: &NodeFacts, beside: &[NodeId]) -> (usize, u64, NodeId) {
        (self.neighbours(node, beside), self.load(node.node).bytes, node.node)
    }

    /// How many of some nodes share this one's zone.
    fn neighbours(&self, node: &NodeFacts, others: &[NodeId]) -> usize {
        let others = others.iter().filter_map(|other| self.facts(*other));
        others.filter(|other| !node.zone.is_empty() && other.zone == node.zone).count()
    }

    fn usable(&self) -> impl Iterator<Item = &'a NodeFacts> + use<'a> {
        self.nodes.iter().filter(|node| !node.is_draining && node.health != Health::Lost)
    }

    fn is_fit(&self, node: NodeId) -> bool {
        self.facts(node).is_some_and(|facts| facts.health == Health::Fit && !facts.is_draining)
    }

    fn facts(&self, node: NodeId) -> Option<&'a NodeFacts> {
        self.nodes.iter().find(|facts| facts.node == node)
    }

    fn load(&self, node: NodeId) -> Load {
        self.loads.get(&node).copied().unwrap_or_default()
    }
}

/// The nodes that should vote in the catalogue's group: one of up to two nodes, three of up to four,
/// and five of more. Every other node follows as a learner.
pub fn catalogue_voters(nodes: &[NodeFacts], voters: &[NodeId], leader: NodeId) -> Vec<NodeId> {
    let placement = Placement::new(nodes, &[]);
    let count = odd(placement.usable().count().clamp(1, 5));
    let is_draining = |node: &NodeId| placement.facts(*node).is_some_and(|it| it.is_draining);
    // Two of three voters keep every change on two disks, so a lost third waits for a new node.
    let count = if voters.iter().any(is_draining) { count } else { count.max(voters.len().min(3)) };
    let mut next: Vec<_> =
        placement.usable().map(|it| it.node).filter(|it| voters.contains(it)).collect();
    next.sort_by_key(|node| (*node != leader, !placement.is_fit(*node)));
    next.truncate(count);
    let nobody = ShardFacts::default();
    while let Some(node) = placement.target(&nobody, &next).filter(|_| next.len() < count) {
        next.push(node);
    }
    if next.len() == count { next } else { voters.to_vec() }
}

/// The largest odd number up to `count`, or 0.
fn odd(count: usize) -> usize {
    if count.is_multiple_of(2) { count.saturating_sub(1) } else { count }
}

#[cfg(test)]
mod tests;
