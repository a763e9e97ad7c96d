//! Vector columns whose metric changes.

pub(crate) mod model;

use crate::blocking::Blocking as _;
use crate::cluster::rig::{Cluster, until};
use crate::fixture::{NAME, after_crash, engine, flush, open, rows, spec};
use crate::segments::snapshot::{named, restore, take};
use model::{METRICS, Model, QUERY, change, changeable, hits, score, with_type};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use vicinal_engine::{ApplyMode, Engine, Search, Write};
use vicinal_storage::{Disk, SimDisk};
use vicinal_types::{
    Cancel, CollectionSpec, ColumnId, Effort, ElementType, IndexKind, IndexSpec, Metric, Result,
    RowBatch, VectorInput, VectorType,
};

fn created(spec: CollectionSpec) -> (SimDisk, Engine) {
    let disk = SimDisk::new(1);
    let engine = open(&disk).expect("an empty disk");
    engine.create_collection("", spec, None).expect("a right declaration");
    (disk, engine)
}

fn with_graph(mut spec: CollectionSpec) -> CollectionSpec {
    let index = IndexSpec {
        kind: IndexKind::Hnsw,
        m: 8,
        ef_construction: 32,
        flat_below_rows: 0,
        ..IndexSpec::default()
    };
    spec.indexes.insert("v".into(), index);
    spec
}

/// Waits for indexes and merges.
fn settle(engine: &Engine) {
    flush(engine);
    engine.compact("", NAME, &Cancel::never()).expect("merges");
    flush(engine);
}

/// Checks that a graph finds the nearest rows, with few comparisons.
#[track_caller]
fn check_graph(engine: &Engine, model: &Model) {
    let search = Search {
        effort: Effort::Candidates(64),
        ..Search::new(VectorInput::Floats(QUERY.to_vec()), 5)
    };
    let (found, ranking) = (hits(engine, search.clone()), model.ranking(|_| true));
    assert!(
        Model::are_first(&found, &ranking, 5),
        "{}: {found:?}, not {:?}",
        model.metric,
        &ranking[..5]
    );
    let report =
        engine.search_blocking("", NAME, search, Cancel::never()).expect("a search").report;
    assert!(report.distances < ranking.len() as u64 / 2, "{}: {report:?}", model.metric);
}

#[test]
fn random_histories_with_crashes_splits_and_snapshots_agree_with_the_oracle() {
    for seed in 0..3 {
        let mut spec = changeable();
        spec.segments.max_rows = 40;
        let (mut disk, mut engine) = created(spec);
        let (mut model, mut random) = (Model::read(&engine), SmallRng::seed_from_u64(seed));
        for step in 1..=70 {
            model.step(&engine, &mut random).expect("a step");
            if step % 13 == 0 {
                engine = after_crash(&disk, engine);
            }
            if step == 20 {
                let spec = CollectionSpec {
                    shards: 2,
                    ..engine.collection("", NAME).expect("there").spec.clone()
                };
                engine.apply_collection("", spec, ApplyMode::default(), None).expect("a split");
                model.change(&engine, Metric::Cosine).expect("a change during it");
                until("it has split", || {
                    engine.collection("", NAME).expect("there").shard_count == 2
                });
            }
            if step % 30 == 0 {
                let snapshot = take(&engine);
                engine.close();
                disk = SimDisk::new(seed);
                engine = open(&disk).expect("an empty disk");
                restore(&engine, &snapshot, &named(NAME)).expect("restored");
            }
            model.check(&engine);
        }
        engine.close();
    }
}

#[test]
fn a_power_failure_at_any_disk_call_leaves_one_metric_and_the_given_vectors() {
    let (start, engine) = created(changeable());
    let mut first = Model::read(&engine);
    first.upsert(&engine, 0..40, 0).expect("rows");
    flush(&engine);
    engine.close();
    drop(engine);
    for call in 1.. {
        let disk = start.fork(call);
        let engine = open(&disk).expect("it opens");
        let (mut model, mut before) = (first.clone(), first.clone());
        disk.crash_at(call);
        let steps = (0..5).try_for_each(|step| -> Result<()> {
            match step {
                0 => model.change(&engine, Metric::Cosine)?,
                1 => model.upsert(&engine, 35..50, 2)?,
                2 => _ = engine.flush("", NAME, true, &Cancel::never())?,
                3 => _ = engine.compact("", NAME, &Cancel::never())?,
                _ => model.change(&engine, Metric::InnerProduct)?,
            }
            before = model.clone();
            Ok(())
        });
        let engine = after_crash(&disk, engine);
        let found = Model::read(&engine);
        assert!(found == model || found == before, "call {call}: {found:?}");
        found.check(&engine);
        engine.close();
        if steps.is_ok() {
            assert!(call > 30, "the steps took only {call} calls");
            break;
        }
    }
}

#[test]
fn each_metric_gets_its_own_graph_and_nothing_of_the_former_stays() {
    let (disk, mut engine) = created(with_graph(changeable()));
    let (id, mut model) = (engine.collection("", NAME).expect("there").id, Model::read(&engine));
    model.upsert(&engine, 0..4_000, 0).expect("rows");
    settle(&engine);
    let files = |end: &str| {
        let paths = disk.paths().into_iter().filter(|path| path.to_string_lossy().ends_with(end));
        Vec::from_iter(paths.map(|path| disk.contents(&path).expect("a file").len()))
    };
    let plain = files(".rows");
    for metric in [Metric::InnerProduct, Metric::Cosine, Metric::L2] {
        model.change(&engine, metric).expect("a change");
        model.check(&engine);
        settle(&engine);
        assert!(engine.describe("", NAME).expect("there").fully_indexed);
        check_graph(&engine, &model);
        until("the former files are gone", || {
            files(".index").len() == 1 && files(".rows").len() == 1
        });
        assert_eq!(
            files(".rows")[0] >= plain[0] + 4_000 * 16,
            metric == Metric::Cosine,
            "unit vectors"
        );
        engine = after_crash(&disk, engine);
        check_graph(&engine, &model);
    }
    assert_eq!(engine.collection("", NAME).expect("there").id, id);
    engine.close();
    drop(engine);
    let found = vicinal_engine::verify(&(Arc::new(disk) as Arc<dyn Disk>), "data".as_ref())
        .expect("a directory");
    assert!(found.files.iter().all(|file| file.problem.is_none()));
}

#[test]
fn the_graph_of_a_growing_segment_follows_and_hides_vectors_of_zeros() {
    let (_, engine) = created(with_graph(changeable()));
    let mut model = Model::read(&engine);
    model.upsert(&engine, 0..5_000, 0).expect("rows");
    // The direction that stands in for zeros.
    let search = || Search {
        effort: Effort::Candidates(64),
        ..Search::new(VectorInput::Floats(vec![1.0, 0.0, 0.0, 0.0]), 10)
    };
    for metric in [Metric::L2, Metric::Cosine] {
        model.change(&engine, metric).expect("a change");
        until("a graph is used", || {
            engine
                .search_blocking("", NAME, search(), Cancel::never())
                .expect("a search")
                .report
                .distances
                < 2_000
        });
        check_graph(&engine, &model);
    }
    let has_no_zeros = || {
        let found = hits(&engine, search());
        found.len() == 10 && found.iter().all(|(id, _)| id % 11 != 0)
    };
    assert!(has_no_zeros());
    engine.flush("", NAME, false, &Cancel::never()).expect("a flush");
    assert!(has_no_zeros(), "while the sealed segment waits for its index");
    engine.close();
}

#[test]
fn a_change_to_cosine_is_refused_if_the_unit_vectors_have_no_room() {
    let mut options = crate::fixture::options(Arc::new(SimDisk::new(1)));
    (options.log_cache_bytes, options.memory.limit_bytes) = (0, 6 << 20);
    let engine = Engine::open(options).expect("an empty disk");
    let kind = VectorType::new(1_024, ElementType::F32, Metric::L2).expect("a type");
    engine.create_collection("", with_type(spec(Metric::L2), kind), None).expect("a declaration");
    for first in (0..1_600).step_by(200) {
        let vectors = vec![(ColumnId(1), VectorInput::Floats(vec![2.0; 200 * 1_024]))];
        let batch = RowBatch { vectors, ..rows(&Vec::from_iter(first..first + 200), 0) };
        until("there is room", || {
            engine.write_blocking("", NAME, Write::Upsert(batch.clone()), None).is_ok()
        });
        flush(&engine);
    }
    let error = change(&engine, Metric::Cosine).expect_err("no room").to_string();
    assert!(error.contains("changing the metric to cosine needs about 6553600 bytes"), "{error}");
    change(&engine, Metric::InnerProduct).expect("it needs no copy");
    engine.close();
}

#[test]
fn vectors_of_length_one_are_stored_once_under_cosine() {
    let bytes = [Metric::L2, Metric::Cosine].map(|metric| {
        let (_, engine) = created(changeable());
        let mut model = Model::read(&engine);
        model.change(&engine, metric).expect("an empty collection");
        model.upsert(&engine, 0..2_000, 1).expect("rows");
        flush(&engine);
        model.check(&engine);
        let bytes = engine.describe("", NAME).expect("there").segments[0].bytes;
        engine.close();
        bytes
    });
    assert!(bytes[1] <= bytes[0] + 8_192, "{bytes:?}");
}

#[test]
fn an_answer_has_the_scores_of_one_metric_while_it_changes_and_rows_are_written() {
    let mut spec = changeable();
    spec.segments.max_rows = 64;
    let (_, engine) = created(spec);
    let mut model = Model::read(&engine);
    model.upsert(&engine, 0..150, 0).expect("rows");
    let rankings = METRICS.map(|metric| {
        let mut model = model.clone();
        model.metric = metric;
        model.ranking(|_| true)
    });
    let is_over = AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            for turn in 0..30 {
                model.change(&engine, METRICS[turn % 3]).expect("a change");
                model.upsert(&engine, 20..50, 0).expect("the same rows again");
                if turn % 4 == 0 {
                    settle(&engine);
                }
            }
            is_over.store(true, Ordering::Release);
        });
        until("the changes are over", || {
            let found = hits(&engine, Search::new(VectorInput::Floats(QUERY.to_vec()), 200));
            assert!(
                rankings.iter().any(|ranking| Model::are_first(&found, ranking, 200)),
                "{found:?}"
            );
            is_over.load(Ordering::Acquire)
        });
    });
    engine.close();
}

#[test]
fn tenants_follow_the_change() {
    let mut spec = changeable();
    spec.schema = spec.schema.with_shard_key("number").expect("a fit column");
    let (_, engine) = created(spec);
    let mut model = Model::read(&engine);
    model.upsert(&engine, 0..60, 0).expect("rows");
    flush(&engine);
    model.upsert(&engine, 50..90, 2).expect("rows");
    for metric in [Metric::Cosine, Metric::InnerProduct] {
        model.change(&engine, metric).expect("a change");
        model.check(&engine);
        settle(&engine);
        model.check(&engine);
    }
    engine.close();
}

#[test]
fn every_replica_follows_even_one_that_was_away() {
    let cluster = Cluster::of(3);
    cluster.node(1).create_collection("", with_graph(changeable()), None).expect("a declaration");
    cluster.wait_whole();
    let mut model = Model::read(&cluster.node(1));
    model.upsert(&cluster.node(1), 0..3_000, 0).expect("rows");
    flush(&cluster.node(1));
    cluster.crash(3);
    until("two nodes decide", || model.change(&cluster.node(2), Metric::Cosine).is_ok());
    until("they write", || model.upsert(&cluster.node(1), 2_900..3_100, 2).is_ok());
    cluster.start(3);
    for metric in [Metric::Cosine, Metric::InnerProduct] {
        model.change(&cluster.node(1), metric).expect("a change");
        for engine in [1, 2, 3].map(|node| cluster.node(node)) {
            until("a node has it all", || Model::read(&engine) == model);
            model.check(&engine);
            settle(&engine);
            check_graph(&engine, &model);
        }
    }
}

#[test]
fn other_elements_keep_their_bytes_and_get_the_scores_of_each_metric() {
    use Metric::{Cosine, Hamming, InnerProduct, Jaccard, L2};
    let mut random = SmallRng::seed_from_u64(1);
    for (element, metrics) in [
        (ElementType::Binary, &[Hamming, Jaccard][..]),
        (ElementType::I8, &[L2, InnerProduct]),
        (ElementType::F16, &[L2, Cosine]),
        (ElementType::Bf16, &[InnerProduct, Cosine]),
    ] {
        let is_binary = element == ElementType::Binary;
        let floats = Vec::from_iter(
            (0..21 * 32)
                .map(|_| f32::from(random.random_range(0..if is_binary { 2 } else { 100_u8 }))),
        );
        let input = |floats: &[f32]| {
            let byte = |bits: &[f32]| {
                bits.iter().rev().fold(0, |byte, bit| byte << 1 | u8::from(*bit > 0.0))
            };
            if is_binary {
                VectorInput::Packed { element, bytes: floats.chunks(8).map(byte).collect() }
            } else {
                VectorInput::Floats(floats.to_vec())
            }
        };
        let (query, stored) = floats.split_at(32);
        let (_, engine) =
            created(with_type(spec(L2), VectorType::new(32, element, metrics[0]).expect("a type")));
        let batch = RowBatch {
            vectors: vec![(ColumnId(1), input(stored))],
            ..rows(&Vec::from_iter(0..20), 0)
        };
        engine.write_blocking("", NAME, Write::Insert(batch), None).expect("rows");
        let read = || {
            engine
                .scroll("", NAME, &[], 20, &["v".to_owned()], &Cancel::never())
                .expect("a page")
                .rows
                .vectors
        };
        let first = read();
        for &metric in metrics.iter().cycle().skip(1).take(3) {
            change(&engine, metric).expect("a change");
            let found = hits(&engine, Search::new(input(query), 20));
            assert_eq!(found.len(), 20);
            for (id, found) in found {
                let exact =
                    score(metric, query, &stored[usize::try_from(id).expect("small") * 32..][..32])
                        .expect("a score");
                let tolerance = if metric == Cosine { 2e-3 } else { 1e-6 };
                assert!(
                    (found - exact).abs() <= tolerance * exact,
                    "{element} {metric}: {found}, not {exact}"
                );
            }
            settle(&engine);
            assert!(read() == first, "{element} {metric}");
        }
        engine.close();
    }
}

#[test]
fn only_a_column_that_was_made_for_it_changes_its_metric() {
    let refused = |outcome: Result<()>, expected: &str| {
        let error = outcome.expect_err(expected).to_string();
        assert!(error.contains(expected), "{error}");
    };
    let apply = |engine: &Engine, spec| {
        engine.apply_collection("", spec, ApplyMode::default(), None).map(drop)
    };
    let (_, plain) = engine();
    refused(apply(&plain, spec(Metric::Cosine)), "the type of column `v`");
    refused(change(&plain, Metric::Cosine), "`any_metric` of column `v`");
    plain.hold_level(12).expect("nothing needs more");
    refused(
        apply(&plain, CollectionSpec { name: "other".into(), ..changeable() }),
        "need feature level 13",
    );
    plain.close();
    let (disk, engine) = created(changeable());
    refused(apply(&engine, spec(Metric::L2)), "`any_metric` of column `v`");
    let wider = VectorType::new(8, ElementType::F32, Metric::L2).expect("a type");
    refused(apply(&engine, with_type(changeable(), wider)), "the type of column `v`");
    let needs = super::documents::document(&disk, 0)["needs"].to_string();
    assert!(needs.contains("vector columns for any metric"), "{needs}");
    engine.close();
}
