//! Tests that hold on any machine. They check relations between times, never absolute times.

use super::*;
use crate::{Loaded, MACHINE_FILE, load, store};
use std::time::Duration;
use vicinal_distance::prefetch_pages;
use vicinal_exec::{PoolOptions, Topology};
use vicinal_planner::KERNELS;
use vicinal_storage::{FileDisk, SimDisk, page_out, resident_pages};
use vicinal_types::{ElementType, Metric, SystemClock, TestClock, VectorType};

fn pools() -> Pools {
    let options = PoolOptions { search_threads: 1, build_threads: 1, pin: false };
    Pools::new(&Topology::detect(), &options).expect("threads")
}

#[test]
fn figures_of_this_machine_are_in_order() {
    let directory = tempfile::tempdir().expect("a directory");
    let (disk, pools) = (FileDisk, pools());
    let (directory, clock) = (directory.path(), Arc::new(SystemClock));
    let setup = Setup { disk: &disk, directory, clock, pools: &pools };
    let measured = measure(&setup, &Cancel::never()).expect("figures");
    let profile = measured.profile;
    assert!(profile.is_sound(), "{measured:?}");
    for (element, metric) in KERNELS {
        let nanos = |dim| {
            let vector = VectorType::new(dim, element, metric).expect("a right type");
            profile.kernel(vector).nanos(f64::from(dim))
        };
        assert!(nanos(64) < nanos(256) && nanos(256) < nanos(1536), "{element} {metric}");
    }
    let memory = profile.memory;
    let line_in_a_row = 64.0 * memory.sequential_byte_nanos;
    let line_scattered = memory.scattered.nanos(64.0);
    assert!(line_in_a_row < line_scattered, "{memory:?}");
    // The two are near each other, and are timed one after the other.
    assert!(line_scattered < memory.dependent_nanos || measured.is_disturbed(), "{measured:?}");
    // The pool has only one thread here. On a busy machine it may wait long for a core.
    let alone = memory.sequential_byte_nanos;
    let most = if measured.is_disturbed() { f64::INFINITY } else { alone * 4.0 };
    let is_close = |together: f64| (alone / 4.0..most).contains(&together);
    assert!(memory.together_byte_nanos.is_some_and(is_close), "{memory:?}");
    let cost =
        profile.row_cost(VectorType::new(128, ElementType::F32, Metric::L2).expect("a type"));
    assert!(cost.scanned_nanos < cost.scattered_nanos, "{cost:?}");
    let disk_times = profile.disk;
    let is_dearer = |read| read > disk_times.cached_page_nanos;
    assert!(disk_times.read_page_nanos.is_none_or(is_dearer), "{disk_times:?}");
    assert!(disk_times.cached_page_nanos > line_in_a_row, "{disk_times:?}");
    assert!(profile.hand_off_nanos > memory.dependent_nanos, "{measured:?}");

    // Nothing is left behind, and what is stored is this machine's.
    assert_eq!(disk.list(directory).expect("a directory"), [""; 0]);
    store(&disk, directory, &measured).expect("a disk");
    let found = load(&disk, directory, &Machine::detect()).expect("a disk");
    assert_eq!(found, Loaded::Measured(Box::new(measured)));
    assert_eq!(disk.list(directory).expect("a directory"), [MACHINE_FILE]);
}

/// Searches that prefetch from the disk rely on this.
#[test]
fn pages_that_are_asked_for_come_without_being_touched() {
    const PAGE: usize = 4_096;
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("pages");
    let mut file = FileDisk.create_new(&path).expect("a file");
    file.append(&vec![7; 2_000 * PAGE]).expect("room");
    file.sync().expect("a disk");
    let map = FileDisk.map(&path).expect("a map");
    assert_eq!(map.iter().step_by(PAGE).map(|byte| u64::from(*byte)).sum::<u64>(), 14_000);
    page_out(&map).expect("advice");
    if resident_pages(&map).expect("a map") > 0 {
        return vicinal_tests::skip("the file system of TMPDIR keeps its pages in memory");
    }
    // Parts of two pages, and more than the system takes at once.
    let asked = [(100 * PAGE + 4_000, 200, 2), (1_000 * PAGE, 300 * PAGE, 300)];
    for (start, bytes, pages) in asked {
        prefetch_pages(&map[start..start + bytes]);
        let whole = &map[start / PAGE * PAGE..][..pages * PAGE];
        let latest = SystemClock.now() + Duration::from_secs(60);
        while resident_pages(whole).expect("a map") < pages {
            assert!(SystemClock.now() < latest, "{pages} pages from byte {start} on never came");
            std::thread::park_timeout(Duration::from_millis(1));
        }
    }
    let resident = resident_pages(&map).expect("a map");
    assert!(resident < 400, "{resident} pages came, 302 were asked for");
}

#[test]
fn measuring_stops_when_asked() {
    let (disk, pools, cancel) = (SimDisk::new(1), pools(), Cancel::never());
    let clock: Arc<dyn Clock> = Arc::new(SystemClock);
    let setup = Setup { disk: &disk, directory: Path::new(""), clock, pools: &pools };
    cancel.cancel();
    let outcome = measure(&setup, &cancel);
    assert!(matches!(outcome, Err(MeasureError::Stopped(Stopped::Cancelled))), "{outcome:?}");
    let deadline = SystemClock.now() + Duration::from_millis(20);
    let outcome = measure(&setup, &Cancel::new(Arc::new(SystemClock), Some(deadline)));
    assert!(matches!(outcome, Err(MeasureError::Stopped(Stopped::Deadline))), "{outcome:?}");
}

#[test]
fn a_leftover_of_a_crash_is_no_obstacle() {
    let (disk, cancel, mut notes) = (SimDisk::new(1), Cancel::never(), Vec::new());
    let watch = Watch { clock: &SystemClock, cancel: &cancel };
    disk.create_new(Path::new("MACHINE.probe")).expect("a simulated disk");
    let times = disk::measure(&watch, &disk, Path::new(""), &mut notes).expect("times");
    assert_eq!(times.read_page_nanos, None, "what is in memory stays there");
    assert_eq!(notes.len(), 1, "{notes:?}");
    assert_eq!(disk.list(Path::new("")).expect("a directory"), [""; 0]);
}

#[test]
fn a_disk_that_refuses_something_costs_its_own_figures_alone() {
    let (disk, pools) = (SimDisk::new(1), pools());
    let clock: Arc<dyn Clock> = Arc::new(SystemClock);
    let setup = Setup { disk: &disk, directory: Path::new(""), clock, pools: &pools };
    disk.fail_call(2);
    let measured = measure(&setup, &Cancel::never()).expect("all else can be measured");
    assert!(measured.profile.is_sound(), "{measured:?}");
    assert_eq!(measured.profile.disk.read_page_nanos, None);
    let says = |note: &String| note.contains("not measured") && note.contains("vicinal calibrate");
    assert!(measured.notes.iter().any(says), "{:?}", measured.notes);

    // The same holds whichever disk call fails.
    let (cancel, mut failed) = (Cancel::never(), 0);
    let watch = Watch { clock: &SystemClock, cancel: &cancel };
    loop {
        let (disk, mut notes) = (SimDisk::new(1), Vec::new());
        disk.fail_call(failed + 1);
        let times = disk::measure(&watch, &disk, Path::new(""), &mut notes).expect("times");
        assert!(times.cached_page_nanos > 0.0, "{times:?}");
        if disk.calls() <= failed {
            break;
        }
        failed += 1;
        assert!(notes.iter().any(says), "call {failed}: {notes:?}");
    }
    assert!(failed > 10, "{failed} calls");
}

#[test]
fn a_clock_that_stands_still_gives_no_figures() {
    let (disk, pools) = (SimDisk::new(1), pools());
    let clock: Arc<dyn Clock> = Arc::new(TestClock::default());
    let setup = Setup { disk: &disk, directory: Path::new(""), clock, pools: &pools };
    let outcome = measure(&setup, &Cancel::never());
    assert!(matches!(outcome, Err(MeasureError::Clock { .. })), "{outcome:?}");
    assert_eq!(disk.list(Path::new("")).expect("a directory"), [""; 0]);
}

#[test]
fn a_thread_that_has_its_core_half_of_the_time_is_on_a_busy_machine() {
    struct Twice(std::time::Instant);
    impl Clock for Twice {
        fn now(&self) -> std::time::Instant {
            self.0 + 2 * (SystemClock.now() - self.0)
        }

        fn unix_micros(&self) -> u64 {
            SystemClock.unix_micros()
        }
    }
    let (disk, pools, clock) = (SimDisk::new(1), pools(), Arc::new(Twice(SystemClock.now())));
    let setup = Setup { disk: &disk, directory: Path::new(""), clock, pools: &pools };
    let measured = measure(&setup, &Cancel::never()).expect("figures");
    assert!(measured.is_disturbed() && measured.spread > 0.9, "{measured:?}");
}
