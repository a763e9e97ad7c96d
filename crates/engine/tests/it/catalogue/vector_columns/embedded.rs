//! Columns with a model, whose vectors the engine is given.

use super::*;
use arrow_array::StringArray;
use serde_json::json;
use vicinal_types::{Column, Embedding, ScalarType, ScalarValue};

fn embedded() -> Column {
    let embed = Embedding {
        fingerprint: String::new(),
        model: "mini".into(),
        from: "body".into(),
        also_from: Vec::new(),
        own_name: "Mini".into(),
        query_prefix: String::new(),
        row_prefix: String::new(),
    };
    Column { embed: Some(Box::new(embed)), ..nullable("w") }
}

fn add_body(engine: &Engine) -> ColumnId {
    let body = Column::scalar(ColumnId(0), "body", ScalarType::String, true);
    let body = Column { default: Some(ScalarValue::Text("none".into())), ..body };
    engine.add_column("", NAME, body, None).expect("added")
}

/// Sets the texts of the rows from 0 on, and their vectors in these columns.
fn update(body: ColumnId, texts: &[&str], vectors: &[ColumnId]) -> Write {
    let ids = Vec::from_iter((0..).take(texts.len()));
    let floats = || VectorInput::Floats(ids.iter().flat_map(|id| vector(*id, 1)).collect());
    Write::Update(Update {
        vectors: vectors.iter().map(|column| (*column, floats())).collect(),
        rows: Selection::Ids(Ids::Int(ids)),
        null_vectors: Vec::new(),
        scalars: vec![(body, Arc::new(StringArray::from(texts.to_vec())))],
    })
}

#[test]
fn a_fill_leaves_out_the_same_rows_when_it_is_replayed_without_its_texts() {
    for shards in [1, 3] {
        let (disk, engine) = prepared_with(shards);
        let body = add_body(&engine);
        engine.write_blocking("", NAME, update(body, &["a", "b"], &[]), None).expect("texts");
        let column = engine.add_column("", NAME, embedded(), None).expect("added");
        let alone = engine.write_blocking("", NAME, update(body, &["c"], &[]), None);
        assert!(alone.expect_err("no vector").to_string().contains("lacks its vectors"));
        let filling = engine.collection("", NAME).expect("there").filling_from(body);
        let fill = || update(body, &["a", "old", "none", "old"], &[column]);
        assert_eq!(filling.write_blocking(fill(), None).expect("a fill").left_out, [1, 3]);
        assert_eq!(filling.write_blocking(fill(), None).expect("a fill").replaced, 0);
        drop(filling);
        let mut spec = engine.collection("", NAME).expect("there").spec.clone();
        let plain = spec.schema.columns().iter().map(|of| Column { embed: None, ..of.clone() });
        spec.schema = Schema::new(spec.schema.id_type(), plain.collect()).expect("a schema");
        engine.apply_collection("", spec, ApplyMode::default(), None).expect("no model");
        engine.drop_column("", NAME, "body", None).expect("dropped");
        let engine = after_crash(&disk, engine);
        let mut found = hits(&engine, search("w", 0));
        found.sort_unstable();
        assert_eq!(found, [0, 2]);
        engine.close();
    }
}

#[test]
fn a_model_needs_its_level_and_its_release() {
    let (_, engine) = prepared();
    add_body(&engine);
    engine.hold_level(13).expect("nothing needs more");
    let error = engine.add_column("", NAME, embedded(), None).expect_err("the level is held");
    assert!(error.to_string().contains("columns with a model need feature level 14"), "{error}");
    engine.raise_level().expect("the only node has it");
    engine.add_column("", NAME, embedded(), None).expect("added");
    let needs = json!({ "feature": "vector columns with a model", "since": "0.23.0" });
    assert_eq!(json!(take(&engine).collection.needs()), needs);
    engine.hold_level(13).expect_err("the column needs more");
    engine.close();
}
