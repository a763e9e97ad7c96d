//! Keeps a shard's durable files readable while they are copied.

use crate::shard::Shard;
use std::sync::Arc;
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
    /// The files hold every write up to here.
    pub position: LogPosition,
}

impl Shard {
    /// Freezes the growing segment. Returns the position that files must reach to hold every write
    /// acknowledged so far, or `None` if they already do.
    pub fn freeze_up_to_now(&self) -> Option<LogPosition> {
        self.freeze_if(|state| state.first_change.is_some())
            .or_else(|| self.state.read().memory.iter().rev().find_map(|segment| segment.frozen_at))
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
        let (rows, position) = (manifest.body.live_count(), manifest.body.applied());
        Ok(PinnedShard { state, files, rows, position })
    }

    /// Pins the files if they hold the log up to an index. Otherwise it sees to it that they will,
    /// and the caller asks again.
    ///
    /// # Errors
    /// As [`pin`](Self::pin), and `Unavailable` if the last flush failed.
    pub fn pin_from(self: &Arc<Self>, index_min: u64) -> Result<Option<PinnedShard>> {
        if self.manifest.lock().body.applied().index >= index_min {
            return self.pin().map(Some);
        }
        if self.state.read().applied.index >= index_min {
            self.seal_for_pin()?;
        }
        Ok(None)
    }

    /// Lets the manifest reach the position that is applied now, even if nothing was written since
    /// the last flush. It never waits.
    pub fn seal_soon(self: &Arc<Self>) {
        self.freeze_if(|_| true);
        self.request_flush();
    }

    /// Moves the manifest on. A flush that is under way may be enough, so a caller that keeps asking
    /// does not make many small segments.
    pub(crate) fn seal_for_pin(self: &Arc<Self>) -> Result<()> {
        self.view().check_whole()?;
        if !self.has_frozen() {
            self.seal_soon();
            return Ok(());
        }
        self.request_flush();
        self.flush_failure().map_or(Ok(()), |failure| {
            Err(Error::unavailable(format!("shard {} cannot be sealed: {failure}", self.group)))
        })
    }
}
