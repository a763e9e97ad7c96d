//! Finds the rows that come first in the order of a column, without a look at the later ones.

use super::ScalarIndex;
use crate::kind::Kind;
use crate::order::Order;
use crate::values::Key;
use std::cmp::Ordering;
use vicinal_types::{Bitmap, Result};

/// Which rows are asked for. Nulls come last in both directions.
#[derive(Clone, Copy)]
pub struct Leading<'a> {
    /// Whether the largest values come first.
    pub descends: bool,
    /// How many rows.
    pub wanted: usize,
    /// The rows that may be found, or `None` for all. The set may be longer than the column.
    pub among: Option<&'a Bitmap>,
    /// Texts count as equal if they begin with the same so many bytes.
    pub text_bytes: usize,
    /// Whether a row's value comes before, with or after the one at which an earlier page ended.
    pub against_cursor: Option<&'a dyn Fn(u32) -> Result<Ordering>>,
    /// The search ends without an answer once it has looked at so many rows.
    pub steps_max: usize,
}

/// An order in the direction that is asked for. Its ranks count from the first value in that direction.
struct Ranks<'a> {
    order: Order<'a>,
    asked: &'a Leading<'a>,
}

impl ScalarIndex {
    /// Some rows that include the wanted ones, however the caller decides between equal values. So they include
    /// all rows with the cursor's value and with the last value. `None` if the index has no order of rows, or
    /// takes too many steps.
    ///
    /// # Errors
    /// Those of [`against_cursor`](Leading::against_cursor).
    pub fn leading(&self, asked: &Leading<'_>) -> Result<Option<Bitmap>> {
        let order = self.order().filter(|_| matches!(self.kind(), Kind::Bitmap | Kind::Sorted));
        let Some(ranks) = order.map(|order| Ranks { order, asked }) else { return Ok(None) };
        let len = ranks.order.len();
        let behind_cursor = ranks.first(Ordering::is_gt)?;
        let mut rank = ranks.first(Ordering::is_ge)?;
        let mut stretch_end = rank;
        let mut found = Bitmap::new(self.parts.rows);
        let mut lacking = asked.wanted;
        let mut last = None;
        let mut steps = 0;
        while rank < len && last.is_none_or(|last| last == ranks.key(rank)) {
            let place = ranks.place(rank);
            if rank == stretch_end {
                let stretch = self.parts.cumulative.stretch(self.places(), place, asked.among);
                stretch_end =
                    if asked.descends { len - stretch.places.start } else { stretch.places.end };
                if stretch.is_ruled_out {
                    rank = stretch_end;
                    continue;
                }
            }
            self.places().visit(place, |row| {
                steps += 1;
                if asked.among.is_none_or(|among| among.contains(row)) {
                    found.insert(row);
                    lacking = lacking.saturating_sub(usize::from(rank >= behind_cursor));
                }
            });
            if steps > asked.steps_max {
                return Ok(None);
            }
            if lacking == 0 && last.is_none() {
                last = Some(ranks.key(rank));
            }
            rank += 1;
        }
        if lacking > 0 && self.nulls.is_some() {
            let mut nulls = Bitmap::from_words(self.valid(), self.parts.rows).inverted();
            asked.among.inspect(|among| nulls.intersect(among));
            found.unite(&nulls);
        }
        Ok(Some(found))
    }
}

impl<'a> Ranks<'a> {
    fn place(&self, rank: usize) -> usize {
        if self.asked.descends { self.order.len() - 1 - rank } else { rank }
    }

    fn key(&self, rank: usize) -> Key<'a> {
        match self.order.key(self.place(rank)) {
            Key::Text(text) => Key::Text(&text[..text.len().min(self.asked.text_bytes)]),
            number @ Key::Number(_) => number,
        }
    }

    /// The first rank that stands to the cursor in some way, or else their end.
    fn first(&self, stands: fn(Ordering) -> bool) -> Result<usize> {
        let Some(against_cursor) = self.asked.against_cursor else { return Ok(0) };
        let mut ranks = 0..self.order.len();
        while !ranks.is_empty() {
            let middle = ranks.start.midpoint(ranks.end);
            let row = self.order.position(self.place(middle));
            if stands(against_cursor(u32::try_from(row).expect("rows have 32 bits"))?) {
                ranks.end = middle;
            } else {
                ranks.start = middle + 1;
            }
        }
        Ok(ranks.start)
    }
}
