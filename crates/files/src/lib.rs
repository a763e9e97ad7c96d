//! Reads vectors and rows from the files that other programs write.

#![forbid(unsafe_code)]

#[expect(missing_docs, reason = "fields and accessors that their names explain")]
mod source;

pub use source::{
    Columns, IdChunks, Layout, ScalarLayout, Source, SourceError, VectorLayout, convert, npy,
};
