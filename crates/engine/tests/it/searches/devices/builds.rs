//! Builds of indexes that a device begins, or does not.

use super::*;
use crate::blocking::Blocking as _;
use crate::fixture::nearest;
use vicinal_engine::Write;
use vicinal_types::{CollectionSpec, IndexCodes, IndexKind, IndexSpec};

const ROWS: i64 = 3_000;

/// An engine with sealed rows and a declared index of the given kind. Does not wait for the build.
fn sealed(device: &Arc<Held>, kind: IndexKind) -> Engine {
    let accelerator: Arc<dyn Accelerator> = device.clone();
    let disk = Arc::new(SimDisk::new(1));
    let options = EngineOptions { accelerator: Some(accelerator), ..options(disk) };
    let engine = Engine::open(options).expect("an empty disk");
    let mut spec = spec(Metric::L2);
    spec.indexes.insert("v".into(), IndexSpec { kind, ..IndexSpec::default() });
    engine.create_collection("", spec, None).expect("a right declaration");
    insert(&engine, &range(0..ROWS), 0).expect("rows");
    engine.flush("", NAME, false, &Cancel::never()).expect("a flush");
    engine
}

fn is_indexed(engine: &Engine) -> bool {
    engine.describe("", NAME).expect("it is there").fully_indexed
}

/// Whether the index finds rows by their own vectors.
fn check(engine: &Engine) {
    until("the rows have their index", || is_indexed(engine));
    let hits = (0..ROWS).step_by(37).filter(|id| nearest(engine, *id, 0, 10).contains(id)).count();
    assert!(hits > 75, "{hits} of 82");
}

#[test]
fn devices_begin_the_builds_of_lists_and_graphs() {
    let device = Held::new(Faults::default());
    check(&sealed(&device, IndexKind::IvfFlat));
    assert!(device.trained.load(Ordering::Relaxed) > 0);
    assert!(device.batches().is_empty(), "nothing was searched for that");

    let device = Held::new(Faults::default());
    let engine = sealed(&device, IndexKind::Hnsw);
    check(&engine);
    assert!(device.batches().starts_with(&[1_024, 1_024, 952]), "{:?}", device.batches());
    assert_eq!(engine.stats().devices[0].state.resident, 0, "the room is for searches");
}

#[test]
fn the_cpu_builds_what_a_device_does_not() {
    let broken = Held::new(Faults { seed: 1, failures: 1_000, ..Faults::default() });
    for kind in [IndexKind::IvfFlat, IndexKind::Hnsw] {
        check(&sealed(&broken, kind));
    }
    assert!(broken.trained.load(Ordering::Relaxed) > 0);
    broken.is_broken.store(true, Ordering::Relaxed);
    check(&sealed(&broken, IndexKind::IvfFlat));
}

#[test]
fn an_engine_closes_while_a_device_hangs_in_a_build() {
    for kind in [IndexKind::IvfFlat, IndexKind::Hnsw] {
        let device = Held::new(Faults::default());
        device.hold(true);
        let engine = sealed(&device, kind);
        let is_asked = || device.trained.load(Ordering::Relaxed) + device.batches().len() > 0;
        until("the device is asked", is_asked);
        let closing = engine.clone();
        let thread = std::thread::Builder::new().spawn(move || closing.close()).expect("a thread");
        until("it is closed", || thread.is_finished());
        thread.join().expect("it closes");
        device.hold(false);
    }
}

#[test]
fn a_slow_build_holds_up_no_other_collection() {
    let device = Held::new(Faults::default());
    device.hold(true);
    let engine = sealed(&device, IndexKind::IvfFlat);
    until("the build hangs", || device.trained.load(Ordering::Relaxed) > 0);
    let mut other = CollectionSpec { name: "other".into(), ..spec(Metric::L2) };
    let (kind, codes) = (IndexKind::Hnsw, IndexCodes::None);
    other.indexes.insert("v".into(), IndexSpec { kind, codes, ..IndexSpec::default() });
    engine.create_collection("", other, None).expect("a right declaration");
    for ids in [0..200, 200..400] {
        let rows = Write::Insert(fixture::rows(&range(ids), 0));
        engine.write_blocking("", "other", rows, None).expect("rows");
        engine.flush("", "other", false, &Cancel::never()).expect("a flush");
    }
    until("the other is indexed", || engine.describe("", "other").expect("there").fully_indexed);
    assert!(!is_indexed(&engine));
    device.hold(false);
    check(&engine);
}
