//! The schedule of backups on the test clock, and the meaning of `latest`.

#![expect(clippy::unwrap_used, reason = "the steps of a test")]

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use vicinal_config::{KeepConfig, SnapshotsConfig, StorageConfig};
use vicinal_engine::{Compaction, Engine, EngineOptions, RestoreAs, Write};
use vicinal_snapshots::{Create, Extent, Job, Listed, Restore, Snapshots};
use vicinal_storage::{Bug, Disk as _, FileDisk, SimDisk, read_file, replace_file};
use vicinal_types::{
    Cancel, CollectionSpec, Column, ColumnId, ElementType, IdType, Ids, Metric, Result, RowBatch,
    Schema, SystemClock, TestClock, VectorInput, VectorType,
};

/// An engine that takes a backup every four hours.
struct Site {
    engine: Engine,
    snapshots: Snapshots,
}

impl Site {
    fn new(number: u8, store: &Path, clock: &Arc<TestClock>, bug: Option<Bug>) -> Self {
        let disk = Arc::new(SimDisk::new(1));
        disk.plant(bug);
        let mut options = EngineOptions::new(disk, "data".into(), Arc::new(SystemClock));
        (options.compaction, options.pin_threads) = (Compaction::OnRequest, false);
        (options.disk_reserve_bytes, options.entropy) = (0, [number; _]);
        Self::of(Engine::open(options).unwrap(), store, clock)
    }

    fn of(engine: Engine, store: &Path, clock: &Arc<TestClock>) -> Self {
        let (store, keep) =
            (store.display().to_string(), KeepConfig { last: 3, days: 3, weeks: 3 });
        let config = SnapshotsConfig { store, keep, every_s: 4 * 3_600, ..Default::default() };
        let storage = StorageConfig { disk_reserve_bytes: 0, ..Default::default() };
        Self { snapshots: Snapshots::new(engine.clone(), clock.clone(), config, &storage), engine }
    }

    /// Adds a collection with one row.
    fn add(&self, name: &str) {
        let kind = VectorType::new(1, ElementType::F32, Metric::L2).unwrap();
        let schema = Schema::new(IdType::Int64, vec![Column::vector(ColumnId(1), "v", kind)]);
        self.engine
            .create_collection("", CollectionSpec::new(name, schema.unwrap()), None)
            .unwrap();
        let vectors = vec![(ColumnId(1), VectorInput::Floats(vec![1.0]))];
        let rows =
            RowBatch { ids: Ids::Int(vec![1]), vectors, scalars: vec![], null_vectors: vec![] };
        self.engine
            .collection("", name)
            .unwrap()
            .write_blocking(Write::Insert(rows), None)
            .unwrap();
    }

    async fn tend(&self) -> Result<()> {
        self.snapshots.tend(&Cancel::never()).await
    }

    /// The hour of each snapshot.
    async fn hours(&self) -> Vec<u64> {
        let hour = |of: &Listed| {
            (of.manifest().unwrap().created_us - TestClock::EPOCH_MICROS) / 3_600_000_000
        };
        self.snapshots.list("").await.unwrap().iter().map(hour).collect()
    }

    /// Restores `latest`, and says of each collection whether it was there.
    async fn restore(&self, collection: Option<String>) -> Result<Vec<bool>> {
        let ([store, snapshot], everything) = (Default::default(), collection.is_none());
        let mut wanted = Restore {
            store,
            snapshot,
            collection,
            to: RestoreAs::default(),
            aliases: everything,
            everything,
        };
        self.snapshots.resolve_latest(&mut wanted, &|_| true).await?;
        Ok(self.snapshots.restore(wanted, job()).await?.iter().map(|it| it.was_there).collect())
    }
}

fn job() -> Arc<Job> {
    Arc::new(Job::new(Cancel::never(), Arc::new(SystemClock), 0))
}

fn damage_all(files: &Path) {
    let below = |of: &Path| Vec::from_iter(FileDisk.list(of).unwrap().iter().map(|it| of.join(it)));
    for path in below(files).iter().flat_map(|folder| below(folder)) {
        replace_file(&FileDisk, &path, &vec![0; read_file(&FileDisk, &path).unwrap().len()])
            .unwrap();
    }
}

/// The hours of the snapshots after two weeks from a Thursday. None if one went for a damaged one.
async fn two_weeks(bug: Option<Bug>) -> Option<Vec<u64>> {
    let (directory, clock) = (tempfile::tempdir().unwrap(), Arc::default());
    let [store, away] = ["store", "away"].map(|name| directory.path().join(name));
    let [mut site, other] = [1, 2].map(|number| Site::new(number, &store, &clock, bug));
    site.add("docs");
    other.add("docs");
    other.tend().await.unwrap();
    let ([url, label], databases) = (Default::default(), vec![String::new()]);
    let manual =
        Create { store: url, label, databases, collections: vec![], extent: Extent::Cluster };
    site.snapshots.create(manual, job()).await.unwrap();
    for minute in (0..14 * 24 * 60).step_by(5) {
        match (minute / 60, minute % 60) {
            (86, 0) => {
                FileDisk.rename(&store, &away).unwrap();
                FileDisk.create_new(&store).unwrap();
            }
            (100, 0) => {
                let backups = site.snapshots.backups().unwrap();
                assert_eq!((backups.age_s, backups.failure_count), (16 * 3_600, 12 * 12));
                FileDisk.remove(&store).and_then(|()| FileDisk.rename(&away, &store)).unwrap();
            }
            (130, 0) => site = Site::of(site.engine, &store, &clock),
            (168, 0) => {
                damage_all(&store.join("files"));
                let (before, outcome) = (site.hours().await, site.tend().await);
                site.hours().await.starts_with(&before).then_some(())?;
                assert!(outcome.unwrap_err().to_string().contains("does not verify"));
            }
            (300, 0) => site.add("later"),
            _ => {}
        }
        assert_eq!(site.tend().await.is_err(), (88..100).contains(&(minute / 60)), "{minute}");
        clock.advance(Duration::from_secs(300));
    }
    // Two unrelated clusters have a collection `docs`, and only one has `later`.
    let third = Site::new(3, &store, &clock, None);
    assert!(third.restore(None).await.unwrap_err().to_string().contains("may mean different"));
    assert_eq!(third.restore(Some("later".into())).await.unwrap(), [false]);
    Some(site.hours().await)
}

#[tokio::test]
async fn two_weeks_leave_the_backups_of_keep_and_the_planted_bug_is_caught_72() {
    assert_eq!(two_weeks(None).await.unwrap(), [0, 0, 84, 260, 284, 308, 324, 328, 332]);
    assert_eq!(two_weeks(Some(Bug::BackupsGoUnverified)).await, None);
}

#[tokio::test]
async fn the_backup_of_a_half_restored_cluster_is_not_the_latest_72() {
    let (store, clock) = (tempfile::tempdir().unwrap(), Arc::default());
    let [lost, new, third] = [1, 2, 3].map(|number| Site::new(number, store.path(), &clock, None));
    ["a", "b"].iter().for_each(|name| lost.add(name));
    lost.engine.set_alias("", "current", "a", None).unwrap();
    lost.engine.create_database("empty", Some(b"notes"), None).unwrap();
    lost.tend().await.unwrap();
    third.add("a");
    assert!(third.restore(None).await.unwrap_err().to_string().contains("exists"));
    clock.advance(Duration::from_secs(1));
    new.restore(Some("a".into())).await.unwrap();
    new.tend().await.unwrap();
    assert!(third.restore(None).await.unwrap_err().to_string().contains("lacks `default/b`"));
    assert_eq!(new.restore(None).await.unwrap(), [true, false]);
    assert_eq!(new.engine.collection("", "current").unwrap().spec.name, "a");
    assert_eq!(new.engine.database("empty").unwrap().notes.bytes(), b"notes");
}
