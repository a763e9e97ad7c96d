//! The writes of a script.

use crate::fixture::rows;
use arrow_array::{ArrayRef, Int64Array, StringArray};
use std::ops::Range;
use std::sync::Arc;
use vicinal_engine::{Engine, Missing, RowFilter, Selection, Update, UpsertCondition, Write};
use vicinal_filter::Expression;
use vicinal_types::{ColumnId, Error, Ids, Result, RowBatch};

/// Added columns begin here; the declared ones come before.
pub(crate) const EXTRA: ColumnId = ColumnId(4);

/// Ids and the form of their values.
#[derive(Clone, Debug)]
pub(crate) enum Change {
    Insert(Vec<i64>, i64),
    Upsert(Vec<i64>, i64),
    /// Replaces only the rows that pass.
    UpsertIf(Vec<i64>, i64, Filter, Missing),
    Delete(Vec<i64>),
    DeleteWhere(Filter),
    /// Sets the declared columns, and keeps the added ones.
    Update(Vec<i64>, i64, Option<Filter>),
    /// Makes `word` null, which it is already in ids that three divides. All other values are copied.
    ClearWord(Vec<i64>),
    /// Sets one added column of all rows that pass.
    UpdateWhere(Filter, String, i64),
}

/// The rows in a range of ids whose form is odd, or those whose form is even.
#[derive(Clone, Debug)]
pub(crate) struct Filter {
    pub(crate) ids: Range<i64>,
    pub(crate) is_odd: bool,
}

/// The value that a write puts into an added column.
pub(crate) fn extra_value(id: i64, form: i64) -> i64 {
    id * 7 + form + 1_000
}

impl Change {
    pub(crate) fn write(&self, engine: &Engine, to: &str) -> Result<Write> {
        let info = engine.collection("", to)?;
        let ints = |values: Vec<i64>| -> ArrayRef { Arc::new(Int64Array::from(values)) };
        let batch = |ids: &[i64], form: i64| {
            let mut batch = rows(ids, form);
            let added = info.spec.schema.scalars().filter(|(column, ..)| column.id >= EXTRA);
            for (column, ..) in added {
                let values = ids.iter().map(|id| extra_value(*id, form)).collect();
                batch.scalars.push((column.id, ints(values)));
            }
            batch
        };
        Ok(match self {
            Self::Insert(ids, form) => Write::Insert(batch(ids, *form)),
            Self::Upsert(ids, form) => Write::Upsert(batch(ids, *form)),
            Self::UpsertIf(ids, form, filter, missing) => {
                let condition =
                    UpsertCondition { filter: Some(filter.parsed()), missing: *missing };
                Write::UpsertIf(batch(ids, *form), condition)
            }
            Self::Delete(ids) => Write::Delete(Ids::Int(ids.clone())),
            Self::DeleteWhere(filter) => Write::DeleteWhere(filter.parsed()),
            Self::Update(ids, form, filter) => {
                let RowBatch { ids, vectors, null_vectors, scalars } = rows(ids, *form);
                let rows = match filter {
                    Some(filter) => Selection::IdsIf(ids, filter.parsed()),
                    None => Selection::Ids(ids),
                };
                Write::Update(Update { rows, vectors, null_vectors, scalars })
            }
            Self::ClearWord(ids) => Write::Update(Update {
                rows: Selection::Ids(Ids::Int(ids.clone())),
                vectors: Vec::new(),
                null_vectors: Vec::new(),
                scalars: vec![(ColumnId(2), Arc::new(StringArray::new_null(ids.len())))],
            }),
            Self::UpdateWhere(filter, name, value) => {
                let column = info.spec.schema.column(name);
                let column = column.ok_or_else(|| Error::not_found(format!("no column {name}")))?;
                Write::Update(Update {
                    rows: Selection::Where(filter.parsed()),
                    vectors: Vec::new(),
                    null_vectors: Vec::new(),
                    scalars: vec![(column.id, ints(vec![*value]))],
                })
            }
        })
    }
}

impl Filter {
    pub(crate) fn passes(&self, id: i64, form: i64) -> bool {
        self.ids.contains(&id) && form % 2 == i64::from(self.is_odd)
    }

    /// The same filter for the engine. The column `number` is odd if the form is.
    pub(crate) fn parsed(&self) -> RowFilter {
        let (Range { start, end }, rest) = (&self.ids, u8::from(self.is_odd));
        let text = format!("id >= {start} and id < {end} and number % 2 = {rest}");
        RowFilter::new(Expression::parse(&text).expect("a right filter"))
    }
}
