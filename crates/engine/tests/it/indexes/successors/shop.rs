//! A collection whose rows change their reader, beside a model of it.

use crate::blocking::wait_for;
use crate::fixture::{NAME, filter, ids};
use arrow_array::cast::AsArray as _;
use arrow_array::types::Int64Type;
use arrow_array::{ArrayRef, Int64Array, StringArray};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use vicinal_engine::{CollectionHandle, GroupHits, QueryHits, Search, Selection, Update, Write};
use vicinal_types::{
    Cancel, CollectionSpec, Column, ColumnId, Effort, ElementType, IdType, Ids, IndexSpec, Metric,
    RowBatch, ScalarType, ScalarValue, Schema, VectorInput, VectorType,
};
use xxhash_rust::xxh3::xxh3_64_with_seed;

pub(super) const READERS: i64 = 10;
const READER: ColumnId = ColumnId(3);
const STAMP: ColumnId = ColumnId(4);

/// Scores closer than this share may come in either order.
const TIE: f32 = 1e-4;

#[derive(Clone)]
pub(super) struct Row {
    vector: Arc<[f32]>,
    pub(super) reader: i64,
    /// The number of the write that has made it.
    stamp: i64,
}

pub(super) struct Shop {
    dim: usize,
    pub(super) rows: BTreeMap<i64, Row>,
    writes: i64,
}

/// The rows that a search may find.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Among {
    pub(super) readers_below: Option<i64>,
    pub(super) tenant: Option<i64>,
}

/// The true neighbours that searches have found, and those that they should have.
#[derive(Debug, Default)]
pub(super) struct Tally {
    found: u32,
    wanted: u32,
}

struct Near {
    score: f32,
    id: i64,
}

/// Half of the rows belong to tenant 0, and the others to ten small ones.
fn tenant_of(id: i64) -> i64 {
    if id % 2 == 0 { 0 } else { 1 + id / 2 % 10 }
}

pub(super) fn stamp_text(stamp: i64) -> String {
    format!("[write {stamp}]")
}

impl Among {
    pub(super) fn readers_below(reader: i64) -> Self {
        Self { readers_below: Some(reader), tenant: None }
    }

    pub(super) fn text(self) -> Option<String> {
        let reader = self.readers_below.map(|reader| format!("reader < {reader}"));
        let tenant = self.tenant.map(|tenant| format!("tenant = {tenant}"));
        reader.into_iter().chain(tenant).reduce(|a, b| format!("{a} and {b}"))
    }

    fn has(self, id: i64, row: &Row) -> bool {
        self.readers_below.is_none_or(|end| row.reader < end)
            && self.tenant.is_none_or(|tenant| tenant == tenant_of(id))
    }
}

impl Tally {
    pub(super) fn recall(&self) -> f64 {
        f64::from(self.found) / f64::from(self.wanted)
    }
}

impl Shop {
    pub(super) fn new(dim: usize) -> Self {
        Self { dim, rows: BTreeMap::new(), writes: 0 }
    }

    pub(super) fn spec(&self, index: IndexSpec) -> CollectionSpec {
        let kind = VectorType::new(self.dim.try_into().expect("few"), ElementType::F32, Metric::L2);
        let columns = vec![
            Column::vector(ColumnId(1), "v", kind.expect("a type")),
            Column::scalar(ColumnId(2), "tenant", ScalarType::Int64, false),
            Column::scalar(READER, "reader", ScalarType::Int64, false),
            Column::scalar(STAMP, "stamp", ScalarType::String, false),
        ];
        let schema = Schema::new(IdType::Int64, columns).expect("a schema");
        CollectionSpec {
            indexes: [("v".into(), index)].into(),
            ..CollectionSpec::new(NAME, schema)
        }
    }

    /// A point of one of six topics. It spreads in at most 24 directions.
    fn point(&self, number: i64) -> Vec<f32> {
        let noise = |number: i64, at: usize| {
            let bits = xxh3_64_with_seed(&number.to_le_bytes(), (at as u64) << 32);
            (bits % 20_001) as f32 / 10_000.0 - 1.0
        };
        let spread = Vec::from_iter((0..24).map(|at| noise(number, at)));
        (0..self.dim).map(|at| 0.5 * noise(!(number % 6), at) + spread[at % 24]).collect()
    }

    /// An upsert of rows with new vectors.
    pub(super) fn with_new_vectors(&mut self, ids: &[i64]) -> Write {
        self.writes += 1;
        for id in ids {
            let vector = self.point(self.writes * 1_000_003 + id).into();
            let reader = (id / 20 + self.writes) % READERS;
            self.rows.insert(*id, Row { vector, reader, stamp: self.writes });
        }
        Write::Upsert(self.batch(ids))
    }

    /// An upsert of rows with their vectors and another reader.
    pub(super) fn with_same_vectors(&mut self, ids: &[i64], reader: i64) -> Write {
        self.give(ids, reader);
        Write::Upsert(self.batch(ids))
    }

    /// An update of the reader of some rows.
    pub(super) fn with_reader(&mut self, ids: &[i64], reader: i64) -> Write {
        self.give(ids, reader);
        let scalars: [ArrayRef; 2] = [
            Arc::new(Int64Array::from(vec![reader])),
            Arc::new(StringArray::from(vec![stamp_text(self.writes)])),
        ];
        Write::Update(Update {
            rows: Selection::Where(filter(&format!("id in {ids:?}"))),
            vectors: Vec::new(),
            null_vectors: Vec::new(),
            scalars: [READER, STAMP].into_iter().zip(scalars).collect(),
        })
    }

    pub(super) fn without(&mut self, ids: &[i64]) -> Write {
        ids.iter().for_each(|id| drop(self.rows.remove(id)));
        Write::DeleteWhere(filter(&format!("id in {ids:?}")))
    }

    fn give(&mut self, ids: &[i64], reader: i64) {
        self.writes += 1;
        for id in ids {
            let row = self.rows.get_mut(id).expect("it is there");
            *row = Row { reader, stamp: self.writes, ..row.clone() };
        }
    }

    /// The stamps that no row has any more.
    pub(super) fn gone_stamps(&self) -> Vec<i64> {
        let present = BTreeSet::from_iter(self.rows.values().map(|row| row.stamp));
        (1..=self.writes).filter(|stamp| !present.contains(stamp)).collect()
    }

    fn batch(&self, ids: &[i64]) -> RowBatch {
        let rows = || ids.iter().map(|id| &self.rows[id]);
        let scalars: [ArrayRef; 3] = [
            Arc::new(Int64Array::from_iter_values(ids.iter().map(|id| tenant_of(*id)))),
            Arc::new(Int64Array::from_iter_values(rows().map(|row| row.reader))),
            Arc::new(StringArray::from_iter_values(rows().map(|row| stamp_text(row.stamp)))),
        ];
        let floats = rows().flat_map(|row| row.vector.iter().copied()).collect();
        RowBatch {
            ids: Ids::Int(ids.to_vec()),
            vectors: vec![(ColumnId(1), VectorInput::Floats(floats))],
            null_vectors: Vec::new(),
            scalars: (2..).map(ColumnId).zip(scalars).collect(),
        }
    }

    pub(super) fn question(&self, number: i64, among: Among) -> Search {
        Search {
            filter: among.text().map(|text| filter(&text)),
            columns: vec!["reader".to_owned(), "stamp".to_owned()],
            ..Search::new(VectorInput::Floats(self.point(!number)), 10)
        }
    }

    /// All rows that may be found, nearest first.
    fn truth(&self, number: i64, among: Among) -> Vec<Near> {
        let query = self.point(!number);
        let near = |(id, row): (&i64, &Row)| {
            let score = query.iter().zip(&*row.vector).map(|(a, b)| (a - b) * (a - b)).sum();
            among.has(*id, row).then_some(Near { score, id: *id })
        };
        let mut all = Vec::from_iter(self.rows.iter().filter_map(near));
        all.sort_by(|a, b| a.score.total_cmp(&b.score));
        all
    }

    /// Checks that all hits may be found, differ, and have their present values and scores.
    fn check_rows(&self, hits: &QueryHits, truth: &[Near]) -> Vec<i64> {
        let found = ids(&hits.rows);
        let readers = hits.rows.scalars[0].1.as_primitive::<Int64Type>();
        let stamps = hits.rows.scalars[1].1.as_string::<i32>();
        for (at, id) in found.iter().enumerate() {
            let near = truth.iter().find(|near| near.id == *id);
            let near = near.unwrap_or_else(|| panic!("row {id} is forbidden or deleted"));
            let row = &self.rows[id];
            assert_eq!(stamps.value(at), stamp_text(row.stamp), "row {id} is stale");
            assert_eq!(readers.value(at), row.reader, "row {id} is stale");
            assert!(is_tie(hits.scores[at], near.score), "row {id} has another's score");
            assert!(!found[..at].contains(id), "row {id} comes twice");
        }
        found
    }

    fn check_exact(&self, hits: &QueryHits, truth: &[Near], expected: &[Near]) {
        self.check_rows(hits, truth);
        assert_eq!(hits.scores.len(), expected.len());
        assert!(hits.scores.iter().zip(expected).all(|(score, near)| is_tie(*score, near.score)));
    }

    fn count(&self, hits: &QueryHits, truth: &[Near], tally: &mut Tally) {
        let found = self.check_rows(hits, truth);
        assert_eq!(found.len(), truth.len().min(10));
        for near in truth.iter().take(10) {
            tally.wanted += 1;
            tally.found += u32::from(found.contains(&near.id));
        }
    }

    /// Checks a search for the ten nearest of the rows that its filter or the rule of `collection` lets pass.
    pub(super) fn check_search(
        &self,
        collection: &CollectionHandle,
        asked: Search,
        number: i64,
        among: Among,
        tally: &mut Tally,
    ) {
        self.count(&answer(collection, asked)[0], &self.truth(number, among), tally);
    }

    /// Checks every kind of search with one query.
    pub(super) fn check(
        &self,
        collection: &CollectionHandle,
        number: i64,
        among: Among,
        tally: &mut Tally,
    ) {
        let truth = &self.truth(number, among)[..];
        let first = |count: usize| &truth[..count.min(truth.len())];
        let usual = self.question(number, among);
        let exact = Search { effort: Effort::Exact, ..usual.clone() };
        let one = |asked: Search| answer(collection, asked).remove(0);
        self.count(&one(usual.clone()), truth, tally);
        self.check_exact(&one(exact.clone()), truth, first(10));
        let further = one(Search { offset: 7, ..exact.clone() });
        self.check_exact(&further, truth, first(17).get(7..).unwrap_or_default());
        let queries = VectorInput::Floats(self.point(!number).repeat(9));
        for hits in answer(collection, Search { queries: queries.clone(), ..exact.clone() }) {
            self.check_exact(&hits, truth, first(10));
        }
        self.count(&answer(collection, Search { queries, ..usual.clone() })[8], truth, tally);
        if let [.., last, next] = first(26)
            && !is_tie(last.score, next.score)
        {
            let radius = Some(last.score.midpoint(next.score));
            let within = &truth[..first(26).len() - 1];
            self.check_exact(&one(Search { radius, k: 100, ..exact.clone() }), truth, within);
            self.check_rows(&one(Search { radius, k: 100, ..usual.clone() }), within);
        }
        for asked in [exact, usual] {
            self.check_pages(collection, &asked, truth);
            self.check_groups(collection, &asked, truth);
        }
    }

    fn check_pages(&self, collection: &CollectionHandle, asked: &Search, truth: &[Near]) {
        let mut cursor = Some(Vec::new());
        let mut seen = BTreeSet::new();
        for expected in truth.chunks(10).take(3) {
            let hits = answer(collection, Search { cursor, ..asked.clone() }).remove(0);
            if asked.effort == Effort::Exact {
                self.check_exact(&hits, truth, expected);
            }
            assert!(self.check_rows(&hits, truth).into_iter().all(|id| seen.insert(id)));
            cursor = hits.next;
        }
    }

    fn check_groups(&self, collection: &CollectionHandle, asked: &Search, truth: &[Near]) {
        let group_by = Some(GroupHits { column: "reader".to_owned(), size: 3 });
        let hits = answer(collection, Search { group_by, k: 10, ..asked.clone() }).remove(0);
        let mut found = self.check_rows(&hits, truth).into_iter().zip(&hits.scores);
        let readers = BTreeSet::from_iter(truth.iter().map(|near| self.rows[&near.id].reader));
        assert_eq!(hits.groups.len(), readers.len());
        for group in &hits.groups {
            let Some(ScalarValue::Int(reader)) = group.key else { panic!("{group:?}") };
            let own = truth.iter().filter(|near| self.rows[&near.id].reader == reader);
            assert_eq!(group.rows, own.clone().count().min(3));
            for ((id, score), near) in found.by_ref().take(group.rows).zip(own) {
                assert_eq!(self.rows[&id].reader, reader, "row {id} is in its former group");
                assert!(asked.effort != Effort::Exact || is_tie(*score, near.score));
            }
        }
    }
}

fn is_tie(a: f32, b: f32) -> bool {
    (a - b).abs() <= TIE * a.max(b)
}

pub(super) fn answer(collection: &CollectionHandle, asked: Search) -> Vec<QueryHits> {
    wait_for(|done| collection.search(asked, Cancel::never(), done)).expect("a search").results
}
