//! The process's memory allocator: jemalloc, since it gives memory back.
//!
//! Segments are built in memory and then freed, hundreds of megabytes at a time. The system
//! allocator keeps most of that in the process. jemalloc's background thread returns free pages
//! within a second, as `.cargo/config.toml` sets it.

#[cfg(feature = "jemalloc")]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// Makes a program without jemalloc give the memory of its segments back, too.
pub fn return_freed_memory() {
    if !cfg!(feature = "jemalloc") && !vicinal_os::unmap_large_blocks() {
        tracing::warn!(
            "the system's allocator keeps freed memory; build with the feature jemalloc"
        );
    }
}

/// The allocator's overhead in bytes: free pages not yet returned, rounding to size classes, and
/// its own tables. 0 if its statistics are unavailable.
#[cfg(feature = "jemalloc")]
pub fn held_bytes() -> u64 {
    use tikv_jemalloc_ctl::{epoch, stats};
    let held =
        epoch::advance().and_then(|_| Ok((stats::resident::read()?, stats::allocated::read()?)));
    held.map_or(0, |(resident, allocated)| resident.saturating_sub(allocated) as u64)
}

/// Always 0, because the system allocator reports no statistics.
#[cfg(not(feature = "jemalloc"))]
pub fn held_bytes() -> u64 {
    0
}

/// Makes the calling thread keep only free blocks of up to 4 KiB for itself. Else it keeps those of
/// up to 32 KiB, which come to megabytes, and holds them for as long as it is idle.
#[cfg(feature = "jemalloc")]
pub fn cache_only_small_blocks() {
    use tikv_jemalloc_ctl::{Access as _, AsName as _};
    if let Err(error) = b"thread.tcache.max\0".name().write(4_096_usize) {
        tracing::warn!("a thread keeps the allocator's usual cache: {error}");
    }
}

/// Does nothing, because the system allocator caches only small blocks for a thread.
#[cfg(not(feature = "jemalloc"))]
pub fn cache_only_small_blocks() {}

#[cfg(all(test, feature = "jemalloc"))]
mod tests {
    #[test]
    fn only_the_thread_that_asks_gets_a_small_cache() {
        use tikv_jemalloc_ctl::{Access as _, AsName as _};
        let largest = || -> usize { b"thread.tcache.max\0".name().read().expect("a size") };
        let asking = std::thread::Builder::new().name("asking".to_owned()).spawn(move || {
            super::cache_only_small_blocks();
            largest()
        });
        let asked = asking.expect("a thread").join().expect("no panic");
        assert_eq!([asked, largest()], [4 << 10, 32 << 10]);
    }

    #[test]
    fn the_allocator_is_the_one_that_is_measured() {
        let allocated = || {
            tikv_jemalloc_ctl::epoch::advance().expect("figures");
            tikv_jemalloc_ctl::stats::allocated::read().expect("figures")
        };
        let before = allocated();
        // Allocate more than concurrent tests can free. `black_box` stops the compiler from
        // removing it.
        let block = std::hint::black_box(vec![1_u8; 256 << 20]);
        let after = allocated();
        assert!(after >= before + block.len() / 2, "{before} {after}");
        drop(block);
        assert!(super::held_bytes() > 0);
    }
}
