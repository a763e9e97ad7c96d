//! Describes the data directory of a stopped node to the doctor. Nothing is changed.

use crate::catalogue::folder_of;
use crate::offline::verify::read_catalogue;
use crate::start::opening::{GROUPS_DIRECTORY, check_directory};
use std::path::Path;
use std::sync::Arc;
use vicinal_planner::advice::{CollectionSigns, Evidence};
use vicinal_shard::command::format::FEATURE_LEVEL;
use vicinal_shard::{Findings, ShardFiles};
use vicinal_storage::{Disk, Identity};
use vicinal_types::Result;

/// Reads the catalogue and the manifests: deleted rows, the feature level and the free space.
///
/// # Errors
/// `Unavailable` if there is no such directory, or a server uses it. `Corrupt` if one of them is
/// damaged.
pub fn evidence_of(disk: &Arc<dyn Disk>, directory: &Path) -> Result<Evidence> {
    check_directory(&**disk, directory)?;
    let _lock = disk.lock(directory)?;
    let node = Identity::read(&**disk, directory)?.node_id;
    let (_, state) = read_catalogue(disk, directory)?;
    let mut findings = Findings { disk: Arc::clone(disk), files: Vec::new() };
    let mut evidence = Evidence::default();
    for (collection, entry) in state.collections() {
        let mut signs = CollectionSigns {
            database: entry.database.clone(),
            name: entry.spec.name.clone(),
            ..CollectionSigns::default()
        };
        for place in entry.places.iter() {
            let Some(own) = place.copies.on(node) else { continue };
            let dir = &directory.join(GROUPS_DIRECTORY).join(folder_of(place.group, own.replica));
            let (group, schema) = (place.group, &entry.spec.schema);
            ShardFiles { group, collection, dir, schema, log: None }
                .add_signs(&mut findings, &mut signs)?;
        }
        evidence.collections.push(signs);
    }
    evidence.node.directory = directory.display().to_string();
    evidence.node.disk_free_bytes = disk.available_bytes(directory).ok();
    evidence.node.levels = Some((state.level_in_force(), FEATURE_LEVEL));
    Ok(evidence)
}
