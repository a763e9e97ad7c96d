//! Samples rows and queries for tuning, from a file or from a collection on a server.

use super::settings::Settings;
use bytes::{Bytes, BytesMut};
use std::path::Path;
use vicinal_bench::{Dataset, stored};
use vicinal_client::{Collection, ElementType, Metric, VectorType};
use vicinal_files::{Role, VectorFile};
use vicinal_index::Vectors;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// Minimum rows for tuning. With fewer, no index differs from a scan.
const ROWS_MIN: u32 = 256;

/// How a column stores the vectors of a file.
#[derive(Clone, Copy, Debug)]
pub(super) struct Storage {
    /// `None` uses the file's type, except that bytes become floats, as in `vicinal import`.
    pub(super) element: Option<ElementType>,
    pub(super) metric: Metric,
}

/// A vector column on a server.
pub(super) struct LiveColumn<'a> {
    pub(super) name: &'a str,
    pub(super) kind: VectorType,
    pub(super) rows: u64,
}

/// A sample of a column's vectors.
pub(super) struct Sample {
    vectors: Vectors,
    /// Total rows in the source.
    pub(super) all_rows: u64,
}

impl Sample {
    /// Samples rows evenly from a whole file.
    pub(super) fn of_file(
        path: &Path,
        mut file: VectorFile,
        to: Storage,
        rows_max: usize,
    ) -> Result<Self, Failure> {
        let all_rows = file.count()?;
        let element = to.element.unwrap_or(file.element(to.metric));
        let wanted = all_rows.min(rows_max as u64);
        let bar = output::bar(all_rows, "reading");
        let matrix = file.read_some(rows_max, &mut |row| {
            bar.set_position(row);
            is_chosen(row, wanted, all_rows)
        })?;
        bar.finish_and_clear();
        Ok(Self { vectors: stored(path, &matrix, element, to.metric)?, all_rows })
    }

    /// Samples a collection. A scroll is ordered by id hash, so its first rows are a fair sample.
    pub(super) async fn of_collection(
        collection: &Collection,
        LiveColumn { name: column, kind, rows: all_rows }: LiveColumn<'_>,
        rows_max: usize,
    ) -> Result<Self, Failure> {
        let columns = collection.describe().await?.spec.unwrap_or_default().vectors;
        let (all_rows, pages) = if columns.iter().any(|of| of.name == column && of.nullable) {
            let filter = format!("`{column}` is not null");
            (
                collection.count_where(filter.as_str()).await?,
                collection.scroll().filter(filter.as_str()),
            )
        } else {
            (all_rows, collection.scroll())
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

    /// Adds queries and their true neighbours. The queries come from a file, or are held out from
    /// the sample.
    pub(super) fn with_queries(
        self,
        path: Option<&Path>,
        settings: &Settings,
        pool: &rayon::ThreadPool,
    ) -> Result<Dataset, Failure> {
        let (kind, rows) = (self.kind(), self.vectors.len());
        if rows < ROWS_MIN {
            return Err(Failure::new(format!(
                "{rows} rows are searched in no time by any index; give {ROWS_MIN} or more"
            )));
        }
        let (vectors, queries) = match path {
            Some(path) => {
                let to = Storage { element: Some(kind.element()), metric: kind.metric() };
                let file = VectorFile::open(path, Role::Queries, None)?;
                let queries = Self::of_file(path, file, to, settings.queries)?.vectors;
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
        Ok(Dataset::new(vectors, queries, settings.k, pool))
    }
}

/// Whether `row` is among `wanted` rows spread evenly over `all`.
fn is_chosen(row: u64, wanted: u64, all: u64) -> bool {
    let before = |row: u64| u128::from(row) * u128::from(wanted) / u128::from(all.max(1));
    before(row + 1) > before(row)
}

/// Holds out evenly spread rows as queries, at most a quarter of all rows.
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
