//! Takes writes back by further writes. Each expects the version that its rows had when the undo was planned.
//!
//! The node that is asked leads the undo. One replica of each shard first makes a plan, which is a
//! list of steps, one for each row. Only when all shards have a plan do they take their steps.
//! `steps` is the part of the replica.

mod steps;

use super::asking::{Leases, Replica, first_answers};
use super::asks::{Ask, Sealed, SentFilter, Writes};
use crate::catalogue::Place;
use crate::handle::CollectionHandle;
use crate::reads::past::time_text;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;
use vicinal_filter::RowFilter;
use vicinal_types::{Cancel, Error, ErrorKind, Result, ShardId};

/// How often in a row a write is repeated that a node has asked to send later.
const ATTEMPTS_MAX: u32 = 20;

/// The writes to take back.
#[derive(Clone, Debug)]
pub enum Slip {
    /// Those with these positions.
    Writes(Vec<(ShardId, u64)>),
    /// All after a moment, in microseconds since 1970.
    Since(u64),
}

/// What an undo is asked for.
#[derive(Clone, Debug)]
pub struct Undo {
    /// The writes.
    pub slip: Slip,
    /// Only rows that pass, before or after them.
    pub filter: Option<RowFilter>,
    /// Whether it only counts.
    pub dry_run: bool,
}

/// What an undo has done, or would do.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UndoOutcome {
    /// Rows that were written again.
    pub restored: u64,
    /// New rows that were deleted.
    pub removed: u64,
    /// Rows that another write has changed since.
    pub skipped: u64,
    /// Its own writes.
    pub positions: Vec<(ShardId, u64)>,
    /// The time of an erasure, if it may have taken rows that would have come back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub erased_micros: Option<u64>,
}

/// The plan that a replica holds for its shard.
struct Plan {
    replica: Replica,
    /// What it would do. Overtaken rows are skipped already, and have no step.
    counts: UndoOutcome,
}

/// A shard while it takes the steps of its plan.
struct Progress {
    replica: Replica,
    steps_left: Range<usize>,
    /// How often in a row its next step was refused.
    refusals: u32,
}

impl UndoOutcome {
    fn add(&mut self, more: &Self) {
        self.restored += more.restored;
        self.removed += more.removed;
        self.skipped += more.skipped;
        self.positions.extend(&more.positions);
        self.erased_micros = self.erased_micros.max(more.erased_micros);
    }

    /// The rows that it has changed.
    fn changed(&self) -> u64 {
        self.restored + self.removed
    }

    /// The sum of the plans of all shards. It is refused if an erasure has left nothing to do.
    fn planned(plans: &[Plan]) -> Result<Self> {
        let mut sum = Self::default();
        plans.iter().for_each(|plan| sum.add(&plan.counts));
        match sum.erased_micros.filter(|_| sum.changed() + sum.skipped == 0) {
            Some(micros) => Err(Error::invalid(format!(
                "rows were erased since, and their history goes back only to {}",
                time_text(micros)
            ))
            .reaching_back_to(micros)),
            None => Ok(sum),
        }
    }
}

impl Progress {
    fn new(plan: &Plan) -> Self {
        Self {
            replica: plan.replica,
            steps_left: 0..step_count(plan.counts.changed()),
            refusals: 0,
        }
    }

    /// Books the answer to its next steps. Returns the pause that the replica has asked for.
    fn advance(&mut self, answer: Result<UndoOutcome>) -> Result<Duration> {
        match answer {
            Ok(taken) => {
                self.steps_left.start += step_count(taken.changed() + taken.skipped);
                debug_assert!(self.steps_left.start <= self.steps_left.end, "a step is one row");
                self.refusals = 0;
                Ok(Duration::ZERO)
            }
            Err(error) => {
                self.refusals += 1;
                let may_retry =
                    error.kind() == ErrorKind::Exhausted && self.refusals < ATTEMPTS_MAX;
                error.retry_hint().filter(|_| may_retry).ok_or(error)
            }
        }
    }
}

impl CollectionHandle {
    /// Writes earlier rows again, and deletes new ones. Nothing is written unless all shards have the past.
    ///
    /// # Errors
    /// `Invalid` if the writes are out of reach or unknown, and those of a write. A second call does the rest.
    pub fn undo(&self, undo: &Undo, cancel: &Cancel) -> Result<UndoOutcome> {
        self.engine.check_history()?;
        self.check_versions()?;
        self.engine.catch_up()?;
        let filter = self.compile(&*self.live()?, undo.filter.as_ref(), cancel)?;
        if filter.is_some_and(|filter| filter.tests_words()) {
            return Err(Error::invalid(
                "the filter of an undo cannot use full-text functions such as has_words, because the history has no text index",
            ));
        }
        let (leases, plans) = self.across_splits(|shards| {
            let leases = self.engine.leases();
            let plans = self.plan_shards(undo, shards, &leases, cancel)?;
            Ok((leases, plans))
        })?;
        let planned = UndoOutcome::planned(&plans)?;
        if undo.dry_run {
            return Ok(planned);
        }
        let mut outcome = UndoOutcome { restored: 0, removed: 0, ..planned };
        match self.take_steps(&leases, &plans, &mut outcome, cancel) {
            Ok(()) => Ok(outcome),
            Err(error) => Err(stopped(&undo.slip, &outcome, &error)),
        }
    }

    /// Has one replica make a plan for each shard that has some of the writes, and that the filter reaches.
    fn plan_shards(
        &self,
        undo: &Undo,
        shards: &[Vec<Replica>],
        leases: &Leases<'_>,
        cancel: &Cancel,
    ) -> Result<Vec<Plan>> {
        let reached = self.shards_for(undo.filter.as_ref())?;
        let mut writes = self.writes_by_shard(&undo.slip, shards.len())?;
        writes.retain(|shard, _| reached.as_ref().is_none_or(|reached| reached.contains(shard)));
        let has_writes = |replicas: &&Vec<Replica>| {
            replicas.iter().all(|replica| writes.contains_key(&replica.group))
        };
        let concerned = Vec::from_iter(shards.iter().filter(has_writes).cloned());
        let filter = undo.filter.as_ref().map(|filter| SentFilter {
            text: filter.expression.text().to_owned(),
            parameters: filter.parameters.to_map(),
        });
        let ask = |shard: Sealed| Ask::Plan {
            folder: leases.folder(shard.slots),
            shard,
            writes: writes[&shard.group].clone(),
            filter: filter.clone(),
        };
        let answers =
            first_answers(&concerned, |replicas| self.engine.ask_sealed(replicas, &ask, cancel))?;
        assert_eq!(answers.len(), concerned.len(), "each shard has a plan, or none is taken");
        Ok(answers.into_iter().map(|(replica, counts)| Plan { replica, counts }).collect())
    }

    /// The writes of each shard that has some. It fails if the collection no longer has `shard_count` shards.
    fn writes_by_shard(
        &self,
        slip: &Slip,
        shard_count: usize,
    ) -> Result<BTreeMap<ShardId, Writes>> {
        let live = self.live()?;
        let places = live.places();
        if places.len() != shard_count {
            return Err(Error::unavailable("a shard has split meanwhile"));
        }
        let positions = match slip {
            Slip::Writes(positions) => positions,
            Slip::Since(micros) => {
                let since = self.moment(*micros)?;
                return Ok(places
                    .iter()
                    .map(|place| (place.group, Writes::Since(since)))
                    .collect());
            }
        };
        let is_known = |shard: ShardId| places.iter().any(|place| place.group == shard);
        if let Some((shard, index)) = positions.iter().find(|(shard, _)| !is_known(*shard)) {
            let name = &self.spec.name;
            return Err(Error::invalid(format!(
                "{shard}:{index} is no write of `{name}`, which has no shard {shard}; `vicinal history` lists its writes"
            )));
        }
        let writes_of = |place: &Place| {
            let own =
                positions.iter().filter(|(shard, index)| has_write(places, place, *shard, *index));
            let indexes = BTreeSet::from_iter(own.map(|(_, index)| *index));
            (!indexes.is_empty()).then_some((place.group, Writes::At(indexes)))
        };
        Ok(places.iter().filter_map(writes_of).collect())
    }

    /// Lets all shards write side by side, until each has taken its steps.
    fn take_steps(
        &self,
        leases: &Leases<'_>,
        plans: &[Plan],
        outcome: &mut UndoOutcome,
        cancel: &Cancel,
    ) -> Result<()> {
        let mut open = Vec::from_iter(plans.iter().map(Progress::new));
        loop {
            open.retain(|shard| !shard.steps_left.is_empty());
            if open.is_empty() {
                return Ok(());
            }
            let asks = Vec::from_iter(open.iter().map(|shard| {
                let folder = leases.folder(shard.replica.slots);
                (shard.replica.node, Ask::Step { folder, first: shard.steps_left.start })
            }));
            let answers = self.engine.ask_each::<UndoOutcome>(&asks, cancel);
            assert_eq!(answers.len(), open.len(), "each ask has an answer");
            // All of them count before one of them can end the undo.
            answers.iter().flatten().for_each(|taken| outcome.add(taken));
            let mut pause = self.write_delay();
            for (shard, answer) in open.iter_mut().zip(answers) {
                pause = pause.max(shard.advance(answer)?);
            }
            self.engine.background().pause(pause);
        }
    }
}

fn step_count(rows: u64) -> usize {
    usize::try_from(rows).expect("the steps are in memory")
}

/// The failure of an undo that has begun to write.
fn stopped(slip: &Slip, done: &UndoOutcome, error: &Error) -> Error {
    let rows = done.changed();
    let since = match slip {
        Slip::Since(micros) => format!(" since {}", time_text(*micros)),
        Slip::Writes(_) => String::new(),
    };
    let message = format!(
        "the undo stopped after {rows} rows, and a second run{since} does the rest: {error}"
    );
    Error::new(error.kind(), message).because(error.reason()).in_doubt()
}

/// Whether the write at a position went to a shard, or to one that it was split from afterwards.
fn has_write(places: &[Place], place: &Place, shard: ShardId, index: u64) -> bool {
    let birth = place.birth.filter(|birth| index < birth.index);
    let parent = birth.and_then(|birth| places.iter().find(|other| other.group == birth.parent));
    place.group == shard || parent.is_some_and(|parent| has_write(places, parent, shard, index))
}
