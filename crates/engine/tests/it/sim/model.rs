//! The model of a database with several requests under way.
//!
//! Each shard applies its parts of the writes in the order in which they were sent. So a shard holds
//! every acknowledged write, and the others up to some point. That point may differ between shards.
//! There are few such points, and the model tries them all.

use super::draw::{IDS, SHARDS};
use crate::crash::check::differs;
use crate::crash::step::Step;
use crate::crash::world::{Collection, Row, World, counts};
use std::collections::{BTreeMap, VecDeque};
use std::sync::LazyLock;
use std::sync::mpsc::Receiver;
use vicinal_engine::WriteOutcome;
use vicinal_segment::columns::request_id;
use vicinal_types::{Ids, Result, SlotRange};

#[derive(Default)]
pub(super) struct Model {
    /// The contents after all requests before the open ones.
    pub(super) settled: World,
    /// Earlier contents with today's columns, each with its time.
    pub(super) moments: Vec<(u64, World)>,
    /// The oldest request that is not acknowledged, and all later ones.
    pub(super) open: VecDeque<Request>,
    /// The collections, columns and aliases that were acknowledged. Its rows mean nothing.
    pub(super) shape: World,
    pub(super) snapshots: BTreeMap<&'static str, Collection>,
    /// Settled writes that have a request id, with their outcomes.
    pub(super) repeatable: Vec<(Step, WriteOutcome)>,
}

pub(super) struct Request {
    pub(super) step: Step,
    pub(super) answer: Answer,
}

pub(super) enum Answer {
    Awaited(Receiver<Result<WriteOutcome>>),
    /// Acknowledged. A change of the catalogue has an empty outcome.
    Given(WriteOutcome),
    /// The request failed or its node ended. It may still have taken effect.
    Lost,
}

/// How contents agree with the model.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Fit {
    /// All shards have come to the same request.
    Even,
    /// Some shards are further than others.
    Uneven,
}

impl Request {
    fn is_given(&self) -> bool {
        matches!(self.answer, Answer::Given(_))
    }

    fn is_write(&self) -> bool {
        matches!(self.step, Step::Write { .. })
    }
}

impl Model {
    /// Adds an acknowledged step that is not a write.
    pub(super) fn acknowledge(&mut self, step: Step) {
        if let Step::Drop(name) = step {
            // These writes may succeed or fail, and leave nothing either way.
            self.open.retain(|open| !matches!(open.step, Step::Write { to, .. } if to == name));
        }
        if !matches!(step, Step::Pin(..)) {
            self.shape.apply(&step, &mut self.snapshots);
        }
        self.open.push_back(Request { step, answer: Answer::Given(WriteOutcome::default()) });
        self.forget_dropped();
    }

    /// Settles the acknowledged requests at the front, and checks the outcomes of their writes.
    pub(super) fn settle(&mut self) {
        while let Some(Request { step, answer }) = self.open.pop_front_if(|open| open.is_given()) {
            let (Step::Write { to, change, request }, Answer::Given(outcome)) = (&step, answer)
            else {
                self.settled.apply(&step, &mut self.snapshots);
                continue;
            };
            let expected = self.settled.collection(to).apply(change);
            assert_eq!(counts(&outcome), expected, "the outcome of {step:?}");
            if request.is_some() {
                self.repeatable.push((step, outcome));
            }
        }
    }

    /// Writes that wait for their answers.
    pub(super) fn awaited(&self) -> usize {
        self.open.iter().filter(|open| matches!(open.answer, Answer::Awaited(_))).count()
    }

    /// Whether the effect of a request stays unknown until the next start.
    pub(super) fn is_in_doubt(&self) -> bool {
        self.open.iter().any(|open| matches!(open.answer, Answer::Lost))
    }

    /// Whether all lost requests can be sent again. They need request ids, and the same columns.
    pub(super) fn can_retry(&self) -> bool {
        let has_id = |open: &Request| matches!(open.step, Step::Write { request: Some(_), .. });
        self.open.iter().all(|open| open.is_write() && (open.is_given() || has_id(open)))
    }

    /// Gives up the open requests. The contents that a new start has shown must stay from now on.
    pub(super) fn adopt(&mut self, found: World) {
        self.open.clear();
        self.shape = found.clone();
        self.settled = found;
        self.forget_dropped();
    }

    /// Panics unless the contents are possible.
    pub(super) fn check(&self, found: &World) -> Fit {
        if self.open.is_empty() {
            assert!(*found == self.settled, "{}", differs("wrong", found, &[&self.settled]));
            return Fit::Even;
        }
        // The catalogue has a log of its own, so a lost change does not depend on the writes.
        let has_lost_change = self.open.iter().any(|open| !open.is_write() && !open.is_given());
        let mut tried = Vec::new();
        for changes in [0, self.open.len()].into_iter().take(1 + usize::from(has_lost_change)) {
            let counts = 0..=self.open.len();
            let worlds: Vec<_> = counts.map(|writes| self.after(writes, changes)).collect();
            if worlds.contains(found) {
                return Fit::Even;
            }
            if (0..SHARDS as usize).all(|shard| fits_in_shard(found, &worlds, shard)) {
                return Fit::Uneven;
            }
            tried.extend(worlds);
        }
        panic!("{}", differs("impossible", found, &Vec::from_iter(&tried)));
    }

    /// The contents after all acknowledged requests, the other writes among the first `writes`
    /// requests, and the other changes among the first `changes`.
    fn after(&self, writes: usize, changes: usize) -> World {
        let (mut world, mut snapshots) = (self.settled.clone(), BTreeMap::new());
        for (at, open) in self.open.iter().enumerate() {
            if let Step::Restore(name, _) = open.step {
                snapshots.insert(name, self.snapshots[name].clone());
            }
            if open.is_given() || at < if open.is_write() { writes } else { changes } {
                world.apply(&open.step, &mut snapshots);
            }
        }
        world
    }

    pub(super) fn remember(&mut self, micros: u64) {
        if self.moments.last().is_none_or(|(_, last)| *last != self.settled) {
            self.moments.push((micros, self.settled.clone()));
        }
    }

    fn forget_dropped(&mut self) {
        self.moments.iter_mut().for_each(|(_, then)| then.follow(&self.shape));
        let is_there = |to: &str| self.shape.collections.contains_key(to);
        self.repeatable.retain(|(step, _)| matches!(step, Step::Write { to, .. } if is_there(to)));
    }
}

/// Whether one shard of each collection is as in one of the worlds, which differ only in rows.
fn fits_in_shard(found: &World, worlds: &[World], shard: usize) -> bool {
    let first = &worlds[0];
    let fits = |(name, found): (&String, &Collection)| {
        let rows: Vec<_> = rows_in(found, shard).collect();
        let is_alike = |world: &World| rows_in(&world.collections[name], shard).eq(rows.clone());
        found.extras == first.collections[name].extras && worlds.iter().any(is_alike)
    };
    found.aliases == first.aliases
        && found.collections.keys().eq(first.collections.keys())
        && found.collections.iter().all(fits)
}

fn rows_in(collection: &Collection, shard: usize) -> impl Iterator<Item = (&i64, &Row)> {
    collection.rows.iter().filter(move |(id, _)| shard_of(**id) == shard)
}

/// The place of an id's shard among those of its collection.
fn shard_of(id: i64) -> usize {
    static SHARD_OF: LazyLock<Vec<usize>> = LazyLock::new(|| {
        let ids = Ids::Int((0..IDS).collect());
        let slots = (0..ids.len()).map(|at| SlotRange::slot_of(request_id(&ids, at).hash()));
        slots.filter_map(|slot| SlotRange::cut(SHARDS).position(|of| of.contains(slot))).collect()
    });
    SHARD_OF[usize::try_from(id).expect("ids are not negative")]
}
