//! The records of users, keys and roles. The catalogue stores them without reading them.
//!
//! The server checks a change and makes its hashes before it is proposed. The command names the
//! version that it was checked against, so applying it is deterministic and loses no other change.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use vicinal_types::{Error, Result};

/// New texts by name. None removes a record.
pub(crate) type AccessEdits = BTreeMap<String, Option<String>>;

/// The start of the names of records that are notes. Releases before level 13 cannot read them.
const NOTE: &str = "note/";

/// Says whether edits write a note.
pub(super) fn writes_note(edits: &AccessEdits) -> bool {
    edits.iter().any(|(name, text)| name.starts_with(NOTE) && text.is_some())
}

/// Named texts with a version. Clones are cheap.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(from = "Stored", into = "Stored")]
pub struct AccessRecords {
    version: u64,
    texts: Arc<BTreeMap<Arc<str>, Arc<str>>>,
}

#[derive(Serialize, Deserialize)]
struct Stored {
    version: u64,
    records: BTreeMap<String, String>,
}

impl AccessRecords {
    /// Returns the number of changes so far.
    pub fn version(&self) -> u64 {
        self.version
    }

    pub(super) fn has_extended_rule(&self) -> bool {
        self.texts().any(has_extended_rule)
    }

    pub(super) fn has_rule_with_functions(&self) -> bool {
        self.texts().any(has_rule_with_functions)
    }

    pub(super) fn has_history_grant(&self) -> bool {
        self.texts().any(has_history_grant)
    }

    /// Lists the records.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        self.texts.values().map(Arc::as_ref)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.texts.is_empty()
    }

    pub(super) fn has_notes(&self) -> bool {
        self.texts.keys().any(|name| name.starts_with(NOTE))
    }

    pub(super) fn was_never_changed(&self) -> bool {
        self.version == 0
    }

    pub(super) fn apply(&mut self, version: u64, edits: AccessEdits) -> Result<()> {
        if version != self.version {
            return Err(Error::conflict("users, keys or roles were changed meanwhile; try again"));
        }
        self.version += 1;
        let texts = Arc::make_mut(&mut self.texts);
        for (name, text) in edits {
            match text {
                Some(text) => texts.insert(name.into(), text.into()),
                None => texts.remove(name.as_str()),
            };
        }
        Ok(())
    }
}

/// Says whether a record has a row rule with an extended filter. Quotes within the rule's text are
/// escaped, so they cannot pass for this key.
pub(super) fn has_extended_rule(record: &str) -> bool {
    record.contains(r#""is_extended":true"#)
}

/// The same for the second extension of filters.
pub(super) fn has_rule_with_functions(record: &str) -> bool {
    record.contains(r#""has_second_extension":true"#)
}

/// The same for a grant with history. A claim may have that name, so only roles are looked at.
pub(super) fn has_history_grant(record: &str) -> bool {
    record.starts_with(r#"{"role":"#) && record.contains(r#""has_history":true"#)
}

impl std::fmt::Debug for AccessRecords {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_set().entries(self.texts.keys()).finish()
    }
}

impl From<Stored> for AccessRecords {
    fn from(stored: Stored) -> Self {
        let texts = stored.records.into_iter().map(|(name, text)| (name.into(), text.into()));
        Self { version: stored.version, texts: Arc::new(texts.collect()) }
    }
}

impl From<AccessRecords> for Stored {
    fn from(all: AccessRecords) -> Self {
        let records = all.texts.iter().map(|(name, text)| (name.to_string(), text.to_string()));
        Self { version: all.version, records: records.collect() }
    }
}
