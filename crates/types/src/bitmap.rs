//! A set of row offsets as bits: allowed rows, deleted rows.

mod counts;

use std::ops::Range;

/// Words that are passed over at once if they have no row.
const RUN_WORDS: usize = 8;

/// How densely the rows of a set are packed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Density {
    /// Rows in the set.
    pub count: u64,
    /// Blocks of 64 rows that are dense enough that comparing all 64 costs no extra time.
    pub blocks: u64,
    /// Rows of the set outside the dense blocks.
    pub alone: u64,
}

impl Density {
    /// With at least this many rows in a block of 64, comparing all of them costs no extra time.
    /// Sequential reads are about three times as fast as individual ones.
    pub const DENSE: u32 = 20;

    /// The density of `count` rows chosen at random from `rows`.
    pub fn strewn(count: u64, rows: u64) -> Self {
        let is_dense = u128::from(count) * 64 >= u128::from(rows) * u128::from(Self::DENSE);
        let (blocks, alone) = if is_dense { (rows.div_ceil(64), 0) } else { (0, count) };
        Self { count, blocks, alone }
    }
}

/// A fixed-length set of rows; bit `row` of word `row / 64`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bitmap {
    words: Vec<u64>,
    len: usize,
}

impl Bitmap {
    /// The empty set over `len` rows.
    pub fn new(len: usize) -> Self {
        // Asked for zeroed memory, jemalloc gives pages back and faults them in again. That takes
        // fifty times as long as writing the zeros, so the compiler must not join these two lines.
        let mut words = std::hint::black_box(Vec::with_capacity(len.div_ceil(64)));
        words.resize(len.div_ceil(64), 0);
        Self { words, len }
    }

    /// The set of consecutive rows, over `len` rows.
    ///
    /// # Panics
    /// If the rows end beyond `len`.
    pub fn of_range(rows: Range<usize>, len: usize) -> Self {
        assert!(rows.end <= len, "rows up to {} of {len}", rows.end);
        let mut set = Self::new(len);
        if !rows.is_empty() {
            let (first, last) = (rows.start / 64, (rows.end - 1) / 64);
            set.words[first..=last].fill(u64::MAX);
            set.words[first] &= u64::MAX << (rows.start % 64);
            set.words[last] &= u64::MAX >> (63 - (rows.end - 1) % 64);
        }
        set
    }

    /// The full set over `len` rows.
    pub fn full(len: usize) -> Self {
        let mut words = vec![u64::MAX; len.div_ceil(64)];
        if let (Some(last), rest @ 1..) = (words.last_mut(), len % 64) {
            *last = (1 << rest) - 1;
        }
        Self { words, len }
    }

    /// Builds a set from bits in the format of [`words`](Self::words). Bits past the end are
    /// cleared.
    ///
    /// # Panics
    /// If the number of words does not match `len`.
    pub fn from_words(mut words: Vec<u64>, len: usize) -> Self {
        assert_eq!(words.len(), len.div_ceil(64), "words for {len} rows");
        if let (Some(last), rest @ 1..) = (words.last_mut(), len % 64) {
            *last &= (1 << rest) - 1;
        }
        Self { words, len }
    }

    /// Extends the set to `len` rows if it is shorter. The new rows are members.
    pub fn extend_full(&mut self, len: usize) {
        let old = self.len;
        if len <= old {
            return;
        }
        let full = Self::full(len);
        let kept = std::mem::replace(self, full);
        for (at, word) in kept.words.into_iter().enumerate() {
            let is_cut = at == old / 64;
            let new_rows = if is_cut { u64::MAX << (old % 64) } else { 0 };
            self.words[at] = word | (self.words[at] & new_rows);
        }
    }

    /// How many rows the set ranges over.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether the set ranges over no rows at all.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// How many rows are in the set.
    pub fn count(&self) -> usize {
        Self::count_in(&self.words)
    }

    /// How many rows below `end` are in the set.
    ///
    /// # Panics
    /// If `end` is beyond [`len`](Self::len).
    pub fn count_below(&self, end: usize) -> usize {
        assert!(end <= self.len, "rows up to {end} of {}", self.len);
        let rest = self.words.get(end / 64).map_or(0, |word| word & ((1 << (end % 64)) - 1));
        Self::count_in(&self.words[..end / 64]) + rest.count_ones() as usize
    }

    /// How many bits of some words are set.
    #[inline]
    pub fn count_in(words: &[u64]) -> usize {
        counts::all(words)
    }

    /// How many rows are in the set, unless they are more than `most`.
    pub fn count_up_to(&self, most: usize) -> Option<usize> {
        counts::up_to(&self.words, most)
    }

    /// Short runs of words that together hold all rows, each with the position of its first word.
    /// Empty stretches are passed over at the speed of memory.
    #[inline]
    pub fn runs(words: &[u64]) -> impl Iterator<Item = (usize, &[u64])> {
        let (whole, rest) = words.as_chunks::<RUN_WORDS>();
        let has_rows = |run: &[u64; RUN_WORDS]| run.iter().fold(0, |any, word| any | word) != 0;
        let filled = whole.iter().enumerate().filter(move |(_, run)| has_rows(run));
        filled.map(|(at, run)| (at * RUN_WORDS, &run[..])).chain([(whole.len() * RUN_WORDS, rest)])
    }

    /// How densely its rows are packed. The count is exact. Among many rows the rest is from a sample.
    pub fn density(&self) -> Density {
        counts::density(&self.words)
    }

    /// Whether `row` is in the set.
    ///
    /// # Panics
    /// If `row` is not below [`len`](Self::len).
    #[inline]
    pub fn contains(&self, row: u32) -> bool {
        assert!((row as usize) < self.len, "row {row} of {}", self.len);
        self.words[row as usize / 64] >> (row % 64) & 1 == 1
    }

    /// Adds `row`; says whether it was new.
    ///
    /// # Panics
    /// If `row` is not below [`len`](Self::len).
    #[inline]
    pub fn insert(&mut self, row: u32) -> bool {
        assert!((row as usize) < self.len, "row {row} of {}", self.len);
        let word = &mut self.words[row as usize / 64];
        let was = *word;
        *word |= 1 << (row % 64);
        *word != was
    }

    /// Takes `row` out; says whether it was in.
    ///
    /// # Panics
    /// If `row` is not below [`len`](Self::len).
    #[inline]
    pub fn remove(&mut self, row: u32) -> bool {
        assert!((row as usize) < self.len, "row {row} of {}", self.len);
        let word = &mut self.words[row as usize / 64];
        let was = *word;
        *word &= !(1 << (row % 64));
        *word != was
    }

    /// Adds the rows of another set, shifted by `first`.
    ///
    /// # Panics
    /// If the other set ends beyond this one.
    pub fn insert_from(&mut self, first: u32, other: &Self) {
        let (first, len) = (first as usize, self.len);
        assert!(first + other.len <= len, "rows {first} and {} more of {len}", other.len);
        let (at, shift) = (first / 64, first % 64);
        for (word_at, &word) in (at..).zip(&other.words) {
            self.words[word_at] |= word << shift;
            if shift > 0 && word >> (64 - shift) != 0 {
                self.words[word_at + 1] |= word >> (64 - shift);
            }
        }
    }

    /// Takes out the rows that `other` does not have.
    ///
    /// # Panics
    /// If the other set ends before this one.
    pub fn intersect(&mut self, other: &Self) {
        assert!(other.len >= self.len, "{} rows for {}", other.len, self.len);
        self.words.iter_mut().zip(&other.words).for_each(|(word, other)| *word &= other);
    }

    /// Adds the rows of a set of the same length.
    ///
    /// # Panics
    /// If the lengths differ.
    pub fn unite(&mut self, other: &Self) {
        assert_eq!(other.len, self.len, "sets of different lengths");
        self.words.iter_mut().zip(&other.words).for_each(|(word, other)| *word |= other);
    }

    /// Takes out the rows that `other` has.
    pub fn subtract(&mut self, other: &Self) {
        self.words.iter_mut().zip(&other.words).for_each(|(word, other)| *word &= !other);
    }

    /// How many of its rows another set of the same length lacks.
    pub fn count_outside(&self, other: &Self) -> usize {
        assert_eq!(other.len, self.len, "sets of different lengths");
        counts::outside(&self.words, &other.words)
    }

    /// The rows that are not in the set.
    pub fn inverted(mut self) -> Self {
        self.words.iter_mut().for_each(|word| *word = !*word);
        Self::from_words(self.words, self.len)
    }

    /// The [`words`](Self::words), to be changed.
    pub fn into_words(self) -> Vec<u64> {
        self.words
    }

    /// The part for `len` rows from `first` on, which becomes row 0.
    #[must_use]
    pub fn cut(&self, first: u32, len: u32) -> Self {
        let (start, shift) = (first as usize / 64, first % 64);
        let word = |at: usize| self.words.get(at).copied().unwrap_or(0);
        let shifted = |at| word(at) >> shift | word(at + 1).unbounded_shl(64 - shift);
        let words = (start..start + len.div_ceil(64) as usize).map(shifted);
        Self::from_words(words.collect(), len as usize)
    }

    /// The bits, 64 rows a word, lowest row first; bits past the end are zero.
    pub fn words(&self) -> &[u64] {
        &self.words
    }

    /// The rows of the set, ascending.
    pub fn iter(&self) -> impl Iterator<Item = u32> + '_ {
        self.iter_in(0..u32::MAX)
    }

    /// The rows of the set within a range, ascending. Empty stretches are passed over at the speed of memory.
    #[inline]
    pub fn iter_in(&self, rows: Range<u32>) -> impl Iterator<Item = u32> + '_ {
        let words = &self.words[..self.words.len().min(rows.end.div_ceil(64) as usize)];
        let mut at = rows.start as usize / 64;
        let mut rest = words.get(at).map_or(0, |word| word & u64::MAX << (rows.start % 64));
        std::iter::from_fn(move || {
            if rest == 0 {
                at += 1 + Self::first_filled(words.get(at + 1..)?)?;
                rest = words[at];
            }
            let row = u32::try_from(at * 64).ok()? + rest.trailing_zeros();
            rest &= rest - 1;
            Some(row).filter(|row| *row < rows.end)
        })
    }

    /// The position of the first word that has a row.
    #[inline]
    fn first_filled(words: &[u64]) -> Option<usize> {
        if *words.first()? != 0 {
            return Some(0);
        }
        let (at, run) = Self::runs(words).next()?;
        Some(at + run.iter().position(|word| *word != 0)?)
    }
}

#[cfg(test)]
mod tests {
    use super::{Bitmap, Density};

    #[test]
    fn full_holds_every_row_and_no_more() {
        for len in [0, 1, 63, 64, 65, 130] {
            let full = Bitmap::full(len);
            assert_eq!(full.count(), len);
            assert_eq!(full.iter().count(), len);
        }
    }

    #[test]
    fn sets_combine_as_their_rows_do() {
        let rows = |set: &Bitmap| set.iter().collect::<Vec<_>>();
        for (start, end) in [(0, 0), (0, 1), (63, 65), (64, 128), (700, 1_100), (1_099, 1_100)] {
            let range = Bitmap::of_range(start as usize..end as usize, 1_100);
            assert_eq!(rows(&range), Vec::from_iter(start..end));
            let count = (end - start) as usize;
            assert_eq!(range.count_up_to(count), Some(count));
            assert_eq!(range.density().count, count as u64);
            assert_eq!(
                [end.max(1) as usize - 1, 1_100].map(|end| range.count_below(end)),
                [count.max(1) - 1, count]
            );
            let mut rest = range.clone().inverted();
            assert_eq!(rest.count_up_to(1_099 - count), None);
            rest.unite(&range);
            assert_eq!(rest, Bitmap::full(1_100));
            rest.subtract(&range);
            assert_eq!(rows(&rest), Vec::from_iter((0..start).chain(end..1_100)));
        }
    }

    #[test]
    fn rows_stand_together_or_alone() {
        let mut set = Bitmap::new(1_000);
        (64..150).for_each(|row| assert!(set.insert(row)));
        (640..1_000).step_by(32).for_each(|row| assert!(set.insert(row)));
        let density = set.density();
        assert_eq!(density, Density { count: 98, blocks: 2, alone: 12 });
        assert_eq!(Density::strewn(98, 1_000), Density { count: 98, blocks: 0, alone: 98 });
        assert_eq!(Density::strewn(400, 1_000), Density { count: 400, blocks: 16, alone: 0 });
    }

    #[test]
    fn a_range_gives_the_rows_within_its_ends() {
        let all = [0, 63, 64, 130, 1_300, 1_301, 2_047, 2_099];
        let mut set = Bitmap::new(2_100);
        all.into_iter().for_each(|row| assert!(set.insert(row)));
        assert!(set.iter().eq(all));
        let ends = Vec::from_iter(all.iter().flat_map(|row| [*row, row + 1]).chain([700, 9_000]));
        for rows in ends.iter().flat_map(|start| ends.iter().map(|end| *start..*end)) {
            let within = all.into_iter().filter(|row| rows.contains(row));
            assert!(set.iter_in(rows.clone()).eq(within), "{rows:?}");
        }
    }

    #[test]
    fn few_rows_of_a_large_set_need_no_sample() {
        let mut set = Bitmap::of_range(640_064..640_128, 1_000_000);
        (0..1_000_000).step_by(100_000).for_each(|row| assert!(set.insert(row)));
        assert_eq!(set.density(), Density { count: 74, blocks: 1, alone: 10 });
    }

    #[test]
    fn a_sample_tells_how_a_large_set_is_packed() {
        let together = Bitmap::of_range(100_000..600_000, 1_000_000).density();
        assert_eq!((together.count, together.alone), (500_000, 0));
        assert!(together.blocks.abs_diff(500_000 / 64) < 20, "{together:?}");
        for step in [10, 5_000] {
            let mut apart = Bitmap::new(1_000_000);
            (0..1_000_000).step_by(step).for_each(|row| _ = apart.insert(row));
            assert_eq!(apart.density(), Density::strewn(1_000_000 / step as u64, 1_000_000));
        }
    }

    #[test]
    fn words_make_the_set_they_came_from() {
        let mut set = Bitmap::full(70);
        set.remove(3);
        assert_eq!(Bitmap::from_words(set.words().to_vec(), 70), set);
        assert_eq!(Bitmap::from_words(vec![u64::MAX, u64::MAX], 70), Bitmap::full(70));
    }

    #[test]
    fn extending_keeps_what_is_out() {
        let mut set = Bitmap::full(70);
        set.remove(3);
        set.remove(69);
        set.extend_full(200);
        assert_eq!((set.len(), set.count()), (200, 198));
        assert!(!set.contains(69) && set.contains(70) && set.contains(199));
    }

    #[test]
    fn sets_are_put_together_wherever_they_begin() {
        let rows = |set: &Bitmap| set.iter().collect::<Vec<_>>();
        for first in [0, 1, 63, 64, 65, 127] {
            let part = Bitmap::from_words(vec![1 << 63 | 1, 0b101], 67);
            let mut set = Bitmap::new(first as usize + 67);
            set.insert_from(first, &part);
            assert_eq!(rows(&set), [0, 63, 64, 66].map(|row| row + first));
        }
        let mut set = Bitmap::full(70);
        set.intersect(&Bitmap::from_words(vec![0b1001, 1 << 5, 1], 129));
        assert_eq!(rows(&set), [0, 3, 69]);
    }

    #[test]
    fn insert_and_remove_say_what_changed() {
        let mut set = Bitmap::new(130);
        assert!(set.insert(129));
        assert!(!set.insert(129));
        assert!(set.contains(129));
        assert_eq!(set.iter().collect::<Vec<_>>(), [129]);
        assert!(set.remove(129));
        assert!(!set.remove(129));
    }
}
