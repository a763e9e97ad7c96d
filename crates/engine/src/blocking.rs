//! Blocking requests that address a collection by name. For several operations on one collection,
//! use its [handle](crate::CollectionHandle).

use crate::engine::Engine;
use crate::reads::aggregate::{Aggregate, Aggregated};
use crate::reads::wait_for;
use crate::request::{Count, Description, Get, Page, Scroll, Search, SearchAnswer};
use vicinal_filter::RowFilter;
use vicinal_shard::{Write, WriteOutcome};
use vicinal_types::{Cancel, Ids, RequestId, Result, RowBatch};

impl Engine {
    /// Writes and waits for the outcome.
    ///
    /// # Errors
    /// `NotFound` for the collection, and any error of the write itself.
    pub fn write_blocking(
        &self,
        database: &str,
        collection: &str,
        write: Write,
        request: Option<RequestId>,
    ) -> Result<WriteOutcome> {
        self.collection(database, collection)?.write_blocking(write, request)
    }

    /// Finds the nearest rows of each query vector.
    ///
    /// # Errors
    /// `NotFound` for the collection, `Invalid` for the search, `Deadline` or
    /// `Cancelled` when `cancel` says so, `Corrupt` if some segment is damaged.
    pub fn search_blocking(
        &self,
        database: &str,
        collection: &str,
        search: Search,
        cancel: Cancel,
    ) -> Result<SearchAnswer> {
        let collection = self.collection(database, collection)?;
        wait_for(|done| collection.search(search, cancel, done))
    }

    /// Reads rows by id, in the order of the ids; ids that have no row are left out.
    ///
    /// # Errors
    /// `NotFound` for the collection, `Invalid` for ids or columns.
    pub fn get(
        &self,
        database: &str,
        collection: &str,
        ids: &Ids,
        columns: &[String],
        cancel: &Cancel,
    ) -> Result<RowBatch> {
        let get = Get { ids: ids.clone(), columns: columns.to_vec(), partial_ok: false };
        Ok(self.collection(database, collection)?.get(&get, cancel)?.rows)
    }

    /// Counts the rows of a collection.
    ///
    /// # Errors
    /// `NotFound` for the collection, `Corrupt` if some of it is damaged.
    pub fn count(&self, database: &str, collection: &str) -> Result<u64> {
        self.count_rows(database, collection, &Count::default(), &Cancel::never())
    }

    /// Counts the rows of a collection that pass a filter.
    ///
    /// # Errors
    /// `NotFound` for the collection, `Invalid` for the filter, `Exhausted` if its share of
    /// the processors is used up, `Corrupt` if some of it is damaged.
    pub fn count_where(
        &self,
        database: &str,
        collection: &str,
        filter: &RowFilter,
        cancel: &Cancel,
    ) -> Result<u64> {
        let count = Count { filter: Some(filter.clone()), partial_ok: false };
        self.count_rows(database, collection, &count, cancel)
    }

    /// Counts rows, optionally skipping damaged segments.
    ///
    /// # Errors
    /// As [`count_where`](Self::count_where).
    pub fn count_rows(
        &self,
        database: &str,
        collection: &str,
        count: &Count,
        cancel: &Cancel,
    ) -> Result<u64> {
        let collection = self.collection(database, collection)?;
        wait_for(|done| collection.count(count, cancel.clone(), done))
    }

    /// Reads one page of a scroll over all rows, starting at `cursor`. The cursor is empty for the
    /// first page.
    ///
    /// # Errors
    /// `NotFound` for the collection, `Invalid` for limit, cursor or columns.
    pub fn scroll(
        &self,
        database: &str,
        collection: &str,
        cursor: &[u8],
        limit: usize,
        columns: &[String],
        cancel: &Cancel,
    ) -> Result<Page> {
        let (cursor, columns) = (cursor.to_vec(), columns.to_vec());
        let scroll = Scroll { cursor, limit, columns, ..Scroll::default() };
        self.scroll_where(database, collection, &scroll, cancel)
    }

    /// [`scroll`](Self::scroll) over the rows that pass a filter, optionally ordered by a column.
    ///
    /// # Errors
    /// As [`scroll`](Self::scroll), and `Invalid` for the filter or the order.
    pub fn scroll_where(
        &self,
        database: &str,
        collection: &str,
        scroll: &Scroll,
        cancel: &Cancel,
    ) -> Result<Page> {
        let collection = self.collection(database, collection)?;
        wait_for(|done| collection.scroll(scroll.clone(), cancel.clone(), done))
    }

    /// Computes figures of groups of rows.
    ///
    /// # Errors
    /// `NotFound` for the collection, `Invalid` for filter, columns or limit, or if there
    /// are more groups than a node keeps, `Exhausted` if its share of the processors is
    /// used up, `Corrupt` if some of the collection is damaged.
    pub fn aggregate(
        &self,
        database: &str,
        collection: &str,
        asked: &Aggregate,
        cancel: &Cancel,
    ) -> Result<Aggregated> {
        let collection = self.collection(database, collection)?;
        wait_for(|done| collection.aggregate(asked.clone(), cancel.clone(), done))
    }

    /// Seals what is growing; see [`CollectionHandle::flush`](crate::handle::CollectionHandle::flush).
    ///
    /// # Errors
    /// `NotFound` for the collection, and the errors of the handle's method.
    pub fn flush(
        &self,
        database: &str,
        collection: &str,
        wait_indexed: bool,
        cancel: &Cancel,
    ) -> Result<u64> {
        self.collection(database, collection)?.flush(wait_indexed, cancel)
    }

    /// Merges segments; see [`CollectionHandle::compact`](crate::handle::CollectionHandle::compact).
    ///
    /// # Errors
    /// `NotFound` for the collection, and the errors of the handle's method.
    pub fn compact(&self, database: &str, collection: &str, cancel: &Cancel) -> Result<u64> {
        self.collection(database, collection)?.compact(cancel)
    }

    /// Describes a collection and the state of its segments and indexes.
    ///
    /// # Errors
    /// `NotFound` for the collection.
    pub fn describe(&self, database: &str, collection: &str) -> Result<Description> {
        self.collection(database, collection)?.describe()
    }
}
