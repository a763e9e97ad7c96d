//! Searches by examples: their errors, the types of vectors, and their limits.

use crate::fixture::filter;
use std::sync::Arc;

use rand::prelude::*;
use vicinal_engine::RecommendMethod::{Average, Best, Sum};
use vicinal_engine::{
    CollectionHandle, Engine, Example, FuseMethod, Recommend, RecommendMethod, Stage, StageKind,
    TreeSearch, Write, multi,
};
use vicinal_storage::SimDisk;
use vicinal_types::{
    Bitmap, CollectionSpec, Column, ColumnId, Effort, ElementType, ErrorKind, IdType, Ids, Metric,
    RowBatch, RowId, Schema, VectorInput, VectorType, limits,
};

use super::rig::{Rig, best, by_parts, found, hits, search, under};
use super::shaping::{diverse, near, why};
use crate::fixture;

fn asked(method: RecommendMethod, positive: &[i64], negative: &[i64]) -> Recommend {
    let [positive, negative] = [positive, negative]
        .map(|ids| ids.iter().map(|id| Example::Row(RowId::Int(*id))).collect());
    let (column, effort) = (String::new(), Effort::Exact);
    Recommend { column, positive, negative, method, key: None, skips_missing: false, effort }
}

fn stage(asked: Recommend) -> Stage {
    Stage::new(StageKind::Recommend(Box::new(asked)), Vec::new())
}

fn ids(of: &CollectionHandle, top: Stage, k: usize) -> Vec<i64> {
    found(of, &best(top, k)).into_iter().map(|hit| hit.0).collect()
}

/// Three shards with these vectors, whose ids count from 0. Row -1 has none.
fn points(kind: VectorType, vectors: VectorInput, count: i64) -> (Engine, CollectionHandle) {
    let engine = Engine::open(fixture::options(Arc::new(SimDisk::new(1)))).expect("a start");
    let mut column = Column::vector(ColumnId(1), "v", kind);
    column.vector.nullable = true;
    let schema = Schema::new(IdType::Int64, vec![column]).expect("a schema");
    let spec = CollectionSpec { shards: 3, ..CollectionSpec::new("points", schema) };
    engine.create_collection("", spec, None).expect("a declaration");
    let points = engine.collection("", "points").expect("a collection");
    let batch = |ids, vectors, null_vectors| {
        let (ids, vectors) = (Ids::Int(ids), vec![(ColumnId(1), vectors)]);
        Write::Insert(RowBatch { ids, vectors, null_vectors, scalars: Vec::new() })
    };
    let none =
        VectorInput::Packed { element: kind.element(), bytes: vec![0; kind.row_bytes()].into() };
    for write in [
        batch((0..count).collect(), vectors, Vec::new()),
        batch(vec![-1], none, vec![(ColumnId(1), Bitmap::full(1))]),
    ] {
        points.write_blocking(write, None).expect("a write");
    }
    (engine, points)
}

fn floats(element: ElementType, metric: Metric, rows: &[Vec<f32>]) -> (Engine, CollectionHandle) {
    let kind = VectorType::new(rows[0].len().try_into().expect("few"), element, metric);
    let count = rows.len().try_into().expect("few");
    points(kind.expect("a type"), VectorInput::Floats(rows.concat()), count)
}

#[test]
fn a_hidden_example_is_as_missing_as_one_that_is_not_there() {
    let rig = Rig::filled();
    let hidden = *rig.docs.iter().find(|(_, doc)| doc.tenant == 2).unwrap().0;
    let liking = best(stage(asked(Average, &[hidden], &[])), 3);
    let ruled = under(rig.named("three"), "tenant != 2");
    let refusal = search(&ruled, &liking).unwrap_err();
    let mut rounds = ruled.rounds(liking.clone()).unwrap();
    let (tasks, shards) = (rounds.ask().unwrap().unwrap(), ruled.describe().unwrap().shards);
    let part = ruled.clone().part(&Vec::from_iter(shards.iter().map(|of| of.shard)));
    let cancel = vicinal_types::Cancel::never();
    let reply =
        crate::blocking::wait_for(|done| part.search_trees(liking.clone(), &tasks, cancel, done));
    assert_eq!(rounds.hear(&[&reply.unwrap().reply]).unwrap_err().message(), refusal.message());

    let mut filtered = liking.clone();
    filtered.common.filter = Some(filter("tenant != 2"));
    assert_eq!(found(&rig.named("three"), &filtered).len(), 3, "a filter hides no example");

    rig.write(&Write::Delete(Ids::Int(vec![hidden])));
    let missing = search(&rig.named("three"), &liking).unwrap_err();
    assert_eq!((missing.kind(), missing.message()), (ErrorKind::NotFound, refusal.message()));
    let skipping = Recommend { skips_missing: true, ..asked(Average, &[hidden], &[]) };
    assert_eq!(found(&ruled, &best(stage(skipping), 3)), []);
}

#[test]
fn sums_rank_as_the_sums_of_the_scores_do() {
    let random = &mut SmallRng::seed_from_u64(1);
    let rows = Vec::from_iter((0..60).map(|_| {
        let length = random.random_range(0.1..10.0_f32);
        Vec::from_iter((0..5).map(|_| length * random.random_range(-1.0..1.0_f32)))
    }));
    let dot = |a: usize, b: usize| rows[a].iter().zip(&rows[b]).map(|(a, b)| a * b).sum::<f32>();
    for (metric, positive, negative) in [
        (Metric::Cosine, &[0, 1, 2][..], &[3, 4][..]),
        (Metric::Cosine, &[], &[0, 1, 2, 3, 4]),
        (Metric::InnerProduct, &[0, 1], &[2, 3, 4]),
        (Metric::L2, &[0, 1, 2, 3], &[4]),
    ] {
        let merit = |a: i64, b: &i64| {
            let [a, b] = [a, *b].map(|id| usize::try_from(id).unwrap());
            match metric {
                Metric::Cosine => dot(a, b) / (dot(a, a) * dot(b, b)).sqrt(),
                Metric::InnerProduct => dot(a, b),
                Metric::L2 | Metric::Hamming | Metric::Jaccard => {
                    2.0 * dot(a, b) - dot(a, a) - dot(b, b)
                }
            }
        };
        let sum = |id: i64, side: &[i64]| side.iter().map(|other| merit(id, other)).sum::<f32>();
        let total = |id: &i64| sum(*id, positive) - sum(*id, negative);
        let mut expected = Vec::from_iter(5..60);
        expected.sort_by(|a, b| total(b).total_cmp(&total(a)));
        let (_engine, points) = floats(ElementType::F32, metric, &rows);
        assert_eq!(ids(&points, stage(asked(Sum, positive, negative)), 60), expected, "{metric}");
    }
}

#[test]
fn a_mean_is_rounded_to_the_type_of_its_column() {
    let rows = [[10.0], [13.0], [100.0], [12.0], [0.0]].map(Vec::from);
    for (element, mean, beyond) in [
        (ElementType::F16, 0.25, 6_400.0),
        (ElementType::Bf16, 0.25, 6_400.0),
        (ElementType::I8, 0.0, 6_400.0),
        (ElementType::U8, 0.0, 0.0),
    ] {
        let (_engine, points) = floats(element, Metric::L2, &rows);
        let first = |asked| found(&points, &best(stage(asked), 1));
        assert_eq!(first(asked(Average, &[0, 1], &[])), [(3, mean)], "{element}");
        assert_eq!(first(asked(Average, &[0], &[2])), [(4, beyond)], "{element}");
    }
    let (element, bytes) = (ElementType::Binary, vec![0b0011, 0b0110, 0b1010_0110, 0b0110, 0b0010]);
    let kind = VectorType::new(8, element, Metric::Hamming).unwrap();
    let (_engine, bits) = points(kind, VectorInput::Packed { element, bytes: bytes.into() }, 5);
    assert_eq!(
        found(&bits, &best(stage(asked(Average, &[0, 1, 2], &[])), 2)),
        [(3, 0.0), (4, 1.0)]
    );
    assert_eq!(ids(&bits, stage(asked(Best, &[0], &[1])), 5), [4]);
    assert!(search(&bits, &best(stage(asked(Sum, &[0], &[])), 1)).is_err());
}

#[test]
fn rows_without_a_vector_are_no_examples_and_resemble_nothing() {
    let rows = [[1.0, 0.0], [-2.0, 0.0], [5.0, 0.1], [0.0, 1.0]].map(Vec::from);
    let (_engine, points) = floats(ElementType::F32, Metric::Cosine, &rows);
    let refusal = |asked| search(&points, &best(stage(asked), 1)).unwrap_err();
    assert!(refusal(asked(Average, &[0, -1], &[])).message().contains("-1 has no vector in `v`"));
    assert!(refusal(asked(Average, &[0, 1], &[])).message().contains("cancel each other"));
    let skipping = Recommend { skips_missing: true, ..asked(Average, &[0, -1], &[]) };
    assert_eq!(ids(&points, stage(skipping), 5), [2, 3, 1]);
    assert_eq!(ids(&points, diverse(0.9, near([1.0, 0.0])), 5), [0, 1, 3, 2]);

    let rig = Rig::filled();
    let mut column =
        Column::vector(ColumnId(9), "w", VectorType::new(2, ElementType::F32, Metric::L2).unwrap());
    column.vector.nullable = true;
    rig.engine.add_column("", "three", column, None).unwrap();
    let input = Stage::new(
        StageKind::Dense("v".into(), VectorInput::Floats(vec![3.0; 2]), Effort::Exact),
        Vec::new(),
    );
    let by_nulls = Stage::new(StageKind::Diverse("w".into(), 0.5), vec![input.clone()]);
    assert_eq!(ids(&rig.named("three"), by_nulls, 50), ids(&rig.named("three"), input, 50));
}

#[test]
fn the_best_score_looks_past_any_number_of_rows_that_a_negative_rules_out() {
    let count = limits::K_MAX + 100;
    let mut rows = vec![vec![0.0], vec![2.0], vec![-9.0], vec![-8.0]];
    rows.resize(count, vec![3.0]);
    let (_engine, points) = floats(ElementType::F32, Metric::L2, &rows);
    let liking = best(stage(asked(Best, &[0], &[1])), 2_100);
    assert_eq!(found(&points, &liking), [(3, 64.0), (2, 81.0)]);
    let told = why(&points, TreeSearch { common: best(near([0.0; 2]), 1).common, ..liking }, 7);
    assert!(told.rank.unwrap_err().contains("nearer to a negative"));
    assert_eq!(told.terms, [("positive".into(), Some(9.0)), ("negative".into(), Some(1.0))]);
}

#[test]
fn no_stage_of_its_tree_finds_an_example_and_other_trees_do() {
    let rig = Rig::filled();
    let (three, (id, doc)) = (rig.named("three"), rig.docs.first_key_value().unwrap());
    let fused = |inputs| Stage::new(StageKind::Fuse(FuseMethod::Rrf(60.0)), inputs);
    let both = fused(vec![stage(asked(Average, &[*id], &[])), near(doc.vector)]);
    let batch = TreeSearch {
        trees: vec![both.clone(), fused(vec![near(doc.vector)])],
        ..best(both.clone(), 5)
    };
    for answer in [search(&three, &batch).unwrap(), by_parts(&three, &batch, || ())] {
        assert!(hits(&answer).len() == 5 && hits(&answer).iter().all(|hit| hit.0 != *id));
        assert_eq!(answer.found.results[1].rows.ids.get(0), RowId::Int(*id));
    }
    assert_eq!(why(&three, best(both, 5), *id).rank, Err("it is an example".into()));
}

#[test]
fn a_batch_of_long_vectors_takes_several_rounds() {
    let rows = Vec::from_iter((0..32_u8).map(|id| vec![f32::from(id); 32_768]));
    let (_engine, points) = floats(ElementType::F32, Metric::L2, &rows);
    let vector = VectorInput::Floats(rows[5].clone());
    let input = Stage::new(StageKind::Dense(String::new(), vector, Effort::Exact), Vec::new());
    let one = best(diverse(0.0, input.clone()), 2);
    let (mut rounds, batch) = (0, TreeSearch { trees: vec![one.trees[0].clone(); 9], ..one });
    let answer = by_parts(&points, &batch, || rounds += 1);
    assert!(answer.found.results.iter().all(|hits| hits.rows.ids == Ids::Int(vec![5, 4])));
    assert_eq!(rounds, 3);
    let many = TreeSearch { trees: vec![stage(asked(Best, &[1; 129], &[])); 2], ..batch };
    for (asked, reason) in [
        (best(diverse(0.5, Stage { depth: 257, ..input }), 1), "at most 256 rows"),
        (many, "33554432 bytes"),
    ] {
        assert!(search(&points, &asked).unwrap_err().message().contains(reason), "{reason}");
    }
}

#[test]
fn lists_of_vectors_are_examples_too() {
    let engine = Engine::open(fixture::options(Arc::new(SimDisk::new(1)))).unwrap();
    let kind = VectorType::new(2, ElementType::F16, Metric::InnerProduct).unwrap();
    let schema = Schema::new(IdType::Int64, vec![Column::multi(ColumnId(1), "m", kind, true)]);
    let spec = CollectionSpec { shards: 3, ..CollectionSpec::new("lists", schema.unwrap()) };
    engine.create_collection("", spec, None).unwrap();
    let lists: [&[f32]; 6] =
        [&[1.0, 0.0, 1.0, 1.0], &[0.0, 3.0], &[5.0, 0.0], &[0.0, 4.0, 1.0, 0.0], &[2.0, 2.0], &[]];
    let given = lists.iter().map(|list| VectorInput::Floats(list.to_vec()));
    let scalars = vec![(ColumnId(1), multi::to_array(("m", kind), given, None).unwrap())];
    let (ids, of) = (Ids::Int((0..6).collect()), engine.collection("", "lists").unwrap());
    let rows = RowBatch { ids, vectors: Vec::new(), null_vectors: Vec::new(), scalars };
    of.write_blocking(Write::Insert(rows), None).unwrap();
    let liking = |asked| best(stage(Recommend { column: "m".into(), ..asked }), 9);
    let mut mixed = asked(Best, &[0], &[]);
    mixed.positive.push(Example::Dense(VectorInput::Floats(vec![0.0, 3.0])));
    for (asked, expected) in [
        (asked(Average, &[0, 1], &[]), &[(3, 17.0), (4, 12.0), (2, 10.0)][..]),
        (asked(Best, &[0], &[1]), &[(2, 10.0), (4, 6.0)]),
        (mixed, &[(3, 12.0), (2, 10.0), (1, 9.0), (4, 6.0)]),
    ] {
        assert_eq!(hits(&by_parts(&of, &liking(asked), || ())), expected);
    }
    for (asked, reason) in [(asked(Sum, &[0], &[1]), "BEST"), (asked(Sum, &[5], &[]), "no vector")]
    {
        assert!(search(&of, &liking(asked)).unwrap_err().message().contains(reason), "{reason}");
    }
}

#[test]
fn wrong_examples_are_refused() {
    let rig = Rig::new(2, None);
    let with = |column: &str, example| Recommend {
        column: column.into(),
        positive: vec![example],
        ..asked(Average, &[], &[])
    };
    let dense = |floats: &[f32]| Example::Dense(VectorInput::Floats(floats.into()));
    let key = Some(vicinal_types::TenantKey::Int(1));
    for (asked, reason) in [
        (asked(Average, &[], &[]), "no examples"),
        (asked(Average, &[], &[1]), "needs a positive"),
        (asked(Best, &[], &[1]), "needs a positive"),
        (asked(Sum, &[1], &[2]), "more positive examples"),
        (asked(Best, &[1; 200], &[2; 57]), "257 examples"),
        (Recommend { key, ..asked(Best, &[1], &[]) }, "shard key"),
        (with("", Example::Row(RowId::Str("a".into()))), "no int64 id"),
        (with("", dense(&[1.0; 3])), "takes 2"),
        (with("", dense(&[1.0, f32::NAN])), "NaN"),
        (with("sparse", dense(&[1.0; 2])), "sparse vectors"),
        (with("v", Example::Sparse(Default::default())), "sparse column"),
        (with("tenant", dense(&[1.0; 2])), "no vector column"),
    ] {
        let error = search(&rig.named("one"), &best(stage(asked), 3)).unwrap_err();
        assert!(error.kind() == ErrorKind::Invalid && error.message().contains(reason), "{error}");
    }
    let mut paged = best(stage(asked(Average, &[1], &[])), 3);
    paged.common.cursor = Some(Vec::new());
    assert!(search(&rig.named("one"), &paged).unwrap_err().message().contains("`offset`"));
}
