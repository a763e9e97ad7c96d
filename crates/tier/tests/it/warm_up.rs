//! Warm-up on request, after a start, after a merge, and by the habits of users.

use crate::node::{AWAY, Node, TRAILER_BYTES};
use std::sync::Arc;
use std::time::Duration;
use vicinal_storage::{SimPieceCache, StoreFaults};
use vicinal_tier::{Pack, TierOptions, Warmed};
use vicinal_types::{Cancel, CollectionId, WarmUp};

const LISTS: u32 = 64;
const PIECE_BYTES: u64 = 1_000 + TRAILER_BYTES;
const WEEK_HOURS: u64 = 7 * 24;

/// A pack of a collection's open segment.
fn open(node: &Node, collection: u32) -> Arc<Pack> {
    let pack = node.pack(2 * LISTS, 1_000);
    node.tiers.register(CollectionId(collection), &pack);
    pack
}

/// Reads lists as a search does. Returns the pieces that came from the store.
fn search(node: &Node, pack: &Pack, lists: impl IntoIterator<Item = u32>) -> u64 {
    let lists = lists.into_iter().inspect(|list| pack.count_read(*list as usize));
    let pieces: Vec<_> = lists.flat_map(|list| [list, LISTS + list]).collect();
    node.read(pack, &pieces).expect("a read").store.hits
}

/// A round of the ticker after some seconds.
fn tick(node: &Node, seconds: u64) {
    node.clock.advance(Duration::from_secs(seconds));
    if node.tiers.tend() {
        node.tiers.work(&Cancel::never());
    }
}

#[test]
fn a_request_loads_codes_first_as_far_as_there_is_room() {
    // The sizes of L1 and L2 in pieces, and the pieces that they get.
    for (l1, l2, pieces) in [(1, 1_000, 128), (1, 100, 75), (1_000, 0, 128), (200, 4, 128)] {
        let node = Node::with_l2(&SimPieceCache::new(l2 * PIECE_BYTES), l1 * PIECE_BYTES);
        let pack = open(&node, 1);
        let warm = || node.tiers.warm(&[&pack], &Cancel::never()).expect("a warm-up");
        let (far_bytes, cached_bytes) = (pack.bytes(), pieces * PIECE_BYTES);
        assert_eq!(warm(), Warmed { far_bytes, cached_bytes, loaded_bytes: cached_bytes });
        assert_eq!(node.counting(warm), (Warmed { far_bytes, cached_bytes, loaded_bytes: 0 }, 0));
        assert_eq!(node.tiers.figures().reads, Default::default(), "no user has read");
        let loaded = Vec::from_iter(0..u32::try_from(pieces).expect("few"));
        assert_eq!(node.read(&pack, &loaded).expect("a read").requests, 0, "{l1} and {l2}");
    }
}

#[test]
fn the_most_read_lists_are_loaded_after_a_start() {
    for (warm_up, is_closed, misses) in
        [(vec![WarmUp::Frequency], true, 0), (vec![WarmUp::Frequency], false, 0), (vec![], true, 8)]
    {
        // A strategy gets a quarter of it: the codes of eight lists, and the values of four.
        let l1_bytes = 4 * 12 * PIECE_BYTES;
        let mut node = Node::with(TierOptions { warm_up, l1_bytes, ..TierOptions::default() });
        let pack = open(&node, 1);
        tick(&node, 1);
        for lists in [10..14, 40..44, 40..44] {
            search(&node, &pack, lists);
        }
        if is_closed {
            node.tiers.close()
        } else {
            tick(&node, 60)
        }
        node.disk.crash();
        node.restart();
        node.tiers.register(CollectionId(1), &pack);
        tick(&node, 1);
        assert_eq!(search(&node, &pack, 40..44), misses);
        tick(&node, 60);
        let figures = node.tiers.figures();
        let expected = if misses == 0 { [12, 8] } else { [0, 0] };
        assert_eq!(
            [figures.warmed_bytes, figures.warmed_read_bytes],
            expected.map(|it| it * PIECE_BYTES)
        );
    }
}

#[test]
fn old_reads_count_less_than_new_ones() {
    let mut node =
        Node::with(TierOptions { l1_bytes: 4 * 3 * PIECE_BYTES, ..TierOptions::default() });
    let pack = open(&node, 1);
    for (list, times, seconds) in [(1, 10, 60), (1, 0, 3 * 3_600), (2, 2, 60)] {
        (0..times).for_each(|_| pack.count_read(list));
        tick(&node, seconds);
    }
    node.restart();
    node.tiers.register(CollectionId(1), &pack);
    tick(&node, 1);
    assert_eq!([search(&node, &pack, [2]), search(&node, &pack, [1])], [0, 1]);
}

#[test]
fn damaged_counts_and_a_store_that_is_away_only_make_a_start_colder() {
    let mut node = Node::new();
    let pack = open(&node, 1);
    for is_damaged in [false, true] {
        search(&node, &pack, 0..4);
        node.tiers.close();
        match is_damaged {
            true => node.disk.set_contents("data/WARMTH".as_ref(), b"{ damaged"),
            false => node.store.set_faults(AWAY),
        }
        node.restart();
        node.tiers.register(CollectionId(1), &pack);
        tick(&node, 1);
        node.store.set_faults(StoreFaults::default());
        assert_eq!(search(&node, &pack, 0..4), 8);
        node.clock.advance(Duration::from_secs(60));
        assert_eq!(
            [node.tiers.tend(), node.tiers.tend()],
            [true, false],
            "one job saves the counts"
        );
    }
}

#[test]
fn the_codes_of_a_merge_are_loaded_only_if_its_collection_is_in_use() {
    let node = Node::new();
    let input = open(&node, 1);
    search(&node, &input, 0..4);
    tick(&node, 1);
    for (collection, misses) in [(1, 4), (2, 8)] {
        let merged = open(&node, collection);
        node.tiers.note_merged(CollectionId(collection), &merged);
        tick(&node, 1);
        assert_eq!(search(&node, &merged, 20..24), misses);
    }
}

#[test]
fn a_node_that_nobody_reads_asks_nothing_and_writes_nothing() {
    let warm_up = vec![WarmUp::Frequency, WarmUp::Time, WarmUp::Correlation];
    let node = Node::with(TierOptions { warm_up, ..TierOptions::default() });
    let (_pack, calls) = (open(&node, 1), node.disk.calls());
    let ((), requests) = node.counting(|| (0..2_000).for_each(|_| tick(&node, 60)));
    node.tiers.close();
    assert_eq!((requests, node.disk.calls()), (0, calls));
}

/// A number below `bound` that depends only on the inputs.
fn drawn(inputs: [u64; 2], bound: u32) -> u32 {
    let hash = xxhash_rust::xxh3::xxh3_64_with_seed(&inputs[0].to_le_bytes(), inputs[1]);
    u32::try_from(hash % u64::from(bound)).expect("below the bound")
}

/// The pieces that searches get from the store in a week, with the first day's. `visits` gives the
/// collections that are read in a minute, ten seconds apart. A visit reads its collection's sixteen
/// usual lists and two others. L2 has room for the pieces of twelve visits.
fn misses_of_a_week(warm_up: &[WarmUp], visits: fn(u64) -> Vec<u32>) -> u64 {
    let cache = Some(Arc::new(SimPieceCache::new(460 * PIECE_BYTES)) as _);
    let node = Node::with(TierOptions {
        warm_up: warm_up.to_vec(),
        cache,
        l1_bytes: 1,
        ..TierOptions::default()
    });
    let packs: Vec<_> = (0..72).map(|collection| open(&node, collection)).collect();
    let mut misses = 0;
    for minute in 0..WEEK_HOURS * 60 {
        let mut left = 60;
        for collection in visits(minute) {
            let other = 16 + drawn([minute, collection.into()], LISTS - 17);
            misses += search(&node, &packs[collection as usize], (0..16).chain(other..other + 2));
            tick(&node, 10);
            left -= 10;
        }
        tick(&node, left);
    }
    misses
}

/// Each of 24 tenants works in its own hour of the day.
fn by_the_clock(minute: u64) -> Vec<u32> {
    let tenant = u32::try_from(minute / 60 % 24).expect("an hour");
    Vec::from_iter((minute % 60 == u64::from(drawn([minute / 60, 100], 60))).then_some(tenant))
}

/// About four times an hour, one of 18 tenants reads its first collection and then its three others.
/// Nothing foretells the first one, so its misses stay.
fn in_a_row(minute: u64) -> Vec<u32> {
    let first = 4 * drawn([minute, 101], 18);
    if drawn([minute, 102], 15) == 0 { Vec::from_iter(first..first + 4) } else { Vec::new() }
}

#[test]
fn a_week_of_habits() {
    for (strategy, visits) in
        [(WarmUp::Time, by_the_clock as fn(_) -> _), (WarmUp::Correlation, in_a_row)]
    {
        let without = misses_of_a_week(&[WarmUp::Frequency], visits);
        let with = misses_of_a_week(&[WarmUp::Frequency, strategy], visits);
        println!("{strategy:?}: {without} pieces miss the caches without it, and {with} with it");
        assert!(2 * with <= without, "{strategy:?}: {with} of {without}");
    }
}
