//! A store that is away, hangs, is full or is damaged.

use super::twins::{ROWS, Twins, assert_same_rows, exact, query, renumber, rows, spec, tiers_of};
use crate::blocking::Blocking;
use crate::cluster::rig::until;
use crate::fixture::filter;
use std::sync::{Arc, mpsc};
use std::time::Duration;
use vicinal_engine::{Get, Scroll, Search, Stage, StageKind, TreeSearch, Write};
use vicinal_storage::{SimDisk, SimObjects, SimPieceCache, StoreFaults};
use vicinal_types::{Cancel, Clock as _, Effort, ErrorKind, Ids, Metric, SystemClock, Tier};

const AWAY: StoreFaults =
    StoreFaults { one_in: 0, is_away: true, hangs: false, is_full: false, denies: false };

#[test]
fn without_the_store_all_goes_on_that_does_not_miss() {
    let twins = Twins::new().cold();
    twins.work(query(1, 10));
    twins.store.set_faults(AWAY);
    twins.work(query(1, 10));
    twins.write(&Write::Insert(rows(ROWS..ROWS + 30)));
    twins.write(&Write::DeleteWhere(filter("number == 77")));
    assert_eq!(twins.search("far", exact(2, 10)).unwrap_err().kind(), ErrorKind::Unavailable);
    let refused =
        twins.engine.write_blocking("", "far", renumber("number == 2", 9), None).unwrap_err();
    assert!(
        refused.kind() == ErrorKind::Unavailable
            && refused.to_string().contains("nothing was changed"),
        "{refused}"
    );

    let partial = twins.search("far", Search { partial_ok: true, ..exact(2, 10) }).unwrap();
    assert!(partial.results[0].scores.len() == 10 && partial.report.recall.is_none());
    assert!(
        partial.missing.len() == 1 && partial.missing[0].contains("store"),
        "{:?}",
        partial.missing
    );
    let (far, columns) = (twins.engine.collection("", "far").unwrap(), vec!["text".to_owned()]);
    let got = far.get(
        &Get { ids: Ids::Int(vec![3, ROWS]), columns: columns.clone(), partial_ok: true },
        &Cancel::never(),
    );
    assert!(got.is_ok_and(|page| page.rows.ids.len() == 1 && page.missing.len() == 1));
    let scroll = Scroll {
        cursor: Vec::new(),
        limit: 99,
        bytes_max: None,
        columns,
        filter: None,
        order_by: None,
        partial_ok: true,
    };
    let page = twins.engine.scroll_where("", "far", &scroll, &Cancel::never()).unwrap();
    assert!(page.rows.ids.len() == 30 && page.missing.len() == 1 && page.next.is_none());

    let error = twins.engine.flush("", "far", true, &Cancel::never()).unwrap_err();
    assert!(error.to_string().contains("could not move to its tier"), "{error}");
    assert_eq!(tiers_of(&twins.engine), (1, 1));
    twins.store.set_faults(StoreFaults::default());
    until("the store is tried again", || {
        twins.engine.flush("", "far", true, &Cancel::never()).is_ok()
    });
    assert_eq!(tiers_of(&twins.engine), (2, 0));
    assert_same_rows(&twins.engine);
}

#[test]
fn a_full_store_or_wrong_keys_leave_segments_near_and_say_why() {
    let twins = Twins::with(Metric::L2, 50);
    twins.write(&Write::Insert(rows(50..90)));
    let none = StoreFaults::default();
    for (faults, cause) in [
        (StoreFaults { is_full: true, ..none }, "no room"),
        (StoreFaults { denies: true, ..none }, "403"),
    ] {
        twins.store.set_faults(faults);
        let error = twins.engine.flush("", "far", true, &Cancel::never()).unwrap_err();
        assert!(
            error.kind() == ErrorKind::Unavailable && error.to_string().contains(cause),
            "{error}"
        );
        assert_eq!(tiers_of(&twins.engine), (1, 1));
    }
}

#[test]
fn a_damaged_l2_is_a_miss_and_a_damaged_pack_is_named() {
    let twins = Twins::with(Metric::L2, 500);
    twins.assert_same_answer(&exact(1, 10));
    twins.l2.flip_bits(1);
    let twins = twins.restart(|_| ());
    assert!(twins.assert_same_answer(&exact(1, 10)).report.far.unwrap().requests > 0);

    let name = twins.store.edit(|objects| {
        let (name, bytes) = objects.iter_mut().find(|(name, _)| name.ends_with(".pack")).unwrap();
        *bytes = [&bytes[..99], &[!bytes[99]], &bytes[100..]].concat().into();
        name.clone()
    });
    let twins = twins.cold();
    let error = twins.search("far", exact(1, 10)).unwrap_err();
    assert!(error.kind() == ErrorKind::Corrupt && error.to_string().contains(&name), "{error}");
    twins.add(500..1_000);
    let _fails_once = twins.engine.compact("", "far", &Cancel::never());
    assert_eq!(tiers_of(&twins.engine), (2, 0), "a damaged pack is not merged");
    twins.write(&Write::DeleteWhere(filter("id < 500")));
    until("the damaged segment is gone", || {
        twins.engine.compact("", "far", &Cancel::never()).is_ok()
    });
    twins.assert_same_answer(&exact(1, 10));

    twins.store.edit(|objects| objects.clear());
    let error = twins.cold().search("far", exact(1, 10)).unwrap_err();
    assert!(
        error.kind() == ErrorKind::Unavailable && error.to_string().contains("mounted"),
        "{error}"
    );
}

#[test]
fn while_the_store_hangs_near_searches_and_hits_of_l2_get_through() {
    let twins = Twins::new().cold();
    twins.work(query(1, 10));
    let twins = twins.restart(|_| ());
    twins.store.set_faults(StoreFaults { hangs: true, ..StoreFaults::default() });
    let (sender, receiver) = mpsc::channel();
    for number in 0..100 {
        let sender = sender.clone();
        let search = Search { columns: vec!["text".into()], ..query(100 + number, 10) };
        let done = Box::new(move |answer| sender.send(answer).unwrap());
        twins.engine.collection("", "far").unwrap().search(search, Cancel::never(), done);
    }
    twins.search("near", query(1, 10)).unwrap();
    assert_eq!(twins.work(query(1, 10)).store.hits, 0);
    assert!(receiver.try_recv().is_err(), "the others wait");
    twins.store.set_faults(StoreFaults::default());
    assert!(receiver.iter().take(100).all(|answer| answer.is_ok()));

    let twins = twins.cold();
    twins.store.set_faults(StoreFaults { hangs: true, ..StoreFaults::default() });
    let soon =
        Cancel::new(Arc::new(SystemClock), Some(SystemClock.now() + Duration::from_millis(50)));
    assert_eq!(
        twins.engine.search_blocking("", "far", query(1, 10), soon).unwrap_err().kind(),
        ErrorKind::Deadline
    );

    // A node that stops ends the waits of requests without a deadline.
    let (sender, receiver) = mpsc::channel();
    let done = Box::new(move |answer| sender.send(answer).unwrap());
    twins.engine.collection("", "far").unwrap().search(query(1, 10), Cancel::never(), done);
    twins.engine.close();
    assert!(!receiver.recv().is_ok_and(|answer| answer.is_ok()));
}

#[test]
fn costly_far_trees_wait_in_the_search_queue_and_hold_up_no_near_search() {
    let (twins, pause) = (Twins::new(), Arc::new(std::sync::Mutex::new(())));
    let start = |twins: &Twins, name: &str| {
        let tree = |number| {
            Stage::new(
                StageKind::Dense("v".into(), query(number, 1).queries, Effort::Exact),
                Vec::new(),
            )
        };
        let search = TreeSearch {
            trees: (0..64).map(tree).collect(),
            common: query(0, 5),
            highlight: false,
            page: vicinal_engine::ResultPage::default(),
            explain: None,
        };
        let ((sender, receiver), pause) = (mpsc::channel(), Arc::clone(&pause));
        let done = Box::new(move |answer: vicinal_types::Result<_>| {
            drop(answer.is_ok().then(|| pause.lock()));
            sender.send(answer.map(|_| std::thread::current().name().unwrap().to_owned())).unwrap();
        });
        twins.engine.collection("", name).unwrap().search_trees(search, &[], Cancel::never(), done);
        receiver
    };
    start(&twins, "far").recv().unwrap().unwrap();
    let thread = start(&twins, "far").recv().unwrap().unwrap();
    assert!(thread.starts_with("search"), "what L1 has is computed by {thread}");

    let twins = twins.cold();
    twins.store.set_faults(StoreFaults { hangs: true, ..StoreFaults::default() });
    // The only search thread pauses, so all are in its queue at once.
    let (paused, _first) = (pause.lock(), start(&twins, "near"));
    let far = Vec::from_iter((0..16).map(|_| start(&twins, "far")));
    let near = start(&twins, "near");
    drop(paused);
    assert!(near.recv().unwrap().unwrap().starts_with("search"));
    until("waiting for the store takes no room in the queue", || {
        twins.engine.stats().admission.nanos == 0
    });
    assert!(far.iter().all(|answer| answer.try_recv().is_err()), "the others wait");
    twins.store.set_faults(StoreFaults::default());
    assert!(far.iter().all(|answer| answer.recv().unwrap().unwrap().starts_with("far")));
}

#[test]
fn a_log_is_replayed_without_the_store() {
    let twins = Twins::with(Metric::L2, 500);
    twins.write(&renumber("number < 5", 9));
    twins.store.set_faults(AWAY);
    let twins = twins.cold();
    assert_eq!(twins.engine.count("", "far").ok(), twins.engine.count("", "near").ok());
    twins.write(&Write::Insert(rows(500..510)));
    twins.store.set_faults(StoreFaults::default());
    assert_same_rows(&twins.restart(|_| ()).engine);
}

#[test]
fn a_store_that_ignores_conditions_gets_no_pack() {
    let store = SimObjects::new(1);
    store.ignore_conditions();
    let twins = Twins { store, disk: SimDisk::new(2), ..Twins::with(Metric::L2, 1) }.cold();
    let error =
        twins.engine.create_collection("", spec("far", Metric::L2, Tier::Far), None).unwrap_err();
    assert!(error.to_string().contains("conditional"), "{error}");
    assert!(twins.store.edit(|all| all.keys().all(|name| !name.ends_with(".pack"))));
}

/// Below level 15, an update in the log lacks the far values that it keeps.
#[test]
fn a_replay_that_waits_for_the_store_delays_only_its_collection() {
    let twins = Twins::with(Metric::L2, 500);
    twins.engine.hold_level(14).unwrap();
    twins.write(&renumber("number < 5", 9));
    twins.write(&Write::Insert(rows(500..510)));
    twins.store.set_faults(StoreFaults { hangs: true, ..StoreFaults::default() });
    let twins = Twins { l2: SimPieceCache::new(1 << 20), ..twins }.restart(|_| ());
    let error = twins.engine.count("", "far").unwrap_err();
    assert!(
        error.kind() == ErrorKind::Unavailable && error.to_string().contains("far values"),
        "{error}"
    );
    twins.engine.write_blocking("", "near", Write::Upsert(rows(500..510)), None).unwrap();
    // A node that stops does not wait for the store.
    let twins = twins.restart(|_| ());
    twins.store.set_faults(StoreFaults::default());
    until("the collection opens", || twins.engine.count("", "far").is_ok());
    assert_same_rows(&twins.engine);
}
