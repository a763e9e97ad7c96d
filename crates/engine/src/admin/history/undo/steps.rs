//! A replica's part of an undo: it plans one step for each row, and turns the steps into writes.
//!
//! A step has the row from before the writes (*earlier*), the row after them (*later*), or both. With
//! an earlier row it is an upsert. Otherwise the row was new, and the step is a delete.

use super::UndoOutcome;
use crate::admin::batches::first_rows;
use crate::admin::history::asks::{Sealed, SentFilter, Writes};
use crate::branches::Lease;
use crate::engine::Engine;
use crate::handle::CollectionHandle;
use crate::reads::past::{out_of_reach, passing};
use std::num::NonZeroU64;
use std::sync::Arc;
use vicinal_filter::{Expression, Grammar, RowFilter};
use vicinal_segment::{CompiledFilter, Wanted, fetch};
use vicinal_shard::{Branch, Reply, Reversal, Step, Undone, Write, WriteOutcome};
use vicinal_storage::Bug;
use vicinal_tier::{Fetcher, Reach};
use vicinal_types::{Cancel, Error, Result, Schema, ShardId, Version, limits};

/// A write for some steps.
struct StepWrite {
    /// It expects the versions that the rows had when the undo was planned.
    handle: CollectionHandle,
    write: Write,
}

impl Engine {
    /// Plans the undo of one shard, and keeps the plan under `folder`. None while the shard is being sealed.
    pub(in crate::admin::history) fn plan_undo(
        &self,
        folder: String,
        shard: Sealed,
        writes: Writes,
        filter: Option<SentFilter>,
    ) -> Result<Option<UndoOutcome>> {
        let staged = self.catalogue().staging_dir().join(&folder);
        let _until_lent = self.branches().announce_lease(self.replica(shard.group)?.collection());
        let Some((branch, declared)) = self.branch(shard, staged)? else { return Ok(None) };
        let schema = &declared.spec.schema;
        let holds = self.branches().hold(&branch);
        let undone = undone_in(&branch, shard.group, writes)?;
        let budget = self.background().budget();
        let mut reversal = branch.reversal(&undone, shard.slots, schema, budget)?;
        let mut steps = std::mem::take(&mut reversal.steps);
        let filter = filter.map(|sent| self.compile_sent(sent, schema)).transpose()?;
        if let Some(filter) = &filter {
            keep_matching(&mut steps, &reversal, filter)?;
        }
        let skipped = steps.extract_if(.., |step| step.is_overtaken).count();
        let restored = steps.iter().filter_map(|step| reversal.earlier(step)).count();
        let tenants = filter.as_ref().and_then(|filter| filter.keys());
        let counts = UndoOutcome {
            restored: restored as u64,
            removed: (steps.len() - restored) as u64,
            skipped: skipped as u64,
            positions: Vec::new(),
            erased_micros: branch.erased_micros(&undone, tenants),
        };
        reversal.steps = steps;
        let reversal = Some(Arc::new(reversal));
        self.branches().lend(folder, Lease { collection: declared.id, reversal, _holds: holds });
        Ok(Some(counts))
    }

    fn compile_sent(&self, sent: SentFilter, schema: &Schema) -> Result<CompiledFilter> {
        let filter = RowFilter {
            expression: Expression::parse_stored(&sent.text, Grammar::CURRENT)?,
            parameters: sent.parameters.into_iter().collect(),
        };
        CompiledFilter::of_log(schema, &filter, self.options().clock.unix_micros())
    }

    /// Takes as many steps of a plan, from the one at `first`, as go into one write.
    pub(in crate::admin::history) fn step_undo(
        &self,
        folder: &str,
        first: usize,
        cancel: &Cancel,
        done: Reply<UndoOutcome>,
    ) {
        let StepWrite { handle, write } = match self.next_write(folder, first, cancel) {
            Ok(next) => next,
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

    fn next_write(&self, folder: &str, first: usize, cancel: &Cancel) -> Result<StepWrite> {
        let (collection, reversal) =
            self.branches().renew(folder, |lease| (lease.collection, lease.reversal.clone()))?;
        let dropped = || Error::not_found("the collection was dropped meanwhile");
        let handle = self.catalogue().names().numbered(collection).map(|live| self.handle_of(live));
        let reversal = reversal.ok_or_else(dropped)?;
        handle.ok_or_else(dropped)?.write_of(&reversal, &reversal.steps[first..], cancel)
    }
}

impl CollectionHandle {
    /// One write for the first steps. They take back the same write, and are all upserts or all deletes.
    fn write_of(
        mut self,
        reversal: &Reversal,
        steps: &[Step],
        cancel: &Cancel,
    ) -> Result<StepWrite> {
        let live = self.live()?;
        let schema = &live.info.spec.schema;
        let steps = &steps[..steps.len().min(limits::FETCH_ROWS_MAX)];
        let steps = steps.chunk_by(|a, b| a.undone == b.undone).next().unwrap_or_default();
        self.terms.undone = steps.first().and_then(|step| NonZeroU64::new(step.undone));

        let earlier_rows = Vec::from_iter(steps.iter().map_while(|step| reversal.earlier(step)));
        let step_count;
        let write = if earlier_rows.is_empty() {
            let new_rows = steps.iter().map_while(|step| {
                reversal.later(step).filter(|_| reversal.earlier(step).is_none())
            });
            // A delete has one tenant.
            let tenant = new_rows.clone().next().and_then(|(rows, row)| rows.name(row).key);
            let of_tenant = new_rows.take_while(|(rows, row)| rows.name(*row).key == tenant);
            let ids = fetch(schema, &Wanted::new(schema, &[])?, of_tenant).ids;
            if let Some(tenant) = tenant {
                self = self.with_key(tenant.to_key())?;
            }
            step_count = ids.len();
            Write::Delete(ids)
        } else {
            let tiers = self.engine.background().tiers();
            let fetcher = Fetcher::new(tiers, Reach::Store, cancel.clone());
            let rows = first_rows(schema, earlier_rows, &fetcher)?;
            step_count = rows.ids.len();
            Write::Upsert(rows)
        };
        assert!(step_count > 0 || steps.is_empty(), "a write without a step would repeat for ever");

        // For a write, a row that has expired does not exist.
        let later_rows =
            Vec::from_iter(steps[..step_count].iter().map(|step| reversal.later(step)));
        let are_living = passing(self.compile(&live, None, cancel)?.as_ref(), &later_rows)?;
        assert_eq!(are_living.len(), step_count, "each row of the write expects a version");
        let versions = later_rows.iter().zip(are_living).map(|(row, is_living)| {
            row.filter(|_| is_living).map_or(Version::NO_ROW, |(rows, row)| rows.versions.get(row))
        });
        let is_guarded = !Bug::UndoWithoutGuard.is_on(&*self.engine.options().disk);
        Ok(StepWrite { handle: self.expecting(is_guarded.then(|| versions.collect())), write })
    }
}

/// The log indexes of some writes, if the branch has reached them and still has their past.
fn undone_in(branch: &Branch, shard: ShardId, writes: Writes) -> Result<Undone> {
    let undone = match writes {
        Writes::Since(moment) => branch.index_at(moment)?.map(Undone::Behind),
        Writes::At(indexes) => {
            if let Some(last) = indexes.last().filter(|last| **last > branch.position().index) {
                return Err(Error::invalid(format!(
                    "there is no write {shard}:{last} yet; `vicinal history` lists the writes"
                )));
            }
            Some(Undone::At(indexes))
        }
    };
    undone
        .filter(|undone| branch.reaches(undone.start()))
        .ok_or_else(|| out_of_reach(branch.earliest_micros()))
}

/// Keeps the steps whose earlier or later row matches a filter.
fn keep_matching(
    steps: &mut Vec<Step>,
    reversal: &Reversal,
    filter: &CompiledFilter,
) -> Result<()> {
    let rows = steps.iter().flat_map(|step| [reversal.earlier(step), reversal.later(step)]);
    let matches = passing(Some(filter), &Vec::from_iter(rows))?;
    assert_eq!(matches.len(), 2 * steps.len(), "a step has two places for a row");
    let mut pairs = matches.chunks(2);
    steps.retain(|_| pairs.next().is_some_and(|pair| pair.contains(&true)));
    Ok(())
}
