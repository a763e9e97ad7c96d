//! The simulator finds bugs that are planted on purpose.

use super::draw::Draw;
use super::run::Run;
use crate::crash::say;
use vicinal_cluster_tests::find_planted;
use vicinal_storage::{Bug, SimDisk};

/// Seeds that may pass before a bug counts as missed.
const SEEDS: u64 = 100;

/// Bugs that show only after a crash at one of very few calls. A seed seldom hits those, so they are
/// left to the crash harness, which tries every call.
const RARE: [Bug; 5] = [
    Bug::TornTailAccepted,
    Bug::FileNameNotSynced,
    Bug::RemoveBeforeManifest,
    Bug::MovesNotSynced,
    Bug::StageRemovedEarly,
];

#[test]
fn the_simulator_finds_planted_bugs() {
    for bug in Bug::ALL.into_iter().filter(|bug| !RARE.contains(bug)) {
        let (seed, how) = find_planted("engine", bug, 0..SEEDS, |seed, is_on, trace| {
            let disk = SimDisk::new(seed);
            disk.plant(is_on.then_some(bug));
            Run::new((seed, Draw::new(seed)), disk, trace).play();
        });
        say(&format!("{bug:?}, seed {seed}: {how:.100}"));
    }
}
