//! A lone node and its store: sweeps, claims, checks and warm-up, one step at a time.

use super::documents::document;
use super::tiers::{apply, refused, tiered};
use crate::fixture::{
    NAME, contents, flush, insert, nearest, options_without_past, range, sharded,
};
use std::sync::Arc;
use std::time::Duration;
use vicinal_engine::EngineThread::{Apply, Job, Log, Ticker};
use vicinal_engine::{Compaction, Engine, EngineOptions, JobKind, TierOptions};
use vicinal_storage::{Bug, SimDisk, SimObjects, StoreFaults};
use vicinal_types::ErrorKind::{Exhausted, Invalid, Unavailable};
use vicinal_types::{Cancel, Quota, TestClock, Tier};

const HOUR: Duration = Duration::from_secs(3_600);

/// An upload that no segment has come to name.
pub(crate) const GARBAGE: &str = "objects/99-1-0123456789abcdef0123456789abcdef.pack";

/// What outlasts a start of the node.
struct Site {
    disk: SimDisk,
    store: SimObjects,
    clock: Arc<TestClock>,
}

impl Site {
    fn new() -> Self {
        Self { disk: SimDisk::new(1), store: SimObjects::new(1), clock: Arc::default() }
    }

    /// It packs at once, sweeps every hour, and removes garbage at its second sweep.
    fn options(&self) -> EngineOptions {
        let (objects, zero) = (Some(Arc::new(self.store.clone()) as _), Duration::ZERO);
        let tiering = TierOptions { objects, pack_after: zero, keep: zero, ..Default::default() };
        let (clock, compaction) = (Arc::clone(&self.clock) as _, Compaction::Automatic);
        EngineOptions {
            clock,
            compaction,
            tiering,
            ..options_without_past(Arc::new(self.disk.clone()))
        }
    }

    fn start(&self) -> Engine {
        start(self.options())
    }

    /// An engine with a far collection of 500 rows in one pack.
    fn packed(&self) -> Engine {
        let engine = self.start();
        apply(&engine, tiered(Tier::Far, 0)).expect("a far collection");
        insert(&engine, &range(0..500), 0).expect("rows");
        flush(&engine);
        assert_eq!(packs(&self.store).len(), 1);
        engine
    }

    /// Lets an hour pass. Returns why the sweep was skipped.
    fn sweep(&self, engine: &Engine) -> Option<String> {
        settle(engine);
        self.clock.advance(HOUR);
        settle(engine);
        engine.cluster_status().skipped_sweep
    }
}

fn start(options: EngineOptions) -> Engine {
    Engine::open_by_hand(options, settle).expect("a start")
}

/// A round of the ticker, and all that follows from it.
fn settle(engine: &Engine) {
    let jobs =
        [JobKind::Flush, JobKind::Build, JobKind::ScalarBuild, JobKind::Merge, JobKind::Store];
    engine.step(Ticker);
    while [Log, Apply].into_iter().chain(jobs.map(Job)).any(|thread| engine.step(thread)) {}
}

pub(crate) fn packs(store: &SimObjects) -> Vec<String> {
    store.edit(|objects| objects.keys().filter(|name| name.ends_with(".pack")).cloned().collect())
}

pub(crate) fn litter(store: &SimObjects) {
    store.edit(|objects| objects.insert(GARBAGE.into(), "garbage".into()));
}

#[test]
fn an_idle_node_asks_its_store_only_for_sweeps_and_only_once_it_has_used_it() {
    let site = Site::new();
    let engine = site.start();
    litter(&site.store);
    apply(&engine, sharded(1)).expect("a near collection");
    assert_eq!((site.sweep(&engine), site.sweep(&engine), site.store.requests()), (None, None, 0));
    apply(&engine, tiered(Tier::Far, 0)).expect("a far collection");
    let requests = site.store.requests();
    for _ in 0..59 {
        settle(&engine);
        site.clock.advance(HOUR / 60);
    }
    assert_eq!(site.store.requests(), requests);
    assert_eq!((site.sweep(&engine), packs(&site.store).len()), (None, 1));
    assert_eq!((site.sweep(&engine), site.store.removed()), (None, vec![GARBAGE.to_owned()]));
    assert_eq!(document(&site.disk, 0)["owner"]["number"], 3);
}

#[test]
fn a_sweep_is_skipped_with_its_reason_while_the_store_is_away() {
    let site = Site::new();
    let engine = site.start();
    apply(&engine, tiered(Tier::Far, 0)).expect("a far collection");
    site.store.set_faults(StoreFaults { is_away: true, ..StoreFaults::default() });
    assert!(site.sweep(&engine).expect("it is away").contains("the connection was refused"));
    site.store.set_faults(StoreFaults::default());
    let mounted = site.store.edit(std::mem::take);
    assert!(site.sweep(&engine).expect("it is not mounted").contains("lacks its marker"));
    assert!(site.store.edit(|objects| std::mem::replace(objects, mounted).is_empty()));
    assert_eq!(site.sweep(&engine), None);
}

#[test]
fn a_sweep_that_meets_a_drop_at_any_step_is_not_skipped() {
    for steps in 0.. {
        let site = Site::new();
        let engine = site.packed();
        litter(&site.store);
        assert_eq!(site.sweep(&engine), None);
        site.clock.advance(HOUR);
        engine.step(Ticker);
        let step = || [Log, Apply, Job(JobKind::Store)].into_iter().any(|it| engine.step(it));
        let is_over = !(0..steps).all(|_| step());
        engine.drop_collection("", NAME, None).expect("a drop");
        settle(&engine);
        assert_eq!(engine.cluster_status().skipped_sweep, None, "after {steps} steps");
        assert!(site.store.removed().contains(&GARBAGE.to_owned()), "after {steps} steps");
        if is_over {
            assert!(steps > 4, "a sweep has four jobs");
            break;
        }
    }
}

#[test]
fn a_claim_that_was_committed_before_a_crash_gets_its_object_at_the_next_sweep() {
    let site = Site::new();
    let engine = site.start();
    apply(&engine, tiered(Tier::Far, 0)).expect("a far collection");
    settle(&engine);
    site.clock.advance(HOUR);
    assert!(engine.step(Ticker) && engine.step(Job(JobKind::Store)));
    while engine.step(Log) | engine.step(Apply) {}
    // The job that would create the object is cancelled when the engine closes.
    site.store.set_faults(StoreFaults { hangs: true, ..StoreFaults::default() });
    site.disk.power_off();
    drop(engine);
    site.disk.restart();
    site.store.set_faults(StoreFaults::default());
    let has = |number| site.store.edit(|objects| objects.contains_key(&format!("owner/{number}")));
    assert_eq!([1, 2, 3].map(has), [true, false, false]);
    assert_eq!(site.sweep(&site.start()), None);
    assert_eq!([1, 2, 3].map(has), [true; 3]);
}

#[test]
fn a_copy_of_the_directory_stops_all_sweeps_until_a_claim() {
    let site = Site::new();
    apply(&site.start(), tiered(Tier::Far, 0)).expect("a far collection");
    let other = Site { disk: site.disk.fork(2), store: site.store.clone(), clock: Arc::default() };
    let (engine, copy) = (site.start(), start(EngineOptions { random_seed: 2, ..other.options() }));
    litter(&site.store);
    assert_eq!(site.sweep(&engine), None);
    for reason in [other.sweep(&copy), site.sweep(&engine), other.sweep(&copy)] {
        assert!(reason.expect("a conflict").contains("then run `vicinal store claim`"));
    }
    assert!(site.store.edit(|objects| objects.contains_key("CONFLICT")));
    drop(copy);
    assert_eq!(engine.claim_store(&Cancel::never()).expect("a claim"), 3);
    assert_eq!((site.sweep(&engine), packs(&site.store).len()), (None, 1), "counts begin again");
    assert_eq!((site.sweep(&engine), packs(&site.store).len()), (None, 0));
}

#[test]
fn a_pack_stays_while_it_is_named_and_goes_after_its_collection() {
    let site = Site::new();
    drop(site.packed());
    let engine = site.start();
    (0..3).for_each(|_| assert_eq!(site.sweep(&engine), None));
    assert_eq!((contents(&engine).len(), site.store.removed()), (500, vec![]));
    engine.drop_collection("", NAME, None).expect("it is there");
    (0..2).for_each(|_| assert_eq!(site.sweep(&engine), None));
    assert!(site.store.edit(|objects| objects.keys().all(|name| !name.starts_with("objects/"))));
}

#[test]
fn a_shard_that_is_not_open_keeps_its_packs_unless_a_bug_is_planted() {
    let site = Site::new();
    drop(site.packed());
    let is_manifest =
        |path: &std::path::PathBuf| path.to_string_lossy().contains("groups/1/MANIFEST");
    site.disk
        .paths()
        .iter()
        .filter(|it| is_manifest(it))
        .for_each(|it| site.disk.set_contents(it, b"?"));
    let engine = site.start();
    for _ in 0..3 {
        assert!(site.sweep(&engine).expect("it cannot tell").contains("shard 1 is not open"));
    }
    assert_eq!(packs(&site.store).len(), 1);
    site.disk.plant(Some(Bug::SweepSkipsNode));
    (0..2).for_each(|_| assert_eq!(site.sweep(&engine), None));
    assert_eq!(packs(&site.store).len(), 0);
}

#[test]
fn a_store_without_a_marker_is_claimed_only_if_nothing_is_lost_by_that() {
    let site = Site::new();
    let engine = site.packed();
    site.store.edit(std::mem::take);
    refused(engine.claim_store(&Cancel::never()), Invalid, "probably not mounted");
    assert!(site.store.edit(|objects| objects.is_empty()));
    engine.drop_collection("", NAME, None).expect("it is there");
    assert_eq!(engine.claim_store(&Cancel::never()).expect("nothing is named"), 2);
    apply(&engine, tiered(Tier::Far, 0)).expect("the store is marked anew");
}

#[test]
fn a_check_of_the_store_names_each_damaged_pack_with_its_collection() {
    let (site, cancel) = (Site::new(), Cancel::never());
    let engine = site.packed();
    let (object, id) =
        (packs(&site.store).remove(0), engine.collection("", NAME).expect("there").id);
    let whole = site.store.edit(|objects| objects[&object].clone());
    let verified = engine.verify_store(None, &cancel).expect("a check");
    assert_eq!((verified.packs, verified.bytes, verified.damaged), (1, whole.len() as u64, vec![]));
    let flipped = [&[whole[0] ^ 1], &whole[1..]].concat();
    for (found, problem) in [(Some(flipped), "SHA-256"), (None, "the store has no")] {
        site.store.edit(|objects| match found {
            Some(found) => objects.insert(object.clone(), found.into()),
            None => objects.remove(&object),
        });
        let damaged = engine.verify_store(Some(id), &cancel).expect("a check").damaged;
        let named: Vec<_> =
            damaged.iter().map(|it| (&it.object, &*it.database, &*it.collection)).collect();
        assert_eq!(named, [(&object, "default", NAME)]);
        assert!(damaged[0].problem.contains(problem), "{damaged:?}");
    }
    let other = vicinal_types::CollectionSpec { name: "other".into(), ..sharded(1) };
    let other = engine.create_collection("", other, None).expect("a near collection");
    assert_eq!(engine.verify_store(Some(other), &cancel).expect("a check"), Default::default());
    site.store.edit(std::mem::take);
    refused(engine.verify_store(None, &cancel), Unavailable, "lacks its marker");
}

#[test]
fn a_warmed_collection_is_searched_without_the_store_and_counts_as_memory() {
    let site = Site::new();
    drop(site.packed());
    let engine = site.start();
    let warm = |name| engine.collection("", name).expect("it is there").warm(&Cancel::never());
    let warmed = warm(NAME).expect("it is far").remove(0).warmed.expect("the store answers");
    assert!(warmed.far_bytes > 8_000 && warmed.loaded_bytes == warmed.far_bytes, "{warmed:?}");
    let requests = site.store.requests();
    assert_eq!((nearest(&engine, 7, 0, 1), site.store.requests()), (vec![7], requests));
    let l1_bytes = engine.tier_figures().expect("it has a store").l1_bytes;
    assert!(l1_bytes >= 8_000 && engine.stats().memory.contains(&("far pieces in L1", l1_bytes)));
    apply(&engine, vicinal_types::CollectionSpec { name: "other".into(), ..sharded(1) })
        .expect("near");
    refused(warm("other"), Invalid, "is near, so it has nothing to load");
}

#[test]
fn the_quota_of_disk_counts_packs() {
    let site = Site::new();
    let near_bytes = site.packed().stats().collections[0].file_bytes;
    let far_bytes =
        site.store.edit(|all| all.iter().find(|it| it.0.ends_with(".pack")).map(|it| it.1.len()));
    let far_bytes = far_bytes.expect("a pack") as u64;
    for (disk_bytes, is_taken) in
        [(near_bytes + far_bytes - 1, false), (near_bytes + 2 * far_bytes, true)]
    {
        let mut options = site.options();
        let quota = Quota { disk_bytes: Some(disk_bytes), ..Quota::default() };
        options.quotas.collections.insert(NAME.to_owned(), quota);
        let engine = start(options);
        let refusal = insert(&engine, &[1_000], 0).err().map(|error| error.kind());
        assert_eq!(refusal, (!is_taken).then_some(Exhausted));
        assert!(engine.cluster_status().nodes[0].disk_bytes < near_bytes + far_bytes);
    }
}
