//! A collection with fields of all types, its rows as plain values, and requests for them.

use crate::rig::{self, Client, field, key, pairs, vector};
use bytes::Bytes;
use prost::Message as _;
use serde_json::{Value, json};
use vicinal_milvus::proto::common::{PlaceholderGroup, PlaceholderType, PlaceholderValue};
use vicinal_milvus::proto::milvus::search_request::SearchInput;
use vicinal_milvus::proto::milvus::*;
use vicinal_milvus::proto::schema::scalar_field::Data;
use vicinal_milvus::proto::schema::*;

pub(crate) const NAME: &str = "table";
pub(crate) const ROW_COUNT: i64 = 240;

pub(crate) const WORDS: [&str; 6] = ["ant", "bee", "100%", "it's", "a_b", "Äpfel"];
pub(crate) const COLORS: [&str; 3] = ["red", "green", "blue"];

/// A row is a function of its key.
#[derive(Clone, Copy)]
pub(crate) struct Row(pub(crate) i64);

/// The hits of one query: keys and scores.
pub(crate) type Hits = Vec<(i64, f32)>;

pub(crate) fn rows() -> impl Iterator<Item = Row> + Clone {
    (0..ROW_COUNT).map(Row)
}

impl Row {
    pub(crate) fn n(self) -> Option<i64> {
        (self.0 % 7 != 0).then_some(self.0 % 10 - 3)
    }

    pub(crate) fn f(self) -> f32 {
        (self.0 % 8) as f32 / 10.0
    }

    pub(crate) fn word(self) -> &'static str {
        WORDS[self.at(6)]
    }

    pub(crate) fn flag(self) -> bool {
        self.0 % 3 == 0
    }

    pub(crate) fn tags(self) -> Vec<i64> {
        (0..self.0 % 4).map(|at| (self.0 + at) % 5).collect()
    }

    /// A day of the first months of 2025, as a month and a day.
    pub(crate) fn day(self) -> Option<(i64, i64)> {
        let days =
            [(1, 27), (1, 28), (1, 29), (1, 31), (2, 1), (2, 2), (2, 3), (2, 28), (3, 1), (3, 31)];
        days.get(self.at(11)).copied()
    }

    pub(crate) fn meta(self) -> Value {
        match self.0 % 5 {
            0 => json!({}),
            1 => json!({"a": "one", "l": "abc"}),
            2 => json!({"a": 1.0, "l": [[1, 2], "x"], "'\"": 1}),
            _ => json!({"a": self.0 % 4, "l": self.tags(), "b": {"c": [self.0 % 2]}}),
        }
    }

    /// The dynamic key.
    pub(crate) fn color(self) -> Option<&'static str> {
        COLORS.get(self.at(4)).copied()
    }

    /// Small whole numbers, so that distances are exact and often equal.
    pub(crate) fn vector(self) -> [f32; 4] {
        [2, 3, 5, 7].map(|modulus| (self.0 % modulus) as f32)
    }

    /// No two of these have the same direction.
    pub(crate) fn turned(self) -> Option<[f32; 4]> {
        let angle = self.0 as f32 / 100.0;
        (self.0 % 9 != 4).then(|| [2.0 * angle.cos(), 2.0 * angle.sin(), 0.0, 0.0])
    }

    pub(crate) fn sparse(self) -> Vec<(u32, f32)> {
        vec![(u32::try_from(self.0 % 2).unwrap(), (1 + self.0 % 13) as f32), (9, 0.5)]
    }

    pub(crate) fn text(self) -> String {
        let words = ["black", "dog", "runs", "home"].into_iter().enumerate();
        let words = words.filter(|(at, _)| self.0 >> at & 1 == 1).map(|(_, word)| word);
        Vec::from_iter(words.chain(["always"])).join(" ")
    }

    /// All its fields, as [`values`] gives them.
    pub(crate) fn whole(self) -> Value {
        json!({
            "pk": self.0, "id": format!("row {}", self.0), "n": self.n(), "f": self.f(),
            "word": self.word(), "flag": self.flag(), "tags": self.tags(), "meta": self.meta(),
            "at": self.day().map(|(month, day)| format!("2025-{month:02}-{day:02}T12:00:00Z")),
            "text": self.text(), "vector": self.vector(), "turned": self.turned(), "sparse": self.sparse(),
            "$meta": self.color().map_or(json!({}), |color| json!({"color": color, "rank": self.0})),
        })
    }

    fn at(self, count: i64) -> usize {
        usize::try_from(self.0 % count).unwrap()
    }
}

/// Creates the collection, with the odd rows in the partition `odd`.
pub(crate) async fn create(client: &Client, shards_num: i32) {
    let schema = declaration();
    client
        .done("CreateCollection", CreateCollectionRequest { shards_num, ..rig::creation(&schema) })
        .await;
    let inverted = "SPARSE_INVERTED_INDEX";
    for (field, kind, metric) in [
        ("vector", "FLAT", "L2"),
        ("turned", "HNSW", "COSINE"),
        ("sparse", inverted, "IP"),
        ("bm25", inverted, "BM25"),
    ] {
        client
            .done(
                "CreateIndex",
                rig::index(NAME, field, &[("index_type", kind), ("metric_type", metric)]),
            )
            .await;
    }
    let odd = CreatePartitionRequest {
        collection_name: NAME.into(),
        partition_name: "odd".into(),
        ..Default::default()
    };
    client.done("CreatePartition", odd).await;
    client.done("LoadCollection", rig::load(NAME)).await;
    for (rest, partition) in [(1, "odd"), (0, "")] {
        let rows = Vec::from_iter(rows().filter(|row| row.0 % 2 == rest).map(Row::whole));
        let columns = schema
            .fields
            .iter()
            .filter(|field| !field.is_function_output)
            .map(|field| column(field, &rows));
        let dynamic =
            FieldData { is_dynamic: true, ..column(&field("$meta", DataType::Json), &rows) };
        let request = InsertRequest {
            collection_name: NAME.into(),
            partition_name: partition.into(),
            fields_data: columns.chain([dynamic]).collect(),
            num_rows: u32::try_from(rows.len()).unwrap(),
            ..Default::default()
        };
        client.ok::<_, MutationResult>("Insert", request).await;
    }
}

fn declaration() -> CollectionSchema {
    let nullable = |field| FieldSchema { nullable: true, ..field };
    let words = [("max_length", "64"), ("enable_analyzer", "true"), ("enable_match", "true")];
    let fields = vec![
        key("pk", DataType::Int64),
        field("id", DataType::VarChar),
        nullable(field("n", DataType::Int32)),
        field("f", DataType::Float),
        field("word", DataType::VarChar),
        field("flag", DataType::Bool),
        FieldSchema {
            element_type: DataType::Int16.into(),
            type_params: pairs(&[("max_capacity", "4")]),
            ..field("tags", DataType::Array)
        },
        field("meta", DataType::Json),
        nullable(field("at", DataType::Timestamptz)),
        FieldSchema { type_params: pairs(&words), ..field("text", DataType::VarChar) },
        vector("vector", 4),
        nullable(vector("turned", 4)),
        field("sparse", DataType::SparseFloatVector),
        FieldSchema { is_function_output: true, ..field("bm25", DataType::SparseFloatVector) },
    ];
    let function = FunctionSchema {
        name: "rank".into(),
        r#type: FunctionType::Bm25.into(),
        input_field_names: vec!["text".into()],
        output_field_names: vec!["bm25".into()],
        ..Default::default()
    };
    CollectionSchema {
        enable_dynamic_field: true,
        functions: vec![function],
        ..rig::schema(NAME, fields)
    }
}

fn column(field: &FieldSchema, rows: &[Value]) -> FieldData {
    fn all<T: serde::de::DeserializeOwned>(values: &[&Value]) -> Vec<T> {
        values.iter().map(|value| T::deserialize(*value).unwrap()).collect()
    }
    let values =
        Vec::from_iter(rows.iter().map(|row| &row[&field.name]).filter(|value| !value.is_null()));
    let scalar = |data| ScalarField { data: Some(data), ..Default::default() };
    let scalars = |data| field_data::Field::Scalars(scalar(data));
    let vectors = |dim, data| {
        field_data::Field::Vectors(VectorField { dim, data: Some(data), ..Default::default() })
    };
    let data = match field.data_type().as_str_name() {
        "Bool" => scalars(Data::BoolData(BoolArray { data: all(&values) })),
        "Int32" => scalars(Data::IntData(IntArray { data: all(&values) })),
        "Int64" => scalars(Data::LongData(LongArray { data: all(&values) })),
        "Float" => scalars(Data::FloatData(FloatArray { data: all(&values) })),
        "JSON" => scalars(Data::JsonData(JsonArray {
            data: values.iter().map(|value| value.to_string().into()).collect(),
        })),
        "Array" => {
            let data = all(&values)
                .into_iter()
                .map(|data| scalar(Data::IntData(IntArray { data })))
                .collect();
            scalars(Data::ArrayData(ArrayArray { data, element_type: field.element_type }))
        }
        "FloatVector" => vectors(
            4,
            vector_field::Data::FloatVector(FloatArray { data: all::<Vec<f32>>(&values).concat() }),
        ),
        "SparseFloatVector" => {
            let contents =
                all::<Vec<(u32, f32)>>(&values).iter().map(|pairs| sparse(pairs)).collect();
            vectors(
                10,
                vector_field::Data::SparseFloatVector(SparseFloatArray { contents, dim: 10 }),
            )
        }
        _ => scalars(Data::StringData(StringArray { data: all(&values) })),
    };
    let valid_data =
        rows.iter().filter(|_| field.nullable).map(|row| !row[&field.name].is_null()).collect();
    FieldData {
        r#type: field.data_type,
        field_name: field.name.clone(),
        field: Some(data),
        valid_data,
        ..Default::default()
    }
}

/// The rows of an answer, as pymilvus reads them.
pub(crate) fn values(fields: &[FieldData]) -> Vec<Value> {
    let mut rows = Vec::new();
    for field in fields {
        let (mut cells, is_padded) = match field.field.as_ref().unwrap() {
            field_data::Field::Scalars(scalars) => (scalar_values(scalars).into_iter(), true),
            field_data::Field::Vectors(vectors) => (vector_values(vectors).into_iter(), false),
        };
        let valid = if field.valid_data.is_empty() {
            vec![true; cells.len()]
        } else {
            field.valid_data.clone()
        };
        assert!(rows.is_empty() || rows.len() == valid.len(), "{}", field.field_name);
        rows.resize(valid.len(), json!({}));
        for (row, is_valid) in rows.iter_mut().zip(valid) {
            let cell = (is_valid || is_padded).then(|| cells.next().unwrap());
            row[&field.field_name] = cell.filter(|_| is_valid).into();
        }
        assert_eq!(cells.len(), 0, "{}", field.field_name);
    }
    rows
}

fn scalar_values(scalars: &ScalarField) -> Vec<Value> {
    let all = match scalars.data.as_ref().unwrap() {
        Data::BoolData(list) => json!(list.data),
        Data::IntData(list) => json!(list.data),
        Data::LongData(list) => json!(list.data),
        Data::FloatData(list) => json!(list.data),
        Data::StringData(list) => json!(list.data),
        Data::ArrayData(list) => list.data.iter().map(scalar_values).collect(),
        Data::JsonData(list) => {
            list.data.iter().map(|text| serde_json::from_slice::<Value>(text).unwrap()).collect()
        }
        other @ (Data::DoubleData(_) | Data::BytesData(_) | Data::TimestamptzData(_)) => {
            panic!("{other:?}")
        }
    };
    all.as_array().unwrap().clone()
}

fn vector_values(vectors: &VectorField) -> Vec<Value> {
    if let Some(vector_field::Data::FloatVector(list)) = &vectors.data {
        return list
            .data
            .chunks(usize::try_from(vectors.dim).unwrap())
            .map(|vector| json!(vector))
            .collect();
    }
    let Some(vector_field::Data::SparseFloatVector(list)) = &vectors.data else {
        panic!("{vectors:?}")
    };
    let pair = |pair: &[[u8; 4]]| json!((u32::from_le_bytes(pair[0]), f32::from_le_bytes(pair[1])));
    list.contents.iter().map(|row| row.as_chunks().0.chunks(2).map(pair).collect()).collect()
}

pub(crate) fn names(all: &[&str]) -> Vec<String> {
    all.iter().map(|name| (*name).to_owned()).collect()
}

pub(crate) fn query(filter: &str, fields: &[&str], params: &[(&str, &str)]) -> QueryRequest {
    QueryRequest {
        collection_name: NAME.into(),
        expr: filter.into(),
        output_fields: names(fields),
        query_params: pairs(params),
        ..Default::default()
    }
}

pub(crate) async fn queried(client: &Client, request: QueryRequest) -> Vec<Value> {
    values(&client.ok::<_, QueryResults>("Query", request).await.fields_data)
}

pub(crate) async fn keys(client: &Client, request: QueryRequest) -> Vec<i64> {
    queried(client, request).await.iter().map(|row| row["pk"].as_i64().unwrap()).collect()
}

pub(crate) fn dense(vector: &[f32]) -> Bytes {
    vector.iter().flat_map(|value| value.to_le_bytes()).collect()
}

pub(crate) fn sparse(pairs: &[(u32, f32)]) -> Bytes {
    pairs
        .iter()
        .flat_map(|(index, value)| [index.to_le_bytes(), value.to_le_bytes()])
        .flatten()
        .collect()
}

/// A search with the type of queries that the field takes. The first of equal parameters counts.
pub(crate) fn search(field: &str, values: Vec<Bytes>, params: &[(&str, &str)]) -> SearchRequest {
    let kind = match field {
        "sparse" => PlaceholderType::SparseFloatVector,
        "bm25" => PlaceholderType::VarChar,
        _ => PlaceholderType::FloatVector,
    };
    let placeholders = vec![PlaceholderValue { tag: "$0".into(), r#type: kind.into(), values }];
    SearchRequest {
        collection_name: NAME.into(),
        search_input: Some(SearchInput::PlaceholderGroup(
            PlaceholderGroup { placeholders }.encode_to_vec().into(),
        )),
        search_params: pairs(&[params, &[("anns_field", field), ("topk", "10")]].concat()),
        ..Default::default()
    }
}

pub(crate) async fn results(
    client: &Client,
    rpc: &str,
    request: impl prost::Message,
) -> SearchResultData {
    client.ok::<_, SearchResults>(rpc, request).await.results.unwrap()
}

pub(crate) fn hits(results: &SearchResultData) -> Vec<Hits> {
    let Some(i_ds::IdField::IntId(keys)) = &results.ids.as_ref().unwrap().id_field else {
        panic!("{results:?}")
    };
    assert_eq!(usize::try_from(results.num_queries), Ok(results.topks.len()));
    assert_eq!(usize::try_from(results.topks.iter().sum::<i64>()), Ok(keys.data.len()));
    let mut all = keys.data.iter().copied().zip(results.scores.iter().copied());
    results
        .topks
        .iter()
        .map(|count| all.by_ref().take(usize::try_from(*count).unwrap()).collect())
        .collect()
}

pub(crate) async fn searched(client: &Client, request: SearchRequest) -> Vec<Hits> {
    hits(&results(client, "Search", request).await)
}

/// All rows that pass, by their squared distances in `vector`.
pub(crate) fn nearest(query: [f32; 4], passes: impl Fn(Row) -> bool) -> Hits {
    let distance = |row: Row| row.vector().iter().zip(query).map(|(a, b)| (a - b) * (a - b)).sum();
    ordered(rows().filter(|row| passes(*row)).map(|row| (row.0, distance(row))).collect(), 1.0)
}

/// The rows that share the index 1 in `sparse`, by their products.
pub(crate) fn by_products() -> Hits {
    ordered(
        rows().filter(|row| row.sparse()[0].0 == 1).map(|row| (row.0, row.sparse()[0].1)).collect(),
        -1.0,
    )
}

/// The rows with the word `dog`, by BM25.
pub(crate) fn by_words() -> Hits {
    let length = |row: Row| row.text().split(' ').count() as f32;
    let (mean, idf) = (rows().map(length).sum::<f32>() / ROW_COUNT as f32, 2f32.ln());
    let score = |row| idf * 2.2 / (1.0 + 1.2 * (0.25 + 0.75 * length(row) / mean));
    ordered(
        rows().filter(|row| row.text().contains("dog")).map(|row| (row.0, score(row))).collect(),
        -1.0,
    )
}

/// Orders hits by their scores times `sign`, and then by their keys.
pub(crate) fn ordered(mut hits: Hits, sign: f32) -> Hits {
    hits.sort_by(|a, b| (sign * a.1).total_cmp(&(sign * b.1)).then(a.0.cmp(&b.0)));
    hits
}

#[track_caller]
pub(crate) fn assert_close(found: &[(i64, f32)], wanted: &[(i64, f32)]) {
    let is_close = |(a, b): (&(i64, f32), &(i64, f32))| a.0 == b.0 && (a.1 - b.1).abs() < 1e-5;
    assert!(
        found.len() == wanted.len() && found.iter().zip(wanted).all(is_close),
        "{found:?}\n{wanted:?}"
    );
}
