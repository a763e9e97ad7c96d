//! The order of rows during a build, which keeps similar rows together.
//!
//! Per-row work, such as searching for a row or choosing its links, then touches data that is still
//! cached from the previous row.

use super::partition;
use super::sketch::Sketch;
use crate::Vectors;
use crate::duplicates::Duplicates;
use rayon::prelude::*;
use vicinal_types::{Bitmap, Cancel, Stopped};

/// The place of a copy, which is not a vertex.
pub(super) const NO_PLACE: u32 = u32::MAX;

/// The rows that become vertices, in the order of the leaves.
pub(super) struct Places {
    /// The row at each place.
    pub(super) rows: Vec<u32>,
    /// The code at each place.
    pub(super) sketch: Sketch,
    /// Places near each other; every place is in at least one leaf.
    pub(super) leaves: Vec<Vec<u32>>,
}

impl Places {
    /// Cuts all rows but copies into leaves, on the pool it is called in.
    pub(super) fn new(
        vectors: &Vectors,
        sketch: Sketch,
        duplicates: &Duplicates,
        seed: u64,
        cancel: &Cancel,
    ) -> Result<Self, Stopped> {
        let members = (0..vectors.len()).filter(|&row| !duplicates.is_duplicate(row)).collect();
        let mut leaves = partition::leaves(&sketch, members, seed, cancel)?;
        let mut seen = Bitmap::new(vectors.len() as usize);
        let mut rows = Vec::with_capacity(vectors.len() as usize);
        rows.extend(leaves.iter().flatten().filter(|&&row| seen.insert(row)));
        let places = places_of(&rows, vectors.len());
        leaves.par_iter_mut().flatten().for_each(|row| *row = places[*row as usize]);
        Ok(Self { sketch: sketch.reordered(&rows), rows, leaves })
    }

    /// The place of each of `count` rows.
    pub(super) fn places(&self, count: u32) -> Vec<u32> {
        places_of(&self.rows, count)
    }
}

/// The place of each of `count` rows, from the row at each place.
pub(super) fn places_of(rows: &[u32], count: u32) -> Vec<u32> {
    let mut places = vec![NO_PLACE; count as usize];
    for (place, &row) in (0..).zip(rows) {
        places[row as usize] = place;
    }
    places
}
