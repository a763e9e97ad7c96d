//! Gives up damaged segments that have no undamaged copy.

use super::load::{is_damage, open_segment};
use super::manifest::{Body, FileKind, SegmentEntry, file_path};
use super::verification::ShardFiles;
use crate::shard::write::RequestWindow;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use vicinal_storage::{Disk, ManifestStore, SectionFile};
use vicinal_types::{Error, Result};

impl ShardFiles<'_> {
    /// Removes damaged segments from the manifest and describes the loss, one line per segment.
    /// Their files are moved to the directory `aside` first, so after any failure they are in one
    /// place or the other.
    ///
    /// # Errors
    /// `Corrupt` if the manifest itself is damaged, `Unavailable` if the disk fails. The call can
    /// be repeated.
    pub fn give_up_damaged(&self, disk: &Arc<dyn Disk>, aside: &Path) -> Result<Vec<String>> {
        let (mut store, document) = ManifestStore::open(Arc::clone(disk), self.dir)?;
        let Some(document) = document else { return Ok(Vec::new()) };
        let mut body = Body::decode(&document, self.dir)?;
        let (mut lost, mut files) = (Vec::new(), Vec::new());
        let schema = body.schema_or(self.schema);
        let files_of = ShardFiles { schema: &schema, ..*self };
        let segments = std::mem::take(&mut body.segments);
        for mut entry in segments {
            match files_of.open_whole(&**disk, &mut entry) {
                Ok(()) => body.segments.push(entry),
                Err(error) => {
                    let rows = [(FileKind::Rows, entry.file)].into_iter();
                    let tombstones =
                        entry.tombstones.iter().map(|of| (FileKind::Tombstones, of.file));
                    let of_segment = rows.chain(tombstones);
                    let paths: Vec<_> =
                        of_segment.map(|(kind, file)| file_path(self.dir, kind, file)).collect();
                    check_damage(&**disk, &paths, &error)?;
                    lost.push(entry.loss(&error));
                    files.extend(paths);
                }
            }
        }
        if let Some(file) = body.requests_file {
            let path = file_path(self.dir, FileKind::Requests, file);
            if let Err(error) = RequestWindow::read(&**disk, &path, file) {
                check_damage(&**disk, std::slice::from_ref(&path), &error)?;
                lost.push(format!("the outcomes of recent requests are missing: {error}"));
                files.push(path);
                body.requests_file = None;
            }
        }
        for (name, number) in body.past_files() {
            let path = self.dir.join(name);
            let checked =
                SectionFile::open(&**disk, &path, number).and_then(|file| file.verify_all());
            if let Some(error) = checked
                .err()
                .map(Error::from)
                .filter(|of| of.kind() == vicinal_types::ErrorKind::Corrupt)
            {
                lost.push(format!("the past is cut short: {error}"));
                files.push(path);
            }
        }
        if lost.is_empty() {
            return Ok(lost);
        }
        self.put_aside(&**disk, &files, aside)?;
        store.commit(&body.encode())?;
        Ok(lost)
    }

    /// Checks that a segment opens and that all checksums of its rows match.
    fn open_whole(&self, disk: &dyn Disk, entry: &mut SegmentEntry) -> Result<()> {
        let path = file_path(self.dir, FileKind::Rows, entry.file);
        SectionFile::open(disk, &path, entry.file).and_then(|file| file.verify_all())?;
        open_segment(disk, (self.group, self.dir), self.schema, entry).map(drop)
    }

    fn put_aside(&self, disk: &dyn Disk, files: &[PathBuf], aside: &Path) -> Result<()> {
        let failed = |error: std::io::Error| {
            let aside = aside.display();
            Error::unavailable(format!("damaged files cannot be moved to {aside}: {error}"))
        };
        disk.create_dir_all(aside).map_err(failed)?;
        for path in files {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            // The damage may be that the file is missing.
            if disk.exists(path).map_err(failed)? {
                let to = aside.join(format!("{}-{name}", self.group));
                disk.rename(path, &to).map_err(failed)?;
            }
        }
        disk.sync_dir(aside).and_then(|()| disk.sync_dir(self.dir)).map_err(failed)
    }
}

/// Refuses to give up files that may be readable later.
fn check_damage(disk: &dyn Disk, paths: &[PathBuf], error: &Error) -> Result<()> {
    if is_damage(disk, paths, error) {
        return Ok(());
    }
    Err(Error::unavailable(format!("nothing more is given up, since this may pass: {error}")))
}
