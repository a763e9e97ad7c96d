//! The rows that a graph over a segment in memory takes without a walk.
//!
//! It leaves out [successors](crate::Succession), which are found by their proxies. A row that replaces one of
//! its own with the same vector becomes a copy of that one's vertex.

use super::{GrowingGraph, Kind, vector};
use crate::memory::MemoryView;
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use vicinal_types::Bitmap;

/// What the graph remembers for that.
#[derive(Debug, Default)]
pub(super) struct Passed {
    /// All rows but those that it has left out, once there are any.
    members: Option<Arc<Bitmap>>,
    /// By the hash of the id.
    versions: HashMap<u64, Versions>,
    /// The rows of the view that is being inserted.
    row_count: u32,
    /// The searched rows of that view, and of the one before it.
    searched: Option<Arc<Bitmap>>,
    searched_before: Option<Arc<Bitmap>>,
}

/// The versions of a row that share a vertex.
#[derive(Clone, Copy, Debug)]
struct Versions {
    vertex: u32,
    latest: u32,
}

impl Passed {
    pub(super) fn bytes(&self) -> usize {
        self.versions.capacity() * size_of::<(u64, Versions)>()
    }

    fn look_at(&mut self, view: &MemoryView) {
        if self.row_count != view.row_count {
            self.row_count = view.row_count;
            self.searched_before = std::mem::replace(&mut self.searched, view.searched().cloned());
        }
    }

    /// Whether a row has lived until the present view. Later rows take the places of a deleted one in the
    /// lists of an extension, so its vertex would be hard to find.
    fn has_just_lived(&self, row: u32) -> bool {
        self.searched_before.as_ref().is_none_or(|of| row as usize >= of.len() || of.contains(row))
    }
}

impl GrowingGraph {
    /// All rows but the successors that it has left out. `None` if there are none.
    pub fn members(&self) -> Option<Arc<Bitmap>> {
        self.passed.lock().members.clone()
    }

    pub(super) fn left_out(&self) -> u32 {
        self.left_out.load(Ordering::Relaxed)
    }

    /// Whether each row that it has left out is deleted in a view, or still a successor.
    pub fn suits(&self, view: &MemoryView) -> bool {
        let Some(members) = self.members() else { return true };
        let rows = self.inserted().min(view.row_count);
        let searched =
            view.searched().map_or_else(|| Bitmap::full(rows as usize), |of| of.cut(0, rows));
        searched.count_outside(&members.cut(0, rows)) == 0
    }

    /// Takes the next row of a view, if that needs no walk. Returns whether it did.
    pub(super) fn pass_over_next(&self, view: &MemoryView) -> bool {
        let new = self.inserted();
        let mut passed = self.passed.lock();
        passed.look_at(view);
        // Every vertex is reached from row 0, so that is never left out.
        if new > 0 && view.proxy_of(new).is_some() {
            let all = || Arc::new(Bitmap::full(self.capacity() as usize));
            Arc::make_mut(passed.members.get_or_insert_with(all)).remove(new);
            self.left_out.fetch_add(1, Ordering::Relaxed);
            self.pass_next(None);
            return true;
        }
        let hash = id_hash(view, new);
        let is_continued = |of: &Versions| {
            passed.has_just_lived(of.latest)
                && vector(view, self.column, of.vertex) == vector(view, self.column, new)
        };
        let Some(Versions { vertex, .. }) =
            passed.versions.get(&hash).copied().filter(is_continued)
        else {
            return false;
        };
        passed.versions.insert(hash, Versions { vertex, latest: new });
        self.pass_next(Some(vertex));
        true
    }

    /// Notes that a row was just linked, so that its later versions can share its vertex.
    pub(super) fn note_link(&self, view: &MemoryView, row: u32) {
        let is_vertex = match &self.graph {
            Kind::Extension { fresh, .. } => row < fresh.inserted() && fresh.is_vertex(row),
            Kind::Records(graph) => graph.is_vertex(row),
            Kind::Hnsw(_) => false,
        };
        if is_vertex && view.is_live(row) {
            let versions = Versions { vertex: row, latest: row };
            self.passed.lock().versions.insert(id_hash(view, row), versions);
        }
    }

    fn pass_next(&self, copy_of: Option<u32>) {
        match &self.graph {
            Kind::Extension { fresh, .. } => fresh.pass_next(copy_of),
            Kind::Records(graph) => graph.pass_next(copy_of),
            Kind::Hnsw(graph) => {
                assert!(copy_of.is_none(), "it finds its copies by itself");
                graph.pass_next();
            }
        }
    }
}

fn id_hash(view: &MemoryView, row: u32) -> u64 {
    let (chunk, row) = view.locate(row);
    chunk.hashes[row as usize]
}
