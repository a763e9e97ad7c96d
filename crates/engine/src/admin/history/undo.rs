//! Takes writes back by further writes. Each expects the version that its rows had when the undo was planned.

use super::asking::{Leases, Replica, first_answers};
use super::asks::{Ask, Sealed, SentFilter, Writes};
use crate::admin::batches::first_rows;
use crate::branches::Lease;
use crate::catalogue::Place;
use crate::engine::Engine;
use crate::handle::CollectionHandle;
use crate::reads::past::{out_of_reach, passing, time_text};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::num::NonZeroU64;
use std::sync::Arc;
use vicinal_filter::{Expression, Grammar, RowFilter};
use vicinal_segment::{CompiledFilter, Wanted, fetch};
use vicinal_shard::{Reply, Reversal, Step, Undone, Write, WriteOutcome};
use vicinal_storage::Bug;
use vicinal_tier::{Fetcher, Reach};
use vicinal_types::{Cancel, Error, ErrorKind, Result, Schema, ShardId, Version, limits};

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

impl UndoOutcome {
    fn add(&mut self, more: &Self) {
        self.restored += more.restored;
        self.removed += more.removed;
        self.skipped += more.skipped;
        self.positions.extend(&more.positions);
        self.erased_micros = self.erased_micros.max(more.erased_micros);
    }

    /// The sum of the plans of all shards. It is refused if an erasure has left nothing to do.
    fn planned(plans: &[(Replica, Self)]) -> Result<Self> {
        let mut all = Self::default();
        plans.iter().for_each(|(_, plan)| all.add(plan));
        match all.erased_micros.filter(|_| all.restored + all.removed + all.skipped == 0) {
            Some(micros) => Err(Error::invalid(format!(
                "rows were erased since, and their past goes back only to {}",
                time_text(micros)
            ))
            .reaching_back_to(micros)),
            None => Ok(all),
        }
    }
}

impl CollectionHandle {
    /// Writes earlier rows again, and deletes new ones. Nothing is written unless all shards have the past.
    ///
    /// # Errors
    /// `Invalid` if the writes are out of reach or unknown, and those of a write. A second call does the rest.
    pub fn undo(&self, undo: &Undo, cancel: &Cancel) -> Result<UndoOutcome> {
        let engine = &self.engine;
        engine
            .check_history()
            .and_then(|()| self.check_versions())
            .and_then(|()| engine.catch_up())?;
        if self
            .compile(&*self.live()?, undo.filter.as_ref(), cancel)?
            .is_some_and(|of| of.tests_words())
        {
            return Err(Error::invalid(
                "the filter of an undo cannot test words, since the past has no index",
            ));
        }
        let filter = undo.filter.as_ref().map(|of| SentFilter {
            text: of.expression.text().to_owned(),
            parameters: of.parameters.to_map(),
        });
        let (leases, plans) = self.across_splits(|shards| {
            let (leases, reached) = (engine.leases(), self.shards_for(undo.filter.as_ref())?);
            let mut writes = self.writes_by_shard(&undo.slip, shards.len())?;
            writes.retain(|(group, _)| reached.as_ref().is_none_or(|all| all.contains(group)));
            let writes = std::collections::BTreeMap::from_iter(writes);
            let shards = Vec::from_iter(
                shards
                    .iter()
                    .filter(|of| of.iter().all(|of| writes.contains_key(&of.group)))
                    .cloned(),
            );
            let plan = |shard: Sealed| {
                let (folder, writes) = (leases.folder(shard.slots), writes[&shard.group].clone());
                Ask::Plan { folder, shard, writes, filter: filter.clone() }
            };
            let plans = first_answers::<UndoOutcome>(&shards, |replicas| {
                engine.ask_sealed(replicas, &plan, cancel)
            })?;
            Ok((leases, plans))
        })?;
        let mut outcome = UndoOutcome::planned(&plans)?;
        if !undo.dry_run {
            (outcome.restored, outcome.removed) = (0, 0);
            self.take_steps(&leases, &plans, &mut outcome, cancel).map_err(|error| {
                let rows = outcome.restored + outcome.removed;
                let since = match undo.slip {
                    Slip::Since(micros) => format!(" since {}", time_text(micros)),
                    Slip::Writes(_) => String::new(),
                };
                Error::new(error.kind(), format!("the undo stopped after {rows} rows, and a second run{since} does the rest: {error}"))
                    .because(error.reason())
                    .in_doubt()
            })?;
        }
        Ok(outcome)
    }

    /// The writes of each of so many shards that has some.
    fn writes_by_shard(&self, slip: &Slip, count: usize) -> Result<Vec<(ShardId, Writes)>> {
        let live = self.live()?;
        let places = live.places();
        let positions = match slip {
            _ if places.len() != count => {
                return Err(Error::unavailable("a shard has split meanwhile"));
            }
            Slip::Writes(positions) => positions,
            Slip::Since(micros) => {
                let since = self.moment(*micros)?;
                return Ok(places.iter().map(|of| (of.group, Writes::Since(since))).collect());
            }
        };
        if let Some((shard, index)) =
            positions.iter().find(|(shard, _)| places.iter().all(|of| of.group != *shard))
        {
            let name = &self.spec.name;
            return Err(Error::invalid(format!(
                "{shard}:{index} is no write of `{name}`, which has no shard {shard}; `vicinal history` lists its writes"
            )));
        }
        let of_place = |place: &Place| {
            let own =
                positions.iter().filter(|(shard, index)| has_write(places, place, *shard, *index));
            let own = BTreeSet::from_iter(own.map(|(_, index)| *index));
            (!own.is_empty()).then_some((place.group, Writes::At(own)))
        };
        Ok(places.iter().filter_map(of_place).collect())
    }

    /// Lets all shards write side by side, until each has taken its steps.
    fn take_steps(
        &self,
        leases: &Leases<'_>,
        plans: &[(Replica, UndoOutcome)],
        outcome: &mut UndoOutcome,
        cancel: &Cancel,
    ) -> Result<()> {
        let count = |rows: u64| usize::try_from(rows).expect("the steps are in memory");
        let mut open = Vec::from_iter(
            plans.iter().map(|(of, plan)| (of, 0..count(plan.restored + plan.removed), 0)),
        );
        loop {
            open.retain(|(_, steps, _)| !steps.is_empty());
            if open.is_empty() {
                return Ok(());
            }
            let asks = open.iter().map(|(of, steps, _)| {
                (of.node, Ask::Step { folder: leases.folder(of.slots), first: steps.start })
            });
            let answers = self.engine.ask_each::<UndoOutcome>(&Vec::from_iter(asks), cancel);
            answers.iter().flatten().for_each(|step| outcome.add(step));
            let mut pause = self.write_delay();
            for ((_, steps, attempts), answer) in open.iter_mut().zip(answers) {
                *attempts += 1;
                match answer {
                    Ok(step) => {
                        (steps.start, *attempts) =
                            (steps.start + count(step.restored + step.removed + step.skipped), 0)
                    }
                    Err(error) => {
                        let is_passing =
                            error.kind() == ErrorKind::Exhausted && *attempts < ATTEMPTS_MAX;
                        pause = pause.max(error.retry_hint().filter(|_| is_passing).ok_or(error)?);
                    }
                }
            }
            self.engine.background().pause(pause);
        }
    }

    /// One write for the first steps, and a handle that expects their versions.
    fn write_of(
        mut self,
        reversal: &Reversal,
        steps: &[Step],
        cancel: &Cancel,
    ) -> Result<(Self, Write)> {
        let (live, steps) = (self.live()?, &steps[..steps.len().min(limits::FETCH_ROWS_MAX)]);
        let steps = steps.chunk_by(|a, b| a.undone == b.undone).next().unwrap_or_default();
        self.terms.undone = steps.first().and_then(|step| NonZeroU64::new(step.undone));
        let (schema, tiers) = (&live.info.spec.schema, self.engine.background().tiers());
        let sources = Vec::from_iter(steps.iter().map_while(|step| reversal.earlier(step)));
        let (count, write) = if sources.is_empty() {
            // A delete has one tenant.
            let new = steps.iter().map_while(|step| {
                reversal.later(step).filter(|_| reversal.earlier(step).is_none())
            });
            let key = new.clone().next().and_then(|(rows, row)| rows.name(row).key);
            let ids = fetch(
                schema,
                &Wanted::new(schema, &[])?,
                new.take_while(|(rows, row)| rows.name(*row).key == key),
            )
            .ids;
            if let Some(key) = key {
                self = self.with_key(key.to_key())?;
            }
            (ids.len(), Write::Delete(ids))
        } else {
            let rows =
                first_rows(schema, sources, &Fetcher::new(tiers, Reach::Store, cancel.clone()))?;
            (rows.ids.len(), Write::Upsert(rows))
        };
        // A write takes a row that has expired for none.
        let later = Vec::from_iter(steps[..count].iter().map(|step| reversal.later(step)));
        let living = passing(self.compile(&live, None, cancel)?.as_ref(), &later)?;
        let versions = later.iter().zip(living).map(|(row, is_living)| {
            row.filter(|_| is_living).map_or(Version::NO_ROW, |(rows, row)| rows.versions.get(row))
        });
        let is_guarded = !Bug::UndoWithoutGuard.is_on(&*self.engine.options().disk);
        Ok((self.expecting(is_guarded.then(|| versions.collect())), write))
    }
}

impl Engine {
    pub(super) fn plan_undo(
        &self,
        folder: String,
        of: Sealed,
        writes: Writes,
        filter: Option<SentFilter>,
    ) -> Result<Option<UndoOutcome>> {
        let Some((branch, declared)) =
            self.branch(of, self.catalogue().staging_dir().join(&folder))?
        else {
            return Ok(None);
        };
        let (schema, _holds) = (&declared.spec.schema, self.branches().hold(&branch));
        let undone = match writes {
            Writes::Since(moment) => branch.index_at(moment)?.map(Undone::Behind),
            Writes::At(all) => match all.last().filter(|last| **last > branch.position().index) {
                Some(last) => {
                    return Err(Error::invalid(format!(
                        "there is no write {}:{last} yet; `vicinal history` lists the writes",
                        of.group
                    )));
                }
                None => Some(Undone::At(all)),
            },
        };
        let undone = undone
            .filter(|of| branch.reaches(of.start()))
            .ok_or_else(|| out_of_reach(branch.earliest_micros()))?;
        let mut reversal =
            branch.reversal(&undone, of.slots, schema, self.background().budget())?;
        let mut steps = std::mem::take(&mut reversal.steps);
        let filter = filter.map(|sent| self.compile_sent(sent, schema)).transpose()?;
        if let Some(filter) = &filter {
            let rows = Vec::from_iter(
                steps.iter().flat_map(|step| [reversal.earlier(step), reversal.later(step)]),
            );
            let passes = passing(Some(filter), &rows)?;
            let mut passes = passes.chunks(2);
            steps.retain(|_| passes.next().is_some_and(|both| both.contains(&true)));
        }
        let skipped = steps.extract_if(.., |step| step.is_overtaken).count() as u64;
        let restored = steps.iter().filter_map(|step| reversal.earlier(step)).count() as u64;
        let plan = UndoOutcome {
            restored,
            removed: steps.len() as u64 - restored,
            skipped,
            positions: Vec::new(),
            erased_micros: branch.erased_micros(&undone, filter.as_ref().and_then(|of| of.keys())),
        };
        reversal.steps = steps;
        self.branches().lend(
            folder,
            Lease { collection: declared.id, reversal: Some(Arc::new(reversal)), _holds },
        );
        Ok(Some(plan))
    }

    fn compile_sent(&self, sent: SentFilter, schema: &Schema) -> Result<CompiledFilter> {
        let filter = RowFilter {
            expression: Expression::parse_stored(&sent.text, Grammar::CURRENT)?,
            parameters: sent.parameters.into_iter().collect(),
        };
        CompiledFilter::of_log(schema, &filter, self.options().clock.unix_micros())
    }

    pub(super) fn step_undo(
        &self,
        folder: &str,
        first: usize,
        cancel: &Cancel,
        done: Reply<UndoOutcome>,
    ) {
        let lent =
            self.branches().renew(folder, |lease| (lease.collection, lease.reversal.clone()));
        let prepared = lent.and_then(|(collection, reversal)| {
            let handle =
                self.catalogue().names().numbered(collection).map(|live| self.handle_of(live));
            let (handle, reversal) = handle
                .zip(reversal)
                .ok_or_else(|| Error::not_found("the collection was dropped meanwhile"))?;
            handle.write_of(&reversal, &reversal.steps[first..], cancel)
        });
        let (handle, write) = match prepared {
            Ok(prepared) => prepared,
            Err(error) => return done(Err(error)),
        };
        // Its outcome does not count the rows that had expired.
        let deleted = if let Write::Delete(ids) = &write { ids.len() as u64 } else { 0 };
        let counted = move |WriteOutcome { inserted, replaced, left_out, positions, .. }| {
            let skipped = left_out.len() as u64;
            UndoOutcome {
                restored: inserted + replaced,
                removed: deleted.saturating_sub(skipped),
                skipped,
                positions,
                erased_micros: None,
            }
        };
        handle.write(write, None, Box::new(move |outcome| done(outcome.map(counted))));
    }
}

/// Whether the write at a position went to a shard, or to one that it was split from afterwards.
fn has_write(places: &[Place], place: &Place, shard: ShardId, index: u64) -> bool {
    let birth = place.birth.filter(|birth| index < birth.index);
    let parent = birth.and_then(|birth| places.iter().find(|of| of.group == birth.parent));
    place.group == shard || parent.is_some_and(|parent| has_write(places, parent, shard, index))
}
