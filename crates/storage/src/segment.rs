//! Section files: immutable, checksummed, memory-mapped.
//!
//! Row files, index files and tombstone files of segments are all section files. Their owners
//! interpret the sections. A file gets its final name only when it is complete and durable. So if a
//! file with a final name fails to open, it is damaged, and not a leftover of a crash.

mod error;
mod format;
mod reader;
mod writer;

pub use error::SegmentError;
pub use format::SECTIONS_MAX;
pub use reader::{Section, SectionFile, SectionInfo};
pub use writer::SectionWriter;
