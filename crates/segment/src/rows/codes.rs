//! Codes that speed up scans of vectors until they have an index.
//!
//! One bit per dimension rules out most rows, and only the rest are compared. A scan then reads a
//! tenth as much.

use super::VectorPart;
use crate::late_swap::LateSwap;
use std::ops::Range;
use std::sync::Arc;
use vicinal_index::{FlatCoded, IndexError};
use vicinal_types::{Bitmap, Cancel, FlatCodes};

/// Codes of one part's vectors, once there are any.
#[derive(Clone, Debug, Default)]
pub struct Codes(Arc<LateSwap<Vec<CodedRows>>>);

/// The codes of consecutive rows of a part. A part that was put together has those of its pieces, until
/// it is coded as a whole.
#[derive(Clone, Debug)]
pub(crate) struct CodedRows {
    pub(crate) rows: Range<u32>,
    pub(crate) codes: Arc<FlatCoded>,
}

/// Consecutive rows of a segment that lie in one part of it.
#[derive(Clone, Debug)]
pub struct Stretch<'a> {
    /// The vectors that hold the rows.
    pub part: &'a VectorPart,
    /// The segment row at which the part starts.
    pub first_row: u32,
    /// The rows, numbered within the part.
    pub rows: Range<u32>,
}

impl Codes {
    /// The codes of parts that are put together.
    pub(super) fn concat(parts: &[&VectorPart]) -> Self {
        let (mut all, mut first) = (Vec::new(), 0);
        for part in parts {
            let moved = |CodedRows { rows, codes }: &CodedRows| CodedRows {
                rows: first + rows.start..first + rows.end,
                codes: Arc::clone(codes),
            };
            part.codes.read(|pieces| all.extend(pieces.map(moved)));
            first += part.vectors.len();
        }
        let codes = Self::default();
        codes.0.store((!all.is_empty()).then(|| Arc::new(all)));
        codes
    }

    /// Looks at the pieces, in the order of their rows.
    pub(crate) fn read<R>(&self, look: impl FnOnce(std::slice::Iter<'_, CodedRows>) -> R) -> R {
        self.0.read(look)
    }

    /// The size of the codes in bytes.
    pub fn bytes(&self) -> usize {
        self.read(|pieces| pieces.map(|piece| piece.codes.bytes()).sum())
    }

    /// Drops the codes.
    pub fn clear(&self) {
        self.0.store(None);
    }
}

impl VectorPart {
    /// Whether it has codes that make a scan quicker.
    pub fn has_useful_codes(&self) -> bool {
        self.codes.read(|mut pieces| pieces.any(|piece| piece.codes.pays(&self.vectors)))
    }

    /// Whether it is coded as a whole.
    pub fn is_coded(&self) -> bool {
        self.codes.read(|mut pieces| pieces.any(|piece| piece.rows == (0..self.vectors.len())))
    }

    /// Codes the vectors.
    ///
    /// # Errors
    /// [`IndexError`] for binary vectors, or when `cancel` says to stop.
    pub fn code(&self, cancel: &Cancel) -> Result<(), IndexError> {
        let codes = FlatCoded::alone(FlatCodes::Rabitq, &self.vectors, cancel)?;
        let whole = CodedRows { rows: 0..self.vectors.len(), codes: Arc::new(codes) };
        self.codes.0.store(Some(Arc::new(vec![whole])));
        Ok(())
    }
}

impl Stretch<'_> {
    /// Its rows within a piece of the part.
    pub(crate) fn within(&self, piece: &Range<u32>) -> Range<u32> {
        self.rows.start.clamp(piece.start, piece.end)..self.rows.end.clamp(piece.start, piece.end)
    }

    /// The rows of a piece that are in this stretch and allowed by the segment's mask, counted from the
    /// piece's first. `None` if that is all rows.
    pub(crate) fn allowed(&self, piece: &Range<u32>, allowed: Option<&Bitmap>) -> Option<Bitmap> {
        let (own, first_row) = (self.within(piece), self.first_row + piece.start);
        let (rows, len) = (own.start - piece.start..own.end - piece.start, piece.end - piece.start);
        if allowed.is_none() && rows == (0..len) {
            return None;
        }
        let (skipped, shift) = (first_row as usize / 64, first_row % 64);
        let word_of_segment = |at: usize| match allowed {
            Some(allowed) => allowed.words().get(skipped + at).copied().unwrap_or(0),
            None => u64::MAX,
        };
        let word = |at: usize| {
            let low = word_of_segment(at) >> shift;
            let high = word_of_segment(at + 1).checked_shl(64 - shift).unwrap_or(0);
            let first = u32::try_from(64 * at).unwrap_or(u32::MAX);
            (low | high) & below(rows.end, first) & !below(rows.start, first)
        };
        let words = (0..(len as usize).div_ceil(64)).map(word).collect();
        Some(Bitmap::from_words(words, len as usize))
    }
}

/// The bits below row `end` in a word that begins with row `first`.
fn below(end: u32, first: u32) -> u64 {
    match end.saturating_sub(first) {
        count @ 0..64 => (1 << count) - 1,
        _ => u64::MAX,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_index::Vectors;
    use vicinal_types::{ElementType, Metric, VectorType};

    #[test]
    fn a_part_takes_its_rows_of_the_mask() {
        let kind = VectorType::new(4, ElementType::U8, Metric::L2).expect("a right type");
        let vectors = Vectors::new(kind, vec![0; 4 * 200].into()).expect("whole vectors");
        let part = VectorPart::new(vectors, None);
        let mut mask = Bitmap::new(1_000);
        (0..1_000).filter(|row| row % 3 == 0).for_each(|row| _ = mask.insert(row));
        for first_row in [0, 1, 63, 64, 100, 799] {
            for rows in [0..200, 0..1, 64..65, 17..130, 199..200] {
                let stretch = Stretch { part: &part, first_row, rows: rows.clone() };
                let allowed = stretch.allowed(&(0..200), Some(&mask)).expect("a mask");
                let passes = |row: &u32| mask.contains(first_row + row);
                let expected: Vec<_> = rows.clone().filter(passes).collect();
                assert_eq!(allowed.iter().collect::<Vec<_>>(), expected, "{first_row} {rows:?}");
                let all =
                    stretch.allowed(&(0..200), None).map(|all| all.iter().collect::<Vec<_>>());
                let of_piece = stretch.allowed(&(60..190), Some(&mask)).expect("a mask");
                let within = expected.iter().copied().filter(|row| (60..190).contains(row));
                assert!(of_piece.iter().map(|row| row + 60).eq(within), "{first_row} {rows:?}");
                let is_whole = rows == (0..200);
                assert_eq!(all, (!is_whole).then(|| rows.collect()));
            }
        }
    }
}
