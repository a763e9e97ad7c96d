//! All files of one command as a single table.

mod columns;
mod labels;
mod sequence;
mod survey;

pub(crate) use columns::Column;

use crate::error::{BadRow, FileError, Place, Result};
use crate::formats::{DataFile, Opener};
use crate::input::{Input, paths};
use crate::options::{ReadOptions, Side};
use crate::values::cell::{Cell, object};
use columns::Columns;
use sequence::Sequence;
use std::collections::HashSet;
use std::io::Read;
use std::path::{Path, PathBuf};
use vicinal_types::limits::STRING_BYTES_MAX;
use vicinal_types::{Metric, RowId};

/// Files whose rows follow each other. They can be read several times.
pub struct Source {
    pub(crate) options: ReadOptions,
    pub(crate) columns: Columns,
    main: Sequence,
    /// The files with the ids and scalar columns, if these are not the main ones.
    beside: Option<Sequence>,
    /// Rows that the current pass has given, and may give.
    rows_read: u64,
    rows_max: u64,
    /// None: not known before the end.
    rows: Option<u64>,
    first_malformed: Option<BadRow>,
    progress: Box<dyn Fn(u64) + Send>,
}

impl Source {
    /// Opens files, folders and patterns in the given order. `-` is standard input.
    ///
    /// # Errors
    /// The first file that is missing or of no known format.
    pub fn open(paths: &[PathBuf], options: ReadOptions) -> Result<Self> {
        let mut notes = Vec::new();
        let inputs = paths::open(paths, options.format, &mut notes)?;
        Self::new(inputs, notes, options)
    }

    /// Reads a stream as if it came through a pipe. The name is for messages.
    ///
    /// # Errors
    /// As [`open`](Self::open).
    pub fn of_stream(
        name: &Path,
        stream: Box<dyn Read + Send>,
        options: ReadOptions,
    ) -> Result<Self> {
        let input =
            Input::of_stream(name, stream).map_err(|error| FileError::from(error).of(name))?;
        Self::new(vec![input], Vec::new(), options)
    }

    /// Reads the rows of a running database. The name is for messages.
    ///
    /// # Errors
    /// An option that is only for files.
    pub fn of_database(name: &str, open: Opener, options: ReadOptions) -> Result<Self> {
        if options.columns_from.is_some() {
            return Err(FileError::new("--columns is for files; --leave-out skips columns"));
        }
        let (mut columns, mut main) =
            (Columns::new(options.renames.clone()), Sequence::new(Side::Main));
        main.add(DataFile::of_database(name, open), &mut columns, &options)?;
        Ok(Self::of_parts(main, None, columns, options))
    }

    fn new(files: Vec<Input>, mut notes: Vec<String>, options: ReadOptions) -> Result<Self> {
        let mut columns = Columns::new(options.renames.clone());
        let mut main = Sequence::open(files, Side::Main, &mut columns, &options)?;
        let mut beside = None;
        if let Some(path) = &options.columns_from {
            let files = labels::open(path, &mut columns, &options, &mut notes)?;
            if let (Some(found), Some(wanted)) = (files.header.rows, main.header.rows)
                && found != wanted
            {
                return Err(FileError(format!(
                    "it has {found} rows, the file of vectors has {wanted}"
                ))
                .of(path));
            }
            beside = Some(files);
        }
        main.header.notes.splice(..0, notes);
        Ok(Self::of_parts(main, beside, columns, options))
    }

    fn of_parts(
        main: Sequence,
        beside: Option<Sequence>,
        columns: Columns,
        options: ReadOptions,
    ) -> Self {
        let (rows, progress) = (main.header.rows, Box::new(|_| {}));
        Self {
            options,
            columns,
            main,
            beside,
            rows_read: 0,
            rows_max: 0,
            rows,
            first_malformed: None,
            progress,
        }
    }

    /// Adds to [`ReadOptions::whole`], before the survey.
    pub fn keep_whole(&mut self, names: Vec<String>) {
        let is_split = |name: &String| {
            self.column_names().any(|column| column.starts_with(&format!("{name}.")))
        };
        if !self.is_database() && names.iter().any(is_split) {
            self.columns = Columns::new(self.options.renames.clone());
        }
        self.options.whole.extend(names);
    }

    /// Adds to [`ReadOptions::sparse`], before the survey.
    pub fn expect_sparse(&mut self, names: Vec<String>) {
        self.options.sparse.extend(names);
    }

    /// Adds to [`ReadOptions::multi`], before the survey.
    pub fn expect_multi(&mut self, names: Vec<String>) {
        self.options.multi.extend(names);
    }

    /// Whether the options give it other columns than the files have.
    pub fn is_reshaped(&self) -> bool {
        self.beside.is_some() || !self.options.renames.is_empty()
    }

    /// Has every pass report the number of its rows now and then.
    pub fn report_to(&mut self, progress: Box<dyn Fn(u64) + Send>) {
        self.progress = progress;
    }

    /// The rows that will be read, bad ones included. A pipe may leave that open.
    pub fn rows(&self) -> Option<u64> {
        self.rows.into_iter().chain(self.options.rows_max).min()
    }

    /// Whether the survey found neither rows nor columns, as in an export of nothing.
    pub fn is_empty(&self) -> bool {
        self.rows == Some(0) && self.columns.all.is_empty()
    }

    /// The names of all files.
    pub fn paths(&self) -> impl Iterator<Item = &Path> {
        self.sequences().flat_map(|sequence| &sequence.files).map(|file| &*file.input.name)
    }

    /// The names of the columns seen so far.
    pub fn column_names(&self) -> impl Iterator<Item = &str> {
        self.columns.all.iter().map(|column| &*column.field.name)
    }

    /// The YAML of the collection that the first file was exported from.
    pub fn declaration(&self) -> Option<&str> {
        self.main.header.declaration.as_deref()
    }

    /// Whether the ids would come from Parquet.
    pub fn is_parquet(&self) -> bool {
        self.beside.as_ref().unwrap_or(&self.main).files.iter().all(|file| file.is_parquet())
    }

    /// The first row that the survey could not cut into values.
    pub fn first_malformed(&self) -> Option<&BadRow> {
        self.first_malformed.as_ref()
    }

    /// Adds to the notes, unless they have it.
    pub(crate) fn note(&mut self, note: &str) {
        let notes = &mut self.main.header.notes;
        if notes.iter().all(|known| known != note) {
            notes.push(note.to_owned());
        }
    }

    /// Guesses and omissions so far, each once.
    pub fn notes(&self) -> Vec<String> {
        let mut seen = HashSet::new();
        let notes = self.sequences().flat_map(Sequence::notes);
        notes.filter(|note| seen.insert(*note)).cloned().collect()
    }

    /// Whether the rows come from a running database. Its vectors are declared, and never guessed.
    pub fn is_database(&self) -> bool {
        self.main.files[0].is_database()
    }

    /// The column that has a database's own ids.
    pub(crate) fn ids(&self) -> Option<usize> {
        self.main.header.ids
    }

    pub(crate) fn metric(&self) -> Option<Metric> {
        self.main.header.metric
    }

    /// The files that ids and scalar columns come from.
    pub(crate) fn scalar_side(&self) -> Side {
        if self.beside.is_some() { Side::Beside } else { Side::Main }
    }

    pub(crate) fn has_pipe(&self) -> bool {
        self.sequences().flat_map(|sequence| &sequence.files).any(|file| file.input.is_pipe())
    }

    /// Makes room for a column that only later rows of a pipe may have.
    pub(crate) fn expect_column(&mut self, name: &str) -> Option<usize> {
        let side = self.scalar_side();
        let may_grow =
            self.sequences().flat_map(|sequence| &sequence.files).any(|file| file.may_grow());
        (may_grow && self.rows.is_none()).then(|| self.columns.expect(name, side))
    }

    /// An error about the files as a whole.
    pub(crate) fn error(&self, reason: impl std::fmt::Display) -> FileError {
        let first = self.main.files[0].input.name.display();
        match self.main.files.len() {
            1 => FileError(format!("{first}: {reason}")),
            count => FileError(format!("{first} and {} more: {reason}", count - 1)),
        }
    }

    fn sequences(&self) -> impl Iterator<Item = &Sequence> {
        std::iter::once(&self.main).chain(&self.beside)
    }

    /// Begins a pass over some columns of the first rows.
    fn rewind(&mut self, wanted: &[usize], rows_max: u64) {
        self.columns.select(wanted);
        self.main.rewind();
        self.main.rows_max = rows_max;
        self.beside.iter_mut().for_each(Sequence::rewind);
        (self.rows_read, self.rows_max) = (0, rows_max);
    }

    /// Begins a pass that others may follow. Of a pipe it sees only the first rows.
    pub(crate) fn begin_pass(&mut self, wanted: &[usize]) {
        self.rewind(
            wanted,
            self.surveyed_rows_max().min(self.options.rows_max.unwrap_or(u64::MAX)),
        );
    }

    /// Begins the pass that reads all rows.
    pub(crate) fn begin_last_pass(&mut self, wanted: &[usize]) {
        self.rewind(wanted, self.options.rows_max.unwrap_or(u64::MAX));
        self.sequences()
            .flat_map(|sequence| &sequence.files)
            .for_each(|file| file.input.begin_last_pass());
    }

    /// Moves to the next row; false at the end of the pass.
    pub(crate) fn advance(&mut self) -> Result<bool> {
        if self.rows_read == self.rows_max {
            return Ok(false);
        }
        let has_row = self.main.advance(&mut self.columns, &self.options)?;
        if let Some(beside) = &mut self.beside
            && beside.advance(&mut self.columns, &self.options)? != has_row
        {
            let (rows, more) = (self.rows_read, if has_row { "fewer" } else { "more" });
            let reason = format!(
                "it has {more} rows than the file of vectors: one of them ends after {rows}; both need the same rows in the same order; --header, --no-header and --quote say how its lines are read"
            );
            return Err(FileError(reason).of(&beside.files[0].input.name));
        }
        self.rows_read += u64::from(has_row);
        if !has_row {
            self.rows = Some(self.rows_read);
        } else if self.rows_read.is_multiple_of(1_024) {
            (self.progress)(self.rows_read);
        }
        Ok(has_row)
    }

    /// The number of the current row among those of all files, from 0.
    pub(crate) fn row_number(&self) -> u64 {
        self.rows_read - 1
    }

    fn sequence(&self, side: Side) -> &Sequence {
        self.beside.as_ref().filter(|_| side == Side::Beside).unwrap_or(&self.main)
    }

    /// A value of the current row, which must not be [malformed](Self::malformed).
    #[inline]
    pub(crate) fn cell(&self, column: usize) -> Cell<'_> {
        self.sequence(self.columns.all[column].side).cell(column)
    }

    pub(crate) fn place(&self, side: Side) -> Place {
        self.sequence(side).place()
    }

    /// The current row, if it cannot be cut into values.
    pub(crate) fn malformed(&self) -> Option<BadRow> {
        let fault = |side| Some((side, self.sequence(side).text_row()?.fault.clone()?));
        let (side, reason) = fault(Side::Main).or_else(|| fault(Side::Beside))?;
        Some(self.bad_row(side, None, reason))
    }

    /// The current row as a bad one.
    pub(crate) fn bad_row(&self, side: Side, id: Option<RowId>, reason: String) -> BadRow {
        let content = match self.sequence(side).text_row() {
            Some(row) => row.text.trim_end_matches(['\r', '\n']).to_owned(),
            None => {
                let columns =
                    self.columns.all.iter().enumerate().filter(|(_, column)| column.is_wanted);
                let cells = columns.map(|(at, column)| (&column.field.name, self.cell(at)));
                let is_shown = |cell: &Cell<'_>| {
                    !matches!(cell, Cell::Broken(_)) && cell.size() <= STRING_BYTES_MAX
                };
                object(cells.filter(|(_, cell)| is_shown(cell))).to_json()
            }
        };
        BadRow { place: self.place(side), id, reason, content }
    }
}
