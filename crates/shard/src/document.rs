//! Documents: data stored as JSON, which other versions of the program read too.
//!
//! These are the catalogue and the manifests of shards and of snapshots. A later version may
//! add to them in two ways:
//! * A field that older programs may ignore is just there. They keep it when they write the
//!   document again: [`Later`] holds what they do not know, at each level that may get fields.
//! * What they must not ignore is a feature. The document names it in `needs`, beside its
//!   `version`: `[{"feature": "sparse vectors", "since": "0.3.0"}]`. Both are read before
//!   everything else, so that a program without the feature can say which one has it.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use vicinal_types::{Error, Result};

/// The version of the documents that this program writes, and the highest that it reads.
pub const VERSION: u32 = 1;

/// The document features that this program supports.
const FEATURES: [Feature; 18] = [
    ACCESS,
    VECTOR_OPTIONS,
    SHARDS,
    CLUSTER,
    LONG_TEXTS,
    FAR,
    POSTINGS,
    SCALING,
    NOTES,
    ANY_METRIC,
    MODELS,
    MULTI,
    EXTENDED_RULES,
    RULE_FUNCTIONS,
    TRUNCATED,
    TEXT_SETTINGS,
    HISTORY_GRANTS,
    STANDBY,
];

/// An older program would take everybody's writes.
pub const STANDBY: Feature = Feature { feature: "the role of a standby", since: "0.36.0" };

/// An older program could not read such a role.
pub const HISTORY_GRANTS: Feature = Feature { feature: "grants with history", since: "0.36.0" };

/// An older program would find other words, or embed only the first column.
pub const TEXT_SETTINGS: Feature = Feature {
    feature: "synonyms, stop words, symbols, products, or a model of several columns",
    since: "0.30.0",
};

/// An older program could not read the parameters of such an index.
pub const TRUNCATED: Feature =
    Feature { feature: "indexes over the first dimensions", since: "0.23.0" };

/// An older program could not read or apply such a rule.
pub const EXTENDED_RULES: Feature =
    Feature { feature: "row rules with extended filters", since: "0.22.0" };

/// An older program could not read such a rule.
pub const RULE_FUNCTIONS: Feature =
    Feature { feature: "row rules with the second extension of filters", since: "0.23.0" };

/// An older program would take the vectors as given for unit vectors.
pub const ANY_METRIC: Feature =
    Feature { feature: "vector columns for any metric", since: "0.22.0" };

/// An older program would change texts and keep their vectors.
pub const MODELS: Feature = Feature { feature: "vector columns with a model", since: "0.23.0" };

/// An older program would take the vectors for arrays of numbers.
pub const MULTI: Feature =
    Feature { feature: "columns with several vectors a row", since: "0.23.0" };

/// An older program would ignore them and serve everybody.
pub const ACCESS: Feature = Feature { feature: "users, keys and roles", since: "0.8.0" };

/// Vector columns that are nullable, or declared as the default.
pub const VECTOR_OPTIONS: Feature =
    Feature { feature: "nullable and default vector columns", since: "0.8.0" };

/// An older program knows one group for each collection.
pub const SHARDS: Feature = Feature { feature: "collections with several shards", since: "0.9.0" };

/// An older program would take this node's replicas for the only ones.
pub const CLUSTER: Feature = Feature { feature: "nodes and replicas", since: "0.10.0" };

/// An older program could hand them out, but not take them back.
pub const LONG_TEXTS: Feature = Feature { feature: "texts of more than 64 KiB", since: "0.13.0" };

/// An older program would take the vectors in the store for nulls.
pub const FAR: Feature = Feature { feature: "far segments", since: "0.15.0" };

/// An older program would lose the text indexes, and take sparse vectors for arrays.
pub const POSTINGS: Feature =
    Feature { feature: "text indexes and sparse columns", since: "0.19.0" };

/// An older program would put rows into the wrong shards, and acknowledge writes too early.
pub const SCALING: Feature =
    Feature { feature: "shard keys, splits and modes of replication", since: "0.21.0" };

/// An older program would leave notes out of its snapshots, and could not read the outcome of a
/// reservation.
pub const NOTES: Feature = Feature { feature: "notes and reserved ids", since: "0.22.0" };

/// Something in a document that older programs must not ignore.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Feature {
    feature: &'static str,
    since: &'static str,
}

impl Feature {
    /// Whether a later release brought it.
    pub fn is_later_than(self, other: Self) -> bool {
        let release = |of: Self| of.since.split('.').map(|number| number.parse::<u32>().ok());
        release(self).gt(release(other))
    }
}

/// Fields that this program does not know, by their names.
pub type Later = BTreeMap<String, serde_json::Value>;

/// The fields that are read before the rest of a document.
#[derive(Deserialize)]
struct Head {
    /// Nested documents have no version.
    #[serde(default)]
    version: u32,
    #[serde(default)]
    needs: Vec<NeededFeature>,
}

#[derive(Deserialize)]
struct NeededFeature {
    /// The feature's name, in plain words.
    feature: String,
    /// The first version of Vicinal that has it.
    since: String,
}

/// Writes a document, with the features that a program needs to read it.
///
/// # Panics
/// If the document is no JSON object.
pub fn encode_document(document: &impl Serialize, needs: impl Iterator<Item = Feature>) -> String {
    #[derive(Serialize)]
    struct WithNeeds<'a, T> {
        #[serde(skip_serializing_if = "BTreeSet::is_empty")]
        needs: BTreeSet<Feature>,
        #[serde(flatten)]
        document: &'a T,
    }
    let document = WithNeeds { needs: needs.collect(), document };
    serde_json::to_string(&document).expect("names, numbers and lists are always JSON")
}

/// Reads a document; `name` is for errors: `the catalogue in data/groups/0`.
///
/// # Errors
/// `Corrupt` if the document is malformed, `Invalid` if a later version wrote it.
pub fn decode<T: DeserializeOwned>(name: &str, bytes: &[u8]) -> Result<T> {
    check_document(name, bytes)?;
    serde_json::from_slice(bytes).map_err(|error| unreadable(name, error))
}

/// Checks that this program can read a document, whatever else is in it.
///
/// # Errors
/// `Invalid`, naming the version that can read it. `Corrupt` if the bytes are not a document.
pub fn check_document(name: &str, bytes: &[u8]) -> Result<()> {
    let head: Head = serde_json::from_slice(bytes).map_err(|error| unreadable(name, error))?;
    let missing =
        head.needs.iter().filter(|need| FEATURES.iter().all(|own| own.feature != need.feature));
    let missing: Vec<String> = missing
        .map(|NeededFeature { feature, since }| {
            format!("{feature}, which Vicinal has since version {since}")
        })
        .collect();
    if !missing.is_empty() {
        let missing = missing.join(", and ");
        let own = vicinal_types::release();
        return Err(Error::invalid(format!(
            "{name} needs {missing}; this is version {own}, which leaves it as it is: start a later one"
        )));
    }
    if head.version > VERSION {
        let found = head.version;
        return Err(Error::invalid(format!(
            "{name} has version {found}, this program reads version {VERSION}; start the program that wrote it"
        )));
    }
    Ok(())
}

fn unreadable(name: &str, error: serde_json::Error) -> Error {
    Error::corrupt(format!("{name} cannot be read")).caused_by(error)
}

/// The `needs` of a shard's manifest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ShardNeeds {
    /// Whether a write has ever brought a long text.
    pub(crate) has_long_texts: bool,
    /// Whether a segment or an open merge is far.
    pub(crate) is_far: bool,
    /// Whether a segment has chosen an index over the first dimensions.
    pub(crate) is_truncated: bool,
}

impl ShardNeeds {
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

impl Serialize for ShardNeeds {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let needs = [
            self.has_long_texts.then_some(LONG_TEXTS),
            self.is_far.then_some(FAR),
            self.is_truncated.then_some(TRUNCATED),
        ];
        to.collect_seq(needs.into_iter().flatten())
    }
}

impl<'de> Deserialize<'de> for ShardNeeds {
    fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let needs = Vec::<NeededFeature>::deserialize(from)?;
        let has = |own: Feature| needs.iter().any(|need| need.feature == own.feature);
        Ok(Self { has_long_texts: has(LONG_TEXTS), is_far: has(FAR), is_truncated: has(TRUNCATED) })
    }
}

/// Whether a number is zero. Documents then omit the field, as those of version 0.1.0 do.
pub fn is_zero(number: &u64) -> bool {
    *number == 0
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::ErrorKind;

    #[test]
    fn a_later_document_is_refused_with_the_version_that_reads_it() {
        let check = |document: &str, kind, expected: &str| {
            let error = check_document("the catalogue", document.as_bytes()).expect_err(expected);
            assert_eq!(error.kind(), kind, "{error}");
            assert!(error.to_string().contains(expected), "{error}");
        };
        // Everything else may have any form.
        const NEEDS: &str = r#"{"needs":[{"feature":"shards","since":"0.4.0","level":7},{"feature":"sparse vectors","since":"0.3.0"}],"collections":7,"version":2}"#;
        let expected = "the catalogue needs shards, which Vicinal has since version 0.4.0, and sparse vectors, which Vicinal has since version 0.3.0; this is version";
        check(NEEDS, ErrorKind::Invalid, expected);
        check(r#"{"version":9}"#, ErrorKind::Invalid, "version 9, this program reads version 1");
        check("{", ErrorKind::Corrupt, "the catalogue cannot be read");
        check_document("the catalogue", br#"{"version":1,"needs":[]}"#).expect("it needs nothing");
    }
}
