//! Finds out separator, quotes, header and decimal mark from the first records.

use super::record::{Record, Syntax};
use crate::error::{FileError, Result, shown};
use crate::input::text::{Text, not_utf8};
use crate::names::{ID, UNNAMED, VECTOR};
use crate::options::{Decimal, Format, ReadOptions};
use crate::values::number::{self, NumberError};
use crate::values::vector;
use std::collections::{BTreeMap, BTreeSet};

/// Records that are looked at.
const RECORDS_MAX: usize = 1_000;

/// Separators, the rarest within values first: it wins where several fit.
const SEPARATORS: [u8; 4] = *b"\t;|,";

/// Quotes with their escapes, the most common first.
const QUOTES: [[u8; 2]; 3] = [*b"\"\"", *b"\"\\", *b"''"];

/// How one file is written.
#[derive(Clone, Debug)]
pub(in crate::formats) struct Dialect {
    pub(super) syntax: Syntax,
    pub(super) decimal: Decimal,
    pub(super) names: Vec<String>,
    /// Fields that a row must have. Columns without a name at the end may be missing.
    pub(super) fields_min: usize,
    /// Empty if there is no header.
    pub(super) header_line: String,
    /// Bytes in front of the first row.
    pub(super) data_offset: usize,
    pub(super) notes: Vec<String>,
}

/// One of the first records.
struct Sample<'a> {
    offset: usize,
    bytes: &'a [u8],
    record: Record,
    syntax: Syntax,
}

impl Dialect {
    pub(in crate::formats) fn detect(head: &Text, options: &ReadOptions) -> Result<Self> {
        let syntax = syntax(head, options);
        let samples = samples(head, syntax);
        let width = usual_width(&samples);
        let header = header(&samples, width);
        let first = header
            .or_else(|| samples.iter().position(|sample| !sample.is_title(width)))
            .unwrap_or(0);
        let rows = &samples[header.map_or(first, |header| header + 1)..];
        let mut dialect = Self {
            syntax,
            decimal: options.decimal.unwrap_or_else(|| decimal(rows, syntax)),
            names: vec![String::new(); width],
            fields_min: width,
            header_line: String::new(),
            data_offset: samples.get(first).map_or(0, |sample| sample.offset),
            notes: Vec::new(),
        };
        if first > 0 {
            let title = shown(String::from_utf8_lossy(samples[0].bytes).trim());
            dialect
                .notes
                .push(format!("lines above the table are skipped: {first}, from {title} on"));
        }
        match header {
            Some(header) => dialect.take_header(&samples[header])?,
            None => dialect.notes.push(format!(
                "there is no header, so the columns are called `{UNNAMED}1` to `{UNNAMED}{width}`; --rename names them"
            )),
        }
        for (at, name) in dialect.names.iter_mut().enumerate().filter(|(_, name)| name.is_empty()) {
            *name = format!("{UNNAMED}{}", at + 1);
        }
        Ok(dialect)
    }

    fn take_header(&mut self, header: &Sample<'_>) -> Result<()> {
        let wrong = |fault: &str| FileError(format!("the header: {fault}"));
        let line = str::from_utf8(header.bytes)
            .map_err(|error| wrong(&not_utf8(header.bytes[error.valid_up_to()])))?;
        if let Some(fault) = header.record.fault {
            return Err(wrong(fault));
        }
        self.header_line = line.trim_ascii().to_owned();
        self.names = header.fields().collect();
        self.fields_min = header.record.filled_len();
        self.data_offset += header.bytes.len();
        if self.names.iter().all(|name| is_number(name)) {
            self.notes
                .push(format!("the line {} is taken as the header", shown(&self.header_line)));
            // A row can have these numbers, too.
            self.header_line.clear();
        }
        Ok(())
    }
}

/// The syntax under which the most records are well-formed and equally long.
fn syntax(head: &Text, options: &ReadOptions) -> Syntax {
    let for_excel = head.window().strip_prefix(b"sep=").and_then(|rest| rest.first().copied());
    let of_format = (options.format == Some(Format::Tsv)).then_some(b'\t');
    let known = options.separator.or(of_format).or(for_excel.filter(u8::is_ascii));
    let keeps_spaces = options.keeps_spaces;
    let mut best =
        Syntax { separator: known.unwrap_or(b','), quote: b'"', escape: b'"', keeps_spaces };
    let mut best_share = 0.0;
    for [quote, escape] in QUOTES {
        for separator in known.map_or(SEPARATORS.to_vec(), |known| vec![known]) {
            let syntax = Syntax { separator, quote, escape, keeps_spaces };
            let samples = samples(head, syntax);
            let width = usual_width(&samples);
            let spans = || samples.iter().flat_map(|sample| &sample.record.spans);
            let fitting = samples.iter().filter(|sample| sample.fits(width)).count();
            let share = fitting as f64 / samples.len().max(1) as f64;
            if width > 1
                && share > best_share
                && (quote == b'"' || spans().any(|span| span.is_quoted))
            {
                (best, best_share) = (syntax, share);
            }
        }
        if best_share == 1.0 {
            break;
        }
    }
    best
}

fn samples(head: &Text, syntax: Syntax) -> Vec<Sample<'_>> {
    let (mut samples, mut offset, window) = (Vec::new(), 0, head.window());
    while offset < window.len() && samples.len() < RECORDS_MAX {
        let mut record = Record::default();
        let bytes = &window[offset..][..record.split(&window[offset..], syntax)];
        let is_cut = record.has_open_quote || offset + bytes.len() == window.len();
        if is_cut && !head.is_complete() {
            break;
        }
        if !record.is_blank() {
            samples.push(Sample { offset, bytes, record, syntax });
        }
        offset += bytes.len();
    }
    samples
}

/// The most common number of fields. Single fields are titles unless there is nothing else.
fn usual_width(samples: &[Sample<'_>]) -> usize {
    let mut counts = BTreeMap::new();
    for sample in samples.iter().filter(|sample| sample.record.spans.len() > 1) {
        *counts.entry(sample.record.spans.len()).or_insert(0) += 1;
    }
    counts.into_iter().max_by_key(|(_, count)| *count).map_or(1, |(width, _)| width)
}

/// The header is among the records above the first one with numbers in it. It is the first with a
/// well-known name, else the first with about the most names.
fn header(samples: &[Sample<'_>], width: usize) -> Option<usize> {
    let mut names = Vec::new();
    for (at, sample) in samples.iter().enumerate().filter(|(_, sample)| !sample.is_title(width)) {
        let fields: Vec<_> = sample.fields().filter(|field| !field.is_empty()).collect();
        let numbers: Vec<_> = fields.iter().filter(|field| is_number(field)).collect();
        let is_known = |field: &String| [ID, VECTOR, "embedding"].contains(&&*field.to_lowercase());
        // pandas calls columns 0, 1, 2 and so on.
        let is_counting = numbers.len() > 1
            && numbers.iter().enumerate().all(|(at, number)| **number == at.to_string());
        let is_full = fields.len() * 2 > width;
        if fields.iter().any(|field| is_vector(field)) {
            break;
        }
        if names.is_empty() && is_counting
            || fields.iter().any(is_known)
                && numbers.len() * 2 < fields.len()
                && (is_full || numbers.is_empty())
        {
            let is_better = names.iter().all(|(_, count)| *count < fields.len());
            if is_better && sample.record.filled_len() == fields.len() || is_counting {
                return Some(at);
            }
        } else if is_full && !numbers.is_empty() {
            break;
        }
        if is_full || numbers.is_empty() {
            names.push((at, fields.iter().collect::<BTreeSet<_>>().len()));
        }
    }
    let most = names.iter().map(|(_, count)| *count).max()?;
    // The first column of a header often has no name.
    let unnamed = |at: usize| usize::from(samples[at].record.spans[0].range.is_empty());
    names.into_iter().find(|(at, count)| count + unnamed(*at) >= most).map(|(at, _)| at)
}

fn decimal(rows: &[Sample<'_>], syntax: Syntax) -> Decimal {
    let fields = rows.iter().flat_map(Sample::fields).filter(|field| field.len() < 40);
    let marks: Vec<_> = fields.filter_map(|field| number::mark_of(&field)).collect();
    match (marks.contains(&Decimal::Point), marks.contains(&Decimal::Comma), syntax.separator) {
        (true, false, _) => Decimal::Point,
        (false, true, separator) if separator != b',' => Decimal::Comma,
        (_, _, b';') => Decimal::Unknown,
        _ => Decimal::Plain,
    }
}

fn is_number(field: &str) -> bool {
    field.ends_with(|last: char| last.is_numeric() || last == '.')
        && number::plain(field, Decimal::Unknown) != Err(NumberError::NoNumber)
}

fn is_vector(field: &str) -> bool {
    vector::may_be_vector(field) && vector::parse_vector(field).is_ok_and(|vector| vector.len() > 1)
}

impl Sample<'_> {
    fn fields(&self) -> impl Iterator<Item = String> {
        self.record.spans.iter().map(|span| {
            let text = String::from_utf8_lossy(&self.bytes[span.range.clone()]);
            span.content(&text, self.syntax).trim().to_owned()
        })
    }

    /// Whether the record is a remark, or a single text above a wider table.
    fn is_title(&self, width: usize) -> bool {
        ["# ", "```", "sep="].iter().any(|start| self.bytes.starts_with(start.as_bytes()))
            || width > 1 && self.record.filled_len() == 1
    }

    /// Whether the record has this width, and no field still looks quoted.
    fn fits(&self, width: usize) -> bool {
        let mut bare = self
            .record
            .spans
            .iter()
            .filter(|span| !span.is_quoted)
            .map(|span| &self.bytes[span.range.clone()]);
        let is_quoted =
            |field: &[u8]| matches!(field, [b'\'', .., b'\''] | [.., b']', b'"' | b'\'']);
        self.record.fault.is_none() && self.record.spans.len() == width && !bare.any(is_quoted)
    }
}
