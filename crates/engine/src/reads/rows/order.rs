//! Walks over rows in the order of a column or of their ids.
//!
//! A page holds the first rows after the previous page. The column's index rules out most of the passing rows,
//! and only one page's worth of the others is kept. The walk's position is a value and an id, so rows may
//! be written between pages. Unchanged rows come exactly once.

use super::{Frame, Stops};
use crate::paging::cursor::{self, decode_name, encode_name};
use crate::paging::scalar_column::scalar_column;
use crate::paging::top_n::TopN;
use crate::request::{Direction, OrderBy};
use arrow_array::cast::AsArray as _;
use arrow_array::types::{Float32Type, Float64Type, Int8Type, Int16Type, Int32Type, Int64Type};
use arrow_array::{Array as _, ArrayRef};
use std::cmp::{Ordering, Reverse};
use std::sync::Arc;
use vicinal_segment::columns::{self, IdRef, id_ref};
use vicinal_segment::{NameRef, OrderedPage, Passing, RowName, Rows};
use vicinal_types::{Cancel, Column, Error, Result, ScalarType, Schema};

/// Rows visited between two checks of the clock.
const BLOCK_ROWS: usize = 4_096;

/// A row's sort key in one column. Smaller ranks come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Rank<'a> {
    /// Bools, integers, timestamps, and floats by their bits. Inverted for descending order.
    Number(i64),
    Text(&'a str),
    TextDown(Reverse<&'a str>),
    Null,
    /// Rows in the order of their ids.
    Id(IdRef<'a>),
    IdDown(Reverse<IdRef<'a>>),
}

/// A [`Rank`] and the id: where a page ended.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Cursor {
    /// The column's number, or `None` when ordering by id.
    column: Option<u32>,
    direction: Direction,
    value: CursorValue,
    name: RowName,
}

#[derive(Clone, Debug, PartialEq)]
enum CursorValue {
    Number(i64),
    Text(String),
    Null,
    /// The value is the row's id.
    Id,
}

/// A row in the order of a walk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Stop<'a> {
    rank: Rank<'a>,
    name: NameRef<'a>,
    segment: usize,
    row: u32,
}

/// The order of a walk.
#[derive(Debug)]
pub(super) struct Order<'a> {
    /// `None` orders by id.
    by: Option<By<'a>>,
    direction: Direction,
}

/// The column by whose values rows are ordered.
#[derive(Debug)]
struct By<'a> {
    column: &'a Column,
    scalar: ScalarType,
    /// The one value of rows that are older than the column.
    default: ArrayRef,
}

impl<'a> Order<'a> {
    /// # Errors
    /// `Invalid` if the column does not exist, or its values have no order.
    pub(super) fn new(schema: &'a Schema, asked: &OrderBy) -> Result<Self> {
        let direction = asked.direction;
        if asked.column == Schema::ID_NAME {
            return Ok(Self { by: None, direction });
        }
        let (column, scalar) = scalar_column(schema, &asked.column)?;
        if matches!(scalar, ScalarType::Json | ScalarType::Array(_)) {
            let name = &column.name;
            return Err(Error::invalid(format!(
                "column `{name}` holds {scalar} values; rows are ordered by bools, numbers, timestamps or strings, or by `id`"
            )));
        }
        let default = columns::constant(scalar, column.default.as_ref(), 1);
        Ok(Self { by: Some(By { column, scalar, default }), direction })
    }

    /// The first live rows behind the cursor that pass.
    pub(super) fn stops(&self, frame: &Frame<'_>, cursor: &[u8], cancel: &Cancel) -> Result<Stops> {
        let cursor = self.decode(cursor)?;
        let after = cursor.as_ref().map(|cursor| (self.rank_of(cursor), cursor.name.borrowed()));
        // One row more than asked for tells whether there is another page.
        let mut first = FirstStops { stops: TopN::new(frame.rows_max + 1), after };
        let against = after
            .map(|(last, _)| move |rows: &Rows, row: u32| Ok(self.ranks(rows)(row).cmp(&last)));
        let page = OrderedPage {
            column: self.by.as_ref().map(|by| by.column),
            descends: self.direction == Direction::Descending,
            rows_max: frame.rows_max + 1,
            text_bytes: usize::MAX,
            against_cursor: against.as_ref().map(|against| against as _),
        };
        for (segment, segment_view) in frame.reading.view.segments.iter().enumerate() {
            let passing = frame.reading.passing(segment_view, cancel)?;
            let narrowed = page.narrow(segment_view, passing.rows.as_deref(), cancel)?;
            let left = narrowed.map_or(passing, |rows| Passing::some(Arc::new(rows), None));
            for (first_row, _, rows) in segment_view.shelves() {
                self.offer(&mut first, rows, segment, first_row, &left, cancel)?;
            }
        }
        let stops = first.stops.into_sorted();
        let places = stops.iter().map(|stop| (stop.segment, stop.row)).collect();
        frame.cut(places, |at| self.encode(&stops[at]))
    }

    /// Offers the rows of a block that pass. The block starts at `first_row` in its segment.
    fn offer<'v>(
        &'v self,
        first: &mut FirstStops<'v>,
        rows: &'v Rows,
        segment: usize,
        first_row: u32,
        passing: &Passing,
        cancel: &Cancel,
    ) -> Result<()> {
        let ranks = self.ranks(rows);
        for (count, row) in passing.rows_in(first_row..first_row + rows.len()).enumerate() {
            if count % BLOCK_ROWS == 0 {
                cancel.check()?;
            }
            let rank = ranks(row - first_row);
            if first.takes(rank) {
                first.offer(Stop { rank, name: rows.name(row - first_row), segment, row });
            }
        }
        Ok(())
    }

    /// The rank of each row of a block.
    fn ranks<'v>(&'v self, rows: &'v Rows) -> impl Fn(u32) -> Rank<'v> {
        let values = self.by.as_ref().map(|by| match rows.scalars(by.column.id) {
            Some(values) => Ok((values, by.scalar)),
            None => Err(self.rank(&by.default, by.scalar, 0)),
        });
        move |row| match values {
            None => self.id(id_ref(&rows.ids, row as usize)),
            Some(Ok((values, scalar))) => self.rank(values, scalar, row as usize),
            Some(Err(constant)) => constant,
        }
    }

    fn rank<'v>(&self, values: &'v ArrayRef, scalar: ScalarType, row: usize) -> Rank<'v> {
        if values.is_null(row) {
            return Rank::Null;
        }
        match scalar {
            ScalarType::Bool => self.number(values.as_boolean().value(row).into()),
            ScalarType::Int8 => self.number(values.as_primitive::<Int8Type>().value(row).into()),
            ScalarType::Int16 => self.number(values.as_primitive::<Int16Type>().value(row).into()),
            ScalarType::Int32 => self.number(values.as_primitive::<Int32Type>().value(row).into()),
            ScalarType::Int64 | ScalarType::Timestamp => {
                self.number(values.as_primitive::<Int64Type>().value(row))
            }
            ScalarType::Float32 => {
                self.number(ordered(values.as_primitive::<Float32Type>().value(row).into()))
            }
            ScalarType::Float64 => {
                self.number(ordered(values.as_primitive::<Float64Type>().value(row)))
            }
            ScalarType::String => self.text(values.as_string::<i32>().value(row)),
            ScalarType::Json | ScalarType::Array(_) => {
                unreachable!("{scalar} values have no order, which was checked")
            }
        }
    }

    fn number(&self, value: i64) -> Rank<'static> {
        match self.direction {
            Direction::Ascending => Rank::Number(value),
            // This is -1 - value, which reverses the order.
            Direction::Descending => Rank::Number(!value),
        }
    }

    fn text<'v>(&self, text: &'v str) -> Rank<'v> {
        match self.direction {
            Direction::Ascending => Rank::Text(text),
            Direction::Descending => Rank::TextDown(Reverse(text)),
        }
    }

    fn id<'v>(&self, id: IdRef<'v>) -> Rank<'v> {
        match self.direction {
            Direction::Ascending => Rank::Id(id),
            Direction::Descending => Rank::IdDown(Reverse(id)),
        }
    }

    fn rank_of<'v>(&self, cursor: &'v Cursor) -> Rank<'v> {
        match &cursor.value {
            CursorValue::Number(number) => Rank::Number(*number),
            CursorValue::Text(text) => self.text(text),
            CursorValue::Null => Rank::Null,
            CursorValue::Id => self.id(cursor.name.borrowed().id),
        }
    }

    /// Encodes a cursor; sizes in bytes are in parentheses. By column: the kind of walk (1), the
    /// column's number (4), 0 ascending or 1 descending (1), the value, the id. The value is 0 and
    /// a number (8), or 1 and a length (4) and the text, or 2 for null. By id: the kind of walk
    /// (1), the direction (1), the id.
    fn encode(&self, stop: &Stop<'_>) -> Vec<u8> {
        let mut cursor = Vec::new();
        match &self.by {
            None => cursor.push(cursor::BY_ID),
            Some(by) => {
                cursor.push(cursor::BY_COLUMN);
                cursor.extend_from_slice(&by.column.id.0.to_le_bytes());
            }
        }
        cursor.push(direction_byte(self.direction));
        match stop.rank {
            Rank::Number(number) => {
                cursor.push(0);
                cursor.extend_from_slice(&number.to_le_bytes());
            }
            Rank::Text(text) | Rank::TextDown(Reverse(text)) => {
                let len = u32::try_from(text.len()).expect("values have a limit far below");
                cursor.push(1);
                cursor.extend_from_slice(&len.to_le_bytes());
                cursor.extend_from_slice(text.as_bytes());
            }
            Rank::Null => cursor.push(2),
            Rank::Id(_) | Rank::IdDown(_) => {}
        }
        encode_name(stop.name, &mut cursor);
        cursor
    }

    /// Decodes where the previous page ended. `None` for the first page.
    fn decode(&self, cursor: &[u8]) -> Result<Option<Cursor>> {
        if cursor.is_empty() {
            return Ok(None);
        }
        let wrong = || {
            Error::invalid(
                "the cursor is not one that a scroll in this order returned; leave it empty to start over",
            )
        };
        let cursor = decode(cursor).ok_or_else(wrong)?;
        let is_text = self.by.as_ref().map(|by| by.scalar == ScalarType::String);
        let fits = match cursor.value {
            CursorValue::Number(_) => is_text == Some(false),
            CursorValue::Text(_) => is_text == Some(true),
            CursorValue::Null => is_text.is_some(),
            CursorValue::Id => is_text.is_none(),
        };
        let column = self.by.as_ref().map(|by| by.column.id.0);
        let is_own = cursor.column == column && cursor.direction == self.direction;
        if fits && is_own { Ok(Some(cursor)) } else { Err(wrong()) }
    }
}

/// The order of two cursors of one walk.
pub(super) fn compare(a: &Cursor, b: &Cursor) -> Ordering {
    let order = Order { by: None, direction: a.direction };
    (order.rank_of(a), a.name.borrowed()).cmp(&(order.rank_of(b), b.name.borrowed()))
}

pub(super) fn decode(cursor: &[u8]) -> Option<Cursor> {
    let (column, rest) = match cursor.split_first()? {
        (&cursor::BY_COLUMN, rest) => {
            let (column, rest) = rest.split_first_chunk()?;
            (Some(u32::from_le_bytes(*column)), rest)
        }
        (&cursor::BY_ID, rest) => (None, rest),
        _ => return None,
    };
    let (direction, rest) = rest.split_first()?;
    let directions = [Direction::Ascending, Direction::Descending];
    let direction = directions.into_iter().find(|known| direction_byte(*known) == *direction)?;
    let (value, rest) = match column {
        Some(_) => decode_value(rest)?,
        None => (CursorValue::Id, rest),
    };
    Some(Cursor { column, direction, value, name: decode_name(rest)? })
}

fn decode_value(bytes: &[u8]) -> Option<(CursorValue, &[u8])> {
    let (kind, rest) = bytes.split_first()?;
    Some(match kind {
        0 => {
            let (number, rest) = rest.split_first_chunk()?;
            (CursorValue::Number(i64::from_le_bytes(*number)), rest)
        }
        1 => {
            let (len, rest) = rest.split_first_chunk()?;
            let len = usize::try_from(u32::from_le_bytes(*len)).ok()?;
            let (text, rest) = rest.split_at_checked(len)?;
            (CursorValue::Text(String::from_utf8(text.to_vec()).ok()?), rest)
        }
        2 => (CursorValue::Null, rest),
        _ => return None,
    })
}

fn direction_byte(direction: Direction) -> u8 {
    match direction {
        Direction::Ascending => 0,
        Direction::Descending => 1,
    }
}

/// An integer that orders as the float does; zeros of both signs are the same.
fn ordered(value: f64) -> i64 {
    let bits = (value + 0.0).to_bits().cast_signed();
    if bits < 0 { bits ^ i64::MAX } else { bits }
}

/// The first stops behind one.
struct FirstStops<'a> {
    stops: TopN<Stop<'a>>,
    after: Option<(Rank<'a>, NameRef<'a>)>,
}

impl<'a> FirstStops<'a> {
    /// Whether a row of this rank could be kept.
    fn takes(&self, rank: Rank<'_>) -> bool {
        let is_behind = self.after.is_none_or(|(last, _)| rank >= last);
        is_behind && self.stops.end().is_none_or(|last| rank <= last.rank)
    }

    fn offer(&mut self, stop: Stop<'a>) {
        if self.after.is_some_and(|after| (stop.rank, stop.name) <= after) {
            return;
        }
        self.stops.offer(stop);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::RowId;

    #[test]
    fn integers_order_as_the_floats_do() {
        let floats = [f64::MIN, -1.5, -1.0, -1e-300, 0.0, 1e-300, 0.5, 2.0, f64::MAX];
        assert!(floats.map(ordered).is_sorted_by(|a, b| a < b));
        assert_eq!(ordered(-0.0), ordered(0.0));
    }

    #[test]
    fn cursors_come_back_and_nonsense_is_refused() {
        let name = RowName::Id(RowId::Str("ü".into()));
        for value in [
            CursorValue::Number(-3),
            CursorValue::Text("a lake".into()),
            CursorValue::Null,
            CursorValue::Id,
        ] {
            let kind = match value {
                CursorValue::Text(_) => ScalarType::String,
                CursorValue::Number(_) | CursorValue::Null | CursorValue::Id => ScalarType::Int64,
            };
            let column = Column::scalar(vicinal_types::ColumnId(7), "c", kind, true);
            let is_id = value == CursorValue::Id;
            let order = |direction, is_id: bool| {
                let default = columns::constant(kind, None, 1);
                let by = By { column: &column, scalar: kind, default };
                Order { by: (!is_id).then_some(by), direction }
            };
            let down = order(Direction::Descending, is_id);
            let (direction, column) = (Direction::Descending, (!is_id).then_some(7));
            let expected = Cursor { column, direction, value: value.clone(), name: name.clone() };
            let rank = down.rank_of(&expected);
            let bytes = down.encode(&Stop { rank, name: name.borrowed(), segment: 0, row: 0 });
            assert_eq!(down.decode(&bytes).expect("a cursor"), Some(expected.clone()));
            let others = [(Direction::Ascending, is_id), (Direction::Descending, !is_id)];
            for (direction, is_id) in others {
                assert!(order(direction, is_id).decode(&bytes).is_err(), "of another order");
            }
            for end in 1..bytes.len() - "ü".len() {
                assert!(down.decode(&bytes[..end]).is_err(), "{end} bytes of it");
            }
        }
    }
}
