//! The vectors that a collection should have, and their exact scores under its metric.

use crate::blocking::Blocking as _;
use crate::fixture::{DIM, NAME, filter, rows, spec, vector};
use crate::segments::export::{begin, pages};
use rand::RngExt as _;
use rand::rngs::SmallRng;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use vicinal_engine::{ApplyMode, Engine, GroupHits, Search, Selection, Update, Write};
use vicinal_types::{
    Cancel, CollectionSpec, ColumnId, ColumnType, Effort, ElementType, Ids, Metric, Result,
    RowBatch, Schema, VectorInput, VectorType,
};

pub(crate) const METRICS: [Metric; 3] = [Metric::L2, Metric::InnerProduct, Metric::Cosine];

pub(crate) const QUERY: [f32; DIM] = [0.5, -2.0, 1.25, 3.0];

/// The metric, and the bits of each row's vector.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Model {
    pub(crate) metric: Metric,
    vectors: BTreeMap<i64, [u32; DIM]>,
}

/// A declaration whose first column is for any metric, and has this type.
pub(crate) fn with_type(mut spec: CollectionSpec, kind: VectorType) -> CollectionSpec {
    let mut columns = spec.schema.columns().to_vec();
    (columns[0].kind, columns[0].vector.any_metric) = (ColumnType::Vector(kind), true);
    spec.schema = Schema::new(spec.schema.id_type(), columns).expect("a right schema");
    spec
}

pub(crate) fn changeable() -> CollectionSpec {
    with_type(spec(Metric::L2), VectorType::new(4, ElementType::F32, Metric::L2).expect("a type"))
}

pub(crate) fn change(engine: &Engine, metric: Metric) -> Result<()> {
    let spec = engine.collection("", NAME)?.spec.clone();
    let kind = spec.schema.vector_column("v")?.1.under(metric)?;
    engine.apply_collection("", with_type(spec, kind), ApplyMode::default(), None).map(drop)
}

/// Vectors of many lengths and signs, some of them zero. Those of form 1 have length 1.
fn given(id: i64, form: i64) -> [f32; DIM] {
    let vector = vector(id, form).map(|x| x - 8.0);
    let length = vector.iter().map(|x| x * x).sum::<f32>().sqrt();
    match (form, (id + form) % 11) {
        (1, _) => vector.map(|x| x / length),
        (_, 0) => [0.0, -0.0, 0.0, 0.0],
        _ => vector,
    }
}

/// The score by definition. Cosine has none for a vector of zeros.
pub(crate) fn score(metric: Metric, query: &[f32], row: &[f32]) -> Option<f64> {
    let pairs = |a: &[f32], b: &[f32], of: fn(f64, f64) -> f64| -> f64 {
        a.iter().zip(b).map(|(a, b)| of((*a).into(), (*b).into())).sum()
    };
    let dot = |a, b| pairs(a, b, |a, b| a * b);
    let differing = pairs(query, row, |a, b| (a - b).powi(2));
    let score = match metric {
        Metric::L2 | Metric::Hamming => differing,
        Metric::InnerProduct => dot(query, row),
        Metric::Cosine => dot(query, row) / (dot(query, query) * dot(row, row)).sqrt(),
        Metric::Jaccard => differing / pairs(query, row, f64::max),
    };
    score.is_finite().then_some(score)
}

pub(crate) fn hits(engine: &Engine, search: Search) -> Vec<(i64, f64)> {
    let answer = engine.search_blocking("", NAME, search, Cancel::never()).expect("a search");
    let found = &answer.results[0];
    let Ids::Int(ids) = &found.rows.ids else { panic!("integer ids") };
    ids.iter().zip(&found.scores).map(|(id, score)| (*id, f64::from(*score))).collect()
}

impl Model {
    pub(crate) fn read(engine: &Engine) -> Self {
        let (export, mut vectors) = (begin(engine, None), BTreeMap::new());
        for rows in pages(&export) {
            let Ids::Int(ids) = &rows.ids else { panic!("integer ids") };
            let VectorInput::Packed { bytes, .. } = &rows.vectors[0].1 else { panic!("packed") };
            let bits = Vec::from_iter(bytes.as_chunks().0.iter().map(|x| u32::from_le_bytes(*x)));
            vectors.extend(ids.iter().copied().zip(bits.as_chunks().0.iter().copied()));
        }
        let metric = export.collection().spec.schema.vector_column("v").expect("there").1.metric();
        Self { metric, vectors }
    }

    pub(crate) fn change(&mut self, engine: &Engine, metric: Metric) -> Result<()> {
        self.metric = metric;
        change(engine, metric)
    }

    /// Writes rows whose `number` is the remainder of their id by 3.
    pub(crate) fn upsert(&mut self, engine: &Engine, ids: Range<i64>, form: i64) -> Result<()> {
        let mut batch: RowBatch = rows(&Vec::from_iter(ids.clone()), form);
        let floats = ids.clone().flat_map(|id| given(id, form)).collect();
        batch.vectors = vec![(ColumnId(1), VectorInput::Floats(floats))];
        batch.scalars[1].1 =
            Arc::new(arrow_array::Int64Array::from_iter_values(ids.clone().map(|id| id % 3)));
        self.vectors.extend(ids.map(|id| (id, given(id, form).map(f32::to_bits))));
        engine.write_blocking("", NAME, Write::Upsert(batch), None).map(drop)
    }

    /// Takes a random step. The model changes even if the engine fails.
    pub(crate) fn step(&mut self, engine: &Engine, random: &mut SmallRng) -> Result<()> {
        let first = random.random_range(0..70);
        let ids = first..first + random.random_range(1..25);
        let write = match random.random_range(0..12) {
            0..3 => return self.change(engine, METRICS[random.random_range(0..3)]),
            3 => return engine.flush("", NAME, true, &Cancel::never()).map(drop),
            4 => return engine.compact("", NAME, &Cancel::never()).map(drop),
            5 => {
                self.vectors.retain(|id, _| !ids.contains(id));
                Write::Delete(Ids::Int(ids.collect()))
            }
            // An update copies the vectors that it does not set.
            6 => Write::Update(Update {
                rows: Selection::Ids(Ids::Int(ids.clone().collect())),
                vectors: Vec::new(),
                null_vectors: Vec::new(),
                scalars: rows(&Vec::from_iter(ids), 5).scalars[..1].to_vec(),
            }),
            _ => return self.upsert(engine, ids, random.random_range(0..4)),
        };
        engine.write_blocking("", NAME, write, None).map(drop)
    }

    /// The wanted rows that have a score, nearest first.
    pub(crate) fn ranking(&self, is_wanted: impl Fn(i64) -> bool) -> Vec<(i64, f64)> {
        let rows = self.vectors.iter().filter(|(id, _)| is_wanted(**id));
        let mut all = Vec::from_iter(rows.filter_map(|(id, bits)| {
            Some((*id, score(self.metric, &QUERY, &bits.map(f32::from_bits))?))
        }));
        let sign = if self.metric.higher_is_nearer() { -1.0 } else { 1.0 };
        all.sort_by(|a, b| (sign * a.1).total_cmp(&(sign * b.1)));
        all
    }

    /// Whether some hits are the first of a ranking, with their own scores.
    pub(crate) fn are_first(found: &[(i64, f64)], ranking: &[(i64, f64)], k: usize) -> bool {
        let is_near = |a: f64, b: f64| (a - b).abs() <= 1e-5 * b.abs().max(1.0);
        let is_own = |(id, score): &(i64, f64)| {
            ranking.iter().any(|of| of.0 == *id && is_near(*score, of.1))
        };
        found.len() == k.min(ranking.len())
            && found.iter().all(is_own)
            && found.iter().zip(ranking).all(|(a, b)| is_near(a.1, b.1))
    }

    /// Compares the vectors and every form of search with the model.
    #[track_caller]
    pub(crate) fn check(&self, engine: &Engine) {
        assert_eq!(Self::read(engine), *self);
        let plain = || Search {
            effort: Effort::Exact,
            ..Search::new(VectorInput::Floats(QUERY.to_vec()), 100)
        };
        let radius = Some(if self.metric.higher_is_nearer() { -1e9 } else { 1e9 });
        let all = self.ranking(|_| true);
        let mut groups = all.clone();
        groups.retain(|(id, _)| {
            all.iter().find(|of| of.0 % 3 == id % 3).is_some_and(|of| of.0 == *id)
        });
        for (search, ranking) in [
            (plain(), &all),
            (Search { cursor: Some(Vec::new()), ..plain() }, &all),
            (Search { radius, ..plain() }, &all),
            (Search { queries: VectorInput::Floats(QUERY.repeat(5)), ..plain() }, &all),
            (
                Search { filter: Some(filter("number = 1")), ..plain() },
                &self.ranking(|id| id % 3 == 1),
            ),
            (
                Search {
                    group_by: Some(GroupHits { column: "number".into(), size: 1 }),
                    ..plain()
                },
                &groups,
            ),
        ] {
            let found = hits(engine, search.clone());
            assert!(
                Self::are_first(&found, ranking, 100),
                "{}: {search:?} finds {found:?}, not {ranking:?}",
                self.metric
            );
        }
    }
}
