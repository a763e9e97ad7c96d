//! A collection of several tenants, and their rows.

use crate::blocking::wait_for;
use crate::fixture;
use crate::fixture::filter;
use arrow_array::{ArrayRef, Int16Array, Int64Array, StringArray};
use rand::prelude::*;
use std::sync::Arc;
use vicinal_engine::{CollectionHandle, Engine, ListTenants, SparseVector, Terms, Write, sparse};
use vicinal_storage::{SimDisk, SimObjects};
use vicinal_types::{
    Cancel, CollectionSpec, Column, ColumnId, ElementType, IdType, Ids, IndexKind, IndexSpec,
    Metric, RowBatch, ScalarType, Schema, TenantKey, TextIndex, VectorInput, VectorType,
};

pub(super) const NAME: &str = fixture::NAME;
pub(super) const NUMBER: ColumnId = ColumnId(4);

/// The types of a collection's keys and ids.
#[derive(Clone, Copy, Debug)]
pub(super) struct Shape {
    pub(super) key: ScalarType,
    pub(super) id: IdType,
}

/// A tenant and an id, as numbers.
pub(super) type Name = (i64, i64);

pub(super) const PLAIN: Shape = Shape { key: ScalarType::String, id: IdType::Int64 };

impl Shape {
    /// The collection of one tenant's rows, in which the key is a column like any other.
    pub(super) fn own_spec(self, name: &str) -> CollectionSpec {
        let kind = VectorType::new(2, ElementType::F32, Metric::L2).expect("a type");
        let columns = vec![
            Column::vector(ColumnId(1), "v", kind),
            Column::scalar(ColumnId(2), "tenant", self.key, false),
            Column {
                is_far: true,
                ..Column::scalar(ColumnId(3), "body", ScalarType::String, true)
            },
            Column::scalar(NUMBER, "number", ScalarType::Int64, false),
            Column::sparse(ColumnId(5), "sparse", ElementType::F32, true),
        ];
        let index = TextIndex::new(ColumnId(6), "text", &["body"]);
        let schema = Schema::with_texts(self.id, columns, vec![index]).expect("a schema");
        let flat = IndexSpec { kind: IndexKind::Flat, ..IndexSpec::default() };
        CollectionSpec { indexes: [("v".into(), flat)].into(), ..CollectionSpec::new(name, schema) }
    }

    /// The collection of all tenants. One is large from `max_rows` on.
    pub(super) fn spec(self, shards: u32, max_rows: u64) -> CollectionSpec {
        let mut spec = CollectionSpec { shards, ..self.own_spec(NAME) };
        spec.schema = spec.schema.with_shard_key("tenant").expect("a fit column");
        spec.segments.max_rows = max_rows;
        spec
    }

    /// Keys are in the order of their tenants.
    pub(super) fn key(self, tenant: i64) -> TenantKey {
        if self.key == ScalarType::String {
            TenantKey::Str(format!("t{tenant:05}"))
        } else {
            TenantKey::Int(tenant - 2)
        }
    }

    /// A condition for one tenant's rows.
    pub(super) fn is(self, tenant: i64) -> String {
        format!("tenant = {}", self.key(tenant))
    }

    pub(super) fn ids(self, ids: impl Iterator<Item = i64>) -> Ids {
        match self.id {
            IdType::Int64 => Ids::Int(ids.collect()),
            IdType::String => Ids::Str(ids.map(|id| format!("row {id:05}")).collect()),
        }
    }

    /// Rows whose values follow from their names and a seed. Many have equal vectors.
    pub(super) fn rows(self, names: &[Name], seed: u64) -> RowBatch {
        let (mut floats, mut bodies, mut numbers, mut vectors) = (vec![], vec![], vec![], vec![]);
        for (tenant, id) in names {
            let random =
                &mut SmallRng::seed_from_u64(seed << 40 ^ (tenant << 20 | id).cast_unsigned());
            floats.extend([(); 2].map(|()| f32::from(random.random_range(0..5_u8))));
            let words =
                (0..random.random_range(0..7)).map(|_| format!("w{}", random.random_range(0..8)));
            bodies.push(Some(Vec::from_iter(words).join(" ")).filter(|body| !body.is_empty()));
            numbers.push(random.random_range(0..6));
            let pair = (random.random_range(0..3), f32::from(random.random_range(1..4_u8)));
            vectors.push(SparseVector::new(vec![pair]).expect("a vector"));
        }
        let scalars: [ArrayRef; 4] = [
            self.keys(names),
            Arc::new(StringArray::from(bodies)),
            Arc::new(Int64Array::from(numbers)),
            sparse::to_array(&vectors, None),
        ];
        RowBatch {
            ids: self.ids(names.iter().map(|(_, id)| *id)),
            vectors: vec![(ColumnId(1), VectorInput::Floats(floats))],
            null_vectors: Vec::new(),
            scalars: (2..).map(ColumnId).zip(scalars).collect(),
        }
    }

    fn keys(self, names: &[Name]) -> ArrayRef {
        let tenants = names.iter().map(|(tenant, _)| *tenant);
        if self.key == ScalarType::String {
            Arc::new(StringArray::from_iter_values(tenants.map(|of| format!("t{of:05}"))))
        } else if self.key == ScalarType::Int16 {
            Arc::new(Int16Array::from_iter_values(
                tenants.map(|of| i16::try_from(of - 2).expect("few")),
            ))
        } else {
            Arc::new(Int64Array::from_iter_values(tenants.map(|of| of - 2)))
        }
    }
}

pub(super) fn open(disk: &SimDisk, store: &SimObjects) -> Engine {
    let mut options = fixture::options(Arc::new(disk.clone()));
    options.tiering.objects = Some(Arc::new(store.clone()));
    Engine::open(options).expect("a start")
}

/// An engine with a collection.
pub(super) fn engine(spec: CollectionSpec) -> (Engine, CollectionHandle) {
    let engine = open(&SimDisk::new(1), &SimObjects::new(1));
    engine.create_collection("", spec, None).expect("a declaration");
    let collection = engine.collection("", NAME).expect("it is there");
    (engine, collection)
}

/// The ids from 0 on for tenants of these sizes, mixed.
pub(super) fn names(sizes: &[i64]) -> Vec<Name> {
    let all = (0..).zip(sizes).flat_map(|(tenant, size)| (0..*size).map(move |id| (tenant, id)));
    let mut all = Vec::from_iter(all);
    all.shuffle(&mut SmallRng::seed_from_u64(1));
    all
}

pub(super) fn insert(collection: &CollectionHandle, names: &[Name]) {
    let written = collection.write_blocking(Write::Insert(PLAIN.rows(names, 0)), None);
    assert_eq!(written.expect("a write").inserted, names.len() as u64);
}

pub(super) fn under(collection: &CollectionHandle, rule: &str) -> CollectionHandle {
    collection.clone().on_terms(Terms { rule: Some(Arc::new(filter(rule))), ..Terms::default() })
}

/// All tenants with their rows, read in pages.
pub(super) fn listed(collection: &CollectionHandle, limit: usize) -> Vec<(TenantKey, u64)> {
    let mut all: Vec<(TenantKey, u64)> = Vec::new();
    loop {
        let asked =
            ListTenants { after: all.last().map(|(key, _)| key.clone()), limit, partial_ok: false };
        let page =
            wait_for(|done| collection.tenants(asked, Cancel::never(), done)).expect("a page");
        assert!(page.tenants.len() == limit || !page.has_more, "{page:?}");
        all.extend(page.tenants.into_iter().map(|tenant| (tenant.key, tenant.rows)));
        if !page.has_more {
            return all;
        }
    }
}
