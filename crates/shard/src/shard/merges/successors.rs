//! What merges do about [successors](vicinal_segment::Succession).
//!
//! A merge leaves out the deleted rows, and so the proxies. That of a host therefore takes the sealed segments
//! with its successors along, and each successor gets the place of its proxy in the new index. A merge of
//! successors alone builds no index, and its rows keep their proxies.

use super::input::Input;
use super::{Deletions, Merges};
use crate::shard::write::{SealedState, State};
use vicinal_index::RowMap;
use vicinal_planner::SegmentFigures;
use vicinal_segment::{Arrangement, Proxy, ProxyTable, SealedView, View};
use vicinal_types::SegmentId;

/// For each input, the row of the output that takes the place of each of its rows. That is the row's copy, or the
/// copy of its successor.
pub(super) fn places(inputs: &[Input], order: &Arrangement) -> Vec<RowMap> {
    let mut maps = vec![RowMap::default(); inputs.len()];
    let mut sources = 0..;
    for (input, map) in inputs.iter().zip(&mut maps) {
        input
            .kept()
            .iter()
            .zip(&mut sources)
            .for_each(|(row, of)| map.insert(*row, order.place(of)));
    }
    for (at, input) in inputs.iter().enumerate() {
        for (row, proxy) in input.view.succession.iter().flat_map(|of| of.table().iter()) {
            let host = inputs.iter().position(|of| of.id() == proxy.segment && of.is_replaced());
            if let Some((host, place)) = host.zip(maps[at].get(row))
                && maps[host].get(proxy.row).is_none()
            {
                maps[host].insert(proxy.row, place);
            }
        }
    }
    maps
}

/// Whether the copy of a successor keeps its proxy in this segment. A tenant that moves out must not depend on
/// a shared one.
fn keeps_proxy_in(host: &SealedView, inputs: &[Input]) -> bool {
    let is_move = !inputs.iter().all(Input::is_replaced);
    !(inputs.iter().any(|input| input.id() == host.file.id) || is_move && host.file.is_shared())
}

/// The proxies that the output's rows keep, by the present state of the inputs.
pub(super) fn kept_proxies(state: &State, inputs: &[Input], places: &[RowMap]) -> ProxyTable {
    let views = state.sealed.iter().map(|of| &of.view);
    let hosts = Vec::from_iter(views.filter(|of| keeps_proxy_in(of, inputs)).map(|of| of.file.id));
    let mut proxies: Vec<Option<Proxy>> = Vec::new();
    for (input, places) in inputs.iter().zip(places) {
        let at = state.sealed_at(input.id()).expect("the inputs are not replaced yet");
        let all = state.sealed[at].view.succession.iter().flat_map(|of| of.table().iter());
        for (row, proxy) in all.filter(|(_, proxy)| hosts.contains(&proxy.segment)) {
            let Some(place) = input.place(row).and(places.get(row)) else { continue };
            proxies.resize(proxies.len().max(place as usize + 1), None);
            proxies[place as usize] = Some(proxy);
        }
    }
    proxies.into_iter().collect()
}

/// The segment that has the proxies of most of a segment's successors. Deleted ones count too: a merge keeps them
/// until their deletion is flushed, and their copies then become the proxies of the later versions.
pub(super) fn main_host(view: &SealedView) -> Option<SegmentId> {
    let hosts = view.succession.iter().flat_map(|of| of.hosts());
    hosts
        .max_by_key(|(_, count)| *count)
        .map(|(host, _)| host)
        .or(view.all_hosts().first().copied())
}

/// The rows of some segments that live, or whose successors live elsewhere.
pub(super) fn used_count<'a>(segments: impl Iterator<Item = &'a SealedState> + Clone) -> u64 {
    let is_among = |host: &SegmentId| segments.clone().any(|of| of.view.file.id == *host);
    let successions = segments.clone().filter_map(|of| of.view.succession.as_ref());
    let within = successions.flat_map(|of| of.hosts()).filter(|(host, _)| is_among(host));
    let within: u64 = within.map(|(_, count)| u64::from(count)).sum();
    let used = segments.clone().map(|of| of.view.live_count() + u64::from(of.view.proxy_count()));
    used.sum::<u64>() - within
}

impl Merges {
    /// Whether the output of a merge needs no vector index, since nearly all of its rows keep their proxies.
    pub(super) fn needs_no_index(&self, inputs: &[Input]) -> bool {
        let view = self.base.view();
        let hosts = view.sealed().filter(|of| keeps_proxy_in(of, inputs));
        let hosts = Vec::from_iter(hosts.map(|of| of.file.id));
        let successors = inputs.iter().map(|input| {
            // Another merge may have moved the proxies since the input was taken.
            let now = view.sealed().find(|of| of.file.id == input.id()).unwrap_or(&input.view);
            let all = now.succession.iter().flat_map(|of| of.table().iter());
            all.filter(|(row, proxy)| hosts.contains(&proxy.segment) && input.keeps(*row)).count()
        });
        let successors = successors.sum::<usize>() as u64;
        let rows = inputs.iter().map(Input::kept_count).sum::<usize>() as u64;
        successors > 0 && self.indexes.are_scanned(rows - successors)
    }

    /// The deletions that a merge leaves out which this replica has just planned. For a host they end now, or a
    /// flush before its start would take the proxies of successors that it does not have.
    pub(super) fn deletions_of(&self, segments: &[SegmentId]) -> Deletions {
        let state = self.base.state.read();
        let mut inputs = state.sealed.iter().filter(|of| segments.contains(&of.view.file.id));
        let has_host = inputs.any(|of| of.view.proxy_count() > 0);
        if has_host { Deletions::UpTo(state.durable) } else { Deletions::Durable }
    }

    /// Whether a segment should not be merged yet, because a running merge has some of its successors.
    pub(super) fn awaits_successors(&self, view: &View, host: &SealedView) -> bool {
        let has_some = |of: &SealedView| of.all_hosts().contains(&host.file.id);
        host.proxy_count() > 0
            && view.sealed().any(|of| has_some(of) && self.is_merging(of.file.id))
    }

    /// Lets the proxies count as live while writes pour in, so that one merge follows the last of them. The
    /// disk must have room for the host's rows twice more.
    pub(super) fn wait_for_burst(&self, figures: &mut [SegmentFigures]) {
        let Some(background) = self.base.background.upgrade() else { return };
        if !self.indexes.is_holding() {
            return;
        }
        for host in self.base.view().sealed().filter(|of| of.proxy_count() > 0) {
            if let Some(of) = figures.iter_mut().find(|of| of.id == host.file.id)
                && background.disk_room().has_room(2 * host.file_bytes(), 0)
            {
                of.deleted_rows = of.deleted_rows.saturating_sub(host.proxy_count().into());
            }
        }
    }
}
