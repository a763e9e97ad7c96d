//! Searches of rows that have no [`Index`](crate::Index) yet: growing graphs and codes.

use crate::{
    Attempt, FlatCoded, Found, GrowingHnsw, GrowingRecords, GrowingRows, Judge, Scratch, Search,
    Vectors,
};
use vicinal_types::{Cancel, Stopped};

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
