//! Rows that were written anew with the same vectors, and keep their place in an index.
//!
//! Such a row is a *successor*. Its deleted earlier version in an indexed segment is its *proxy*. A search for
//! vectors compares the proxy, and answers with the successor. Everything else sees only the live rows.
//!
//! None of this is stored. A successor has its own vectors, so losing its proxy costs only time.

mod table;

pub use table::{Proxy, ProxyTable};

use std::ops::Range;
use std::sync::Arc;
use vicinal_types::{Bitmap, SegmentId};

/// The successors and the proxies among the rows of one segment.
#[derive(Clone, Debug)]
pub struct Succession {
    /// The live rows without the successors, and the proxies. It may be longer than the segment.
    searched: Arc<Bitmap>,
    /// It also has rows that are deleted by now.
    table: ProxyTable,
    /// The number that row 0 has in the table. A window has the table of its whole segment.
    first_row: u32,
    /// The live successors of each of the table's hosts. The view of some tenants keeps those of all.
    by_host: Vec<u32>,
    successor_count: u32,
    proxy_count: u32,
}

impl Succession {
    /// The successors of a table among the live rows. No row is a proxy yet.
    pub fn new(table: ProxyTable, mut live: Bitmap) -> Self {
        let mut by_host = vec![0; table.hosts().len()];
        for (row, entry) in table.entries() {
            by_host[entry.host as usize] += u32::from(live.remove(row));
        }
        let successor_count = by_host.iter().sum();
        let searched = Arc::new(live);
        Self { searched, table, first_row: 0, by_host, successor_count, proxy_count: 0 }
    }

    /// The rows that a search for vectors compares. The set may be longer than the segment.
    #[inline]
    pub fn searched(&self) -> &Arc<Bitmap> {
        &self.searched
    }

    /// How many live rows are successors.
    #[inline]
    pub fn successor_count(&self) -> u32 {
        self.successor_count
    }

    /// How many deleted rows are the proxies of live ones.
    #[inline]
    pub fn proxy_count(&self) -> u32 {
        self.proxy_count
    }

    /// The proxies of its rows, also of those that are deleted by now.
    pub fn table(&self) -> &ProxyTable {
        assert_eq!(self.first_row, 0, "a window has no table of its own");
        &self.table
    }

    /// The segments that have proxies of its live rows, each with their number.
    pub fn hosts(&self) -> impl Iterator<Item = (SegmentId, u32)> {
        let all = self.table.hosts().iter().copied().zip(self.by_host.iter().copied());
        all.filter(|(_, count)| *count > 0)
    }

    /// The live successors, each with its proxy.
    pub fn successors<'a>(
        &'a self,
        live: Option<&'a Bitmap>,
    ) -> impl Iterator<Item = (u32, Proxy)> + 'a {
        self.table().iter().filter(move |(row, _)| live.is_none_or(|live| live.contains(*row)))
    }

    /// Makes a deleted row the proxy of a live one.
    pub fn add_proxy(&mut self, row: u32) {
        let is_new = Arc::make_mut(&mut self.searched).insert(row);
        assert!(is_new, "row {row} is deleted, and stands for at most one row");
        self.proxy_count += 1;
    }

    /// Notes that the successor of a proxy is deleted.
    pub fn free_proxy(&mut self, row: u32) {
        let was_proxy = Arc::make_mut(&mut self.searched).remove(row);
        assert!(was_proxy, "row {row} is a proxy");
        self.proxy_count -= 1;
    }

    /// Gives proxies to new rows behind all that have one.
    pub(crate) fn add_successors(&mut self, first_row: u32, proxies: &[Option<Proxy>]) {
        self.table.push(first_row, proxies.iter().copied());
        self.by_host.resize(self.table.hosts().len(), 0);
        let searched = Arc::make_mut(&mut self.searched);
        for (row, proxy) in (first_row..).zip(proxies) {
            let Some(host) = proxy.and_then(|proxy| self.table.host_at(proxy.segment)) else {
                continue;
            };
            searched.remove(row);
            self.by_host[host as usize] += 1;
            self.successor_count += 1;
        }
    }

    /// Notes that a live row is deleted. Returns its proxy, if it had one.
    pub(crate) fn delete(&mut self, row: u32) -> Option<Proxy> {
        let Some(entry) = self.table.entry(row) else {
            Arc::make_mut(&mut self.searched).remove(row);
            return None;
        };
        self.by_host[entry.host as usize] -= 1;
        self.successor_count -= 1;
        Some(self.table.proxy(entry))
    }

    /// Makes room for more rows, which count as live.
    pub(crate) fn reserve(&mut self, len: usize) {
        Arc::make_mut(&mut self.searched).extend_full(len);
    }

    /// The same for the `live` ones of some consecutive rows, which are numbered from 0. None is a proxy.
    pub(crate) fn within(&self, rows: Range<u32>, live: &Bitmap) -> Self {
        let mut searched = self.searched.cut(rows.start, rows.end - rows.start);
        searched.intersect(live);
        let successor_count = number(live.count() - searched.count());
        let searched = Arc::new(searched);
        Self { searched, first_row: rows.start, successor_count, proxy_count: 0, ..self.clone() }
    }

    /// The same for a view that lacks some hosts. Their successors among the `live` rows stand for
    /// themselves. None if there are no such rows.
    pub(crate) fn without(&self, hosts: &[SegmentId], live: &Bitmap) -> Option<Self> {
        let mut successors = live.clone();
        successors.subtract(&self.searched);
        let mut searched = Bitmap::clone(&self.searched);
        let mut count = 0;
        self.each_proxy(&successors, |row, host, _| {
            if hosts.contains(&self.table.hosts()[host]) {
                searched.insert(row);
                count += 1;
            }
        });
        (count > 0).then(|| Self {
            searched: Arc::new(searched),
            successor_count: self.successor_count - count,
            ..self.clone()
        })
    }

    /// Whether some of its successors may have their proxies in one of these segments.
    pub(crate) fn has_any_host(&self, segments: &[SegmentId]) -> bool {
        self.hosts().any(|(host, _)| segments.contains(&host))
    }

    /// All segments that its table names. [`each_proxy`](Self::each_proxy) gives positions among them.
    pub(crate) fn all_hosts(&self) -> &[SegmentId] {
        self.table.hosts()
    }

    /// Calls `visit` with each of some successors, the position of its host and its proxy's row.
    #[inline]
    pub(crate) fn each_proxy(&self, successors: &Bitmap, visit: impl FnMut(u32, usize, u32)) {
        self.table.each_of(successors, self.first_row, visit);
    }

    /// The rows that may be the live successor of a proxy. The caller knows which of them exist and live.
    pub(crate) fn successors_of(&self, proxy: Proxy) -> impl Iterator<Item = u32> {
        self.table.latest_with(proxy).filter_map(|row| row.checked_sub(self.first_row))
    }

    /// About the bytes that it takes.
    pub fn bytes(&self) -> usize {
        self.searched.len() / 8 + self.table.bytes()
    }
}

fn number(count: usize) -> u32 {
    u32::try_from(count).expect("rows have 32-bit offsets")
}
