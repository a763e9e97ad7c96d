//! The actions of a pair. Each is repeated until it is done, or until the world shows that it cannot be.

use super::{Pair, ROWS, find};
use crate::crash::step::Stop;
use crate::segments::snapshot::{keep, named, restore};
use crate::sim::clusters::columns::new_column;
use std::path::Path;
use std::sync::Arc;
use vicinal_engine::{ApplyMode, CollectionHandle, Engine, Fate, NodeState, Recovery, Survey};
use vicinal_storage::Disk;
use vicinal_types::{Cancel, CollectionSpec, Error, NodeId, Replication, Result, Tier};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Split,
    Move,
    Drain,
    Snapshot,
    Restore,
    Recover,
    GiveUp,
    Retier,
    Mode,
    Column,
    Rename,
    Drop,
    Upgrade,
    Clone,
    Undo,
    Undrop,
    Erase,
}

#[rustfmt::skip]
pub(super) const ACTIONS: [Action; 17] = [
    Action::Split, Action::Move, Action::Drain, Action::Snapshot, Action::Restore, Action::Recover,
    Action::GiveUp, Action::Retier, Action::Mode, Action::Column, Action::Rename, Action::Drop,
    Action::Upgrade,
    Action::Clone, Action::Undo, Action::Undrop, Action::Erase,
];

fn retier(spec: &mut CollectionSpec) {
    let tier = &mut spec.tiering.tier;
    *tier = if *tier == Tier::Near { Tier::Far } else { Tier::Near };
}

fn not_yet(what: &str) -> Error {
    Error::unavailable(what)
}

impl Pair {
    /// Makes one attempt on any node.
    pub(super) fn attempt(&self, action: Action) -> Result<()> {
        if !self.state.lock().survivors.is_empty() {
            return Err(not_yet("all nodes are down"));
        }
        let (node, engine) =
            self.run.0.lock().any_serving().ok_or_else(|| not_yet("no node serves"))?;
        self.run.0.lock().busy.push(node);
        let now = self.run.0.lock().now;
        let change = |work: &dyn Fn(&CollectionHandle) -> Result<()>| {
            engine.catch_up()?;
            let collection = find(&engine, self.collection);
            assert!(collection.is_some() || self.drops(), "{action:?} finds nothing");
            collection.as_ref().map_or(Ok(()), work)
        };
        let declare = |edit: &dyn Fn(&mut CollectionSpec)| {
            change(&|collection| {
                let mut spec = CollectionSpec::clone(&collection.spec);
                edit(&mut spec);
                engine.apply_collection("", spec, ApplyMode::default(), None).map(drop)
            })
        };
        let outcome = match action {
            Action::Recover => self.cut_power(),
            Action::GiveUp => self.give_up(&engine),
            Action::Drain => self.drain(&engine),
            Action::Restore => self.restore(&engine),
            Action::Upgrade => engine.raise_level().map(drop),
            Action::Move => change(&|it| self.move_replica(&engine, it)),
            Action::Snapshot => change(&|it| self.copy(it)),
            Action::Column => change(&|it| {
                engine.add_column("", &it.spec.name, new_column(now, false), None).map(drop)
            }),
            Action::Rename => change(&|it| {
                engine.rename_collection(("", &it.spec.name), ("", &format!("n{now}")), None)
            }),
            Action::Drop => change(&|it| self.drop(&engine, it)),
            Action::Undrop => {
                change(&|it| self.drop(&engine, it)).and_then(|()| self.undrop(&engine))
            }
            Action::Clone => change(&|it| self.clone_first_rows(&engine, it)),
            Action::Undo => engine.raise_level().and_then(|_| change(&|it| self.undo(it))),
            Action::Erase => change(&|it| self.erase(&engine, it)),
            Action::Split => declare(&|spec| spec.shards += 4),
            Action::Retier => declare(&retier),
            Action::Mode => declare(&|spec| {
                let modes = [(Replication::Sync, true), (Replication::Async, false)];
                (spec.scaling.replication, spec.scaling.sync_strict) =
                    self.run.0.lock().draw.pick(&modes);
            }),
        };
        self.run.0.lock().busy.pop();
        outcome
    }

    fn copy(&self, collection: &CollectionHandle) -> Result<()> {
        let rows = keep(collection.pin(&Cancel::never())?)?.collection.rows;
        let least = if self.actions.contains(&Action::GiveUp) { 0 } else { ROWS };
        assert!(
            (least..=self.state.lock().sent).contains(&rows.cast_signed()),
            "a snapshot has {rows} rows"
        );
        Ok(())
    }

    /// The members that may be given replicas.
    fn usable(&self, engine: &Engine) -> Vec<NodeId> {
        let (members, nodes) = (self.run.0.lock().members(), engine.cluster_status().nodes);
        let staying =
            nodes.iter().filter(|it| !matches!(it.state, NodeState::Draining | NodeState::Drained));
        staying.map(|it| it.node).filter(|node| members.contains(node)).collect()
    }

    fn move_replica(&self, engine: &Engine, collection: &CollectionHandle) -> Result<()> {
        let (routes, mut free) = (collection.routes()?, self.usable(engine));
        let route = self.run.0.lock().draw.pick(&routes);
        free.retain(|node| !route.nodes.contains(node) && !route.away.contains(node));
        let from = *route.nodes.first().ok_or_else(|| not_yet("no replica answers"))?;
        free.first().map_or(Ok(()), |to| engine.move_replica(route.shard, from, *to))
    }

    fn drain(&self, engine: &Engine) -> Result<()> {
        engine.catch_up()?;
        let usable = self.usable(engine);
        if usable.len() <= 3 {
            return Ok(());
        }
        let node = self.run.0.lock().draw.pick(&usable);
        engine.drain(node, true)
    }

    fn restore(&self, engine: &Engine) -> Result<()> {
        let name = format!("r{}", self.run.0.lock().now);
        self.state.lock().restored = Some(restore(engine, &self.snapshot, &named(&name))?);
        Ok(())
    }

    /// Loses node 4, gives up all that it had alone, and removes it.
    fn give_up(&self, engine: &Engine) -> Result<()> {
        let (lost, mut world) = (NodeId(4), self.run.0.lock());
        let now = world.now;
        let host = world.host(lost);
        (host.is_member, host.gone_at) = (false, host.gone_at.or(Some(now)));
        host.disk.power_off();
        drop(world);
        engine.catch_up()?;
        if engine.was_removed(lost) {
            return Ok(());
        }
        let shards = engine.cluster_status().shards.split_off(1);
        if let Some(shard) = shards.iter().find(|of| !of.has_majority) {
            self.state.lock().doomed.push((shard.shard, shard.slots));
            engine.give_up_shard(shard.shard)?;
            return Err(not_yet("there may be more"));
        }
        engine.remove_node(lost, false)
    }

    /// All nodes lose their power, and two stay off for good.
    fn cut_power(&self) -> Result<()> {
        let mut world = self.run.0.lock();
        let engines = world.hosts.values().filter_map(|host| host.engine.as_ref());
        let shards = engines.flat_map(|engine| engine.cluster_status().shards);
        self.state.lock().slots = shards.map(|of| (of.shard, of.slots)).collect();
        let (mut survivors, now) = (world.members(), world.now);
        while survivors.len() > 2 {
            let node = world.draw.pick(&survivors);
            survivors.retain(|it| *it != node);
        }
        for host in world.hosts.values_mut() {
            host.disk.power_off();
            host.is_troubled = true;
            host.is_member = survivors.contains(&host.node());
            host.gone_at = Some(now);
        }
        self.state.lock().survivors = survivors;
        Ok(())
    }

    /// Recovers the survivors, once no call waits on any node.
    pub(super) fn end_recovery(&self) {
        let survivors = std::mem::take(&mut self.state.lock().survivors);
        if survivors.is_empty() {
            return;
        }
        let mut world = self.run.0.lock();
        for node in Vec::from_iter(world.hosts.keys().copied()) {
            let crash =
                if world.hosts[&node].engine.is_some() { world.draw.crash() } else { Stop::Kill };
            world.end_process(node, crash, 0);
        }
        let disk = |node: &NodeId| Arc::new(world.hosts[node].disk.clone()) as Arc<dyn Disk>;
        let (disks, data) = (Vec::from_iter(survivors.iter().map(disk)), Path::new("data"));
        let surveys = disks.iter().map(|disk| Survey::of(disk, data).expect("a survey"));
        let recovery = Recovery::plan(surveys.collect()).expect("a plan");
        disks.iter().for_each(|disk| recovery.apply(disk, data).expect("a recovery"));
        // Two of four nodes have a copy of all that had three.
        let had_one_copy = [Action::GiveUp, Action::Restore, Action::Clone, Action::Undrop]
            .iter()
            .any(|it| self.actions.contains(it));
        for of in recovery.groups.iter().filter(|of| of.fate == Fate::Emptied) {
            let is_restored = of.collection.as_ref().is_some_and(|(_, name)| name.starts_with('r'));
            assert!(
                had_one_copy && (is_restored || self.actions.contains(&Action::GiveUp)),
                "{of:?}"
            );
            let mut state = self.state.lock();
            let slots = state.slots.iter().filter(|it| it.0 == of.group).map(|it| it.1);
            let slots = Vec::from_iter(slots);
            if is_restored { state.restored = None } else { state.lost.extend(slots) }
        }
        world.digests.clear();
        survivors.iter().for_each(|node| world.host(*node).gone_at = None);
    }
}
