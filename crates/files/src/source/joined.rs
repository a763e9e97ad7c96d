//! Vectors of one file with the ids and scalar columns of another, row by row.

use super::{Columns, Layout, Source, SourceError, parquet::ParquetRows};
use std::fs::File;
use std::path::{Path, PathBuf};
use vicinal_client::{Ids, Rows};

/// Two files as one stream of rows.
pub struct JoinedRows {
    vectors: Source,
    columns: ParquetRows,
    path: PathBuf,
    layout: Layout,
}

impl JoinedRows {
    /// Joins vectors with a Parquet file of as many rows, in the same order.
    pub(super) fn open(vectors: Source, path: &Path) -> Result<Self, SourceError> {
        let file = File::open(path).map_err(SourceError::io(path))?;
        let columns = ParquetRows::open(path, file)?;
        let (rows, wanted) = (columns.layout().rows, vectors.layout().rows);
        if rows != wanted {
            let reason = format!("it has {rows} rows, the file of vectors has {wanted}");
            return Err(SourceError::format(path, reason));
        }
        let layout = joined(vectors.layout(), columns.layout());
        let read = layout.columns();
        let mut rows = Self { vectors, columns, path: path.to_owned(), layout };
        rows.read_only(read);
        Ok(rows)
    }

    pub(super) fn take_ids_from(&mut self, column: &str) -> Result<(), SourceError> {
        self.columns.take_ids_from(column)?;
        self.layout = joined(self.vectors.layout(), self.columns.layout());
        Ok(())
    }

    pub(super) fn ids_of(
        &self,
        column: &str,
    ) -> Result<impl Iterator<Item = Result<Ids, SourceError>> + use<>, SourceError> {
        self.columns.ids_of(column)
    }

    pub(super) fn read_only(&mut self, columns: Columns) {
        let Columns { vectors, scalars } = columns;
        self.vectors.read_only(Columns { vectors, scalars: Vec::new() });
        self.columns.read_only(Columns { vectors: Vec::new(), scalars });
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn layout(&self) -> &Layout {
        &self.layout
    }

    pub(super) fn next_rows(&mut self, rows_max: usize) -> Result<Option<Rows>, SourceError> {
        let Some(columns) = self.columns.next_rows(rows_max)? else { return Ok(None) };
        let count = columns.len();
        let vectors = self.vectors.next_rows(count)?;
        let vectors = vectors.filter(|vectors| vectors.len() == count).ok_or_else(|| {
            SourceError::format(&self.path, "the file of vectors has ended before it")
        })?;
        let (ids, _, scalars) = columns.into_parts();
        let mut rows = Rows::new(ids);
        for (name, vectors) in vectors.into_parts().1 {
            rows = rows.vectors(name, vectors);
        }
        for (name, scalars) in scalars {
            rows = rows.column(name, scalars);
        }
        Ok(Some(rows))
    }
}

/// The vectors of one file and the ids and scalar columns of the other.
fn joined(vectors: &Layout, columns: &Layout) -> Layout {
    let mut layout = Layout {
        vectors: vectors.vectors.clone(),
        uneven: vectors.uneven.clone(),
        ..columns.clone()
    };
    let is_taken = |name: &str| {
        vectors.vectors.iter().chain(&vectors.uneven).any(|vector| vector.name == name)
    };
    let reason = "the vectors are those of the other file";
    layout.scalars.retain(|scalar| !is_taken(&scalar.name));
    let doubles = columns.scalars.iter().filter(|scalar| is_taken(&scalar.name));
    layout.skipped.extend(doubles.map(|scalar| (scalar.name.clone(), reason.to_owned())));
    let reason = "scalar columns are those of the file that --columns names";
    let others = vectors.scalars.iter().filter(|scalar| !is_taken(&scalar.name));
    layout.skipped.extend(others.map(|scalar| (scalar.name.clone(), reason.to_owned())));
    layout
}
