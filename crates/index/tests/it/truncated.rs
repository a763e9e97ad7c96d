//! Indexes over the first dimensions, against exact answers over whole vectors.

use crate::data::{
    Random, build_as, changed, exact, l2, mean_recall, open, recall, recall_curve, search, store,
};
use vicinal_index::{Former, Index, IndexError, IndexParams, Known, RowMap, Vectors, section};
use vicinal_types::{
    Bitmap, ElementType, FlatCodes, GraphCodes, GraphParams, HnswCodes, HnswParams, IvfCodes,
    IvfParams, Metric, VectorType,
};

const DIM: usize = 64;
const FIRST: u32 = 16;
const ROWS: usize = 1_200;
const QUERIES: usize = 24;

type Scale = fn(usize) -> f32;
type Damage = fn(&mut Vec<u8>);

/// Rows and queries whose dimensions are scaled by their place.
fn data(element: ElementType, metric: Metric, scale: Scale) -> (Vectors, Vectors) {
    data_with(QUERIES, element, metric, scale)
}

fn data_with(
    queries: usize,
    element: ElementType,
    metric: Metric,
    scale: Scale,
) -> (Vectors, Vectors) {
    let mut random = Random(3);
    let all = (0..(ROWS + queries) * DIM).map(|at| random.normal() * scale(at % DIM));
    let all: Vec<f32> = all.collect();
    let kind = VectorType::new(64, element, metric).expect("a right type");
    (store(kind, &all[..ROWS * DIM]), store(kind, &all[ROWS * DIM..]))
}

/// As a Matryoshka model has them. The last dimensions still change the order.
fn falling(at: usize) -> f32 {
    if at < FIRST as usize { 2.0 } else { 0.6 }
}

fn compact() -> IndexParams {
    IndexParams::Graph(GraphParams {
        codes: GraphCodes::Compact,
        ..GraphParams::inlined(16, 48, 1)
    })
}

fn kinds() -> [IndexParams; 9] {
    let hnsw = |codes| HnswParams { m: 8, ef_construction: 48, seed: 1, codes };
    let lists = |codes| IndexParams::Ivf(IvfParams { lists: 24, codes, seed: 1 });
    [
        IndexParams::Flat,
        IndexParams::FlatCodes(FlatCodes::Sq8),
        IndexParams::Hnsw(hnsw(HnswCodes::None)),
        IndexParams::Hnsw(hnsw(HnswCodes::Sq8)),
        IndexParams::Paged(hnsw(HnswCodes::Sq8)),
        IndexParams::Graph(GraphParams::inlined(16, 48, 1)),
        compact(),
        lists(IvfCodes::None),
        lists(IvfCodes::Rabitq { bits: 4 }),
    ]
    .map(|params| params.truncated(FIRST))
}

/// A high effort in the unit of an index, far below all rows.
fn high(params: IndexParams) -> usize {
    if matches!(params.inner(), IndexParams::Ivf(_)) { 16 } else { 128 }
}

#[test]
fn every_kind_finds_the_nearest_whole_vectors_also_after_it_was_stored() {
    let mut half = Bitmap::new(ROWS);
    (0..1_200).step_by(2).for_each(|row| _ = half.insert(row));
    for (element, metric) in [
        (ElementType::F32, Metric::L2),
        (ElementType::F16, Metric::Cosine),
        (ElementType::I8, Metric::InnerProduct),
    ] {
        let (rows, queries) = data(element, metric, falling);
        for params in kinds() {
            let (built, effort) = (build_as(params, &rows, 1), high(params));
            let index = open(&built.sections(), &rows).expect("its own bytes");
            assert_eq!((index.params(), index.sections()), (params, built.sections()));
            for allowed in [None, Some(&half)] {
                let found = mean_recall(&index, &rows, &queries, 10, effort, allowed);
                assert!(found >= 0.93, "{params}, {element} {metric}: {found}");
                let query = queries.row(0);
                let found = search(&index, &rows, query, 10, effort, allowed);
                assert_eq!(found, search(&built, &rows, query, 10, effort, allowed), "{params}");
                for neighbor in found.neighbors {
                    assert_eq!(neighbor.key, rows.comparer().key(query, rows.row(neighbor.row)));
                }
            }
        }
    }
}

/// With as many candidates as neighbours, a truncated scan finds what the first dimensions alone give.
#[test]
fn cosine_normalises_the_first_dimensions_anew() {
    let (rows, queries) = data(ElementType::F32, Metric::Cosine, |_| 1.0);
    let firsts = |of: &Vectors| {
        let floats = of.bytes().as_chunks().0.iter().map(|bytes| f32::from_le_bytes(*bytes));
        let floats = floats.enumerate().filter(|(at, _)| at % DIM < FIRST as usize);
        let kind = of.vector_type().truncated(FIRST);
        store(kind, &floats.map(|(_, value)| value).collect::<Vec<_>>())
    };
    let (short_rows, short_queries) = (firsts(&rows), firsts(&queries));
    let lists = IndexParams::Ivf(IvfParams { lists: 1, codes: IvfCodes::None, seed: 1 });
    // The scan reads the rows in place, and the list has copies. It hands on twice as many.
    for (params, k) in [(IndexParams::Flat, 20), (lists, 10)] {
        let index = build_as(params.truncated(FIRST), &rows, 1);
        for query in 0..queries.len() {
            let mut nearest = Bitmap::new(ROWS);
            let short = exact(&short_rows, short_queries.row(query), 20, None);
            short.iter().for_each(|near| _ = nearest.insert(near.row));
            let found = search(&index, &rows, queries.row(query), k, 1, None).neighbors;
            let expected = exact(&rows, queries.row(query), k, Some(&nearest));
            let [found, expected] = [found, expected].map(|of| of.into_iter().map(|near| near.row));
            assert!(found.eq(expected), "{params}, query {query}");
        }
    }
}

#[test]
fn curves_tell_the_recall_over_whole_vectors_whatever_the_first_dimensions_hold() {
    const SAMPLE: usize = 500;
    let constant = |at| if at < FIRST as usize { 0.0 } else { 1.0 };
    let scales: [(&str, Scale); 3] =
        [("falling", falling), ("even", |_| 1.0), ("constant", constant)];
    for (name, scale) in scales {
        let (rows, queries) = data_with(SAMPLE, ElementType::F32, Metric::L2, scale);
        for at in [0, 2, 4, 6, 7] {
            let params = kinds()[at];
            let index = build_as(params, &rows, 1);
            let curve = recall_curve(&index, &rows, 1, SAMPLE);
            let (effort, told) = curve[4];
            let of_query = |at| {
                let found = search(&index, &rows, queries.row(at), 10, effort as usize, None);
                recall(&found.neighbors, &exact(&rows, queries.row(at), 10, None), None)
            };
            let (each, count) = (Vec::from_iter((0..queries.len()).map(of_query)), SAMPLE as f64);
            let found = each.iter().sum::<f64>() / count;
            let variance = each.iter().map(|one| (one - found).powi(2)).sum::<f64>() / count;
            // Three standard errors of the difference between two samples.
            let error = 3.0 * (2.0 * variance / count).sqrt();
            let told_of = format!("{name}, {params}: {told} told, {found} ± {error} found");
            assert!(f64::from(told) <= found + error && error < 0.04, "{told_of}");
            assert_eq!(told > 0.7, name == "falling", "{name}, {params}: {curve:?}");
        }
    }
}

#[test]
fn a_query_that_begins_with_zeros_is_compared_with_every_row() {
    for metric in [Metric::Cosine, Metric::InnerProduct] {
        let (rows, _) = data(ElementType::F32, metric, falling);
        let (zeros, queries) = data(ElementType::F32, metric, |at| f32::from(at >= FIRST as usize));
        let index = build_as(compact().truncated(FIRST), &rows, 1);
        assert_eq!(mean_recall(&index, &rows, &queries, 10, 10, None), 1.0, "{metric}");
        // Rows that begin with zeros are rows like any other.
        for params in [kinds()[0], kinds()[6], kinds()[8]] {
            let index = build_as(params, &zeros, 1);
            let found = search(&index, &zeros, rows.row(0), 10, ROWS, None).neighbors;
            assert_eq!(
                recall(&found, &exact(&zeros, rows.row(0), 10, None), None),
                1.0,
                "{params}"
            );
        }
    }
}

#[test]
fn few_rows_and_few_dimensions_are_searched() {
    for count in [0, 1, 2, 40] {
        let (rows, queries) = data(ElementType::F32, Metric::L2, falling);
        let rows = rows.some(0..count);
        for params in [0, 2, 6].map(|at| kinds()[at].truncated(2)) {
            let index = build_as(params, &rows, 1);
            assert_eq!(mean_recall(&index, &rows, &queries, 10, 50, None), 1.0, "{params}");
            assert!(search(&index, &rows, queries.row(0), 0, 5, None).neighbors.is_empty());
        }
    }
}

#[test]
fn it_stores_no_copy_of_the_rows_and_starts_only_from_graphs_like_itself() {
    let mut random = Random(1);
    let rows = store(l2(512), &(0..300 * 512).map(|_| random.normal()).collect::<Vec<_>>());
    let all = [0, 64, 128].map(|dimensions| build_as(compact().truncated(dimensions), &rows, 1));
    let bytes = |index: &Index| index.sections().iter().map(|of| of.2.len()).sum::<usize>();
    assert!(bytes(&all[1]) * 2 < bytes(&all[0]), "{:?}", all.each_ref().map(bytes));
    let kept: Vec<u32> = (0..rows.len()).collect();
    for (from, to) in (0..3).flat_map(|from| (0..3).map(move |to| (from, to))) {
        let formers = Vec::from_iter(Former::of(&all[from], RowMap::consecutive(&kept, 0)));
        let known = Known::of(formers, &all[to].params(), rows.len());
        assert_eq!(matches!(known, Known::Formers(_)), from == to, "{from} to {to}");
    }
}

#[test]
fn its_header_is_pinned_and_checked() {
    let (rows, _) = data(ElementType::F32, Metric::L2, falling);
    let sections = build_as(kinds()[0], &rows, 1).sections();
    let stored: Vec<_> = sections.iter().map(|of| (of.0, of.1, of.2.to_vec())).collect();
    let header = (section::HEADER, 1, vec![9, 0, 0, 0, 16, 0, 0, 0]);
    assert_eq!(stored, [header, (60, 1, vec![1, 0, 0, 0, 0xb0, 4, 0, 0])]);
    let damages: [(usize, Damage); 5] = [
        (0, |bytes| bytes[4] = 0),
        (0, |bytes| bytes[4] = 64),
        (0, |bytes| bytes.push(0)),
        (1, |bytes| bytes[0] = 9),
        (1, |bytes| bytes[0] = 6),
    ];
    for (at, damage) in damages {
        let opened = open(&changed(&sections, at, damage), &rows);
        assert!(matches!(opened, Err(IndexError::Damaged { .. })), "{opened:?}");
    }
}
