//! Measures the time to read a file page. This is the first touch of a mapped page, as in a search
//! of an index on disk.

use super::MeasureError;
use super::memory::Places;
use super::sample::{Watch, middle};
use std::hint::black_box;
use std::io;
use std::path::Path;
use std::time::Duration;
use vicinal_distance::prefetch_pages;
use vicinal_planner::{DiskTimes, MachineProfile};
use vicinal_storage::{Disk, advise_scattered, page_out, resident_pages};

/// The file that pages are read from.
const PROBE_FILE: &str = "MACHINE.probe";

/// The size of the probe file, small enough not to strain any disk.
const FILE_BYTES: usize = 8 * 1024 * 1024;

/// Bytes written at once.
const BLOCK_BYTES: usize = 1024 * 1024;

/// Bytes of a page, or a part of one.
const PAGE_BYTES: usize = 4096;

/// Pages that are read.
const PAGES: usize = 128;

/// Scattered pages that are prefetched at once, as searches do.
const TOGETHER: usize = 16;

/// Consecutive pages that are prefetched at once, as scans do: 1 MiB.
const WINDOW_PAGES: usize = 256;

/// Time limit for a series of page reads. Even a slow disk has read enough pages by then.
const TOUCHES_MAX: Duration = Duration::from_millis(250);

/// Why the page measurements were not completed.
#[derive(Debug, thiserror::Error)]
enum Unmeasured {
    /// The disk or the system refused a call. All other figures can still be measured.
    #[error(transparent)]
    Refused(#[from] io::Error),
    /// The whole measurement must end.
    #[error(transparent)]
    Over(#[from] MeasureError),
}

/// Measures cached and uncached pages. If a call is refused, a note says so and the times of a
/// typical disk are used.
pub(super) fn measure(
    watch: &Watch<'_>,
    disk: &dyn Disk,
    directory: &Path,
    notes: &mut Vec<String>,
) -> Result<DiskTimes, MeasureError> {
    let mut times = DiskTimes {
        cached_page_nanos: MachineProfile::TYPICAL.disk.cached_page_nanos,
        read_page_nanos: None,
        together_page_nanos: None,
        next_page_nanos: None,
    };
    match probe(watch, disk, &directory.join(PROBE_FILE), &mut times, notes) {
        Ok(()) => {}
        Err(Unmeasured::Over(error)) => return Err(error),
        Err(Unmeasured::Refused(error)) => notes.push(format!(
            "pages of a file of the data directory: not measured: {error}; `vicinal calibrate` tries again"
        )),
    }
    Ok(times)
}

/// Makes the file, fills in what can be measured with it, and removes it.
fn probe(
    watch: &Watch<'_>,
    disk: &dyn Disk,
    path: &Path,
    times: &mut DiskTimes,
    notes: &mut Vec<String>,
) -> Result<(), Unmeasured> {
    if disk.exists(path)? {
        // The file is left over from a crash.
        disk.remove(path)?;
    }
    let measured = write(disk, path).map_err(Unmeasured::from).and_then(|()| {
        // The pages are in memory, because they were just written.
        times.cached_page_nanos = touch(watch, &map(disk, path)?)?;
        if let Some([alone, together, next]) = read(watch, &map(disk, path)?, notes)? {
            times.read_page_nanos = Some(alone);
            times.together_page_nanos = Some(together);
            times.next_page_nanos = Some(next);
        }
        Ok(())
    });
    let removed = if disk.exists(path)? { disk.remove(path) } else { Ok(()) };
    measured?;
    Ok(removed?)
}

fn write(disk: &dyn Disk, path: &Path) -> io::Result<()> {
    let mut file = disk.create_new(path)?;
    // Bytes that no file system can compress.
    let mut state = 1_u64;
    for _ in 0..FILE_BYTES / BLOCK_BYTES {
        let words = (0..BLOCK_BYTES / 8).flat_map(|_| {
            state ^= state << 13;
            state ^= state >> 7;
            state ^= state << 17;
            state.to_le_bytes()
        });
        file.append(&words.collect::<Vec<_>>())?;
    }
    file.sync()
}

fn map(disk: &dyn Disk, path: &Path) -> io::Result<bytes::Bytes> {
    let bytes = disk.map(path)?;
    advise_scattered(&bytes)?;
    Ok(bytes)
}

/// The time per page read from the disk: alone, in a scattered batch, and in a sequential batch.
/// `None` if the system does not evict the pages.
fn read(
    watch: &Watch<'_>,
    bytes: &[u8],
    notes: &mut Vec<String>,
) -> Result<Option<[f64; 3]>, Unmeasured> {
    // Only pages that were touched can be evicted.
    let sum = bytes.iter().step_by(PAGE_BYTES).fold(0_u64, |sum, byte| sum + u64::from(*byte));
    black_box(sum);
    page_out(bytes)?;
    let left = resident_pages(bytes)?;
    if left * 10 > FILE_BYTES / rustix::param::page_size() {
        notes.push(format!(
            "pages from the disk: {left} stayed in memory, as those of a file system in memory do; not measured"
        ));
        return Ok(None);
    }
    let alone = touch(watch, bytes)?;
    page_out(bytes)?;
    let mut places = Places::of(bytes.len() / PAGE_BYTES);
    let together: Vec<_> = (0..PAGES).map(|_| places.next()).collect();
    // Other reads and writes interfere, so cap the result. A page in a batch never really takes
    // longer than a page read alone.
    let together = ask(watch, bytes, together.chunks(TOGETHER))?.min(alone);
    page_out(bytes)?;
    let in_order: Vec<_> = (0..bytes.len() / PAGE_BYTES).collect();
    let next = ask(watch, bytes, in_order.chunks(WINDOW_PAGES))?.min(together);
    Ok(Some([alone, together, next]))
}

/// Prefetches each group of pages and touches them. Returns the time per page of the fastest group.
fn ask<'a>(
    watch: &Watch<'_>,
    bytes: &[u8],
    groups: impl Iterator<Item = &'a [usize]>,
) -> Result<f64, MeasureError> {
    let started = watch.clock.now();
    let mut least = f64::INFINITY;
    for group in groups {
        watch.cancel.check()?;
        let asked = watch.clock.now();
        for near in group.chunk_by(|page, next| page + 1 == *next) {
            prefetch_pages(&bytes[near[0] * PAGE_BYTES..][..near.len() * PAGE_BYTES]);
        }
        group.iter().for_each(|page| _ = black_box(black_box(bytes)[page * PAGE_BYTES]));
        least = least.min(watch.nanos_since(asked) / group.len() as f64);
        if watch.clock.now().saturating_duration_since(started) > TOUCHES_MAX {
            break;
        }
    }
    is_time(least, "pages that were asked for")
}

/// The median time of a page's first touch.
fn touch(watch: &Watch<'_>, bytes: &[u8]) -> Result<f64, MeasureError> {
    let mut places = Places::of(bytes.len() / PAGE_BYTES);
    let started = watch.clock.now();
    let mut took = Vec::with_capacity(PAGES);
    while took.len() < PAGES {
        watch.cancel.check()?;
        let page = places.next();
        let touched = watch.clock.now();
        black_box(black_box(bytes)[page * PAGE_BYTES]);
        took.push(watch.nanos_since(touched));
        if watch.clock.now().saturating_duration_since(started) > TOUCHES_MAX {
            break;
        }
    }
    is_time(middle(&mut took), "touching a page")
}

fn is_time(nanos: f64, what: &'static str) -> Result<f64, MeasureError> {
    let is_time = nanos > 0.0 && nanos.is_finite();
    is_time.then_some(nanos).ok_or(MeasureError::Clock { what })
}
