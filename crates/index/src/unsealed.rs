//! Searches of rows that have no [`Index`](crate::Index) yet: extensions, growing graphs and codes.

use crate::{
    Attempt, Extension, ExtensionSearch, FlatCoded, Former, Found, Graph, GrowingHnsw,
    GrowingRecords, GrowingRows, Index, IndexError, Judge, RowMap, Scratch, Search, Vectors, Work,
};
use vicinal_types::{Bitmap, Cancel, Stopped};

impl Index {
    /// Whether it can be the base of an [`Extension`]: a compact graph without a handicap.
    pub fn is_extensible(&self) -> bool {
        matches!(self, Self::Graph(graph) if graph.is_extensible())
    }

    fn as_base(&self) -> &Graph {
        let Self::Graph(graph) = self else { panic!("a base is a graph of records") };
        graph
    }
}

/// All calls get the index that it was made with, or a copy of that.
impl Extension {
    /// An empty extension with room for `capacity` rows of the base's type. `sample` holds some of the first.
    ///
    /// # Errors
    /// [`IndexError::NoMemory`] if the system is out of memory.
    ///
    /// # Panics
    /// If the base is not [extensible](Index::is_extensible).
    pub fn new(base: &Index, sample: &Vectors, capacity: u32) -> Result<Self, IndexError> {
        Self::of(base.as_base(), sample, capacity)
    }

    /// Inserts the next row. `row` gives the stored bytes of every row up to it, and `live` has those that
    /// are not deleted.
    ///
    /// # Panics
    /// If there is no room for another row.
    pub fn insert_next<'v>(
        &self,
        base: &Index,
        row: impl Fn(u32) -> &'v [u8],
        live: Option<&Bitmap>,
    ) -> Work {
        self.insert_with(base.as_base(), row, live)
    }

    /// Walks until a judge is content. Without a vicinity, it has no answer unless it finds `k` rows.
    ///
    /// # Errors
    /// As [`GrowingRecords::search`], which also says when it panics.
    pub fn attempt<'v>(
        &self,
        base: &Index,
        search: &ExtensionSearch<'_, impl Fn(u32) -> &'v [u8]>,
        scratch: &mut Scratch,
        cancel: &Cancel,
    ) -> Result<Attempt, Stopped> {
        let scratch = &mut scratch.lend(|kinds| &mut kinds.graph);
        self.attempt_with(base.as_base(), search, scratch, cancel)
    }

    /// As [`Former::growing`].
    pub fn former<'a>(&'a self, base: &'a Index, rows: RowMap) -> Former<'a> {
        Former::extension(self, base.as_base(), rows)
    }
}

impl GrowingRecords {
    /// Finds the nearest rows below `visible`, which must not exceed an earlier result of
    /// [`inserted`](Self::inserted). The caller can compare with the remaining rows itself. A mask
    /// may cover more rows.
    ///
    /// # Errors
    /// [`Stopped`] when `cancel` says so.
    ///
    /// # Panics
    /// If `query` is not one stored vector, or the mask ends before `visible`.
    pub fn search<'v>(
        &self,
        row: impl Fn(u32) -> &'v [u8],
        visible: u32,
        query: &[u8],
        search: &Search<'_>,
        scratch: &mut Scratch,
        cancel: &Cancel,
    ) -> Result<Found, Stopped> {
        self.search_with(
            row,
            visible,
            query,
            search,
            &mut scratch.lend(|kinds| &mut kinds.graph),
            cancel,
        )
    }

    /// Walks until a judge is content, like [`Guide::Walk`](crate::Guide::Walk).
    ///
    /// # Errors
    /// As [`search`](Self::search), which also says when it panics.
    pub fn attempt<'v>(
        &self,
        rows: GrowingRows<impl Fn(u32) -> &'v [u8]>,
        query: &[u8],
        search: &Search<'_>,
        judge: Judge<'_>,
        scratch: &mut Scratch,
        cancel: &Cancel,
    ) -> Result<Attempt, Stopped> {
        let scratch = &mut scratch.lend(|kinds| &mut kinds.graph);
        self.attempt_with(rows, query, search, judge, scratch, cancel)
    }
}

impl GrowingHnsw {
    /// Finds the nearest rows below `visible`.
    ///
    /// # Errors
    /// As [`GrowingRecords::search`], which also says when it panics.
    pub fn search<'v>(
        &self,
        row: impl Fn(u32) -> &'v [u8],
        visible: u32,
        query: &[u8],
        search: &Search<'_>,
        scratch: &mut Scratch,
        cancel: &Cancel,
    ) -> Result<Found, Stopped> {
        self.search_with(
            row,
            visible,
            query,
            search,
            &mut scratch.lend(|kinds| &mut kinds.hnsw),
            cancel,
        )
    }
}

impl FlatCoded {
    /// Finds the nearest allowed rows. Rows farther than `within` may be left out.
    ///
    /// # Errors
    /// [`Stopped`] when `cancel` says so.
    ///
    /// # Panics
    /// If `vectors` are not those that were coded.
    pub fn search(
        &self,
        vectors: &Vectors,
        query: &[u8],
        search: &Search<'_>,
        scratch: &mut Scratch,
        cancel: &Cancel,
    ) -> Result<Found, Stopped> {
        self.search_with(vectors, query, search, &mut scratch.lend(|kinds| &mut kinds.flat), cancel)
    }
}
