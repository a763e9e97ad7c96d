//! The versions of rows, as texts: `COLLECTION.INDEX.ORDINAL`.
//!
//! The collection's number is in them, since a new collection of the same name counts from the start.

use std::sync::Arc;
use vicinal_types::{CollectionId, Error, Result, Version};

pub(crate) fn versions_out(collection: CollectionId, versions: &[Version]) -> Vec<String> {
    versions
        .iter()
        .map(|version| format!("{}.{}.{}", collection.0, version.index, version.ordinal))
        .collect()
}

/// The versions that a write expects. None if it names none.
pub(crate) fn versions_in(
    collection: CollectionId,
    texts: &[String],
) -> Result<Option<Arc<[Version]>>> {
    let parse = |text: &str| {
        let (owner, rest) = text.split_once('.')?;
        let (index, ordinal) = rest.split_once('.')?;
        let version = Version { index: index.parse().ok()?, ordinal: ordinal.parse().ok()? };
        Some(if owner.parse::<u32>().ok()? == collection.0 { version } else { Version::NEVER })
    };
    let version = |(row, text): (usize, &String)| {
        if text.is_empty() { Some(Version::NO_ROW) } else { parse(text) }.ok_or_else(|| {
            Error::invalid(format!(
                "version {row} is none; give it as a get with versions has returned it, or the empty text for no row"
            ))
        })
    };
    (!texts.is_empty()).then(|| texts.iter().enumerate().map(version).collect()).transpose()
}
