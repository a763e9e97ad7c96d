//! Errors of section files.

use crate::disk::kind_of;
use std::io;
use std::path::{Path, PathBuf};
use thiserror::Error;
use vicinal_types::{Error, ErrorKind};

/// Why a section file could not be written or read.
#[derive(Debug, Error)]
pub enum SegmentError {
    /// A disk call failed.
    #[error("cannot {action} {}: {source}", path.display())]
    Io {
        /// The failed action: create, write, sync, rename or map.
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// The header, table or trailer is damaged.
    #[error(
        "segment file {} (number {file_number}) is damaged: {reason}; \
         if no other node has the shard, restore it from a copy or a snapshot",
        path.display()
    )]
    Damaged {
        /// The file.
        path: PathBuf,
        /// The number it should have.
        file_number: u64,
        /// A description of the damage.
        reason: String,
    },
    /// A newer program wrote it.
    #[error(
        "segment file {} cannot be read: {reason}: start the program that wrote it",
        path.display()
    )]
    Unsupported {
        /// The file.
        path: PathBuf,
        /// The version, features or codec that was found, and the supported ones.
        reason: String,
    },
    /// The bytes of one section are damaged.
    #[error(
        "section {kind:#x} of segment file {} is damaged: {reason}; \
         if no other node has the shard, restore the file from a copy or a snapshot",
        path.display()
    )]
    Section {
        /// The file.
        path: PathBuf,
        /// The section.
        kind: u32,
        /// A description of the damage.
        reason: String,
    },
    /// The file has no such section.
    #[error("segment file {} has no section {kind:#x}", path.display())]
    Missing {
        /// The file.
        path: PathBuf,
        /// The section asked for.
        kind: u32,
    },
    /// The writer began a section twice, or too many.
    #[error(
        "section {kind:#x} cannot be added to segment file {}: {reason}",
        path.display()
    )]
    Rejected {
        /// The file.
        path: PathBuf,
        /// The section.
        kind: u32,
        /// Why the section was rejected.
        reason: String,
    },
}

impl SegmentError {
    pub(super) fn io(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        move |source| Self::Io { action, path: path.to_owned(), source }
    }

    /// The error's kind, which tells the caller what to do next.
    #[must_use]
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Io { source, .. } => kind_of(source),
            Self::Damaged { .. } | Self::Section { .. } => ErrorKind::Corrupt,
            Self::Unsupported { .. } => ErrorKind::Invalid,
            Self::Missing { .. } | Self::Rejected { .. } => ErrorKind::Internal,
        }
    }
}

impl From<SegmentError> for Error {
    fn from(error: SegmentError) -> Self {
        Self::new(error.kind(), error.to_string())
    }
}
