//! The store, its caches and the room on the disk, from the settings.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use vicinal_config::{Config, ConfigError, TieringConfig};
use vicinal_engine::{EngineOptions, TierOptions};
use vicinal_storage::{Disk as _, DiskLimits, FileDisk, LimitedDisk, PieceCache, taken_bytes};
use vicinal_store::{ObjectsOptions, SsdCache, StoreObjects};
use vicinal_types::Result;

/// The options of the tiers, without a store and without L2.
pub(crate) fn options(config: &TieringConfig) -> Result<TierOptions, ConfigError> {
    if !config.store.is_empty() {
        vicinal_store::check_url(&config.store).map_err(|error| ConfigError::Value {
            key: "tiering.store",
            reason: format!("cannot be used: {error}"),
        })?;
    }
    Ok(TierOptions {
        l1_bytes: config.l1_bytes,
        eviction: config.eviction,
        idle: Duration::from_secs(config.idle_s),
        warm_up: config.warm_up.clone(),
        compression: config.compression,
        pack_after: Duration::from_secs(config.pack_after_s),
        sweep: Duration::from_secs(config.sweep_s),
        keep: Duration::from_secs(config.keep_s),
        ..TierOptions::default()
    })
}

/// Gives the engine its store and L2, if there is a store, and a disk that knows its limits. It
/// waits for neither the store nor L2.
///
/// # Errors
/// `Exhausted` if no thread can be started.
pub(crate) fn open(config: &Config, options: &mut EngineOptions) -> Result<()> {
    let (directory, limit) = (&config.storage.directory, config.storage.limit_bytes);
    let limit_bytes = (limit > 0).then_some(limit);
    let mut limits = DiskLimits { directory: directory.clone(), limit_bytes, cache: None };
    if let Some(folder) = config.l2_directory() {
        let TieringConfig { store, requests, .. } = &config.tiering;
        let store = ObjectsOptions { requests: *requests, ..ObjectsOptions::new(store) };
        options.tiering.objects = Some(Arc::new(StoreObjects::open(&store)?));
        let device = |path| nearest(path).metadata().ok().map(|metadata| metadata.dev());
        let shares_disk = folder.starts_with(directory) || device(&folder) == device(directory);
        let bytes = l2_bytes(config, &folder, limit_bytes.filter(|_| shares_disk));
        let cache = SsdCache::open(&folder, bytes)?;
        let blocks = cache.folder().to_owned();
        let cache: Arc<dyn PieceCache> = Arc::new(cache);
        limits.cache = shares_disk.then(|| (Arc::clone(&cache), blocks));
        options.tiering.cache = Some(cache);
    }
    if limits.limit_bytes.is_some() || limits.cache.is_some() {
        let (disk, clock) = (Arc::clone(&options.disk), Arc::clone(&options.clock));
        options.disk = Arc::new(LimitedDisk::new(disk, limits, clock));
    }
    Ok(())
}

/// The size of L2. Unless the user names one, it leaves half of the room that its disk has.
fn l2_bytes(config: &Config, folder: &Path, limit_bytes: Option<u64>) -> u64 {
    let stats = rustix::fs::statvfs(nearest(folder));
    let real = stats.map_or(0, |stats| stats.f_blocks.saturating_mul(stats.f_frsize));
    let free = FileDisk.available_bytes(nearest(folder)).unwrap_or(0);
    let room = free + taken_bytes(folder, None).unwrap_or(0);
    let room = room.saturating_sub(config.storage.disk_reserve_bytes);
    // A power of two seldom changes between starts, and another size may empty L2.
    let room = room.checked_ilog2().map_or(0, |bits| 1_u64 << bits);
    config.tiering.l2_bytes_on(real.min(limit_bytes.unwrap_or(real)).min(room.saturating_mul(2)))
}

/// A path, or else the nearest directory above it that exists.
fn nearest(path: &Path) -> &Path {
    path.ancestors().find(|path| path.exists()).unwrap_or(Path::new("."))
}
