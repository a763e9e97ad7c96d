//! Reads through L1, L2 and a store that works.

use crate::node::{Node, TRAILER_BYTES, fetch, refused};
use std::time::Duration;
use vicinal_storage::{SimPieceCache, StoreFaults};
use vicinal_tier::{Caching, Content, FarWork, Fetcher, Pack, Piece, Reach};
use vicinal_types::{Cancel, ErrorKind};

const KIB: usize = 1 << 10;

/// The pieces that L1, L2 and the store have given.
fn hits(work: FarWork) -> [u64; 3] {
    [work.l1.hits, work.l2.hits, work.store.hits]
}

#[test]
fn pieces_less_than_256_kib_apart_share_a_request_and_all_share_a_trip() {
    let node = Node::new();
    let cases: [(&[u32], u64, u64); 6] = [
        (&[7], 1, 1),
        (&[2, 0, 1], 1, 3),
        (&[0, 16], 1, 17),
        (&[0, 17], 2, 2),
        (&[40, 0, 41, 80, 3], 3, 7),
        (&[5, 5], 1, 1),
    ];
    for (numbers, requests, spanned) in cases {
        let pack = node.pack(100, 16 * KIB);
        let (work, made) = node.counting(|| node.read(&pack, numbers).expect("a read"));
        assert_eq!((work.trips, work.requests, made), (1, requests, requests), "{numbers:?}");
        assert_eq!(work.store.bytes, spanned * (16_384 + TRAILER_BYTES), "{numbers:?}");
    }
}

#[test]
fn packs_share_a_trip_but_no_request() {
    let node = Node::new();
    let packs = [node.pack(2, KIB), node.pack(2, KIB)];
    let pieces = [(0, 0), (1, 1), (0, 1)].map(|(at, number)| Piece { pack: &packs[at], number });
    let fetcher = node.fetcher(Reach::Store);
    fetcher.each(&pieces, Caching::Both, &mut |_, _| Ok(())).expect("a read");
    assert_eq!((fetcher.work().trips, fetcher.work().requests), (1, 2));
}

#[test]
fn a_long_read_is_cut_into_requests_of_2_mib_and_trips_of_32() {
    let node = Node::new();
    let pack = node.pack(160, 256 * KIB);
    let work = node.read(&pack, &Vec::from_iter(0..160)).expect("a read");
    assert_eq!((work.trips, work.requests, work.store.bytes), (2, 20, pack.bytes()));
    assert_eq!(node.tiers.memory_bytes().1, 0, "nothing is on its way any more");
}

#[test]
fn a_piece_comes_from_the_nearest_level_and_l2_outlasts_a_restart() {
    let mut node = Node::with_l2(&SimPieceCache::new(1 << 20), 1 << 20);
    let pack = node.pack(10, KIB);
    assert_eq!(hits(node.read(&pack, &[0, 1]).expect("a read")), [0, 0, 2]);
    assert_eq!(hits(node.read(&pack, &[0, 1, 2]).expect("a read")), [2, 0, 1]);
    assert_eq!(hits(node.tiers.figures().reads), [2, 0, 3]);
    node.restart();
    let (work, requests) = node.counting(|| node.read(&pack, &[0, 1, 2]).expect("a read"));
    assert_eq!((hits(work), work.trips, requests), ([0, 3, 0], 0, 0));
    assert_eq!(hits(node.read(&pack, &[0, 1, 2]).expect("a read")), [3, 0, 0]);
}

#[test]
fn a_read_fills_only_the_caches_that_it_names() {
    let node = Node::with_l2(&SimPieceCache::new(1 << 20), 1 << 20);
    for (caching, next) in
        [(Caching::Both, [1, 0, 0]), (Caching::L2, [0, 1, 0]), (Caching::Neither, [0, 0, 1])]
    {
        let pack = node.pack(2, KIB);
        fetch(&node.fetcher(Reach::Store), &pack, &[0], caching).expect("a read");
        assert_eq!(hits(node.read(&pack, &[0]).expect("a read")), next, "{caching:?}");
    }
}

#[test]
fn l1_keeps_its_size_and_gives_half_of_it_back() {
    let node = Node::with_l2(&SimPieceCache::new(1 << 20), 100 << 10);
    node.read(&node.pack(400, KIB), &Vec::from_iter(0..400)).expect("a read");
    let full = node.tiers.memory_bytes().0;
    assert!((90 << 10..=100 << 10).contains(&full), "{full}");
    node.tiers.give_way();
    assert_eq!(node.tiers.memory_bytes().0, full / 2);
}

#[test]
fn flipped_bits_in_l2_are_misses_and_are_mended() {
    let l2 = SimPieceCache::new(1 << 20);
    let mut node = Node::with_l2(&l2, 1 << 20);
    let (pack, all) = (node.pack(50, KIB), Vec::from_iter(0..50));
    node.read(&pack, &all).expect("a read");
    for seed in 0..20 {
        l2.flip_bits(seed);
        node.restart();
        assert_eq!(hits(node.read(&pack, &all).expect("the store has them")), [0, 0, 50]);
        assert_eq!(node.tiers.figures().damaged_pieces, 50);
    }
    node.restart();
    assert_eq!(hits(node.read(&pack, &all).expect("a read")), [0, 50, 0]);
}

#[test]
fn a_thread_does_not_wait_beyond_its_reach() {
    let node = Node::with_l2(&SimPieceCache::new(1 << 20), 1 << 20);
    let pack = node.pack(4, KIB);
    // Piece 0 is in L1, piece 1 in L2, and piece 2 in the store.
    for (number, caching) in [(0, Caching::Both), (1, Caching::L2)] {
        fetch(&node.fetcher(Reach::Store), &pack, &[number], caching).expect("a read");
    }
    for (reach, farthest) in [(Reach::L1, 0), (Reach::L2, 1)] {
        let (near, far) = (node.fetcher(reach), node.fetcher(reach));
        fetch(&near, &pack, &[farthest], Caching::Neither).expect("within reach");
        let before = node.tiers.figures().reads;
        let (read, requests) =
            node.counting(|| fetch(&far, &pack, &[0, farthest + 1], Caching::Neither));
        refused(read, ErrorKind::Unavailable, "may not wait");
        assert_eq!(
            (near.has_missed(), far.has_missed(), far.lost_count(), requests),
            (false, true, 0, 0)
        );
        drop(far);
        assert_eq!(node.tiers.figures().reads, before, "it begins again, and counts then");
    }
}

fn until(holds: impl Fn() -> bool) {
    let mut pauses = (0..60_000).map(|_| std::thread::park_timeout(Duration::from_millis(1)));
    assert!(pauses.any(|()| holds()), "waited in vain");
}

#[test]
fn only_one_read_of_a_piece_is_under_way() {
    // A thread that comes after the first one's read finds the piece in L2.
    let node = Node::with_l2(&SimPieceCache::new(1 << 20), 1 << 20);
    let (pack, before) = (node.pack(2, KIB), node.store.requests());
    let fetchers: Vec<_> = (0..8).map(|_| node.fetcher(Reach::Store)).collect();
    node.store.set_faults(StoreFaults { hangs: true, ..StoreFaults::default() });
    let (on_the_way, of_l2) = std::thread::scope(|scope| {
        for fetcher in &fetchers {
            scope.spawn(|| fetch(fetcher, &pack, &[0], Caching::Both).expect("a read"));
        }
        until(|| {
            fetchers.iter().all(|it| it.work().l1.misses == 1) && node.store.requests() > before
        });
        let of_l2 = fetch(&node.fetcher(Reach::L2), &pack, &[0], Caching::Both);
        let on_the_way = node.tiers.memory_bytes().1;
        node.store.set_faults(StoreFaults::default());
        (on_the_way, of_l2)
    });
    assert_eq!((node.store.requests() - before, on_the_way), (1, 1_024 + TRAILER_BYTES));
    refused(of_l2, ErrorKind::Unavailable, "may not wait");
}

#[test]
fn a_piece_whose_reader_gives_up_is_read_by_one_who_waits() {
    let node = Node::new();
    let (pack, before, cancel) = (node.pack(2, KIB), node.store.requests(), Cancel::never());
    let first = Fetcher::new(&node.tiers, Reach::Store, cancel.clone());
    let second = node.fetcher(Reach::Store);
    node.store.set_faults(StoreFaults { hangs: true, ..StoreFaults::default() });
    let (given_up, read) = std::thread::scope(|scope| {
        let given_up = scope.spawn(|| fetch(&first, &pack, &[0], Caching::Both));
        until(|| node.store.requests() > before);
        let read = scope.spawn(|| fetch(&second, &pack, &[0], Caching::Both));
        until(|| second.work().l1.misses == 1);
        cancel.cancel();
        let given_up = given_up.join().expect("no panic");
        node.store.set_faults(StoreFaults::default());
        (given_up, read.join().expect("no panic"))
    });
    refused(given_up, ErrorKind::Cancelled, "cancelled");
    assert_eq!((read.expect("a read").requests, first.lost_count()), (1, 0));
}

#[test]
fn values_and_heads_are_packed_and_come_back_whole() {
    let (node, cancel) = (Node::new(), Cancel::never());
    let text = b"far and near ".repeat(1_000);
    let mut contents =
        [Content::Packable(text.clone()), Content::Dense(text.clone())].map(Ok).into_iter();
    let made = node.tiers.upload(("1-1-", 0), &mut contents, &cancel).expect("an upload");
    let pack = Pack::new(&made.stored.name, made.id, made.ends, Vec::new());
    assert!(pack.bytes_of(0..1) < 1_000 && pack.bytes_of(1..2) == 13_000 + TRAILER_BYTES);
    let (pieces, mut found) = ([0, 1].map(|number| Piece { pack: &pack, number }), Vec::new());
    let mut take = |_, content: &bytes::Bytes| {
        found.push(content.to_vec());
        Ok(())
    };
    node.fetcher(Reach::Store).each(&pieces, Caching::Both, &mut take).expect("a read");
    assert_eq!(found, [text.clone(), text.clone()]);
    node.tiers.put_head(pack.name(), text.repeat(10), &cancel).expect("an upload");
    assert_eq!(node.tiers.get_head(pack.name(), &cancel).expect("a head"), text.repeat(10));
    let figures = node.tiers.figures();
    assert_eq!((figures.lz4.in_bytes, figures.zstd.in_bytes), (13_000, 130_000));
    assert_eq!(figures.uploaded_bytes, pack.bytes());
}
