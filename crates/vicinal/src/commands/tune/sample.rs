//! Rows and queries to try indexes on: of a file, or of a collection on a server.

use super::settings::Settings;
use crate::failure::Failure;
use crate::output;
use bytes::{Bytes, BytesMut};
use std::path::Path;
use vicinal_bench::{Data, stored};
use vicinal_client::{Collection, ElementType, Metric, VectorType, proto};
use vicinal_files::npy::Matrix;
use vicinal_files::{Columns, Source, VectorLayout};
use vicinal_index::Vectors;

/// Rows read at once.
const CHUNK_ROWS: usize = 8_192;

/// Rows below which nothing is to be learned: every index is as good as a scan.
const ROWS_MIN: u32 = 256;

/// How a column stores the vectors of a file.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stored {
    /// None: as the file does, but bytes as floats, like `vicinal import`.
    pub(super) element: Option<ElementType>,
    pub(super) metric: Metric,
}

/// Vectors of a column, some of all there are.
pub(super) struct Sample {
    vectors: Vectors,
    /// Rows that there are.
    pub(super) all_rows: u64,
}

impl Sample {
    /// Rows of a file, strewn over all of it.
    pub(super) fn of_file(
        path: &Path,
        column: Option<&str>,
        to: Stored,
        rows_max: usize,
    ) -> Result<Self, Failure> {
        let mut source = Source::open(path)?;
        let all_rows = source.layout().rows;
        let column = column_of(path, &source, column)?.clone();
        source.read_only(Columns { vectors: vec![column.clone()], scalars: Vec::new() });
        let VectorLayout { name, dim, element } = column;
        let (dim, is_bytes) = (dim as usize, element == ElementType::U8);
        let element = to.element.unwrap_or(if is_bytes { ElementType::F32 } else { element });
        let wanted = all_rows.min(rows_max as u64);
        let bar = output::bar(all_rows, "reading");
        let (mut values, mut row) = (Vec::new(), 0_u64);
        while let Some(rows) = source.next_rows(CHUNK_ROWS)? {
            let vectors = rows.vector_column(&name).and_then(|vectors| vectors.to_f32());
            let vectors = vectors.ok_or_else(|| Failure::file(path, "a chunk has no vectors"))?;
            for vector in vectors.chunks_exact(dim) {
                if is_chosen(row, wanted, all_rows) {
                    values.extend_from_slice(vector);
                }
                row += 1;
            }
            bar.set_position(row);
        }
        bar.finish_and_clear();
        let matrix = Matrix { rows: values.len() / dim, dim, values };
        Ok(Self { vectors: stored(path, &matrix, element, to.metric)?, all_rows })
    }

    /// Rows of a collection. A scroll goes by the hashes of the ids, so that the first
    /// rows are as good a sample as any.
    pub(super) async fn of_collection(
        collection: &Collection,
        described: &proto::DescribeCollectionResponse,
        (column, kind): (&str, VectorType),
        rows_max: usize,
    ) -> Result<Self, Failure> {
        let mut columns = described.spec.iter().flat_map(|spec| &spec.vectors);
        let (all_rows, pages) = if columns.any(|of| of.name == column && of.nullable) {
            let filter = format!("`{column}` is not null");
            (
                collection.count_where(filter.as_str()).await?,
                collection.scroll().filter(filter.as_str()),
            )
        } else {
            (described.rows, collection.scroll())
        };
        let wanted = usize::try_from(all_rows).unwrap_or(usize::MAX).min(rows_max);
        let bytes_max = wanted * kind.row_bytes();
        let bar = output::bar(wanted as u64, "reading");
        let page_rows = (4 << 20) / kind.row_bytes().max(1);
        let page_rows = u32::try_from(page_rows.clamp(1, 4_096)).unwrap_or(1);
        let mut pages = pages.columns([column]).page_rows(page_rows);
        let mut bytes = BytesMut::new();
        while bytes.len() < bytes_max
            && let Some(rows) = pages.next_page().await?
        {
            let vectors = rows.vector_column(column);
            let vectors = vectors.ok_or_else(|| Failure::new("the server sent no vectors"))?;
            bytes.extend_from_slice(vectors.bytes());
            bar.set_position((bytes.len() / kind.row_bytes()) as u64);
        }
        bar.finish_and_clear();
        bytes.truncate(bytes_max);
        let vectors = Vectors::new(kind, bytes.freeze());
        let vectors = vectors.map_err(|error| Failure::new(format!("the rows: {error}")))?;
        Ok(Self { vectors, all_rows })
    }

    /// The type of the vectors.
    pub(super) fn kind(&self) -> VectorType {
        self.vectors.vector_type()
    }

    /// The rows with queries, of a file or taken out of them, and their true neighbours.
    pub(super) fn with_queries(
        self,
        path: Option<&Path>,
        settings: &Settings,
        pool: &rayon::ThreadPool,
    ) -> Result<Data, Failure> {
        let (kind, rows) = (self.kind(), self.vectors.len());
        if rows < ROWS_MIN {
            return Err(Failure::new(format!(
                "{rows} rows are searched in no time by any index; give {ROWS_MIN} or more"
            )));
        }
        let (vectors, queries) = match path {
            Some(path) => {
                let to = Stored { element: Some(kind.element()), metric: kind.metric() };
                let queries = Self::of_file(path, None, to, settings.queries)?.vectors;
                if queries.vector_type() != kind {
                    let (found, expected) = (queries.vector_type().dim(), kind.dim());
                    let reason = format!("queries have {found} dimensions, the rows {expected}");
                    return Err(Failure::file(path, reason));
                }
                (self.vectors, queries)
            }
            None => held_out(&self.vectors, settings.queries),
        };
        if settings.k > vectors.len() as usize {
            let (k, rows) = (settings.k, vectors.len());
            return Err(Failure::new(format!("k {k} is more than the {rows} rows")));
        }
        Ok(Data::new(vectors, queries, settings.k, pool))
    }
}

/// Whether one of `wanted` rows, spread evenly over `all`, is this one.
fn is_chosen(row: u64, wanted: u64, all: u64) -> bool {
    let before = |row: u64| u128::from(row) * u128::from(wanted) / u128::from(all.max(1));
    before(row + 1) > before(row)
}

/// Takes rows out as queries, spread over all; a quarter of them at most.
fn held_out(vectors: &Vectors, wanted: usize) -> (Vectors, Vectors) {
    let rows = u64::from(vectors.len());
    let wanted = (wanted as u64).min(rows / 4);
    let part = |held: bool| {
        let rows =
            (0..vectors.len()).filter(|row| is_chosen(u64::from(*row), wanted, rows) == held);
        let bytes: Vec<u8> = rows.flat_map(|row| vectors.row(row)).copied().collect();
        Vectors::new(vectors.vector_type(), Bytes::from(bytes)).expect("whole rows")
    };
    (part(false), part(true))
}

/// The vector column of that name, or the only one.
fn column_of<'a>(
    path: &Path,
    source: &'a Source,
    name: Option<&str>,
) -> Result<&'a VectorLayout, Failure> {
    let columns = &source.layout().vectors;
    let names = || columns.iter().map(|column| column.name.as_str()).collect::<Vec<_>>().join(", ");
    let found = match name {
        Some(name) => columns.iter().find(|column| column.name == name),
        None if columns.len() == 1 => columns.first(),
        None if columns.is_empty() => {
            return Err(Failure::file(
                path,
                "no list column has equally many numbers in every row",
            ));
        }
        None => {
            let reason = format!("it has the vector columns {}; say which with --column", names());
            return Err(Failure::file(path, reason));
        }
    };
    found.ok_or_else(|| {
        let name = name.unwrap_or_default();
        Failure::file(path, format!("there is no vector column `{name}`, but {}", names()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chosen_rows_are_as_many_as_wanted_and_spread() {
        let check = |wanted: u64, all: u64, expected: &[u64]| {
            let rows: Vec<_> = (0..all).filter(|row| is_chosen(*row, wanted, all)).collect();
            assert_eq!(rows, expected, "{wanted} of {all}");
        };
        check(3, 9, &[2, 5, 8]);
        check(4, 4, &[0, 1, 2, 3]);
        check(0, 4, &[]);
        let count = (0..1_000_003).filter(|row| is_chosen(*row, 1_001, 1_000_003)).count();
        assert_eq!(count, 1_001);
    }

    #[test]
    fn queries_are_not_among_the_rows() {
        let kind = VectorType::new(1, ElementType::U8, Metric::L2).expect("a right type");
        let vectors = Vectors::new(kind, (0..200).collect::<Vec<u8>>().into()).expect("rows");
        let (rows, queries) = held_out(&vectors, 20);
        assert_eq!((rows.len(), queries.len()), (180, 20));
        let mut all: Vec<u8> = rows.bytes().iter().chain(queries.bytes()).copied().collect();
        all.sort_unstable();
        assert_eq!(all, (0..200).collect::<Vec<u8>>());
        assert_eq!(held_out(&vectors, 1_000).1.len(), 50, "rows must be left");
    }
}
