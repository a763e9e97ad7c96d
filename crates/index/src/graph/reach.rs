//! Finds the rows that no walk of a stored graph can reach.

use crate::duplicates::Duplicates;
use vicinal_types::{Bitmap, Stopped};

/// Vertices between two rests. They take well below a millisecond.
const STEP_VERTICES: usize = 512;

/// Called between steps. It may wait, or end the walk.
pub(crate) type Rest<'a> = &'a mut dyn FnMut() -> Result<(), Stopped>;

/// The vertices of a graph, and their rows.
pub(super) struct Vertices<'a> {
    pub(super) rows: u32,
    /// The vertex from which a build makes all others reachable.
    pub(super) root: u32,
    /// The row of every vertex, unless they have the same numbers.
    pub(super) row_of: Option<&'a [u32]>,
    pub(super) duplicates: &'a Duplicates,
}

impl Vertices<'_> {
    /// The rows that the root does not lead to. `links` appends the neighbours of a vertex.
    pub(super) fn unreachable(
        &self,
        links: impl Fn(u32, &mut Vec<u32>),
        rest: Rest<'_>,
    ) -> Result<Bitmap, Stopped> {
        let count = self.row_of.map_or(self.rows as usize, <[u32]>::len);
        let (mut seen, mut lost) = (Bitmap::new(count), Bitmap::full(self.rows as usize));
        let mut is_new = |vertex: &u32| (*vertex as usize) < count && seen.insert(*vertex);
        let (mut next, mut near) = (vec![self.root], Vec::new());
        next.retain(&mut is_new);
        while !next.is_empty() {
            // Records on a disk are then read in their order.
            next.sort_unstable();
            for step in std::mem::take(&mut next).chunks(STEP_VERTICES) {
                rest()?;
                for &vertex in step {
                    let row = self.row_of.map_or(vertex, |rows| rows[vertex as usize]);
                    self.duplicates.with_copies(row).for_each(|row| _ = lost.remove(row));
                    links(vertex, &mut near);
                    next.extend(near.drain(..).filter(&mut is_new));
                }
            }
        }
        Ok(lost)
    }
}
