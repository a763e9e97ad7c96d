//! Opening foyer over the files of L2.

use super::format::{Key, Padded};
use super::layout::Layout;
use foyer::{
    BlockEngineConfig, Device, DeviceBuilder as _, FsDeviceBuilder, HybridCache,
    HybridCacheBuilder, HybridCachePolicy, PsyncIoEngineConfig, RecoverMode,
};
use std::io::ErrorKind;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use vicinal_storage::{DirLock, Disk as _, FileDisk, LockError};

/// A process that has just ended may still hold the lock. It is asked for so often, so far apart.
const LOCK_ATTEMPTS: u32 = 20;
const LOCK_PAUSE: Duration = Duration::from_millis(50);

/// foyer's memory half stays empty, but it must have a size.
const MEMORY_ENTRIES: usize = 64;

/// foyer, of which only the disk half is used.
pub(super) type Foyer = HybridCache<Key, Padded>;

/// What must outlive all reads and writes. foyer makes them with bare descriptors, so a file that
/// was closed early could give its number to another.
#[derive(Default)]
pub(super) struct Held {
    device: OnceLock<Arc<dyn Device>>,
    lock: OnceLock<DirLock>,
}

/// Locks the directory, and reads the index of every block. The error is for the log.
pub(super) async fn open(layout: Layout, held: Arc<Held>) -> Result<Foyer, String> {
    let lock = lock(&layout).await?;
    held.lock.get_or_init(|| lock);
    let prepared = layout.clone();
    let prepared = tokio::task::spawn_blocking(move || prepared.prepare()).await;
    prepared.unwrap_or_else(|bug| Err(bug.into())).map_err(|error| error.to_string())?;
    let built = match build(&layout, Io::Direct).await {
        Ok(built) => built,
        Err(error) => {
            tracing::debug!("L2 goes through the system's cache, since direct IO fails: {error}");
            build(&layout, Io::Buffered).await.map_err(|error| error.to_string())?
        }
    };
    held.device.get_or_init(|| Arc::clone(built.storage().device()));
    Ok(built)
}

/// Removes all blocks. The lock shows that the last write of an earlier foyer has ended.
pub(super) async fn remove_blocks(layout: Layout) -> Result<(), String> {
    // A directory that could not be made holds nothing.
    let kind = layout.directory.read_dir().err().map(|error| error.kind());
    if matches!(kind, Some(ErrorKind::NotFound | ErrorKind::NotADirectory)) {
        return Ok(());
    }
    let _lock = lock(&layout).await?;
    let removed = layout.remove_folders(None).and_then(|()| FileDisk.sync_dir(&layout.directory));
    removed.map_err(|error| error.to_string())
}

/// Whether reads and writes pass the system's cache.
enum Io {
    Direct,
    Buffered,
}

async fn lock(layout: &Layout) -> Result<DirLock, String> {
    FileDisk.create_dir_all(&layout.directory).map_err(|error| error.to_string())?;
    for _ in 0..LOCK_ATTEMPTS {
        match FileDisk.lock(&layout.directory) {
            Err(LockError::Held { .. }) => tokio::time::sleep(LOCK_PAUSE).await,
            lock => return lock.map_err(|error| error.to_string()),
        }
    }
    Err("another server uses it; give each its own tiering.l2_directory".to_owned())
}

async fn build(layout: &Layout, io: Io) -> foyer::Result<Foyer> {
    let size = |bytes: u64| usize::try_from(bytes).expect("the address space has 64 bits");
    let device = FsDeviceBuilder::new(&layout.folder).with_capacity(size(layout.capacity_bytes()));
    let device = match io {
        #[cfg(target_os = "linux")]
        Io::Direct => device.with_direct(true),
        // foyer has direct IO only on Linux.
        #[cfg(not(target_os = "linux"))]
        Io::Direct => device,
        Io::Buffered => device,
    };
    let engine = BlockEngineConfig::new(device.build()?)
        .with_block_size(size(layout.block_bytes))
        .with_buffer_pool_size(size(layout.queue_bytes()))
        .with_submit_queue_size_threshold(size(layout.queue_bytes()));
    HybridCacheBuilder::new()
        .with_name("l2")
        .with_policy(HybridCachePolicy::WriteOnInsertion)
        .with_flush_on_close(false)
        .memory(MEMORY_ENTRIES)
        .storage()
        .with_io_engine_config(PsyncIoEngineConfig::new())
        .with_engine_config(engine)
        .with_recover_mode(RecoverMode::Quiet)
        .build()
        .await
}
