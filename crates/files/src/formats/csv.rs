//! CSV and TSV.

mod dialect;
mod heading;
mod quotes;
mod record;
mod sample;

pub(super) use dialect::Dialect;

use super::table::{Field, Header, Table};
use crate::error::Result;
use crate::input::text::{Text, TextRow};
use crate::values::cell::Cell;
use record::{Record, line_ends};

/// Records as rows.
pub(super) struct CsvTable {
    header: Header,
    dialect: Dialect,
    text: Text,
    record: Record,
    row: TextRow,
    has_told_of_spaces: bool,
    /// The number of fields up to the last one that will be asked for.
    wanted_len: usize,
}

impl CsvTable {
    pub(super) fn open(mut text: Text, dialect: &Dialect) -> Result<Self> {
        while text.window().len() < dialect.data_offset && text.fill()? {}
        text.consume(dialect.data_offset.min(text.window().len()));
        let fields = dialect.names.iter().map(Field::untyped).collect();
        let header = Header { fields, notes: dialect.notes.clone(), ..Header::default() };
        let (record, row) = Default::default();
        Ok(Self {
            header,
            dialect: dialect.clone(),
            text,
            record,
            row,
            has_told_of_spaces: false,
            wanted_len: usize::MAX,
        })
    }

    /// Splits the next record if it is a well-formed line without quotes, and returns its length.
    /// With a column for each number, the passes that skip the vectors save most of their time here.
    fn split_plain(&mut self) -> Option<usize> {
        let (window, syntax) = (self.text.window(), self.dialect.syntax);
        let end = memchr::memchr3(syntax.quote, b'\n', b'\r', window)?;
        let line = &window[..end];
        if window[end] == syntax.quote
            || memchr::memchr(b'[', line).is_some()
            || memchr::memchr_iter(syntax.separator, line).count() + 1 != self.dialect.names.len()
        {
            return None;
        }
        self.record.split_plain(line, syntax, self.wanted_len);
        (!self.record.is_blank()).then(|| end + 1 + usize::from(window[end..].starts_with(b"\r\n")))
    }

    /// Whether the record is no row: it is empty, closes a code block, or repeats the header, as
    /// happens when files are joined.
    fn is_filler(&self) -> bool {
        let line = self.row.text.trim_start_matches('\u{feff}').trim_ascii();
        self.record.is_blank() || ["", "```", "\u{1a}", &self.dialect.header_line].contains(&line)
    }

    /// Tells of the first record behind the file's start whose quotes seem to be text.
    fn note_quotes(&mut self) {
        let Dialect { syntax, names, has_doubtful_quotes, .. } = &mut self.dialect;
        let bytes = self.row.text.as_bytes();
        if *has_doubtful_quotes && quotes::are_text(&self.record, bytes, *syntax, names.len()) {
            *has_doubtful_quotes = false;
            self.header.notes.push(format!(
                "the quotes in line {} seem to be text, but quotes are taken to enclose fields, also across lines; --quote none makes each line a row",
                self.row.line
            ));
        }
    }

    fn fault(&self) -> Option<String> {
        let (found, expected) = (self.record.spans.len(), self.dialect.names.len());
        if let Some(fault) = self.record.fault {
            return Some(fault.to_owned());
        }
        (found < self.dialect.fields_min || self.record.filled_len() > expected).then(|| {
            let separator = char::from(self.dialect.syntax.separator);
            format!("it has {found} fields, the table has {expected}; a value that holds {separator:?} or a line break needs quotes, and --separator names another separator")
        })
    }
}

impl Table for CsvTable {
    fn header(&self) -> &Header {
        &self.header
    }

    fn select(&mut self, wanted: &[bool]) {
        self.wanted_len = wanted.iter().rposition(|is_wanted| *is_wanted).unwrap_or(0) + 1;
    }

    fn advance(&mut self) -> Result<bool> {
        let is_plain = loop {
            self.text.consume(line_ends(self.text.window()));
            let plain = self.split_plain();
            let window = self.text.window();
            let len = plain.unwrap_or_else(|| self.record.split(window, self.dialect.syntax));
            let may_go_on = len == window.len() || self.record.has_open_quote;
            if may_go_on && self.text.fill()? {
                continue;
            }
            if len == 0 {
                return Ok(false);
            }
            self.text.take_row(len, &mut self.row);
            if !self.is_filler() {
                break plain.is_some();
            }
        };
        self.text.note_content();
        if !is_plain && self.row.fault.is_none() {
            self.row.fault = self.fault();
            self.note_quotes();
        }
        if self.record.is_trimmed && !std::mem::replace(&mut self.has_told_of_spaces, true) {
            self.header.notes.push(
                "spaces around values without quotes are dropped; --keep-spaces keeps them"
                    .to_owned(),
            );
        }
        Ok(true)
    }

    fn cell(&self, field: usize) -> Cell<'_> {
        let Some(span) = self.record.spans.get(field) else {
            return if field < self.wanted_len { Cell::Null } else { Cell::Absent };
        };
        match span.content(&self.row.text[span.range.clone()], self.dialect.syntax) {
            text if !span.is_quoted && (text.is_empty() || text == "\\N") => Cell::Null,
            text => Cell::Field(text, self.dialect.decimal),
        }
    }

    fn text_row(&self) -> Option<&TextRow> {
        Some(&self.row)
    }
}
