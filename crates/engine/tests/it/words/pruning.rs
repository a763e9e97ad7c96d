//! Sparse searches are pruned once their recall is known, and only if they ask for it.

use crate::fixture::filter;
use std::collections::BTreeMap;
use std::time::Duration;

use rand::prelude::*;
use vicinal_engine::{
    CollectionHandle, Engine, Grounds, Recall, SparseVector, Stage, StageKind, TreeExplain,
    TreeSearch, Write, sparse,
};
use vicinal_types::{
    Clock as _, CollectionSpec, Column, ColumnId, Effort, ElementType, IdType, Ids, RowBatch,
    Schema, SystemClock,
};

use super::corpus::skewed;
use super::rig::{best, by_parts, hits, search, under};
use crate::fixture;

const ROWS: i64 = 40_000;
const ASKED: Effort = Effort::MinRecall(0.9);

/// Common indexes weigh less. The values are whole, so no sum is rounded.
fn vector(random: &mut SmallRng, count: usize) -> SparseVector {
    let mut pairs = BTreeMap::new();
    while pairs.len() < count {
        let index = skewed(random, 13);
        let value = (index + 2).ilog2() * random.random_range(3..7);
        pairs.insert(index, value as f32);
    }
    SparseVector::new(pairs.into_iter().collect()).expect("a vector")
}

/// Two shards, each with a sealed segment that has lost some rows.
fn filled(engine: &Engine, rows: &[SparseVector]) -> CollectionHandle {
    let column = Column::sparse(ColumnId(1), "sparse", ElementType::F32, false);
    let schema = Schema::with_texts(IdType::Int64, vec![column], Vec::new()).expect("a schema");
    let spec = CollectionSpec { shards: 2, ..CollectionSpec::new("pruned", schema) };
    engine.create_collection("", spec, None).expect("a declaration");
    let collection = engine.collection("", "pruned").expect("a collection");
    let batch = RowBatch {
        ids: Ids::Int((0..ROWS).collect()),
        vectors: Vec::new(),
        null_vectors: Vec::new(),
        scalars: vec![(ColumnId(1), sparse::to_array(rows, None))],
    };
    collection.write_blocking(Write::Insert(batch), None).expect("a write");
    fixture::flush_collection(engine, "pruned");
    let gone = Ids::Int((0..ROWS).step_by(10).collect());
    collection.write_blocking(Write::Delete(gone), None).expect("a delete");
    collection
}

fn asked(query: &SparseVector, effort: Effort) -> TreeSearch {
    best(Stage::new(StageKind::Sparse(String::new(), query.clone(), effort), Vec::new()), 10)
}

fn recall(of: &CollectionHandle, asked: &TreeSearch) -> Recall {
    search(of, asked).expect("an answer").found.report.recall.expect("a recall")
}

fn product(a: &SparseVector, b: &SparseVector) -> f32 {
    let of =
        |(index, value): &(u32, f32)| Some(value * b.pairs().iter().find(|of| of.0 == *index)?.1);
    a.pairs().iter().filter_map(of).sum()
}

#[test]
fn a_pruned_search_has_exact_scores_and_the_recall_that_it_reports() {
    let (mut random, (_, engine)) = (SmallRng::seed_from_u64(1), fixture::engine());
    let rows = Vec::from_iter((0..ROWS).map(|_| vector(&mut random, 20)));
    let (collection, first) = (filled(&engine, &rows), vector(&mut random, 24));
    assert_eq!(recall(&collection, &asked(&first, ASKED)), Recall::EXACT, "nothing is known yet");
    let deadline = SystemClock.now() + Duration::from_secs(600);
    while !matches!(
        recall(&collection, &asked(&vector(&mut random, 24), ASKED)).grounds,
        Grounds::Queries(60..)
    ) {
        assert!(SystemClock.now() < deadline, "no curve was measured");
        std::thread::park_timeout(Duration::from_millis(5));
    }

    let (mut right, mut promised, mut pruned) = (0, 0.0, Vec::new());
    for round in 0..200 {
        let query = vector(&mut random, 24);
        let [exact, answer] = [Effort::Exact, ASKED]
            .map(|effort| search(&collection, &asked(&query, effort)).unwrap());
        assert_eq!(exact.found.report.recall, Some(Recall::EXACT));
        let by_nodes =
            (round % 4 == 0).then(|| by_parts(&collection, &asked(&query, ASKED), || ()));
        let found = hits(by_nodes.as_ref().unwrap_or(&answer));
        assert!(found.len() == 10 && found.is_sorted_by(|a, b| (-a.1, a.0) < (-b.1, b.0)));
        for (id, score) in &found {
            assert!(id % 10 != 0, "row {id} is deleted");
            assert_eq!(*score, product(&query, &rows[usize::try_from(*id).unwrap()]));
        }
        right += found.iter().filter(|hit| hit.1 >= hits(&exact)[9].1).count();
        let said = answer.found.report.recall.unwrap();
        assert!(said.at_least >= 0.9, "{said:?}");
        promised += 10.0 * said.at_least;
        pruned.extend((said != Recall::EXACT).then_some(query));
    }
    assert!(
        pruned.len() > 150 && (promised..2_000.0).contains(&(right as f32)),
        "{right} {promised}"
    );

    let plain = asked(&pruned[pruned.len() - 1], ASKED);
    let explained = TreeSearch { explain: Some(TreeExplain::Plan), ..plain.clone() };
    let segments = search(&collection, &explained).unwrap().plans.remove(0).segments;
    assert!(segments.iter().any(|of| of.ways[0].0 == "PRUNED" && of.candidates.is_some()));
    check_exact_cases(&collection, &plain, &pruned[0]);
    engine.close();
}

/// What no curve was measured for is searched exactly.
fn check_exact_cases(collection: &CollectionHandle, plain: &TreeSearch, query: &SparseVector) {
    let changes: [fn(&mut TreeSearch); 4] = [
        |asked| asked.common.cursor = Some(Vec::new()),
        |asked| asked.common.radius = Some(1.0),
        |asked| asked.common.k = 11,
        |asked| asked.common.filter = Some(filter("id < 9000")),
    ];
    for change in changes {
        let mut other = plain.clone();
        change(&mut other);
        assert_eq!(recall(collection, &other), Recall::EXACT, "{other:?}");
    }
    for effort in [Effort::MinRecall(1.0), Effort::Candidates(10)] {
        assert_eq!(recall(collection, &asked(query, effort)), Recall::EXACT);
    }
    assert_eq!(recall(&under(collection.clone(), "id >= 0"), plain), Recall::EXACT);
}
