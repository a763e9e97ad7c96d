//! Tells a TSV that was written without any quoting, in which quotes are part of the texts.

use super::record::{Record, Syntax};

/// Whether a record of a TSV shows that its quotes are text: a field goes on behind its closing
/// quote, or the quotes span lines of which each is a whole row.
pub(super) fn are_text(record: &Record, bytes: &[u8], syntax: Syntax, width: usize) -> bool {
    let goes_on = record.spans.iter().filter(|span| !span.is_quoted).any(|span| {
        let field = &bytes[span.range.clone()];
        field.first() == Some(&syntax.quote) && field[1..].contains(&syntax.quote)
    });
    let lines =
        || bytes.split(|byte| matches!(byte, b'\n' | b'\r')).filter(|line| !line.is_empty());
    let is_row = |line: &[u8]| memchr::memchr_iter(b'\t', line).count() + 1 == width;
    width > 1 && record.fault.is_none() && lines().all(is_row) && (goes_on || lines().count() > 1)
}
