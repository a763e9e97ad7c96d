//! The flags that say which files are read, and how.

use crate::column_flags::ColumnArgs;
use std::path::PathBuf;
use vicinal_files::{
    Arrangement, Choices, DateOrder, Decimal, Format, NumberType, Quote, ReadOptions, Source,
};
use vicinal_sources::System;
use vicinal_terminal::failure::Failure;

/// Files and their columns.
#[derive(Debug, clap::Args)]
pub(crate) struct FileArgs {
    /// Files, folders or patterns; `-` is standard input. Parquet, CSV, TSV, JSON, JSON Lines,
    /// Arrow, .npy, .npz, HDF5, safetensors, .fvecs, .fbin, GloVe and word2vec are read, also
    /// gzipped. A folder of Markdown, text, HTML, PDF and Word files is split into chunks.
    #[arg(value_name = "FILE", required = true)]
    pub(crate) files: Vec<PathBuf>,

    #[command(flatten)]
    pub(crate) column: ColumnArgs,

    /// Read only the first rows.
    #[arg(long, value_name = "ROWS")]
    pub(crate) limit: Option<u64>,

    /// Take ids and scalar columns from this file, folder or pattern. It must have the same rows
    /// in the same order.
    #[arg(long, value_name = "FILE", help_heading = "Columns")]
    columns: Option<PathBuf>,

    /// The format of the files, named like their usual ending.
    #[arg(long, help_heading = DETECTED)]
    pub(crate) format: Option<Format>,

    /// The encoding of text that is neither UTF-8 nor UTF-16, such as windows-1252.
    #[arg(long, value_name = "NAME", help_heading = DETECTED)]
    pub(crate) encoding: Option<String>,

    /// The character between the fields of CSV, or `tab`.
    #[arg(long, value_name = "CHARACTER", value_parser = separator, help_heading = DETECTED)]
    separator: Option<u8>,

    /// The quotes around fields of CSV. With `none`, quotes are text.
    #[arg(long, value_name = "double|single|none", value_parser = quote, help_heading = DETECTED)]
    quote: Option<Quote>,

    /// The first line of CSV has the names of the columns.
    #[arg(long, help_heading = DETECTED)]
    header: bool,

    /// The first line of CSV is a row.
    #[arg(long, conflicts_with = "header", help_heading = DETECTED)]
    no_header: bool,

    /// The number of lines above a table in CSV.
    #[arg(long, value_name = "N", help_heading = DETECTED)]
    skip_lines: Option<usize>,

    /// The decimal mark of numbers in CSV.
    #[arg(long, value_name = "point|comma", value_parser = decimal, help_heading = DETECTED)]
    decimal: Option<Decimal>,

    /// The order of day and month in dates like 01/02/2024.
    #[arg(long, value_name = "dmy|mdy", value_parser = date_order, help_heading = DETECTED)]
    date_order: Option<DateOrder>,

    /// Keep the spaces around text in CSV fields without quotes.
    #[arg(long, help_heading = DETECTED)]
    keep_spaces: bool,

    /// How JSON holds its rows: an object for each, one object with a member for each id, or a
    /// list for each column.
    #[arg(long, value_name = "objects|keyed|columns", value_parser = arrangement, help_heading = DETECTED)]
    rows_as: Option<Arrangement>,

    /// The keys that lead to the rows in a JSON document.
    #[arg(long, value_name = "OUTER.INNER", value_delimiter = '.', help_heading = DETECTED)]
    rows_in: Vec<String>,

    /// The type of the little-endian numbers in vectors that are bytes or base64.
    #[arg(long, value_name = "f32|f16|bf16|f64|i8|u8", help_heading = DETECTED)]
    bytes: Option<NumberType>,
}

const DETECTED: &str = "Format (usually found out)";

impl FileArgs {
    /// The first argument that is the URL of a database, or any URL that may hold a password.
    pub(crate) fn url(&self) -> Option<&str> {
        let mut all = self.files.iter().filter_map(|path| path.to_str());
        all.find(|text| System::of(text).is_some() || text.contains("://") && text.contains('@'))
    }

    pub(crate) fn open(&self) -> Result<Source, Failure> {
        if self.url().is_some() {
            return Err(Failure::new(
                "a database is read only by `vicinal import`, and alone; --limit ROWS tries its first rows",
            ));
        }
        Ok(Source::open(&self.files, self.options()?)?)
    }

    pub(crate) fn options(&self) -> Result<ReadOptions, Failure> {
        Ok(ReadOptions {
            format: self.format,
            encoding: self.encoding.clone(),
            separator: self.separator,
            quote: self.quote,
            has_header: (self.header || self.no_header).then_some(self.header),
            skipped_lines: self.skip_lines,
            arrangement: self.rows_as,
            rows_path: self.rows_in.clone(),
            decimal: self.decimal,
            date_order: self.date_order,
            keeps_spaces: self.keep_spaces,
            columns_from: self.columns.clone(),
            rows_max: self.limit,
            ..self.column.options()?
        })
    }

    pub(crate) fn choices(&self) -> Choices {
        Choices { packed: self.bytes, ..self.column.choices() }
    }
}

fn separator(text: &str) -> Result<u8, &'static str> {
    match text.as_bytes() {
        b"tab" | b"TAB" | b"\\t" => Ok(b'\t'),
        [byte] if !b"\"'\r\n".contains(byte) => Ok(*byte),
        _ => Err("it is one ASCII character other than a quote, or `tab`"),
    }
}

fn quote(text: &str) -> Result<Quote, &'static str> {
    match text.to_ascii_lowercase().as_str() {
        "double" | "\"" => Ok(Quote::Double),
        "single" | "'" => Ok(Quote::Single),
        "none" | "" => Ok(Quote::None),
        _ => Err("it is double, single or none"),
    }
}

fn arrangement(text: &str) -> Result<Arrangement, &'static str> {
    match text.to_ascii_lowercase().as_str() {
        "objects" => Ok(Arrangement::Objects),
        "keyed" => Ok(Arrangement::Keyed),
        "columns" => Ok(Arrangement::Columns),
        _ => Err("it is objects, keyed or columns"),
    }
}

fn decimal(text: &str) -> Result<Decimal, &'static str> {
    match text.to_ascii_lowercase().as_str() {
        "point" | "." => Ok(Decimal::Point),
        "comma" | "," => Ok(Decimal::Comma),
        _ => Err("it is point or comma"),
    }
}

fn date_order(text: &str) -> Result<DateOrder, &'static str> {
    match text.to_ascii_lowercase().as_str() {
        "dmy" => Ok(DateOrder::DayFirst),
        "mdy" => Ok(DateOrder::MonthFirst),
        _ => Err("it is dmy for the day first, or mdy for the month first"),
    }
}
