//! Searches of rows that have no [`Index`](crate::Index) yet: growing graphs and codes.

use crate::{FlatCoded, Found, GrowingHnsw, GrowingRecords, Scratch, Search, Vectors};
use vicinal_types::{Cancel, Stopped};

impl GrowingRecords {
    /// Finds the nearest of the rows below `visible`, all of which are inserted: at most
    /// [`inserted`](Self::inserted) as read before, so that the caller can compare with the
    /// others itself. A mask may range over more rows.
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
    /// Finds the nearest of the rows below `visible`, all of which are inserted:
    /// at most [`inserted`](Self::inserted) as read before, so that the caller
    /// can compare with the others itself. A mask may range over more rows.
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
            &mut scratch.lend(|kinds| &mut kinds.hnsw),
            cancel,
        )
    }
}

impl FlatCoded {
    /// Finds the nearest rows among those allowed; what is farther than `within` may be left
    /// out.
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
