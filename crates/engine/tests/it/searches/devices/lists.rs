//! Searches that a device answers from the lists of an index.

use super::*;
use vicinal_types::{Effort, IndexKind, IndexSpec};

const ROWS: i64 = 3_000;

/// An engine with an index of lists that should take the CPU long.
fn engine(accelerator: Option<Arc<dyn Accelerator>>) -> Engine {
    let mut machine = MachineProfile::TYPICAL;
    machine.kernels.iter_mut().for_each(|kernel| kernel.time.base_nanos = 100_000.0);
    let disk = Arc::new(SimDisk::new(1));
    let searches_waiting_max = Duration::from_secs(3_600);
    let options = EngineOptions { machine, accelerator, searches_waiting_max, ..options(disk) };
    let engine = Engine::open(options).expect("an empty disk");
    let mut spec = spec(Metric::L2);
    let kind = IndexKind::IvfFlat;
    spec.indexes.insert("v".into(), IndexSpec { kind, ..IndexSpec::default() });
    engine.create_collection("", spec, None).expect("a right declaration");
    insert(&engine, &range(0..ROWS), 0).expect("rows");
    flush(&engine);
    engine
}

/// A search with a fixed number of lists. With a recall target, the number would depend on what
/// each engine has learned.
fn search(first: i64, queries: i64) -> Search {
    Search { effort: Effort::Candidates(8), ..super::search(first, queries) }
}

#[test]
fn lists_on_a_device_answer_as_those_of_the_cpu() {
    let (alone, device) = (engine(None), Held::new(Faults::default()));
    device.is_slow.store(true, Ordering::Relaxed);
    let engine = engine(Some(device.clone()));
    let listed = || device.listed.load(Ordering::Relaxed);
    until("the lists are searched on the device", || {
        found(&engine, &search(1, 1));
        // The lists are first timed with three batches, twice each.
        listed() > 6
    });
    let (before, batches) = (listed(), device.batches().len());
    for first in (0..ROWS - 7).step_by(271) {
        for queries in [1, 7] {
            let search = search(first, queries);
            assert_eq!(found(&engine, &search), found(&alone, &search), "{search:?}");
        }
    }
    assert!(listed() > before && device.batches().len() == batches);
    // Under a filter all rows are compared.
    let few = RowFilter::new(Expression::parse("number < 20000").expect("a condition"));
    let filtered = Search { filter: Some(few), ..search(1, 7) };
    let before = listed();
    found(&engine, &filtered);
    assert_eq!(listed(), before);
}
