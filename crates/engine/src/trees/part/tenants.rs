//! Narrows the view of a search by trees to the tenants that its stages can read.

use std::collections::BTreeSet;
use std::sync::Arc;

use vicinal_filter::RowFilter;
use vicinal_segment::{CompiledFilter, NameRef, View};
use vicinal_types::{Cancel, Result, TenantKey};

use crate::catalogue::{LiveCollection, Moments};
use crate::handle::CollectionHandle;
use crate::trees::forest::Forest;

/// What all stages see.
pub(super) struct Seen {
    pub(super) view: Arc<View>,
    /// Those of the forest, each with the caller's row rule and the expiry of rows.
    pub(super) filters: Vec<Option<Arc<CompiledFilter>>>,
    /// The tenants that the view is narrowed to.
    pub(super) tenants: Option<Vec<TenantKey>>,
}

/// Takes the view, and compiles the filters. One that allows just the view's tenants does not test the key.
pub(super) fn seen(
    handle: &CollectionHandle,
    live: &LiveCollection,
    forest: &Forest,
    cancel: &Cancel,
) -> Result<Seen> {
    let mut keys = Vec::with_capacity(forest.filters.len());
    for filter in &forest.filters {
        let fixed = handle.fixed_keys(filter.as_ref());
        forest.memory.take(fixed.as_deref().map_or(0, size_of_val))?;
        keys.push(fixed);
    }
    let leaves = forest.stages.iter().filter(|stage| stage.inputs.is_empty());
    let scopes = forest.stages.iter().filter_map(|stage| Some(stage.text()?.1.scope));
    let read = leaves.map(|stage| stage.loose).chain(scopes);
    let tenants =
        BTreeSet::from_iter(read).into_iter().try_fold(BTreeSet::new(), |mut all, filter| {
            all.extend(keys[filter].as_ref()?);
            Some(all)
        });
    let tenants = tenants.map(|all| Vec::from_iter(all.into_iter().cloned()));
    let mut filters = Vec::with_capacity(keys.len());
    for (filter, keys) in forest.filters.iter().zip(&keys) {
        let ruled = handle.ruled(live, filter.as_ref())?;
        // The key of its cached results spells it out.
        forest
            .memory
            .take(ruled.as_ref().or(filter.as_ref()).map_or(0, RowFilter::memory_bytes))?;
        let compiled = match (ruled.as_ref().or(filter.as_ref()), keys) {
            (Some(filter), Some(own)) if *keys == tenants => {
                handle.resources().compile_within(live, filter, own, cancel)
            }
            (filter, _) => handle.resources().compile(live, filter, cancel),
        }?;
        forest.memory.take(compiled.as_ref().map_or(0, CompiledFilter::memory_bytes))?;
        forest.memory.check_time()?;
        filters.push(compiled.map(Arc::new));
    }
    let view = match &tenants {
        Some(tenants) => live.shards.view_of(tenants, Moments::Apart, forest.common.partial_ok),
        None => live.shards.view(forest.common.partial_ok),
    };
    Ok(Seen { view: view?, filters, tenants })
}

/// Whether a row is of one of some tenants. None stands for all.
pub(super) fn is_among(name: NameRef<'_>, tenants: Option<&[TenantKey]>) -> bool {
    tenants.zip(name.key).is_none_or(|(tenants, key)| {
        tenants.binary_search_by(|own| vicinal_segment::columns::IdRef::from(own).cmp(&key)).is_ok()
    })
}
