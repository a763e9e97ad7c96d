//! Reads the rows of the examples.

use std::error::Error;
use vicinal_index::{Index, IndexParams, Neighbor, Progress, Scratch, Search, Vectors};
use vicinal_types::{Cancel, ElementType, Metric, VectorType};

pub(crate) type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// So many rows behind the wanted ones are the queries.
pub(crate) const QUERIES: usize = 500;

/// Rows, queries, and the ten nearest rows of each query.
pub(crate) struct Data {
    pub(crate) rows: Vectors,
    pub(crate) queries: Vectors,
    pub(crate) truth: Vec<Vec<Neighbor>>,
    pub(crate) pool: rayon::ThreadPool,
}

impl Data {
    /// Reads a `.npy` file of bytes (as f32, by L2) or halves (by cosine).
    pub(crate) fn read(path: &str, rows: usize) -> Result<Self> {
        let file = std::fs::read(path)?;
        let header = 10 + usize::from(u16::from_le_bytes([file[8], file[9]]));
        let (text, values) = (String::from_utf8_lossy(&file[..header]), &file[header..]);
        let shape = text.split("'shape': (").nth(1).ok_or("no shape")?;
        let dim: u32 = shape.split([',', ')']).nth(1).ok_or("no dimension")?.trim().parse()?;
        let first = |bytes: usize| values.get(..bytes).ok_or("the file has too few rows");
        let (kind, bytes) = if text.contains("'|u1'") {
            let kind = VectorType::new(dim, ElementType::F32, Metric::L2)?;
            let values = first((rows + QUERIES) * kind.dim())?;
            (kind, values.iter().flat_map(|value| f32::from(*value).to_le_bytes()).collect())
        } else if text.contains("'<f2'") {
            let kind = VectorType::new(dim, ElementType::F16, Metric::Cosine)?;
            (kind, first((rows + QUERIES) * kind.row_bytes())?.to_vec())
        } else {
            return Err("the file has neither bytes nor halves".into());
        };
        let all = Vectors::new(kind, bytes.into())?;
        let rows = u32::try_from(rows)?;
        Self::new(all.some(0..rows), all.some(rows..all.len()))
    }

    pub(crate) fn new(rows: Vectors, queries: Vectors) -> Result<Self> {
        let pool = rayon::ThreadPoolBuilder::new().build()?;
        let (progress, never) = (Progress::default(), Cancel::never());
        let exact = Index::build(&IndexParams::Flat, &rows, &pool, &progress, &never)?;
        let (mut scratch, search) = (Scratch::default(), Search::new(10, 10));
        let truth = (0..queries.len()).map(|query| {
            let query = queries.row(query);
            Ok(exact.search(&rows, query, &search, &mut scratch, &never)?.neighbors)
        });
        let truth = truth.collect::<Result<_>>()?;
        Ok(Self { rows, queries, truth, pool })
    }
}
