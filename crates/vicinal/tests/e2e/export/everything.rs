//! A collection with every type of column, and values that are easy to get wrong.

use crate::process::Server;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use vicinal_client::{
    CollectionSpec, ColumnIndex, ColumnSpec, ElementType, IdType, Ids, IndexKind, IndexSpec,
    Metric, Rows, ScalarType, ScalarValue, Scalars, SegmentLimits, VectorSpec, VectorType, Vectors,
};

const ROW_COUNT: usize = 120;
const DIM: u32 = 16;

const TEXTS: [&str; 14] = [
    "",
    " a ",
    "NULL",
    "null",
    "NaN",
    "007",
    "a,b;c\td",
    "\"q\"",
    "1\r\n2\n",
    "=1+1",
    "\\N",
    "[1]",
    "#x",
    "ü東\0\u{85}\u{2028}\u{feff}😀",
];

const DOCUMENTS: [&str; 9] = [
    r#"{"b": 1.0, "a": [12345678901234567890123]}"#,
    "[]",
    "null",
    r#""a""#,
    r#""1""#,
    "1.50",
    "true",
    "{\n}",
    " [1] ",
];

pub(super) fn ids() -> Ids {
    let id = |row: usize| TEXTS.get(row + 1).map_or_else(|| row.to_string(), ToString::to_string);
    Ids::Str((0..ROW_COUNT).map(id).collect())
}

/// Creates the collection `all` with its rows.
pub(crate) async fn create(server: &Server) {
    let limits = SegmentLimits { max_rows: 999, max_bytes: 9_999_999, max_interval_s: 77 };
    let spec = CollectionSpec::new("all").id(IdType::String).segments(limits);
    let mut spec = spec.default_vector("f16_cosine").ttl("no");
    let mut rows = Rows::new(ids());
    for (name, column, values) in vectors() {
        spec = spec.vector_column(column);
        rows = rows.vectors(name, values);
    }
    for (scalar, singles, lists) in scalars() {
        let list = format!("{scalar}.list");
        spec = spec.nullable_column(scalar.name(), scalar);
        spec = spec.nullable_column(&list, scalar.array().expect("no json"));
        rows = rows.column(scalar.name(), singles).column(list, lists);
    }
    spec = spec
        .nullable_column("payload", ScalarType::Json)
        .nullable_column("no", ScalarType::Timestamp);
    rows = rows.column("payload", Scalars::json(singles(&DOCUMENTS.map(String::from))));
    let with = |name, scalar, value| ColumnSpec::new(name, scalar).with_default(value);
    let text = with("007", ScalarType::String, ScalarValue::Text(TEXTS.concat()));
    spec = spec
        .scalar_column(text.with_index(ColumnIndex::Trigram))
        .scalar_column(with("early", ScalarType::Timestamp, ScalarValue::Int(5)))
        .scalar_column(with("never", ScalarType::Timestamp, ScalarValue::Int(i64::MAX)))
        .scalar_column(with("tiny", ScalarType::Float32, ScalarValue::Float(1e-30)))
        .scalar_column(with("seven", ScalarType::Int8, ScalarValue::Int(7)).nullable());
    rows = rows.column("seven", singles(&[1_i8]));
    let client = server.client().await;
    client.create(spec).await.expect("a collection");
    client.collection("all").insert(rows).await.expect("rows");
}

fn vectors() -> Vec<(String, VectorSpec, Vectors)> {
    use ElementType::{Bf16, Binary, F16, F32, I8, U8};
    let mut random = SmallRng::seed_from_u64(1);
    let floats =
        [F32, F16, Bf16].into_iter().flat_map(|of| [(of, Metric::L2), (of, Metric::Cosine)]);
    let kinds =
        floats.chain([(I8, Metric::InnerProduct), (U8, Metric::L2), (Binary, Metric::Hamming)]);
    let column = |(at, (element, metric)): (usize, (ElementType, Metric))| {
        let kind = VectorType::new(DIM, element, metric).expect("a type");
        let values = if [F32, F16, Bf16].contains(&element) {
            let drawn = std::iter::repeat_with(|| random.random_range(-9.0..9.0_f32));
            let values = [-0.0, 1e-45, 7.038_531e-26].into_iter().chain(drawn);
            Vectors::from(values.take(ROW_COUNT * kind.dim()).collect::<Vec<_>>())
        } else {
            let bytes = (0..ROW_COUNT * kind.row_bytes()).map(|_| random.random());
            Vectors::packed(element, bytes.collect::<Vec<u8>>())
        };
        let name = format!("{element}_{metric}");
        let index = IndexSpec { kind: IndexKind::Hnsw, m: 24, ..IndexSpec::default() };
        let column = VectorSpec::new(&name, kind).with_index(index);
        let Some(step) = [0, 3, 0, 2, 0, 0, 0, 0, 5].get(at).filter(|step| **step > 0) else {
            return (name, column, values);
        };
        (
            name,
            column.nullable(),
            values.with_nulls((0..ROW_COUNT).map(|row| row % step == 0).collect()),
        )
    };
    let mut columns: Vec<_> = kinds.enumerate().map(column).collect();
    let unfilled =
        VectorSpec::new("unfilled", VectorType::new(1, F32, Metric::L2).expect("a type"));
    let nulls = Vectors::from(&[0.0; ROW_COUNT]).with_nulls(vec![true; ROW_COUNT]);
    columns.push(("unfilled".to_owned(), unfilled.nullable(), nulls));
    columns
}

/// Each type with single values and with arrays of them.
fn scalars() -> Vec<(ScalarType, Scalars, Scalars)> {
    fn both<T: Clone>(scalar: ScalarType, values: &[T]) -> (ScalarType, Scalars, Scalars)
    where
        Scalars: From<Vec<Option<T>>> + From<Vec<Option<Vec<T>>>>,
    {
        (scalar, singles(values).into(), lists(values).into())
    }
    let moments = [0, -1, 1, 1_799_107_200_000_001, i64::MAX, i64::MIN];
    vec![
        both(ScalarType::Bool, &[true, false]),
        both(ScalarType::Int8, &[i8::MIN, i8::MAX]),
        both(ScalarType::Int16, &[i16::MIN, i16::MAX]),
        both(ScalarType::Int32, &[i32::MIN, i32::MAX]),
        both(ScalarType::Int64, &[i64::MIN, i64::MAX, (1 << 53) + 1]),
        both(ScalarType::Float32, &[0.1, -0.0, f32::MAX, 1e-45, 7.038_531e-26]),
        both(ScalarType::Float64, &[0.1 + 0.2, -0.0, f64::MIN, 5e-324, 1.234]),
        both(ScalarType::String, &TEXTS.map(String::from)),
        (
            ScalarType::Timestamp,
            Scalars::timestamps(singles(&moments)),
            Scalars::timestamp_arrays(lists(&moments)),
        ),
    ]
}

/// The values and a null, again and again.
fn singles<T: Clone>(values: &[T]) -> Vec<Option<T>> {
    (0..ROW_COUNT).map(|row| values.get(row % (values.len() + 1)).cloned()).collect()
}

fn lists<T: Clone>(values: &[T]) -> Vec<Option<Vec<T>>> {
    singles(&[values.to_vec(), Vec::new(), values[..1].to_vec()])
}
