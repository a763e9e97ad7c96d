//! Searching for [successors](crate::Succession) by their proxies.
//!
//! A filter is evaluated on the live rows, so only present values count. The bit of each successor that passes
//! then goes to its proxy, and each proxy that is found is replaced by its successor.

use crate::filters::Passing;
use crate::scratches::Candidate;
use crate::succession::{Proxy, Succession};
use crate::view::{SegmentView, View};
use std::borrow::BorrowMut;
use std::sync::Arc;
use vicinal_types::{Bitmap, SegmentId};

/// Some live rows of a segment.
#[derive(Debug)]
pub struct LiveRows {
    /// The segment's position in the view.
    pub segment: usize,
    /// `None` means all rows. The set may be longer than the segment.
    pub rows: Option<Arc<Bitmap>>,
}

impl View {
    /// Turns the live rows that pass in each segment into the rows that a search for vectors compares.
    pub fn pass_to_proxies(&self, passing: &mut [impl BorrowMut<Passing>]) {
        let involved = || self.segments.iter().enumerate().filter(|(_, of)| of.is_in_succession());
        if involved().all(|(at, segment)| passing[at].borrow().count == segment.live_count()) {
            involved()
                .for_each(|(at, segment)| *passing[at].borrow_mut() = Passing::searched(segment));
            return;
        }
        let mut sets: Vec<Option<Bitmap>> = vec![None; passing.len()];
        let mut handed = Vec::new();
        for (at, segment) in involved() {
            let set = sets[at].insert(take_set(segment, passing[at].borrow_mut()));
            if let Some(succession) = segment.succession().filter(|of| of.successor_count() > 0) {
                let mut successors = set.clone();
                successors.subtract(succession.searched());
                set.intersect(succession.searched());
                handed.push((segment, succession, successors));
            }
        }
        // Where most pass, it is quicker to let all proxies pass and take the others out.
        let passed: usize = handed.iter().map(|(.., successors)| successors.count()).sum();
        let all: usize = handed.iter().map(|(_, of, _)| of.successor_count() as usize).sum();
        let do_most_pass = 2 * passed > all;
        for (at, segment) in involved().filter(|_| do_most_pass) {
            sets[at].iter_mut().for_each(|set| set.unite(&segment.proxies()));
        }
        for (segment, succession, mut successors) in handed {
            if do_most_pass {
                let passed = std::mem::replace(&mut successors, segment.successors());
                successors.subtract(&passed);
            }
            let hosts = self.hosts_of(segment, succession);
            succession.each_proxy(&successors, |_, host, row| {
                // A view of some tenants lacks the segments of others, whose rows never pass.
                if let Some(set) = hosts[host].and_then(|at| sets[at].as_mut()) {
                    _ = if do_most_pass { set.remove(row) } else { set.insert(row) };
                }
            });
        }
        for (at, set) in sets.into_iter().enumerate() {
            set.into_iter().for_each(|set| passing[at].borrow_mut().compare(set));
        }
    }

    /// The position of each host of a segment's table.
    fn hosts_of(&self, segment: &SegmentView, succession: &Succession) -> Vec<Option<usize>> {
        let position = |id: &SegmentId| {
            let is_it = |of: &SegmentView| of.id() == *id && of.shard() == segment.shard();
            self.segments.iter().position(|of| is_it(of) && of.proxy_count() > 0)
        };
        succession.all_hosts().iter().map(position).collect()
    }

    /// The segments that may have successors of a segment's proxies, the latest first.
    fn beside<'a>(&'a self, host: &SegmentView) -> impl Iterator<Item = (usize, &'a Succession)> {
        let shard = host.shard();
        let all = self.segments.iter().enumerate().rev().filter(move |(_, of)| of.shard() == shard);
        all.filter_map(|(at, of)| {
            Some((at, of.succession().filter(|of| of.successor_count() > 0)?))
        })
    }

    /// A row that a search has found, or its successor if it is a proxy.
    #[inline]
    pub fn present(&self, found: Candidate) -> Candidate {
        let host = &self.segments[found.segment];
        if host.proxy_count() == 0 || host.is_live(found.row) {
            return found;
        }
        let proxy = Proxy { segment: host.id(), row: found.row };
        let successor = self.beside(host).find_map(|(segment, succession)| {
            let of = &self.segments[segment];
            let mut rows = succession.successors_of(proxy);
            let row = rows.find(|row| *row < of.row_count() && of.is_live(*row))?;
            Some(Candidate { segment, row, ..found })
        });
        successor.expect("a proxy has a live successor in its view")
    }

    /// The live rows that the compared rows of a segment stand for, its own first.
    pub fn present_rows(&self, at: usize, compared: &Passing) -> Vec<LiveRows> {
        let host = &self.segments[at];
        if host.proxy_count() == 0 {
            return vec![LiveRows { segment: at, rows: compared.rows.clone() }];
        }
        let is_compared = |row| compared.rows.as_ref().is_none_or(|rows| rows.contains(row));
        let mut own = host.live_rows();
        compared.rows.iter().for_each(|rows| own.intersect(rows));
        let mut all = vec![LiveRows { segment: at, rows: Some(Arc::new(own)) }];
        for (segment, succession) in self.beside(host) {
            let successors = self.segments[segment].successors();
            let mut rows = Bitmap::new(successors.len());
            succession.each_proxy(&successors, |row, position, proxy| {
                if succession.all_hosts()[position] == host.id() && is_compared(proxy) {
                    rows.insert(row);
                }
            });
            all.push(LiveRows { segment, rows: Some(Arc::new(rows)) });
        }
        all
    }
}

/// The passing rows as a set that is as long as the segment.
fn take_set(segment: &SegmentView, passing: &mut Passing) -> Bitmap {
    let len = segment.row_count();
    match passing.rows.take() {
        _ if passing.count == 0 => Bitmap::new(len as usize),
        None => Bitmap::full(len as usize),
        Some(rows) if rows.len() == len as usize => Arc::unwrap_or_clone(rows),
        Some(rows) => rows.cut(0, len),
    }
}
