//! Converts a range of the sort order to a set of rows, in nearly constant time.
//!
//! Plainly: flip the row's bit for every position in the range. Trick: at sixteen checkpoints in
//! the order, store a bitmap of all earlier rows. The rows between two checkpoints are the
//! difference of their bitmaps. Each end of a range then needs a correction of at most a
//! thirty-second of the rows.

use crate::error::OpenError;
use crate::postings::{Merge, Postings};
use crate::words;
use arrow_buffer::ScalarBuffer;
use std::ops::Range;
use vicinal_types::Bitmap;

/// The number of checkpoints. Their bitmaps take 2 bytes per row in total.
const STEPS: usize = 16;
/// Minimum rows for storing checkpoints. Fewer rows are quickly flipped one by one.
const ROWS_MIN: usize = 1 << 14;

/// The rows of a [`Stretch`] in a column that is in order.
const STRETCH_ROWS: usize = 4_096;

/// Positions whose rows can be tested against a set all at once.
pub(crate) struct Stretch {
    pub(crate) places: Range<usize>,
    /// Whether it is known that the set has none of their rows.
    pub(crate) is_ruled_out: bool,
}

/// Bitmaps of the rows before some checkpoints in an order.
#[derive(Clone, Debug)]
pub(crate) struct Cumulative {
    /// The checkpoints, ascending. The last is the end of the order.
    pub(crate) places: ScalarBuffer<u32>,
    /// One bitmap of rows per checkpoint.
    pub(crate) words: ScalarBuffer<u64>,
}

/// The positions of an order. Each row belongs to only one position.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Places<'a> {
    /// Each position holds one row.
    Rows(&'a [u32]),
    /// Position i holds row i, for this many rows.
    InOrder(usize),
    /// Each position holds the rows of one key.
    Keys(&'a Postings),
}

impl Places<'_> {
    fn len(self) -> usize {
        match self {
            Self::Rows(rows) => rows.len(),
            Self::InOrder(rows) => rows,
            Self::Keys(postings) => postings.key_count(),
        }
    }

    /// Rows of a range of places.
    pub(crate) fn weight(self, range: Range<usize>) -> usize {
        match self {
            Self::Rows(_) | Self::InOrder(_) => range.len(),
            Self::Keys(postings) => postings.count(range),
        }
    }

    /// Calls `visit` with each row of a position.
    #[inline]
    pub(crate) fn visit(self, place: usize, mut visit: impl FnMut(u32)) {
        match self {
            Self::Rows(rows) => visit(rows[place]),
            Self::InOrder(_) => visit(u32::try_from(place).expect("rows have 32 bits")),
            Self::Keys(postings) => postings.visit(place, visit),
        }
    }

    /// Flips the bits of the rows in a range of positions.
    fn flip(self, range: Range<usize>, words: &mut [u64]) {
        match self {
            Self::Rows(rows) => rows[range].iter().for_each(|row| words::flip(words, *row)),
            Self::InOrder(_) => words::flip_range(words, range),
            Self::Keys(postings) => postings.merge(range, Merge::Flip, words),
        }
    }
}

impl Cumulative {
    pub(crate) fn none() -> Self {
        Self { places: Vec::new().into(), words: Vec::new().into() }
    }

    /// Builds the checkpoints for an order of `rows` rows.
    pub(crate) fn build(order: Places<'_>, rows: usize) -> Self {
        let len = order.len();
        let total = order.weight(0..len);
        if total < ROWS_MIN || matches!(order, Places::InOrder(_)) {
            return Self::none();
        }
        let step = total.div_ceil(STEPS);
        let mut now = vec![0; words::word_count(rows)];
        let (mut places, mut kept) = (Vec::new(), Vec::new());
        let (mut before, mut weight) = (0, 0);
        for place in 1..=len {
            weight += order.weight(place - 1..place);
            if weight >= step || place == len {
                order.flip(before..place, &mut now);
                places.push(u32::try_from(place).expect("places have 32-bit numbers"));
                kept.extend_from_slice(&now);
                (before, weight) = (place, 0);
            }
        }
        Self { places: places.into(), words: kept.into() }
    }

    /// Flips the bits of the rows in a range of positions. Returns how many were flipped one by
    /// one.
    pub(crate) fn flip(&self, order: Places<'_>, range: Range<usize>, words: &mut [u64]) -> usize {
        let weight = order.weight(range.clone());
        let (start, end) = (self.nearest(order, range.start), self.nearest(order, range.end));
        let edges = order.weight(start.edge.clone()) + order.weight(end.edge.clone());
        // Reading two bitmaps costs about as much as flipping one row per word of a bitmap.
        if start.step == end.step || edges + words.len() > weight {
            order.flip(range, words);
            return weight;
        }
        for Nearest { step, edge } in [start, end] {
            if let Some(step) = step {
                let kept = &self.words[step * words.len()..];
                words.iter_mut().zip(kept).for_each(|(word, kept)| *word ^= kept);
            }
            order.flip(edge, words);
        }
        edges
    }

    /// The stretch around a position, tested against a set that is at least as long as the column.
    pub(crate) fn stretch(&self, order: Places<'_>, place: usize, set: Option<&Bitmap>) -> Stretch {
        let whole = Stretch { places: 0..order.len(), is_ruled_out: false };
        let Some(set) = set.map(Bitmap::words) else { return whole };
        if let Places::InOrder(rows) = order {
            let start = place - place % STRETCH_ROWS;
            let places = start..rows.min(start + STRETCH_ROWS);
            let words = &set[start / 64..words::word_count(places.end)];
            return Stretch { places, is_ruled_out: words.iter().all(|word| *word == 0) };
        }
        let step = self.places.partition_point(|kept| *kept as usize <= place);
        let Some(&end) = self.places.get(step) else { return whole };
        let len = self.words.len() / self.places.len();
        let kept = |step: usize| &self.words[step * len..][..len];
        let Some(before) = step.checked_sub(1) else {
            let is_ruled_out = kept(0).iter().zip(set).all(|(own, set)| own & set == 0);
            return Stretch { places: 0..end as usize, is_ruled_out };
        };
        let own = kept(step).iter().zip(kept(before)).map(|(through, before)| through ^ before);
        let is_ruled_out = own.zip(set).all(|(own, set)| own & set == 0);
        Stretch { places: self.places[before] as usize..end as usize, is_ruled_out }
    }

    /// The checkpoint nearest to a position, measured in rows.
    fn nearest(&self, order: Places<'_>, place: usize) -> Nearest {
        let after = self.places.partition_point(|kept| *kept as usize <= place);
        let before = after.checked_sub(1);
        let low = before.map_or(0, |step| self.places[step] as usize)..place;
        let Some(next) = self.places.get(after) else {
            return Nearest { step: before, edge: low };
        };
        let high = place..*next as usize;
        if order.weight(low.clone()) <= order.weight(high.clone()) {
            Nearest { step: before, edge: low }
        } else {
            Nearest { step: Some(after), edge: high }
        }
    }

    /// Checks that the order holds each row of `valid` exactly once, and that the checkpoints match
    /// it.
    ///
    /// # Errors
    /// [`OpenError::Wrong`] naming the invalid part.
    pub(crate) fn check(&self, order: Places<'_>, valid: &[u64]) -> Result<(), OpenError> {
        let wrong = Err(OpenError::Wrong("list of cumulative bits"));
        let len = order.len();
        let is_rising = self.places.is_sorted_by(|a, b| a < b);
        let ends = self.places.last().is_none_or(|last| *last as usize == len);
        if !is_rising || !ends || self.words.len() != self.places.len() * valid.len() {
            return wrong;
        }
        let mut now = vec![0; valid.len()];
        let mut before = 0;
        for (place, kept) in self.places.iter().zip(self.words.chunks(valid.len().max(1))) {
            order.flip(before..*place as usize, &mut now);
            if now != kept {
                return wrong;
            }
            before = *place as usize;
        }
        order.flip(before..len, &mut now);
        // A duplicate row is flipped back, so fewer bits are set than were flipped.
        if now != valid || order.weight(0..len) != Bitmap::count_in(valid) {
            return Err(OpenError::Wrong("set of rows"));
        }
        Ok(())
    }
}

/// A checkpoint, or `None` for the start of the order, and the range between it and a position.
struct Nearest {
    step: Option<usize>,
    edge: Range<usize>,
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The number of rows flipped one by one determines the time that a range takes.
    #[test]
    fn no_range_turns_more_than_a_few_rows() {
        let rows = 100_000_u32;
        let shuffled: Vec<u32> = (0..rows).map(|at| at * 7_919 % rows).collect();
        let order = Places::Rows(&shuffled);
        let cumulative = Cumulative::build(order, shuffled.len());
        assert_eq!(cumulative.places.len(), STEPS);
        let mut worst = 0;
        for start in (0..shuffled.len()).step_by(1_234) {
            for end in (start..=shuffled.len()).step_by(4_321) {
                let mut found = vec![0; words::word_count(shuffled.len())];
                worst = worst.max(cumulative.flip(order, start..end, &mut found));
                let mut expected = shuffled[start..end].to_vec();
                expected.sort_unstable();
                assert!(words::rows(&found).eq(expected), "{start}..{end}");
            }
        }
        assert_eq!(worst, 6_133, "of {rows}");
    }
}
