//! Finds the newest schema of a replicated shard that is not open.

use super::manifest::Body;
use crate::command::{decode_text, format};
use crate::findings::Findings;
use crate::shard::write::Fence;
use std::path::Path;
use std::sync::Arc;
use vicinal_storage::{Disk, LogInspection};
use vicinal_types::{Error, GroupId, Result, Schema};

/// A version of a collection's schema, as a shard's log has it.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
pub struct LoggedSchema {
    /// Its version.
    pub version: u32,
    /// Its columns.
    pub schema: Schema,
}

/// The newest schema in a shard's manifest and in all entries of its log. `None` if the shard is
/// not replicated.
///
/// # Errors
/// If the manifest or an entry cannot be read.
pub fn last_schema(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    log: &LogInspection,
    group: GroupId,
) -> Result<Option<LoggedSchema>> {
    let manifest = Findings { disk: Arc::clone(disk), files: Vec::new() }.manifests(dir)?;
    let body = manifest.map(|(_, bytes)| Body::decode(&bytes, dir)).transpose()?;
    let mut fences: Vec<Fence> = body.and_then(|body| body.fence).into_iter().collect();
    for entry in log.entries_after(group, 0) {
        let entry = entry?;
        if entry.kind == 0 && format::is_fence(&entry.data) {
            let parts = format::decode(&entry.data).ok().map(|(_, parts)| parts);
            let fence =
                parts.and_then(|parts| serde_json::from_slice(decode_text(&parts).ok()?).ok());
            let index = entry.index;
            fences.push(fence.ok_or_else(|| {
                Error::corrupt(format!(
                    "log entry {index} of group {group} should hold a schema and cannot be read"
                ))
            })?);
        }
    }
    let last = fences.into_iter().max_by_key(|fence| fence.version);
    Ok(last.map(|Fence { version, schema }| LoggedSchema { version, schema }))
}
