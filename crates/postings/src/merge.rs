//! Merges postings without reading their rows again.

use crate::error::BuildError;
use crate::format::{END, Entries, Kind, LAST, List, Writer};
use crate::postings::Postings;
use crate::reader::Reader;
use crate::unpacked::Unpacked;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::collections::binary_heap::PeekMut;
use vicinal_types::{Bitmap, Cancel};

/// One input of a merge.
#[derive(Clone, Copy)]
pub struct Part<'a> {
    /// Its postings.
    pub postings: &'a Postings,
    /// For each of its rows, the row that it becomes, or [`GONE`](Self::GONE).
    pub new_rows: &'a [u32],
}

impl Part<'_> {
    /// Marks a row that is left out.
    pub const GONE: u32 = END;

    fn kept(&self) -> impl Iterator<Item = (u32, u32)> {
        (0..).zip(self.new_rows.iter().copied()).filter(|(_, new)| *new != Self::GONE)
    }

    fn copy(&self, list: List<'_>, into: &mut Unpacked) {
        let (mut reader, mut next) = (Reader::new(list), 0);
        while let row @ ..=LAST = reader.seek(next) {
            if let new @ ..=LAST = self.new_rows[row as usize] {
                into.push(new, reader.value());
                reader.positions(&mut into.positions);
            }
            next = row + 1;
        }
    }
}

impl Postings {
    /// Merges parts of one kind. Beside its result it holds the lengths and one unpacked list.
    ///
    /// # Errors
    /// See [`BuildError`].
    ///
    /// # Panics
    /// Unless the new rows of all parts are the numbers from 0 on, each once and in any order.
    pub fn merge(kind: &Kind, parts: &[Part<'_>], cancel: &Cancel) -> Result<Self, BuildError> {
        let mut writer = writer_for(kind, parts)?;
        let mut inputs: Vec<(Entries<'_>, List<'_>)> = parts
            .iter()
            .map(|part| (part.postings.dictionary().entries(), List::default()))
            .collect();
        // Each part begins at an empty key without rows.
        let mut next: BinaryHeap<_> =
            (0..parts.len()).map(|at| Reverse((Vec::new(), at))).collect();
        let (mut key, mut merged) = (Vec::new(), Unpacked::default());
        while let Some(Reverse((least, _))) = next.peek() {
            cancel.check()?;
            key.clone_from(least);
            merged.clear();
            while let Some(mut top) = next.peek_mut().filter(|top| top.0.0 == key) {
                let (part, (entries, list)) = (parts[top.0.1], &mut inputs[top.0.1]);
                part.copy(*list, &mut merged);
                if let Some(following) = entries.advance() {
                    *list = following;
                    entries.key().clone_into(&mut top.0.0);
                } else {
                    PeekMut::pop(top);
                }
            }
            merged.sort();
            writer.push(&key, &merged)?;
        }
        Ok(Self::written(writer))
    }
}

fn writer_for(kind: &Kind, parts: &[Part<'_>]) -> Result<Writer, BuildError> {
    let row_count = parts.iter().flat_map(Part::kept).count();
    let mut lengths = vec![0; if *kind == Kind::Sparse { 0 } else { row_count }];
    let mut taken = Bitmap::new(row_count);
    for part in parts {
        if part.postings.kind() != kind {
            return Err(BuildError::Unlike);
        }
        assert_eq!(part.new_rows.len(), part.postings.row_count() as usize, "one for each row");
        assert!(part.kept().all(|(_, new)| taken.insert(new)), "a new row is given once");
        if let Some(known) = part.postings.lengths() {
            part.kept().for_each(|(old, new)| lengths[new as usize] = known.of(old));
        }
    }
    Writer::new(kind.clone(), row_count, lengths)
}
