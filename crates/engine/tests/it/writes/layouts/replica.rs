//! One shard without a node around it. The test is its log.

use super::commands::{COLLECTION, Declared, IDS};
use rand::RngExt as _;
use rand::rngs::SmallRng;
use std::fmt::Debug;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use vicinal_cluster::Committed;
use vicinal_exec::{PoolOptions, Pools, Topology};
use vicinal_planner::{MachineProfile, Writes};
use vicinal_segment::{MemoryBudget, MemoryOptions, SegmentView, Wanted, fetch, source};
use vicinal_shard::command::{CommandClock, CommandTime};
use vicinal_shard::{
    Applied, Background, BackgroundOptions, DiskRoom, JobKind, Shard, ShardLog, ShardOptions,
};
use vicinal_storage::{Disk, SimDisk};
use vicinal_types::{GroupId, Ids, RowBatch, TestClock, Threads, Version};

pub(super) const JOBS: [JobKind; 6] = [
    JobKind::Flush,
    JobKind::Build,
    JobKind::SideBuild,
    JobKind::Merge,
    JobKind::Grow,
    JobKind::ScalarBuild,
];

/// A command of the log, with the outcome that it had at first.
pub(super) struct Entry {
    pub(super) command: Committed,
    pub(super) outcome: Applied,
}

/// A shard with its own disk and clock. Its background jobs run only when the test says so.
pub(super) struct Replica {
    disk: SimDisk,
    max_rows: u64,
    background: Arc<Background>,
    shard: Arc<Shard>,
    /// The entries up to here were in files at the start, and are not applied again.
    purged: u64,
    /// Begins at the same wall time with every start, so it goes back.
    clock: Arc<TestClock>,
    times: CommandClock,
}

impl Replica {
    pub(super) fn new(disk: SimDisk, declared: &Declared, max_rows: u64) -> Self {
        let (files, dir): (Arc<dyn Disk>, _) = (Arc::new(disk.clone()), PathBuf::from("shard"));
        let background = background(DiskRoom::new(Arc::clone(&files), dir.clone(), 0));
        let clock = Arc::new(TestClock::default());
        let options = ShardOptions {
            replicas: None,
            group: GroupId(1),
            collection: COLLECTION,
            settings: declared.settings(max_rows),
            disk: files,
            dir,
            clock: clock.clone(),
            background: Arc::downgrade(&background),
            log: ShardLog { on_durable: Box::new(|_| {}), is_purged: Box::new(|_| true) },
        };
        let (shard, durable) = Shard::open(options).expect("what is on disk opens");
        let times = CommandClock::new(clock.clone());
        Self { disk, max_rows, background, shard, purged: durable.index, clock, times }
    }

    pub(super) fn declare(&self, declared: &Declared) {
        self.shard.set_settings(declared.settings(self.max_rows));
    }

    /// Lets some seconds pass, and gives the time of a command that this replica proposes.
    pub(super) fn next_time(&self, random: &mut SmallRng) -> CommandTime {
        self.clock.advance(Duration::from_secs(random.random_range(0..8)));
        self.times.next(self.shard.applied_micros())
    }

    pub(super) fn apply(&self, command: &Committed) -> Applied {
        self.shard.apply(std::slice::from_ref(command)).remove(0)
    }

    /// Cuts the power, starts again with the newest declaration, and applies the rest of the log.
    /// Each command must have the outcome that it had before.
    pub(super) fn restart(&mut self, declared: &Declared, log: &[Entry]) -> Result<(), String> {
        self.disk.power_off();
        self.stop();
        self.disk.restart();
        *self = Self::new(self.disk.clone(), declared, self.max_rows);
        let tail: Vec<_> = log.iter().filter(|entry| entry.command.index > self.purged).collect();
        let commands: Vec<_> = tail.iter().map(|entry| entry.command.clone()).collect();
        for (Entry { command, outcome }, again) in tail.into_iter().zip(self.shard.apply(&commands))
        {
            if *outcome != again {
                return Err(format!("entry {}: {outcome:?}, replayed {again:?}", command.index));
            }
        }
        Ok(())
    }

    /// Freezes the growing segment, without writing its file.
    pub(super) fn freeze(&self) {
        self.shard.freeze();
    }

    /// Runs one waiting job of each kind, and queues the merges that are due. So later commands
    /// meet flushes and merges that are half done.
    pub(super) fn work(&self) {
        for kind in JOBS {
            self.background.step(kind);
        }
        self.shard.request_merges(Writes::Quiet);
    }

    /// Puts all rows into files, with their indexes.
    pub(super) fn flush(&self) {
        self.shard.freeze();
        self.work_until(|shard| {
            shard.request_flush();
            shard.indexes().request_builds();
            let is_indexed = |segment: &SegmentView| match segment {
                SegmentView::Sealed(sealed) => shard.indexes().is_indexed(sealed),
                SegmentView::Memory(memory) => !memory.is_frozen,
            };
            shard.view().segments.iter().all(is_indexed)
        });
    }

    pub(super) fn merge(&self) {
        self.flush();
        self.work_until(|shard| {
            shard.indexes().request_builds();
            shard.request_merges(Writes::Quiet);
            !shard.merges().are_due().expect("room for merges")
        });
    }

    /// The rows with ids below [`IDS`], by id, and their versions.
    pub(super) fn contents(&self) -> (impl PartialEq + Debug + use<>, Vec<Version>) {
        let (view, places) = self.shard.locate(&Ids::Int((0..IDS).collect()));
        let sources = places.iter().map(|place| source(&view, place.segment, place.row));
        let versions = sources.clone().map(|(rows, row)| rows.versions.get(row)).collect();
        let schema = &self.shard.settings().schema;
        let RowBatch { ids, vectors, null_vectors, scalars } =
            fetch(schema, &Wanted::exported(schema), sources);
        ((ids, vectors, null_vectors, scalars), versions)
    }

    pub(super) fn growing_bytes(&self) -> u64 {
        self.shard.growing_bytes()
    }

    fn work_until(&self, is_done: impl Fn(&Arc<Shard>) -> bool) {
        for _ in 0..1_000 {
            if is_done(&self.shard) {
                return;
            }
            for kind in JOBS {
                self.background.step(kind);
            }
        }
        panic!("the jobs do not end");
    }

    fn stop(&self) {
        self.shard.stop();
        self.background.stop();
    }
}

impl Drop for Replica {
    fn drop(&mut self) {
        self.stop();
    }
}

pub(super) fn background(disk_room: Arc<DiskRoom>) -> Arc<Background> {
    let threads = PoolOptions { search_threads: 1, build_threads: 1, pin: false };
    let background = Background::new(BackgroundOptions {
        tiers: crate::fixture::no_tiers(),
        threads: Threads::ByHand,
        flush_workers: 1,
        build_workers: 1,
        jobs_waiting_max: 64,
        hot_index_bytes: 0,
        partial_index_bytes: 0,
        machine: MachineProfile::TYPICAL,
        pools: Arc::new(Pools::new(&Topology::detect(), &threads).expect("threads")),
        budget: Arc::new(MemoryBudget::new(&MemoryOptions::default())),
        disk_room,
        devices: None,
    });
    Arc::new(background.expect("threads"))
}
