//! Damage that is given up at every step of a split, on a node that is alone.

use super::run::{Run, Setting};
use crate::blocking::Blocking as _;
use crate::fixture::{NAME, contents, insert, range};
use crate::sim::draw::Draw;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use vicinal_engine::{JobKind, give_up_damaged, verify};
use vicinal_storage::{Disk, SimDisk, Survivors};
use vicinal_types::{Cancel, NodeId};

/// The rows of each of two segments.
const ROWS: i64 = 60;

/// The start of a split's command.
const COMMAND: &[u8] = br#"{"splits":0,"slots""#;

/// The disk after a power failure at each disk call of a split, from its fork on.
fn steps() -> Vec<SimDisk> {
    let run = Run::alone(|spec| {
        (spec.segments.max_rows, spec.segments.max_interval_s) = (1_000, 1_000_000)
    });
    run.hurry();
    run.0.lock().host(NodeId(1)).paces.retain(|(kind, _)| *kind != JobKind::Merge);
    for first in [0, ROWS] {
        insert(&run.engine(1), &range(first..first + ROWS), 0).expect("rows");
        run.engine(1).flush("", NAME, false, &Cancel::never()).expect("files");
    }
    let disk = run.0.lock().host(NodeId(1)).disk.clone();
    disk.record(Arc::default());
    run.declare_shards(2);
    run.wait_for_shards(1, 2);
    run.pass(1_000);
    let mut steps = Vec::<SimDisk>::new();
    for image in disk.take_images() {
        let step = image.disk(1);
        step.crash_leaving(Survivors::Nothing);
        let has_fork = step.paths().iter().any(|path| path.starts_with("data/groups/fork-2"));
        let is_new = steps.last().is_none_or(|last| last.fingerprint() != step.fingerprint());
        if is_new && (has_fork || !steps.is_empty()) {
            steps.push(step);
        }
    }
    assert!(steps.len() > 4, "a split has only {} steps", steps.len());
    steps
}

fn files(disk: &SimDisk, extension: &str) -> Vec<PathBuf> {
    let mut paths = disk.paths();
    paths.retain(|path| path.extension().is_some_and(|of| of == extension));
    paths.sort();
    paths
}

/// Gives the damage up and starts the node. It must end its split, and keep these rows and new ones.
fn check(disk: &SimDisk, kept: std::ops::Range<i64>, step: usize) {
    let (shared, data): (Arc<dyn Disk>, _) = (Arc::new(disk.clone()), Path::new("data"));
    give_up_damaged(&shared, data, &mut drop)
        .unwrap_or_else(|error| panic!("step {step}: {error}"));
    let mut found = verify(&shared, data).expect("a directory").files;
    found.retain(|file| file.problem.is_some());
    assert!(found.is_empty(), "step {step}: {found:?}");
    let run = Run::with(Draw::new(1), Setting::Calm);
    let mut world = run.0.lock();
    world.hosts.clear();
    world.calm_at = u64::MAX;
    world.add_host(NodeId(1), 1, disk.clone());
    world.tick();
    drop(world);
    run.hurry();
    let later = 2 * ROWS..3 * ROWS;
    insert(&run.engine(1), &range(later.clone()), 0)
        .unwrap_or_else(|error| panic!("step {step}: {error}"));
    run.wait_for_shards(1, 2);
    let expected = Vec::from_iter(kept.chain(later).map(|id| (id, 0)));
    assert_eq!(contents(&run.engine(1)), expected, "step {step}");
}

#[test]
fn a_damaged_segment_is_given_up_on_both_sides_of_a_split() {
    for (step, disk) in steps().iter().enumerate() {
        // The other names are links to it.
        disk.flip(&files(disk, "rows")[0], 70, 1).expect("a byte");
        check(disk, ROWS..2 * ROWS, step);
    }
}

#[test]
fn a_split_whose_command_is_given_up_keeps_every_row() {
    let mut damaged = 0;
    for (step, disk) in steps().iter().enumerate() {
        for path in files(disk, "log") {
            let bytes = disk.contents(&path).expect("a file");
            if let Some(at) = bytes.windows(COMMAND.len()).position(|of| of == COMMAND) {
                disk.flip(&path, at as u64, 1).expect("a byte");
                damaged += 1;
            }
        }
        check(disk, 0..2 * ROWS, step);
    }
    assert!(damaged > 4, "the command is in only {damaged} logs");
}

/// Its manifest would name packs that sweeps have removed since.
#[test]
fn a_power_failure_does_not_bring_back_a_fork_that_its_child_has_taken() {
    let run = Run::alone(|_| ());
    run.hurry();
    insert(&run.engine(1), &range(0..ROWS), 0).expect("rows");
    run.declare_shards(2);
    run.wait_for_shards(1, 2);
    run.pass(5_000);
    let disk = run.0.lock().host(NodeId(1)).disk.fork(0);
    disk.crash_leaving(Survivors::Nothing);
    let mut forked = disk.paths();
    forked.retain(|path| path.starts_with("data/groups/fork-2"));
    assert!(forked.is_empty(), "{forked:?}");
}
