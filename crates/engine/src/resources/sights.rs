//! The segments that a read sees, and the filter for their rows.

use super::Resources;
use crate::catalogue::{LiveCollection, Moments};
use std::sync::Arc;
use vicinal_filter::RowFilter;
use vicinal_segment::{CompiledFilter, View, fixed_keys, have_windows, without_keys};
use vicinal_types::{Cancel, ErrorKind, Result, TenantKey};

/// What a read sees.
pub(crate) struct Sight {
    pub(crate) view: Arc<View>,
    /// None if all rows of the view may be read.
    pub(crate) filter: Option<CompiledFilter>,
    /// The tenants that the view is narrowed to.
    pub(crate) keys: Option<Vec<TenantKey>>,
}

impl Resources {
    /// Takes a view and compiles a filter, which includes the caller's row rule.
    ///
    /// # Errors
    /// `Invalid` for the filter, and those of [`Shards::view`](crate::catalogue::Shards::view).
    pub(crate) fn sight(
        &self,
        live: &LiveCollection,
        filter: Option<&RowFilter>,
        partial_ok: bool,
        cancel: &Cancel,
    ) -> Result<Sight> {
        let keys = filter.and_then(|filter| fixed_keys(&live.info.spec.schema, filter));
        let (filter, view) = match (&keys, filter) {
            (Some(keys), Some(filter)) => (
                self.compile_within(live, filter, keys, cancel)?,
                live.shards.view_of(keys, Moments::Apart, partial_ok)?,
            ),
            (None, _) | (_, None) => {
                (self.compile(live, filter, cancel)?, live.shards.view(partial_ok)?)
            }
        };
        Ok(Sight { view, filter, keys })
    }

    /// Like [`compile`](Self::compile), for the view of the keys that the filter fixes.
    pub(crate) fn compile_within(
        &self,
        live: &LiveCollection,
        filter: &RowFilter,
        keys: &[TenantKey],
        cancel: &Cancel,
    ) -> Result<Option<CompiledFilter>> {
        if !have_windows(keys) {
            return self.compile(live, Some(filter), cancel);
        }
        let left = without_keys(&live.info.spec.schema, filter)?;
        match self.compile(live, left.as_ref(), cancel) {
            // The error should point into the caller's own text.
            Err(error) if error.kind() == ErrorKind::Invalid => {
                self.compile(live, Some(filter), cancel).and(Err(error))
            }
            outcome => outcome,
        }
    }
}

/// The key of a request that fixes exactly one.
pub(crate) fn only_key(keys: Option<&[TenantKey]>) -> Option<&TenantKey> {
    if let [key] = keys? { Some(key) } else { None }
}
