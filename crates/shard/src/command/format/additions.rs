//! What is added to a command after it was encoded, and the versions of rows.

use super::{ALIGNMENT, CommandError, HEADER_BYTES, PART_BYTES, PARTS, Part, SPLITS};
use super::{cut_for, decode, encode, field};
use bytes::{BufMut as _, Bytes, BytesMut};
use std::num::{NonZeroU32, NonZeroU64};
use vicinal_types::Version;

const VERSION_BYTES: usize = 12;

/// Notes in a command the digest of its request.
pub fn with_digest(command: Bytes, digest: Option<NonZeroU32>) -> Bytes {
    let Some(digest) = digest else { return command };
    let mut command = BytesMut::from(command);
    command.put_u32_le(digest.get());
    command.freeze()
}

/// Notes in a command that it gives its rows the state from before a log index.
///
/// # Panics
/// If it has a digest too.
pub fn with_undone(command: Bytes, first: Option<NonZeroU64>) -> Bytes {
    let Some(first) = first else { return command };
    assert!(digest_of(&command).is_none(), "no request makes the writes of an undo");
    let mut command = BytesMut::from(command);
    command.put_u64_le(first.get());
    command.freeze()
}

/// The digest of a command's request, if it has one.
pub(crate) fn digest_of(command: &[u8]) -> Option<NonZeroU32> {
    NonZeroU32::new(u32::from_le_bytes(trailer(command)?.try_into().ok()?))
}

/// What [`with_undone`] has noted.
pub(crate) fn undone_by(command: &[u8]) -> Option<NonZeroU64> {
    NonZeroU64::new(u64::from_le_bytes(trailer(command)?.try_into().ok()?))
}

/// The bytes after the last part.
fn trailer(command: &[u8]) -> Option<&[u8]> {
    let count = u32::from_le_bytes(field(command.get(..HEADER_BYTES)?, PARTS)) as usize;
    let table = command[HEADER_BYTES..].as_chunks::<PART_BYTES>().0.get(..count)?;
    let end = table.iter().try_fold(HEADER_BYTES + count * PART_BYTES, |at, entry| {
        let len = usize::try_from(u64::from_le_bytes(field(entry, 8..16))).ok()?;
        at.checked_next_multiple_of(ALIGNMENT)?.checked_add(len)
    })?;
    command.get(end..)
}

/// The same command with more parts.
pub(crate) fn with_parts(command: &Bytes, more: Vec<Part>) -> Result<Bytes, CommandError> {
    let (envelope, mut parts) = decode(command)?;
    parts.extend(more);
    let longer = cut_for(encode(&envelope, &parts), command[SPLITS].into());
    Ok(with_digest(longer, digest_of(command)))
}

pub(crate) fn encode_versions(versions: impl Iterator<Item = Version>) -> Bytes {
    let bytes = |of: Version| of.index.to_le_bytes().into_iter().chain(of.ordinal.to_le_bytes());
    versions.flat_map(bytes).collect()
}

/// Reads the versions of `len` rows.
pub(crate) fn decode_versions(bytes: &[u8], len: usize) -> Result<Vec<Version>, CommandError> {
    let (versions, rest) = bytes.as_chunks::<VERSION_BYTES>();
    if versions.len() != len || !rest.is_empty() {
        return Err(CommandError::Wrong("list of versions"));
    }
    let version = |bytes: &[u8; VERSION_BYTES]| Version {
        index: u64::from_le_bytes(field(bytes, 0..8)),
        ordinal: u32::from_le_bytes(field(bytes, 8..VERSION_BYTES)),
    };
    Ok(versions.iter().map(version).collect())
}
