//! Ids that come twice, found without holding all ids in memory.

use crate::error::{FileError, Place, Result};
use crate::layout::IdSource;
use crate::source::Source;
use std::collections::{HashMap, HashSet};
use vicinal_types::RowId;
use xxhash_rust::xxh3::xxh3_64;

/// Hashes that are held at once, 64 MiB of them. Files with more ids are read several times.
const HASHES_MAX: u64 = 8 << 20;

/// The hashes that several rows have for their ids.
#[derive(Debug, Default)]
pub struct Repeats {
    hashes: HashSet<u64>,
}

impl Repeats {
    /// Reads the ids, unless the survey saw them ascend. Of a pipe it reads the first rows.
    ///
    /// # Errors
    /// A damaged file.
    pub fn find(source: &mut Source, ids: &IdSource) -> Result<Self> {
        let rows = source.rows().filter(|_| !source.has_pipe()).unwrap_or(0);
        Self::find_in_parts(source, ids, rows.div_ceil(HASHES_MAX).max(1))
    }

    fn find_in_parts(source: &mut Source, ids: &IdSource, parts: u64) -> Result<Self> {
        let mut repeats = Self::default();
        let Some(column) = ids.column().filter(|at| source.columns.all[*at].profile.may_repeat)
        else {
            return Ok(repeats);
        };
        for part in 0..parts {
            let mut hashes = Vec::new();
            source.begin_pass(&[column]);
            while let Some(id) = next_id(source, ids)? {
                hashes.extend(Some(hash(&id)).filter(|hash| hash % parts == part));
            }
            hashes.sort_unstable();
            repeats
                .hashes
                .extend(hashes.windows(2).filter(|pair| pair[0] == pair[1]).map(|pair| pair[0]));
        }
        Ok(repeats)
    }

    /// The refusal that names an id with two of its rows; none if no id comes twice.
    ///
    /// # Errors
    /// A damaged file.
    pub fn refusal(&self, source: &mut Source, ids: &IdSource) -> Result<Option<FileError>> {
        let (IdSource::Column { at, name, .. }, false) = (ids, self.hashes.is_empty()) else {
            return Ok(None);
        };
        // Some ids are kept. One would do, unless two different ids have the same hash.
        let mut seen = HashMap::<RowId, Place>::new();
        source.begin_pass(&[*at]);
        while let Some(id) = next_id(source, ids)? {
            let second = || source.place(source.scalar_side());
            if let Some(first) = seen.get(&id) {
                let second = second();
                let rows = if first.file == second.file && first.row != second.row {
                    format!("the rows {} and {}", first.row, second.row)
                } else {
                    format!("row {} and in {second}", first.row)
                };
                let reason = format!(
                    "column `{name}` has the id {id} in {rows}, and a collection has one row of an id; remove one of them, keep the first with --skip-bad, or take the ids from another column (--id)"
                );
                return Ok(Some(FileError(reason).of(&first.file)));
            }
            if seen.len() < 100 && self.may_repeat(&id) {
                seen.insert(id, second());
            }
        }
        Ok(None)
    }

    pub(crate) fn may_repeat(&self, id: &RowId) -> bool {
        !self.hashes.is_empty() && self.hashes.contains(&hash(id))
    }
}

/// Passes over rows without a readable id. The reader reports those.
fn next_id(source: &mut Source, ids: &IdSource) -> Result<Option<RowId>> {
    while source.advance()? {
        if source.malformed().is_none()
            && let Ok(id) = ids.read(source)
        {
            return Ok(Some(id));
        }
    }
    Ok(None)
}

fn hash(id: &RowId) -> u64 {
    match id {
        RowId::Int(id) => xxh3_64(&id.to_le_bytes()),
        RowId::Str(id) => xxh3_64(id.as_bytes()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Choices, Purpose, ReadOptions};
    use std::io::Write as _;

    #[test]
    fn an_id_that_comes_twice_is_found_however_many_passes_it_takes() {
        let check = |ids: &str, expected: Option<&str>| {
            let mut file = tempfile::NamedTempFile::new().unwrap();
            write!(file, "id\n{}", ids.replace(' ', "\n")).unwrap();
            let mut source = Source::open(&[file.path().into()], ReadOptions::default()).unwrap();
            source.survey().unwrap();
            let ids =
                IdSource::stated(&source, &Choices::default(), Purpose::Create).unwrap().unwrap();
            for parts in [1, 2, 5] {
                let repeats = Repeats::find_in_parts(&mut source, &ids, parts).unwrap();
                let found = repeats.refusal(&mut source, &ids).unwrap().map(|error| error.0);
                assert_eq!(found.is_some(), expected.is_some(), "{found:?}");
                assert!(found.unwrap_or_default().contains(expected.unwrap_or_default()));
            }
        };
        check("1 2 3 4 5", None);
        check("1 2 3 5 -4", None);
        check("1 2 3 3 4", Some("id 3 in the rows 2 and 3"));
        check("7 2 3 1 0 7.0", Some("id 7 in the rows 0 and 5"));
        check("b a c a", Some("id \"a\" in the rows 1 and 3"));
    }
}
