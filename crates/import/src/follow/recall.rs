//! Keeps the vectors of deleted rows for a while, since their texts often come back: after a `TRUNCATE`,
//! under another key, or with another tenant.

use super::target::{Embedded, Target};
use std::collections::{HashMap, VecDeque};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use vicinal_client::{Filter, Result, Rows, Vectors};
use vicinal_types::{Clock as _, SystemClock};
use xxhash_rust::xxh3::xxh3_128;

const BYTES_MAX: usize = 64 << 20;
const AGE_MAX: Duration = Duration::from_secs(15 * 60);

/// What a vector takes beside its numbers.
const ENTRY_BYTES: usize = 160;

#[derive(Default)]
pub(super) struct Recall(Mutex<Kept>);

#[derive(Default)]
struct Kept {
    vectors: HashMap<u128, Vec<f32>>,
    /// Oldest first.
    arrivals: VecDeque<Arrival>,
    bytes: usize,
}

struct Arrival {
    name: u128,
    time: Instant,
    bytes: usize,
}

impl Recall {
    /// Reads the vectors of rows that are about to go, as far as there is room.
    pub(super) async fn remember(
        &self,
        target: &Target,
        embedded: &Embedded,
        filter: Filter,
    ) -> Result<()> {
        let columns = [&embedded.sources, std::slice::from_ref(&embedded.column)].concat();
        let mut pages = target.scroll(&columns).filter(filter).page_rows(256);
        while self.has_room()
            && let Some(rows) = pages.next_page().await?
        {
            let mut kept = self.kept();
            for row in 0..rows.len() {
                let found =
                    name(target, embedded, &rows, row).zip(rows.vector(&embedded.column, row));
                let Some((name, vector)) = found else { continue };
                let bytes = ENTRY_BYTES + size_of_val(&*vector);
                if kept.vectors.insert(name, vector).is_none() {
                    kept.arrivals.push_back(Arrival { name, time: SystemClock.now(), bytes });
                    kept.bytes += bytes;
                }
            }
        }
        Ok(())
    }

    /// Gives rows the vectors that are known. The others get a null.
    pub(super) fn complete(&self, target: &Target, embedded: &Embedded, rows: Rows) -> Rows {
        let kept = self.kept();
        if kept.vectors.is_empty() {
            return rows;
        }
        let known = |row| kept.vectors.get(&name(target, embedded, &rows, row)?);
        let known = Vec::from_iter((0..rows.len()).map(known));
        let Some(first) = known.iter().flatten().next() else { return rows };
        let floats =
            Vec::from_iter(known.iter().flat_map(|vector| vector.unwrap_or(first)).copied());
        rows.vectors(
            &embedded.column,
            Vectors::from(floats).with_nulls(known.iter().map(Option::is_none).collect()),
        )
    }

    fn has_room(&self) -> bool {
        self.kept().bytes < BYTES_MAX
    }

    /// Without those that are too old.
    fn kept(&self) -> MutexGuard<'_, Kept> {
        let mut kept = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        while let Some(old) =
            kept.arrivals.pop_front_if(|first| SystemClock.now() - first.time > AGE_MAX)
        {
            kept.vectors.remove(&old.name);
            kept.bytes -= old.bytes;
        }
        kept
    }
}

/// A column that is declared anew may have another model under the same name.
fn name(target: &Target, embedded: &Embedded, rows: &Rows, row: usize) -> Option<u128> {
    let declared = target
        .described
        .embeddings
        .iter()
        .find(|of| of.column == embedded.column)?
        .embed
        .as_ref()?;
    let vectors = &target.described.spec.as_ref()?.vectors;
    let dim = vectors.iter().find(|of| of.name == embedded.column)?.dimension;
    let text = embedded.text(rows, row)?;
    let named = format!(
        "{} {} {} {dim} {}{text}",
        embedded.column,
        declared.model,
        declared.own_name,
        declared.row_prefix()
    );
    Some(xxh3_128(named.as_bytes()))
}
