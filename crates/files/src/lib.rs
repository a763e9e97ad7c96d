//! Reads vectors and rows from the files that other programs write.
//!
//! An import takes four steps:
//!
//! 1. [`Source::open`] finds the files and their formats.
//! 2. [`Source::survey`] reads them once to learn the types of their columns.
//! 3. A [`Layout`] says which column goes where, in a new collection or an existing one.
//! 4. A [`Reader`] converts the rows chunk by chunk, and sets bad rows apart.
//!
//! [`VectorFile`] is the short way for commands that only need vectors. Values typed on the command
//! line go through the same parsers as values in files: [`parse_vector`] and [`parse_value`].
//!
//! The rows of a running database take the same steps, as a [`Table`] of [`Source::of_database`].
//!
//! [`ParquetWriter`] and [`XlsxWriter`] go the other way, for exports.
//!
//! No step holds a whole file in memory. Nothing here prints or talks to a server.

#![forbid(unsafe_code)]

mod documents;
mod error;
mod names;
mod options;
mod values;

mod formats;
mod input;
mod profile;
mod source;

mod layout;
mod matrix;
mod parquet_writer;
mod queries;
mod reader;
mod repeats;
mod xlsx_writer;

pub use documents::{decode_text, decode_web_page, is_table, read_document};
pub use error::{BadRow, FileError, Place};
pub use formats::{DOCUMENT_COLON, Declared, Field, Header, Opener, Table, VectorForm};
pub use input::text::TextRow;
pub use layout::{
    Choices, EmbedChoice, EmbeddedColumn, IdSource, KeySource, Layout, MultiColumn, Purpose,
    ScalarColumn, SparseColumn, TextChoice, VectorChoice, VectorColumn,
};
pub use matrix::{Matrix, Role, VectorFile};
pub use options::{Arrangement, Decimal, Format, Quote, ReadOptions};
pub use parquet_writer::ParquetWriter;
pub use queries::{QueryRow, read_queries};
pub use reader::{Batch, Chunk, ChunkSize, Gap, Reader};
pub use repeats::Repeats;
pub use source::Source;
pub use values::cell::Cell;
pub use values::packed::NumberType;
pub use values::{parse_multi, parse_sparse, parse_value, parse_vector, scalars};
pub use vicinal_filter::DateOrder;
pub use xlsx_writer::{SheetCell, XlsxWriter};
