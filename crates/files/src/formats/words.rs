//! Lines of numbers between spaces: GloVe, word2vec and fastText, and NumPy's `savetxt`.

use super::table::{Field, Header, Table};
use crate::error::{FileError, Result};
use crate::input::text::{Text, TextRow};
use crate::names::{ID, VECTOR};
use crate::values::cell::Cell;
use std::collections::HashSet;

/// The variant of the format. The default is GloVe's.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Shape {
    /// The number of rows, if a first line gives it.
    rows: Option<u64>,
    has_only_numbers: bool,
    /// Whether the words are whole numbers, which could also belong to the vectors.
    is_numbered: bool,
}

/// Such lines as rows. The words are their ids.
pub(super) struct WordTable {
    header: Header,
    shape: Shape,
    text: Text,
    row: TextRow,
    rows_read: u64,
    word_bytes: usize,
}

fn is_number(word: &str) -> bool {
    word.parse::<f32>().is_ok()
}

impl Shape {
    /// None if the text is of another format.
    pub(super) fn detect(head: &str) -> Option<Self> {
        let lines = head.split(['\n', '\r']).filter(|line| !line.trim().is_empty()).take(20);
        let lines: Vec<Vec<_>> =
            lines.map(|line| line.split(' ').filter(|word| !word.is_empty()).collect()).collect();
        if let [first, second, ..] = &lines[..]
            && let [rows, dim] = first[..]
            && let Ok(rows) = rows.parse()
            && dim.parse() == Ok(second.len() - 1)
            && second.len() > 2
        {
            return Some(Self { rows: Some(rows), ..Self::default() });
        }
        // A title like `Sales 2023 2024` is followed by lines of another kind.
        let has_numbers =
            |line: &&Vec<&str>| line.len() > 1 && line[1..].iter().all(|word| is_number(word));
        let word = lines.first().filter(has_numbers)?[0];
        if word.len() > 1 && word.contains([',', ';', '\t', '|'])
            || lines.iter().filter(has_numbers).count() * 2 <= lines.len()
        {
            return None;
        }
        let is_numbered = |line: &Vec<&str>| {
            line[0].parse::<u64>().is_ok() && line[1..].iter().all(|word| word.contains('.'))
        };
        let firsts: HashSet<_> = lines.iter().map(|line| line[0]).collect();
        let has_ids =
            lines.len() > 1 && firsts.len() * 10 > lines.len() * 9 && lines.iter().all(is_numbered);
        Some(Self {
            rows: None,
            is_numbered: has_ids,
            has_only_numbers: !has_ids && lines.iter().all(|line| is_number(line[0])),
        })
    }
}

impl WordTable {
    pub(super) fn open(mut text: Text, shape: Shape) -> Result<Self> {
        if shape.rows.is_some() {
            text.take_line(&mut TextRow::default())?;
        }
        let mut header = Header { fields: vec![Field::untyped(VECTOR)], ..Header::default() };
        header.fields.extend((!shape.has_only_numbers).then(|| Field::untyped(ID)));
        header.notes.extend(shape.is_numbered.then(|| {
            "the first number of each line is its id; --separator ' ' gives each number a column, which --vector FIRST..LAST can name".to_owned()
        }));
        Ok(Self { header, shape, ..Self::empty(text) })
    }

    /// A table without columns, for a text without lines.
    pub(super) fn empty(text: Text) -> Self {
        let (header, shape, row) = Default::default();
        Self { header, shape, text, row, rows_read: 0, word_bytes: 0 }
    }
}

impl Table for WordTable {
    fn header(&self) -> &Header {
        &self.header
    }

    fn advance(&mut self) -> Result<bool> {
        if !self.text.take_line(&mut self.row)? {
            return match self.shape.rows.filter(|rows| *rows != self.rows_read) {
                None => Ok(false),
                Some(rows) => Err(FileError(format!(
                    "its first line says {rows} rows, but {} follow; is the file whole? If so, remove that line",
                    self.rows_read
                ))),
            };
        }
        self.text.note_content();
        self.rows_read += 1;
        if !self.shape.has_only_numbers {
            // Some words of GloVe have spaces in them.
            let parts = self.row.text.split_inclusive([' ', '\t']).enumerate();
            let word = parts.take_while(|(at, part)| *at == 0 || !is_number(part.trim_ascii()));
            self.word_bytes = word.map(|(_, part)| part.len()).sum();
        }
        Ok(true)
    }

    fn cell(&self, field: usize) -> Cell<'_> {
        let (word, numbers) = self.row.text.split_at(self.word_bytes);
        Cell::Text([numbers, word][field].trim_ascii().into())
    }

    fn text_row(&self) -> Option<&TextRow> {
        Some(&self.row)
    }
}
