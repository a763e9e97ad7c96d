//! Deliberate bugs in a start, a flush or a merge, see [`Bug`].

use super::Files;
use super::manifest::{Body, SegmentEntry};
use crate::shard::write::State;
use std::path::PathBuf;
use std::time::Duration;
use vicinal_segment::{SealedView, Tombstone};
use vicinal_storage::{Bug, Disk, LogPosition};
use vicinal_types::SegmentId;

/// Tells the state of a planted bug, and may forget the time of the last applied command.
pub(crate) fn misopen(disk: &dyn Disk, mut state: State, applied_micros: u64) -> (State, u64) {
    state.bug = disk.bug();
    (state, if Bug::TimeGoesBack.is_on(disk) { 0 } else { applied_micros })
}

impl Files {
    /// Lets `enter` name the files of a flush. A bug then makes the manifest say too little or too
    /// much.
    pub(crate) fn misname(&self, body: &mut Body, enter: impl FnOnce(&mut Body)) {
        let bug = self.disk.bug();
        let before = bug.map(|_| body.clone());
        enter(body);
        let Some(before) = before else { return };
        if bug == Some(Bug::TombstonesForgotten) {
            for entry in &mut body.segments {
                let old = before.segments.iter().find(|old| old.id == entry.id);
                entry.tombstones = old.and_then(|old| old.tombstones);
            }
        }
        if bug == Some(Bug::RequestsForgotten) {
            body.requests_file = before.requests_file;
        }
        if bug == Some(Bug::AppliedTooFar) {
            let at = body.applied();
            body.set_applied(LogPosition { index: at.index + 1, ..at });
        }
    }

    /// Makes a merge treat deleted rows as live.
    pub(crate) fn without_tombstones(
        &self,
        mut inputs: Vec<(SealedView, Vec<Tombstone>)>,
    ) -> Vec<(SealedView, Vec<Tombstone>)> {
        if self.disk.bug() == Some(Bug::MergeDropsTombstones) {
            inputs.iter_mut().for_each(|(_, deleted)| deleted.clear());
        }
        inputs
    }

    /// Makes a merge forget the tombstones of the rows that it copied.
    pub(crate) fn miscarry(&self, mut carried: Vec<Tombstone>) -> Vec<Tombstone> {
        if self.disk.bug() == Some(Bug::MergeDropsTombstones) {
            carried.clear();
        }
        carried
    }

    /// Makes a merge leave its inputs in the manifest.
    pub(crate) fn misreplace(
        &self,
        body: &mut Body,
        mut old: Vec<SegmentEntry>,
        is_input: impl Fn(SegmentId) -> bool,
    ) {
        if self.disk.bug() == Some(Bug::MergeKeepsOld) {
            old.retain(|entry| is_input(entry.id));
            body.segments.extend(old);
        }
    }

    /// Runs steps before the manifest is written that should come after it.
    pub(crate) fn misorder(&self, at: LogPosition, obsolete: &[PathBuf]) {
        let bug = self.disk.bug();
        if bug == Some(Bug::RemoveBeforeManifest) {
            self.remove(obsolete);
        }
        if bug == Some(Bug::PurgeBeforeManifest) {
            self.report_durable(at);
            while !(self.log.is_purged)(at) && self.base.cancel.check().is_ok() {
                self.base.background.upgrade().inspect(|workers| workers.pause(Duration::ZERO));
            }
        }
    }
}
