//! Finds the proxies of rows that were written anew with the same vectors, and keeps them while segments change.
//!
//! [`Succession`](vicinal_segment::Succession) says what they are for. Each replica finds its own.

use super::state::{LiveRow, SealedState, State};
use std::cmp::Reverse;
use vicinal_segment::{Chunk, Proxy, ProxyTable, Rows, SealedView, Sought};
use vicinal_types::{Schema, SegmentId};

impl SealedState {
    /// Whether its deleted rows can be proxies. Only an index makes that worth while.
    fn is_host(&self) -> bool {
        self.view.deleted_count > 0 && self.view.has_built_index()
    }

    /// The deleted row of a name. The rows of a tenant that has moved do not count, since its searches no
    /// longer come here.
    fn deleted_row(&self, sought: &Sought<'_>) -> Option<u32> {
        let has_moved = |row: &u32| self.moved.iter().any(|run| run.contains(row));
        self.view.file.find(sought).filter(|row| !self.view.is_in_use(*row) && !has_moved(row))
    }
}

impl State {
    /// The positions of the hosts, the largest first.
    fn hosts(&self) -> Vec<usize> {
        let mut hosts =
            Vec::from_iter((0..self.sealed.len()).filter(|at| self.sealed[*at].is_host()));
        hosts.sort_by_key(|at| Reverse(self.sealed[*at].view.file.rows.len()));
        hosts
    }

    /// Takes a proxy for each of some new rows that can have one. The list is empty if none can.
    pub(super) fn take_proxies(&mut self, chunk: &Chunk, schema: &Schema) -> Vec<Option<Proxy>> {
        let mut proxies = Vec::new();
        for at in self.hosts() {
            let host = &mut self.sealed[at];
            let lacks_proxy = |row: &u32| proxies.get(*row as usize).is_none_or(Option::is_none);
            let pair = |row: u32| {
                let sought = Sought::new(chunk.rows.name(row), chunk.hashes[row as usize]);
                Some(Pair { deleted: host.deleted_row(&sought)?, live: row })
            };
            let mut pairs = Vec::from_iter((0..chunk.len()).filter(lacks_proxy).filter_map(pair));
            keep_equal(&mut pairs, &host.view.file.rows, &chunk.rows, schema);
            self.successors_written += pairs.len() as u64;
            for Pair { deleted, live } in pairs {
                proxies.resize(chunk.len() as usize, None);
                proxies[live as usize] = Some(Proxy { segment: host.view.file.id, row: deleted });
                host.view.succession_mut().add_proxy(deleted);
            }
        }
        proxies
    }

    /// Notes that the successor of a proxy is deleted.
    pub(super) fn free_proxy(&mut self, proxy: Proxy) {
        let at = self.sealed_at(proxy.segment).expect("a proxy goes with its segment");
        self.sealed[at].view.succession_mut().free_proxy(proxy.row);
    }

    /// Finds the proxies of the sealed rows of a shard that has just been opened.
    pub(crate) fn find_proxies(&mut self, schema: &Schema) {
        let mut found: Vec<Vec<Option<Proxy>>> = vec![Vec::new(); self.sealed.len()];
        for host in self.hosts().into_iter().map(|at| &self.sealed[at]) {
            let rows = &host.view.file.rows;
            let may_succeed = |of: &SealedView| {
                of.file.id != host.view.file.id
                    && (!of.has_built_index() || of.file.rows.len() < rows.len())
            };
            if !self.sealed.iter().any(|of| may_succeed(&of.view)) {
                continue;
            }
            let mut pairs = vec![Vec::new(); self.sealed.len()];
            for deleted in host.tombstones.iter().map(|tombstone| tombstone.row) {
                if let Some(LiveRow::Sealed(at, live)) = self.find(&rows.name(deleted).into())
                    && may_succeed(&self.sealed[at].view)
                    && found[at].get(live as usize).is_none_or(Option::is_none)
                {
                    pairs[at].push(Pair { deleted, live });
                }
            }
            for ((mut pairs, found), of) in pairs.into_iter().zip(&mut found).zip(&self.sealed) {
                keep_equal(&mut pairs, rows, &of.view.file.rows, schema);
                for Pair { deleted, live } in pairs {
                    found.resize(of.view.file.rows.len() as usize, None);
                    found[live as usize] = Some(Proxy { segment: host.view.file.id, row: deleted });
                }
            }
        }
        for (sealed, found) in self.sealed.iter_mut().zip(found) {
            sealed.view.set_proxies(found.into_iter().collect());
        }
        self.mark_proxies();
    }

    /// Brings the proxies up to date after sealed segments have gone, or have hidden rows. `moved` gives the
    /// new place of a proxy whose segment has gone, if it has one.
    ///
    /// Graphs in memory lack the successors, so a segment loses them if one of those loses its proxy.
    pub(crate) fn settle_proxies(&mut self, moved: impl Fn(Proxy) -> Option<Proxy>) {
        let there = Vec::from_iter(self.sealed.iter().map(|of| of.view.file.id));
        let is_there = |segment: &SegmentId| there.contains(segment);
        let settled = |table: &ProxyTable| {
            let change = |of: Proxy| if is_there(&of.segment) { Some(of) } else { moved(of) };
            if table.hosts().iter().all(is_there) { table.clone() } else { table.changed(change) }
        };
        for SealedState { view, .. } in &mut self.sealed {
            let Some(succession) = view.succession.take() else { continue };
            view.set_proxies(settled(succession.table()));
            if view.successor_count() < succession.successor_count() {
                view.retained = None;
            }
        }
        for memory in &mut self.memory {
            let Some(succession) = memory.view.succession.clone() else { continue };
            let searched = memory.view.searched_count();
            memory.set_proxies(settled(succession.table()));
            if memory.view.searched_count() > searched {
                memory.view.graphs.clear();
            }
        }
        self.mark_proxies();
    }

    /// Tells the hosts, which know of none, the proxies of all live successors.
    fn mark_proxies(&mut self) {
        let sealed =
            self.sealed.iter().map(|of| (of.view.succession.clone(), of.view.live.clone()));
        let memory =
            self.memory.iter().map(|of| (of.view.succession.clone(), of.view.live.clone()));
        for (succession, live) in Vec::from_iter(sealed.chain(memory)) {
            for (_, proxy) in succession.iter().flat_map(|of| of.successors(live.as_deref())) {
                let at = self.sealed_at(proxy.segment).expect("the tables are settled");
                self.sealed[at].view.succession_mut().add_proxy(proxy.row);
            }
        }
    }
}

/// Two rows with one name.
#[derive(Clone, Copy)]
struct Pair {
    deleted: u32,
    live: u32,
}

/// Leaves the pairs whose rows have the same vectors in all columns.
fn keep_equal(pairs: &mut Vec<Pair>, host: &Rows, others: &Rows, schema: &Schema) {
    if host.far.is_some() || others.far.is_some() {
        return pairs.clear();
    }
    for (column, _) in schema.vectors() {
        match (host.stored_vectors(column.id), others.stored_vectors(column.id)) {
            (Some(old), Some(new)) => {
                old.vectors.ask_disk(pairs.iter().map(|pair| pair.deleted));
                pairs.retain(|pair| old.vectors.row(pair.deleted) == new.vectors.row(pair.live));
            }
            (None, None) => {}
            (Some(_), None) | (None, Some(_)) => return pairs.clear(),
        }
    }
}
