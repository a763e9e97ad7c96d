//! Searches that the deadline ends.

use crate::data::{build_as, clustered, l2, store};
use std::collections::BTreeMap;
use vicinal_index::{Found, IndexParams, Scratch, Search, SearchError, truths};
use vicinal_types::{
    Bitmap, Cancel, FlatCodes, GraphParams, HnswCodes, HnswParams, IvfCodes, IvfParams, Stopped,
    TestClock,
};

const ROWS: u32 = 12_000;

#[test]
fn what_was_found_by_the_deadline_is_right_and_leaves_nothing_behind() {
    let all = clustered(ROWS as usize + 1, 16, 20, 6);
    let (vectors, query) = (store(l2(16), &all[16..]), store(l2(16), &all[..16]));
    let mut half = Bitmap::new(ROWS as usize);
    for row in (0..ROWS).filter(|row| row % 2 == 0) {
        half.insert(row);
    }
    let all = truths(&vectors, query.bytes(), ROWS as usize, None, &Cancel::never());
    let all = all.expect("all the time").concat();
    let keys: BTreeMap<_, _> = all.iter().map(|near| (near.row, near.key)).collect();
    let graph = |codes| HnswParams { m: 8, ef_construction: 32, seed: 42, codes };
    for params in [
        IndexParams::Graph(GraphParams::inlined(16, 32, 42)),
        IndexParams::Hnsw(graph(HnswCodes::None)),
        IndexParams::Hnsw(graph(HnswCodes::Sq8)),
        IndexParams::Paged(graph(HnswCodes::Sq8)),
        IndexParams::Ivf(IvfParams { lists: 300, codes: IvfCodes::Sq8, seed: 42 }),
        IndexParams::FlatCodes(FlatCodes::Rabitq),
        IndexParams::Flat,
    ] {
        let index = build_as(params, &vectors, 2);
        let mut partly = 0;
        // With a filter these efforts have graphs look at codes, or compare with all.
        for (allowed, effort) in [(None, 200), (Some(&half), 200), (Some(&half), 2_000)] {
            let mut scratch = Scratch::default();
            let mut ask = |cancel: Cancel, partial_ok| {
                let search = Search { allowed, partial_ok, ..Search::new(10, effort) };
                index.search(&vectors, query.row(0), &search, &mut scratch, &cancel)
            };
            let whole = ask(Cancel::never(), false).expect("all the time");
            let check = |found: &Found| {
                for near in &found.neighbors {
                    assert_eq!(near.key, keys[&near.row], "{params}");
                    assert!(allowed.is_none_or(|allowed| allowed.contains(near.row)), "{params}");
                }
                assert!(found.neighbors.is_sorted_by(|a, b| (a.key, a.row) < (b.key, b.row)));
            };
            let end = (0..1_000).find(|&count| {
                let found = ask(TestClock::looks(count), true).expect("what there is is welcome");
                check(&found);
                let refused = ask(TestClock::looks(count), false);
                if found.work.is_cut {
                    let is_late = matches!(refused, Err(SearchError::Stopped(Stopped::Deadline)));
                    assert!(is_late, "{params}: the same time");
                    partly += usize::from(!found.neighbors.is_empty());
                } else {
                    assert_eq!([&found, &refused.expect("the same time")], [&whole; 2], "{params}");
                }
                !found.work.is_cut
            });
            assert!(end.is_some(), "{params}: it never ends");
        }
        assert!(partly > 0, "{params}: nothing was found before the end");
    }
}
