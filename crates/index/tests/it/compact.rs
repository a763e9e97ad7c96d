//! The compact graph and short records: their size, their recall, merges, and their stored forms.

use crate::data::{Random, build_as, clustered, exact, l2, open, pool, recall, search, store};
use std::cell::Cell;
use std::path::Path;
use vicinal_index::{
    Calibration, Former, Guide, Index, IndexError, IndexParams, Known, Progress, RowMap, Scratch,
    Search, Section, Vectors, calibrate, section,
};
use vicinal_types::{Among, Bitmap, Cancel, GraphCodes, GraphParams, RecallCurve};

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

/// The cluster is too rare for a build to choose finer codes, and its rows differ by less than their error.
#[test]
fn a_widened_walk_compares_enough_rows_of_a_tight_cluster() {
    const DIM: usize = 64;
    const TIGHT: usize = 60;
    let mut values = clustered(9_000, DIM, 20, 7);
    let mut random = Random(7);
    let centre = values[..DIM].to_vec();
    values.extend((0..(TIGHT + 5) * DIM).map(|at| centre[at % DIM] + 0.001 * random.normal()));
    let all = store(l2(64), &values);
    let rows = all.some(0..all.len() - 5);
    for params in [COMPACT, IndexParams::Graph(GraphParams::inlined(16, 64, 42))] {
        let index = build_as(params, &rows, 2);
        for query in (rows.len()..all.len()).map(|row| all.row(row)) {
            let wider = Cell::new(Some(256));
            let judge = |_| wider.take();
            let scratch = &mut Scratch::default();
            let search = Search::new(10, 4);
            let attempt = index.attempt(
                &rows,
                query,
                &search,
                Guide::Walk(&judge),
                scratch,
                &Cancel::never(),
            );
            let found = attempt.expect("it is not stopped").neighbors.expect("it suits the query");
            let share = recall(&found, &exact(&rows, query, 10, None), None);
            assert!(share >= 0.9, "{params:?}: recall {share}");
        }
    }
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
        let formers = [
            Former::of(&parts[0], RowMap::consecutive(&kept, 0)),
            Former::of(&parts[1], RowMap::consecutive(&kept[..1_000], 2_000)),
        ];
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

#[test]
fn dense_clusters_get_finer_first_codes() {
    let mut random = Random(3);
    let centres: Vec<f32> = (0..60 * 64).map(|_| random.normal()).collect();
    let value = |at: usize| centres[at % centres.len()] + 0.12 * random.normal();
    let data = split(64, &(0..9_000 * 64).map(value).collect::<Vec<_>>());
    let sections = build_as(COMPACT, &data.0, 2).sections();
    let codes = sections.iter().find(|of| of.0 == section::GRAPH_CODES).expect("first codes");
    assert!(codes.2.len() > 64 * data.0.len() as usize, "{} bytes", codes.2.len());
    check(&open(&sections, &data.0).expect("its own sections"), &data, None);
}

/// `UPDATE=1` writes the files if they are not there. They never change.
pub(crate) fn golden(
    (name, version): (&str, u16),
    params: IndexParams,
    rows: &Vectors,
) -> Vec<Section> {
    let folder =
        Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/it/golden/{name}-{version}"));
    if std::env::var_os("UPDATE").is_some() && std::fs::create_dir(&folder).is_ok() {
        for (number, _, bytes) in build_as(params, rows, 1).sections() {
            #[expect(clippy::disallowed_methods, reason = "the files are part of the source tree")]
            std::fs::write(folder.join(format!("{number}.bin")), bytes).expect("a writable tree");
        }
    }
    let read = |number| {
        Some((number, version, std::fs::read(folder.join(format!("{number}.bin"))).ok()?.into()))
    };
    (0..=section::HNSW_CENTRE).filter_map(read).collect()
}

#[test]
fn version_4_opens_and_its_copy_lets_go_of_all_that_it_copied() {
    let data = split(128, &clustered(340, 128, 4, 5));
    let params = IndexParams::Graph(GraphParams::inlined(16, 64, 42));
    let index = open(&golden(("short", 4), params, &data.0), &data.0).expect("the golden sections");
    let copied = std::cell::Cell::new(0);
    let copy = index.hot_copy(&|piece| copied.set(copied.get() + piece.len())).expect("memory");
    assert_eq!([copied.get(), build_as(params, &data.0, 2).hot_bytes()], [300 * (880 + 32); 2]);
    check(&copy, &data, None);
}

#[test]
fn an_effort_below_ten_saves_steps_among_easy_vectors() {
    let data = split(8, &clustered(3_040, 8, 4, 5));
    let index = build_as(COMPACT, &data.0, 2);
    let steps = |effort| {
        let of = |query| search(&index, &data.0, data.1.row(query), 10, effort, None);
        let whole = (0..QUERIES).map(of).inspect(|found| assert_eq!(found.neighbors.len(), 10));
        whole.map(|found| found.work.expanded).sum::<u64>()
    };
    assert!(steps(4) < steps(10), "{:?}", [4, 7, 10].map(steps));
    let of_few = |effort| search(&index, &data.0, data.1.row(0), 8, effort, None).work.expanded;
    assert_eq!(of_few(4), of_few(8), "fewer than ten rows raise the effort");
}

/// Without gleaning, rows whose first code errs outwards are lost, and this effort finds under 0.9.
#[test]
fn an_effort_below_a_hundred_finds_a_hundred_rows_and_is_measured() {
    let (rows, queries) = split(128, &clustered(6_040, 128, 12, 5));
    let index = build_as(COMPACT, &rows, 2);
    let of = |effort| {
        (0..QUERIES).map(|query| queries.row(query)).fold((0.0, 0), |(found, steps), query| {
            let one = search(&index, &rows, query, 100, effort, None);
            let recall = recall(&one.neighbors, &exact(&rows, query, 100, None), None);
            (found + recall / f64::from(QUERIES), steps + one.work.expanded)
        })
    };
    let (least, whole) = (of(40), of(100));
    assert!(least.0 > 0.96 && 10 * least.1 < 7 * whole.1, "{least:?}, {whole:?}");
    assert_eq!(of(1), least, "no effort is below two fifths");
    let wish = Calibration { k: 100, among: Among::All, queries: 32 };
    let curves = calibrate(&index, &rows, &pool(2), &[wish], 1, &Cancel::never()).expect("curves");
    let RecallCurve { points, visits, .. } = &curves[0];
    assert_eq!([0, 1, 2].map(|at| points[at].0), [40, 70, 100]);
    assert!((f64::from(points[0].1) - least.0).abs() < 0.02, "{points:?}");
    assert!(visits.len() >= 3 && visits.is_sorted(), "{visits:?}");
}

#[test]
fn version_3_opens_and_a_wrong_landmark_is_refused() {
    let data = split(16, &clustered(440, 16, 4, 5));
    let mut sections = golden(("compact", 3), COMPACT, &data.0);
    let index = open(&sections, &data.0).expect("the golden sections");
    assert_eq!(index.params(), COMPACT);
    check(&index, &data, None);
    sections.retain(|of| of.0 != section::GRAPH_LANDMARKS);
    sections.push((section::GRAPH_LANDMARKS, 3, 400_u32.to_le_bytes().to_vec().into()));
    assert!(matches!(open(&sections, &data.0), Err(IndexError::Damaged { .. })));
}
