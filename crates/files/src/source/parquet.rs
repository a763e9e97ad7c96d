//! Parquet: list columns of numbers may be vectors, the rest is scalars.

mod int96;
mod values;

use super::{Columns, Layout, ScalarLayout, SourceError, VectorLayout};
use arrow_array::RecordBatch;
use arrow_array::cast::AsArray as _;
use arrow_schema::{ArrowError, Schema};
use bytes::Bytes;
use parquet::arrow::ProjectionMask;
use parquet::arrow::arrow_reader::{ParquetRecordBatchReader, ParquetRecordBatchReaderBuilder};
use parquet::file::metadata::ParquetMetaDataReader;
use parquet::file::reader::ChunkReader;
use std::fs::File;
use std::path::{Path, PathBuf};
use values::{ids, packed, scalar_type, scalars, vector_element};
use vicinal_client::{IdType, Ids, Rows, Vectors};

/// The column whose values are the rows' ids, if there is one and no other is named.
const ID: &str = "id";

/// Rows whose ids are read at once, where nothing else is.
const ID_CHUNK_ROWS: usize = 65_536;

/// Such a file as a stream of rows.
pub struct ParquetRows {
    path: PathBuf,
    input: Input,
    layout: Layout,
    /// What is read, beside the ids.
    columns: Columns,
    reader: Option<ParquetRecordBatchReader>,
    /// Read, but not handed out.
    rest: Option<RecordBatch>,
    next: u64,
}

/// Where the bytes are.
pub(super) enum Input {
    File(File),
    Memory(Bytes),
}

impl From<File> for Input {
    fn from(file: File) -> Self {
        Self::File(file)
    }
}

impl From<Bytes> for Input {
    fn from(bytes: Bytes) -> Self {
        Self::Memory(bytes)
    }
}

impl ParquetRows {
    pub(super) fn open(path: &Path, input: impl Into<Input>) -> Result<Self, SourceError> {
        let input = input.into();
        let mut rows = Self {
            path: path.to_owned(),
            input,
            layout: Layout {
                rows: 0,
                id_type: IdType::Int64,
                id_column: None,
                vectors: Vec::new(),
                uneven: Vec::new(),
                scalars: Vec::new(),
                skipped: Vec::new(),
            },
            columns: Columns::default(),
            reader: None,
            rest: None,
            next: 0,
        };
        let (first, values) = rows.first_row()?;
        rows.read_schema(&first, &values)?;
        rows.columns = rows.layout.columns();
        Ok(rows)
    }

    /// Leaves the others out; to be said before the first rows are read.
    pub(super) fn read_only(&mut self, columns: Columns) {
        self.columns = columns;
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn layout(&self) -> &Layout {
        &self.layout
    }

    /// Takes the ids from another column, which stays one of the rows' columns, too: who
    /// filters by its name goes on to do so.
    pub(super) fn take_ids_from(&mut self, name: &str) -> Result<(), SourceError> {
        if self.layout.id_column.as_deref() == Some(name) {
            return Ok(());
        }
        let columns = self.layout.scalars.iter();
        let columns = columns.filter_map(|column| Some((&column.name, column.id_type()?)));
        let found = columns.clone().find(|(column, _)| *column == name);
        let (_, id_type) = found.ok_or_else(|| {
            let names: Vec<_> = columns.map(|(column, _)| format!("`{column}`")).collect();
            let names = if names.is_empty() { "none".into() } else { names.join(", ") };
            let reason = format!(
                "it has no column `{name}` of integers or strings, which ids are; such columns are: {names}"
            );
            SourceError::format(&self.path, reason)
        })?;
        self.layout.id_type = id_type;
        let before = self.layout.id_column.replace(name.to_owned());
        let reason = format!("the ids are those of column `{name}`");
        self.layout.skipped.extend(before.map(|before| (before, reason)));
        Ok(())
    }

    /// The ids of a column from the first row on, whatever was read before.
    pub(super) fn ids_of(
        &self,
        name: &str,
    ) -> Result<impl Iterator<Item = Result<Ids, SourceError>> + use<>, SourceError> {
        let reader = self.reader(ID_CHUNK_ROWS, Some(&[name.to_owned()]))?;
        let (path, name, mut next) = (self.path.clone(), name.to_owned(), 0);
        Ok(reader.map(move |batch| {
            let wrong = |reason: String| SourceError::format(&path, reason);
            let batch = batch.map_err(|error| wrong(error.to_string()))?;
            let first = next;
            next += batch.num_rows();
            ids(batch.column(0)).map_err(|reason| {
                let null = (0..batch.num_rows()).find(|row| batch.column(0).is_null(*row));
                let row = first + null.unwrap_or(0);
                wrong(format!("column `{name}`, in the rows from {row}: {reason}"))
            })
        }))
    }

    pub(super) fn next_rows(&mut self, rows_max: usize) -> Result<Option<Rows>, SourceError> {
        let Some(batch) = self.next_batch(rows_max)? else {
            return Ok(None);
        };
        let count = batch.num_rows().min(rows_max);
        if count < batch.num_rows() {
            self.rest = Some(batch.slice(count, batch.num_rows() - count));
        }
        let rows = self.convert(&batch.slice(0, count))?;
        self.next += count as u64;
        Ok(Some(rows))
    }

    fn next_batch(&mut self, rows_max: usize) -> Result<Option<RecordBatch>, SourceError> {
        if let Some(rest) = self.rest.take() {
            return Ok(Some(rest));
        }
        if self.reader.is_none() {
            let wanted = self.wanted_columns();
            self.reader = Some(self.reader(rows_max, Some(&wanted))?);
        }
        let batch = self.reader.as_mut().and_then(Iterator::next).transpose();
        batch.map_err(|error: ArrowError| SourceError::format(&self.path, error.to_string()))
    }

    fn wanted_columns(&self) -> Vec<String> {
        let id = self.layout.id_column.clone();
        let vectors = self.columns.vectors.iter().map(|vector| vector.name.clone());
        let scalars = self.columns.scalars.iter().map(|(name, _)| name.clone());
        id.into_iter().chain(vectors).chain(scalars).collect()
    }

    /// A reader from the start of the file; of these columns, or of all.
    fn reader(
        &self,
        batch_rows: usize,
        columns: Option<&[String]>,
    ) -> Result<ParquetRecordBatchReader, SourceError> {
        match &self.input {
            Input::File(file) => {
                let file = file.try_clone().map_err(SourceError::io(&self.path))?;
                self.reader_of(file, batch_rows, columns)
            }
            Input::Memory(bytes) => self.reader_of(bytes.clone(), batch_rows, columns),
        }
    }

    fn reader_of<R: ChunkReader + 'static>(
        &self,
        input: R,
        batch_rows: usize,
        columns: Option<&[String]>,
    ) -> Result<ParquetRecordBatchReader, SourceError> {
        let wrong = |error: parquet::errors::ParquetError| {
            SourceError::format(&self.path, error.to_string())
        };
        let metadata = int96::metadata(&input).map_err(wrong)?;
        let mut builder = ParquetRecordBatchReaderBuilder::new_with_metadata(input, metadata)
            .with_batch_size(batch_rows);
        if let Some(columns) = columns {
            let roots = builder.schema().fields().iter().enumerate();
            let wanted = roots.filter(|(_, field)| columns.contains(field.name()));
            let roots: Vec<_> = wanted.map(|(at, _)| at).collect();
            let mask = ProjectionMask::roots(builder.parquet_schema(), roots);
            builder = builder.with_projection(mask);
        }
        builder.build().map_err(wrong)
    }

    /// The first row, where list columns show their length, and how many values each column
    /// has.
    fn first_row(&mut self) -> Result<(RecordBatch, Vec<u64>), SourceError> {
        let wrong = |error: String| SourceError::format(&self.path, error);
        let counts = match &self.input {
            Input::File(file) => counts(&file.try_clone().map_err(SourceError::io(&self.path))?),
            Input::Memory(bytes) => counts(bytes),
        };
        let (rows, values) = counts.map_err(wrong)?;
        self.layout.rows = rows;
        let first = self.reader(1, None)?.next();
        let first = first.transpose().map_err(|error| wrong(error.to_string()))?;
        let first = first.ok_or_else(|| wrong("it has no rows".into()))?;
        Ok((first, values))
    }

    fn read_schema(&mut self, first: &RecordBatch, values: &[u64]) -> Result<(), SourceError> {
        let schema: &Schema = first.schema_ref();
        for ((field, array), values) in schema.fields().iter().zip(first.columns()).zip(values) {
            let name = field.name().clone();
            let scalar = scalar_type(field.data_type()).map(|scalar| {
                let nullable = field.is_nullable();
                ScalarLayout { name: name.clone(), scalar, nullable }
            });
            if name == ID {
                let id_type = scalar.as_ref().and_then(ScalarLayout::id_type);
                self.layout.id_type = id_type.ok_or_else(|| {
                    let found = field.data_type();
                    let reason = format!("column `id` is {found}; ids are integers or strings");
                    SourceError::format(&self.path, reason)
                })?;
                self.layout.id_column = Some(name);
                continue;
            }
            if let Some(element) = vector_element(field.data_type()) {
                let dim = u32::try_from(array.as_list::<i32>().value_length(0)).unwrap_or(0);
                let is_even =
                    dim > 0 && u64::from(dim).checked_mul(self.layout.rows) == Some(*values);
                let vector = VectorLayout { name: name.clone(), dim, element };
                let Layout { vectors, uneven, .. } = &mut self.layout;
                if is_even { vectors.push(vector) } else { uneven.push(vector) }
            }
            match scalar {
                Some(scalar) => self.layout.scalars.push(scalar),
                None => {
                    let reason = format!("{} is no type of a column", field.data_type());
                    self.layout.skipped.push((name, reason));
                }
            }
        }
        Ok(())
    }

    /// The file, if there are vectors in it.
    pub(super) fn with_vectors(self) -> Result<Self, SourceError> {
        if self.layout.vectors.is_empty() && self.layout.uneven.is_empty() {
            return Err(SourceError::format(
                &self.path,
                "it has no list column of f16, f32, f64 or u8 with the vectors",
            ));
        }
        Ok(self)
    }

    fn convert(&self, batch: &RecordBatch) -> Result<Rows, SourceError> {
        let column = |name: &str| {
            let wrong = || SourceError::format(&self.path, format!("column `{name}` went away"));
            batch.column_by_name(name).ok_or_else(wrong)
        };
        let wrong = |name: &str, reason: String| {
            let first = self.next;
            let reason = format!("column `{name}`, in the rows from {first}: {reason}");
            SourceError::format(&self.path, reason)
        };
        let ids = if let Some(name) = &self.layout.id_column {
            ids(column(name)?).map_err(|reason| wrong(name, reason))?
        } else {
            let first = self.next.cast_signed();
            Ids::Int((first..).take(batch.num_rows()).collect())
        };
        let mut rows = Rows::new(ids);
        for vector in &self.columns.vectors {
            let name = &vector.name;
            let list = column(name)?.as_list::<i32>();
            let bytes = packed(list, vector.dim).map_err(|reason| wrong(name, reason))?;
            rows = rows.vectors(name, Vectors::packed(vector.element, bytes));
        }
        for (name, scalar) in &self.columns.scalars {
            let values = scalars(column(name)?, *scalar).map_err(|reason| wrong(name, reason))?;
            rows = rows.column(name, values);
        }
        Ok(rows)
    }
}

/// Rows, and the values of each column: of lists their items, where a null or empty one
/// counts as one.
fn counts<R: ChunkReader + 'static>(input: &R) -> Result<(u64, Vec<u64>), String> {
    let metadata = ParquetMetaDataReader::new().parse_and_finish(input);
    let metadata = metadata.map_err(|error| error.to_string())?;
    let count = |number: i64| {
        u64::try_from(number).map_err(|_| format!("it says that it has {number} rows or values"))
    };
    let schema = metadata.file_metadata().schema_descr();
    let mut values = vec![0; schema.root_schema().get_fields().len()];
    for group in metadata.row_groups() {
        for (leaf, column) in group.columns().iter().enumerate() {
            values[schema.get_column_root_idx(leaf)] += count(column.num_values())?;
        }
    }
    Ok((count(metadata.file_metadata().num_rows())?, values))
}
