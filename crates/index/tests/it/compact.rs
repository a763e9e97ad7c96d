//! The compact graph: its size, its recall, merges, and its stored form.

use crate::data::{Random, build_as, clustered, exact, l2, open, pool, recall, search, store};
use std::path::Path;
use vicinal_index::{Former, Index, IndexError, IndexParams, Known, Progress, Vectors, section};
use vicinal_types::{Bitmap, Cancel, GraphCodes, GraphParams};

pub(crate) const COMPACT: IndexParams = IndexParams::Graph(GraphParams {
    codes: GraphCodes::Compact,
    ..GraphParams::inlined(16, 64, 42)
});

const QUERIES: u32 = 40;

/// Rows, and the first few as queries apart from them.
fn split(dim: u32, values: &[f32]) -> (Vectors, Vectors) {
    let all = store(l2(dim), values);
    (all.some(QUERIES..all.len()), all.some(0..QUERIES))
}

fn check(index: &Index, (rows, queries): &(Vectors, Vectors), allowed: Option<&Bitmap>) {
    let of = |query| {
        let found = search(index, rows, queries.row(query), 10, 40, allowed);
        assert!(found.work.estimates > 0 && found.work.distances < 300, "{:?}", found.work);
        recall(&found.neighbors, &exact(rows, queries.row(query), 10, allowed), allowed)
    };
    let found = (0..QUERIES).map(of).sum::<f64>() / f64::from(QUERIES);
    assert!(found >= 0.95, "recall {found}");
}

#[test]
fn it_takes_under_a_third_of_the_rows_and_finds_them_also_under_a_filter() {
    let data = split(384, &clustered(3_000, 384, 20, 1));
    let index = open(&build_as(COMPACT, &data.0, 2).sections(), &data.0).expect("its own sections");
    assert!(10 * index.bytes() <= 3 * data.0.bytes().len(), "{} bytes", index.bytes());
    check(&index, &data, None);
    let mut some = Bitmap::new(data.0.len() as usize);
    (0..data.0.len()).step_by(3).for_each(|row| _ = some.insert(row));
    check(&index, &data, Some(&some));
}

#[test]
fn far_clusters_of_different_density_are_coded_from_their_own_centres() {
    let mut random = Random(3);
    let centres: Vec<f32> = (0..4 * 32).map(|_| 100.0 * random.normal()).collect();
    let value =
        |at: usize| centres[at % 128] + [1.0, 0.05, 5.0, 0.3][at / 32 % 4] * random.normal();
    let data = split(32, &(0..4_000 * 32).map(value).collect::<Vec<_>>());
    check(&build_as(COMPACT, &data.0, 2), &data, None);
}

#[test]
fn graphs_of_both_kinds_merge_into_either() {
    let (data, inlined) = (
        split(64, &clustered(3_040, 64, 20, 2)),
        IndexParams::Graph(GraphParams::inlined(16, 64, 1)),
    );
    let parts = [
        build_as(COMPACT, &data.0.some(0..2_000), 2),
        build_as(inlined, &data.0.some(2_000..3_000), 2),
    ];
    let kept: Vec<u32> = (0..2_000).collect();
    for params in [COMPACT, inlined] {
        let formers =
            [Former::of(&parts[0], &kept, 0), Former::of(&parts[1], &kept[..1_000], 2_000)];
        let known = Known::Formers(formers.map(|former| former.expect("a graph")).into());
        let merged = Index::build_knowing(
            &params,
            (&data.0, known),
            &pool(2),
            &Progress::default(),
            &Cancel::never(),
        );
        check(&merged.expect("right parameters"), &data, None);
    }
}

/// `UPDATE=1` writes the files if they are not there. They never change.
#[test]
fn version_3_opens_and_a_wrong_landmark_is_refused() {
    let data = split(16, &clustered(440, 16, 4, 5));
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/it/golden/compact-3");
    if std::env::var_os("UPDATE").is_some() && std::fs::create_dir(&folder).is_ok() {
        for (number, _, bytes) in build_as(COMPACT, &data.0, 1).sections() {
            #[expect(clippy::disallowed_methods, reason = "the files are part of the source tree")]
            std::fs::write(folder.join(format!("{number}.bin")), bytes).expect("a writable tree");
        }
    }
    let read = |number| {
        Some((number, 3, std::fs::read(folder.join(format!("{number}.bin"))).ok()?.into()))
    };
    let mut sections: Vec<_> = (0..=section::GRAPH_REGIONS).filter_map(read).collect();
    let index = open(&sections, &data.0).expect("the golden sections");
    assert_eq!(index.params(), COMPACT);
    check(&index, &data, None);
    sections.retain(|of| of.0 != section::GRAPH_LANDMARKS);
    sections.push((section::GRAPH_LANDMARKS, 3, 400_u32.to_le_bytes().to_vec().into()));
    assert!(matches!(open(&sections, &data.0), Err(IndexError::Damaged { .. })));
}
