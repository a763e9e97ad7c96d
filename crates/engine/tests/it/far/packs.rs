//! One pack that is lost, damaged, archived or slow costs its own rows, and no others.

use super::twins::{Twins, assert_same, assert_same_rows, exact, renumber, rows, spec};
use crate::blocking::Blocking as _;
use crate::fixture::filter;
use std::collections::BTreeSet;
use std::ops::Range;
use vicinal_cluster_tests::{Trace, sweep};
use vicinal_engine::{Get, Search, Write};
use vicinal_storage::ObjectFault;
use vicinal_types::{Cancel, Ids, Metric, Result, RowBatch, RowId, Tier};
use xxhash_rust::xxh3::xxh3_64;

const SEGMENT_ROWS: i64 = 40;

fn packs(twins: &Twins) -> BTreeSet<String> {
    twins.store.edit(|all| all.keys().filter(|name| name.ends_with(".pack")).cloned().collect())
}

fn get(twins: &Twins, name: &str, ids: Vec<i64>) -> Result<RowBatch> {
    let get = Get { ids: Ids::Int(ids), columns: vec!["**".into()], partial_ok: false };
    Ok(twins.engine.collection("", name)?.get(&get, &Cancel::never())?.rows)
}

/// Three far segments, and another far collection. Returns the pack that has these rows.
fn fill(own: &Range<i64>) -> (Twins, String) {
    let (twins, mut pack) = (Twins::with(Metric::L2, SEGMENT_ROWS), None);
    let mut known = BTreeSet::new();
    for start in [0, SEGMENT_ROWS, 2 * SEGMENT_ROWS] {
        if start > 0 {
            twins.add(start..start + SEGMENT_ROWS);
        }
        let before = std::mem::replace(&mut known, packs(&twins));
        pack = pack.or(known.difference(&before).next().filter(|_| start == own.start).cloned());
    }
    let Twins { engine, .. } = &twins;
    engine.create_collection("", spec("other", Metric::L2, Tier::Far), None).expect("a new name");
    engine.write_blocking("", "other", Write::Insert(rows(0..9)), None).expect("rows");
    engine.flush("", "other", true, &Cancel::never()).expect("a healthy store");
    (twins, pack.expect("each segment has a pack"))
}

fn run(seed: u64, _: &mut Trace) {
    let draw =
        |nth: u64, end: i64| (xxh3_64(&(seed * 8 + nth).to_le_bytes()) >> 1).cast_signed() % end;
    let start = draw(0, 3) * SEGMENT_ROWS;
    let own = start..start + SEGMENT_ROWS;
    let (twins, pack) = fill(&own);
    let damaged = ObjectFault::Damaged(draw(1, i64::MAX).cast_unsigned());
    let faults = [ObjectFault::Lost, damaged, ObjectFault::Archived, ObjectFault::Slow];
    let fault = faults[usize::try_from(seed % 4).expect("it is small")];
    // This update is only in the log when the pack breaks.
    let (updated, deleted) = (start + draw(2, 20), start + 20 + draw(3, 20));
    twins.write(&renumber(&format!("id == {updated}"), 777));
    twins.store.set_object_fault(&pack, Some(fault));
    let twins = twins.cold();
    twins.write(&Write::DeleteWhere(filter(&format!("id == {deleted}"))));

    let never = Cancel::never();
    let verified = twins.engine.verify_store(None, &never).expect("the store is there");
    let [broken] = &verified.damaged[..] else { panic!("{fault:?}: {verified:?}") };
    assert_eq!((&*broken.object, &*broken.collection), (&*pack, "far"));
    let is_named = |id: &i64| broken.lost.iter().any(|(lost, _)| *lost == RowId::Int(*id));
    let (lost, others): (Vec<_>, Vec<_>) = (0..3 * SEGMENT_ROWS).partition(is_named);
    assert_eq!(broken.lost_rows, Some(lost.len() as u64), "{fault:?}");
    assert!(lost.iter().all(|id| own.contains(id) && ![updated, deleted].contains(id)), "{lost:?}");
    assert!(fault == damaged || lost.len() == own.clone().count() - 2, "{fault:?}: {lost:?}");
    if let Some(id) = lost.first() {
        get(&twins, "far", vec![*id]).expect_err("a lost row is no answer");
    }

    let [far, near] = ["far", "near"].map(|name| get(&twins, name, others.clone()));
    assert_same(&far.expect("all other rows are served"), &near.expect("near rows"));
    assert_eq!(get(&twins, "other", (0..9).collect()).expect("its pack is whole").ids.len(), 9);
    let partial = twins.search("far", Search { partial_ok: true, ..exact(1, 10) });
    assert_eq!(partial.expect("an answer of the rest").results[0].scores.len(), 10);
    twins.write(&renumber(&format!("id < {} or id >= {}", own.start, own.end), 5));
    twins.add(500..510);

    // Writing the lost rows again heals the collection.
    for id in lost {
        twins.write(&Write::Upsert(rows(id..id + 1)));
    }
    assert_same_rows(&twins.cold().engine);
}

#[test]
fn one_broken_pack_costs_only_its_rows() {
    sweep("one broken pack", 8, &[], run);
}
