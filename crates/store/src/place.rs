//! Where a store is, and the sizes that all its clients share.

use object_store::path::Path;
use std::path::PathBuf;
use url::Url;
use vicinal_config::shown_url;
use vicinal_types::{Error, Result};

/// Bytes that are sent or asked for at once. S3 takes at least 5 MiB.
pub const PART_BYTES: usize = 8 * 1024 * 1024;

/// S3's limit on the parts of an object.
const PARTS_MAX: usize = 10_000;

/// The slowest supported link, 1 Mbit/s, in bytes per second.
pub(crate) const LINK_BYTES_PER_S: usize = 125_000;

/// Where a store is.
pub(crate) enum Place {
    Directory(PathBuf),
    /// Its URL, and the path in it.
    Bucket(Url, Path),
}

impl Place {
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let wrong = |reason: &str| wrong(text, reason);
        let url = if text.starts_with('/') {
            Url::from_file_path(text).map_err(|()| wrong("is no absolute path"))?
        } else {
            Url::parse(text).map_err(|error| wrong(&format!("is no URL: {error}")))?
        };
        if url.query().is_some() || url.fragment().is_some() {
            return Err(wrong("has a query or a fragment"));
        }
        match url.scheme() {
            "file" => url.to_file_path().map(Self::Directory).map_err(|()| wrong("has a host")),
            "s3" | "gs" | "az" => match Path::from_url_path(url.path()) {
                Ok(prefix) => Ok(Self::Bucket(url, prefix)),
                Err(error) => Err(wrong(&format!("has a path that is none: {error}"))),
            },
            scheme => Err(wrong(&format!("has scheme `{scheme}`"))),
        }
    }
}

/// Checks the URL of a store without touching it.
///
/// # Errors
/// `Invalid` if the text is not a store URL.
pub fn check_url(text: &str) -> Result<()> {
    Place::parse(text).map(|_| ())
}

pub(crate) fn wrong(text: &str, reason: &str) -> Error {
    let text = shown_url(text);
    Error::invalid(format!(
        "store {text:?} {reason}; name a directory such as file:///backups, or a bucket such as s3://bucket/prefix, gs://bucket/prefix or az://container/prefix"
    ))
}

/// The size of the parts of an object of `bytes`. All but the last have it, as R2 demands.
pub(crate) fn part_bytes(bytes: u64) -> usize {
    PART_BYTES.max(usize::try_from(bytes).unwrap_or(usize::MAX).div_ceil(PARTS_MAX))
}

/// The path of a key below a prefix.
pub(crate) fn path_of(prefix: &Path, key: &str) -> Path {
    prefix.parts().chain(Path::from(key).parts()).collect()
}

/// The key of a path, if it is below the prefix.
pub(crate) fn key_of(prefix: &Path, path: &Path) -> Option<String> {
    let parts: Vec<_> = path.prefix_match(prefix)?.collect();
    Some(parts.iter().map(AsRef::as_ref).collect::<Vec<&str>>().join("/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_object_has_no_more_parts_than_s3_takes() {
        let bytes = (PART_BYTES * PARTS_MAX) as u64;
        assert_eq!([1, bytes, bytes + 1].map(part_bytes), [PART_BYTES, PART_BYTES, PART_BYTES + 1]);
    }
}
