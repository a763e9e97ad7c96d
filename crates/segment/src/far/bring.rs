//! Fetches the far values of some rows. Answers, gets, scrolls, exports and updates all use this.

use crate::columns;
use crate::fetch::{Source, by_block};
use crate::pack::{FarColumns, FarScalars, FarVectors};
use crate::rows::{Rows, VectorPart};
use arrow_array::{Array as _, ArrayRef};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use vicinal_index::Vectors;
use vicinal_tier::{Caching, Fetcher};
use vicinal_types::{ColumnId, Result};

/// The pieces of one round have about so many bytes, which bounds what it keeps.
const ROUND_BYTES: u64 = 32 << 20;

/// Copies of some far rows, in which the wanted columns are near.
#[derive(Debug, Default)]
pub struct Brought {
    blocks: Vec<Rows>,
    /// For each of the first sources, its block and row here. None if it needed nothing.
    places: Vec<Option<(usize, u32)>>,
}

/// The wanted values of one column of one block, while they come in.
struct Gathering<'a> {
    far: &'a FarColumns,
    values: Values<'a>,
}

enum Values<'a> {
    Vectors {
        of: &'a FarVectors,
        bytes: Vec<u8>,
        norms: Vec<f32>,
    },
    /// The wanted values of each piece, and where each row is among them.
    Scalars {
        of: &'a FarScalars,
        arrays: Vec<ArrayRef>,
        places: Vec<(usize, usize)>,
    },
}

/// The rows that are wanted of a piece: the position of each among the wanted ones, and in the piece.
type Picks = Vec<(usize, u32)>;

/// Fetches the wanted far columns of the sources, all in one trip unless they are many. It stops
/// early once more than `bytes_max` have come.
///
/// # Errors
/// As [`Fetcher::each`].
pub fn bring(
    sources: &[Source<'_>],
    is_wanted: &dyn Fn(ColumnId) -> bool,
    bytes_max: usize,
    (fetcher, caching): (&Fetcher, Caching),
) -> Result<Brought> {
    let (mut brought, mut bytes) = (Brought::default(), 0);
    while brought.len() < sources.len() && bytes <= bytes_max {
        let rest = &sources[brought.len()..];
        let (count, piece_bytes) = round(rest, is_wanted);
        let caching = if piece_bytes > Caching::LONG_BYTES { Caching::Neither } else { caching };
        bytes += brought.add(&rest[..count], is_wanted, (fetcher, caching))?;
    }
    Ok(brought)
}

/// How many of the sources go into one round, and the bytes of their pieces.
fn round(sources: &[Source<'_>], is_wanted: &dyn Fn(ColumnId) -> bool) -> (usize, u64) {
    let (mut seen, mut bytes) = (BTreeSet::new(), 0);
    for (at, (rows, row)) in sources.iter().enumerate() {
        let Some(far) = rows.far.as_deref() else { continue };
        let vectors = far.vectors.iter().filter(|of| is_wanted(of.column));
        let vectors = vectors.map(|of| far.piece(of.piece_of(of.order.places[*row as usize])));
        let place = far.order.places[*row as usize];
        let scalars = far.scalars.iter().filter(|of| is_wanted(of.column));
        let scalars = scalars.map(|of| (of.piece_of(place), of.sizes[of.position(place)].into()));
        let pieces = vectors.map(|piece| (piece.number, piece.bytes())).chain(scalars);
        let new = pieces.filter(|(piece, _)| seen.insert((std::ptr::from_ref(far), *piece)));
        bytes += new.map(|(_, bytes)| bytes).sum::<u64>();
        if bytes >= ROUND_BYTES {
            return (at + 1, bytes);
        }
    }
    (sources.len(), bytes)
}

impl Brought {
    /// The number of sources that it covers. These are the first.
    pub fn len(&self) -> usize {
        self.places.len()
    }

    /// Whether it covers no source.
    pub fn is_empty(&self) -> bool {
        self.places.is_empty()
    }

    /// The copy of the source at a position, if it needed one.
    pub fn copy(&self, at: usize) -> Option<Source<'_>> {
        self.places[at].map(|(block, row)| (&self.blocks[block], row))
    }

    /// The sources that it covers, with copies in the place of far ones.
    pub fn sources<'a>(&'a self, sources: &[Source<'a>]) -> Vec<Source<'a>> {
        (0..self.len()).map(|at| self.copy(at).unwrap_or(sources[at])).collect()
    }

    /// Fetches one round. Returns the bytes of the far values.
    fn add(
        &mut self,
        sources: &[Source<'_>],
        is_wanted: &dyn Fn(ColumnId) -> bool,
        (fetcher, caching): (&Fetcher, Caching),
    ) -> Result<usize> {
        let (blocks, places) = by_block(sources);
        let mut picked = vec![Vec::new(); blocks.len()];
        let lacks: Vec<_> = blocks.iter().map(|rows| rows.far_columns().any(is_wanted)).collect();
        let mut numbers = vec![None; blocks.len()];
        let far = (0..blocks.len()).filter(|at| lacks[*at]);
        far.zip(self.blocks.len()..).for_each(|(at, number)| numbers[at] = Some(number));
        for ((block, _), (_, row)) in places.into_iter().zip(sources) {
            let at = u32::try_from(picked[block].len()).expect("a request has few rows");
            self.places.push(numbers[block].map(|number| (number, at)));
            picked[block].extend(lacks[block].then_some(*row));
        }
        let wanted = blocks.into_iter().zip(picked).filter(|(_, picked)| !picked.is_empty());
        let wanted: Vec<_> = wanted.collect();
        let mut columns: Vec<Vec<_>> =
            wanted.iter().map(|of| Gathering::all(of.0, &of.1, is_wanted)).collect();
        let (mut pieces, mut asked) = (Vec::new(), Vec::new());
        for (block, (of_block, (_, picked))) in columns.iter().zip(&wanted).enumerate() {
            for (column, gathering) in of_block.iter().enumerate() {
                for (piece, picks) in gathering.picks(picked) {
                    pieces.push(gathering.far.piece(piece));
                    asked.push((block, column, picks));
                }
            }
        }
        fetcher.each(&pieces, caching, &mut |at, content| {
            let (block, column, picks) = &asked[at];
            columns[*block][*column].take(pieces[at].number, picks, content)
        })?;
        let mut bytes = 0;
        for ((rows, picked), columns) in wanted.iter().zip(columns) {
            let mut copy = rows.take_near(picked, is_wanted);
            bytes += columns.into_iter().map(|column| column.finish(&mut copy)).sum::<usize>();
            self.blocks.push(copy);
        }
        Ok(bytes)
    }
}

impl<'a> Gathering<'a> {
    /// The wanted far columns of a block, for some of its rows.
    fn all(rows: &'a Rows, picked: &[u32], is_wanted: &dyn Fn(ColumnId) -> bool) -> Vec<Self> {
        let Some(far) = rows.far.as_deref() else { return Vec::new() };
        picked.iter().for_each(|row| far.count_read(*row));
        let count = picked.len();
        let vectors = far.vectors.iter().filter(|of| is_wanted(of.column)).map(|of| {
            let norms = vec![0.0; if of.has_norms { count } else { 0 }];
            Values::Vectors { of, bytes: vec![0; count * of.kind.row_bytes()], norms }
        });
        let scalars = far.scalars.iter().filter(|of| is_wanted(of.column));
        let scalars = scalars.map(|of| Values::Scalars {
            of,
            arrays: Vec::new(),
            places: vec![(0, 0); count],
        });
        vectors.chain(scalars).map(|values| Self { far, values }).collect()
    }

    /// The pieces that have some rows.
    fn picks(&self, rows: &[u32]) -> BTreeMap<u32, Picks> {
        let mut pieces: BTreeMap<u32, Picks> = BTreeMap::new();
        for (at, row) in rows.iter().enumerate() {
            let (piece, place, first) = match &self.values {
                Values::Vectors { of, .. } => {
                    let place = of.order.places[*row as usize];
                    (of.piece_of(place), place, of.places(of.piece_of(place)).start)
                }
                Values::Scalars { of, .. } => {
                    let place = self.far.order.places[*row as usize];
                    (of.piece_of(place), place, of.starts[of.position(place)])
                }
            };
            pieces.entry(piece).or_default().push((at, place - first));
        }
        pieces
    }

    fn take(&mut self, piece: u32, picks: &Picks, content: &Bytes) -> Result<()> {
        match &mut self.values {
            Values::Vectors { of, bytes, norms } => {
                let (vectors, stored) =
                    of.split(piece, content).ok_or_else(|| self.far.wrong(piece))?;
                let width = of.kind.row_bytes();
                for &(to, from) in picks {
                    bytes[to * width..][..width]
                        .copy_from_slice(&vectors[from as usize * width..][..width]);
                    if let Some(norm) = stored.as_chunks().0.get(from as usize) {
                        norms[to] = f32::from_le_bytes(*norm);
                    }
                }
            }
            Values::Scalars { of, arrays, places } => {
                let array = scalars_in(self.far, of, piece, content)?;
                picks.iter().enumerate().for_each(|(at, (to, _))| places[*to] = (arrays.len(), at));
                arrays.push(columns::take(
                    &array,
                    &picks.iter().map(|(_, from)| *from).collect::<Vec<_>>(),
                ));
            }
        }
        Ok(())
    }

    /// Adds the column to a copy of its rows. Returns its bytes.
    fn finish(self, copy: &mut Rows) -> usize {
        match self.values {
            Values::Vectors { of, bytes, norms } => {
                let len = bytes.len();
                let vectors = Vectors::new(of.kind, bytes.into()).expect("whole vectors");
                copy.vectors.push((
                    of.column,
                    VectorPart::new(vectors, of.has_norms.then(|| norms.into())),
                ));
                len
            }
            Values::Scalars { of, arrays, places } => {
                let array = columns::interleave(&arrays.iter().collect::<Vec<_>>(), &places);
                let len = columns::values_bytes(&array, 0..array.len());
                copy.scalars.push((of.column, array));
                len
            }
        }
    }
}

/// The values in a piece of a scalar column.
pub(super) fn scalars_in(
    far: &FarColumns,
    of: &FarScalars,
    piece: u32,
    content: &Bytes,
) -> Result<ArrayRef> {
    let array = columns::format::decode(content).ok();
    array.filter(|array| array.len() == of.places(piece).len()).ok_or_else(|| far.wrong(piece))
}
