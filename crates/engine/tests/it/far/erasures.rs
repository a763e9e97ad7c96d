//! Erasures beside a store that is away, or lacks what it should have.

use super::twins::Twins;
use crate::catalogue::store::packs;
use crate::crash::past::erasure;
use crate::fixture::filter;
use vicinal_engine::{Erased, Erasure, Write};
use vicinal_storage::StoreFaults;
use vicinal_types::Cancel;

fn erase_drops(twins: &Twins) -> Erased {
    let asked = Erasure { only_dropped: true, ..erasure("far") };
    twins.engine.erase(&asked, &Cancel::never()).expect("an erasure")
}

#[test]
fn an_erasure_names_the_packs_that_it_did_not_find_and_a_repeat_removes_them() {
    let twins = Twins::new();
    twins.engine.drop_collection("", "far", None).expect("a drop");
    let lost = packs(&twins.store);
    assert!(!lost.is_empty());
    let is_content = |name: &String, _: &mut _| name.starts_with("objects/");
    let unmounted = twins.store.edit(|all| Vec::from_iter(all.extract_if(.., is_content)));
    let erased = erase_drops(&twins);
    assert_eq!((erased.objects, Vec::from_iter(erased.lost_packs)), (0, lost));

    twins.store.edit(|all| all.extend(unmounted));
    let erased = erase_drops(&twins);
    assert_eq!((erased.lost_packs.len(), packs(&twins.store).len()), (0, 0));
}

#[test]
fn an_erasure_names_no_pack_that_it_removed_or_left_alone() {
    let twins = Twins::new();
    let unmounted = twins
        .store
        .edit(|all| Vec::from_iter(all.extract_if(.., |name, _| name.starts_with("objects/"))));
    let erased = twins.engine.erase(&erasure("far"), &Cancel::never()).expect("nothing to erase");
    assert_eq!(erased.lost_packs.len(), 0);

    twins.store.edit(|all| all.extend(unmounted));
    twins.engine.drop_collection("", "far", None).expect("a drop");
    let both = std::thread::scope(|scope| {
        [(); 2].map(|()| scope.spawn(|| erase_drops(&twins))).map(|it| it.join().expect("no panic"))
    });
    assert_eq!(both.map(|erased| erased.lost_packs.len()), [0, 0]);
    assert_eq!(packs(&twins.store), [""; 0]);
}

#[test]
fn an_erasure_whose_merge_fails_tells_the_cause_and_the_wait() {
    let twins = Twins::new().cold();
    twins.write(&Write::DeleteWhere(filter("number == 77")));
    twins.store.set_faults(StoreFaults { is_away: true, ..StoreFaults::default() });
    let error = twins.engine.erase(&erasure("far"), &Cancel::never()).expect_err("no store");
    let text = error.to_string();
    assert!(text.contains("store") && text.contains("is tried again in "), "{text}");
}
