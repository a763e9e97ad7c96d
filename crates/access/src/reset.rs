//! The way back in after all admin credentials are lost.
//!
//! The command is left as a file in the data directory. The next start proposes it like any
//! other change, so it reaches every replica of the catalogue.

use crate::grant::Role;
use crate::key::Key;
use crate::registry::Registry;
use crate::secret::Secret;
use serde::{Deserialize, Serialize};
use std::io;
use std::path::Path;
use vicinal_storage::{Disk, IDENTITY_FILE, read_file, replace_file};
use vicinal_types::{Error, Result};

/// A change that needs the data directory instead of credentials. Applying it twice does no harm.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reset {
    /// Adds an admin key and keeps everything else.
    AdminKey(Box<Key>),
    /// Removes all users, keys and roles.
    RemoveAll,
}

impl Reset {
    /// The name of the file in the data directory.
    pub const FILE: &str = "ACCESS-RESET";

    /// Makes a command that adds an admin key, and the text of that key.
    ///
    /// # Errors
    /// `Unavailable` if the system gives no random numbers.
    pub fn admin_key(now_us: u64) -> Result<(Self, Secret)> {
        let (_, secret) = Key::generate(Role::ADMIN, now_us)?;
        Ok((Self::admin_key_of(&secret, now_us)?, secret))
    }

    /// Makes a command that adds the key with this text as an admin key.
    ///
    /// # Errors
    /// Those of [`Key::of_text`].
    pub fn admin_key_of(text: &Secret, now_us: u64) -> Result<Self> {
        let mut key = Key::of_text(Role::ADMIN, text, now_us)?;
        // With its id in the name, it never replaces another key.
        key.name = format!("{}-{}", key.name, key.id());
        key.profile.roles.push(Role::ADMIN.to_owned());
        Ok(Self::AdminKey(Box::new(key)))
    }

    /// Leaves the command for the next start.
    ///
    /// # Errors
    /// `NotFound` if it is no data directory, `Unavailable` if a server uses it.
    pub fn leave(&self, disk: &dyn Disk, directory: &Path) -> Result<()> {
        let failed = |error| unusable(directory, error);
        if !disk.exists(&directory.join(IDENTITY_FILE)).map_err(failed)? {
            return Err(Error::not_found(format!(
                "{} is not a data directory; give the server's storage.directory",
                directory.display()
            )));
        }
        let _lock = disk.lock(directory)?;
        let text = serde_json::to_vec(self).expect("names and numbers are always JSON");
        replace_file(disk, &directory.join(Self::FILE), &text)
            .map_err(|error| failed(error.into_source()))
    }

    /// Reads the command that was left, if there is one.
    ///
    /// # Errors
    /// `Unavailable` if the file cannot be read or understood.
    pub fn pending(disk: &dyn Disk, directory: &Path) -> Result<Option<Self>> {
        let read = read_file(disk, &directory.join(Self::FILE));
        match read.and_then(|text| Ok(serde_json::from_slice(&text)?)) {
            Ok(reset) => Ok(Some(reset)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(unusable(directory, error)),
        }
    }

    /// Removes the file once its command is stored.
    ///
    /// # Errors
    /// `Unavailable` if it cannot be removed.
    pub fn finish(disk: &dyn Disk, directory: &Path) -> Result<()> {
        let removed = disk.remove(&directory.join(Self::FILE));
        removed.and_then(|()| disk.sync_dir(directory)).map_err(|error| unusable(directory, error))
    }

    /// Changes the registry, and describes the change for the logs.
    ///
    /// # Errors
    /// Those of [`Registry::put_key`].
    pub fn apply(self, registry: &mut Registry) -> Result<String> {
        match self {
            Self::AdminKey(key) => {
                let done = format!("added the admin key {}", key.name);
                registry.put_key(*key).map(|()| done)
            }
            Self::RemoveAll => {
                registry.clear();
                Ok("removed all users, keys and roles".to_owned())
            }
        }
    }
}

fn unusable(directory: &Path, error: io::Error) -> Error {
    let path = directory.join(Reset::FILE);
    Error::unavailable(format!("{} cannot be used", path.display())).caused_by(error)
}
