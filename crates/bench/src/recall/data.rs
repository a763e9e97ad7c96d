//! The rows, each with its place in two orders whose beginnings are filters, and queries.

use super::Args;
use crate::ann::{hold_out, order, stored};
use std::path::{Path, PathBuf};
use vicinal_client::{
    Client, Collection, CollectionSpec, ElementType, FlushUntil, Rows, ScalarType, Vectors as Sent,
    WriterOptions,
};
use vicinal_files::npy::{self, Matrix};
use vicinal_files::{Columns, Source, convert};
use vicinal_index::Vectors;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::{indexing, output};

/// Values of the columns that filters compare with.
pub(super) const PLACES: u32 = 10_000;

/// Rows that are read or sent at once.
const ROWS_AT_ONCE: usize = 4_096;

/// The name of the vector column.
pub(super) const VECTOR: &str = "vector";

/// Rows and queries.
pub(super) struct Data {
    vectors: Vectors,
    /// By row, 0 to [`PLACES`]: rows below a value are strewn over all.
    strewn: Vec<i32>,
    /// The same of rows near each other.
    clump: Vec<i32>,
    /// The queries of each file.
    pub(super) sets: Vec<(PathBuf, Matrix<f32>)>,
}

impl Data {
    /// Reads what the flags name.
    pub(super) fn read(args: &Args) -> Result<Self, Failure> {
        let mut base = read_base(&args.base, args.limit.unwrap_or(usize::MAX))?;
        let mut sets = Vec::new();
        if let Some(count) = args.hold_out {
            sets.push((args.base.clone(), hold_out(&mut base, count, &args.base)?));
        }
        for path in &args.query {
            sets.push((path.clone(), npy::read_f32(path)?));
        }
        for (_, queries) in &mut sets {
            queries.rows = queries.rows.min(args.queries_max);
            queries.values.truncate(queries.rows * queries.dim);
        }
        let vectors = stored(&args.base, &base, args.element, args.metric)?;
        let places = |is_clumped| places(&order(&vectors, is_clumped));
        let (strewn, clump) = (places(false), places(true));
        Ok(Self { vectors, strewn, clump, sets })
    }

    /// Makes a collection of the rows and waits until all have their index.
    pub(super) async fn load(&self, client: &Client, name: &str) -> Result<Collection, Failure> {
        let kind = self.vectors.vector_type();
        let spec = CollectionSpec::new(name).vector(VECTOR, kind);
        let spec = spec.column("strewn", ScalarType::Int32).column("clump", ScalarType::Int32);
        client.create(spec).await?;
        let collection = client.collection(name);
        let options = WriterOptions { batch_rows: ROWS_AT_ONCE, ..WriterOptions::default() };
        let mut writer = collection.writer(options);
        let rows = self.vectors.len() as usize;
        for first in (0..rows).step_by(ROWS_AT_ONCE) {
            let range = first..rows.min(first + ROWS_AT_ONCE);
            let bytes = range.start * kind.row_bytes()..range.end * kind.row_bytes();
            let vectors = Sent::packed(kind.element(), self.vectors.bytes().slice(bytes));
            let ids: Vec<i64> = (0..).skip(range.start).take(range.len()).collect();
            let rows = Rows::new(ids).vectors(VECTOR, vectors);
            let rows = rows.column("strewn", self.strewn[range.clone()].to_vec());
            writer.push(rows.column("clump", self.clump[range].to_vec())).await?;
        }
        writer.finish().await?;
        collection.flush(FlushUntil::Sealed).await?;
        indexing::wait(&collection).await?;
        output::note(format_args!("{rows} rows are indexed"));
        Ok(collection)
    }
}

/// The first rows of a file of any kind, as floats.
fn read_base(path: &Path, rows_max: usize) -> Result<Matrix<f32>, Failure> {
    let mut source = Source::open(path)?;
    let Some(column) = source.layout().vectors.first().cloned() else {
        return Err(Failure::file(path, "it has no vectors"));
    };
    source.read_only(Columns { vectors: vec![column.clone()], scalars: Vec::new() });
    let (mut rows, mut values) = (0, Vec::new());
    while rows < rows_max
        && let Some(read) = source.next_rows(ROWS_AT_ONCE.min(rows_max - rows))?
    {
        rows += read.len();
        let Some(vectors) = read.vector_column(&column.name) else { break };
        let floats = convert(&column.name, vectors, ElementType::F32)?;
        let bytes = floats.bytes().as_chunks::<4>().0.iter();
        values.extend(bytes.map(|bytes| f32::from_le_bytes(*bytes)));
    }
    Ok(Matrix { rows, dim: column.dim as usize, values })
}

/// The place of each row in an order, as a part of [`PLACES`].
fn places(order: &[u32]) -> Vec<i32> {
    let mut places = vec![0; order.len()];
    for (place, row) in order.iter().enumerate() {
        let part = place * PLACES as usize / order.len();
        places[*row as usize] = i32::try_from(part).unwrap_or(i32::MAX);
    }
    places
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_share_of_the_places_is_a_share_of_the_rows() {
        let places = places(&[3, 1, 0, 2]);
        assert_eq!(places, [5_000, 2_500, 7_500, 0]);
    }
}
