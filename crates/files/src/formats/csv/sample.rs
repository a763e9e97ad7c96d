//! The first records of a file, from which its dialect is found out.

use super::record::{Record, Syntax, line_ends};
use crate::input::text::Text;
use crate::options::Decimal;
use crate::values::number::{self, NumberError};
use std::collections::BTreeMap;

/// Records that are looked at.
const RECORDS_MAX: usize = 1_000;

/// How NumPy begins a remark, and also its header.
const REMARK: &[u8] = b"# ";

/// One of the first records.
#[derive(Clone)]
pub(super) struct Sample<'a> {
    /// Bytes in front of it.
    pub(super) offset: usize,
    pub(super) bytes: &'a [u8],
    pub(super) record: Record,
    syntax: Syntax,
}

/// The first whole records from an offset on, without blank ones.
pub(super) fn samples(head: &Text, mut offset: usize, syntax: Syntax) -> Vec<Sample<'_>> {
    let (mut samples, window) = (Vec::new(), head.window());
    while samples.len() < RECORDS_MAX {
        offset += line_ends(&window[offset..]);
        let sample = Sample::new(offset, &window[offset..], syntax);
        let is_cut = sample.record.has_open_quote || offset + sample.bytes.len() == window.len();
        if sample.bytes.is_empty() || is_cut && !head.is_complete() {
            break;
        }
        offset += sample.bytes.len();
        samples.extend((!sample.record.is_blank()).then_some(sample));
    }
    samples
}

/// The most common number of fields. Single fields are titles unless there is nothing else.
pub(super) fn usual_width(samples: &[Sample<'_>]) -> usize {
    let mut counts = BTreeMap::new();
    for sample in samples.iter().filter(|it| it.record.spans.len() > 1 && !it.is_remark()) {
        *counts.entry(sample.record.spans.len()).or_insert(0) += 1;
    }
    counts.into_iter().max_by_key(|(_, count)| *count).map_or(1, |(width, _)| width)
}

pub(super) fn is_number(field: &str) -> bool {
    field.ends_with(|last: char| last.is_numeric() || last == '.')
        && number::plain(field, Decimal::Unknown) != Err(NumberError::NoNumber)
}

impl<'a> Sample<'a> {
    fn new(offset: usize, rest: &'a [u8], syntax: Syntax) -> Self {
        let mut record = Record::default();
        let bytes = &rest[..record.split(rest, syntax)];
        Self { offset, bytes, record, syntax }
    }

    pub(super) fn fields(&self) -> impl Iterator<Item = String> {
        self.record.spans.iter().map(|span| {
            let text = String::from_utf8_lossy(&self.bytes[span.range.clone()]);
            span.content(&text, self.syntax).trim().to_owned()
        })
    }

    /// Whether the record is a comment, the fence of a code block, or Excel's hint.
    pub(super) fn is_remark(&self) -> bool {
        [REMARK, b"```", b"sep="].iter().any(|start| self.bytes.starts_with(start))
    }

    /// Whether the record is a remark, or a single text above a wider table.
    pub(super) fn is_title(&self, width: usize) -> bool {
        self.is_remark() || width > 1 && self.record.filled_len() == 1
    }

    /// The record without the `# ` in front, if it has that and then a name for each column.
    pub(super) fn uncommented(&self, width: usize) -> Option<Self> {
        let rest = self.bytes.strip_prefix(REMARK)?;
        let names = Self::new(self.offset + REMARK.len(), rest, self.syntax);
        (width > 1 && names.record.filled_len() == width).then_some(names)
    }

    /// Whether the record has this width, and no field still looks quoted.
    pub(super) fn fits(&self, width: usize) -> bool {
        let spans = self.record.spans.iter();
        let mut bare =
            spans.filter(|span| !span.is_quoted).map(|span| &self.bytes[span.range.clone()]);
        let is_quoted =
            |field: &[u8]| matches!(field, [b'\'', .., b'\''] | [.., b']', b'"' | b'\'']);
        self.record.fault.is_none() && self.record.spans.len() == width && !bare.any(is_quoted)
    }
}
