//! What is added to a command after it was encoded, and the versions of rows.

use super::{ALIGNMENT, CommandError, HEADER_BYTES, PART_BYTES, PARTS, Part, SPLITS};
use super::{cut_for, decode, encode, field};
use bytes::{BufMut as _, Bytes, BytesMut};
use std::num::NonZeroU32;
use vicinal_types::Version;

const VERSION_BYTES: usize = 12;

/// Notes in a command the digest of its request.
pub fn with_digest(command: Bytes, digest: Option<NonZeroU32>) -> Bytes {
    let Some(digest) = digest else { return command };
    let mut command = BytesMut::from(command);
    command.put_u32_le(digest.get());
    command.freeze()
}

/// The digest of a command's request, if it has one.
pub(crate) fn digest_of(command: &[u8]) -> Option<NonZeroU32> {
    let count = u32::from_le_bytes(field(command.get(..HEADER_BYTES)?, PARTS)) as usize;
    let table = command[HEADER_BYTES..].as_chunks::<PART_BYTES>().0.get(..count)?;
    let end = table.iter().try_fold(HEADER_BYTES + count * PART_BYTES, |at, entry| {
        let len = usize::try_from(u64::from_le_bytes(field(entry, 8..16))).ok()?;
        at.checked_next_multiple_of(ALIGNMENT)?.checked_add(len)
    })?;
    NonZeroU32::new(u32::from_le_bytes(command.get(end..)?.try_into().ok()?))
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
