//! The rows and queries. Each row has a rank in two orders, and a filter selects a prefix of one
//! order.

use super::Args;
use crate::ann::{Spread, hold_out, order, stored};
use std::path::PathBuf;
use vicinal_client::{
    Client, Collection, CollectionSpec, FlushUntil, Rows, ScalarType, Vectors as Sent,
    WriterOptions,
};
use vicinal_files::{Matrix, Role, VectorFile};
use vicinal_index::Vectors;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::{indexing, output};

/// Number of distinct values in the filter columns.
pub(super) const PLACES: u32 = 10_000;

/// Rows that are read or sent at once.
const ROWS_AT_ONCE: usize = 4_096;

/// The name of the vector column.
pub(super) const VECTOR: &str = "vector";

/// Rows and queries.
pub(super) struct RecallData {
    vectors: Vectors,
    /// One value per row, 0 to [`PLACES`]. The rows below any threshold are scattered.
    strewn: Vec<i32>,
    /// Like `strewn`, but the rows below a threshold form clumps of nearby rows.
    clump: Vec<i32>,
    /// The queries of each file.
    pub(super) sets: Vec<(PathBuf, Matrix<f32>)>,
}

/// Rows and queries as they were read or made up.
pub(super) struct Source {
    /// What errors call the rows.
    pub(super) name: PathBuf,
    pub(super) base: Matrix<f32>,
    /// The queries by their name.
    pub(super) sets: Vec<(PathBuf, Matrix<f32>)>,
}

impl Source {
    fn new(args: &Args) -> Result<Self, Failure> {
        let limit = args.limit.unwrap_or(usize::MAX);
        if limit == 0 {
            return Err(Failure::new("--limit is at least 1"));
        }
        if let Some(case) = args.made_up {
            return Ok(case.make(limit));
        }
        let name = args.base.clone().expect("clap requires --base without --made-up");
        let mut base =
            VectorFile::open(&name, Role::Rows, None)?.read_some(limit, &mut |_| true)?;
        let mut sets = Vec::new();
        if let Some(count) = args.hold_out {
            sets.push((name.clone(), hold_out(&mut base, count, &name)?));
        }
        for path in &args.query {
            sets.push((path.clone(), VectorFile::open(path, Role::Queries, None)?.read()?));
        }
        Ok(Self { name, base, sets })
    }
}

impl RecallData {
    /// Reads or makes up what the flags name.
    pub(super) fn read(args: &Args) -> Result<Self, Failure> {
        let Source { name, base, mut sets } = Source::new(args)?;
        for (_, queries) in &mut sets {
            queries.rows = queries.rows.min(args.queries_max);
            queries.values.truncate(queries.rows * queries.dim);
        }
        let vectors = stored(&name, &base, args.element, args.metric)?;
        let places = |spread| places(&order(&vectors, spread));
        let (strewn, clump) = (places(Spread::Strewn), places(Spread::Clumped));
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

/// The rank of each row in an order, scaled to [`PLACES`].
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
