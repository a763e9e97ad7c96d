//! Columns with several vectors a row: their scores, their index and their life.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use arrow_array::{ArrayRef, Int64Array};
use rand::prelude::*;
use vicinal_engine::{
    CollectionHandle, Engine, Get, Selection, Stage, StageKind, TreeExplain, TreeSearch, Update,
    Write, multi,
};
use vicinal_storage::{SimDisk, SimObjects};
use vicinal_types::{
    Cancel, CollectionSpec, Column, ColumnId, Effort, ElementType, IdType, Ids, IndexKind,
    IndexSpec, Metric, RowBatch, ScalarType, Schema, VectorInput, VectorType,
};

use super::rig::{best, by_parts, found, hits, open, search};
use crate::fixture::{filter, flush_collection};

const DIM: usize = 16;
const TOKENS: ColumnId = ColumnId(1);
const K: usize = 10;

/// Of one shard, of three, and with the shard key `org`.
const NAMES: [&str; 3] = ["one", "three", "keyed"];

type List = Vec<[f32; DIM]>;

struct Rig {
    engine: Engine,
    disk: SimDisk,
    random: SmallRng,
    /// Vectors lie around these.
    words: List,
    rows: BTreeMap<i64, List>,
}

fn kind() -> VectorType {
    VectorType::new(16, ElementType::F16, Metric::Cosine).expect("a type")
}

fn spec(name: &str) -> CollectionSpec {
    let org = Column::scalar(ColumnId(2), "org", ScalarType::Int64, false);
    let org = Column { is_shard_key: name == "keyed", ..org };
    let columns = vec![Column::multi(TOKENS, "tokens", kind(), true), org];
    let schema = Schema::new(IdType::Int64, columns).expect("a schema");
    CollectionSpec {
        shards: if name == "three" { 3 } else { 1 },
        ..CollectionSpec::new(name, schema)
    }
}

fn floats(list: &List) -> VectorInput {
    VectorInput::Floats(list.concat())
}

fn array<'a>(lists: impl Iterator<Item = &'a List>) -> ArrayRef {
    multi::to_array(("tokens", kind()), lists.map(floats), None).expect("lists")
}

fn asked(query: &List, effort: Effort, passing: Option<&str>) -> TreeSearch {
    let stage = Stage::new(StageKind::Multi(String::new(), floats(query), effort), Vec::new());
    let mut asked = best(stage, K);
    asked.common.filter = passing.map(filter);
    asked
}

fn max_sim(query: &List, row: &List) -> Option<f64> {
    let dot = |a: &[f32; DIM], b: &[f32; DIM]| -> f64 {
        a.iter().zip(b).map(|(a, b)| f64::from(a * b)).sum()
    };
    let cosine = |a, b| dot(a, b) / (dot(a, a) * dot(b, b)).sqrt();
    query.iter().map(|a| row.iter().map(|b| cosine(a, b)).reduce(f64::max)).sum()
}

/// The first way of each segment.
fn ways(of: &CollectionHandle, asked: TreeSearch) -> Vec<String> {
    let plans = search(of, &TreeSearch { explain: Some(TreeExplain::Plan), ..asked })
        .expect("an answer")
        .plans;
    let segments = &plans[0].segments;
    assert!(segments.iter().all(|of| of.candidates.is_some() == (of.ways[0].0 == "CANDIDATES")));
    segments.iter().map(|of| of.ways[0].0.clone()).collect()
}

impl Rig {
    fn new(word_count: usize, names: &[&str]) -> Self {
        let (disk, mut random) = (SimDisk::new(1), SmallRng::seed_from_u64(1));
        let engine = open(&disk, &SimObjects::new(1));
        for name in names {
            engine.create_collection("", spec(name), None).expect("a declaration");
        }
        let word = |_| [(); DIM].map(|()| random.random_range(-30..30_i8).into());
        let words = (0..word_count).map(word).collect();
        Self { engine, disk, random, words, rows: BTreeMap::new() }
    }

    /// Its numbers are whole, so `f16` holds them.
    fn list(&mut self, count: usize) -> List {
        let (words, random) = (&self.words, &mut self.random);
        let vector = |_| {
            let (word, length) =
                (words.choose(random).expect("a word"), random.random_range(1..9_u8));
            word.map(|of| f32::from(length) * (of + f32::from(random.random_range(-4..5_i8))))
        };
        (0..count).map(vector).collect()
    }

    fn named(&self, name: &str) -> CollectionHandle {
        self.engine.collection("", name).expect("a collection")
    }

    fn all(&self) -> impl Iterator<Item = CollectionHandle> {
        NAMES.iter().filter_map(|name| self.engine.collection("", name).ok())
    }

    /// A row's tenant is its id modulo 3. Some rows have an empty list.
    fn upsert(&mut self, ids: std::ops::Range<i64>) {
        let rows = BTreeMap::from_iter(
            ids.map(|id| (id, self.list(usize::try_from(id % 19).expect("small")))),
        );
        let orgs = Arc::new(Int64Array::from_iter_values(rows.keys().map(|id| id % 3)));
        let write = Write::Upsert(RowBatch {
            ids: Ids::Int(rows.keys().copied().collect()),
            vectors: Vec::new(),
            null_vectors: Vec::new(),
            scalars: vec![(TOKENS, array(rows.values())), (ColumnId(2), orgs)],
        });
        self.all().for_each(|of| drop(of.write_blocking(write.clone(), None).expect("a write")));
        self.rows.extend(rows);
    }

    fn flush(&self) {
        for of in self.all() {
            flush_collection(&self.engine, &of.spec.name);
        }
    }

    fn restart(self, meanwhile: impl FnOnce(&SimDisk)) -> Self {
        self.engine.close();
        drop(self.engine);
        meanwhile(&self.disk);
        Self { engine: open(&self.disk, &SimObjects::new(1)), ..self }
    }

    fn files(&self) -> Vec<PathBuf> {
        let is_index = |path: &PathBuf| path.extension().is_some_and(|of| of == "postings");
        let in_use = self.disk.paths().into_iter().filter(|path| !path.starts_with("data/dropped"));
        in_use.filter(is_index).collect()
    }

    /// Exact answers are those of the oracle, and the same to the bit in all collections.
    fn check_exact(&mut self) {
        let query = self.list(5);
        let scores = self.rows.values().filter_map(|row| max_sim(&query, row));
        let mut scores = Vec::from_iter(scores);
        scores.sort_by(|a, b| b.total_cmp(a));
        let exact = asked(&query, Effort::Exact, None);
        let first = found(&self.named("one"), &exact);
        assert_eq!(first.len(), K);
        for ((id, score), expected) in first.iter().zip(scores) {
            let own = max_sim(&query, &self.rows[id]).expect("it has vectors");
            assert!((f64::from(*score) - own).abs() < 1e-5 && (own - expected).abs() < 1e-5);
        }
        for other in self.all() {
            assert_eq!(found(&other, &exact), first);
            assert_eq!(hits(&by_parts(&other, &exact, || ())), first);
        }
    }

    /// The recall, and the work as a share of that of a scan.
    fn measure(&mut self, name: &str, effort: Effort, passing: Option<&str>) -> (f32, f32) {
        let (collection, mut right, mut work) = (self.named(name), 0, [0; 2]);
        for nth in 0..40 {
            let query = self.list(3 + nth % 9);
            let answers = [effort, Effort::Exact].map(|effort| {
                search(&collection, &asked(&query, effort, passing)).expect("an answer")
            });
            let [some, all] = answers.each_ref().map(hits);
            assert_eq!(some.len(), K);
            right += some.iter().filter(|hit| all.contains(hit)).count();
            work = [0, 1].map(|at| work[at] + answers[at].found.report.distances);
            if let Effort::MinRecall(target) = effort {
                let told = answers[0].found.report.recall.expect("known");
                assert!(told.expected >= target && [0.0, 1.0].contains(&told.at_least), "{told:?}");
            }
        }
        (right as f32 / (40 * K) as f32, work[0] as f32 / work[1] as f32)
    }
}

#[test]
fn scores_agree_with_the_oracle_through_flushes_merges_and_restarts() {
    let mut rig = Rig::new(50, &NAMES);
    for step in 0..6 {
        rig.upsert(step * 150..step * 150 + 300);
        rig.check_exact();
        match step {
            2 => rig = rig.restart(|_| ()),
            4 => rig.all().for_each(|of| assert!(of.compact(&Cancel::never()).is_ok())),
            _ => rig.flush(),
        }
        let delete =
            Write::DeleteWhere(filter(&format!("id % 23 = {step} and tokens is not null")));
        rig.all().for_each(|of| drop(of.write_blocking(delete.clone(), None).unwrap()));
        rig.rows.retain(|id, _| id % 23 != step);
        rig.check_exact();
    }
    rig.restart(|_| ()).check_exact();
}

#[test]
fn the_index_saves_work_and_keeps_the_recall() {
    let mut rig = Rig::new(200, &NAMES);
    rig.upsert(0..3_000);
    let query = rig.list(8);
    let ways_of =
        |rig: &Rig, effort, passing| ways(&rig.named("one"), asked(&query, effort, passing));
    assert_eq!(ways_of(&rig, Effort::DEFAULT, None), ["SCAN"]);
    rig.flush();
    assert_eq!(ways_of(&rig, Effort::DEFAULT, None), ["CANDIDATES"]);
    assert_eq!(ways_of(&rig, Effort::MinRecall(1.0), None), ["SCAN"]);
    assert_eq!(ways_of(&rig, Effort::DEFAULT, Some("id < 30")), ["SCAN"]);
    for (name, passing, work_max) in [
        ("one", None, 0.1),
        ("three", None, 0.2),
        ("one", Some("org != 0"), 0.2),
        ("keyed", Some("org = 2"), 0.3),
    ] {
        let (recall, work) = rig.measure(name, Effort::DEFAULT, passing);
        assert!(recall >= 0.95 && work < work_max, "{name}: {recall} for {work} of a scan");
    }
    let (recall, work) = rig.measure("one", Effort::Candidates(K), None);
    assert!(recall < 0.95 && work < 0.01, "{recall} for {work} of a scan");
}

#[test]
fn vectors_without_a_pattern_cost_work_and_not_recall() {
    let mut rig = Rig::new(50_000, &["one"]);
    rig.upsert(0..1_500);
    rig.flush();
    for target in [0.8, 0.95] {
        let (recall, _) = rig.measure("one", Effort::MinRecall(target), None);
        assert!(recall >= target, "{recall} is below {target}");
    }
}

#[test]
fn an_index_is_built_by_merges_and_after_damage_and_goes_with_its_column() {
    let mut rig = Rig::new(20, &["one"]);
    for first in [0, 500] {
        rig.upsert(first..first + 500);
        rig.flush();
    }
    let request = asked(&rig.list(8), Effort::MinRecall(0.8), None);
    rig.named("one").compact(&Cancel::never()).unwrap();
    let (expected, built) = (found(&rig.named("one"), &request), rig.files());
    assert_eq!(
        (ways(&rig.named("one"), request.clone()), built.len()),
        (vec!["CANDIDATES".into()], 1)
    );
    let rig = rig.restart(|_| ());
    assert_eq!(
        (found(&rig.named("one"), &request), rig.files()),
        (expected.clone(), built.clone())
    );
    let rig = rig.restart(|disk| disk.flip(&built[0], 4_096, 1).unwrap());
    rig.flush();
    assert_eq!(found(&rig.named("one"), &request), expected);
    // The next start removes the damaged file.
    let rig = rig.restart(|_| ());
    assert!(rig.files().len() == 1 && rig.files() != built);
    rig.engine.add_column("", "one", Column::multi(TOKENS, "later", kind(), true), None).unwrap();
    rig.engine.drop_column("", "one", "tokens", None).unwrap();
    rig.flush();
    assert_eq!((found(&rig.named("one"), &request), rig.files()), (vec![], vec![]));
    let last = rig.engine.drop_column("", "one", "later", None).unwrap_err();
    assert!(last.message().contains("at least one vector column"), "{last}");
}

#[test]
fn an_update_replaces_a_list_which_comes_back_as_it_was_given() {
    let mut rig = Rig::new(20, &["three"]);
    rig.upsert(0..50);
    rig.flush();
    let (list, collection) = (rig.list(40), rig.named("three"));
    let update = Update {
        rows: Selection::Ids(Ids::Int(vec![19])),
        scalars: vec![(TOKENS, array([&list].into_iter()))],
        vectors: Vec::new(),
        null_vectors: Vec::new(),
    };
    collection.write_blocking(Write::Update(update), None).unwrap();
    let (id, score) = found(&collection, &asked(&list, Effort::DEFAULT, None))[0];
    assert!(id == 19 && (39.999..=40.0).contains(&score), "{id} has {score}");
    let scalars = |name: &str| {
        let get = Get { ids: Ids::Int(vec![19, 7]), columns: vec![name.into()], partial_ok: false };
        collection.get(&get, &Cancel::never()).unwrap().rows.scalars
    };
    assert_eq!(scalars("tokens"), [(TOKENS, array([&list, &rig.rows[&7]].into_iter()))]);
    assert!(scalars("*").iter().all(|(column, _)| *column != TOKENS));
}

#[test]
fn pages_by_a_cursor_have_every_row_once() {
    let mut rig = Rig::new(20, &["three"]);
    rig.upsert(0..90);
    let (mut request, collection) =
        (asked(&rig.list(3), Effort::DEFAULT, None), rig.named("three"));
    let mut all = request.clone();
    (all.common.k, request.common.cursor) = (100, Some(Vec::new()));
    let mut paged = Vec::new();
    while request.common.cursor.is_some() {
        let page = search(&collection, &request).unwrap();
        paged.extend(hits(&page));
        request.common.cursor = page.found.results[0].next.clone();
    }
    assert_eq!((paged.len(), paged), (85, found(&collection, &all)));
}

#[test]
fn wrong_requests_are_refused_with_the_way_out() {
    let rig = Rig::new(1, &["one"]);
    let check = |asked: TreeSearch, expected: &str| {
        let error = search(&rig.named("one"), &asked).unwrap_err();
        assert!(error.message().contains(expected), "{error}");
    };
    let of = |list: List| asked(&list, Effort::DEFAULT, None);
    check(of(vec![]), "give it at least one vector");
    check(of(vec![[1.0; DIM], [0.0; DIM]]), "vector 1 of `tokens` has length zero");
    check(of(vec![[f32::NAN; DIM]]), "holds NaN");
    check(of(vec![[1.0; DIM]; 4_097]), "4097 vectors are more than the 4096");
    check(asked(&vec![[1.0; DIM]], Effort::DEFAULT, Some("length(tokens) > 1")), "can only ask");
    let dense = StageKind::Dense(String::new(), floats(&vec![[1.0; DIM]]), Effort::DEFAULT);
    check(best(Stage::new(dense, Vec::new()), K), "give the query as a list of vectors");
    let l2 = Column::multi(TOKENS, "more", kind().under(Metric::L2).unwrap(), true);
    let error = rig.engine.add_column("", "one", l2, None).unwrap_err();
    assert!(error.message().contains("use ip or cosine"), "{error}");
    let (_, engine) = crate::fixture::engine();
    engine.hold_level(13).unwrap();
    let error = engine.create_collection("", spec("one"), None).map(drop).unwrap_err();
    assert!(error.message().contains("need feature level 14"), "{error}");
}

#[test]
fn a_new_list_is_found_while_its_row_keeps_its_place_in_another_index() {
    let mut rig = Rig::new(100, &[]);
    let plain = VectorType::new(2, ElementType::F32, Metric::L2).expect("a type");
    let columns = vec![
        Column::multi(TOKENS, "tokens", kind(), true),
        Column::vector(ColumnId(2), "v", plain),
    ];
    let mut spec =
        CollectionSpec::new("one", Schema::new(IdType::Int64, columns).expect("a schema"));
    spec.indexes.insert("v".into(), IndexSpec { kind: IndexKind::Hnsw, ..IndexSpec::default() });
    rig.engine.create_collection("", spec, None).expect("a declaration");
    let mut inserts = Vec::new();
    for ids in [0..2_000_i16, 0..300] {
        let lists = Vec::from_iter(ids.clone().map(|_| rig.list(4)));
        let points = ids.clone().flat_map(|id| [id % 50, id / 50]).map(f32::from).collect();
        let rows = RowBatch {
            ids: Ids::Int(ids.map(i64::from).collect()),
            vectors: vec![(ColumnId(2), VectorInput::Floats(points))],
            null_vectors: Vec::new(),
            scalars: vec![(TOKENS, array(lists.iter()))],
        };
        rig.named("one").write_blocking(Write::Upsert(rows), None).expect("a write");
        rig.flush();
        inserts.push(rig.engine.stats().index_inserts);
        for effort in [Effort::Exact, Effort::DEFAULT] {
            assert_eq!(found(&rig.named("one"), &asked(&lists[7], effort, None))[0].0, 7);
        }
    }
    assert_eq!(inserts, [2_000; 2]);
    rig.engine.close();
}
