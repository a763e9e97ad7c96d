//! Applying a command does not depend on how rows lie in segments. Two shards get the same log, and
//! each is flushed, merged and restarted at other moments.

mod commands;
mod group;
mod replica;
mod replicated;
mod shared_indexes;
mod sizes;

use commands::Declared;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use replica::{Entry, Replica};
use std::ops::Range;
use vicinal_shard::command::format;
use vicinal_storage::SimDisk;

const SEEDS: Range<u64> = 0..24;
const STEPS: usize = 70;

/// What went wrong in a run.
#[derive(Debug, PartialEq, Eq)]
enum Finding {
    Outcomes(String),
    Rows(String),
    Versions(String),
    Time(String),
}

/// Two shards and the log that both have applied.
struct Twins {
    declared: Declared,
    replicas: [Replica; 2],
    log: Vec<Entry>,
}

impl Twins {
    /// The second shard fills a segment with `max_rows` rows, and the first one never does.
    fn new(disks: [SimDisk; 2], max_rows: u64) -> Self {
        let (declared, [first, second]) = (Declared::new(), disks);
        let replicas =
            [Replica::new(first, &declared, 1 << 20), Replica::new(second, &declared, max_rows)];
        Self { declared, replicas, log: Vec::new() }
    }

    /// Gives both shards the declaration as it is now.
    fn declare(&self) {
        self.replicas.iter().for_each(|replica| replica.declare(&self.declared));
    }

    /// Appends a command to the log, and lets both shards apply it.
    fn commit(&mut self, data: bytes::Bytes) -> Result<&Entry, Finding> {
        let index = self.log.len() as u64 + 1;
        let time = |data| format::decode(data).expect("a command").0.time.order_micros;
        let (before, now) =
            (self.log.last().map_or(0, |last| time(&last.command.data)), time(&data));
        if now <= before {
            return Err(Finding::Time(format!("entry {index} is of {now}, after one of {before}")));
        }
        let command = vicinal_cluster::Committed { index, term: 1, data };
        let [outcome, other] = self.replicas.each_ref().map(|replica| replica.apply(&command));
        if outcome != other {
            return Err(Finding::Outcomes(format!("entry {index}: {outcome:?} and {other:?}")));
        }
        self.log.push(Entry { command, outcome });
        Ok(&self.log[self.log.len() - 1])
    }

    fn restart(&mut self, which: usize) -> Result<(), Finding> {
        self.replicas[which].restart(&self.declared, &self.log).map_err(Finding::Outcomes)
    }

    fn compare(&self) -> Result<(), Finding> {
        let index = self.log.len();
        let [(rows, versions), (other_rows, other_versions)] =
            self.replicas.each_ref().map(Replica::contents);
        if rows != other_rows {
            return Err(Finding::Rows(format!("after entry {index}: {rows:?} and {other_rows:?}")));
        }
        if versions != other_versions {
            let both = format!("after entry {index}: {versions:?} and {other_versions:?}");
            return Err(Finding::Versions(both));
        }
        Ok(())
    }

    fn step(&mut self, random: &mut SmallRng) -> Result<(), Finding> {
        if random.random_ratio(1, 12) {
            self.declared.change(random);
            self.declare();
        }
        let time = self.replicas[random.random_range(0..2)].next_time(random);
        self.commit(self.declared.command(time, random))?;
        for which in 0..2 {
            match random.random_range(0..16) {
                0 => self.replicas[which].freeze(),
                1 | 2 => self.replicas[which].flush(),
                3 => self.replicas[which].merge(),
                4 => self.restart(which)?,
                5 => {
                    self.replicas[which].flush();
                    self.restart(which)?;
                }
                6..=9 => self.replicas[which].work(),
                _ => {}
            }
        }
        self.compare()
    }
}

/// Runs one seed and returns its log.
fn run(seed: u64, disk: impl Fn(u64) -> SimDisk) -> Result<Vec<Entry>, Finding> {
    let mut random = SmallRng::seed_from_u64(seed);
    let mut twins = Twins::new([disk(2 * seed), disk(2 * seed + 1)], random.random_range(5..60));
    (0..STEPS).try_for_each(|_| twins.step(&mut random))?;
    Ok(twins.log)
}

#[test]
fn the_same_commands_give_the_same_rows_versions_and_outcomes() {
    let of_seed =
        |seed| run(seed, SimDisk::new).unwrap_or_else(|what| panic!("seed {seed}: {what:?}"));
    let log: Vec<_> = SEEDS.flat_map(of_seed).collect();
    let happened = |what: &str, test: &dyn Fn(&Entry) -> bool| {
        assert!(log.iter().any(test), "no seed had {what}");
    };
    for kind in commands::KINDS {
        happened(&format!("{kind:?} with an effect"), &|Entry { command, outcome }| {
            let is_of_kind = format::decode(&command.data).is_ok_and(|(of, _)| of.kind == kind);
            is_of_kind
                && outcome.as_ref().is_ok_and(|of| of.inserted + of.replaced + of.deleted > 1)
        });
    }
    happened("a refusal", &|entry| entry.outcome.is_err());
    happened("a row left out", &|entry| {
        entry.outcome.as_ref().is_ok_and(|of| !of.left_out.is_empty())
    });
    happened("a retry", &|Entry { command, outcome }| {
        outcome.as_ref().is_ok_and(|of| of.positions[0].1 < command.index)
    });
}

/// The first finding with a planted bug.
fn finding_with(bug: vicinal_storage::Bug) -> Option<Finding> {
    let disk = |seed| {
        let disk = SimDisk::new(seed);
        disk.plant(Some(bug));
        disk
    };
    SEEDS.into_iter().find_map(|seed| run(seed, disk).err())
}

#[test]
fn the_planted_bug_versions_by_layout_is_found() {
    let finding = finding_with(vicinal_storage::Bug::VersionsByLayout);
    assert!(matches!(finding, Some(Finding::Versions(_))), "{finding:?}");
}

#[test]
fn the_planted_bug_time_goes_back_is_found() {
    let finding = finding_with(vicinal_storage::Bug::TimeGoesBack);
    assert!(matches!(finding, Some(Finding::Time(_))), "{finding:?}");
}
