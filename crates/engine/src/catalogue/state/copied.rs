//! What the copy on a standby keeps of its origin, also after its role has ended.

use super::{Entry, State};
use crate::catalogue::state::standby::Standby;
use serde::{Deserialize, Serialize};

/// Both parts are 0 for a collection that no sync has written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Copied {
    /// The mark that its original shares with its clones and restored copies.
    pub(crate) lineage: u64,
    /// When it first had all rows. Its earlier past is that of the copying, in which old rows look new.
    pub(crate) whole_micros: u64,
}

impl Copied {
    pub(super) fn is_unset(&self) -> bool {
        *self == Self::default()
    }
}

impl State {
    /// Takes the news of a role into the entries of its copies.
    pub(super) fn note_copies(&mut self, role: &Standby, now_micros: u64) {
        for copy in &role.progress.copies {
            let Some(&Entry { copied: before, .. }) =
                self.collections.get(&copy.id).map(|of| &**of)
            else {
                continue;
            };
            let mut copied = before;
            // A demoted server's own collections have a true past.
            let is_new = role.first_copied.is_none_or(|first| copy.id >= first);
            let is_done = copy.has_caught_up || !role.is_standby();
            if is_new && is_done && copied.whole_micros == 0 {
                copied.whole_micros = now_micros;
            }
            if copy.lineage != 0 && copy.lineage != copied.lineage {
                self.note_lineage_of(copy.id);
                copied.lineage = copy.lineage;
            }
            if copied != before {
                self.entry_mut(copy.id).copied = copied;
            }
        }
    }
}
