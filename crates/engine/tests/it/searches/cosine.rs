//! Tests cosine with every float type and way to search. A row is nearest to itself, and scores are
//! the cosines of the stored vectors.

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, flush, open, search, spec};
use half::{bf16, f16};
use vicinal_engine::{Engine, Search, SearchAnswer, Write};
use vicinal_storage::SimDisk;
use vicinal_types::{
    Column, ColumnId, ColumnType, Effort, ElementType, IdType, Ids, IndexKind, IndexSpec, Metric,
    RowBatch, Schema, VectorInput, VectorType,
};

const FLOATS: [ElementType; 3] = [ElementType::F32, ElementType::F16, ElementType::Bf16];

fn collection(element: ElementType, dim: usize, kind: IndexKind) -> (SimDisk, Engine) {
    let disk = SimDisk::new(1);
    let engine = open(&disk).expect("an empty disk");
    let mut declared = spec(Metric::Cosine);
    let dim = u32::try_from(dim).expect("small");
    let vector = VectorType::new(dim, element, Metric::Cosine).expect("a right type");
    let column =
        Column { kind: ColumnType::Vector(vector), ..declared.schema.columns()[0].clone() };
    declared.schema = Schema::new(IdType::Int64, vec![column]).expect("a right schema");
    declared.indexes.insert("v".into(), IndexSpec { kind, ..IndexSpec::default() });
    engine.create_collection("", declared, None).expect("a right declaration");
    (disk, engine)
}

fn insert(engine: &Engine, first: i64, rows: &[Vec<f32>]) {
    let ids = (first..).take(rows.len()).collect();
    let vectors = vec![(ColumnId(1), VectorInput::Floats(rows.concat()))];
    let rows =
        RowBatch { ids: Ids::Int(ids), vectors, scalars: Vec::new(), null_vectors: Vec::new() };
    engine.write_blocking("", NAME, Write::Insert(rows), None).expect("an insert");
}

fn exactly(queries: &[Vec<f32>], k: usize) -> Search {
    Search { effort: Effort::Exact, ..Search::new(VectorInput::Floats(queries.concat()), k) }
}

/// The ids and scores that each query found.
fn hits(answer: SearchAnswer) -> Vec<Vec<(i64, f32)>> {
    let hits = answer.results.into_iter().map(|hits| {
        let Ids::Int(ids) = hits.rows.ids else { panic!("integer ids") };
        ids.into_iter().zip(hits.scores).collect()
    });
    hits.collect()
}

/// The values that a row is stored as: of length 1, then rounded.
fn stored(element: ElementType, row: &[f32]) -> Vec<f64> {
    let sum: f64 = row.iter().map(|x| f64::from(*x).powi(2)).sum();
    #[expect(clippy::cast_possible_truncation, reason = "lengths are kept as f32")]
    let length = sum.sqrt() as f32;
    let round = |x: &f32| match element {
        ElementType::F16 => f16::from_f32(x / length).to_f64(),
        ElementType::Bf16 => bf16::from_f32(x / length).to_f64(),
        ElementType::F32 | ElementType::I8 | ElementType::U8 | ElementType::Binary => {
            f64::from(x / length)
        }
    };
    row.iter().map(round).collect()
}

fn cosine(a: &[f64], b: &[f64]) -> f64 {
    let dot = |a: &[f64], b: &[f64]| a.iter().zip(b).map(|(a, b)| a * b).sum::<f64>();
    dot(a, b) / (dot(a, a) * dot(b, b)).sqrt()
}

/// Rows that each have three close neighbours. The closest has a cosine that f32 can hardly tell
/// from 1. Of two close rows, the later one has the greater id.
fn near_rows(count: usize, dim: usize) -> Vec<Vec<f32>> {
    let mut state = 0x9e37_79b9_7f4a_7c15_u64;
    let mut next = || {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        (state % 2_000_001) as f32 / 1_000_000.0 - 1.0
    };
    let mut rows: Vec<Vec<f32>> = Vec::new();
    for at in 0..count {
        let row = match [0.0, 0.1, 0.01, 2e-4][at % 4] {
            0.0 => (0..dim).map(|_| next()).collect(),
            noise => rows[at - at % 4].iter().map(|x| x + noise * next()).collect(),
        };
        rows.push(row);
    }
    rows
}

/// Each row first finds itself, or a row that differs only by storage rounding, and then the others
/// in order of distance.
fn check(engine: &Engine, element: ElementType, rows: &[Vec<f32>], what: &str) {
    let values: Vec<_> = rows.iter().map(|row| stored(element, row)).collect();
    let together = hits(search(engine, exactly(rows, 6)));
    for (at, found) in together.iter().enumerate() {
        let what = format!("{what}: row {at} of {element} found {found:?}");
        let alone = hits(search(engine, exactly(&rows[at..=at], 6)));
        assert_eq!(&alone[0], found, "{what} among others");
        let first = usize::try_from(found[0].0).expect("a row");
        assert!(cosine(&values[first], &values[at]) > 1.0 - 5e-14, "{what}");
        assert_eq!(found[0].1, 1.0, "{what}");
        let mut before = 1.0;
        for (id, score) in found {
            assert!((-1.0..=1.0).contains(score), "{what}");
            let exact = cosine(&values[at], &values[usize::try_from(*id).expect("a row")]);
            assert!((f64::from(*score) - exact).abs() < 1e-6, "{what}: {id} is at {exact}");
            assert!(exact <= before + 1e-6, "{what}: {id} is nearer than the one before it");
            before = exact;
        }
    }
}

#[test]
fn a_row_is_nearest_to_itself_at_any_element_type_and_dimension() {
    for element in FLOATS {
        for dim in [2, 8, 64, 768] {
            let (_, engine) = collection(element, dim, IndexKind::Flat);
            let rows = near_rows(80, dim);
            insert(&engine, 0, &rows);
            check(&engine, element, &rows, &format!("{dim} dimensions in memory"));
            flush(&engine);
            check(&engine, element, &rows, &format!("{dim} dimensions in a file"));
            engine.close();
        }
    }
}

#[test]
fn rows_are_nearest_to_themselves_by_every_index() {
    for element in FLOATS {
        for kind in [IndexKind::Hnsw, IndexKind::IvfFlat, IndexKind::IvfSq8, IndexKind::Scann] {
            let (_, engine) = collection(element, 16, kind);
            let rows = near_rows(2_000, 16);
            insert(&engine, 0, &rows);
            flush(&engine);
            let asked = Search { effort: Effort::MinRecall(0.99), ..exactly(&rows[..400], 1) };
            let found = hits(search(&engine, asked));
            let is_own = |(at, found): (usize, &Vec<(i64, f32)>)| {
                let first = usize::try_from(found[0].0).expect("a row");
                assert!(found[0].1 <= 1.0, "{element} {kind:?}: {found:?}");
                found[0].1 == 1.0 && stored(element, &rows[first]) == stored(element, &rows[at])
            };
            let own = found.iter().enumerate().filter(|found| is_own(*found)).count();
            assert!(own >= 396, "{element} {kind:?}: {own} of 400 rows find themselves first");
            engine.close();
        }
    }
}

/// (0.34, 0.67) is stored shorter than (0.26, 0.61).
#[test]
fn a_longer_row_does_not_come_before_the_row_itself() {
    let (_, engine) = collection(ElementType::Bf16, 2, IndexKind::Flat);
    let rows = [vec![0.26, 0.61], vec![0.34, 0.67]];
    insert(&engine, 1, &rows);
    let found = hits(search(&engine, exactly(&rows[1..], 2)));
    assert_eq!((found[0][0], found[0][1].0), ((2, 1.0), 1));
    assert!((found[0][1].1 - 0.9978).abs() < 2e-3, "{found:?}");
    engine.close();
}

#[test]
fn bounds_near_one_let_in_the_right_rows() {
    for element in FLOATS {
        let (_, engine) = collection(element, 16, IndexKind::Flat);
        let rows = near_rows(200, 16);
        insert(&engine, 0, &rows);
        flush(&engine);
        let values: Vec<_> = rows.iter().map(|row| stored(element, row)).collect();
        for (at, row) in rows.iter().enumerate() {
            let query = std::slice::from_ref(row);
            let inside = Search { inner_radius: Some(1.0), ..exactly(query, 1) };
            assert_eq!(hits(search(&engine, inside))[0][0].1, 1.0, "{element}: row {at}");
            let outside = Search { radius: Some(1.0), ..exactly(query, 1) };
            assert_eq!(hits(search(&engine, outside))[0], [], "{element}: row {at}");
            let near = Search { radius: Some(0.999), ..exactly(query, 200) };
            let found = hits(search(&engine, near))[0].iter().map(|hit| hit.0).collect::<Vec<_>>();
            for id in 0..rows.len() {
                let exact = cosine(&values[at], &values[id]);
                let is_found = found.contains(&i64::try_from(id).expect("small"));
                let is_close = (exact - 0.999).abs() < 1e-6;
                assert!(is_close || is_found == (exact > 0.999), "{element}: {at}, {id}: {exact}");
            }
        }
        engine.close();
    }
}
