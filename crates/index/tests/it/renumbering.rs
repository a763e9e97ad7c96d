//! An index that is taken over for the same vectors in another order.

use crate::data::{Random, build_as, clustered, l2, mask, open, search, store};
use vicinal_index::{IndexParams, RowMap};
use vicinal_types::{GraphCodes, GraphParams, IvfCodes, IvfParams};

const DIM: usize = 64;
const ROWS: u32 = 1_500;

fn kinds() -> impl Iterator<Item = IndexParams> {
    let inlined = GraphParams::inlined(16, 48, 1);
    let lists = |codes| IndexParams::Ivf(IvfParams { lists: 24, codes, seed: 1 });
    let whole = [
        IndexParams::Graph(inlined),
        IndexParams::Graph(GraphParams { codes: GraphCodes::Compact, ..inlined }),
        lists(IvfCodes::None),
        lists(IvfCodes::Rabitq { bits: 4 }),
    ];
    whole.into_iter().flat_map(|params| [params, params.truncated(32)])
}

/// The last hundred rows repeat the first ten.
fn floats() -> Vec<f32> {
    let mut floats = clustered(ROWS as usize - 100, DIM, 8, 1);
    floats.extend(floats[..10 * DIM].repeat(10));
    floats
}

#[test]
fn it_finds_the_same_vectors_also_after_it_was_stored() {
    let floats = floats();
    let mut sources = Vec::from_iter(0..ROWS);
    let mut random = Random(7);
    sources.sort_by_cached_key(|_| random.next());
    let mut places = RowMap::default();
    sources.iter().zip(0..).for_each(|(source, row)| places.insert(*source, row));
    let moved = sources.iter().flat_map(|source| &floats[*source as usize * DIM..][..DIM]);
    let before = store(l2(64), &floats);
    let after = store(l2(64), &Vec::from_iter(moved.copied()));
    let even = mask(ROWS, |row| row % 2 == 0);
    let even_after = mask(ROWS, |row| sources[*row as usize] % 2 == 0);
    for params in kinds() {
        let index = build_as(params, &before, 1);
        let renumbered = index.renumbered(&places, &after).expect("memory").expect("its kind");
        let renumbered = open(&renumbered.sections(), &after).expect("its own bytes");
        assert_eq!(renumbered.params(), params);
        for query in (0..ROWS).step_by(37).chain(0..10).map(|row| before.row(row)) {
            for (old, new) in [(None, None), (Some(&even), Some(&even_after))] {
                let expected = search(&index, &before, query, 20, 24, old).neighbors;
                let found = search(&renumbered, &after, query, 20, 24, new).neighbors;
                assert!(
                    found.iter().map(|of| of.key).eq(expected.iter().map(|of| of.key)),
                    "{params}"
                );
                for neighbor in found {
                    assert_eq!(neighbor.key, after.comparer().key(query, after.row(neighbor.row)));
                    assert!(new.is_none_or(|new| new.contains(neighbor.row)), "{params}");
                }
            }
        }
    }
}

#[test]
fn there_is_none_if_a_row_goes_or_comes() {
    let floats = floats();
    let all = store(l2(64), &floats);
    let fewer = store(l2(64), &floats[DIM..]);
    let without_first = RowMap::consecutive(&Vec::from_iter(1..ROWS), 0);
    let behind_a_new_one = RowMap::consecutive(&Vec::from_iter(0..ROWS - 1), 1);
    for params in kinds() {
        let goes = build_as(params, &all, 1).renumbered(&without_first, &fewer);
        let comes = build_as(params, &fewer, 1).renumbered(&behind_a_new_one, &all);
        assert!(matches!([goes, comes], [Ok(None), Ok(None)]), "{params}");
    }
}
