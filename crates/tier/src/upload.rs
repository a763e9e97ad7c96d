//! Whole packs and heads: writing, copying and checking them.

use crate::format::{self, Codec};
use crate::names::{Hold, head_object, pack_object};
use crate::ownership::away;
use crate::tiers::Tiers;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use vicinal_storage::{ObjectRange, PieceKey};
use vicinal_types::{Cancel, Error, ErrorKind, Result};

/// A whole pack is read in trips of so many requests of so many bytes.
const STREAM_REQUESTS: u64 = 4;
const STREAM_REQUEST_BYTES: u64 = 4 << 20;

/// The content of a piece.
#[derive(Debug)]
pub enum Content {
    /// Vectors or codes, which no codec shrinks.
    Dense(Vec<u8>),
    /// Other values.
    Packable(Vec<u8>),
}

/// A pack as manifests and the log name it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredPack {
    /// Its name.
    pub name: String,
    /// Its size.
    pub bytes: u64,
    /// Its SHA-256, in hex.
    pub sha256: String,
}

/// A pack that was just written.
#[derive(Debug)]
pub struct Uploaded {
    /// Its name, size and hash.
    pub stored: StoredPack,
    /// The id in the checksums of its pieces.
    pub id: u128,
    /// Where each piece ends.
    pub ends: Vec<u64>,
    /// Keeps it until somebody names it.
    pub hold: Hold,
}

impl Tiers {
    /// Writes pieces as a pack with a new name, which begins with `prefix`. Check
    /// [the owner](Self::check_owner) first. The upload is not repeated. The pack may have twice the
    /// `expected_bytes`.
    ///
    /// # Errors
    /// `Unavailable` if the store is away, `Exhausted` if it is full. Those of the pieces.
    pub fn upload(
        &self,
        (prefix, expected_bytes): (&str, u64),
        pieces: &mut dyn Iterator<Item = Result<Content>>,
        cancel: &Cancel,
    ) -> Result<Uploaded> {
        let id = self.draw();
        let hold = self.hold(&format!("{prefix}{id:032x}"));
        let (mut ends, mut offset) = (Vec::new(), 0);
        let mut parts = pieces.map(|content| {
            let stored = self.seal(PieceKey { pack: id, offset }, content?);
            offset += stored.len() as u64;
            ends.push(offset);
            Ok(stored)
        });
        let stored = self.put_pack((hold.name(), expected_bytes), &mut parts, cancel)?;
        Ok(Uploaded { stored, id, ends, hold })
    }

    /// Writes the bytes of a pack from elsewhere under a new name.
    ///
    /// # Errors
    /// `Corrupt` if they do not have the hash of `original`. As [`upload`](Self::upload).
    pub fn upload_copy(
        &self,
        original: &StoredPack,
        parts: &mut dyn Iterator<Item = Result<Bytes>>,
        cancel: &Cancel,
    ) -> Result<(StoredPack, Hold)> {
        self.check_owner(cancel)?;
        let hold = self.hold(&format!("0-0-{:032x}", self.draw()));
        let stored = self.put_pack((hold.name(), original.bytes), parts, cancel)?;
        check_hash(original, &stored.sha256, "its copy")?;
        Ok((stored, hold))
    }

    fn put_pack(
        &self,
        (name, expected_bytes): (&str, u64),
        parts: &mut dyn Iterator<Item = Result<Bytes>>,
        cancel: &Cancel,
    ) -> Result<StoredPack> {
        let (mut hash, mut bytes, mut is_own_fault) = (Sha256::new(), 0, false);
        let mut parts = parts.map(|part| {
            is_own_fault |= part.is_err();
            cancel.check()?;
            part.inspect(|part| {
                hash.update(part);
                bytes += part.len() as u64;
            })
        });
        let put = self.store.objects()?.put(&pack_object(name), expected_bytes, &mut parts, cancel);
        if !is_own_fault && cancel.check().is_ok() {
            let failure =
                put.as_ref().err().map(|error| (self.around.clock.now(), error.to_string()));
            self.troubles.lock().upload = failure;
        }
        if !vicinal_storage::Bug::UploadNotAwaited.is_on(&*self.around.disk) {
            put.map_err(away)?;
        }
        self.counted.lock().uploaded_bytes += bytes;
        Ok(StoredPack { name: name.to_owned(), bytes, sha256: hex(hash) })
    }

    /// Writes the head of a pack.
    ///
    /// # Errors
    /// As [`upload`](Self::upload).
    pub fn put_head(&self, name: &str, head: Vec<u8>, cancel: &Cancel) -> Result<()> {
        let (object, stored) =
            (head_object(name), self.seal(head_key(name), Content::Packable(head)));
        let parts = || std::iter::once(Ok(stored.clone()));
        self.store.call(cancel, |store| store.put(&object, 0, &mut parts(), cancel)).map_err(away)
    }

    /// Reads the head of a pack.
    ///
    /// # Errors
    /// `Corrupt` if it is damaged or gone, `Unavailable` if the store is away.
    pub fn get_head(&self, name: &str, cancel: &Cancel) -> Result<Bytes> {
        let object = head_object(name);
        for _ in 0..2 {
            let stored = self.store.call(cancel, |store| store.get(&object, cancel));
            let stored = stored.map_err(|error| self.lacking(error, cancel))?;
            if let Some(head) = format::open(head_key(name), &stored) {
                return Ok(head);
            }
        }
        Err(Error::corrupt(format!("{object} in the store fails its checksum")))
    }

    /// The bytes of a pack, past the caches. The last item is an error if they lack its hash.
    pub fn stream<'a>(
        &'a self,
        pack: &'a StoredPack,
        cancel: &'a Cancel,
    ) -> impl Iterator<Item = Result<Bytes>> + 'a {
        let (object, mut hash) = (pack_object(&pack.name), Sha256::new());
        let trip_bytes = STREAM_REQUESTS * STREAM_REQUEST_BYTES;
        (0..pack.bytes.div_ceil(trip_bytes)).flat_map(move |trip| {
            let starts =
                (0..STREAM_REQUESTS).map(|at| trip * trip_bytes + at * STREAM_REQUEST_BYTES);
            let range = |start| start..pack.bytes.min(start + STREAM_REQUEST_BYTES);
            let ranges = starts.filter(|start| *start < pack.bytes).map(range);
            let ranges: Vec<_> = ranges.map(|bytes| ObjectRange { name: &object, bytes }).collect();
            let read = self.store.read(&ranges, cancel);
            let mut parts = read.map_or_else(|error| vec![Err(error)], |(parts, _)| parts);
            parts.iter().flatten().for_each(|part| hash.update(part));
            if (trip + 1) * trip_bytes >= pack.bytes && parts.iter().all(Result::is_ok) {
                parts.extend(check_hash(pack, &hex(hash.clone()), "the store").err().map(Err));
            }
            parts.into_iter().map(|part| part.map_err(|error| self.lacking(error, cancel)))
        })
    }

    /// What it means that the store has not given an object.
    fn lacking(&self, error: Error, cancel: &Cancel) -> Error {
        if error.kind() != ErrorKind::NotFound {
            return away(error);
        }
        self.check_marker(cancel).err().unwrap_or_else(|| Error::corrupt(error.to_string()))
    }

    fn seal(&self, key: PieceKey, content: Content) -> Bytes {
        let content = match content {
            Content::Dense(content) => return format::seal(key, content, Codec::None),
            Content::Packable(content) => content,
        };
        let (codec, len) = (Codec::chosen(self.options.compression, content.len()), content.len());
        let began = self.around.clock.now();
        let stored = format::seal(key, content, codec);
        let mut counted = self.counted.lock();
        let figures = match codec {
            Codec::None => return stored,
            Codec::Lz4 => &mut counted.lz4,
            Codec::Zstd => &mut counted.zstd,
        };
        figures.in_bytes += len as u64;
        figures.out_bytes += stored.len() as u64;
        figures.time += self.around.clock.now().saturating_duration_since(began);
        stored
    }
}

/// A head is one piece, whose checksum includes its name.
fn head_key(name: &str) -> PieceKey {
    PieceKey { pack: xxhash_rust::xxh3::xxh3_128(name.as_bytes()), offset: u64::MAX }
}

fn check_hash(pack: &StoredPack, found: &str, place: &str) -> Result<()> {
    if found == pack.sha256 {
        return Ok(());
    }
    let (object, expected) = (pack_object(&pack.name), &pack.sha256);
    Err(Error::corrupt(format!("{object} has SHA-256 {found} in {place}, instead of {expected}")))
}

fn hex(hash: Sha256) -> String {
    hash.finalize().iter().map(|byte| format!("{byte:02x}")).collect()
}
