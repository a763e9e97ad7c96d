//! Lists the tenants of a collection, a page at a time.

use super::Reading;
use crate::handle::CollectionHandle;
use crate::request::Done;
use std::collections::BTreeMap;
use vicinal_segment::columns::IdRef;
use vicinal_segment::{MemoryView, Passing, SealedView, SegmentView};
use vicinal_shard::validate;
use vicinal_types::{Cancel, Error, Result, ShardId, TenantKey, limits};

/// Rough time to count a run of a file, and a row in memory.
const RUN_NANOS: u64 = 200;
const ROW_NANOS: u64 = 30;

/// Runs between two checks of the deadline.
const RUNS_PER_LOOK: usize = 4_096;

/// Asks for a page of tenants.
#[derive(Clone, Debug, Default)]
pub struct ListTenants {
    /// The page begins behind this key. `None` begins with the smallest.
    pub after: Option<TenantKey>,
    /// The most tenants of the page.
    pub limit: usize,
    /// Whether the counts may leave out the rows of damaged segments.
    pub partial_ok: bool,
}

/// The rows with one value of the shard key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tenant {
    /// That value.
    pub key: TenantKey,
    /// The rows that the caller can read. There is at least one.
    pub rows: u64,
    /// Their bytes, estimated from the mean row of each segment.
    pub bytes: u64,
    /// The shard that holds them.
    pub shard: ShardId,
}

/// Some tenants, by ascending key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TenantPage {
    /// The tenants.
    pub tenants: Vec<Tenant>,
    /// Whether more follow.
    pub has_more: bool,
}

/// The first tenants behind a key, each with its rows, its bytes and its shard.
struct First<'a> {
    found: BTreeMap<IdRef<'a>, (u64, u64, ShardId)>,
    after: Option<IdRef<'a>>,
    count_max: usize,
}

impl CollectionHandle {
    /// Lists tenants with their sizes. A cheap request finishes before this returns.
    pub fn tenants(&self, asked: ListTenants, cancel: Cancel, done: Done<TenantPage>) {
        let reading = match self
            .check_list(&asked)
            .and_then(|()| self.reading(None, asked.partial_ok, &cancel))
        {
            Ok(reading) => reading,
            Err(error) => return done(Err(error)),
        };
        let nanos = |segment: &SegmentView| match segment {
            SegmentView::Sealed(sealed) if sealed.file.is_shared() => {
                RUN_NANOS * asked.limit as u64
            }
            SegmentView::Sealed(_) => RUN_NANOS,
            SegmentView::Memory(memory) => ROW_NANOS * u64::from(memory.row_count),
        };
        let nanos = reading.view.segments.iter().map(nanos).sum();
        self.engine.read(reading, nanos, cancel, done, move |reading, cancel| {
            page(reading, &asked, cancel)
        });
    }

    fn check_list(&self, ListTenants { after, limit, .. }: &ListTenants) -> Result<()> {
        let (column, max) = (self.shard_key()?, limits::FETCH_ROWS_MAX);
        if !(1..=max).contains(limit) {
            return Err(Error::invalid(format!("limit {limit} is not between 1 and {max}")));
        }
        after.iter().try_for_each(|after| validate::key(column, after))
    }
}

fn page(reading: &Reading, asked: &ListTenants, cancel: &Cancel) -> Result<TenantPage> {
    // One more than asked for tells whether there is another page.
    let (after, count_max) = (asked.after.as_ref().map(Into::into), asked.limit + 1);
    let mut first = First { found: BTreeMap::new(), after, count_max };
    for segment in reading.view.segments.iter().filter(|segment| segment.live_count() > 0) {
        let passing = reading.passing(segment, cancel)?;
        match segment {
            SegmentView::Sealed(sealed) => first.add_sealed(sealed, &passing, cancel)?,
            SegmentView::Memory(memory) => first.add_memory(memory, &passing, cancel)?,
        }
    }
    let has_more = first.found.len() > asked.limit;
    let tenants = first.found.into_iter().take(asked.limit);
    let tenants =
        tenants.map(|(key, (rows, bytes, shard))| Tenant { key: key.to_key(), rows, bytes, shard });
    Ok(TenantPage { tenants: tenants.collect(), has_more })
}

impl<'a> First<'a> {
    fn add_sealed(
        &mut self,
        sealed: &'a SealedView,
        passing: &Passing,
        cancel: &Cancel,
    ) -> Result<()> {
        let file = &sealed.file;
        let bytes = file.file_bytes + file.rows.far.as_ref().map_or(0, |far| far.value_bytes());
        let row_bytes = bytes / u64::from(file.rows.len());
        for (count, (key, run)) in file.runs_behind(self.after).enumerate() {
            if count % RUNS_PER_LOOK == 0 {
                cancel.check()?;
            }
            if self.is_beyond(key) {
                break;
            }
            let own = passing.rows.as_ref().map(|rows| rows.cut(run.start, run.end - run.start));
            let rows = own.map_or(run.len(), |own| own.count()) as u64;
            if rows > 0 {
                self.add(key, (rows, rows * row_bytes, file.shard));
            }
        }
        Ok(())
    }

    fn add_memory(
        &mut self,
        memory: &'a MemoryView,
        passing: &Passing,
        cancel: &Cancel,
    ) -> Result<()> {
        let row_bytes = memory.row_bytes() as u64 / u64::from(memory.row_count);
        for placed in &memory.chunks {
            cancel.check()?;
            let passes = |row: &u32| {
                passing.rows.as_ref().is_none_or(|of| of.contains(placed.first_row + row))
            };
            let rows = (0..placed.chunk.len()).filter(passes);
            for key in rows.filter_map(|row| placed.chunk.rows.name(row).key) {
                if self.after < Some(key) && !self.is_beyond(key) {
                    self.add(key, (1, row_bytes, memory.shard));
                }
            }
        }
        Ok(())
    }

    /// Whether a key comes too late to be kept.
    fn is_beyond(&self, key: IdRef<'_>) -> bool {
        self.found.len() == self.count_max
            && self.found.last_key_value().is_some_and(|(last, _)| key > *last)
    }

    fn add(&mut self, key: IdRef<'a>, (rows, bytes, shard): (u64, u64, ShardId)) {
        let sums = self.found.entry(key).or_insert((0, 0, shard));
        (sums.0, sums.1) = (sums.0 + rows, sums.1 + bytes);
        if self.found.len() > self.count_max {
            self.found.pop_last();
        }
    }
}
