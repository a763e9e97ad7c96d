//! Finds out where a table begins, and which line has the names of its columns.

use super::sample::{Sample, is_number};
use crate::names::{ID, VECTOR};
use crate::options::ReadOptions;
use crate::values::vector;
use std::collections::BTreeSet;

/// Rows below a line of numbers that are compared with it.
const COMPARED_ROWS: usize = 20;

/// So many numbers do not count up by chance.
const COUNTING_MIN: usize = 8;

/// Names that a header has and a label hardly is.
const LABEL_NAMES: [&str; 12] = [
    "ids", "label", "labels", "word", "words", "text", "title", "name", "token", "class",
    "category", "key",
];

/// The start of a table.
pub(super) struct Heading<'a> {
    /// The records above it.
    pub(super) titles: usize,
    pub(super) header: Option<Sample<'a>>,
}

impl<'a> Heading<'a> {
    pub(super) fn find(samples: &[Sample<'a>], width: usize, options: &ReadOptions) -> Self {
        let is_placed = options.skipped_lines.is_some();
        let first = samples.iter().position(|sample| is_placed || !sample.is_title(width));
        let first = first.unwrap_or(0);
        let plain = |at: usize| Some((at, samples.get(at)?.clone()));
        let commented = |at: usize| Some((at, samples.get(at)?.uncommented(width)?));
        let above = || commented(if is_placed { 0 } else { first.checked_sub(1)? });
        let header = match options.has_header {
            Some(false) => None,
            Some(true) => commented(0).or_else(|| plain(first)),
            None => {
                let guessed = guess(samples, width).filter(|at| !is_placed || *at == 0);
                guessed.and_then(plain).or_else(above)
            }
        };
        match header {
            Some((titles, header)) => Self { titles, header: Some(header) },
            None => Self { titles: first, header: None },
        }
    }
}

fn is_known(name: &str) -> bool {
    [ID, VECTOR, "embedding"].iter().any(|known| known.eq_ignore_ascii_case(name))
}

fn is_vector(field: &str) -> bool {
    vector::may_be_vector(field) && vector::parse_vector(field).is_ok_and(|vector| vector.len() > 1)
}

/// The header is among the records above the first one with numbers in it. It is the first with a
/// well-known name, else the first with about the most names.
fn guess(samples: &[Sample<'_>], width: usize) -> Option<usize> {
    let mut names = Vec::new();
    for (at, sample) in samples.iter().enumerate().filter(|(_, sample)| !sample.is_title(width)) {
        let fields: Vec<_> = sample.fields().filter(|field| !field.is_empty()).collect();
        let numbers = fields.iter().filter(|field| is_number(field)).count();
        let is_full = fields.len() * 2 > width;
        if fields.iter().any(|field| is_vector(field)) {
            break;
        }
        let has_known = fields.iter().any(|field| is_known(field));
        if (names.is_empty() || has_known) && is_numbered(&fields, &samples[at + 1..]) {
            return Some(at);
        }
        if has_known && numbers * 2 < fields.len() && (is_full || numbers == 0) {
            let is_better = names.iter().all(|(_, count)| *count < fields.len());
            if is_better && sample.record.filled_len() == fields.len() {
                return Some(at);
            }
        } else if is_full && numbers > 0 {
            break;
        }
        if is_full || numbers == 0 {
            names.push((at, fields.iter().collect::<BTreeSet<_>>().len()));
        }
    }
    let most = names.iter().map(|(_, count)| *count).max()?;
    // The first column of a header often has no name.
    let unnamed = |at: usize| usize::from(samples[at].record.spans[0].range.is_empty());
    names.into_iter().find(|(at, count)| count + unnamed(*at) >= most).map(|(at, _)| at)
}

/// Whether a line's numbers are the names of columns, as pandas gives them: they ascend, and the
/// rows below are of another kind.
fn is_numbered(fields: &[String], below: &[Sample<'_>]) -> bool {
    let Some(numbers) = whole_numbers(fields.iter().cloned()).filter(|it| it.len() > 1) else {
        return false;
    };
    let (len, last) = (numbers.len(), numbers[numbers.len() - 1]);
    let is_counting = numbers.windows(2).all(|pair| pair[1].checked_sub(pair[0]) == Some(1));
    let next = below.first().and_then(|row| whole_numbers(row.fields()));
    let counts_on =
        |next: Vec<u64>| next.into_iter().eq((1..=len as u64).map(|it| last.saturating_add(it)));
    if !numbers.is_sorted_by(|a, b| a < b) || len > 2 && next.is_some_and(counts_on) {
        return false;
    }
    let has_known = fields.iter().any(|field| is_known(field));
    if is_counting && (numbers[0] == 0 || has_known || len >= COUNTING_MIN) {
        return true;
    }
    let has_fraction = |row: &Sample<'_>| {
        row.fields().any(|field| is_number(&field) && field.parse::<i64>().is_err())
    };
    (has_known || len == fields.len() || len >= COUNTING_MIN)
        && len >= if is_counting { 3 } else { 4 }
        && !below.is_empty()
        && below.iter().take(COMPARED_ROWS).all(has_fraction)
}

/// The numbers among some fields, if all of them are plain digits.
fn whole_numbers(fields: impl Iterator<Item = String>) -> Option<Vec<u64>> {
    fields.filter(|field| is_number(field)).map(|number| number.parse().ok()).collect()
}

/// Whether each row begins with a name that the header has no field for, as R writes tables.
pub(super) fn has_row_names(header: &Sample<'_>, rows: &[Sample<'_>]) -> bool {
    let width = header.record.spans.len() + 1;
    let firsts: Vec<_> = rows.iter().filter_map(|row| row.fields().next()).collect();
    let is_quoted = |sample: &Sample<'_>| sample.record.spans[0].is_quoted;
    let are_counted = (1_u64..).zip(&firsts).all(|(at, first)| at.to_string() == *first);
    let are_words = firsts.iter().all(|first| !is_number(first))
        && rows.iter().all(|row| row.fields().skip(1).all(|field| is_number(&field)));
    // Otherwise a separator within a value is the likelier cause of the extra field.
    let begins_unknown = header.fields().next().is_some_and(|name| is_doubtful(&name));
    !rows.is_empty()
        && rows.iter().all(|row| row.record.spans.len() == width)
        && rows.iter().any(|row| row.record.filled_len() == width)
        && firsts.iter().collect::<BTreeSet<_>>().len() == rows.len()
        && (is_quoted(header) && rows.iter().all(is_quoted)
            || begins_unknown && (are_counted || are_words))
}

/// Whether a name in a header could as well be a value.
fn is_doubtful(name: &str) -> bool {
    !is_known(name) && !LABEL_NAMES.iter().any(|known| known.eq_ignore_ascii_case(name))
}

/// Whether nothing sets a header apart from the rows below it.
pub(super) fn may_be_row(header: &Sample<'_>, rows: &[Sample<'_>]) -> bool {
    let kinds = |sample: &Sample<'_>| sample.fields().map(|it| is_number(&it)).collect::<Vec<_>>();
    header.fields().all(|name| is_doubtful(&name))
        && rows.iter().take(COMPARED_ROWS).any(|row| kinds(row) == kinds(header))
}
