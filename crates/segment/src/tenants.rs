//! Narrows segments to the rows of some tenants. `docs/internals/tenants.md` says why.

mod hosts;
mod masks;
mod windows;

use crate::sealed::SealedView;
use crate::view::{SegmentView, View};
use hosts::Hosts;
use vicinal_types::TenantKey;

/// With more keys, a view gets no windows. Each window is a segment that a search plans and visits.
const WINDOW_KEYS_MAX: usize = 64;

impl View {
    /// Adds the segments of another view that may have live rows of some tenants. If `is_exact`,
    /// they show no other rows.
    pub fn add_tenants(&mut self, whole: &Self, keys: &[&TenantKey], is_exact: bool) {
        let hashes = Vec::from_iter(keys.iter().map(|key| key.hash()));
        let is_own = |sealed: &SealedView| {
            let is_it = |(key, hash): (&&TenantKey, &u64)| {
                sealed.file.only_key_hash() == Some(*hash)
                    && sealed.file.only_key() == Some((*key).into())
            };
            keys.iter().zip(&hashes).any(is_it)
        };
        let hosts = Hosts::of(whole, keys, &is_own);
        for segment in
            whole.segments.iter().filter(|of| of.live_count() > 0 || of.proxy_count() > 0)
        {
            match segment {
                SegmentView::Sealed(sealed) if !sealed.file.is_shared() => {
                    if is_exact && is_own(sealed) {
                        self.segments.push(SegmentView::Sealed(hosts.own(sealed)));
                    // A shared segment that is seen whole needs the successors of all its proxies.
                    } else if !is_exact && (is_own(sealed) || sealed.successor_count() > 0) {
                        self.segments.push(segment.clone());
                    }
                }
                SegmentView::Sealed(_) | SegmentView::Memory(_) if !is_exact => {
                    self.segments.push(segment.clone());
                }
                SegmentView::Sealed(sealed) => {
                    let runs = keys.iter().map(|key| sealed.file.run_of((*key).into()));
                    let runs = runs.filter(|run| sealed.live_in(run.clone()) > 0);
                    self.segments
                        .extend(runs.map(|run| SegmentView::Sealed(hosts.window(sealed, run))));
                }
                SegmentView::Memory(memory) => {
                    self.segments.extend(memory.narrowed(keys, &hosts).map(SegmentView::Memory));
                }
            }
        }
    }
}

/// Whether some keys are few enough for a view that shows their rows alone.
pub fn have_windows(keys: &[TenantKey]) -> bool {
    keys.len() <= WINDOW_KEYS_MAX
}
