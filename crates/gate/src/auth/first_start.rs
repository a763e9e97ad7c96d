//! Changes of access that a start makes before it serves: a reset, and the first admin key.

use super::Auth;
use super::store::Store;
use vicinal_access::{AuditEntry, Reset, Secret};
use vicinal_config::{AuthRequired, Config};
use vicinal_storage::{FileDisk, replace_file};
use vicinal_types::{Error, NodeId, Result};

/// The file in the data directory that gets the first admin key.
const KEY_FILE: &str = "admin.key";

impl Auth {
    /// Makes this key an admin's if there is no user and no key, and describes that change. This
    /// blocks.
    pub fn add_first_key(&self, text: &Secret) -> Result<Option<String>> {
        let first = Reset::admin_key_of(text, self.clock.unix_micros())?;
        if self.registry()?.has_callers() {
            return Ok(None);
        }
        self.store.change(|before, registry| {
            (!before.has_callers()).then(|| first.apply(registry)).transpose()
        })
    }

    /// Says whether the text is a valid key.
    pub fn knows_key(&self, text: &Secret) -> Result<bool> {
        Ok(self.registry()?.caller_of_key(text.expose(), self.clock.unix_micros()).is_ok())
    }
}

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
    // A node that joins must not close its cluster. With a secret, `Init` brings the first key.
    let makes_key = config.auth.required == AuthRequired::Always
        && store.engine().node_id() == NodeId(1)
        && !config.cluster.has_secret();
    if makes_key && !store.registry()?.has_callers() {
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
