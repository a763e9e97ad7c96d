//! Requests for files, and their answers.
//!
//! Requests and descriptions are JSON. The answer with a chunk is binary:
//!
//! | bytes | field                                                   |
//! |------:|---------------------------------------------------------|
//! |     8 | XXH3 of the data, seeded with its offset, little-endian |
//! |  rest | the data                                                |

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use vicinal_storage::SectionFile;
use vicinal_types::{Error, Result};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// The most bytes in one chunk.
pub(crate) const CHUNK_BYTES: u64 = 1 << 20;

/// A file of a shard, as another replica needs to know it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileInfo {
    /// Its name in the shard's folder.
    pub name: String,
    /// The number in its checksums.
    pub number: u64,
    /// Its length.
    pub bytes: u64,
    /// The hash of its footer, which holds the checksums of all sections. These date from when the
    /// file was written, so a copy is also refused if the original was damaged since.
    pub(crate) hash: u64,
}

/// A request for the files of a replica.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum FileRequest {
    /// Bytes of a file that is pinned or in the manifest.
    Chunk { name: String, offset: u64, bytes: u64 },
    /// A whole copy of this file was damaged, so the original may be.
    Check { name: String },
    /// Pins the files once they hold the log up to an index, and gives a lease on them.
    Pin { index_min: u64 },
    /// Prolongs a lease.
    Renew { lease: u64 },
    /// Ends a lease.
    Release { lease: u64 },
}

impl FileInfo {
    pub(crate) fn of(name: &str, file: &SectionFile) -> Self {
        let (number, bytes, hash) = (file.file_number(), file.bytes_len(), xxh3_64(file.footer()));
        Self { name: name.to_owned(), number, bytes, hash }
    }

    /// Refuses a name that is not the file's number with an ending, because names become paths.
    pub(crate) fn check_name(&self) -> Result<()> {
        let Self { name, number, .. } = self;
        match name.strip_prefix(&format!("{number:08}.")) {
            Some(ending) if ending.bytes().all(|letter| letter.is_ascii_lowercase()) => Ok(()),
            Some(_) | None => Err(Error::invalid(format!("{name:?} is no name of file {number}"))),
        }
    }
}

/// A request or a description.
pub(crate) fn encode(message: &impl Serialize) -> Bytes {
    serde_json::to_vec(message).expect("names, numbers and lists are always JSON").into()
}

/// Reads a request or a description. `what` names it in the error.
pub(crate) fn decode<T: DeserializeOwned>(what: &str, bytes: &[u8]) -> Result<T> {
    serde_json::from_slice(bytes).map_err(|error| {
        Error::invalid(format!("{what} cannot be read; run the same version on all nodes"))
            .caused_by(error)
    })
}

pub(crate) fn encode_chunk(offset: u64, data: &[u8]) -> Bytes {
    [&xxh3_64_with_seed(data, offset).to_le_bytes(), data].concat().into()
}

/// The data of a chunk, if it is the one that was asked for and arrived whole.
pub(super) fn decode_chunk(offset: u64, bytes: u64, answer: &[u8]) -> Option<&[u8]> {
    let (hash, data) = answer.split_first_chunk()?;
    let is_whole = u64::from_le_bytes(*hash) == xxh3_64_with_seed(data, offset);
    (is_whole && data.len() as u64 == bytes).then_some(data)
}
