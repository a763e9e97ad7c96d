//! The real store and the real L2.

#[cfg(feature = "s3")]
mod bucket;
mod cache;
mod directory;

use bytes::Bytes;
use vicinal_types::{Error, ErrorKind, Result};

/// Bytes that depend on a seed.
fn content(seed: u64, len: usize) -> Bytes {
    let mut bytes = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15).to_le_bytes().repeat(len / 8 + 1);
    bytes.truncate(len);
    bytes.into()
}

#[track_caller]
fn refused<T>(outcome: Result<T>, kind: ErrorKind, words: &str) {
    let error: Error = outcome.err().unwrap_or_else(|| panic!("it was not refused: {words}"));
    assert_eq!(error.kind(), kind, "{error}");
    assert!(error.to_string().contains(words), "`{error}` does not say `{words}`");
}
