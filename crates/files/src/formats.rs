//! The file formats: telling them apart, and opening each as a [`Table`].

mod arrays;
mod arrow;
mod binary_words;
mod csv;
mod json;
mod table;
mod words;

pub(crate) use arrow::DECLARATION;
pub use json::DOCUMENT_COLON;
pub use table::{Declared, Field, Header, Opener, Table, VectorForm};

use crate::error::{FileError, Result};
use crate::input::Input;
use crate::input::text::{self, Text};
use crate::options::{Format, ReadOptions, Side};
use crate::values::packed::NumberType;
use arrays::vecs::Framing;
use encoding_rs::{Encoding, UTF_8};

/// Bytes from which a binary format is recognised. They hold the schema of an Arrow stream.
const HEAD_BYTES: u64 = 128 << 10;

/// First bytes of the formats that have a mark.
const MARKS: [(&[u8], Format); 6] = [
    (b"PAR1\x15", Format::Parquet),
    (b"ARROW1\0", Format::Arrow),
    (b"\xff\xff\xff\xff", Format::Arrow),
    (b"\x93NUMPY", Format::Npy),
    (b"PK\x03\x04", Format::Npz),
    (b"\x89HDF\r\n\x1a\n", Format::Hdf5),
];

/// First bytes of formats that are not read, each with the way out.
const FOREIGN: [(&[u8], &str); 15] = [
    (b"\xba\x16\x4f\x2f", "a model of fastText; import its .vec file"),
    (b"GGUF", "a model in GGUF; save its embeddings with np.save"),
    (b"\x80\x02", PICKLE),
    (b"\x80\x03", PICKLE),
    (b"\x80\x04", PICKLE),
    (b"\x80\x05", PICKLE),
    (b"ORC", "an ORC file; convert it to Parquet"),
    (b"Obj\x01", "an Avro file; convert it to Parquet"),
    (b"FEA1", "in version 1 of Feather; write it again with a current pyarrow"),
    (b"PARE", "encrypted Parquet; write it without encryption"),
    (b"SQLite format", "an SQLite database; export the table as CSV"),
    (b"PGCOPY", "in PostgreSQL's binary format; use COPY with (FORMAT csv, HEADER)"),
    (b"\xd0\xcf\x11\xe0", "an Excel workbook; save the sheet as CSV"),
    (b"BZh", "compressed with bzip2; unpack it first"),
    (b"\xfd7zXZ", "compressed with xz; unpack it first"),
];

const PICKLE: &str = "a Python pickle; load it in Python and save it with to_parquet or np.save";

/// An input whose format is known.
pub(crate) struct DataFile {
    pub(crate) input: Input,
    kind: Kind,
}

enum Kind {
    Empty,
    Database(Opener),
    Parquet,
    ArrowFile,
    ArrowStream,
    Npy,
    Npz,
    Hdf5,
    Safetensors,
    BinaryWords,
    Vecs(NumberType, Framing),
    Csv(&'static Encoding, csv::Dialect),
    Json(&'static Encoding, json::Shape),
    Words(&'static Encoding, words::Shape),
}

impl DataFile {
    pub(crate) fn of_database(name: &str, open: Opener) -> Self {
        Self { input: Input::named(name), kind: Kind::Database(open) }
    }

    pub(crate) fn is_database(&self) -> bool {
        matches!(self.kind, Kind::Database(_))
    }

    /// An input without bytes. Only a text can have no rows in that way.
    pub(crate) fn empty(input: Input, options: &ReadOptions) -> Result<Self> {
        if !options.format.or(Format::of_ending(&input.name)).is_none_or(Format::is_text) {
            return Err(FileError::new("it is empty; export or copy it again"));
        }
        Ok(Self { input, kind: Kind::Empty })
    }

    pub(crate) fn detect(mut input: Input, options: &ReadOptions, side: Side) -> Result<Self> {
        let head = input.head(HEAD_BYTES)?;
        if head.starts_with(b"version https://git-lfs") {
            return Err(FileError::new(
                "it is only a pointer of Git LFS; fetch the data with `git lfs pull`",
            ));
        }
        let marked =
            MARKS.iter().find(|(mark, _)| head.starts_with(mark)).map(|(_, format)| *format);
        let by_ending = Format::of_ending(&input.name).filter(|format| !format.is_text());
        let unmarked = unmarked(&head);
        let kind = match options.format.or(marked).or(by_ending).or(unmarked) {
            Some(Format::Parquet) => Kind::Parquet,
            Some(Format::Arrow) if head.starts_with(b"ARROW1") => Kind::ArrowFile,
            Some(Format::Arrow) if marked.or(unmarked) == Some(Format::Arrow) => Kind::ArrowStream,
            Some(Format::Arrow) => return Err(unknown(&head)),
            Some(Format::Npy) => Kind::Npy,
            Some(Format::Npz) => Kind::Npz,
            Some(Format::Hdf5) => Kind::Hdf5,
            Some(Format::Safetensors) => Kind::Safetensors,
            Some(Format::BinaryWords) => Kind::BinaryWords,
            Some(Format::Words) if unmarked == Some(Format::BinaryWords) => Kind::BinaryWords,
            Some(Format::Fvecs) => Kind::Vecs(NumberType::F32, Framing::EachRow),
            Some(Format::Bvecs) => Kind::Vecs(NumberType::U8, Framing::EachRow),
            Some(Format::Ivecs) => Kind::Vecs(NumberType::I32, Framing::EachRow),
            Some(Format::Fbin) => Kind::Vecs(NumberType::F32, Framing::Once),
            Some(Format::U8bin) => Kind::Vecs(NumberType::U8, Framing::Once),
            Some(Format::I8bin) => Kind::Vecs(NumberType::I8, Framing::Once),
            Some(Format::Ibin) => Kind::Vecs(NumberType::I32, Framing::Once),
            Some(Format::Csv | Format::Tsv | Format::Json | Format::Words) | None => {
                text_kind(&input, options, side)?
            }
        };
        let is_text = matches!(kind, Kind::Csv(..) | Kind::Json(..) | Kind::Words(..));
        if !is_text && !matches!(kind, Kind::ArrowStream | Kind::BinaryWords) {
            input.make_seekable()?;
        }
        Ok(Self { input, kind })
    }

    pub(crate) fn is_parquet(&self) -> bool {
        matches!(self.kind, Kind::Parquet)
    }

    /// Whether the line that was taken as the header could as well be a row.
    pub(crate) fn has_doubtful_header(&self) -> bool {
        matches!(&self.kind, Kind::Csv(_, dialect) if dialect.has_doubtful_header)
    }

    /// Whether quotes could as well be part of the text.
    pub(crate) fn has_doubtful_quotes(&self) -> bool {
        matches!(&self.kind, Kind::Csv(_, dialect) if dialect.has_doubtful_quotes)
    }

    /// Whether columns may turn up that the survey could not see.
    pub(crate) fn may_grow(&self) -> bool {
        self.input.is_pipe() && matches!(self.kind, Kind::Json(..))
    }

    /// Opens the file in front of its first row.
    pub(crate) fn open(&self, options: &ReadOptions, side: Side) -> Result<Box<dyn Table>> {
        let input = &self.input;
        Ok(match &self.kind {
            Kind::Database(open) => open(),
            Kind::Empty => Box::new(words::WordTable::empty(Text::open(input, UTF_8)?)),
            Kind::BinaryWords => Box::new(binary_words::BinaryWordTable::open(input.stream()?)?),
            Kind::Safetensors => {
                Box::new(arrays::safetensors::open(&input.file()?, options, side)?)
            }
            Kind::Parquet => Box::new(arrow::parquet(input.file()?, options)?),
            Kind::ArrowFile => Box::new(arrow::file(input.file()?, options)?),
            Kind::ArrowStream => Box::new(arrow::stream(input.stream()?, options)?),
            Kind::Npy => Box::new(arrays::npy::open(input.file()?)?),
            Kind::Npz => Box::new(arrays::npz::open(&input.file()?, options, side)?),
            #[cfg(feature = "hdf5")]
            Kind::Hdf5 => Box::new(arrays::hdf5::open(input.file()?, options, side)?),
            #[cfg(not(feature = "hdf5"))]
            Kind::Hdf5 => {
                return Err(FileError::new(
                    "this program was built without the cargo feature `hdf5`; build it with that feature",
                ));
            }
            Kind::Vecs(number, framing) => {
                Box::new(arrays::vecs::open(input.file()?, *number, *framing)?)
            }
            Kind::Csv(encoding, dialect) => {
                Box::new(csv::CsvTable::open(Text::open(input, encoding)?, dialect)?)
            }
            Kind::Json(encoding, shape) => {
                let text = || Text::open(input, encoding);
                Box::new(json::JsonTable::open(&text, shape, options, side)?)
            }
            Kind::Words(encoding, shape) => {
                Box::new(words::WordTable::open(Text::open(input, encoding)?, *shape)?)
            }
        })
    }
}

/// The binary formats whose first bytes vary.
fn unmarked(head: &[u8]) -> Option<Format> {
    let formats = [
        (arrays::safetensors::begins(head), Format::Safetensors),
        (arrow::begins_old_stream(head), Format::Arrow),
        (binary_words::begins(head), Format::BinaryWords),
    ];
    formats.into_iter().find_map(|(begins, format)| begins.then_some(format))
}

fn text_kind(input: &Input, options: &ReadOptions, side: Side) -> Result<Kind> {
    let encoding = text::encoding(input, options.encoding.as_deref())?;
    let mut text = Text::open(input, encoding)?;
    text.fill_head()?;
    let start = &text.window()[..text.window().len().min(4096)];
    let controls = start.iter().filter(|byte| matches!(byte, 0..=8 | 14..=26)).count();
    if options.format.is_none() && options.separator.is_none() && controls > 2 + start.len() / 50 {
        return Err(unknown(start));
    }
    let head = String::from_utf8_lossy(text.window());
    let is_open = options.format.is_none() && options.separator.is_none();
    let ending = Format::of_ending(&input.name);
    // A label like `[PAD]` or `Room 101` must not pass for another format.
    let may_be_labels =
        side == Side::Beside && matches!(ending, Some(Format::Tsv | Format::Words | Format::Csv));
    let is_json = json::begins(&head) && !(may_be_labels && head.starts_with('['))
        || ending == Some(Format::Json);
    if options.format == Some(Format::Json) || is_open && is_json {
        let text = || Text::open(input, encoding);
        return Ok(Kind::Json(encoding, json::Shape::detect(&head, &text, options, side)?));
    }
    if options.format == Some(Format::Words) {
        return Ok(Kind::Words(encoding, words::Shape::detect(&head).unwrap_or_default()));
    }
    let may_be_words = is_open
        && side == Side::Main
        && options.has_header != Some(true)
        && options.skipped_lines.is_none();
    match words::Shape::detect(&head).filter(|_| may_be_words) {
        Some(shape) => Ok(Kind::Words(encoding, shape)),
        None => Ok(Kind::Csv(encoding, csv::Dialect::detect(&mut text, options, side)?)),
    }
}

fn unknown(head: &[u8]) -> FileError {
    FileError(match FOREIGN.iter().find(|(mark, _)| head.starts_with(mark)) {
        Some((_, advice)) => format!("it is {advice}"),
        None => format!(
            "its format is not known; name it with --format, or convert the file to one of {}",
            Format::names()
        ),
    })
}
