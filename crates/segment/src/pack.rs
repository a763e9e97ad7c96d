//! The columns of a segment that are in the store, and where each row's values are.
//!
//! A pack has, for each vector column, the codes of its lists and then its vectors. Both are in the
//! order of the lists. The far scalar columns follow, in the order of the first vector column.
//! A row keeps its number, and has a *place* in each of these orders.

pub(crate) mod format;

use arrow_buffer::ScalarBuffer;
use bytes::Bytes;
use std::ops::Range;
use std::sync::Arc;
use vicinal_index::{Allowed, FarLists};
use vicinal_tier::{Pack, Piece};
use vicinal_types::{
    Bitmap, Column, ColumnId, ColumnType, ElementType, Error, RecallCurve, VectorType,
};

/// The far columns of a segment.
#[derive(Debug)]
pub struct FarColumns {
    /// The object that has their values.
    pub pack: Arc<Pack>,
    /// The vector columns that the schema has.
    pub(crate) vectors: Vec<FarVectors>,
    /// The scalar columns, dropped ones included.
    pub(crate) scalars: Vec<FarScalars>,
    /// The order of the scalar columns.
    pub(crate) order: Order,
    /// The size of each column's values before compression, dropped columns included.
    pub(crate) column_bytes: Vec<(ColumnId, u64)>,
}

/// An order of a segment's rows, both ways.
#[derive(Clone, Debug)]
pub(crate) struct Order {
    /// The place of each row.
    pub(crate) places: ScalarBuffer<u32>,
    /// The row at each place.
    pub(crate) rows: ScalarBuffer<u32>,
    /// The first row of a window. `places` has only its rows, and `rows` those of the whole segment.
    pub(crate) first: u32,
}

/// A vector column in a pack.
#[derive(Debug)]
pub(crate) struct FarVectors {
    pub(crate) column: ColumnId,
    pub(crate) kind: VectorType,
    pub(crate) order: Order,
    /// A small column has no lists.
    pub(crate) lists: Option<FarLists>,
    pub(crate) curves: Vec<RecallCurve>,
    /// The number under which the pack counts the reads of its first list.
    pub(crate) first_list: usize,
    /// The first piece of each list's codes. The last entry is the first piece of vectors.
    pub(crate) starts: Vec<u32>,
    /// The rows in a piece of codes, and in one of vectors.
    pub(crate) code_rows: u32,
    pub(crate) piece_rows: u32,
    pub(crate) has_norms: bool,
}

/// A scalar column in a pack.
#[derive(Clone, Debug)]
pub(crate) struct FarScalars {
    pub(crate) column: ColumnId,
    pub(crate) first_piece: u32,
    /// The first place of each piece, and the end of the last.
    pub(crate) starts: ScalarBuffer<u32>,
    /// The size of each piece before compression.
    pub(crate) sizes: ScalarBuffer<u32>,
}

/// Whether the values of a column go to the store when their segment does.
pub fn goes_far(column: &Column) -> bool {
    match column.kind {
        ColumnType::Vector(kind) => {
            kind.element() != ElementType::Binary && !column.vector.any_metric
        }
        ColumnType::Scalar { .. } => column.is_far,
    }
}

impl FarColumns {
    /// The pieces that hold the values of a row.
    pub fn pieces_of(&self, row: u32) -> impl Iterator<Item = u32> {
        let vectors = self.vectors.iter().map(move |of| of.piece_of(of.order.places[row as usize]));
        vectors
            .chain(self.scalars.iter().map(move |of| of.piece_of(self.order.places[row as usize])))
    }

    /// Whether the pack has the values of a column.
    pub fn has(&self, column: ColumnId) -> bool {
        self.vectors(column).is_some() || self.scalars.iter().any(|of| of.column == column)
    }

    /// The size of all values before compression.
    pub fn value_bytes(&self) -> u64 {
        self.column_bytes.iter().map(|(_, bytes)| bytes).sum()
    }

    /// The part of that in scalar columns.
    pub fn scalar_bytes(&self) -> u64 {
        let is_scalar = |column| self.scalars.iter().any(|of| of.column == column);
        self.column_bytes
            .iter()
            .filter(|(column, _)| is_scalar(*column))
            .map(|(_, bytes)| bytes)
            .sum()
    }

    /// The part of that for one row, on average.
    pub fn usual_scalar_bytes(&self) -> usize {
        usize::try_from(self.scalar_bytes() / self.order.places.len().max(1) as u64)
            .unwrap_or(usize::MAX)
    }

    /// How many of some columns it has, and the bytes of a usual piece of each together.
    pub fn piece_sizes(&self, is_wanted: &dyn Fn(ColumnId) -> bool) -> (u64, u64) {
        let all = 0..self.order.len();
        let vectors = self.vectors.iter().map(|of| (of.column, of.pieces(all.clone())));
        let scalars = self.scalars.iter().map(|of| (of.column, of.pieces(all.clone())));
        let wanted = vectors.chain(scalars).filter(|(column, _)| is_wanted(*column));
        let sizes = wanted
            .map(|(_, pieces)| self.pack.bytes_of(pieces.clone()) / pieces.len().max(1) as u64);
        sizes.fold((0, 0), |(count, sum), bytes| (count + 1, sum + bytes))
    }

    /// The position of a row in the order in which the values are stored.
    pub fn position_of(&self, row: u32) -> u32 {
        self.order.places[row as usize]
    }

    /// The row at a position of the order in which most values are stored.
    pub fn stored_row(&self, position: u32) -> u32 {
        self.order.row_at(self.order.first + position)
    }

    /// A range of the rows of a shared segment. Its pack has them in order, without lists.
    pub(crate) fn window(&self, rows: Range<u32>) -> Self {
        let vectors = self.vectors.iter().map(|of| {
            assert!(of.lists.is_none(), "the pack of a shared segment has no lists");
            let (order, starts) = (of.order.window(&rows), of.starts.clone());
            FarVectors { order, starts, lists: None, curves: Vec::new(), ..*of }
        });
        let share = |bytes: u64| bytes / u64::from(self.order.len()) * rows.len() as u64;
        Self {
            pack: Arc::clone(&self.pack),
            vectors: vectors.collect(),
            scalars: self.scalars.clone(),
            order: self.order.window(&rows),
            column_bytes: self.column_bytes.iter().map(|(id, of)| (*id, share(*of))).collect(),
        }
    }

    /// The measured recall of a vector column by effort. Empty if it has no lists.
    pub fn calibration(&self, column: ColumnId) -> &[(u32, f32)] {
        self.vectors(column).and_then(|of| of.curves.first()).map_or(&[], |curve| &curve.points)
    }

    pub(crate) fn vectors(&self, column: ColumnId) -> Option<&FarVectors> {
        self.vectors.iter().find(|of| of.column == column)
    }

    pub(crate) fn piece(&self, number: u32) -> Piece<'_> {
        Piece { pack: &self.pack, number }
    }

    /// Counts a read of a row's values, for warm-up.
    pub(crate) fn count_read(&self, row: u32) {
        let first = self.vectors.first();
        let list = first.map(|of| of.list_of(of.order.places[row as usize]));
        self.pack.count_read(list.unwrap_or(0));
    }

    /// The error for a piece that has passed its checksum, and is not what the head says.
    pub(crate) fn wrong(&self, piece: u32) -> Error {
        Error::corrupt(format!("piece {piece} of pack {} contradicts its head", self.pack.name()))
    }
}

impl FarVectors {
    /// The rows that a search may find.
    pub(crate) fn allowed<'a>(&'a self, mask: Option<&'a Bitmap>, count: u64) -> Allowed<'a> {
        Allowed { mask: mask.map(|mask| (mask, count)), rows: &self.order.rows }
    }

    /// The size of all its vectors.
    pub(crate) fn bytes(&self) -> u64 {
        u64::from(self.order.len()) * self.kind.row_bytes() as u64
    }

    /// The pack's number for the list that has a place.
    pub(crate) fn list_of(&self, place: u32) -> usize {
        self.first_list + self.lists.as_ref().map_or(0, |lists| lists.list_of(place))
    }

    /// The pieces of a list's codes, each with its places.
    pub(crate) fn code_pieces(
        &self,
        lists: &FarLists,
        list: u32,
    ) -> impl Iterator<Item = (u32, Range<u32>)> + use<> {
        let (places, rows) = (lists.places(list), self.code_rows);
        let firsts = places.clone().step_by(rows as usize);
        (self.starts[list as usize]..)
            .zip(firsts.map(move |at| at..places.end.min(at.saturating_add(rows))))
    }

    /// The pieces of the vectors at some places.
    pub(crate) fn pieces(&self, places: Range<u32>) -> Range<u32> {
        self.piece_of(places.start)..self.piece_of(0) + places.end.div_ceil(self.piece_rows)
    }

    /// The piece with the vector at a place.
    pub(crate) fn piece_of(&self, place: u32) -> u32 {
        self.starts[self.starts.len() - 1] + place / self.piece_rows
    }

    /// The places of a piece of vectors.
    pub(crate) fn places(&self, piece: u32) -> Range<u32> {
        let first = (piece - self.piece_of(0)) * self.piece_rows;
        first..self.order.len().min(first.saturating_add(self.piece_rows))
    }

    /// The vectors and the norms in a piece. None if it has another size.
    pub(crate) fn split<'a>(&self, piece: u32, content: &'a Bytes) -> Option<(&'a [u8], &'a [u8])> {
        let rows = self.places(piece).len();
        let (vectors, norms) = content.split_at_checked(rows * self.kind.row_bytes())?;
        (norms.len() == rows * usize::from(self.has_norms) * size_of::<f32>())
            .then_some((vectors, norms))
    }
}

impl FarScalars {
    /// The position among its pieces of the one that has a place.
    pub(crate) fn position(&self, place: u32) -> usize {
        self.starts.partition_point(|start| *start <= place) - 1
    }

    /// The piece with the value at a place.
    pub(crate) fn piece_of(&self, place: u32) -> u32 {
        self.first_piece + u32::try_from(self.position(place)).expect("fewer pieces than rows")
    }

    /// The pieces of the values at some places.
    pub(crate) fn pieces(&self, places: Range<u32>) -> Range<u32> {
        let last = places.end.checked_sub(1).filter(|last| *last >= places.start);
        last.map_or(0..0, |last| self.piece_of(places.start)..self.piece_of(last) + 1)
    }

    /// The places of a piece.
    pub(crate) fn places(&self, piece: u32) -> Range<u32> {
        let at = (piece - self.first_piece) as usize;
        self.starts[at]..self.starts[at + 1]
    }
}

impl Order {
    fn window(&self, rows: &Range<u32>) -> Self {
        let places = self.places.slice(rows.start as usize, rows.len());
        Self { places, rows: self.rows.clone(), first: rows.start }
    }

    /// The places of its rows.
    pub(crate) fn span(&self) -> Range<u32> {
        let len = u32::try_from(self.places.len()).expect("a segment's rows have 32-bit offsets");
        self.first..self.first + len
    }

    /// The row at one of its places.
    pub(crate) fn row_at(&self, place: u32) -> u32 {
        self.rows[place as usize] - self.first
    }

    pub(crate) fn len(&self) -> u32 {
        u32::try_from(self.rows.len()).expect("a segment's rows have 32-bit offsets")
    }
}
