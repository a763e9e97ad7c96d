//! History's actions of a pair. Before any pair begins, a slip replaces the first rows.

use super::actions::Action;
use super::{PACE_MAX, Pair, ROWS, find};
use crate::crash::past::erasure;
use crate::fixture::{forms, range, upsert};
use crate::sim::clusters::run::Run;
use crate::sim::clusters::tenants::get_all;
use std::time::Duration;
use vicinal_engine::{CollectionHandle, Engine, Slip, Undo};
use vicinal_types::{Cancel, Clock, Error, ErrorKind, NodeId, Result, ShardId};

/// Returns a time just before the slip, and its positions.
pub(super) fn slip(run: &Run) -> (u64, Vec<(ShardId, u64)>) {
    let micros = run.0.lock().hosts[&NodeId(1)].clock.unix_micros() - 1;
    (micros, upsert(&run.engine(1), &range(0..ROWS / 2), 2).expect("rows").positions)
}

impl Pair {
    pub(super) fn drops(&self) -> bool {
        self.has_any(&[Action::Drop, Action::Undrop])
    }

    fn has_any(&self, actions: &[Action]) -> bool {
        actions.iter().any(|action| self.actions.contains(action))
    }

    /// An answer that the network has lost is not waited for longer.
    fn patience(&self) -> Cancel {
        let world = self.run.0.lock();
        // A node that has restarted may run a job only every 0.8 s. An erasure takes about twenty in a row.
        let mut paces = world.hosts.values().flat_map(|host| &host.paces);
        let seconds = if paces.any(|(_, pace)| *pace > PACE_MAX) { 32 } else { 8 };
        let clock = world.hosts[&NodeId(1)].clock.clone();
        Cancel::new(clock.clone(), Some(clock.now() + Duration::from_secs(seconds)))
    }

    /// None if the past is refused, because the other action has ended it or given its shard up.
    fn in_reach<T>(&self, outcome: Result<T>) -> Result<Option<T>> {
        match outcome {
            Err(error)
                if error.kind() == ErrorKind::Invalid
                    && self.has_any(&[Action::Erase, Action::GiveUp]) =>
            {
                Ok(None)
            }
            outcome => outcome.map(Some),
        }
    }

    pub(super) fn clone_first_rows(&self, engine: &Engine, of: &CollectionHandle) -> Result<()> {
        let name = format!("r{}", self.run.0.lock().now);
        if self.in_reach(of.clone_as(&name, Some(self.slip.0), &self.patience()))?.is_some() {
            self.state.lock().restored = Some(engine.collection("", &name)?.id);
        }
        Ok(())
    }

    pub(super) fn undo(&self, of: &CollectionHandle) -> Result<()> {
        let undo = Undo { slip: Slip::Writes(self.slip.1.clone()), filter: None, dry_run: false };
        let undone = self.in_reach(of.undo(&undo, &self.patience()))?;
        self.state.lock().is_undone = undone.is_some() && !self.has_any(&[Action::Recover]);
        Ok(())
    }

    pub(super) fn drop(&self, engine: &Engine, of: &CollectionHandle) -> Result<()> {
        let kept = engine.drop_collection("", &of.spec.name, None)?;
        let has_cause = self.has_cut || self.has_any(&[Action::GiveUp, Action::Recover]);
        assert!(kept.lacking.is_none() || has_cause, "{kept:?}");
        self.state.lock().kept = kept.id;
        Ok(())
    }

    pub(super) fn undrop(&self, engine: &Engine) -> Result<()> {
        let name = format!("r{}", self.run.0.lock().now);
        let Some(drop) = engine.drops(&self.patience())?.kept.into_iter().find(|of| of.is_whole)
        else {
            let is_lost = self.state.lock().kept.is_none()
                || self.has_any(&[Action::GiveUp, Action::Recover, Action::Erase]);
            return if is_lost { Ok(()) } else { Err(Error::not_found("the drop")) };
        };
        engine.undrop(&drop, &name, None, &self.patience())?;
        self.state.lock().restored = Some(engine.collection("", &name)?.id);
        Ok(())
    }

    /// Afterwards no file of any member has a text that the slip has replaced.
    pub(super) fn erase(&self, engine: &Engine, of: &CollectionHandle) -> Result<()> {
        engine.erase(&erasure(&of.spec.name), &self.patience())?;
        let may_come_back =
            self.has_any(&[Action::Restore, Action::Clone, Action::Undo, Action::Undrop]);
        let world = self.run.0.lock();
        for node in world.members().into_iter().filter(|_| !may_come_back) {
            assert_eq!(
                crate::history::files_with(&world.hosts[&node].disk, b"word 17.0"),
                [""; 0],
                "node {node}"
            );
        }
        Ok(())
    }

    pub(super) fn check_undone(&self, collection: &CollectionHandle) {
        if self.state.lock().is_undone {
            self.check_first_forms(collection);
        }
    }

    /// No replica has a row of the slip.
    pub(super) fn check_first_forms(&self, collection: &CollectionHandle) {
        for route in collection.routes().expect("it is there") {
            for node in &route.nodes {
                let part = find(&self.run.engine(node.0), collection.id)
                    .expect("all know it")
                    .part(&[route.shard]);
                let batches = get_all(&part, range(0..ROWS)).expect("a replica at rest reads");
                assert_eq!(
                    batches.iter().flat_map(forms).find(|(_, form)| *form != 0),
                    None,
                    "{:?}",
                    self.actions
                );
            }
        }
    }
}
