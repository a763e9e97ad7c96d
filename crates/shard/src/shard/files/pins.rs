//! Keeps a shard's durable files readable while they are copied.

use crate::shard::Shard;
use vicinal_storage::{LogPosition, SectionFile};
use vicinal_types::{Error, Result};

/// The files of a shard at one moment. They stay readable even if they are removed.
pub struct PinnedShard {
    /// The manifest that names the files.
    pub state: serde_json::Value,
    /// The files by name.
    pub files: Vec<(String, SectionFile)>,
    /// Rows in the files that are not deleted.
    pub rows: u64,
}

impl Shard {
    /// Freezes the growing segment. Returns the position that files must reach to hold every write
    /// acknowledged so far, or `None` if they already do.
    pub fn freeze_up_to_now(&self) -> Option<LogPosition> {
        self.freeze();
        self.state.read().memory.iter().rev().find_map(|segment| segment.frozen_at)
    }

    /// Whether files hold every write up to a position.
    pub fn is_durable(&self, position: LogPosition) -> bool {
        self.manifest.lock().body.applied() >= position
    }

    /// Opens the files that the manifest names now. They cannot be removed while the manifest is
    /// locked, and once open they stay readable.
    ///
    /// # Errors
    /// `Corrupt` for the first damaged file.
    pub fn pin(&self) -> Result<PinnedShard> {
        self.view().check_whole()?;
        self.check_manifest()?;
        let manifest = self.manifest.lock();
        let mut files = Vec::new();
        for (name, number) in manifest.body.files() {
            let file = SectionFile::open(&*self.disk, &self.dir.join(&name), number);
            files.push((name, file.map_err(Error::from)?));
        }
        let state = serde_json::to_value(&manifest.body);
        let state = state.expect("numbers and lists are always JSON");
        Ok(PinnedShard { state, files, rows: manifest.body.live_count() })
    }
}
