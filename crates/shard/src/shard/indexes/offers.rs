//! Indexes that travel as files: offering them to other replicas, and taking theirs.
//!
//! The choice travels with the file. A replica does not weigh it against its own queries and
//! machine, or each would end up building another index.

use super::Indexes;
use super::build::params_of;
use crate::disk_room::DiskShare;
use crate::shard::files::{FileKind, IndexEntry};
use crate::transfers::FileInfo;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use vicinal_segment::{BuiltIndex, ColumnChoice, SealedView, SegmentFile};
use vicinal_types::{Error, IndexParams, NodeId, Result, SegmentId};

/// A replica's answer about the vector indexes of a segment.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Offer {
    /// The segment's digest, if the replica has written its rows.
    pub(super) digest: Option<u64>,
    pub(super) readiness: Readiness,
    pub(super) is_building: bool,
    pub(super) finished: Option<Finished>,
}

/// How well a replica could build the indexes of a segment, best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Readiness {
    Ready,
    /// It lacks graphs that the build would start from.
    Slow,
    /// It lacks memory or disk space, or its last attempt failed.
    Unable,
}

/// The choices for all vector columns of a segment, and the files of those that have an index.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Finished {
    choices: Vec<ColumnChoice>,
    files: Vec<(IndexEntry, FileInfo)>,
}

/// Indexes to be fetched. The segment's next round does not begin while this exists.
pub(crate) struct Taking {
    pub(super) from: NodeId,
    pub(super) finished: Finished,
    pub(super) _under_way: Arc<()>,
}

/// Another replica's choices, and its indexes in durable files that no manifest names yet.
pub(crate) struct Taken {
    pub(crate) choices: Vec<ColumnChoice>,
    pub(crate) indexes: Vec<(u64, BuiltIndex)>,
}

/// A fetch of several files, one after the other.
struct Fetch {
    owner: Arc<Indexes>,
    segment: Arc<SegmentFile>,
    taking: Taking,
    fetched: Vec<(u64, BuiltIndex)>,
    _room: DiskShare,
    done: Box<dyn FnOnce(Taken) + Send>,
}

impl Indexes {
    /// Answers a replica that lacks the indexes of a segment.
    pub(crate) fn offer(&self, segment: SegmentId) -> Result<Offer> {
        // The turn is closed after the indexes are there, so it must be looked at first.
        let standing = self.standing_in_line(segment);
        let state = self.base.state.read();
        let sealed = state.sealed_at(segment).map(|at| &state.sealed[at]);
        let (view, digest) = (sealed.map(|of| of.view.clone()), sealed.and_then(|of| of.digest));
        drop(state);
        let view = view.filter(|view| self.has_vector_indexes(view) && !self.is_represented(view));
        Ok(Offer {
            digest: digest.or(standing.map(|(digest, ..)| digest)),
            readiness: standing.map_or_else(|| self.readiness(), |(_, readiness, _)| readiness),
            is_building: standing.is_some_and(|(.., is_building)| is_building),
            finished: view.map(|view| self.finished(&view)).transpose()?,
        })
    }

    fn finished(&self, view: &SealedView) -> Result<Finished> {
        let entries = self.files.manifest(|body| {
            body.segments.iter().find(|of| of.id == view.file.id).map(|of| of.indexes.clone())
        });
        let entries = entries.into_iter().flatten().filter(|of| view.choice(of.column).is_some());
        let files = entries.map(|entry| {
            let info = self.files.file_info(FileKind::Index, entry.file)?;
            Ok((entry, info))
        });
        Ok(Finished { choices: view.choices.to_vec(), files: files.collect::<Result<_>>()? })
    }

    /// The readiness of this replica for any segment.
    pub(crate) fn readiness(&self) -> Readiness {
        let has_room =
            self.base.background.upgrade().is_some_and(|of| of.disk_room().check_write().is_ok());
        let is_well = has_room && self.base.is_flushed() && self.files.flush_failure().is_none();
        if is_well { Readiness::Ready } else { Readiness::Unable }
    }

    /// Whether the indexes follow the declaration that this replica knows.
    pub(super) fn suits(&self, finished: &Finished, segment: &SegmentFile) -> bool {
        let settings = self.base.settings();
        let columns = settings.schema.vectors().map(|(column, _)| column.search_id());
        columns.filter(|column| segment.rows.stored_vectors(*column).is_some()).all(|column| {
            let spec = self.base.index_spec(column);
            finished.choices.iter().any(|chosen| {
                let has_file = finished.files.iter().any(|(entry, _)| entry.column == column);
                let is_whole = has_file || chosen.choice.params == IndexParams::Flat;
                chosen.column == column && chosen.spec == spec && is_whole
            })
        })
    }

    /// Gives a sealed segment the indexes of another replica. Equal ones that it has are kept.
    pub(super) fn take_indexes(self: &Arc<Self>, view: &SealedView, mut taking: Taking) {
        let Finished { choices, files } = &mut taking.finished;
        let lacking: Vec<_> = choices
            .iter()
            .filter(|chosen| params_of(view.index(chosen.column)) != chosen.choice.params)
            .map(|chosen| chosen.column)
            .collect();
        files.retain(|(entry, _)| lacking.contains(&entry.column));
        let (owner, segment) = (Arc::clone(self), view.file.id);
        self.stop_builds(&[segment]);
        let install = move |taken| {
            if let Err(error) = owner.install_taken(segment, taken) {
                owner.warn_of_fetch(segment, &error);
            }
        };
        self.fetch_indexes(Arc::clone(&view.file), taking, Box::new(install));
    }

    fn install_taken(self: &Arc<Self>, segment: SegmentId, taken: Taken) -> Result<()> {
        for built in taken.indexes {
            // After a failure the manifest takes nothing more, and the next start removes the files.
            self.install_index(segment, built.1.column, Some(built))?;
        }
        self.note_taken_choices(segment);
        self.save_choices(vec![(segment, taken.choices)])?;
        self.request_builds();
        Ok(())
    }

    /// Fetches and checks the files, then calls `done` on a worker. A failure is logged instead, and
    /// the segment's next round tries again.
    pub(crate) fn fetch_indexes(
        self: &Arc<Self>,
        segment: Arc<SegmentFile>,
        mut taking: Taking,
        done: Box<dyn FnOnce(Taken) + Send>,
    ) {
        let Some(background) = self.base.background.upgrade() else { return };
        let Finished { choices, files } = &mut taking.finished;
        choices.retain(|chosen| segment.rows.stored_vectors(chosen.column).is_some());
        files.retain(|(entry, _)| segment.rows.stored_vectors(entry.column).is_some());
        let bytes = files.iter().map(|(_, info)| info.bytes).fold(0, u64::saturating_add);
        let Some(room) = background.disk_room().take(bytes, 0) else { return };
        let (owner, fetched) = (Arc::clone(self), Vec::new());
        let fetch = Fetch { owner, segment, taking, fetched, _room: room, done };
        // If the queue is full, the next round tries again.
        self.base.on_worker(move || fetch.go_on());
    }

    fn warn_of_fetch(&self, segment: SegmentId, error: &Error) {
        if self.base.cancel.check().is_ok() {
            metrics::counter!("vicinal_index_fetch_failures_total").increment(1);
            tracing::warn!(group = %self.base.group, %segment, "an index was not fetched, and is fetched again or built: {error}");
        }
    }
}

impl Fetch {
    fn go_on(mut self) {
        let Some((entry, info)) = self.taking.finished.files.pop() else {
            let choices = std::mem::take(&mut self.taking.finished.choices);
            return (self.done)(Taken { choices, indexes: self.fetched });
        };
        let (owner, from) = (Arc::clone(&self.owner), self.taking.from);
        let arrived = move |outcome: Result<()>| match outcome.and_then(|()| self.open(&entry)) {
            Ok(built) => {
                self.fetched.push((entry.file, built));
                self.go_on();
            }
            Err(error) => {
                let owner = &self.owner;
                let path = |(file, _): &(u64, _)| owner.files.path(FileKind::Index, *file);
                owner.files.remove(&self.fetched.iter().map(path).collect::<Vec<_>>());
                owner.warn_of_fetch(self.segment.id, &error);
            }
        };
        owner.files.fetch(from, info, Box::new(arrived));
    }

    /// Opens a fetched file over this replica's rows, and checks that it is the chosen index.
    fn open(&self, entry: &IndexEntry) -> Result<BuiltIndex> {
        let (owner, column) = (&self.owner, entry.column);
        let path = owner.files.path(FileKind::Index, entry.file);
        let part = self.segment.rows.vectors(column).expect("other files are not fetched");
        let chosen = self.taking.finished.choices.iter().find(|chosen| chosen.column == column);
        let opened = owner.files.open_index(entry.file, part).and_then(|(index, bytes)| {
            let built = entry.built(index, bytes);
            let params = params_of(Some(&built));
            if chosen.is_none_or(|chosen| chosen.choice.params != params) {
                return Err(Error::conflict(format!(
                    "the file holds {params}, which is not chosen"
                )));
            }
            Ok(built)
        });
        let built = opened.inspect_err(|_| owner.files.remove(&[path]))?;
        owner.base.background.upgrade().inspect(|background| background.meter().count_fetched());
        Ok(built)
    }
}

#[cfg(test)]
mod tests;
