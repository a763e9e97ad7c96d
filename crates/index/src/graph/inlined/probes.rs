//! Some rows with their true neighbours, to tell whether rounded vectors are exact enough.
//!
//! The range of the values cannot tell this. Locations in one town differ in their fourth digit,
//! and variants of one text differ by less than a byte can resolve.

use crate::codes::floats;
use crate::{Neighbor, TopK, Vectors, Work, scan_many};
use vicinal_types::{Cancel, Stopped};

/// Rows that are searched for. Comparing them with all rows is less than 1 % of a build.
const ROWS: u32 = 48;

/// Neighbours per row that must be distinguishable from the rest, and neighbours stored per row.
pub(super) const WANTED: usize = 10;
pub(super) const KNOWN: usize = 40;

/// Rows and their neighbours, nearest first.
pub(super) struct Probes(Vec<(u32, Vec<Neighbor>)>);

impl Probes {
    pub(super) fn new(vectors: &Vectors, cancel: &Cancel) -> Result<Self, Stopped> {
        let rows: Vec<u32> = floats::sample(vectors, ROWS).collect();
        let queries: Vec<u8> = rows.iter().flat_map(|&row| vectors.row(row)).copied().collect();
        let mut tops = vec![TopK::new(KNOWN); rows.len()];
        scan_many(vectors, &queries, None, 0, &mut tops, &mut Work::default(), cancel)?;
        Ok(Self(rows.into_iter().zip(tops.into_iter().map(TopK::into_sorted)).collect()))
    }

    /// The fraction of rows for which `holds` is true, given their neighbours.
    pub(super) fn part(&self, mut holds: impl FnMut(u32, &[Neighbor]) -> bool) -> f32 {
        self.0.iter().filter(|(row, near)| holds(*row, near)).count() as f32
            / self.0.len().max(1) as f32
    }

    /// The fraction of rows for which the errors of another key scatter more than the keys from the
    /// last wanted neighbour to the last known one, by the factor `blur`.
    pub(super) fn blurred_by(&self, blur: f32, mut key: impl FnMut(u32, u32) -> f32) -> f32 {
        self.part(|row, near| {
            let Some(others @ [first, .., last]) = near.get(WANTED..KNOWN) else { return false };
            let errors: Vec<f32> = others.iter().map(|to| key(row, to.row) - to.key).collect();
            let mean = errors.iter().sum::<f32>() / errors.len() as f32;
            let squares: f32 = errors.iter().map(|error| (error - mean).powi(2)).sum();
            // Among equal keys, any answer is right.
            first.key < last.key
                && (squares / errors.len() as f32).sqrt() > blur * (last.key - first.key)
        })
    }

    /// The part of the [`WANTED`] nearest that is among the `kept` nearest by another key.
    pub(super) fn found_by(&self, kept: usize, mut key: impl FnMut(u32, u32) -> f32) -> f32 {
        let (mut found, mut wanted) = (0, 0);
        for (row, near) in self.0.iter().filter(|(_, near)| near.len() > WANTED) {
            // Farthest first and sorted stably: rows that the key confuses count against it.
            let mut keys: Vec<_> =
                near.iter().rev().map(|to| (key(*row, to.row), to.key)).collect();
            keys.sort_by(|a, b| a.0.total_cmp(&b.0));
            let right = keys.iter().take(kept).filter(|(_, exact)| *exact <= near[WANTED - 1].key);
            found += right.count().min(WANTED);
            wanted += WANTED;
        }
        if wanted == 0 { 1.0 } else { found as f32 / wanted as f32 }
    }
}
