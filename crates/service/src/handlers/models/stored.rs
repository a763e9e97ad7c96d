//! Reads the texts and vectors that the rows of a write have now, so that no text is embedded twice.

use super::{Asking, is_null, model_of, sort_columns, text_of};
use crate::convert;
use crate::handlers::Service;
use half::{bf16, f16};
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;
use vicinal_api::v1;
use vicinal_api::v1::column_values::Values;
use vicinal_api::v1::value::Kind;
use vicinal_api::v1::vectors::Data;
use vicinal_engine::{CollectionHandle, IdRef, Selection, Write};
use vicinal_gate::Rpc;
use vicinal_types::{Column, ElementType, Ids, Result};

/// The rows of one read.
const READ_ROWS: usize = 1_024;

/// All reads of a column get this time, and at most a quarter of the request's. A store that hangs must
/// not hold up an upsert.
const READ_TIME: Duration = Duration::from_secs(10);

/// The ids of a write, and their tenants. A write by filter has none.
pub(super) struct Names {
    ids: Option<Ids>,
    /// The tenant of each row, or one for all.
    keys: Option<arrow_array::ArrayRef>,
    key: Option<v1::Value>,
}

/// A row as it is stored.
pub(super) struct Stored {
    text: Option<String>,
    /// Empty if it has none.
    vector: Vec<f32>,
}

impl Names {
    pub(super) fn of(
        collection: &CollectionHandle,
        write: &Write,
        key: Option<&v1::Value>,
    ) -> Self {
        let (ids, keys) = match write {
            Write::Insert(rows) | Write::Upsert(rows) | Write::UpsertIf(rows, _) => {
                let column = collection.spec.schema.shard_key().map(|key| key.id);
                let keys = rows.scalars.iter().find(|(id, _)| Some(*id) == column);
                (Some(&rows.ids), keys.map(|(_, keys)| keys.clone()))
            }
            Write::Update(update) => match &update.rows {
                Selection::Ids(ids) | Selection::IdsIf(ids, _) => (Some(ids), None),
                Selection::Where(_) => (None, None),
            },
            Write::Delete(_) | Write::DeleteWhere(_) => (None, None),
        };
        Self { ids: ids.cloned(), keys, key: key.cloned() }
    }

    /// Some rows, by tenant.
    fn by_tenant(&self, rows: &[u32]) -> Vec<(Option<v1::Value>, Vec<u32>)> {
        let Some(keys) = &self.keys else { return vec![(self.key.clone(), rows.to_vec())] };
        let mut tenants = BTreeMap::<_, Vec<u32>>::new();
        rows.iter().for_each(|row| {
            tenants.entry(vicinal_engine::key_ref(keys, *row as usize)).or_default().push(*row)
        });
        let value = |key| match key {
            IdRef::Int(key) => Kind::IntValue(key),
            IdRef::Str(key) => Kind::StringValue(key.to_owned()),
        };
        tenants
            .into_iter()
            .map(|(key, rows)| (Some(v1::Value { kind: Some(value(key)) }), rows))
            .collect()
    }
}

impl Stored {
    /// Its vector, if it has this text.
    pub(super) fn vector_of(&self, text: Option<&str>, dim: usize) -> Option<&[f32]> {
        (self.text.as_deref() == text && self.vector.len() == dim).then_some(&self.vector)
    }
}

impl Service {
    /// The stored form of those of some rows that exist. After a failure the rest count as new, which
    /// costs only their embedding.
    pub(super) async fn stored_rows(
        &self,
        Asking { call, cancel, collection }: Asking<'_>,
        column: &Column,
        names: &Names,
        rows: &[u32],
    ) -> HashMap<u32, Stored> {
        let (mut all, time) = (HashMap::new(), READ_TIME.min(cancel.cancel().time_left() / 4));
        let Some(ids) = &names.ids else { return all };
        let (database, name) = (&collection.database, &collection.spec.name);
        let columns =
            Vec::from_iter(model_of(column).sources().chain([&*column.name]).map(str::to_owned));
        let read = async {
            let reading = call.acting_as(Rpc::named("Rows.Get").expect("it is in the table"))?;
            for (key, rows) in names.by_tenant(rows) {
                for rows in rows.chunks(READ_ROWS) {
                    let asked = v1::Ids::from(ids.take(rows));
                    let request = v1::GetRequest {
                        database: database.clone(),
                        collection: name.clone(),
                        ids: Some(asked.clone()),
                        columns: columns.clone(),
                        options: Some(v1::ReadOptions { partial_ok: true, ..Default::default() }),
                        key: key.clone(),
                        with_versions: false,
                    };
                    let mut found = self.get(&reading, request).await?.rows.unwrap_or_default();
                    sort_columns(&mut found.columns, &columns);
                    let places: HashMap<_, _> =
                        convert::ids_of(Some(&asked)).into_iter().zip(rows).collect();
                    let found = convert::ids_of(found.ids.as_ref()).into_iter().zip(stored(&found));
                    all.extend(found.filter_map(|(id, stored)| Some((**places.get(&id)?, stored))));
                }
            }
            Result::<()>::Ok(())
        };
        match tokio::time::timeout(time, read).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => tracing::debug!("stored texts are embedded again: {error}"),
            Err(_) => tracing::debug!("stored texts are embedded again, since they came too late"),
        }
        // The name may have gone to another collection meanwhile.
        let is_same =
            self.local.engine.collection(database, name).is_ok_and(|now| now.id == collection.id);
        if is_same { all } else { HashMap::new() }
    }
}

/// The rows of an answer with columns of texts and one of vectors.
fn stored(rows: &v1::RowBatch) -> Vec<Stored> {
    let count = convert::ids_of(rows.ids.as_ref()).len();
    let mut all = Vec::from_iter((0..count).map(|row| Stored {
        text: text_of(&rows.columns, row).map(Into::into),
        vector: Vec::new(),
    }));
    for v1::ColumnValues { values, nulls, .. } in &rows.columns {
        let given = all.iter_mut().enumerate().filter(|(row, _)| !is_null(nulls, *row));
        if let Some(Values::Vectors(vectors)) = values
            && let Some(Data::Packed(bytes)) = &vectors.data
        {
            let floats = [ElementType::F32, ElementType::F16, ElementType::Bf16];
            let element =
                floats.into_iter().find(|float| v1::ElementType::from(*float) == vectors.element());
            let (Some(element), Some(width)) = (element, bytes.len().checked_div(count)) else {
                continue;
            };
            given.for_each(|(row, stored)| {
                stored.vector = widened(element, &bytes[row * width..][..width])
            });
        }
    }
    all
}

/// Packed floats as `f32`, which changes no value.
pub(super) fn widened(element: ElementType, bytes: &[u8]) -> Vec<f32> {
    let halves = || bytes.as_chunks().0.iter().copied();
    match element {
        ElementType::F32 => bytes.as_chunks().0.iter().copied().map(f32::from_le_bytes).collect(),
        ElementType::F16 => halves().map(|half| f16::from_le_bytes(half).to_f32()).collect(),
        ElementType::Bf16 => halves().map(|half| bf16::from_le_bytes(half).to_f32()).collect(),
        ElementType::I8 | ElementType::U8 | ElementType::Binary => {
            unreachable!("a column with a model has floats")
        }
    }
}
