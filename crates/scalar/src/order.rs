//! The sort order of a column's values, and the ranges in it where a test is true.

use crate::values::{Key, Values, float_key};
use std::ops::{Bound, Range};
use vicinal_filter::{Set, Test};

/// Sets of up to this size are always looked up member by member. Larger sets must be small
/// relative to the rows, or reading the column is faster.
const MEMBERS_MIN: usize = 64;
const ROWS_PER_MEMBER: usize = 256;

/// The end of a range is looked for so many places after its start, and then each time so many times as far.
const FIRST_STEP: usize = 16;

/// The positions of values, in ascending order of value.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Order<'a> {
    pub(crate) values: &'a Values,
    /// None if the values themselves are in order.
    pub(crate) places: Option<&'a [u32]>,
}

impl<'a> Order<'a> {
    pub(crate) fn len(&self) -> usize {
        self.places.map_or(self.values.len(), <[u32]>::len)
    }

    pub(crate) fn key(&self, at: usize) -> Key<'a> {
        self.values.key(self.position(at))
    }

    /// Where the value of a place stands in the column.
    pub(crate) fn position(&self, at: usize) -> usize {
        self.places.map_or(at, |places| places[at] as usize)
    }

    /// The first place from `from` on whose key is not below.
    fn first_not_below(&self, from: usize, key: Key<'_>) -> usize {
        self.partition(from..self.len(), |own| own < key)
    }

    fn first_above(&self, from: usize, key: Key<'_>) -> usize {
        self.partition(from..self.len(), |own| own <= key)
    }

    /// The same for the end of a range. Most ranges are short, so it looks near their start first.
    fn end_after(&self, start: usize, last: Key<'_>) -> usize {
        let mut low = start;
        let mut step = FIRST_STEP;
        while low + step < self.len() && self.key(low + step) <= last {
            low += step + 1;
            step *= FIRST_STEP;
        }
        self.partition(low..self.len().min(low + step), |own| own <= last)
    }

    /// The first of some places whose key is not `below`, or else their end.
    fn partition(&self, places: Range<usize>, below: impl Fn(Key<'a>) -> bool) -> usize {
        let Range { start: mut low, end: mut high } = places;
        while low < high {
            let middle = low.midpoint(high);
            if below(self.key(middle)) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        low
    }

    /// The ascending, disjoint ranges where a test of single values is true. `None` if an order
    /// cannot answer the test, or scanning all `rows` rows is faster.
    pub(crate) fn ranges(&self, test: &Test, rows: usize) -> Option<Vec<Range<usize>>> {
        let between = |min: Key<'_>, max: Key<'_>| {
            let start = self.first_not_below(0, min);
            start..self.end_after(start, max)
        };
        let range = match test {
            Test::In(set) => return self.members(set, rows),
            Test::IntRange { min, max } => between(Key::Number(*min), Key::Number(*max)),
            Test::FloatRange { min, max } => {
                between(Key::Number(float_key(*min)), Key::Number(float_key(*max)))
            }
            Test::TextRange { min, max } => self.text_range(min, max),
            Test::Prefix(prefix) => self.prefix(prefix.as_bytes()),
            Test::IsNull
            | Test::Like(_)
            | Test::Matches(_)
            | Test::ContainsAny(_)
            | Test::ContainsAll(_) => return None,
        };
        Some(vec![range])
    }

    fn text_range(&self, min: &Bound<String>, max: &Bound<String>) -> Range<usize> {
        let start = match min {
            Bound::Included(min) => self.first_not_below(0, Key::Text(min.as_bytes())),
            Bound::Excluded(min) => self.first_above(0, Key::Text(min.as_bytes())),
            Bound::Unbounded => 0,
        };
        let end = match max {
            Bound::Included(max) => self.end_after(start, Key::Text(max.as_bytes())),
            Bound::Excluded(max) => self.first_not_below(start, Key::Text(max.as_bytes())),
            Bound::Unbounded => self.len(),
        };
        start..end
    }

    /// The range of strings that begin with `prefix`.
    pub(crate) fn prefix(&self, prefix: &[u8]) -> Range<usize> {
        let start = self.first_not_below(0, Key::Text(prefix));
        let begins = |key: Key<'_>| match key {
            Key::Text(text) => text.starts_with(prefix),
            Key::Number(_) => false,
        };
        start..self.partition(start..self.len(), begins)
    }

    /// Whether looking up the members of a set is faster than scanning all `rows` rows.
    pub(crate) fn looks_up(&self, set: &Set, rows: usize) -> bool {
        set.len().min(self.len()) <= MEMBERS_MIN.max(rows / ROWS_PER_MEMBER)
    }

    /// Where the members of a set are, each a range; see [`ranges`](Self::ranges).
    pub(crate) fn members(&self, set: &Set, rows: usize) -> Option<Vec<Range<usize>>> {
        if !self.looks_up(set, rows) {
            return None;
        }
        let members: Vec<Key<'_>> = match set {
            Set::Bools(set) => set.iter().map(|value| Key::Number((*value).into())).collect(),
            Set::Ints(set) => set.iter().map(|value| Key::Number(*value)).collect(),
            Set::Floats(set) => set.iter().map(|value| Key::Number(float_key(*value))).collect(),
            Set::Texts(set) => set.iter().map(|value| Key::Text(value.as_bytes())).collect(),
        };
        let mut ranges: Vec<Range<usize>> = Vec::new();
        if members.len() > self.len() {
            let is_in = |at: &usize| members.binary_search(&self.key(*at)).is_ok();
            (0..self.len()).filter(is_in).for_each(|at| ranges.push(at..at + 1));
            return Some(ranges);
        }
        let mut from = 0;
        for member in members {
            let start = self.first_not_below(from, member);
            let is_there = start < self.len() && self.key(start) == member;
            from = if is_there { self.end_after(start, member) } else { start };
            if start < from {
                ranges.push(start..from);
            }
        }
        Some(ranges)
    }

    /// The ranges within `places` whose strings pass.
    pub(crate) fn passing(
        &self,
        places: Range<usize>,
        passes: &dyn Fn(&[u8]) -> bool,
    ) -> Vec<Range<usize>> {
        let passes = |at: &usize| match self.key(*at) {
            Key::Text(text) => passes(text),
            Key::Number(_) => false,
        };
        let mut ranges: Vec<Range<usize>> = Vec::new();
        for at in places.filter(passes) {
            match ranges.last_mut() {
                Some(last) if last.end == at => last.end = at + 1,
                _ => ranges.push(at..at + 1),
            }
        }
        ranges
    }
}
