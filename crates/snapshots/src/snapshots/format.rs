//! The layout of snapshots in a store.
//!
//! | key                          | what                                        |
//! |------------------------------|---------------------------------------------|
//! | `files/<ab>/<sha256 in hex>` | a file of a shard or a pack, under what it holds; `ab` are the first two digits |
//! | `snapshots/<id>`             | a manifest: which files make which collections |
//! | `damaged/<sha256 in hex>`    | nothing; says that the file was found damaged, and is to be written anew |
//!
//! A manifest is a line `vicinal-snapshot <version> <sha256 of the rest>`, followed by JSON. Names
//! in it are never used in keys. Keys consist only of ids and hashes, which are validated when
//! read.

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use std::collections::BTreeMap;
use std::fmt;
use vicinal_engine::{CatalogueNotes, SnapshotCollection};
use vicinal_types::{CollectionId, Error, NodeId, Result};

/// The version of the manifest.
const VERSION: u32 = 1;

/// The first word of a manifest.
const MAGIC: &str = "vicinal-snapshot";

/// Bytes of a manifest: a million files.
pub(super) const MANIFEST_BYTES_MAX: u64 = 256 * 1024 * 1024;

/// The folder of files.
pub(super) const FILES: &str = "files";

/// The folder that says which files are damaged.
pub(super) const DAMAGED: &str = "damaged";

/// The folder of manifests.
pub(super) const SNAPSHOTS: &str = "snapshots";

/// Characters of an id: `20261121T140000Z-1a2b3c4d`.
const ID_CHARS: usize = 25;

/// The description of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    /// Its name in the store.
    pub id: SnapshotId,
    /// Microseconds since 1970-01-01 UTC.
    pub created_us: u64,
    /// The user's words for it.
    pub label: String,
    /// The version of the server that made it.
    pub server_version: String,
    /// Its collections.
    pub collections: Vec<ManifestCollection>,
    /// Set if it is of all databases. Releases that do not know it restore the collections.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub whole: Option<Whole>,
}

/// What a snapshot of all databases has besides collections.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Whole {
    pub(super) cluster: String,
    pub(super) databases: BTreeMap<String, CatalogueNotes>,
    /// The records of users, keys and roles. No answer may have them.
    pub(super) access: Option<Vec<String>>,
    /// Set if the schedule took it.
    pub(super) scheduled: Option<Scheduled>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) gaps: Vec<Gap>,
}

/// A collection that a backup could not read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gap {
    /// Its database.
    pub database: String,
    /// Its name.
    pub collection: String,
    pub(super) id: CollectionId,
    pub(super) reason: String,
    /// The backup that last read it, if this one has that copy in its place.
    pub(super) copy_from: Option<SnapshotId>,
}

/// The schedule's state at a backup, from which it goes on after a restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scheduled {
    pub(super) node: NodeId,
    /// It has all writes up to then.
    pub(super) began_us: u64,
    /// When the last backup began that was read whole.
    pub(super) verified_us: u64,
}

/// A collection of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ManifestCollection {
    /// The engine's description of it.
    pub collection: SnapshotCollection,
    /// Its files.
    pub files: Vec<ManifestFile>,
}

/// A file of a collection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ManifestFile {
    /// The file's name within the collection.
    pub name: String,
    pub bytes: u64,
    pub(crate) sha256: FileHash,
}

/// A snapshot's generated name. Users never choose it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct SnapshotId(String);

/// The SHA-256 of a file.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(crate) struct FileHash([u8; 32]);

impl SnapshotId {
    /// Builds an id from a time and a random number.
    pub fn new(unix_micros: u64, random: u32) -> Self {
        let seconds = unix_micros / 1_000_000;
        let (year, month, day) = civil(seconds / 86_400);
        let (hour, minute, second) = (seconds / 3_600 % 24, seconds / 60 % 60, seconds % 60);
        Self(format!("{year:04}{month:02}{day:02}T{hour:02}{minute:02}{second:02}Z-{random:08x}"))
    }

    /// Parses an id.
    pub fn parse(text: &str) -> Option<Self> {
        let is_right = |(at, byte): (usize, u8)| match at {
            8 => byte == b'T',
            15 => byte == b'Z',
            16 => byte == b'-',
            17.. => matches!(byte, b'0'..=b'9' | b'a'..=b'f'),
            _ => byte.is_ascii_digit(),
        };
        let is_id = text.len() == ID_CHARS && text.bytes().enumerate().all(is_right);
        is_id.then(|| Self(text.to_owned()))
    }

    /// The key of its manifest.
    pub(super) fn key(&self) -> String {
        format!("{SNAPSHOTS}/{}", self.0)
    }
}

impl FileHash {
    /// The hash of the bytes given to `hasher`.
    pub(super) fn finish(hasher: Sha256) -> Self {
        Self(hasher.finalize().into())
    }

    /// Parses a hash from 64 lower-case hex digits.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let is_right = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
        if text.len() != 64 || !text.bytes().all(is_right) {
            return None;
        }
        let mut hash = [0; 32];
        for (at, byte) in hash.iter_mut().enumerate() {
            *byte = u8::from_str_radix(&text[2 * at..][..2], 16).ok()?;
        }
        Some(Self(hash))
    }

    /// The file's key in the store.
    pub(super) fn key(self) -> String {
        let hex = self.to_string();
        format!("{FILES}/{}/{hex}", &hex[..2])
    }

    /// The key of the marker that says the file is damaged.
    pub(super) fn mark(self) -> String {
        format!("{DAMAGED}/{self}")
    }
}

impl Manifest {
    /// The records of its users, keys and roles, if it has them.
    pub fn access(&self) -> Option<&[String]> {
        self.whole.as_ref()?.access.as_deref()
    }

    /// Set if the schedule took it.
    pub fn scheduled(&self) -> Option<Scheduled> {
        self.whole.as_ref()?.scheduled
    }

    /// The collections that it could not read.
    pub fn gaps(&self) -> &[Gap] {
        self.whole.as_ref().map_or(&[], |whole| &whole.gaps)
    }

    /// Encodes the manifest for storage.
    pub(super) fn encode(&self) -> Vec<u8> {
        let needs = self.collections.iter().filter_map(|of| of.collection.needs());
        let body = vicinal_engine::encode_document(self, needs);
        let hash = hash_of(body.as_bytes());
        format!("{MAGIC} {VERSION} {hash}\n{body}").into_bytes()
    }

    /// Reads the manifest of a snapshot.
    ///
    /// # Errors
    /// `Corrupt` if the manifest is damaged, or `Invalid` if a newer program wrote it.
    pub(super) fn decode(bytes: &[u8], id: &SnapshotId) -> Result<Self> {
        let damaged = |reason: String| {
            Error::corrupt(format!("the manifest of snapshot {id} is damaged: {reason}"))
        };
        let place = bytes.iter().position(|byte| *byte == b'\n');
        let (head, body) = bytes.split_at(place.unwrap_or(bytes.len()));
        let body = body.get(1..).unwrap_or_default();
        let words: Vec<&str> = str::from_utf8(head).unwrap_or_default().split(' ').collect();
        let [MAGIC, version, hash] = words[..] else {
            return Err(damaged(format!("it does not begin with `{MAGIC}`")));
        };
        if version != VERSION.to_string() {
            return Err(Error::invalid(format!(
                "snapshot {id} has version {version:?}, this program reads version {VERSION}; use the program that made it"
            )));
        }
        let found = hash_of(body);
        if FileHash::parse(hash) != Some(found) {
            return Err(damaged(format!("its SHA-256 is {found}, it says {hash}")));
        }
        vicinal_engine::check_document(&format!("the manifest of snapshot {id}"), body)?;
        let manifest: Self =
            serde_json::from_slice(body).map_err(|error| damaged(error.to_string()))?;
        if manifest.id != *id {
            return Err(damaged(format!("it is that of snapshot {}", manifest.id)));
        }
        Ok(manifest)
    }

    /// All files. A file shared by several collections appears once for each.
    pub(super) fn files(&self) -> impl Iterator<Item = &ManifestFile> {
        self.collections.iter().flat_map(|collection| &collection.files)
    }
}

impl Gap {
    /// Whether it is about this collection's name.
    pub(super) fn names(&self, stored: &ManifestCollection) -> bool {
        self.database == stored.collection.database
            && self.collection == stored.collection.spec.name
    }
}

impl ManifestCollection {
    /// Bytes of its files.
    pub fn bytes(&self) -> u64 {
        self.files.iter().fold(0, |sum, file| sum.saturating_add(file.bytes))
    }
}

fn hash_of(bytes: &[u8]) -> FileHash {
    FileHash(Sha256::digest(bytes).into())
}

/// Year, month and day of a day since 1970-01-01, by Hinnant's `civil_from_days`.
fn civil(days: u64) -> (u64, u64, u64) {
    let days = days + 719_468;
    let (era, day) = (days / 146_097, days % 146_097);
    let year = (day - day / 1_460 + day / 36_524 - day / 146_096) / 365;
    let day = day - (365 * year + year / 4 - year / 100);
    let month = (5 * day + 2) / 153;
    let day = day - (153 * month + 2) / 5 + 1;
    let month = if month < 10 { month + 3 } else { month - 9 };
    (year + era * 400 + u64::from(month <= 2), month, day)
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the backup could not read `{}/{}`, and ", self.database, self.collection)?;
        match &self.copy_from {
            Some(id) => write!(f, "has it as it was in {id}"),
            None => f.write_str("lacks it"),
        }
    }
}

impl fmt::Display for SnapshotId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Display for FileHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

impl fmt::Debug for FileHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl TryFrom<String> for SnapshotId {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        Self::parse(&text).ok_or_else(|| format!("{text:?} is no snapshot's id"))
    }
}

impl From<SnapshotId> for String {
    fn from(id: SnapshotId) -> Self {
        id.0
    }
}

impl TryFrom<String> for FileHash {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        Self::parse(&text).ok_or_else(|| format!("{text:?} is no SHA-256"))
    }
}

impl From<FileHash> for String {
    fn from(hash: FileHash) -> Self {
        hash.to_string()
    }
}

#[cfg(test)]
mod tests;
