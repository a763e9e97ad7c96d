//! Several clients that apply the same declaration at once, as the replicas of a program do when
//! they start.
//!
//! The operator is one of them. The others make their whole calls while an earlier call waits, at
//! any of its waits and on any node. Each must succeed, and only one may have created the collection.

use super::clients::check_cause;
use super::columns::{new_column, with_column};
use super::errands::Errand;
use super::world::World;
use parking_lot::Mutex;
use vicinal_engine::{Applied, ApplyMode, Engine};
use vicinal_types::{CollectionSpec, Column, ColumnId, NodeId, Result};

pub(super) const EVENTS: &[&str] = &["two clients create at once", "two clients alter at once"];

/// A declaration of the second collection. Its name is used once, since a call that has failed may
/// take effect much later.
#[derive(Clone, Debug)]
pub(super) struct Declaration {
    name: String,
    has_new_column: bool,
}

#[derive(Default)]
pub(super) struct Rivals {
    /// The latest declaration, unless its collection is dropped.
    latest: Option<Declaration>,
    /// The clients that have not made their calls yet.
    waiting: u64,
    has_created: bool,
}

impl Declaration {
    pub(super) fn spec(&self, like: &CollectionSpec) -> CollectionSpec {
        let spec = CollectionSpec { name: self.name.clone(), ..like.clone() };
        let column = Column { id: ColumnId(9), ..new_column(0, false) };
        if self.has_new_column { with_column(spec, column) } else { spec }
    }
}

impl Rivals {
    /// Takes the answer to the operator, after which no other client begins.
    pub(super) fn end(&mut self, applied: &Applied) {
        self.waiting = 0;
        self.note(applied);
    }

    fn note(&mut self, applied: &Applied) {
        assert!(!(applied.created && self.has_created), "two have created {:?}", self.latest);
        self.has_created |= applied.created;
    }
}

/// Perhaps lets another client apply the declaration. It is called while a call waits.
pub(super) fn try_rival(world: &Mutex<World>) {
    let Some((node, engine, spec)) = world.lock().begin_rival() else { return };
    let outcome = engine.apply_collection("", spec.clone(), ApplyMode::default(), None);
    if outcome.is_ok() {
        let has = engine.collection("", &spec.name).map(|it| it.spec.schema.columns().len());
        assert_eq!(has.ok(), Some(spec.schema.columns().len()), "the columns on node {node}");
    }
    drop(engine);
    world.lock().end_rival(node, outcome);
}

impl World {
    /// The second collection is created, gets a column, and is dropped, in turn.
    pub(super) fn plan_declaration(&mut self) -> Errand {
        let (count, rivals) = (self.operator.count, &mut self.operator.rivals);
        let declaration = match rivals.latest.take() {
            Some(Declaration { name, has_new_column: true }) => return Errand::Drop(name),
            Some(Declaration { name, .. }) => Declaration { name, has_new_column: true },
            None => Declaration { name: format!("side{count}"), has_new_column: false },
        };
        let (waiting, has_created) = (self.draw.within(1..4), declaration.has_new_column);
        *rivals = Rivals { latest: Some(declaration.clone()), waiting, has_created };
        Errand::Apply(declaration)
    }

    fn begin_rival(&mut self) -> Option<(NodeId, Engine, CollectionSpec)> {
        let Some(Errand::Apply(declaration)) = self.operator.errands.front().cloned() else {
            return None;
        };
        if self.operator.rivals.waiting == 0 || !self.draw.one_in(4) {
            return None;
        }
        let (node, engine) = self.any_serving()?;
        self.operator.rivals.waiting -= 1;
        self.busy.push(node);
        self.happen(EVENTS[usize::from(declaration.has_new_column)], node);
        Some((node, engine, declaration.spec(&self.spec)))
    }

    fn end_rival(&mut self, node: NodeId, outcome: Result<Applied>) {
        self.busy.pop();
        self.note(format_args!("the other client on node {node} gets {outcome:?}"));
        match outcome {
            Ok(applied) => self.operator.rivals.note(&applied),
            Err(_) if self.hosts[&node].is_troubled => {}
            Err(error) => check_cause(&error),
        }
    }
}
