//! Only the vectors of a file, for searches, benchmarks and tuning.

use crate::error::{FileError, Result, listed};
use crate::layout::{Choices, VectorChoice, VectorColumn, vectors_only};
use crate::options::{Format, ReadOptions, Side};
use crate::reader::read_vector;
use crate::source::Source;
use crate::values::{literal, scalar};
use std::path::Path;
use vicinal_types::{ElementType, Metric};

/// The use of a file. It picks the array where a file has several, as those of ann-benchmarks do.
#[derive(Clone, Copy, Debug)]
pub enum Role<'a> {
    /// The rows that are searched.
    Rows,
    /// The queries.
    Queries,
    /// The true neighbours of each query.
    Neighbors,
    /// The column of this name.
    Column(&'a str),
}

/// One vector column of a file, a folder or a pattern.
pub struct VectorFile {
    source: Source,
    column: VectorColumn,
}

/// Rows of equal length in memory.
#[derive(Clone, Debug, PartialEq)]
pub struct Matrix<T> {
    /// The number of rows.
    pub rows: usize,
    /// The length of each.
    pub dim: usize,
    /// One row after the other.
    pub values: Vec<T>,
}

impl VectorFile {
    /// Finds the vectors.
    ///
    /// # Errors
    /// If the file has none, or several columns that are equally likely.
    pub fn open(path: &Path, role: Role<'_>, format: Option<Format>) -> Result<Self> {
        let names = match role {
            Role::Rows => vec!["train", "base"],
            Role::Queries => vec!["test", "queries", "query"],
            Role::Neighbors => vec!["neighbors", "neighbours", "neighbors_id", "closest_ids"],
            Role::Column(name) => vec![name],
        };
        let arrays = names.iter().map(|name| (*name).to_owned()).collect();
        let mut source = Source::open(
            &[path.to_owned()],
            ReadOptions { format, arrays, ..ReadOptions::default() },
        )?;
        source.survey_first_rows()?;
        if source.rows() == Some(0) {
            return Err(source.error("it has no rows"));
        }
        let has_lists = |name: &str| {
            source
                .columns
                .all
                .iter()
                .any(|column| column.field.name == name && !column.profile.lengths.is_empty())
        };
        let named =
            names.into_iter().find(|name| matches!(role, Role::Column(_)) || has_lists(name));
        let vectors =
            Vec::from_iter(named.map(|name| VectorChoice { from: name.to_owned(), name: None }));
        let mut columns = vectors_only(
            &mut source,
            &Choices { vectors, metric: Some(Metric::L2), ..Choices::default() },
        )?;
        let is_sure =
            |column: &VectorColumn| source.columns.all[column.from[0]].is_surely_vectors();
        if columns.iter().any(is_sure) {
            columns.retain(is_sure);
        }
        if columns.len() > 1 {
            let names = listed(columns.iter().map(|column| &column.name));
            return Err(source.error(format_args!("it has the vector columns {names}; say which with --column, or give a file with one")));
        }
        Ok(Self { source, column: columns.remove(0) })
    }

    /// The element type that an import under this metric would store.
    pub fn element(&self, metric: Metric) -> ElementType {
        let element = self.column.kind.element();
        if (element, metric) == (ElementType::I8, Metric::Cosine) {
            ElementType::F32
        } else {
            element
        }
    }

    /// Counts the rows, by reading them if the file does not say.
    ///
    /// # Errors
    /// A damaged file, or a long pipe, which cannot be read twice.
    pub fn count(&mut self) -> Result<u64> {
        self.source.begin_pass(&[]);
        while self.source.rows().is_none() && self.source.advance()? {}
        self.source.rows().ok_or_else(|| {
            self.source
                .error("the rows of a pipe cannot be counted beforehand; save them in a file")
        })
    }

    /// Reads all vectors.
    ///
    /// # Errors
    /// The first bad row.
    pub fn read(self) -> Result<Matrix<f32>> {
        self.read_some(usize::MAX, &mut |_| true)
    }

    /// Reads the vectors whose row numbers are chosen, until it has `rows_max` of them.
    ///
    /// # Errors
    /// The first bad row among them.
    pub fn read_some(
        self,
        rows_max: usize,
        is_chosen: &mut dyn FnMut(u64) -> bool,
    ) -> Result<Matrix<f32>> {
        let Self { mut source, column } = self;
        let mut matrix = Matrix { rows: 0, dim: column.kind.dim(), values: Vec::new() };
        let mut floats = Vec::new();
        source.begin_last_pass(&column.from);
        while matrix.rows < rows_max && source.advance()? {
            if is_chosen(source.row_number()) {
                source.malformed().map_or(Ok(()), |row| Err(FileError::new(row)))?;
                read_vector(&source, &column, &mut floats)
                    .map_err(|fault| FileError::new(fault.bad_row(&source, None)))?;
                matrix.values.extend_from_slice(&floats);
                matrix.rows += 1;
            }
        }
        matrix.values.shrink_to_fit();
        Ok(matrix)
    }

    /// Reads lists of row numbers exactly. Floats would round those above 16 million.
    ///
    /// # Errors
    /// The first row that is no such list.
    pub fn read_integers(self) -> Result<Matrix<i32>> {
        let Self { mut source, column } = self;
        let mut matrix = Matrix { rows: 0, dim: column.kind.dim(), values: Vec::new() };
        source.begin_last_pass(&column.from);
        while source.advance()? {
            source.malformed().map_or(Ok(()), |row| Err(FileError::new(row)))?;
            let cells: Vec<_> = column.from.iter().map(|at| source.cell(*at)).collect();
            let items = match &cells[..] {
                [list] => literal::items(list)
                    .or_else(|| literal::split(list.as_str()?))
                    .unwrap_or_default(),
                numbers => numbers.to_vec(),
            };
            let numbers = items.iter().map(|item| i32::try_from(scalar::integer(item).ok()?).ok());
            let Some(numbers) =
                numbers.collect::<Option<Vec<_>>>().filter(|numbers| numbers.len() == matrix.dim)
            else {
                let (place, dim) = (source.place(Side::Main), matrix.dim);
                return Err(FileError(format!(
                    "{place} is not a list of {dim} row numbers; give the file with the neighbours' ids"
                )));
            };
            matrix.values.extend(numbers);
            matrix.rows += 1;
        }
        Ok(matrix)
    }
}

impl<T: Copy> Matrix<T> {
    /// One row.
    pub fn row(&self, row: usize) -> &[T] {
        &self.values[row * self.dim..(row + 1) * self.dim]
    }

    /// Removes and returns `count` rows. They are evenly spaced, because the file may be sorted.
    pub fn take_some(&mut self, count: usize) -> Self {
        let Self { rows, dim, .. } = *self;
        let is_taken = |row: usize| (row + 1) * count / rows > row * count / rows;
        let part = |taken: bool| {
            let rows = self.values.chunks_exact(dim.max(1)).enumerate();
            let values = rows.filter(|(row, _)| is_taken(*row) == taken).flat_map(|(_, row)| row);
            values.copied().collect()
        };
        let (taken, left) = (part(true), part(false));
        *self = Self { rows: rows - count, dim, values: left };
        Self { rows: count, dim, values: taken }
    }
}

#[cfg(test)]
mod tests {
    use super::Matrix;

    #[test]
    fn rows_are_taken_from_all_over() {
        let mut all = Matrix { rows: 10, dim: 2, values: (0..20).collect::<Vec<_>>() };
        let taken = all.take_some(3);
        assert_eq!((taken.rows, taken.values), (3, vec![6, 7, 12, 13, 18, 19]));
        assert_eq!((all.rows, all.values.len(), all.values[6]), (7, 14, 8));
        assert_eq!(all.take_some(0).rows, 0);
    }
}
