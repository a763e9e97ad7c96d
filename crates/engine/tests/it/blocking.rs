//! Requests that name their collection and wait for the answer.

use std::sync::mpsc;
use std::time::Duration;
use vicinal_engine::{
    Aggregate, Aggregated, CollectionHandle, Count, Description, Done, Engine, Get, Page,
    RowFilter, Scroll, Search, SearchAnswer, Write, WriteOutcome,
};
use vicinal_types::{Cancel, Clock as _, Error, Ids, RequestId, Result, RowBatch, SystemClock};

pub(crate) trait Blocking {
    fn named(&self, db: &str, name: &str) -> Result<CollectionHandle>;

    fn write_blocking(
        &self,
        db: &str,
        name: &str,
        write: Write,
        request: Option<RequestId>,
    ) -> Result<WriteOutcome> {
        self.named(db, name)?.write_blocking(write, request)
    }

    fn search_blocking(
        &self,
        db: &str,
        name: &str,
        search: Search,
        cancel: Cancel,
    ) -> Result<SearchAnswer> {
        let collection = self.named(db, name)?;
        wait_for(|done| collection.search(search, cancel, done))
    }

    fn get(
        &self,
        db: &str,
        name: &str,
        ids: &Ids,
        columns: &[String],
        cancel: &Cancel,
    ) -> Result<RowBatch> {
        let get = Get { ids: ids.clone(), columns: columns.to_vec(), partial_ok: false };
        Ok(self.named(db, name)?.get(&get, cancel)?.rows)
    }

    fn count(&self, db: &str, name: &str) -> Result<u64> {
        self.count_rows(db, name, &Count::default(), &Cancel::never())
    }

    fn count_where(
        &self,
        db: &str,
        name: &str,
        filter: &RowFilter,
        cancel: &Cancel,
    ) -> Result<u64> {
        let count = Count { filter: Some(filter.clone()), partial_ok: false };
        self.count_rows(db, name, &count, cancel)
    }

    fn count_rows(&self, db: &str, name: &str, count: &Count, cancel: &Cancel) -> Result<u64> {
        let collection = self.named(db, name)?;
        wait_for(|done| collection.count(count, cancel.clone(), done))
    }

    fn scroll(
        &self,
        db: &str,
        name: &str,
        cursor: &[u8],
        limit: usize,
        columns: &[String],
        cancel: &Cancel,
    ) -> Result<Page> {
        let (cursor, columns) = (cursor.to_vec(), columns.to_vec());
        let scroll = Scroll { cursor, limit, columns, ..Scroll::default() };
        self.scroll_where(db, name, &scroll, cancel)
    }

    fn scroll_where(&self, db: &str, name: &str, scroll: &Scroll, cancel: &Cancel) -> Result<Page> {
        let collection = self.named(db, name)?;
        wait_for(|done| collection.scroll(scroll.clone(), cancel.clone(), done))
    }

    fn aggregate(
        &self,
        db: &str,
        name: &str,
        asked: &Aggregate,
        cancel: &Cancel,
    ) -> Result<Aggregated> {
        let collection = self.named(db, name)?;
        wait_for(|done| collection.aggregate(asked.clone(), cancel.clone(), done))
    }

    fn flush(&self, db: &str, name: &str, wait_indexed: bool, cancel: &Cancel) -> Result<u64> {
        self.named(db, name)?.flush(wait_indexed, cancel)
    }

    fn compact(&self, db: &str, name: &str, cancel: &Cancel) -> Result<u64> {
        self.named(db, name)?.compact(cancel)
    }

    fn describe(&self, db: &str, name: &str) -> Result<Description> {
        self.named(db, name)?.describe()
    }
}

impl Blocking for Engine {
    fn named(&self, db: &str, name: &str) -> Result<CollectionHandle> {
        self.collection(db, name)
    }
}

pub(crate) fn wait_for<T: Send + 'static>(start: impl FnOnce(Done<T>)) -> Result<T> {
    let (sender, receiver) = mpsc::sync_channel(1);
    start(Box::new(move |answer| drop(sender.send(answer))));
    receiver.recv().unwrap_or_else(|_| Err(Error::internal("the read ended with a panic")))
}

#[track_caller]
pub(crate) fn until(what: &str, mut is_so: impl FnMut() -> bool) {
    let latest = SystemClock.now() + Duration::from_secs(600);
    while !is_so() {
        assert!(SystemClock.now() < latest, "waited in vain until {what}");
        std::thread::park_timeout(Duration::from_millis(5));
    }
}

pub(crate) fn wait<T: Send + 'static>(start: impl FnOnce(Done<T>)) -> T {
    wait_for(start).expect("no error")
}
