//! Conversions between protobuf and our own types. Each field is converted in one place.
//!
//! All parsing happens here. Shapes, lengths, counts and names are checked before anything is
//! allocated for them, so later code never sees a byte string of the wrong length. The engine
//! checks what the values mean.

mod access;
mod aggregate;
mod choices;
mod collections;
mod digest;
mod examples;
mod explain;
mod filter;
mod history;
mod hits;
mod inquiry;
mod models;
mod multi;
mod options;
mod page;
mod repeats;
mod rows;
mod scalar_columns;
mod scalars;
mod scaling;
mod search;
mod snapshots;
mod sparse;
mod stages;
mod standby;
mod tenants;
mod texts;
mod tiers;
mod trees;
mod trials;
mod vectors;
mod versions;

#[cfg(test)]
mod tests;

pub(crate) use access::{
    claims_in, grant_in, grant_out, key_limits_in, key_out, principal_out, right_in, role_out,
    user_out,
};
pub(crate) use aggregate::{aggregate_in, aggregated_bytes, aggregated_in, aggregated_out};
pub(crate) use collections::{
    Defaults, aliases_out, applied_out, collection_stats_out, description_out, given_spec, gpu_out,
    keep_left_out, new_column_in, node_out, spec_in, spec_out, stats_out, summaries_out,
};
pub(crate) use digest::{Digest, bind_id};
pub(crate) use explain::explanation_out;
pub use filter::filter_in;
pub(crate) use history::{
    FEED_PAGE_BYTES_MAX, changes_in, changes_out, drop_out, erased_rows_in, erasure_in,
    erasure_out, history_out, micros_out, moment_in, row_filter_out, undo_in, verified_replica_out,
};
pub(crate) use hits::{found_out, part_hits_in, recall_in, recall_out};
pub(crate) use inquiry::{Found, Inquiry};
pub(crate) use multi::new_multi_column_in;
pub(crate) use options::{
    balance_in, balance_out, consistency_in, level_in, partial_ok_in, request_id_in,
};
pub(crate) use page::wants_all_matches;
pub(crate) use repeats::{embeddings_of, index_dimensions_of, repeat_declaration, tiering_of};
pub(crate) use rows::{
    columns_in, fetch_ids_in, ids_of, positions_out, rows_in, rows_out, scroll_in, update_in,
    upsert_in, write_ids_in,
};
pub(crate) use search::{Asked, search_in};
pub(crate) use snapshots::{
    create_snapshot_in, created_out, deleted_out, listed_out, progress_out, restore_snapshot_in,
    restored_out, verified_out,
};
pub(crate) use stages::{tree_explanation_out, trees_out};
pub(crate) use standby::{standby_out, standby_progress_in};
pub(crate) use tenants::{key_in, key_of, keyed, keys_out, list_tenants_in, names_of, tenant_out};
pub(crate) use texts::{analysis_out, text_index_in};
pub(crate) use tiers::{level_out, tier_stats_out, verification_out, warmed_out};
pub(crate) use trees::{check_stage_count, reads_other_tenants};
pub(crate) use trials::{trial_in, trial_out};
pub(crate) use versions::{versions_in, versions_out};
