//! A store that is damaged, away, unreliable or wrongly configured.

use crate::node::{AWAY, Node, fetch, refused};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::time::Duration;
use vicinal_storage::StoreFaults;
use vicinal_tier::{Caching, Content, Fetcher, Reach, StoredPack, head_object, pack_object};
use vicinal_types::ErrorKind::{Corrupt, Exhausted, Unavailable};
use vicinal_types::{Cancel, Clock as _, Result};

const SECOND: Duration = Duration::from_secs(1);

fn stream(node: &Node, pack: &StoredPack) -> Result<Vec<u8>> {
    Ok(node.tiers.stream(pack, &Cancel::never()).collect::<Result<Vec<_>>>()?.concat())
}

#[test]
fn a_damaged_piece_is_read_twice_and_its_object_is_named() {
    let node = Node::new();
    let (pack, stored) = node.upload(1, 4, 1_000);
    let (object, fetcher) = (pack_object(pack.name()), node.fetcher(Reach::Store));
    node.flip(&object, 1_500);
    let (read, requests) = node.counting(|| fetch(&fetcher, &pack, &[0, 1, 2], Caching::Both));
    refused(read, Corrupt, &format!("{object} in the store fails its checksum at byte 1012"));
    assert_eq!((requests, node.tiers.figures().damaged_pieces), (2, 2));
    assert!(fetcher.loss(&pack).is_some() && !fetcher.has_missed());
    node.read(&pack, &[0, 2, 3]).expect("the other pieces are whole");
    refused(stream(&node, &stored), Corrupt, &format!("{object} has SHA-256"));
    node.flip(&object, 1_500);
    node.read(&pack, &[1]).expect("no cache has kept the damage");
    assert_eq!(stream(&node, &stored).expect("it is whole").len() as u64, stored.bytes);
}

#[test]
fn an_object_that_is_cut_missing_or_another_one_is_lost_data() {
    type Damage = fn(&mut BTreeMap<String, Bytes>, &str, &str);
    let damages: [Damage; 3] = [
        |objects, own, _| objects.get_mut(own).expect("it is there").truncate(100),
        |objects, own, _| drop(objects.remove(own)),
        |objects, own, other| drop(objects.insert(own.to_owned(), objects[other].clone())),
    ];
    let (node, cancel) = (Node::new(), Cancel::never());
    for damage in damages {
        let ((pack, stored), other) = (node.upload(1, 2, 1_000), node.pack(2, 1_000));
        for name in [pack.name(), other.name()] {
            node.tiers.put_head(name, vec![7; 500], &cancel).expect("an upload");
        }
        for object in [pack_object, head_object] {
            node.store.edit(|all| damage(all, &object(pack.name()), &object(other.name())));
        }
        refused(node.read(&pack, &[1]), Corrupt, &pack_object(pack.name()));
        refused(stream(&node, &stored), Corrupt, &pack_object(pack.name()));
        refused(node.tiers.get_head(pack.name(), &cancel), Corrupt, &head_object(pack.name()));
    }
}

#[test]
fn a_store_without_its_marker_is_away_and_has_lost_nothing() {
    let node = Node::new();
    let (pack, stored) = node.upload(1, 2, 1_000);
    let mounted = node.store.edit(std::mem::take);
    refused(node.read(&pack, &[0]), Unavailable, "check that tiering.store is mounted");
    refused(stream(&node, &stored), Unavailable, "lacks its marker");
    refused(node.tiers.get_head(pack.name(), &Cancel::never()), Unavailable, "lacks its marker");
    assert!(node.tiers.figures().failure.is_some_and(|reason| reason.contains("lacks its marker")));
    node.store.edit(|objects| *objects = mounted);
    node.read(&pack, &[0]).expect("it is back");
    assert_eq!(node.tiers.figures().failure, None);
}

#[test]
fn a_request_is_tried_three_times_within_its_deadline() {
    let node = Node::new();
    let pack = node.pack(2, 1_000);
    node.store.set_faults(AWAY);
    let (read, requests) = node.counting(|| node.read(&pack, &[0]));
    refused(read, Unavailable, "the connection was refused");
    assert_eq!(requests, 3 + 1, "one more asks for the marker");
    assert_eq!(node.counting(|| node.tiers.list(&Cancel::never()).is_ok()), (false, 3));
    for (time_ms, attempts) in [(10, 1), (100, 2 + 1), (200, 3)] {
        let deadline = node.clock.now() + Duration::from_millis(time_ms);
        let cancel = Cancel::new(node.clock.clone(), Some(deadline));
        let fetcher = Fetcher::new(&node.tiers, Reach::Store, cancel);
        let read = || fetch(&fetcher, &pack, &[0], Caching::Both).is_ok();
        assert_eq!(node.counting(read), (false, attempts), "{time_ms} ms");
    }
}

#[test]
fn a_store_that_fails_one_request_in_ten_hardly_fails_a_read() {
    let node = Node::new();
    let pack = node.pack(1_000, 100);
    node.store.set_faults(StoreFaults { one_in: 10, ..StoreFaults::default() });
    let reads: Vec<_> = (0..1_000).map(|number| node.read(&pack, &[number])).collect();
    let repeated = reads.iter().flatten().filter(|work| work.trips > 1).count();
    let failed = reads.iter().filter(|read| read.is_err()).count();
    assert!(repeated > 50 && failed < 5, "{repeated} were repeated, {failed} failed");
}

#[test]
fn after_a_second_of_failures_misses_fail_at_once_until_a_probe_succeeds() {
    let node = Node::new();
    let pack = node.pack(4, 1_000);
    node.read(&pack, &[0]).expect("a read");
    let attempt = |number| node.counting(|| node.read(&pack, &[number]).is_ok());
    node.store.set_faults(AWAY);
    assert_eq!((attempt(1), node.tiers.figures().failure), ((false, 4), None));
    node.clock.advance(SECOND);
    assert_eq!([attempt(1), attempt(1), attempt(0)], [(false, 4), (false, 0), (true, 0)]);
    assert!(node.tiers.figures().failure.is_some_and(|reason| reason.contains("refused")));
    assert_eq!(node.read(&pack, &[1]).expect_err("it is away").retry_hint(), Some(SECOND));
    node.clock.advance(SECOND);
    assert_eq!([attempt(1), attempt(1)], [(false, 1), (false, 0)], "one probe a second");
    node.store.set_faults(StoreFaults::default());
    assert_eq!(attempt(1), (false, 0));
    node.clock.advance(SECOND);
    assert_eq!([attempt(1), attempt(2)], [(true, 2), (true, 1)], "the marker comes first");
    assert_eq!(node.tiers.figures().failure, None);
}

#[test]
fn wrong_keys_of_the_node_are_not_the_users_and_a_full_store_still_reads() {
    let (node, cancel) = (Node::new(), Cancel::never());
    let pack = node.pack(2, 1_000);
    let upload =
        || node.tiers.upload(("1-2-", 0), &mut [Ok(Content::Dense(vec![1]))].into_iter(), &cancel);
    node.store.set_faults(StoreFaults { denies: true, ..StoreFaults::default() });
    let (read, requests) = node.counting(|| node.read(&pack, &[0]));
    refused(read, Unavailable, "403");
    assert_eq!(requests, 1);
    refused(node.tiers.check_marker(&cancel), Unavailable, "403");
    refused(upload(), Unavailable, "403");
    node.store.set_faults(StoreFaults { is_full: true, ..StoreFaults::default() });
    refused(upload(), Exhausted, "no room");
    node.read(&pack, &[0]).expect("a read");
    assert!(node.tiers.names().is_empty(), "a failed upload holds no name");
}

#[test]
fn a_copy_gets_a_new_name_and_must_have_the_hash_of_its_original() {
    let (node, cancel) = (Node::new(), Cancel::never());
    // It takes two trips to stream.
    let (_, original) = node.upload(1, 17, 1 << 20);
    let copied =
        node.tiers.upload_copy(&original, &mut node.tiers.stream(&original, &cancel), &cancel);
    let (copy, _hold) = copied.expect("a copy");
    assert!(copy.name != original.name && node.tiers.names().contains(&copy.name));
    assert!(stream(&node, &copy).expect("whole") == stream(&node, &original).expect("whole"));
    let mut other = [Ok(Bytes::from_static(b"other"))].into_iter();
    refused(node.tiers.upload_copy(&original, &mut other, &cancel), Corrupt, "in its copy");
}
