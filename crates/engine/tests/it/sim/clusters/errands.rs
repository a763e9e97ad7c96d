//! The operator, which changes nodes, columns and segments. It does one errand at a time, on any
//! node, and repeats it until it is done.

use super::clients::{EXPIRED, check_cause};
use super::columns::{expired_row, new_column, with_column};
use super::network::{Address, Millis, contact_at};
use super::rivals::{Declaration, Rivals};
use super::tenants::{slot_of, with_keys};
use super::world::World;
use crate::blocking::Blocking as _;
use crate::crash::step::Stop;
use crate::fixture::NAME;
use crate::sim::draw::IDS;
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::time::Duration;
use vicinal_engine::{
    Applicant, Applied, ApplyMode, Engine, NodeState, ShardRoute, ShardStatus, Welcome, Write, join,
};
use vicinal_types::{
    Cancel, Clock as _, CollectionId, CollectionSpec, Column, Error, ErrorKind, NodeId, RequestId,
    Result, Scaling, ShardId, Tier,
};

#[rustfmt::skip]
pub(super) const EVENTS: &[&str] = &[
    "create", "apply", "drop", "add column", "drop column", "flush", "compact", "drop a key",
    "join", "drain", "drained", "remove", "remove by force", "move", "hand over", "disk lost",
];

/// Added columns that may live at once.
const COLUMNS_MAX: usize = 3;

#[derive(Default)]
pub(super) struct Operator {
    pub(super) errands: VecDeque<Errand>,
    /// Errands done so far. It makes request ids and names.
    pub(super) count: u64,
    next_attempt: Millis,
    pub(super) rivals: Rivals,
    has_lost_disk: bool,
    has_removed: bool,
}

#[derive(Clone, Debug)]
pub(super) enum Errand {
    Create,
    /// Writes a row that has expired already.
    WriteExpired,
    /// Declares a second collection, as other clients do at the same time.
    Apply(Declaration),
    Drop(String),
    DropKey,
    AddColumn(Column),
    DropColumn(String),
    Flush,
    Compact,
    /// Gives the collection another tier. The declaration has all columns that live.
    Retier(Tier, Vec<Column>),
    /// Declares more shards, or another replication. It has all columns that live, too.
    Scale(u32, Scaling, Vec<Column>),
    ClaimStore,
    Join(Address),
    Drain(NodeId),
    AwaitDrained(NodeId),
    Remove {
        node: NodeId,
        force: bool,
    },
    Move {
        shard: ShardId,
        from: NodeId,
        to: NodeId,
    },
    /// Gives a node's leaderships away, and restarts it.
    HandOver,
}

/// What the world must learn of an errand that is done.
enum Effect {
    None,
    Created(CollectionId, Vec<ShardRoute>),
    Applied(Applied),
    Added(Column),
    Rights(u64),
    Admitted(Box<Welcome>, Address),
}

/// The things that an errand needs while the world is not locked.
struct Attempt {
    errand: Errand,
    node: NodeId,
    engine: Engine,
    request: RequestId,
    spec: CollectionSpec,
    cancel: Cancel,
}

/// Tries the next errand. The world ticks while its call waits.
pub(super) fn try_errand(world: &Mutex<World>) {
    let Some(attempt) = world.lock().begin_attempt() else { return };
    let outcome = attempt.run();
    let Attempt { errand, node, engine, .. } = attempt;
    drop(engine);
    world.lock().end_attempt(&errand, node, outcome);
}

impl Attempt {
    fn run(&self) -> Result<Effect> {
        let (engine, request) = (&self.engine, Some(self.request));
        match &self.errand {
            Errand::Create => {
                engine.create_collection("", self.spec.clone(), request)?;
                let collection = engine.collection("", NAME)?;
                return Ok(Effect::Created(collection.id, collection.routes()?));
            }
            Errand::WriteExpired => {
                let rows = with_keys(expired_row(EXPIRED), &self.spec.schema);
                engine.write_blocking("", NAME, Write::Upsert(rows), request)?;
            }
            Errand::Apply(declaration) => {
                let (spec, mode) = (declaration.spec(&self.spec), ApplyMode::default());
                return engine.apply_collection("", spec, mode, request).map(Effect::Applied);
            }
            Errand::Drop(name) => engine.drop_collection("", name, request).map(drop)?,
            Errand::DropKey => {
                // The engine does not read the records. Each version stands for another key.
                let version = engine.access_version();
                let edits = [("key".to_owned(), Some(version.to_string()))].into();
                return engine.change_access(version, edits).map(Effect::Rights);
            }
            Errand::AddColumn(column) => {
                let id = engine.add_column("", NAME, column.clone(), request)?;
                return Ok(Effect::Added(Column { id, ..column.clone() }));
            }
            Errand::DropColumn(name) => engine.drop_column("", NAME, name, request).map(drop)?,
            Errand::Flush => engine.flush("", NAME, false, &self.cancel).map(drop)?,
            Errand::Compact => engine.compact("", NAME, &self.cancel).map(drop)?,
            Errand::Retier(_, columns) | Errand::Scale(.., columns) => {
                let mut spec = columns.iter().cloned().fold(self.spec.clone(), with_column);
                self.errand.declare(&mut spec);
                engine.apply_collection("", spec, ApplyMode::default(), request)?;
            }
            Errand::ClaimStore => engine.claim_store(&self.cancel).map(drop)?,
            Errand::Join(address) => {
                let welcome = engine.admit(Applicant::new(self.request.0, contact_at(*address)))?;
                return Ok(Effect::Admitted(Box::new(welcome), *address));
            }
            Errand::Drain(node) => engine.drain(*node, true)?,
            Errand::AwaitDrained(node) => {
                let nodes = engine.cluster_status().nodes;
                if !nodes.iter().any(|it| it.node == *node && it.state == NodeState::Drained) {
                    return Err(Error::unavailable(format!("node {node} is not drained yet")));
                }
            }
            Errand::Remove { node, force } => match engine.remove_node(*node, *force) {
                // An earlier attempt has removed it.
                Err(_) if engine.was_removed(*node) => {}
                outcome => outcome?,
            },
            Errand::Move { shard, from, to } => engine.move_replica(*shard, *from, *to)?,
            Errand::HandOver => engine.hand_over_all(Duration::from_secs(2)),
        }
        Ok(Effect::None)
    }
}

impl Errand {
    /// Makes its change of the declaration, if it has one.
    fn declare(&self, spec: &mut CollectionSpec) {
        if let Self::Retier(tier, _) = self {
            spec.tiering.tier = *tier;
        }
        if let Self::Scale(shards, scaling, _) = self {
            (spec.shards, spec.scaling) = (*shards, *scaling);
        }
    }

    fn event(&self) -> &'static str {
        match self {
            Self::Create => "create",
            Self::WriteExpired => "write an expired row",
            Self::Apply(_) => "apply",
            Self::Drop(_) => "drop",
            Self::DropKey => "drop a key",
            Self::AddColumn(_) => "add column",
            Self::DropColumn(_) => "drop column",
            Self::Flush => "flush",
            Self::Compact => "compact",
            Self::Retier(Tier::Near, _) => "declared near",
            Self::Retier(..) => "declared far",
            Self::Scale(..) => "declare shards and replication",
            Self::ClaimStore => "claim the store",
            Self::Join(_) => "join",
            Self::Drain(_) => "drain",
            Self::AwaitDrained(_) => "drained",
            Self::Remove { force: false, .. } => "remove",
            Self::Remove { force: true, .. } => "remove by force",
            Self::Move { .. } => "move",
            Self::HandOver => "hand over",
        }
    }
}

/// Whether a group keeps its majority without any one of its voters.
pub(super) fn can_bear_a_loss(group: &ShardStatus) -> bool {
    group.replicas.iter().filter(|it| it.votes).count() >= 3
}

impl World {
    /// Gives the operator something to do.
    pub(super) fn plan_errand(&mut self) {
        let (count, live) =
            (self.operator.count, Vec::from_iter(self.columns.live.keys().cloned()));
        let errand = match self.draw.within(0..36) {
            30.. => self.plan_scaling(),
            8..12 | 29 if self.store.is_some() => {
                Errand::Retier(self.draw.tier(), self.columns.in_order())
            }
            0..12 if live.len() == COLUMNS_MAX || (!live.is_empty() && self.draw.one_in(2)) => {
                let name = self.draw.pick(&live);
                self.race_with_drop(&name);
                self.columns.live.remove(&name);
                Errand::DropColumn(name)
            }
            0..12 => Errand::AddColumn(new_column(count, self.draw.one_in(3))),
            12 => Errand::Flush,
            13..15 => Errand::Compact,
            15 => Errand::HandOver,
            16 | 24..26 => self.plan_declaration(),
            26..30 => Errand::DropKey,
            17 if self.members().len() < 5 => Errand::Join(self.new_address()),
            17..20 => return self.plan_move(),
            20..22 => return self.plan_removal(),
            _ => return self.lose_disk(),
        };
        self.operator.errands.push_back(errand);
    }

    fn plan_move(&mut self) {
        let Some((_, engine)) = self.any_serving() else { return };
        let shards = engine.cluster_status().shards.split_off(1);
        if shards.is_empty() {
            return;
        }
        let ShardStatus { shard, replicas, .. } = self.draw.pick(&shards);
        let mut free = self.members();
        free.retain(|node| replicas.iter().all(|it| it.node != *node));
        if !free.is_empty() {
            let (from, to) = (self.draw.pick(&replicas).node, self.draw.pick(&free));
            self.operator.errands.push_back(Errand::Move { shard, from, to });
        }
    }

    /// One node of a run may leave, and three stay.
    fn plan_removal(&mut self) {
        let members = self.members();
        if members.len() < 4 || std::mem::replace(&mut self.operator.has_removed, true) {
            return;
        }
        let node = self.draw.pick(&members);
        let force = self.spec.replicas != Some(1) && self.draw.one_in(3);
        if !force {
            self.operator.errands.extend([Errand::Drain(node), Errand::AwaitDrained(node)]);
        }
        self.operator.errands.push_back(Errand::Remove { node, force });
    }

    /// One node of a run may lose its disk, once every group can bear that. It joins again.
    fn lose_disk(&mut self) {
        let Some((_, engine)) = self.any_serving() else { return };
        let status = engine.cluster_status();
        let is_safe = status.is_whole && status.shards.iter().all(can_bear_a_loss);
        let Operator { has_lost_disk, has_removed, .. } = self.operator;
        if !is_safe || has_lost_disk || has_removed || self.history.slots.is_empty() {
            return;
        }
        let members = self.members();
        let (node, address) = (self.draw.pick(&members), self.new_address());
        self.happen("disk lost", node);
        self.operator.has_lost_disk = true;
        self.replace(node, address);
    }

    /// Turns a node off for good, and has an empty one join in its place.
    pub(super) fn replace(&mut self, node: NodeId, address: Address) {
        let now = self.now;
        let host = self.host(node);
        (host.is_member, host.gone_at) = (false, Some(now));
        let errands = [Errand::Join(address), Errand::Remove { node, force: false }];
        self.operator.errands.extend(errands);
    }

    fn begin_attempt(&mut self) -> Option<Attempt> {
        let errand =
            self.operator.errands.front().filter(|_| self.now >= self.operator.next_attempt);
        let (errand, (node, engine)) = (errand?.clone(), self.any_serving()?);
        self.note(format_args!("node {node} is asked for {errand:?}"));
        self.busy.push(node);
        let clock = self.hosts[&node].clock.clone();
        let deadline = clock.now() + Duration::from_millis(1_500);
        Some(Attempt {
            errand,
            node,
            engine,
            // The clients count from the other end.
            request: RequestId((!u128::from(self.operator.count)).to_le_bytes()),
            spec: self.spec.clone(),
            cancel: Cancel::new(clock, Some(deadline)),
        })
    }

    fn end_attempt(&mut self, errand: &Errand, node: NodeId, outcome: Result<Effect>) {
        self.busy.pop();
        match outcome {
            Ok(effect) => {
                self.happen(errand.event(), node);
                self.take_effect(errand, node, effect);
            }
            Err(error) => {
                self.note(format_args!("{errand:?} fails: {error}"));
                // A node may be behind with the catalogue, or find that a group needs the other.
                let is_refusal = matches!(
                    error.kind(),
                    ErrorKind::NotFound | ErrorKind::Invalid | ErrorKind::Conflict
                ) && !matches!(errand, Errand::Apply(_));
                if !is_refusal && !self.hosts[&node].is_troubled {
                    check_cause(&error);
                }
                if !matches!(errand, Errand::Flush | Errand::Compact | Errand::Move { .. }) {
                    self.operator.next_attempt = self.now + 200;
                    return;
                }
            }
        }
        self.operator.count += 1;
        self.operator.errands.pop_front();
    }

    fn take_effect(&mut self, errand: &Errand, node: NodeId, effect: Effect) {
        match effect {
            Effect::None => {}
            Effect::Created(id, routes) => {
                self.collection_id = Some(id);
                self.history.slots = (0..IDS).map(|id| slot_of(id, &self.spec.schema)).collect();
                self.history.learn(&routes);
                self.settled_shards = routes.len();
                // A reader may have come already.
                let founders = |of: &ShardRoute| {
                    (u32::try_from(of.nodes.len() + of.away.len()).expect("few") - 1) | 1
                };
                self.clients.voters = routes.iter().map(|of| (of.shard, founders(of))).collect();
            }
            Effect::Applied(applied) => self.operator.rivals.end(&applied),
            Effect::Rights(version) => self.clients.rights = version,
            Effect::Added(column) => drop(self.columns.live.insert(column.name.clone(), column)),
            Effect::Admitted(welcome, address) => {
                let disk = self.new_disk();
                join(&disk, &self.options.directory, &welcome).expect("an empty disk");
                self.add_host(welcome.node, address, disk);
            }
        }
        errand.declare(&mut self.spec);
        if let Errand::Remove { node, .. } = errand {
            let off = self.now + self.draw.pick(&[0, 3_000]);
            let host = self.host(*node);
            (host.is_member, host.gone_at) = (false, host.gone_at.or(Some(off)));
        }
        if matches!(errand, Errand::HandOver) {
            let stop = if self.hosts[&node].is_troubled { Stop::Kill } else { Stop::Clean };
            self.end_process(node, stop, 100);
        }
    }
}
