//! Files of vectors, read in chunks and never whole.

mod joined;
pub mod npy;
mod parquet;
mod vecs;

#[cfg(test)]
mod tests;

use bytes::Bytes;
use half::f16;
use std::path::{Path, PathBuf};
use vicinal_client::{ElementType, IdType, Ids, Rows, ScalarType, Vectors};

/// Why a file cannot be imported.
#[derive(Debug, thiserror::Error)]
pub enum SourceError {
    #[error("cannot read {}: {source}", path.display())]
    Io { path: PathBuf, source: std::io::Error },
    #[error("{}: the ending says neither .parquet, .npy, .fvecs nor .bvecs; convert or rename the file", path.display())]
    Ending { path: PathBuf },
    #[error("{}: {reason}", path.display())]
    Format { path: PathBuf, reason: String },
    #[error(
        "column `{column}` of the file has {from} elements, which do not go into a column of {to}; import into f32, f16 or bf16, bytes of eight bits into binary"
    )]
    Element { column: String, from: ElementType, to: ElementType },
}

impl SourceError {
    fn io(path: &Path) -> impl Fn(std::io::Error) -> Self + '_ {
        move |source| Self::Io { path: path.to_owned(), source }
    }

    fn format(path: &Path, reason: impl Into<String>) -> Self {
        Self::Format { path: path.to_owned(), reason: reason.into() }
    }
}

/// What a file holds.
#[derive(Clone, Debug, PartialEq)]
pub struct Layout {
    pub rows: u64,
    pub id_type: IdType,
    /// The column that the ids are from; none: row numbers are the ids.
    pub id_column: Option<String>,
    /// Vectors: lists of f16, f32, f64 or u8 with equally many in every row.
    pub vectors: Vec<VectorLayout>,
    /// Such lists of different lengths, with that of the first.
    pub uneven: Vec<VectorLayout>,
    /// What scalar columns can hold; among it all lists, as arrays.
    pub scalars: Vec<ScalarLayout>,
    /// Columns that cannot be imported, each with the reason.
    pub skipped: Vec<(String, String)>,
}

/// A vector column of a file.
#[derive(Clone, Debug, PartialEq)]
pub struct VectorLayout {
    pub name: String,
    pub dim: u32,
    /// As the file has it; 64-bit floats count as [`ElementType::F32`].
    pub element: ElementType,
}

/// A scalar column of a file.
#[derive(Clone, Debug, PartialEq)]
pub struct ScalarLayout {
    pub name: String,
    pub scalar: ScalarType,
    pub nullable: bool,
}

/// Columns that are read, and as what.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Columns {
    pub vectors: Vec<VectorLayout>,
    pub scalars: Vec<(String, ScalarType)>,
}

/// An open file, and the row to be read next.
pub enum Source {
    Npy(npy::NpyRows),
    Vecs(vecs::VecsRows),
    Parquet(parquet::ParquetRows),
    Joined(Box<joined::JoinedRows>),
}

/// The ids of a file, chunk by chunk.
pub type IdChunks = Box<dyn Iterator<Item = Result<Ids, SourceError>>>;

impl Layout {
    /// The same without some columns.
    ///
    /// # Errors
    /// The first name that no column has.
    pub fn without(&self, names: &[String]) -> Result<Self, String> {
        let mut rest = self.clone();
        for name in names {
            let count = |of: &Self| {
                of.vectors.len() + of.uneven.len() + of.scalars.len() + of.skipped.len()
            };
            let before = count(&rest);
            rest.vectors.retain(|column| column.name != *name);
            rest.uneven.retain(|column| column.name != *name);
            rest.scalars.retain(|column| column.name != *name);
            rest.skipped.retain(|(column, _)| column != name);
            if before == count(&rest) {
                return Err(name.clone());
            }
        }
        Ok(rest)
    }

    /// Every column, as what it is where no collection says.
    pub fn columns(&self) -> Columns {
        let scalars = self.scalars_beside(&self.vectors);
        let scalars = scalars.map(|scalar| (scalar.name.clone(), scalar.scalar)).collect();
        Columns { vectors: self.vectors.clone(), scalars }
    }

    /// The scalar columns, where these are read as vectors.
    pub fn scalars_beside(&self, vectors: &[VectorLayout]) -> impl Iterator<Item = &ScalarLayout> {
        let is_vector = |name: &str| vectors.iter().any(|vector| vector.name == name);
        self.scalars.iter().filter(move |scalar| !is_vector(&scalar.name))
    }
}

impl ScalarLayout {
    /// The type of ids that the values can be.
    pub fn id_type(&self) -> Option<IdType> {
        match self.scalar {
            ScalarType::Int8 | ScalarType::Int16 | ScalarType::Int32 | ScalarType::Int64 => {
                Some(IdType::Int64)
            }
            ScalarType::String => Some(IdType::String),
            ScalarType::Bool
            | ScalarType::Float32
            | ScalarType::Float64
            | ScalarType::Timestamp
            | ScalarType::Json
            | ScalarType::Array(_) => None,
        }
    }
}

impl VectorLayout {
    /// Dimensions in a column of `to`: bytes are eight bits of binary vectors each.
    pub fn dim_in(&self, to: ElementType) -> u32 {
        let is_packed = (self.element, to) == (ElementType::U8, ElementType::Binary);
        if is_packed { self.dim.saturating_mul(8) } else { self.dim }
    }
}

impl Source {
    /// Opens a file by its ending.
    pub fn open(path: &Path) -> Result<Self, SourceError> {
        let ending = path.extension().and_then(|ending| ending.to_str()).unwrap_or_default();
        match ending {
            "npy" => Ok(Self::Npy(npy::NpyRows::open(path)?)),
            "fvecs" => Ok(Self::Vecs(vecs::VecsRows::open(path, ElementType::F32)?)),
            "bvecs" => Ok(Self::Vecs(vecs::VecsRows::open(path, ElementType::U8)?)),
            "parquet" => {
                let file = std::fs::File::open(path).map_err(SourceError::io(path))?;
                Ok(Self::Parquet(parquet::ParquetRows::open(path, file)?.with_vectors()?))
            }
            _ => Err(SourceError::Ending { path: path.to_owned() }),
        }
    }

    /// Opens a Parquet file that is in memory; `name` is for messages.
    pub fn parquet(name: &str, bytes: Bytes) -> Result<Self, SourceError> {
        let rows = parquet::ParquetRows::open(Path::new(name), bytes)?;
        Ok(Self::Parquet(rows.with_vectors()?))
    }

    /// These vectors with the ids and scalar columns of a Parquet file.
    pub fn with_columns_of(self, path: &Path) -> Result<Self, SourceError> {
        Ok(Self::Joined(Box::new(joined::JoinedRows::open(self, path)?)))
    }

    pub fn layout(&self) -> &Layout {
        match self {
            Self::Npy(rows) => rows.layout(),
            Self::Vecs(rows) => rows.layout(),
            Self::Parquet(rows) => rows.layout(),
            Self::Joined(rows) => rows.layout(),
        }
    }

    /// The file, for messages; of two that with the ids.
    pub fn path(&self) -> &Path {
        match self {
            Self::Npy(rows) => rows.path(),
            Self::Vecs(rows) => rows.path(),
            Self::Parquet(rows) => rows.path(),
            Self::Joined(rows) => rows.path(),
        }
    }

    /// Takes the ids from another column; to be said before the first rows are read.
    pub fn take_ids_from(&mut self, column: &str) -> Result<(), SourceError> {
        match self {
            Self::Npy(_) | Self::Vecs(_) => {
                let reason = format!(
                    "it has no column `{column}`, nor any; name a .parquet file that has it with --columns"
                );
                Err(SourceError::format(self.path(), reason))
            }
            Self::Parquet(rows) => rows.take_ids_from(column),
            Self::Joined(rows) => rows.take_ids_from(column),
        }
    }

    /// What a column has as ids, from the first row on, whatever was read before.
    pub fn ids_of(&self, column: &str) -> Result<IdChunks, SourceError> {
        match self {
            Self::Npy(_) | Self::Vecs(_) => Ok(Box::new(std::iter::empty())),
            Self::Parquet(rows) => Ok(Box::new(rows.ids_of(column)?)),
            Self::Joined(rows) => Ok(Box::new(rows.ids_of(column)?)),
        }
    }

    /// Reads no other columns than these; to be said before the first rows are read.
    pub fn read_only(&mut self, columns: Columns) {
        match self {
            // They have one column.
            Self::Npy(_) | Self::Vecs(_) => {}
            Self::Parquet(rows) => rows.read_only(columns),
            Self::Joined(rows) => rows.read_only(columns),
        }
    }

    /// The next rows, at most `rows_max`; none at the end.
    pub fn next_rows(&mut self, rows_max: usize) -> Result<Option<Rows>, SourceError> {
        match self {
            Self::Npy(rows) => rows.next_rows(rows_max),
            Self::Vecs(rows) => rows.next_rows(rows_max),
            Self::Parquet(rows) => rows.next_rows(rows_max),
            Self::Joined(rows) => rows.next_rows(rows_max),
        }
    }
}

/// What a file of nothing but vectors holds: row numbers are the ids.
fn vectors_only(rows: u64, dim: u32, element: ElementType) -> Layout {
    Layout {
        rows,
        id_type: IdType::Int64,
        id_column: None,
        vectors: vec![VectorLayout { name: "vector".into(), dim, element }],
        uneven: Vec::new(),
        scalars: Vec::new(),
        skipped: Vec::new(),
    }
}

/// Rows of such a file, numbered from `first`.
fn numbered(first: u64, count: usize, element: ElementType, bytes: Vec<u8>) -> Rows {
    let first = first.cast_signed();
    let ids: Vec<i64> = (first..).take(count).collect();
    Rows::new(ids).vectors("vector", Vectors::packed(element, bytes))
}

/// The vectors as a column of `to` takes them: as they are if the types agree,
/// as 32-bit floats if it rounds those, bytes as eight bits each.
pub fn convert(column: &str, vectors: &Vectors, to: ElementType) -> Result<Vectors, SourceError> {
    let from = vectors.element().unwrap_or(to);
    let rounds = matches!(to, ElementType::F32 | ElementType::F16 | ElementType::Bf16);
    match from {
        _ if from == to => Ok(vectors.clone()),
        ElementType::F32 if rounds => Ok(vectors.clone()),
        ElementType::U8 if to == ElementType::Binary => {
            Ok(Vectors::packed(to, vectors.bytes().clone()))
        }
        ElementType::U8 | ElementType::F16 if rounds => {
            let packed = Bytes::from(widen(from, vectors.bytes()));
            Ok(Vectors::packed(ElementType::F32, packed))
        }
        ElementType::F32
        | ElementType::F16
        | ElementType::Bf16
        | ElementType::I8
        | ElementType::U8
        | ElementType::Binary => Err(SourceError::Element { column: column.to_owned(), from, to }),
    }
}

/// Bytes or half floats as 32-bit floats.
fn widen(from: ElementType, bytes: &[u8]) -> Vec<u8> {
    let mut wide = Vec::new();
    if from == ElementType::U8 {
        wide.resize(bytes.len() * 4, 0);
        for (to, byte) in wide.as_chunks_mut::<4>().0.iter_mut().zip(bytes) {
            *to = f32::from(*byte).to_le_bytes();
        }
    } else {
        let halves = bytes.as_chunks::<2>().0;
        wide.resize(halves.len() * 4, 0);
        for (to, half) in wide.as_chunks_mut::<4>().0.iter_mut().zip(halves) {
            *to = f16::from_le_bytes(*half).to_f32().to_le_bytes();
        }
    }
    wide
}
