//! The values that a facet has in some rows, each as a small number.

use std::sync::Arc;

use parking_lot::Mutex;
use vicinal_types::{Result, ScalarValue};

/// The facets that a block of rows remembers.
const FACETS_KEPT: usize = 16;

/// The values of some rows.
#[derive(Debug, Default)]
pub struct Labels {
    /// The different ones. None is null.
    pub values: Vec<Option<ScalarValue>>,
    /// The places of the rows' values among them.
    pub numbers: Vec<u16>,
    /// Where the numbers of each row begin, and where the last end. Empty if each row has one.
    pub starts: Vec<u32>,
}

/// The labels of all rows of a block, for the facets that have been counted there most recently.
#[derive(Debug, Default)]
pub struct KeptLabels(
    /// The latest last. Rank: a leaf.
    Mutex<Vec<(String, Kept)>>,
);

#[derive(Debug)]
enum Kept {
    /// So many rows have been counted without labels.
    Spent(usize),
    /// The rows have too many values.
    Refused,
    Made(Arc<Labels>, usize),
}

impl Labels {
    /// Adds 1 to the count of each value of each of some rows.
    pub fn count(&self, rows: impl Iterator<Item = u32>, counts: &mut [u32]) {
        let mut add = |number: u16| counts[usize::from(number)] += 1;
        if self.starts.is_empty() {
            return rows.for_each(|row| add(self.numbers[row as usize]));
        }
        for row in rows {
            let [start, end] = [row, row + 1].map(|at| self.starts[at as usize] as usize);
            self.numbers[start..end].iter().copied().for_each(&mut add);
        }
    }

    /// The places of one row's values.
    pub fn of_row(&self, row: u32) -> &[u16] {
        if self.starts.is_empty() {
            return std::slice::from_ref(&self.numbers[row as usize]);
        }
        let [start, end] = [row, row + 1].map(|at| self.starts[at as usize] as usize);
        &self.numbers[start..end]
    }

    /// Their memory.
    pub fn bytes(&self) -> usize {
        let text =
            |value: &ScalarValue| if let ScalarValue::Text(text) = value { text.len() } else { 0 };
        let texts: usize = self.values.iter().flatten().map(text).sum();
        texts
            + size_of_val(&self.values[..])
            + size_of_val(&self.numbers[..])
            + size_of_val(&self.starts[..])
    }
}

impl KeptLabels {
    /// The labels of all `row_count` rows, for a count of `asked` rows. They are made once counting without them
    /// has cost as much as making them does. `make` gives none if the rows have too many values.
    ///
    /// # Errors
    /// Those of `make`.
    pub fn get(
        &self,
        facet: &str,
        [asked, row_count]: [usize; 2],
        make: impl FnOnce() -> Result<Option<Labels>>,
    ) -> Result<Option<Arc<Labels>>> {
        let mut is_due = false;
        let known = self.change(facet, |kept| match kept {
            Kept::Spent(spent) => {
                // Others go on without labels meanwhile.
                is_due = *spent + asked >= row_count;
                *spent = if is_due { 0 } else { *spent + asked };
                None
            }
            Kept::Refused => None,
            Kept::Made(labels, _) => Some(Arc::clone(labels)),
        });
        if !is_due {
            return Ok(known);
        }
        let made = make()?.map(Arc::new);
        let kept = made
            .clone()
            .map_or(Kept::Refused, |labels| Kept::Made(Arc::clone(&labels), labels.bytes()));
        self.change(facet, |there| *there = kept);
        Ok(made)
    }

    pub(crate) fn bytes(&self) -> usize {
        self.0
            .lock()
            .iter()
            .map(|(_, kept)| if let Kept::Made(_, bytes) = kept { *bytes } else { 0 })
            .sum()
    }

    fn change<T>(&self, facet: &str, change: impl FnOnce(&mut Kept) -> T) -> T {
        let mut all = self.0.lock();
        let known = all.iter().position(|(own, _)| own == facet);
        let mut entry =
            known.map_or_else(|| (facet.to_owned(), Kept::Spent(0)), |at| all.remove(at));
        let outcome = change(&mut entry.1);
        if all.len() == FACETS_KEPT {
            all.remove(0);
        }
        all.push(entry);
        outcome
    }
}
