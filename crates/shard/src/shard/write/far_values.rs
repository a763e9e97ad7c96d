//! The far values that an update copies. Mostly it carries them. Apply may not wait for others, since
//! one thread applies the commands of all shards. So the shard stops before the update, and a job
//! fetches them.

use super::state::{LiveRow, State};
use crate::command::Updated;
use parking_lot::Mutex;
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use vicinal_segment::{Brought, Rows, SegmentFile, Source, bring};
use vicinal_tier::{Caching, Fetcher};
use vicinal_types::limits::UPDATED_BYTES_MAX;
use vicinal_types::{ColumnId, Error, GroupId, Result, Version};

/// With more far bytes an update is refused on every replica. Its vectors, its defaults and its other
/// values have this limit each.
const FETCHED_BYTES_MAX: usize = 3 * UPDATED_BYTES_MAX;

/// The pause after a fetch that failed.
pub(super) const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Rows whose far values an update needs.
#[derive(Debug, Default)]
pub(super) struct Lacking {
    rows: Vec<(Arc<SegmentFile>, u32)>,
    /// The far columns that the update does not copy.
    unwanted: BTreeSet<ColumnId>,
}

/// Copies of far rows, by their versions. These stay the same when segments are merged.
#[derive(Debug, Default)]
pub(super) struct FarValues {
    brought: Brought,
    places: HashMap<Version, usize>,
    /// The copies that are made of carried values, and the place of each.
    joined: Vec<Rows>,
    joined_places: HashMap<Version, (usize, u32)>,
    /// Whether they were more than any update may copy. Only some are here then.
    pub(super) are_too_many: bool,
}

/// A shard's wait for far values.
#[derive(Debug, Default)]
pub(crate) struct Fetching {
    /// Whether the last call of apply has stopped before an update.
    pub(super) is_waiting: AtomicBool,
    /// Rank: a leaf.
    pub(super) fetch: Mutex<Fetch>,
}

/// The fetch for the update that a shard waits at.
#[derive(Debug, Default)]
pub(super) struct Fetch {
    pub(super) is_running: bool,
    /// The log index of the update, and its values.
    pub(super) fetched: Option<(u64, FarValues)>,
    /// When and why the last one failed.
    pub(super) failure: Option<(Instant, String)>,
}

impl Lacking {
    /// Adds the rows of an update that have far values for it to copy.
    pub(super) fn add(&mut self, state: &State, update: &Updated, places: &[LiveRow]) {
        let is_first = self.rows.is_empty();
        let is_copied = |id: ColumnId| update.vectors(id).is_none() && update.copies(id);
        let (mut unwanted, before) = (BTreeSet::new(), self.rows.len());
        for place in places {
            let &LiveRow::Sealed(at, row) = place else { continue };
            let file = &state.sealed[at].view.file;
            if file.rows.far_columns().any(is_copied) && !update.carried.has((&file.rows, row)) {
                unwanted.extend(file.rows.far_columns().filter(|id| !is_copied(*id)));
                self.rows.push((Arc::clone(file), row));
            }
        }
        if self.rows.len() > before {
            self.unwanted = if is_first { unwanted } else { &self.unwanted & &unwanted };
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// Whether the values of all its rows are there.
    pub(super) fn is_met_by(&self, values: &FarValues) -> bool {
        values.are_too_many || self.versions().all(|version| values.places.contains_key(&version))
    }

    /// Fetches the values.
    pub(super) fn fetch(&self, fetcher: &Fetcher) -> Result<FarValues> {
        let brought = self.bring(FETCHED_BYTES_MAX, fetcher)?;
        let (are_too_many, places) =
            (brought.len() < self.rows.len(), self.versions().zip(0..brought.len()));
        Ok(FarValues { places: places.collect(), brought, are_too_many, ..FarValues::default() })
    }

    /// Fetches as many of the values as the caches would keep.
    pub(super) fn prefetch(&self, fetcher: &Fetcher) -> Result<()> {
        self.bring(0, fetcher).map(drop)
    }

    fn bring(&self, bytes_max: usize, fetcher: &Fetcher) -> Result<Brought> {
        let sources: Vec<_> = self.rows.iter().map(|(file, row)| (&file.rows, *row)).collect();
        bring(&sources, &|id| !self.unwanted.contains(&id), bytes_max, (fetcher, Caching::Both))
    }

    fn versions(&self) -> impl Iterator<Item = Version> {
        self.rows.iter().map(|(file, row)| file.rows.versions.get(*row))
    }
}

impl FarValues {
    /// The row itself, or its copy if it has far values that are needed.
    pub(super) fn source<'a>(&'a self, (rows, row): Source<'a>) -> Source<'a> {
        let Some(version) = rows.far.as_ref().map(|_| rows.versions.get(row)) else {
            return (rows, row);
        };
        let joined = self.joined_places.get(&version).map(|(at, row)| (&self.joined[*at], *row));
        let brought = || self.brought.copy(*self.places.get(&version)?);
        joined.or_else(brought).unwrap_or((rows, row))
    }

    /// The same with more copies.
    pub(super) fn with_joined(self, joined: Vec<Rows>) -> Self {
        let places = joined.iter().enumerate().flat_map(|(at, rows)| {
            (0..rows.len()).map(move |row| (rows.versions.get(row), (at, row)))
        });
        Self { joined_places: places.collect(), joined, ..self }
    }
}

impl Fetching {
    /// Refuses writes while the log waits for a store that fails. They would only pile up.
    pub(crate) fn check(&self, shard: GroupId) -> Result<()> {
        if !self.is_waiting.load(Ordering::Acquire) {
            return Ok(());
        }
        self.fetch.lock().failure.as_ref().map_or(Ok(()), |(_, reason)| {
            let reason = format!("shard {shard} waits for the far values of an update: {reason}");
            Err(Error::unavailable(reason).retry_after(RETRY_PAUSE))
        })
    }
}
