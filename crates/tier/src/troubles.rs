//! What is wrong with the store beside its being away. The doctor and the metrics show it.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// A pack that could not be read is tried again after this time.
const RETRY_PAUSE: Duration = Duration::from_secs(10);

/// The packs that are tried again in one round.
const RETRIES_MAX: usize = 16;

/// The time between two looks at the marker and at `CONFLICT`, while something is wrong with them.
const OWNER_PAUSE: Duration = Duration::from_secs(30);

/// Failed uploads are repeated within a minute. After this time nobody wants to upload any more.
const UPLOAD_FORGOTTEN_AFTER: Duration = Duration::from_secs(600);

/// The troubles that a node has met.
#[derive(Debug, Default)]
pub(crate) struct Troubles {
    /// By the name of the pack.
    pub(crate) unreadable: BTreeMap<String, Unreadable>,
    /// Why nothing is uploaded or removed.
    pub(crate) barrier: Option<String>,
    /// When and why the last upload failed, if it did.
    pub(crate) upload: Option<(Instant, String)>,
    /// Whether the store has shown that it refuses to create an object twice.
    pub(crate) keeps_conditions: bool,
    pub(crate) owner_checked: Option<Instant>,
    pub(crate) is_looking: bool,
}

/// A pack that could not be read.
#[derive(Debug)]
pub(crate) struct Unreadable {
    /// The piece that failed. None if only the hash of the whole pack is known to be wrong.
    pub(crate) piece: Option<u32>,
    pub(crate) reason: String,
    pub(crate) tried: Instant,
}

impl Troubles {
    /// The pieces to try again now, with the names of their packs.
    pub(crate) fn due_pieces(&self, now: Instant) -> Vec<(String, u32)> {
        let due = self.unreadable.iter().filter(|(_, of)| now >= of.tried + RETRY_PAUSE);
        let mut due =
            Vec::from_iter(due.filter_map(|(name, of)| Some((of.tried, name, of.piece?))));
        due.sort_unstable();
        due.into_iter().take(RETRIES_MAX).map(|(_, name, piece)| (name.clone(), piece)).collect()
    }

    /// An idle node looks once after its start. Later, sweeps and uploads meet a new `CONFLICT`.
    pub(crate) fn is_owner_due(&self, now: Instant) -> bool {
        let is_open = self.barrier.is_some() || !self.keeps_conditions;
        self.owner_checked.is_none_or(|at| is_open && now >= at + OWNER_PAUSE)
    }

    pub(crate) fn upload_failure(&self, now: Instant) -> Option<String> {
        let recent = self.upload.as_ref().filter(|(at, _)| now < *at + UPLOAD_FORGOTTEN_AFTER);
        recent.map(|(_, reason)| reason.clone())
    }
}
