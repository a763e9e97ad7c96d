//! Changes of access that a start makes before it serves: a reset, and the first admin key.

use super::store::Store;
use crate::config::{AuthRequired, Config};
use vicinal_access::{AuditEntry, Reset};
use vicinal_storage::{FileDisk, replace_file};
use vicinal_types::{Error, Result};

/// The file in the data directory that gets the first admin key.
const KEY_FILE: &str = "admin.key";

/// Makes the changes and returns their audit lines.
pub(super) fn prepare(store: &Store, config: &Config, now_us: u64) -> Result<Vec<AuditEntry>> {
    let (directory, mut entries) = (&config.storage.directory, Vec::new());
    let entry = |action, done| AuditEntry {
        action,
        outcome: "OK",
        detail: Some(done),
        ..AuditEntry::default()
    };
    if let Some(reset) = Reset::pending(&FileDisk, directory)? {
        let done = store.change(|_, registry| reset.apply(registry))?;
        Reset::finish(&FileDisk, directory)?;
        tracing::warn!("`vicinal users reset` has {done}");
        entries.push(entry("Access.Reset", done));
    }
    if config.auth.required == AuthRequired::Always && !store.registry()?.has_callers() {
        let ((first, secret), path) = (Reset::admin_key(now_us)?, directory.join(KEY_FILE));
        // The file comes first. After a crash in between, the next start makes another key.
        replace_file(&FileDisk, &path, format!("{}\n", secret.expose()).as_bytes()).map_err(
            |error| {
                Error::unavailable(format!("{} cannot be written", path.display()))
                    .caused_by(error.into_source())
            },
        )?;
        let done = store.change(|_, registry| first.apply(registry))?;
        tracing::info!("the first admin key is in {}; move it to a safe place", path.display());
        entries.push(entry("Access.FirstKey", done));
    }
    Ok(entries)
}
