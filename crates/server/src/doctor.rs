//! The doctor's look at a node that does not run.

use crate::start_error::StartError;
use std::sync::Arc;
use vicinal_config::Config;
use vicinal_engine::advice::{Finding, NodeSigns, examine};
use vicinal_engine::evidence_of;
use vicinal_service::settings_signs;
use vicinal_storage::{Disk, FileDisk, taken_bytes};
use vicinal_transport::KeyFiles;
use vicinal_types::SystemClock;

/// Applies the rules to the settings and the data directory. Nothing is changed.
///
/// # Errors
/// [`StartError`] if a file cannot be read, or a server uses the directory.
pub fn examine_stopped(config: &Config) -> Result<Vec<Finding>, StartError> {
    let (disk, directory): (Arc<dyn Disk>, _) = (Arc::new(FileDisk), &config.storage.directory);
    let failed = |source| StartError::Open { directory: directory.display().to_string(), source };
    let mut evidence = evidence_of(&disk, directory).map_err(failed)?;
    let NodeSigns { disk_free_bytes, levels, .. } = evidence.node;
    let files = KeyFiles::read(config, Arc::new(SystemClock))?;
    evidence.node = NodeSigns { disk_free_bytes, levels, ..settings_signs(config, &files) };
    evidence.node.directory_bytes = taken_bytes(directory, None).ok();
    Ok(examine(&evidence))
}
