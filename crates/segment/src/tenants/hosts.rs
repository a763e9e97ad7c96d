//! The [successors](crate::Succession) in the view of some tenants.
//!
//! Such a view has the tenants' own segments whole, and so their proxies. Of a shared segment it has only
//! windows without an index. Successors whose proxies lie there stand for themselves.

use crate::memory::MemoryView;
use crate::sealed::SealedView;
use crate::succession::Succession;
use crate::view::{SegmentView, View};
use std::ops::Range;
use std::sync::Arc;
use vicinal_types::{Bitmap, SegmentId, TenantKey};

/// The segments that have proxies of some tenants.
#[derive(Default)]
pub(super) struct Hosts {
    own: Vec<SegmentId>,
    shared: Vec<SegmentId>,
}

impl Hosts {
    pub(super) fn of(
        view: &View,
        keys: &[&TenantKey],
        is_own: &dyn Fn(&SealedView) -> bool,
    ) -> Self {
        let mut hosts = Self::default();
        for segment in view.segments.iter().filter(|of| of.proxy_count() > 0) {
            let SegmentView::Sealed(sealed) = segment else { continue };
            let has_proxies = |key: &&TenantKey| {
                let run = sealed.file.run_of((*key).into());
                let cut = |rows: &Bitmap| rows.cut(run.start, run.end - run.start);
                let sets = segment.succession().zip(sealed.live.as_ref());
                sets.is_some_and(|(of, live)| cut(of.searched()).count_outside(&cut(live)) > 0)
            };
            if is_own(sealed) {
                hosts.own.push(sealed.file.id);
            } else if sealed.file.is_shared() && keys.iter().any(has_proxies) {
                hosts.shared.push(sealed.file.id);
            }
        }
        hosts
    }

    /// Whether some successors of a segment keep their proxies.
    pub(super) fn serve(&self, succession: Option<&Succession>) -> bool {
        succession.is_some_and(|of| of.has_any_host(&self.own))
    }

    /// A succession whose rows lose their proxies in shared segments. None if none has one there.
    fn without_shared(
        &self,
        succession: Option<&Succession>,
        live: impl FnOnce() -> Bitmap,
    ) -> Option<Arc<Succession>> {
        let succession = succession.filter(|of| of.has_any_host(&self.shared))?;
        succession.without(&self.shared, &live()).map(Arc::new)
    }

    /// A segment of one of the tenants.
    pub(super) fn own(&self, sealed: &SealedView) -> SealedView {
        match self.without_shared(sealed.succession.as_deref(), || sealed.live_rows()) {
            None => sealed.clone(),
            succession @ Some(_) => SealedView { succession, retained: None, ..sealed.clone() },
        }
    }

    /// The window on a run of a shared segment.
    pub(super) fn window(&self, shared: &SealedView, run: Range<u32>) -> SealedView {
        let window = shared.window(run.clone());
        let Some(all) = shared.succession.as_deref().filter(|of| self.serve(Some(of))) else {
            return window;
        };
        let succession = Some(Arc::new(all.within(run, &window.live_rows())));
        self.own(&SealedView { succession, ..window })
    }

    /// A segment in memory in which only the tenants' rows live. Its graphs lack the successors, so it loses
    /// them if any of those must stand for itself.
    pub(super) fn memory(&self, memory: MemoryView) -> MemoryView {
        match self.without_shared(memory.succession.as_deref(), || memory.live_rows()) {
            None => memory,
            succession @ Some(_) => MemoryView { succession, graphs: Vec::new(), ..memory },
        }
    }
}
