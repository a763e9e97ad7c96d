//! Keeps a shard's durable files readable while they are copied.

use super::manifest::Body;
use super::{Files, is_damage};
use crate::checks::Suspect;
use vicinal_storage::{LogPosition, SectionFile};
use vicinal_tier::Hold;
use vicinal_types::{Error, Result};

/// The files of a shard at one moment. They stay readable even if they are removed.
pub struct PinnedShard {
    /// The manifest that names the files.
    pub state: serde_json::Value,
    /// The files by name.
    pub files: Vec<(String, SectionFile)>,
    /// The files of the past, if they were asked for.
    pub(crate) past_files: Vec<(String, SectionFile)>,
    /// Rows in the files that are not deleted.
    pub rows: u64,
    /// The files hold every write up to here.
    pub position: LogPosition,
    /// They keep the packs of its far segments in the store.
    _holds: Vec<Hold>,
}

impl Files {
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
        self.pin_with(|body| body.past = None)
    }

    /// Starts the repair of a file, if the error of reading it means damage.
    pub(super) fn suspect(&self, name: &str, error: &Error) {
        if is_damage(&*self.disk, &[self.dir.join(name)], error)
            && let Some(background) = self.base.background.upgrade()
        {
            let collection = self.base.collection;
            background.checks().suspect(Suspect {
                collection,
                file: name.to_owned(),
                checked: None,
            });
        }
    }

    /// Like [`pin`](Self::pin), with the past as far as `edit` leaves it.
    pub(crate) fn pin_with(&self, edit: impl FnOnce(&mut Body)) -> Result<PinnedShard> {
        self.base.view().check_whole()?;
        self.check_manifest()?;
        let manifest = self.manifest.lock();
        let mut files = Vec::new();
        for (name, number) in manifest.body.files() {
            let file = SectionFile::open(&*self.disk, &self.dir.join(&name), number);
            let file = file.map_err(Error::from).inspect_err(|error| self.suspect(&name, error))?;
            files.push((name, file));
        }
        let mut body = manifest.body.clone();
        edit(&mut body);
        // The receiver's horizon moves beyond those that cannot be opened.
        let open = |(name, number): (String, u64)| {
            SectionFile::open(&*self.disk, &self.dir.join(&name), number)
                .ok()
                .map(|file| (name, file))
        };
        let past_files = body.past_files().into_iter().filter_map(open).collect();
        let state = serde_json::to_value(&body);
        let state = state.expect("numbers and lists are always JSON");
        let (rows, position) = (manifest.body.live_count(), manifest.body.applied());
        let background = self.base.background.upgrade();
        let hold = |name| Some(background.as_ref()?.tiers().hold(name));
        let _holds =
            body.packs().chain(body.past_packs()).filter_map(|pack| hold(&pack.name)).collect();
        Ok(PinnedShard { state, files, past_files, rows, position, _holds })
    }
}
