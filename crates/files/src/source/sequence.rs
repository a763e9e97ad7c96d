//! Files that are read one after the other.

use super::columns::{Columns, Side};
use crate::error::{FileError, Place, Result, shown};
use crate::formats::{DataFile, Field, Header, Table};
use crate::input::Input;
use crate::input::text::TextRow;
use crate::options::ReadOptions;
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
    rows_of_file: u64,
}

impl Sequence {
    /// Opens each file once, so that a wrong one is found before any row is read.
    pub(super) fn open(
        inputs: Vec<Input>,
        side: Side,
        columns: &mut Columns,
        options: &ReadOptions,
    ) -> Result<Self> {
        let header = Header { rows: Some(0), ..Header::default() };
        let (files, fields, wanted) = Default::default();
        let mut sequence =
            Self { files, header, side, file: 0, table: None, fields, wanted, rows_of_file: 0 };
        let first = inputs.first().map(|input| Arc::clone(&input.name));
        let first = first.ok_or_else(|| FileError::new("no file is named"))?;
        for input in inputs {
            let name = Arc::clone(&input.name);
            sequence.add(input, columns, options).map_err(|error| error.of(&name))?;
        }
        if sequence.files.is_empty() {
            return Err(FileError::new("it is empty; export or copy it again").of(&first));
        }
        Ok(sequence)
    }

    fn add(&mut self, input: Input, columns: &mut Columns, options: &ReadOptions) -> Result<()> {
        if input.head(1)?.is_empty() {
            self.header.notes.push(format!("{} is empty", input.name.display()));
            return Ok(());
        }
        let file = DataFile::detect(input, options)?;
        let table = file.open(options)?;
        let header = table.header();
        self.header.rows =
            self.header.rows.zip(header.rows).map(|(before, more)| before.saturating_add(more));
        if self.files.is_empty() {
            (self.header.declaration, self.header.metric) =
                (header.declaration.clone(), header.metric);
        }
        self.table = Some(table);
        self.place_new_fields(columns);
        self.close_table();
        self.files.push(file);
        Ok(())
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
        self.table = Some(self.files[self.file].open(options)?);
        self.place_new_fields(columns);
        let table = self.table.as_mut().expect("it was just opened");
        table.select(&self.wanted);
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

    pub(super) fn cell(&self, column: usize) -> Cell<'_> {
        match (&self.table, self.fields.get(column)) {
            (Some(table), Some(Some(field))) => table.cell(*field),
            _ => Cell::Absent,
        }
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
