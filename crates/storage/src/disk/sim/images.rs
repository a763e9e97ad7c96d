//! Records an image of the disk before each call, so that one run can test a crash at every call.

use super::call::DiskCall;
use super::volume::Volume;
use super::{SimDisk, State};
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The disk as it was before a call of a recorded run.
#[derive(Clone)]
pub struct DiskImage {
    /// The call that came next.
    pub call: DiskCall,
    /// The path of the next call.
    pub path: PathBuf,
    /// The value of the counter given to [`SimDisk::record`].
    pub tag: u64,
    /// A change counter. Images with the same value have the same contents.
    pub state: u64,
    volume: Arc<Volume>,
    bug: Option<crate::Bug>,
}

impl DiskImage {
    /// An independent disk with this image's contents, before any crash losses.
    #[must_use]
    pub fn disk(&self, seed: u64) -> SimDisk {
        let disk = SimDisk::with_volume(self.volume.fork(), seed);
        disk.plant(self.bug);
        disk
    }
}

impl fmt::Debug for DiskImage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "before {:?} of {}", self.call, self.path.display())
    }
}

pub(super) struct Recording {
    tag: Arc<AtomicU64>,
    images: Vec<DiskImage>,
    /// The disk as it is, until a call changes it.
    now: Option<Arc<Volume>>,
    state: u64,
}

impl Recording {
    /// Invalidates the current image after a change that was not a call.
    pub(super) fn forget(&mut self) {
        self.now = None;
    }
}

impl SimDisk {
    /// Starts recording an image of the disk before each call, with the current value of `tag`. The
    /// test script counts its steps in that counter.
    pub fn record(&self, tag: Arc<AtomicU64>) {
        let recording = Recording { tag, images: Vec::new(), now: None, state: 0 };
        self.shared.state.lock().recording = Some(recording);
    }

    /// Ends the recording and returns its images.
    #[must_use]
    pub fn take_images(&self) -> Vec<DiskImage> {
        let recording = self.shared.state.lock().recording.take();
        recording.map_or_else(Vec::new, |recording| recording.images)
    }
}

impl State {
    pub(super) fn picture(&mut self, call: DiskCall, path: &Path) {
        let Some(recording) = &mut self.recording else {
            return;
        };
        let volume = match recording.now.take() {
            Some(volume) => volume,
            None => {
                recording.state += 1;
                Arc::new(self.volume.fork())
            }
        };
        recording.images.push(DiskImage {
            call,
            path: path.to_owned(),
            tag: recording.tag.load(Ordering::SeqCst),
            state: recording.state,
            volume: Arc::clone(&volume),
            bug: self.bug,
        });
        if !call.is_change() {
            recording.now = Some(volume);
        }
    }
}
