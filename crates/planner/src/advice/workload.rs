//! The sums over requests that the rules read.

use std::collections::BTreeMap;
use std::net::IpAddr;
use vicinal_types::{CollectionId, ColumnIndex};

/// The requests of some seconds.
#[derive(Clone, Debug, Default)]
pub struct Workload {
    /// The searches of this node's replicas, also those that other nodes forwarded.
    pub searches: BTreeMap<CollectionId, Searches>,
    /// The small requests of each client.
    pub clients: BTreeMap<IpAddr, Habits>,
    /// The same searches by their time.
    pub tail: Tail,
}

/// Sums over the searches of one collection. Times are in nanoseconds.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Searches {
    /// How many there were.
    pub count: u64,
    /// Their whole time.
    pub nanos: u64,
    /// The part for filters.
    pub filter_nanos: u64,
    /// The part for reading columns and sending them.
    pub answer_nanos: u64,
    /// The searches that read pages from the disk.
    pub paging: u64,
    /// Their whole time.
    pub paging_nanos: u64,
    /// The part of it in which they waited for the pages.
    pub page_nanos: u64,
    /// The wait for the cache on SSD.
    pub l2_nanos: u64,
    /// The wait for the store.
    pub store_nanos: u64,
    /// The index that saves the most, and the time of the filters that lack it.
    pub missing_index: Option<(MissingIndex, u64)>,
}

/// A declaration that would make a filter quicker.
#[derive(Clone, Debug, PartialEq)]
pub struct MissingIndex {
    /// The column's name.
    pub column: String,
    /// The index to declare.
    pub index: ColumnIndex,
    /// The share of the filter's time that would be left.
    pub left: f64,
}

/// The requests of one client that a batch could replace.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Habits {
    /// Searches of one query.
    pub searches: u64,
    /// Their whole time.
    pub search_nanos: u64,
    /// The part of it that a batch needs for each query, too.
    pub searching_nanos: u64,
    /// Inserts and upserts of few rows.
    pub writes: u64,
    /// Their whole time.
    pub write_nanos: u64,
    /// Their rows.
    pub rows: u64,
    /// The bytes of their messages.
    pub bytes: u64,
}

/// Searches by the doubling of their time, each as a count, a time, and the wait for a thread in it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tail(Vec<[u64; 3]>);

impl Workload {
    /// Adds the requests of other seconds or threads.
    pub fn add(&mut self, more: &Self) {
        more.searches.iter().for_each(|(id, of)| self.searches.entry(*id).or_default().add(of));
        more.clients.iter().for_each(|(ip, of)| self.clients.entry(*ip).or_default().add(of));
        more.tail.0.iter().enumerate().for_each(|(at, sums)| self.tail.add_at(at, *sums));
    }

    /// Keeps the collections that took the most time, and the busiest clients.
    pub fn keep_busiest(&mut self, count: usize) {
        keep_largest(&mut self.searches, count, |of| of.nanos);
        keep_largest(&mut self.clients, count, |of| of.searches + 20 * of.writes);
    }
}

fn keep_largest<K: Ord, V>(map: &mut BTreeMap<K, V>, count: usize, size: impl Fn(&V) -> u64) {
    if map.len() > count {
        let mut all = Vec::from_iter(std::mem::take(map));
        all.sort_by_key(|(_, value)| std::cmp::Reverse(size(value)));
        map.extend(all.into_iter().take(count));
    }
}

impl Searches {
    /// Adds other searches.
    pub fn add(&mut self, more: &Self) {
        self.count += more.count;
        self.nanos += more.nanos;
        self.filter_nanos += more.filter_nanos;
        self.answer_nanos += more.answer_nanos;
        self.paging += more.paging;
        self.paging_nanos += more.paging_nanos;
        self.page_nanos += more.page_nanos;
        self.l2_nanos += more.l2_nanos;
        self.store_nanos += more.store_nanos;
        // A vote by time: an index that has most of it is the one that stays.
        match (&mut self.missing_index, &more.missing_index) {
            (_, None) => {}
            (Some((own, nanos)), Some((other, more))) if own.column == other.column => {
                *nanos += more;
            }
            (Some((_, nanos)), Some((_, more))) if *nanos >= *more => *nanos -= more,
            (own, Some((other, more))) => {
                *own = Some((other.clone(), more - own.as_ref().map_or(0, |(_, nanos)| *nanos)));
            }
        }
    }
}

impl Habits {
    /// Adds other requests.
    pub fn add(&mut self, more: &Self) {
        self.searches += more.searches;
        self.search_nanos += more.search_nanos;
        self.searching_nanos += more.searching_nanos;
        self.writes += more.writes;
        self.write_nanos += more.write_nanos;
        self.rows += more.rows;
        self.bytes += more.bytes;
    }
}

impl Tail {
    /// Adds a search.
    pub fn note(&mut self, nanos: u64, wait_nanos: u64) {
        self.add_at((nanos >> 17).checked_ilog2().unwrap_or(0) as usize, [1, nanos, wait_nanos]);
    }

    fn add_at(&mut self, at: usize, more: [u64; 3]) {
        if self.0.len() <= at {
            self.0.resize(at + 1, [0; 3]);
        }
        self.0[at] = sum(self.0[at], more);
    }

    /// The sums over all searches.
    pub(super) fn all(&self) -> [u64; 3] {
        self.0.iter().copied().fold([0; 3], sum)
    }

    /// The sums over the slowest searches: a hundredth, and at least `count_min`.
    pub(super) fn slowest(&self, count_min: u64) -> [u64; 3] {
        let wanted = (self.all()[0] / 100).max(count_min);
        let add = |sums: [u64; 3], more: &_| if sums[0] < wanted { sum(sums, *more) } else { sums };
        self.0.iter().rev().fold([0; 3], add)
    }
}

fn sum(a: [u64; 3], b: [u64; 3]) -> [u64; 3] {
    std::array::from_fn(|at| a[at] + b[at])
}
