//! Fields for writes, and rows as Vicinal's own API reads them back.

use crate::rig::Rig;
use bytes::Bytes;
use vicinal_api::v1::{self, column_values::Values, rows_client::RowsClient};
use vicinal_milvus::proto::milvus::*;
use vicinal_milvus::proto::schema::{scalar_field::Data, *};

pub(crate) fn scalars(name: &str, data: Data) -> FieldData {
    let field =
        field_data::Field::Scalars(ScalarField { data: Some(data), valid_data: Vec::new() });
    FieldData { field_name: name.into(), field: Some(field), ..Default::default() }
}

pub(crate) fn longs(name: &str, data: impl IntoIterator<Item = i64>) -> FieldData {
    scalars(name, Data::LongData(LongArray { data: Vec::from_iter(data) }))
}

pub(crate) fn texts(name: &str, data: &[&str]) -> FieldData {
    scalars(
        name,
        Data::StringData(StringArray { data: data.iter().map(|text| (*text).into()).collect() }),
    )
}

pub(crate) fn documents(name: &str, data: &[&str]) -> FieldData {
    let data = data.iter().map(|text| Bytes::copy_from_slice(text.as_bytes())).collect();
    scalars(name, Data::JsonData(JsonArray { data }))
}

pub(crate) fn arrays(name: &str, rows: &[&[i64]]) -> FieldData {
    let row = |items: &&[i64]| ScalarField {
        data: Some(Data::LongData(LongArray { data: items.to_vec() })),
        valid_data: Vec::new(),
    };
    scalars(
        name,
        Data::ArrayData(ArrayArray { data: rows.iter().map(row).collect(), element_type: 0 }),
    )
}

pub(crate) fn vectors(name: &str, dim: i64, data: vector_field::Data) -> FieldData {
    let field =
        field_data::Field::Vectors(VectorField { dim, data: Some(data), valid_data: Vec::new() });
    FieldData { field_name: name.into(), field: Some(field), ..Default::default() }
}

/// The field `vector`, with two dimensions.
pub(crate) fn floats(data: &[f32]) -> FieldData {
    vectors("vector", 2, vector_field::Data::FloatVector(FloatArray { data: data.to_vec() }))
}

pub(crate) fn ones(rows: usize) -> FieldData {
    floats(&vec![1.0; rows * 2])
}

pub(crate) fn valid(field: FieldData, valid_data: &[bool]) -> FieldData {
    FieldData { valid_data: valid_data.to_vec(), ..field }
}

/// A request for the collection `c`, as all of these are.
pub(crate) fn insert(num_rows: u32, fields_data: Vec<FieldData>) -> InsertRequest {
    InsertRequest { collection_name: "c".into(), num_rows, fields_data, ..Default::default() }
}

pub(crate) fn upsert(num_rows: u32, fields_data: Vec<FieldData>) -> UpsertRequest {
    UpsertRequest { collection_name: "c".into(), num_rows, fields_data, ..Default::default() }
}

pub(crate) fn partial(num_rows: u32, fields_data: Vec<FieldData>) -> UpsertRequest {
    UpsertRequest { partial_update: true, ..upsert(num_rows, fields_data) }
}

pub(crate) fn delete(expr: &str) -> DeleteRequest {
    DeleteRequest { collection_name: "c".into(), expr: expr.into(), ..Default::default() }
}

pub(crate) fn keys(answer: MutationResult) -> Vec<i64> {
    let Some(i_ds::IdField::IntId(ids)) = answer.i_ds.unwrap().id_field else {
        panic!("no integers")
    };
    ids.data
}

/// All rows of `c` by their keys, each as its key and its value in one column: `1=red 2=null`.
pub(crate) async fn stored(rig: &Rig, column: &str) -> String {
    let request = v1::ScrollRequest {
        collection: "c".into(),
        columns: vec![column.into()],
        limit: 16_384,
        order_by: Some(v1::OrderBy { column: "id".into(), direction: 0 }),
        ..Default::default()
    };
    let mut rows =
        RowsClient::new(rig.native()).scroll(request).await.unwrap().into_inner().rows.unwrap();
    let ids = match rows.ids.unwrap().kind.unwrap() {
        v1::ids::Kind::Ints(ids) => shown(&ids.values),
        v1::ids::Kind::Strings(ids) => ids.values,
    };
    let Some(column) = rows.columns.pop() else { return String::new() };
    let is_null =
        |row: usize| column.nulls.get(row / 8).is_some_and(|byte| byte >> (row % 8) & 1 == 1);
    let cells = ids.iter().zip(cells(column.values.unwrap())).enumerate();
    let row = |(row, (id, cell))| {
        if is_null(row) { format!("{id}=null") } else { format!("{id}={cell}") }
    };
    Vec::from_iter(cells.map(row)).join(" ")
}

fn cells(values: Values) -> Vec<String> {
    match values {
        Values::Ints(list) | Values::Timestamps(list) => shown(&list.values),
        Values::Strings(list) | Values::Json(list) => list.values,
        Values::Arrays(v1::ArrayValues {
            lengths,
            items: Some(v1::array_values::Items::Ints(list)),
        }) => {
            let mut items = list.values.into_iter();
            lengths
                .iter()
                .map(|len| format!("{:?}", Vec::from_iter(items.by_ref().take(*len as usize))))
                .collect()
        }
        Values::Vectors(v1::Vectors { data: Some(v1::vectors::Data::Packed(bytes)), .. }) => {
            let floats =
                Vec::from_iter(bytes.as_chunks().0.iter().copied().map(f32::from_le_bytes));
            floats.chunks(2).map(|vector| format!("{vector:?}")).collect()
        }
        Values::Bools(_)
        | Values::Doubles(_)
        | Values::Floats(_)
        | Values::Arrays(_)
        | Values::Vectors(_) => {
            panic!("no test reads {values:?}")
        }
    }
}

fn shown(ints: &[i64]) -> Vec<String> {
    ints.iter().map(i64::to_string).collect()
}
