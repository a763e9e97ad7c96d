//! The flags that say which files are read, and how their columns are taken.

use std::path::PathBuf;
use vicinal_client::{ElementType, Metric, ScalarType};
use vicinal_files::{
    Arrangement, Choices, DateOrder, Decimal, EmbedChoice, Format, NumberType, Quote, ReadOptions,
    Source, TextChoice, VectorChoice,
};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::{parse_element, parse_metric, parse_name};
use vicinal_text::Language;
use vicinal_types::limits::TEXT_WEIGHT_MAX;

/// Files and their columns.
#[derive(Debug, clap::Args)]
pub(crate) struct FileArgs {
    /// Files, folders or patterns; `-` is standard input. Parquet, CSV, TSV, JSON, JSON Lines,
    /// Arrow, .npy, .npz, HDF5, safetensors, .fvecs, .fbin, GloVe and word2vec are read, also
    /// gzipped. A folder of Markdown and text files is cut into chunks.
    #[arg(value_name = "FILE", required = true)]
    pub(crate) files: Vec<PathBuf>,

    /// The metric of a new collection [default: l2].
    #[arg(long, value_parser = parse_metric, value_name = "l2|ip|cosine|hamming|jaccard")]
    metric: Option<Metric>,

    /// The element type of a new collection [default: f16 or i8 if the file has them, else f32].
    /// For binary, each number of the file is a byte of eight bits.
    #[arg(long, value_parser = parse_element, value_name = "f32|f16|bf16|i8|u8|binary")]
    element: Option<ElementType>,

    /// Read only the first rows.
    #[arg(long, value_name = "ROWS")]
    limit: Option<u64>,

    /// Take the ids from this column. It also stays a column, unless --leave-out names it.
    #[arg(long, value_name = "COLUMN", help_heading = "Columns")]
    id: Option<String>,

    /// Make this column the shard key of a new collection: each of its values is a tenant with its
    /// own ids.
    #[arg(long, value_name = "COLUMN", help_heading = "Columns")]
    shard_key: Option<String>,

    /// Take vectors from this column, from OUTER.INNER inside an object, or from the columns
    /// FIRST..LAST with one number each. NAME is the column in the collection. May be repeated.
    #[arg(long, value_name = "COLUMN[=NAME]", value_parser = vector, help_heading = "Columns")]
    vector: Vec<VectorChoice>,

    /// Search by the words of this column: it goes into a text index named `text`. Its words count
    /// WEIGHT times. The file then needs no vectors. May be repeated.
    #[arg(long, value_name = "COLUMN[=WEIGHT]", value_delimiter = ',', value_parser = weighted, help_heading = "Columns")]
    text: Vec<(String, u32)>,

    /// The language of --text or of documents, such as english, so that `dogs` finds `dog` [default: none].
    #[arg(long, value_name = "NAME", help_heading = "Columns")]
    language: Option<Language>,

    /// Have the server make the vectors of a new collection, with this model of its configuration.
    /// The file then needs none, and the default metric is cosine.
    #[arg(long, value_name = "MODEL", help_heading = "Columns")]
    pub(crate) embed: Option<String>,

    /// The column with the texts for --embed.
    #[arg(long, value_name = "COLUMN", requires = "embed", help_heading = "Columns")]
    embed_from: Option<String>,

    /// Take sparse vectors from this column, or from OUTER.INNER inside an object. NAME is the
    /// column in the collection. May be repeated.
    #[arg(long, value_name = "COLUMN[=NAME]", value_parser = vector, help_heading = "Columns")]
    sparse: Vec<VectorChoice>,

    /// Take several vectors a row from this column, or from OUTER.INNER inside an object. NAME is
    /// the column in the collection. May be repeated.
    #[arg(long, value_name = "COLUMN[=NAME]", value_parser = vector, help_heading = "Columns")]
    multi: Vec<VectorChoice>,

    /// Give a column another name. May be repeated.
    #[arg(long, value_name = "OLD=NEW", value_parser = pair, help_heading = "Columns")]
    rename: Vec<(String, String)>,

    /// Give a column this type, such as string, int64, float64, timestamp, json or array<string>.
    /// May be repeated.
    #[arg(long = "type", value_name = "COLUMN=TYPE", value_parser = typed, help_heading = "Columns")]
    types: Vec<(String, ScalarType)>,

    /// Do not import these columns.
    #[arg(long, value_delimiter = ',', value_parser = parse_name, value_name = "NAMES", help_heading = "Columns")]
    leave_out: Vec<String>,

    /// Take ids and scalar columns from this file, folder or pattern. It must have the same rows
    /// in the same order.
    #[arg(long, value_name = "FILE", help_heading = "Columns")]
    columns: Option<PathBuf>,

    /// The format of the files, named like their usual ending.
    #[arg(long, help_heading = DETECTED)]
    format: Option<Format>,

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
    pub(crate) fn open(&self) -> Result<Source, Failure> {
        if self.language.is_some() && self.text.is_empty() {
            return Err(Failure::new("--language needs --text <COLUMN[=WEIGHT]>"));
        } else if self.embed.is_some() && self.embed_from.is_none() {
            return Err(Failure::new("--embed needs --embed-from <COLUMN>"));
        }
        let typed = self.types.iter().map(|(name, _)| name);
        let options = ReadOptions {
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
            renames: self.rename.clone(),
            whole: typed.chain(&self.leave_out).cloned().collect(),
            arrays: self.vector.iter().map(|vector| vector.from.clone()).collect(),
            sparse: self.sparse.iter().map(|vector| vector.from.clone()).collect(),
            multi: self.multi.iter().map(|vector| vector.from.clone()).collect(),
            rows_max: self.limit,
        };
        Ok(Source::open(&self.files, options)?)
    }

    pub(crate) fn choices(&self) -> Choices {
        Choices {
            id: self.id.clone(),
            shard_key: self.shard_key.clone(),
            vectors: self.vector.clone(),
            sparse: self.sparse.clone(),
            multi: self.multi.clone(),
            text: TextChoice {
                columns: self.text.clone(),
                language: self.language.map(|language| language.name().to_owned()),
            },
            embed: self
                .embed
                .clone()
                .zip(self.embed_from.clone())
                .map(|(model, from)| EmbedChoice { model, from }),
            embedded: Vec::new(),
            leave_out: self.leave_out.iter().filter(|name| !name.is_empty()).cloned().collect(),
            types: self.types.clone(),
            metric: self.metric,
            element: self.element,
            packed: self.bytes,
        }
    }
}

fn pair(text: &str) -> Result<(String, String), String> {
    match text.rsplit_once('=').map(|(left, right)| (left.trim(), right.trim())) {
        Some((left, right)) if !right.is_empty() => Ok((left.to_owned(), right.to_owned())),
        Some(_) | None => Err("it needs a word on each side of a `=`".to_owned()),
    }
}

fn vector(text: &str) -> Result<VectorChoice, String> {
    if !text.contains('=') {
        return Ok(VectorChoice { from: text.to_owned(), name: None });
    }
    pair(text).map(|(from, name)| VectorChoice { from, name: Some(name) })
}

fn weighted(text: &str) -> Result<(String, u32), String> {
    let (name, weight) = text.rsplit_once('=').unwrap_or((text, "1"));
    let weight =
        weight.trim().parse::<u8>().ok().filter(|weight| (1..=TEXT_WEIGHT_MAX).contains(weight));
    let weight =
        weight.ok_or_else(|| format!("a weight is a whole number from 1 to {TEXT_WEIGHT_MAX}"))?;
    Ok((name.trim().to_owned(), weight.into()))
}

fn typed(text: &str) -> Result<(String, ScalarType), String> {
    let (name, scalar) = pair(text)?;
    let scalar = match scalar.to_ascii_lowercase().as_str() {
        "text" | "str" | "varchar" => ScalarType::String,
        "int" | "integer" | "bigint" => ScalarType::Int64,
        "float" | "double" => ScalarType::Float64,
        "boolean" => ScalarType::Bool,
        "date" | "datetime" => ScalarType::Timestamp,
        _ => scalar.try_into()?,
    };
    Ok((name, scalar))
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
