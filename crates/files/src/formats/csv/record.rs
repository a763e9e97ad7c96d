//! Cuts one record into fields.
//!
//! The crate `csv` does not tell whether a field had quotes, which is the difference between null
//! and the empty text. It also accepts a quote that is never closed.

use memchr::{memchr2, memchr3};
use std::borrow::Cow;
use std::ops::Range;
use vicinal_types::limits::{COLUMNS_MAX, DIM_MAX};

/// Fields of a record: the longest vector with a column for each number, and all other columns.
pub(super) const FIELDS_MAX: usize = DIM_MAX as usize + COLUMNS_MAX;

/// The quote of a file without quotes. UTF-8 never has this byte.
pub(super) const NO_QUOTE: u8 = 0xff;

/// The bytes that structure a file. All are ASCII, but for [`NO_QUOTE`].
#[derive(Clone, Copy, Debug)]
pub(super) struct Syntax {
    pub(super) separator: u8,
    pub(super) quote: u8,
    /// Stands in front of a quote within quotes: another quote, or a backslash as Spark writes it.
    pub(super) escape: u8,
    pub(super) keeps_spaces: bool,
}

/// A field without its quotes.
#[derive(Clone, Debug)]
pub(super) struct Span {
    pub(super) range: Range<usize>,
    pub(super) is_quoted: bool,
}

/// The fields of one record.
#[derive(Clone, Debug, Default)]
pub(super) struct Record {
    pub(super) spans: Vec<Span>,
    pub(super) fault: Option<&'static str>,
    /// Whether the bytes ended within quotes. More bytes may close them.
    pub(super) has_open_quote: bool,
    /// Whether spaces were dropped.
    pub(super) is_trimmed: bool,
}

impl Span {
    /// The field's text without escapes.
    #[inline]
    pub(super) fn content<'a>(&self, text: &'a str, syntax: Syntax) -> Cow<'a, str> {
        if !self.is_quoted || memchr::memchr(syntax.escape, text.as_bytes()).is_none() {
            return text.into();
        }
        let (escape, quote) = (char::from(syntax.escape), char::from(syntax.quote));
        let (mut letters, mut content) =
            (text.chars().peekable(), String::with_capacity(text.len()));
        while let Some(letter) = letters.next() {
            let escaped =
                letters.next_if(|next| letter == escape && [escape, quote].contains(next));
            content.push(escaped.unwrap_or(letter));
        }
        content.into()
    }
}

impl Record {
    /// Reads the first record of some bytes, and returns its length with the line end.
    pub(super) fn split(&mut self, bytes: &[u8], syntax: Syntax) -> usize {
        self.spans.clear();
        (self.fault, self.has_open_quote, self.is_trimmed) = (None, false, false);
        let mut at = 0;
        loop {
            let first = at + spaces(&bytes[at..], syntax);
            // In a list of words, a quote between tabs is a word.
            let is_word = syntax.separator == b'\t' && bytes.get(first + 1) == Some(&b'\t');
            let is_quoted =
                bytes.get(first) == Some(&syntax.quote) && self.fault.is_none() && !is_word;
            let end = if is_quoted { self.quoted(bytes, first + 1, syntax) } else { None };
            at = end.unwrap_or_else(|| self.bare(bytes, at..first, syntax));
            if self.spans.len() > FIELDS_MAX {
                self.spans.pop();
                self.fault = Some("it has more fields than a row can have numbers and columns");
                at += memchr2(b'\n', b'\r', &bytes[at..]).unwrap_or(bytes.len() - at);
            }
            match bytes[at..] {
                [] => return at,
                [b'\r', b'\n', ..] => return at + 2,
                [b'\r' | b'\n', ..] => return at + 1,
                _ => at += 1,
            }
        }
    }

    /// Adds the field behind an opening quote and returns its end. None if the quotes are wrong.
    fn quoted(&mut self, bytes: &[u8], start: usize, syntax: Syntax) -> Option<usize> {
        let Syntax { separator, quote, escape, .. } = syntax;
        let mut at = start;
        loop {
            let Some(found) = bytes.get(at..).and_then(|rest| memchr2(quote, escape, rest)) else {
                self.has_open_quote = true;
                self.fault = Some(
                    "a quote is not closed; is the file whole? With --quote none, quotes are text",
                );
                return None;
            };
            at += found;
            if bytes[at] == quote && (escape != quote || bytes.get(at + 1) != Some(&quote)) {
                break;
            }
            at += 2;
        }
        let end = at + 1 + spaces(&bytes[at + 1..], syntax);
        if bytes.get(end).is_none_or(|next| [separator, b'\n', b'\r'].contains(next)) {
            self.spans.push(Span { range: start..at, is_quoted: true });
            return Some(end);
        }
        // Many programs write TSV without any quoting, so a quote is then part of the text.
        if separator != b'\t' || bytes[at - 1] == b'\\' {
            self.fault = Some(
                "a quote is not closed, or text follows it; write a quote within quotes twice, or give --quote none",
            );
        }
        None
    }

    /// Adds the field that begins with these spaces and has no quotes, and returns its end.
    fn bare(&mut self, bytes: &[u8], indent: Range<usize>, syntax: Syntax) -> usize {
        let mut at = indent.end;
        // People leave out the quotes around a vector.
        if syntax.separator != b'\t' && bytes.get(at) == Some(&b'[') {
            let is_inside =
                |byte: &&u8| matches!(byte, b'0'..=b'9' | b'+'..=b'.' | b' ' | b'e' | b'E' | b';');
            let close = at + 1 + bytes[at + 1..].iter().take_while(is_inside).count();
            at = if bytes.get(close) == Some(&b']') { close } else { at };
        }
        let end = memchr3(syntax.separator, b'\n', b'\r', &bytes[at..])
            .map_or(bytes.len(), |len| at + len);
        self.push_bare(bytes, indent.start..end, syntax);
        end
    }

    #[inline]
    fn push_bare(&mut self, bytes: &[u8], field: Range<usize>, syntax: Syntax) {
        let mut range = field.clone();
        if !syntax.keeps_spaces {
            range.start += spaces(&bytes[field.clone()], syntax);
            range.end = range.start + bytes[range.clone()].trim_ascii_end().len();
            self.is_trimmed |= range != field;
        }
        self.spans.push(Span { range, is_quoted: false });
    }

    /// Cuts only the first fields of a line that has no quotes or brackets.
    pub(super) fn split_plain(&mut self, line: &[u8], syntax: Syntax, fields: usize) {
        self.spans.clear();
        (self.fault, self.has_open_quote, self.is_trimmed) = (None, false, false);
        let mut start = 0;
        for end in memchr::memchr_iter(syntax.separator, line).chain([line.len()]).take(fields) {
            match line[start..end] {
                // Nearly all fields have no spaces to drop.
                [b'!'..=u8::MAX, .., b'!'..=u8::MAX] => {
                    self.spans.push(Span { range: start..end, is_quoted: false });
                }
                _ => self.push_bare(line, start..end, syntax),
            }
            start = end + 1;
        }
    }

    /// The number of fields without the empty ones at the end.
    pub(super) fn filled_len(&self) -> usize {
        self.spans.iter().rposition(|span| !span.range.is_empty()).map_or(0, |last| last + 1)
    }

    pub(super) fn is_blank(&self) -> bool {
        self.fault.is_none() && self.filled_len() == 0
    }
}

/// The line ends at the start of some bytes.
pub(super) fn line_ends(bytes: &[u8]) -> usize {
    bytes.iter().take_while(|byte| matches!(byte, b'\n' | b'\r')).count()
}

fn spaces(bytes: &[u8], syntax: Syntax) -> usize {
    bytes.iter().take_while(|byte| **byte == b' ' && syntax.separator != b' ').count()
}
