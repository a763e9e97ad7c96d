//! Finds out separator, quotes, header and decimal mark from the first records.

use super::heading::{Heading, has_row_names, may_be_row};
use super::quotes;
use super::record::{NO_QUOTE, Syntax};
use super::sample::{Sample, is_number, samples, usual_width};
use crate::error::{FileError, Result, shown};
use crate::input::text::{Text, not_utf8};
use crate::names::UNNAMED;
use crate::options::{Decimal, Format, Quote, ReadOptions, Side};
use crate::values::cell::ROW_BYTES_MAX;
use crate::values::number;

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
    /// Whether the header could as well be a row.
    pub(in crate::formats) has_doubtful_header: bool,
    /// Whether quotes could as well be part of the text.
    pub(in crate::formats) has_doubtful_quotes: bool,
}

impl Dialect {
    pub(in crate::formats) fn detect(
        head: &mut Text,
        options: &ReadOptions,
        side: Side,
    ) -> Result<Self> {
        let start = skip_lines(head, options.skipped_lines.unwrap_or(0))?;
        let plain = Syntax { separator: b',', quote: b'"', escape: b'"', keeps_spaces: true };
        // Rows with whole documents in them are longer than the usual head.
        while samples(head, start, plain).len() < 2
            && head.window().len() < ROW_BYTES_MAX / 2
            && head.fill()?
        {}
        let mut syntax = syntax(head, start, options, side);
        let may_be_text = options.quote.is_none() && syntax.separator == b'\t';
        let notes =
            Vec::from_iter(may_be_text.then(|| unquote(head, start, &mut syntax)).flatten());
        let samples = samples(head, start, syntax);
        let width = usual_width(&samples);
        let Heading { titles, header } = Heading::find(&samples, width, options);
        let rows = &samples[titles + usize::from(header.is_some())..];
        let mut dialect = Self {
            syntax,
            decimal: options.decimal.unwrap_or_else(|| decimal(rows, syntax)),
            names: vec![String::new(); width],
            fields_min: width,
            header_line: String::new(),
            data_offset: samples.get(titles).map_or(start, |sample| sample.offset),
            notes,
            has_doubtful_header: false,
            has_doubtful_quotes: may_be_text && syntax.quote != NO_QUOTE,
        };
        if titles > 0 {
            let title = shown(String::from_utf8_lossy(samples[0].bytes).trim());
            dialect.notes.push(format!(
                "lines above the table are skipped: {titles}, from {title} on; --skip-lines gives their number"
            ));
        }
        match header {
            Some(header) => dialect.take_header(&header, rows, options.has_header.is_none())?,
            None if options.has_header.is_some() || samples.is_empty() => {}
            None => dialect.notes.push(format!(
                "there is no header, so the columns are called `{UNNAMED}1` to `{UNNAMED}{width}`; --rename names them, and --header takes the names from the first line"
            )),
        }
        dialect.names.truncate(if samples.is_empty() && head.is_complete() {
            0
        } else {
            usize::MAX
        });
        for (at, name) in dialect.names.iter_mut().enumerate().filter(|(_, name)| name.is_empty()) {
            *name = format!("{UNNAMED}{}", at + 1);
        }
        Ok(dialect)
    }

    fn take_header(
        &mut self,
        header: &Sample<'_>,
        rows: &[Sample<'_>],
        is_guessed: bool,
    ) -> Result<()> {
        let wrong = |fault: &str| FileError(format!("the header: {fault}"));
        let line = str::from_utf8(header.bytes)
            .map_err(|error| wrong(&not_utf8(header.bytes[error.valid_up_to()])))?;
        if let Some(fault) = header.record.fault {
            return Err(wrong(fault));
        }
        self.header_line = line.trim_ascii().to_owned();
        self.names = header.fields().collect();
        self.fields_min = header.record.filled_len();
        self.data_offset = header.offset + header.bytes.len();
        self.has_doubtful_header = is_guessed && may_be_row(header, rows);
        let numbers = self.names.iter().filter(|name| is_number(name)).count();
        if is_guessed && (numbers * 2 > self.names.len() || self.has_doubtful_header) {
            let line = shown(&self.header_line);
            self.notes.push(format!(
                "the line {line} is taken as the header; --no-header makes it a row"
            ));
        }
        if numbers == self.names.len() || self.names.len() == 1 {
            // A row can have these values, too.
            self.header_line.clear();
        }
        if has_row_names(header, rows) {
            self.names.insert(0, String::new());
            self.fields_min += 1;
            self.notes.push(format!(
                "the header has one name fewer than the rows have fields, so the first is `{UNNAMED}1`, as R writes it; --skip-lines 1 --no-header leaves the header out"
            ));
        }
        Ok(())
    }
}

/// Makes quotes text if a record shows that they are, and each line is then a row. Returns the note.
fn unquote(head: &Text, start: usize, syntax: &mut Syntax) -> Option<String> {
    let plain = Syntax { quote: NO_QUOTE, escape: NO_QUOTE, ..*syntax };
    let (records, lines) = (samples(head, start, *syntax), samples(head, start, plain));
    let width = usual_width(&lines);
    let proof = records.iter().find(|it| quotes::are_text(&it.record, it.bytes, *syntax, width))?;
    let rows = lines.iter().skip_while(|line| line.is_title(width));
    rows.clone().all(|line| line.record.spans.len() == width).then(|| {
        *syntax = plain;
        let line = shown(String::from_utf8_lossy(proof.bytes).lines().next().unwrap_or_default());
        format!("quotes are taken as text, because of the line {line}; with --quote double they enclose fields")
    })
}

/// The offset behind some lines.
fn skip_lines(head: &Text, count: usize) -> Result<usize> {
    let window = head.window();
    let ends = memchr::memchr2_iter(b'\n', b'\r', window);
    let ends = ends.filter(|at| !window[*at..].starts_with(b"\r\n")).map(|at| at + 1);
    std::iter::once(0).chain(ends).nth(count).ok_or_else(|| {
        let within = if head.is_complete() { "" } else { " within its first 2 MiB" };
        FileError(format!("it does not have {count} lines{within}; give a smaller --skip-lines"))
    })
}

/// The syntax under which the most records are well-formed and equally long.
fn syntax(head: &Text, start: usize, options: &ReadOptions, side: Side) -> Syntax {
    let for_excel = head.window().strip_prefix(b"sep=").and_then(|rest| rest.first().copied());
    let of_format = (options.format == Some(Format::Tsv)).then_some(b'\t');
    let known = options.separator.or(of_format).or(for_excel.filter(u8::is_ascii));
    let quotes = match options.quote {
        None => &QUOTES[..],
        Some(Quote::Double) => &QUOTES[..2],
        Some(Quote::Single) => &QUOTES[2..],
        Some(Quote::None) => &[[NO_QUOTE; 2]],
    };
    let (keeps_spaces, [quote, escape]) = (options.keeps_spaces, quotes[0]);
    let first = Syntax { separator: known.unwrap_or(b','), quote, escape, keeps_spaces };
    let (mut best, mut best_share) = (first, 0.0);
    for &[quote, escape] in quotes {
        for separator in known.map_or(SEPARATORS.to_vec(), |known| vec![known]) {
            let syntax = Syntax { separator, quote, escape, keeps_spaces };
            let samples = samples(head, start, syntax);
            let width = usual_width(&samples);
            let spans = || samples.iter().flat_map(|sample| &sample.record.spans);
            let fitting = samples.iter().filter(|sample| sample.fits(width)).count();
            let share = fitting as f64 / samples.len().max(1) as f64;
            let is_used = quote == first.quote || spans().any(|span| span.is_quoted);
            if width > 1 && share > best_share && is_used {
                (best, best_share) = (syntax, share);
            }
        }
        if best_share == 1.0 {
            break;
        }
    }
    let spaced = Syntax { separator: b' ', ..first };
    let is_single = |sample: &Sample<'_>| sample.record.spans.len() == 1;
    let rows = samples(head, start, best);
    let is_one_column = rows.iter().filter(|row| is_single(row)).count() * 2 > rows.len();
    match side {
        _ if known.is_some() || !is_one_column => best,
        _ if is_spaced_table(&samples(head, start, spaced)) => spaced,
        // Labels may have commas in them.
        Side::Beside => Syntax { separator: b'\t', ..first },
        Side::Main => best,
    }
}

/// Whether records that are split at spaces are a header and rows of numbers.
fn is_spaced_table(samples: &[Sample<'_>]) -> bool {
    let width = usual_width(samples);
    let has_numbers = |row: &Sample<'_>| {
        row.fits(width) && row.fields().filter(|it| is_number(it)).count() * 3 >= 2 * width
    };
    let Some(first_row) = samples.iter().position(has_numbers) else { return false };
    // Names may be numbers, and then look like a row.
    let (header, rows) = (&samples[first_row.saturating_sub(1)], &samples[first_row.max(1)..]);
    let has_names = header.uncommented(width).is_some()
        || !header.is_remark()
            && (header.record.spans.len() == width || has_row_names(header, rows));
    width > 2 && has_names && rows.iter().filter(|row| has_numbers(row)).count() * 2 > rows.len()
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
