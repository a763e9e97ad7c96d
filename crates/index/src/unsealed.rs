//! Searches of rows that have no [`Index`](crate::Index) yet: growing graphs and codes.

use crate::{FlatCoded, Found, GrowingHnsw, GrowingRecords, Scratch, Search, Vectors};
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
