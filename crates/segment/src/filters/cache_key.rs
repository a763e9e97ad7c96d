//! The key under which the results of a filter are cached.

use std::hash::{Hash, Hasher};
use std::sync::Arc;
use vicinal_filter::RowFilter;
use xxhash_rust::xxh3::xxh3_64;

/// Identifies a filter among those of one collection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FilterKey {
    /// In another schema version, the same names may mean other columns.
    pub(super) schema_version: u32,
    /// The filter, plus the request's time if the filter depends on it.
    pub(super) filter: Arc<str>,
    /// Of that text, which may be long.
    pub(super) hash: u64,
    /// The same without the time.
    pub(super) fingerprint: u64,
}

impl Hash for FilterKey {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.hash);
    }
}

impl FilterKey {
    /// The key of a filter evaluated at `now_micros`.
    pub fn new(schema_version: u32, filter: &RowFilter, now_micros: u64) -> Self {
        let mut text = filter.key();
        let fingerprint = xxh3_64(text.as_bytes());
        let mut hash = fingerprint;
        if filter.expression.uses_now() {
            text.push_str(&format!("\nnow() = {now_micros}"));
            hash = xxh3_64(text.as_bytes());
        }
        Self { schema_version, filter: text.into(), hash, fingerprint }
    }
}
