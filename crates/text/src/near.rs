//! The words within a few edits of one word.
//!
//! An edit adds, drops or replaces a character, or swaps two neighbours. Plainly, a table holds the
//! edits between all starts of both words. Here a column of it is one set of bits for each number of
//! edits, so that a character takes a few instructions. No edit touches a digit, so a number is never taken
//! for another.

/// The most edits.
const EDITS_MAX: usize = 2;

/// A word with the edits that it allows.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Near {
    letters: Vec<char>,
    /// Bit `n` says that the `n`th letter, counted from 1, is no digit.
    editable: u128,
    edits: usize,
    /// Whether anything may follow.
    is_prefix: bool,
}

/// What [`Near::judge`] makes of a word.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// It is near enough.
    Match,
    /// It is not, but a longer one may be.
    Short,
    /// It is not. Nor is any later word that shares its first `shared` bytes, unless that goes on
    /// with `next` or a greater character.
    Astray {
        /// The bytes before the character that went wrong.
        shared: usize,
        /// None if no greater character fits there.
        next: Option<char>,
    },
}

/// By the number of edits: bit `n` says that they suffice for the first `n` letters.
#[derive(Clone, Copy)]
struct Column {
    reached: [u128; EDITS_MAX + 1],
    /// The same, if the next character completes a swap.
    swapping: [u128; EDITS_MAX + 1],
}

impl Near {
    /// None for an empty word, and for one far longer than analysers give.
    pub(crate) fn new(word: &str, edits: usize, is_prefix: bool) -> Option<Self> {
        assert!(edits <= EDITS_MAX, "{edits} edits");
        let letters = Vec::from_iter(word.chars());
        let editable = letters
            .iter()
            .rev()
            .fold(0, |bits, own| (bits | u128::from(!own.is_ascii_digit())) << 1);
        (1..120).contains(&letters.len()).then_some(Self { letters, editable, edits, is_prefix })
    }

    /// Whether a word is near enough. If not, it says which words a sorted list may skip.
    pub fn judge(&self, word: &str) -> Verdict {
        let whole = 1 << self.letters.len();
        let dropped = |bits: u128, _| bits | bits << 1 & self.editable;
        let reached = std::array::from_fn(|edits| (0..edits).fold(1, dropped));
        let mut column = Column { reached, swapping: [0; _] };
        for (shared, letter) in word.char_indices() {
            let reached = column.reached[self.edits];
            if self.is_prefix && reached & whole != 0 {
                return Verdict::Match;
            }
            column = self.step(&column, letter);
            if column.reached[self.edits] == 0 {
                // Only a letter that is due can follow, unless edits were left that no digit could use.
                let due = self.letters.iter().enumerate().filter(|(at, _)| reached >> at & 1 != 0);
                let due = due.map(|(_, due)| *due).chain(letter.is_ascii_digit().then_some(':'));
                let next = due.filter(|due| *due > letter).min();
                return Verdict::Astray { shared, next };
            }
        }
        if column.reached[self.edits] & whole == 0 { Verdict::Short } else { Verdict::Match }
    }

    #[inline]
    fn step(&self, last: &Column, letter: char) -> Column {
        let same = |bits: u128, own: &char| (bits | u128::from(*own == letter)) << 1;
        let same = self.letters.iter().rev().fold(0, same);
        let (all, free) =
            ((2 << self.letters.len()) - 1, if letter.is_ascii_digit() { 0 } else { u128::MAX });
        let mut next = Column { reached: [last.reached[0] << 1 & same; _], swapping: [0; _] };
        for edits in 1..=self.edits {
            let (fewer, kept) = (last.reached[edits - 1], last.reached[edits] << 1 & same);
            let (added_or_replaced, dropped) = (
                (fewer | fewer << 1 & self.editable) & free,
                next.reached[edits - 1] << 1 & self.editable,
            );
            let swapped = last.swapping[edits] & same << 1;
            next.reached[edits] = (kept | added_or_replaced | dropped | swapped) & all;
            next.swapping[edits] = (fewer << 1 & self.editable) << 1 & same & free;
        }
        next
    }
}
