//! Files become collections, and go into those that are there, or are refused.

use super::*;
use vicinal_client::Ids;
use vicinal_files::ScalarLayout;

fn layout(element: ElementType) -> Layout {
    let scalar = |name: &str, nullable| ScalarLayout {
        name: name.into(),
        scalar: ScalarType::String,
        nullable,
    };
    Layout {
        rows: 2,
        id_type: IdType::Int64,
        id_column: None,
        vectors: vec![VectorLayout { name: "vector".into(), dim: 2, element }],
        uneven: Vec::new(),
        scalars: vec![scalar("word", false), scalar("gloss", true)],
        skipped: Vec::new(),
    }
}

/// A described collection with one vector column and the column `word`.
fn described(vector: &str, element: proto::ElementType, dimension: u32) -> proto::CollectionSpec {
    let vector = proto::VectorColumn {
        name: vector.into(),
        dimension,
        element: element.into(),
        metric: proto::Metric::L2.into(),
        index: None,
        nullable: false,
    };
    let word = proto::ScalarColumn {
        name: "word".into(),
        r#type: proto::ScalarType::Json.into(),
        ..Default::default()
    };
    proto::CollectionSpec {
        name: "c".into(),
        id_type: proto::IdType::Int64.into(),
        vectors: vec![vector],
        columns: vec![word],
        segments: None,
        ttl: None,
        default_vector: String::new(),
    }
}

fn rows() -> Rows {
    Rows::new([1, 2])
        .vectors("vector", vicinal_client::Vectors::packed(ElementType::U8, vec![1, 2, 3, 4]))
        .column("word", vec!["a", "b"])
}

#[test]
fn a_new_collection_has_the_columns_of_the_file() {
    let check = |in_file, flag, expected| {
        let (spec, _) = declared("c", &layout(in_file), Metric::L2, flag).expect("right");
        let kind = VectorType::new(2, expected, Metric::L2).expect("right");
        let declared = CollectionSpec::new("c")
            .vector("vector", kind)
            .column("word", ScalarType::String)
            .nullable_column("gloss", ScalarType::String);
        assert_eq!(spec, declared);
    };
    check(ElementType::F16, None, ElementType::F16);
    check(ElementType::U8, None, ElementType::F32);
    check(ElementType::U8, Some(ElementType::U8), ElementType::U8);
    check(ElementType::F32, Some(ElementType::Bf16), ElementType::Bf16);
}

#[test]
fn bytes_are_eight_bits_of_binary_vectors() {
    let layout = layout(ElementType::U8);
    let (spec, mapping) =
        declared("c", &layout, Metric::Jaccard, Some(ElementType::Binary)).expect("right");
    let kind = VectorType::new(16, ElementType::Binary, Metric::Jaccard).expect("right");
    let expected = CollectionSpec::new("c")
        .vector("vector", kind)
        .column("word", ScalarType::String)
        .nullable_column("gloss", ScalarType::String);
    assert_eq!(spec, expected);
    assert_eq!(mapping.row_bytes(), 2);
    let mapped = mapping.map(rows()).expect("bytes are bits");
    assert_eq!(mapped.vector("vector", 0).map(|bits| bits.len()), Some(16));
    let floats = Layout {
        vectors: vec![VectorLayout { element: ElementType::F32, ..layout.vectors[0].clone() }],
        ..layout
    };
    let error =
        declared("c", &floats, Metric::Jaccard, Some(ElementType::Binary)).expect_err("no bits");
    assert!(error.to_string().contains("2 bits are not whole bytes"), "{error}");
}

#[test]
fn rows_are_mapped_to_what_the_collection_has() {
    let layout = layout(ElementType::U8);
    let spec = described("embedding", proto::ElementType::F16, 2);
    let mapping = existing(&layout, &spec, None, None).expect("they go together");
    let mapped = mapping.map(rows()).expect("bytes become floats");
    assert_eq!(mapped.ids(), &Ids::Int(vec![1, 2]));
    assert_eq!(mapped.vector("embedding", 1), Some(vec![3.0, 4.0]));
    // `gloss` is not read: the collection has no such column.
    assert_eq!(mapping.columns.scalars, [("word".to_owned(), ScalarType::Json)]);
    assert_eq!(mapping.row_bytes(), 8);
}

#[test]
fn contradictions_are_refused_by_name() {
    use proto::ElementType::{F32, U8};
    let check = |spec: proto::CollectionSpec, metric, element, expected: &str| {
        let error = existing(&layout(ElementType::U8), &spec, metric, element).expect_err("no");
        assert!(error.to_string().contains(expected), "{error}");
    };
    let right = || described("vector", F32, 2);
    check(right(), Some(Metric::Cosine), None, "with l2, not cosine; leave --metric out");
    check(right(), None, Some(ElementType::F16), "with f32, not f16; leave --element out");
    check(described("vector", U8, 3), None, None, "has 2 dimensions, collection `c` takes 3");
    let id_type = proto::IdType::String.into();
    check(proto::CollectionSpec { id_type, ..right() }, None, None, "has string ids");
    let mut two = right();
    two.vectors.push(proto::VectorColumn { name: "other".into(), ..two.vectors[0].clone() });
    check(two, None, None, "no vector column `other`");
}

#[test]
fn a_column_takes_what_loses_nothing_but_digits_of_floats() {
    use ScalarType::{Bool, Float32, Float64, Int8, Int64, Json, String, Timestamp};
    let list = |item: ScalarType| item.array().expect("an array");
    let right = [
        (Int8, Int64),
        (Float32, Float64),
        (Float64, Int64),
        (Json, String),
        (list(Int8), list(Int64)),
    ];
    assert!(right.iter().all(|(declared, found)| takes(*declared, *found)));
    let wrong = [
        (Int64, Float64),
        (String, Int64),
        (Timestamp, Int64),
        (Int64, Timestamp),
        (Bool, Int8),
        (list(String), String),
        (String, list(String)),
    ];
    assert!(!wrong.iter().any(|(declared, found)| takes(*declared, *found)));
}

#[test]
fn lists_are_vectors_or_arrays_as_the_collection_has_them() {
    let mut layout = layout(ElementType::F32);
    let floats = ScalarType::Float32.array().expect("an array");
    let list = |name: &str| ScalarLayout { name: name.into(), scalar: floats, nullable: true };
    layout.scalars.extend([list("vector"), list("place")]);
    layout.vectors.push(VectorLayout { name: "place".into(), ..layout.vectors[0].clone() });
    let (_, mapping) = declared("c", &layout, Metric::L2, None).expect("two vector columns");
    assert_eq!(mapping.columns.vectors, layout.vectors);
    let place = proto::ScalarColumn {
        name: "place".into(),
        r#type: proto::ScalarType::Float64.into(),
        is_array: true,
        ..Default::default()
    };
    let mut spec = described("embedding", proto::ElementType::F32, 2);
    spec.columns.push(place);
    let mapping = existing(&layout, &spec, None, None).expect("they go together");
    assert_eq!(mapping.columns.vectors, layout.vectors[..1], "the only one left");
    let doubles = ScalarType::Float64.array().expect("an array");
    assert_eq!(mapping.columns.scalars[1], ("place".to_owned(), doubles));
    layout.uneven = std::mem::take(&mut layout.vectors);
    let error = declared("c", &layout, Metric::L2, None).expect_err("no vectors");
    assert!(error.to_string().contains("some rows of `vector`, `place` have fewer"), "{error}");
}
