//! A map that says which vectors each row should have, and random steps for it and the engine.

use crate::blocking::Blocking as _;
use crate::fixture::{DIM, NAME, filter, hit_ids, rows, vector};
use crate::segments::export::{begin, pages};
use rand::RngExt as _;
use rand::rngs::SmallRng;
use std::collections::BTreeMap;
use vicinal_engine::{Engine, GroupHits, Search, Selection, Update, Write};
use vicinal_types::{
    Bitmap, Cancel, Column, ColumnId, Effort, ElementType, Ids, Metric, Result, RowBatch,
    VectorInput, VectorType,
};

/// The vectors of each column, by id. Every row has one in `v`.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Model(BTreeMap<String, BTreeMap<i64, [f32; DIM]>>);

pub(super) fn nullable(name: &str) -> Column {
    let kind = VectorType::new(4, ElementType::F32, Metric::L2).expect("a type");
    Column::nullable_vector(ColumnId::default(), name, kind)
}

pub(super) fn hits(engine: &Engine, search: Search) -> Vec<i64> {
    let answer = engine.search_blocking("", NAME, search, Cancel::never()).expect("a search");
    hit_ids(&answer, 0)
}

impl Model {
    /// Reads all vectors of the engine by an export.
    pub(super) fn read(engine: &Engine) -> Self {
        let export = begin(engine, None);
        let mut columns = BTreeMap::new();
        for (column, _) in export.collection().spec.schema.vectors() {
            let mut vectors = BTreeMap::new();
            for rows in pages(&export) {
                let Ids::Int(ids) = &rows.ids else { panic!("integer ids") };
                let found = rows.vectors.iter().find(|(id, _)| *id == column.id);
                let Some((_, VectorInput::Packed { bytes, .. })) = found else { panic!("vectors") };
                let floats: Vec<_> =
                    bytes.as_chunks().0.iter().map(|x| f32::from_le_bytes(*x)).collect();
                for (row, (id, vector)) in (0..).zip(ids.iter().zip(floats.as_chunks().0)) {
                    let is_null = rows
                        .null_vectors
                        .iter()
                        .any(|(of, nulls)| *of == column.id && nulls.contains(row));
                    assert!(is_null || vectors.insert(*id, *vector).is_none(), "{id} comes twice");
                }
            }
            columns.insert(column.name.clone(), vectors);
        }
        Self(columns)
    }

    /// Takes a random step. The model changes even if the engine fails.
    pub(super) fn step(&mut self, engine: &Engine, random: &mut SmallRng) -> Result<()> {
        let name = ["a", "b"][random.random_range(0..2)];
        if !self.0.contains_key(name) {
            self.0.insert(name.to_owned(), BTreeMap::new());
            return engine.add_column("", NAME, nullable(name), None).map(drop);
        }
        let first = random.random_range(0..60);
        let ids: Vec<i64> = (first..first + random.random_range(1..20)).collect();
        let write = match random.random_range(0..20) {
            0 => {
                self.0.remove(name);
                return engine.drop_column("", NAME, name, None).map(drop);
            }
            1 | 2 => return engine.flush("", NAME, true, &Cancel::never()).map(drop),
            3 | 4 => return engine.compact("", NAME, &Cancel::never()).map(drop),
            5 => {
                self.remove(&ids);
                Write::Delete(Ids::Int(ids))
            }
            6..9 => Write::Insert(self.batch(engine, random, &ids, |is_there| !is_there)?),
            9..13 => {
                self.remove(&ids);
                Write::Upsert(self.batch(engine, random, &ids, |_| true)?)
            }
            _ => {
                let RowBatch { ids, vectors, null_vectors, scalars } =
                    self.batch(engine, random, &ids, |is_there| is_there)?;
                Write::Update(Update { rows: Selection::Ids(ids), vectors, null_vectors, scalars })
            }
        };
        engine.write_blocking("", NAME, write, None).map(drop)
    }

    fn remove(&mut self, ids: &[i64]) {
        self.0.values_mut().for_each(|vectors| vectors.retain(|id, _| !ids.contains(id)));
    }

    /// Rows with some of the nullable columns, and nulls in these. `takes` says whether the write
    /// takes a row, given whether its id is there.
    fn batch(
        &mut self,
        engine: &Engine,
        random: &mut SmallRng,
        ids: &[i64],
        takes: fn(bool) -> bool,
    ) -> Result<RowBatch> {
        let taken: Vec<_> = ids.iter().map(|id| takes(self.0["v"].contains_key(id))).collect();
        let mut batch = RowBatch { vectors: Vec::new(), ..rows(ids, 0) };
        for (column, _) in engine.collection("", NAME)?.spec.schema.vectors() {
            if column.vector.nullable && random.random_ratio(1, 3) {
                continue;
            }
            let known = self.0.get_mut(&column.name).expect("a column of the model");
            let (mut floats, mut nulls) = (Vec::new(), Bitmap::new(ids.len()));
            for (row, (&id, &is_taken)) in (0..).zip(ids.iter().zip(&taken)) {
                if column.vector.nullable && random.random_ratio(1, 3) {
                    floats.extend([f32::NAN; DIM]);
                    nulls.insert(row);
                    known.retain(|other, _| !is_taken || *other != id);
                } else {
                    let vector = vector(id, random.random_range(0..99));
                    floats.extend(vector);
                    known.extend(is_taken.then_some((id, vector)));
                }
            }
            batch.vectors.push((column.id, VectorInput::Floats(floats)));
            batch.null_vectors.push((column.id, nulls));
        }
        Ok(batch)
    }

    /// Compares rows, counts and every form of search with the model.
    pub(super) fn check(&self, engine: &Engine) {
        assert_eq!(Self::read(engine), *self);
        let query = vector(-1, 0);
        for (name, vectors) in &self.0 {
            let distance =
                |id: &i64| vectors[id].iter().zip(query).map(|(a, b)| (a - b).powi(2)).sum::<f32>();
            let mut nearest: Vec<i64> = vectors.keys().copied().collect();
            nearest.sort_by(|a, b| distance(a).total_cmp(&distance(b)));
            let plain = || Search {
                vector_column: name.replace('v', ""),
                effort: Effort::Exact,
                columns: vec!["**".to_owned()],
                ..Search::new(VectorInput::Floats(query.to_vec()), 100)
            };
            for search in [
                plain(),
                Search { cursor: Some(Vec::new()), ..plain() },
                Search { radius: Some(1e9), ..plain() },
                Search { filter: Some(filter("number >= 0")), ..plain() },
                Search {
                    group_by: Some(GroupHits { column: "number".into(), size: 1 }),
                    ..plain()
                },
                Search { queries: VectorInput::Floats(query.repeat(5)), ..plain() },
            ] {
                assert_eq!(hits(engine, search.clone()), nearest, "{search:?}");
            }
            if name != "v" {
                let count = |test: &str| {
                    engine
                        .count_where("", NAME, &filter(&format!("{name} {test}")), &Cancel::never())
                        .expect("a count")
                };
                assert_eq!(count("is not null"), vectors.len() as u64);
                assert_eq!(count("is null"), (self.0["v"].len() - vectors.len()) as u64);
            }
        }
    }
}
