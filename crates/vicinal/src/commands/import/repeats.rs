//! Ids that come twice in a file, found in memory that does not grow with it.

use std::collections::{HashMap, HashSet};
use vicinal_client::{Ids, RowId};
use vicinal_files::{Source, SourceError};
use xxhash_rust::xxh3::xxh3_64;

/// Hashes that are held at once, 64 MiB of them: a file with more ids is read several times.
const HASHES_MAX: u64 = 8 << 20;

/// Repeated hashes whose ids are looked at: the first will do, unless two ids have one hash.
const LOOKED_AT_MAX: usize = 100;

/// An id, and the first two rows that have it.
#[derive(Debug, PartialEq)]
pub(super) struct Repeat {
    pub(super) id: RowId,
    pub(super) rows: [u64; 2],
}

/// Looks for a value that two of the file's first rows have in a column.
///
/// # Errors
/// That of the first row without a value, among others.
pub(super) fn find(
    source: &Source,
    column: &str,
    rows_max: u64,
) -> Result<Option<Repeat>, SourceError> {
    let rows = source.layout().rows.min(rows_max);
    let ids = || {
        let mut left = usize::try_from(rows).unwrap_or(usize::MAX);
        let chunks = source.ids_of(column)?;
        Ok(chunks.map_while(move |chunk| {
            let chunk = chunk.map(|ids| first(ids, left));
            left -= chunk.as_ref().map_or(0, Ids::len);
            (!chunk.as_ref().is_ok_and(Ids::is_empty)).then_some(chunk)
        }))
    };
    find_in(ids, rows, HASHES_MAX)
}

/// The same of ids that can be read again and again.
fn find_in<I: Iterator<Item = Result<Ids, SourceError>>>(
    ids: impl Fn() -> Result<I, SourceError>,
    rows: u64,
    hashes_max: u64,
) -> Result<Option<Repeat>, SourceError> {
    if is_ascending(ids()?)? {
        return Ok(None);
    }
    let parts = rows.div_ceil(hashes_max).max(1);
    for part in 0..parts {
        let mut hashes = Vec::new();
        for chunk in ids()? {
            hashes.extend(hashes_of(&chunk?).filter(|hash| hash % parts == part));
        }
        hashes.sort_unstable();
        let repeated = hashes.windows(2).filter(|pair| pair[0] == pair[1]).map(|pair| pair[0]);
        let repeated: HashSet<_> = repeated.take(LOOKED_AT_MAX).collect();
        drop(hashes);
        if !repeated.is_empty()
            && let Some(repeat) = locate(ids()?, &repeated)?
        {
            return Ok(Some(repeat));
        }
    }
    Ok(None)
}

/// Whether every id is greater than the one before it, as in many files: then none comes
/// twice, and nothing has to be remembered.
fn is_ascending(
    chunks: impl Iterator<Item = Result<Ids, SourceError>>,
) -> Result<bool, SourceError> {
    let mut last = None;
    for chunk in chunks {
        let chunk = chunk?;
        let is_ascending = match &chunk {
            Ids::Int(ids) => ids.is_sorted_by(|a, b| a < b),
            Ids::Str(ids) => ids.is_sorted_by(|a, b| a < b),
        };
        if chunk.is_empty() {
            continue;
        }
        if !is_ascending || last.is_some_and(|last| last >= chunk.get(0)) {
            return Ok(false);
        }
        last = Some(chunk.get(chunk.len() - 1));
    }
    Ok(true)
}

/// The first id with one of these hashes that comes a second time.
fn locate(
    chunks: impl Iterator<Item = Result<Ids, SourceError>>,
    hashes: &HashSet<u64>,
) -> Result<Option<Repeat>, SourceError> {
    let (mut seen, mut row) = (HashMap::new(), 0);
    for chunk in chunks {
        let chunk = chunk?;
        for (at, hash) in hashes_of(&chunk).enumerate() {
            if hashes.contains(&hash)
                && let Some(before) = seen.insert(chunk.get(at), row)
            {
                return Ok(Some(Repeat { id: chunk.get(at), rows: [before, row] }));
            }
            row += 1;
        }
    }
    Ok(None)
}

fn hashes_of(ids: &Ids) -> Box<dyn Iterator<Item = u64> + '_> {
    match ids {
        Ids::Int(ids) => Box::new(ids.iter().map(|id| xxh3_64(&id.to_le_bytes()))),
        Ids::Str(ids) => Box::new(ids.iter().map(|id| xxh3_64(id.as_bytes()))),
    }
}

fn first(mut ids: Ids, count: usize) -> Ids {
    match &mut ids {
        Ids::Int(ids) => ids.truncate(count),
        Ids::Str(ids) => ids.truncate(count),
    }
    ids
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whatever part of the ids is held at once.
    #[track_caller]
    fn check(chunks: &[Ids], expected: Option<(RowId, [u64; 2])>) {
        let rows = chunks.iter().map(|ids| ids.len() as u64).sum();
        for hashes_max in [1, 2, 3, 100] {
            let ids = || Ok(chunks.iter().cloned().map(Ok));
            let found = find_in(ids, rows, hashes_max).expect("nothing fails");
            let expected = expected.clone().map(|(id, rows)| Repeat { id, rows });
            assert_eq!(found, expected, "{hashes_max} at once");
        }
    }

    #[test]
    fn an_id_that_comes_twice_is_found_with_its_rows() {
        check(&[[1, 2, 3].into(), [4, 5].into()], None);
        check(&[[1, 2, 3].into(), [5, -4].into()], None);
        check(&[[1, 2, 3].into(), [3, 4].into()], Some((RowId::Int(3), [2, 3])));
        check(&[[7, 2, 3].into(), [1, 0].into(), [7].into()], Some((RowId::Int(7), [0, 5])));
        check(&[["b", "a"].into(), ["c", "a"].into()], Some((RowId::Str("a".into()), [1, 3])));
        check(&[["b", "a"].into(), ["c", ""].into()], None);
    }
}
