//! The operations of a partial update that add items to arrays, or remove some.

use super::cells::{Cells, Column};
use crate::failure::{Code, Failure, Outcome};
use crate::proto::schema::field_partial_update_op::OpType;
use crate::proto::schema::{DataType, FieldData, FieldPartialUpdateOp};
use crate::view::{Field, View};
use std::collections::HashSet;
use std::ops::Range;
use vicinal_types::limits;

/// The operations of one request.
pub(super) struct Operations(Vec<Operation>);

pub(super) struct Operation {
    column: String,
    kind: Kind,
    items_max: usize,
}

#[derive(Clone, Copy)]
enum Kind {
    Append,
    Remove,
}

/// An item, for comparisons.
#[derive(PartialEq, Eq, Hash)]
enum Item<'a> {
    Bits(u64),
    Text(&'a str),
}

impl Operations {
    pub(super) fn read(
        view: &View,
        asked: &[FieldPartialUpdateOp],
        given: &[FieldData],
    ) -> Outcome<Self> {
        let mut operations = Self(Vec::new());
        for asked in asked {
            let (kind, name) = match OpType::try_from(asked.op) {
                Ok(OpType::Replace) => continue,
                Ok(OpType::ArrayAppend) => (Kind::Append, &asked.field_name),
                Ok(OpType::ArrayRemove) => (Kind::Remove, &asked.field_name),
                Ok(OpType::PathReplace) | Err(_) => {
                    return Err(Failure::unimplemented(
                        "partial updates other than appending to arrays and removing from them",
                    ));
                }
            };
            let field = array_field(view, asked)?;
            if operations.of(&field.column).is_some() {
                return Err(Failure::invalid(format!(
                    "duplicate partial-update op for field \"{name}\""
                )));
            }
            if !given.iter().any(|data| data.field_name == *name) {
                return Err(Failure::invalid(format!(
                    "partial-update op targets field \"{name}\" not present in fields_data"
                )));
            }
            let items_max = field.max_capacity.unwrap_or(limits::ARRAY_ITEMS_MAX);
            operations.0.push(Operation { column: field.column.clone(), kind, items_max });
        }
        Ok(operations)
    }

    pub(super) fn of(&self, column: &str) -> Option<&Operation> {
        self.0.iter().find(|operation| operation.column == column)
    }
}

impl Operation {
    /// The arrays that result, row by row. A null in the request leaves its row as it is.
    pub(super) fn apply(&self, stored: &Column, given: &Column) -> Outcome<Column> {
        let changed = || Failure::new(Code::SchemaMismatch, "the field was changed meanwhile");
        let (Cells::Arrays { items, offsets: old }, Cells::Arrays { items: more, offsets: new }) =
            (&stored.cells, &given.cells)
        else {
            return Err(changed());
        };
        let (mut all, shift) = (Cells::clone(items), items.len());
        all.append(Cells::clone(more)).then_some(()).ok_or_else(changed)?;
        let (mut places, mut lengths, mut nulls) = (Vec::new(), Vec::new(), Vec::new());
        for row in 0..given.cells.len() {
            let operand = new[row] + shift..new[row + 1] + shift;
            let kept = self.kept(&all, old[row]..old[row + 1], operand);
            if kept.len() > self.items_max {
                let (len, max) = (kept.len(), self.items_max);
                return Err(Failure::invalid(format!(
                    "array length {len} exceeds max_capacity {max}"
                )));
            }
            let fills = matches!(self.kind, Kind::Append) && !given.is_null(row);
            nulls.push(stored.is_null(row) && !fills);
            lengths.push(kept.len());
            places.extend(kept.into_iter().map(Some));
        }
        let cells = Cells::arrays(all.pick(&places, None), lengths.into_iter());
        Ok(Column { name: given.name.clone(), cells, nulls })
    }

    fn kept(&self, all: &Cells, stored: Range<usize>, operand: Range<usize>) -> Vec<usize> {
        match self.kind {
            Kind::Append => stored.chain(operand).collect(),
            Kind::Remove => {
                let gone: HashSet<_> = operand.map(|at| item(all, at)).collect();
                stored.filter(|at| !gone.contains(&item(all, *at))).collect()
            }
        }
    }
}

fn array_field<'a>(view: &'a View, asked: &FieldPartialUpdateOp) -> Outcome<&'a Field> {
    let name = &asked.field_name;
    Err(Failure::invalid(match view.field(name) {
        Some(field) if field.data_type == DataType::Array => return Ok(field),
        Some(field) if field.is_key => {
            format!("field \"{name}\" is the primary key and cannot carry a partial-update op")
        }
        Some(field) => format!(
            "op {} requires Array field, but field \"{name}\" is {}",
            asked.op().as_str_name(),
            field.data_type.as_str_name()
        ),
        None => format!("partial-update op targets unknown field \"{name}\""),
    }))
}

/// Adding zero makes a negative zero positive, so that the two are equal.
fn item(items: &Cells, at: usize) -> Item<'_> {
    match items {
        Cells::Bools(items) => Item::Bits(items[at].into()),
        Cells::Ints(items) | Cells::Timestamps(items) => Item::Bits(items[at].cast_unsigned()),
        Cells::Floats(items) => Item::Bits((items[at] + 0.0).to_bits().into()),
        Cells::Doubles(items) => Item::Bits((items[at] + 0.0).to_bits()),
        Cells::Strings(items) | Cells::Json(items) => Item::Text(&items[at]),
        Cells::Arrays { .. }
        | Cells::FloatVectors { .. }
        | Cells::PackedVectors { .. }
        | Cells::Sparse(_) => {
            unreachable!("arrays hold single values")
        }
    }
}
