//! Files that are read one after the other.

use super::columns::Columns;
use crate::error::{FileError, Place, Result, shown};
use crate::formats::{DataFile, Field, Header, Table};
use crate::input::Input;
use crate::input::text::TextRow;
use crate::options::{Decimal, ReadOptions, Side};
use crate::values::cell::Cell;
use std::sync::Arc;

/// Some files, and a position in them.
pub(super) struct Sequence {
    /// At least one.
    pub(super) files: Vec<DataFile>,
    /// The facts about all of them, without fields.
    pub(super) header: Header,
    side: Side,
    file: usize,
    table: Option<Box<dyn Table>>,
    /// For each column, its field in the current table.
    fields: Vec<Option<usize>>,
    /// For each field of the current table, whether the pass reads it.
    wanted: Vec<bool>,
    /// For each folder with a value in its name, its column, unless the file has that itself.
    folders: Vec<Option<usize>>,
    rows_of_file: u64,
    /// The most rows that the pass asks for.
    pub(super) rows_max: u64,
}

impl Sequence {
    pub(super) fn new(side: Side) -> Self {
        let header = Header { rows: Some(0), ..Header::default() };
        let (files, fields, wanted, folders) = Default::default();
        let (file, table, rows_of_file, rows_max) = (0, None, 0, u64::MAX);
        Self { files, header, side, file, table, fields, wanted, folders, rows_of_file, rows_max }
    }

    /// Opens each file once, so that a wrong one is found before any row is read.
    pub(super) fn open(
        inputs: Vec<Input>,
        side: Side,
        columns: &mut Columns,
        options: &ReadOptions,
    ) -> Result<Self> {
        let mut sequence = Self::new(side);
        let (is_alone, mut empty) = (inputs.len() == 1, None);
        for input in inputs {
            let name = Arc::clone(&input.name);
            let is_empty =
                input.head(1).map_err(|error| FileError::from(error).of(&name))?.is_empty();
            if !is_empty {
                let file = DataFile::detect(input, options, side);
                file.and_then(|file| sequence.add(file, columns, options))
                    .map_err(|error| error.of(&name))?;
                continue;
            }
            sequence
                .header
                .notes
                .extend((!is_alone).then(|| format!("{} is empty", name.display())));
            empty.get_or_insert(input);
        }
        if sequence.files.is_empty() {
            let input = empty.ok_or_else(|| FileError::new("no file is named"))?;
            let name = Arc::clone(&input.name);
            sequence.files.push(DataFile::empty(input, options).map_err(|error| error.of(&name))?);
        }
        Ok(sequence)
    }

    pub(super) fn add(
        &mut self,
        file: DataFile,
        columns: &mut Columns,
        options: &ReadOptions,
    ) -> Result<()> {
        self.files.push(file);
        self.file = self.files.len() - 1;
        let Header { rows, declaration, metric, ids, is_typed, .. } =
            self.open_table(columns, options)?.header().clone();
        self.header.rows =
            self.header.rows.zip(rows).map(|(before, more)| before.saturating_add(more));
        if self.file == 0 {
            (self.header.declaration, self.header.metric) = (declaration, metric);
            (self.header.ids, self.header.is_typed) = (ids, is_typed);
        }
        self.rewind();
        Ok(())
    }

    /// Opens the current file, and places its columns.
    fn open_table(&mut self, columns: &mut Columns, options: &ReadOptions) -> Result<&dyn Table> {
        let table = self.files[self.file].open(options, self.side)?;
        let keys = self.files[self.file].input.partition.iter().map(|(key, _)| key.clone());
        let is_new = |key: &String| table.header().fields.iter().all(|field| field.name != *key);
        let keys: Vec<_> = keys.map(|key| Some(key).filter(is_new)).collect();
        self.table = Some(table);
        self.place_new_fields(columns);
        for key in keys {
            self.header.notes.extend(key.iter().map(|key| {
                format!(
                    "column {} is taken from the names of folders; --leave-out skips it",
                    shown(key)
                )
            }));
            self.folders.push(key.map(|key| columns.expect(&key, self.side)));
        }
        Ok(self.table.as_deref().expect("it was just opened"))
    }

    /// Counts all rows, and the malformed ones among them.
    pub(super) fn count(
        &mut self,
        columns: &mut Columns,
        options: &ReadOptions,
    ) -> Result<(u64, u64)> {
        let (mut rows, mut malformed) = (0, 0);
        columns.select(&[]);
        self.rewind();
        while self.advance(columns, options)? {
            rows += 1;
            malformed += u64::from(self.text_row().is_some_and(|row| row.fault.is_some()));
        }
        Ok((rows, malformed))
    }

    pub(super) fn rewind(&mut self) {
        self.close_table();
        self.file = 0;
    }

    fn close_table(&mut self) {
        if let Some(table) = self.table.take() {
            self.header.notes.extend_from_slice(&table.header().notes);
        }
        self.fields.clear();
        self.wanted.clear();
        self.folders.clear();
        self.rows_of_file = 0;
    }

    pub(super) fn advance(&mut self, columns: &mut Columns, options: &ReadOptions) -> Result<bool> {
        while self.file < self.files.len() {
            let has_row = self.advance_in_file(columns, options);
            if has_row.map_err(|error| error.of(&self.files[self.file].input.name))? {
                self.place_new_fields(columns);
                self.rows_of_file += 1;
                return Ok(true);
            }
            self.close_table();
            self.file += 1;
        }
        Ok(false)
    }

    fn advance_in_file(&mut self, columns: &mut Columns, options: &ReadOptions) -> Result<bool> {
        if let Some(table) = &mut self.table {
            return table.advance();
        }
        self.open_table(columns, options)?;
        let table = self.table.as_mut().expect("it was just opened");
        table.select(&self.wanted);
        table.limit(self.rows_max);
        table.advance()
    }

    fn place_new_fields(&mut self, columns: &mut Columns) {
        let Some(table) = &self.table else { return };
        for (at, field) in table.header().fields.iter().enumerate().skip(self.wanted.len()) {
            let mut column = columns.place(field, self.side);
            let mut name = None;
            while self.fields.get(column).is_some_and(Option::is_some) {
                let taken = &columns.all[column].field.name;
                let name =
                    name.insert(format!("{}_{}", name.as_ref().unwrap_or(taken), at + 1)).clone();
                self.header.notes.push(format!(
                    "two columns are called {}; the second becomes {}",
                    shown(taken),
                    shown(&name)
                ));
                column = columns.place(&Field { name, ..field.clone() }, self.side);
            }
            self.fields.resize(columns.all.len(), None);
            self.fields[column] = Some(at);
            self.wanted.push(columns.all[column].is_wanted);
        }
    }

    #[inline]
    pub(super) fn cell(&self, column: usize) -> Cell<'_> {
        match (&self.table, self.fields.get(column)) {
            (Some(table), Some(Some(field))) => table.cell(*field),
            _ => self.folder_cell(column),
        }
    }

    #[cold]
    fn folder_cell(&self, column: usize) -> Cell<'_> {
        let Some(at) = self.folders.iter().rposition(|folder| *folder == Some(column)) else {
            return Cell::Absent;
        };
        let value = self.files[self.file].input.partition[at].1.as_deref();
        value.map_or(Cell::Null, |value| Cell::Field(value.into(), Decimal::Plain))
    }

    pub(super) fn text_row(&self) -> Option<&TextRow> {
        self.table.as_ref()?.text_row()
    }

    pub(super) fn place(&self) -> Place {
        let file = Arc::clone(&self.files[self.file].input.name);
        Place { file, row: self.rows_of_file - 1, line: self.text_row().map(|row| row.line) }
    }

    pub(super) fn notes(&self) -> impl Iterator<Item = &String> {
        self.header.notes.iter().chain(self.table.iter().flat_map(|table| &table.header().notes))
    }
}
