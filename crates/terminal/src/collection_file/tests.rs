//! A file gives its declaration, or names the key that is wrong.

use super::*;
use vicinal_client::{
    ColumnIndex, ColumnSpec, ElementType, EmbedSpec, Metric, MultiSpec, Replication, SparseSpec,
    TextSpec, Tier, VectorSpec,
};

const WORDS: &str = "\
collection: words
vectors:
  - name: vector
    dimension: 384
    metric: cosine
";

/// The declaration of a file with these keys behind those of [`WORDS`].
fn of(keys: &str) -> Result<CollectionSpec, String> {
    CollectionFile::parse(&format!("{WORDS}{keys}\n")).map(|file| file.spec())
}

fn words() -> CollectionSpec {
    let kind = VectorType::new(384, ElementType::F32, Metric::Cosine).expect("right");
    CollectionSpec::new("words").sparse_columns([]).multi_columns([]).vector("vector", kind)
}

fn refused(keys: &str, expected: &str) {
    let reason = of(keys).expect_err(keys);
    assert!(reason.contains(expected), "{reason}");
}

#[test]
fn the_shipped_example_is_right_and_shows_every_default() {
    let text = include_str!("../../../../configs/collection.yaml");
    let file = CollectionFile::parse(text).expect("the example parses");
    assert_eq!(file.message.segments, Some(SegmentLimits::default().into()));
    assert_eq!(file.vector(None).expect("one column").2, Some(IndexSpec::default()));
    let parameters = IndexSpec::default().fields().map(|(name, _)| format!("{name}:"));
    let keys = ["database:", "id:", "element:", "nullable:", "default:", "max_interval_s:"];
    let keys = keys.into_iter().chain(["ttl:", "shards:", "replicas:", "readers:"]);
    let keys = keys.chain(["tier:", "far_above_bytes:", "far:"]);
    let keys = keys.chain(["shard_key:", "auto_split:", "split_above_bytes:", "replication:"]);
    let keys = keys.chain(["sync_wait_ms:", "sync_strict:"]);
    let keys = keys.chain(["sparse:", "texts:", "default_text:", "language:", "split:"]);
    let keys = keys.chain(["accents:", "positions:", "k1:", " b:", "multi:", "embed:"]);
    for key in keys.map(str::to_owned).chain(parameters) {
        assert!(text.contains(&key), "{key} is not shown");
    }
}

#[test]
fn what_is_left_out_has_its_default() {
    assert_eq!(CollectionFile::parse(WORDS).expect("right").database, None);
    assert_eq!(of("    any_metric: false"), Ok(words()));
    let limits = SegmentLimits { max_rows: 5, ..SegmentLimits::default() };
    assert_eq!(of("segments: { max_rows: 5 }"), Ok(words().segments(limits)));
}

#[test]
fn mistakes_are_named_with_line_and_key() {
    let check = |text: String, line: &str, key: &str| {
        let reason = CollectionFile::parse(&text).expect_err("wrong");
        assert!(reason.contains(line) && reason.contains(key), "{reason}");
        assert!(!reason.contains('\n'), "{reason}");
    };
    check(format!("{WORDS}segmants: {{}}\n"), "line 6", "segmants");
    check(format!("{WORDS}    dimensions: 3\n"), "line 6", "dimensions");
    check(format!("{WORDS}    index: {{ kind: HNSV }}\n"), "line 6", "HNSV");
    check(format!("{WORDS}    index: {{ m: many }}\n"), "line 6", "whole number");
    check(format!("{WORDS}segments: {{ max_rose: 1 }}\n"), "line 6", "max_rose");
    check("id: int64\n".into(), "line 1", "collection");
}

#[test]
fn a_column_names_an_index_that_it_can_have() {
    let column = ColumnSpec::new("c", ScalarType::String).with_index(ColumnIndex::Trigram);
    assert_eq!(
        of("columns: [{ name: c, type: string, index: trigram }]"),
        Ok(words().scalar_column(column))
    );
    let expected = "columns.c: index: a column of type int8 cannot have index trigram; use";
    refused("columns: [{ name: c, type: int8, index: trigram }]", expected);
    refused(
        "columns: [{ name: c, type: int8, index: btree }]",
        "there is no column index \"btree\"",
    );
}

#[test]
fn shards_replicas_and_readers_reach_the_declaration() {
    assert_eq!(
        of("shards: 3\nreplicas: 5\nreaders: 2"),
        Ok(words().shards(3).replicas(5).readers(2))
    );
    refused("replicas: 0", "1, 3, 5 or 7");
    refused("shards: 0", "shards: 0 is not between 1 and 1024");
    refused("shards: 1025", "shards: 1025 is not between 1 and 1024");
}

#[test]
fn the_tier_and_far_columns_reach_the_declaration_only_if_they_are_named() {
    let of =
        |keys: &str, far: &str| of(&format!("{keys}columns: [{{ name: c, type: string{far} }}]"));
    let plain = words().column("c", ScalarType::String);
    let far = plain.clone().tier(Tier::Far).far_above_bytes(7).make_far("c").expect("a column");
    assert_eq!(of("tier: far\nfar_above_bytes: 7\n", ", far: true"), Ok(far));
    for (keys, far) in [("tier: near\n", ""), ("far_above_bytes: 0\n", ""), ("", ", far: false")] {
        assert_ne!(of(keys, far).expect("right"), plain, "{keys}{far}");
    }
    refused("tier: cold", "neither `near` nor `far`");
}

#[test]
fn the_shard_key_the_splits_and_the_replication_reach_the_declaration() {
    let keyed = words().column("c", ScalarType::String).shard_key("c");
    assert_eq!(of("shard_key: c\ncolumns: [{ name: c, type: string }]"), Ok(keyed));
    let splits = words().auto_split(false).split_above_bytes(9);
    assert_eq!(of("auto_split: false\nsplit_above_bytes: 9"), Ok(splits));
    let sync = words().replication(Replication::Sync).sync_wait_ms(5).sync_strict(true);
    assert_eq!(of("replication: SYNC\nsync_wait_ms: 5\nsync_strict: true"), Ok(sync));
    refused("shard_key: d", "`d` is not among");
    refused("replication: all", "quorum, sync or async");
    refused("sync_wait_ms: 0", "sync_wait_ms: 0 is too little");
}

#[test]
fn a_ttl_is_of_a_column_of_timestamps() {
    let keys =
        |kind: &str, ttl: &str| format!("columns: [{{ name: c, type: {kind} }}]\nttl: {ttl}");
    assert_eq!(
        of(&keys("timestamp", "{ column: c }")),
        Ok(words().column("c", ScalarType::Timestamp).ttl("c"))
    );
    refused(&keys("int64", "{ column: c }"), "ttl.column: `c` is not among");
    refused(&keys("timestamp", "{ column: d }"), "ttl.column: `d` is not among");
    refused(&keys("timestamp", "{ seconds: 3 }"), "seconds");
}

#[test]
fn defaults_are_values_of_their_columns() {
    let check = |entry: &str, scalar, default| {
        let expected = words().scalar_column(ColumnSpec::new("c", scalar).with_default(default));
        assert_eq!(of(&format!("columns:\n  - {{ name: c, {entry} }}")), Ok(expected), "{entry}");
    };
    let ints = ScalarType::Array(ArrayItem::Int8);
    let pair = vec![ScalarValue::Int(1), ScalarValue::Int(-2)];
    let text = |text: &str| ScalarValue::Text(text.to_owned());
    check("type: int8, default: -3", ScalarType::Int8, ScalarValue::Int(-3));
    check("type: float64, default: 3", ScalarType::Float64, ScalarValue::Float(3.0));
    check("type: float32, default: 0.5", ScalarType::Float32, ScalarValue::Float(0.5));
    check("type: bool, default: false", ScalarType::Bool, ScalarValue::Bool(false));
    check("type: string, default: '7'", ScalarType::String, text("7"));
    check("type: json, default: '{}'", ScalarType::Json, text("{}"));
    check("type: array<int8>, default: [1, -2]", ints, ScalarValue::Array(pair));
    check("type: array<int8>, default: []", ints, ScalarValue::Array(vec![]));
    let moment = ScalarValue::Int(1_893_456_000_000_000);
    let times = ScalarType::Array(ArrayItem::Timestamp);
    check("type: timestamp, default: 2030-01-01", ScalarType::Timestamp, moment.clone());
    check("type: timestamp, default: 1893456000000000", ScalarType::Timestamp, moment.clone());
    check("type: timestamp, default: 0", ScalarType::Timestamp, ScalarValue::Int(0));
    let moments = ScalarValue::Array(vec![moment]);
    check("type: array<timestamp>, default: [2030-01-01T00:00:00Z]", times, moments);
    let expected = "columns.c: default: 1893456000 is no timestamp, written";
    refused("columns: [{ name: c, type: timestamp, default: 1893456000 }]", expected);
    let expected = "columns.c: default: 300 is not between -128 and 127, which int8 takes";
    refused("columns: [{ name: c, type: int8, default: 300 }]", expected);
}

#[test]
fn texts_and_sparse_columns_reach_the_declaration() {
    let of = |keys: &str| {
        CollectionFile::parse(&format!("collection: c\n{keys}")).map(|file| file.spec())
    };
    let plain = || CollectionSpec::new("c").sparse_columns([]).multi_columns([]);
    assert_eq!(of(""), Ok(plain()));
    assert_eq!(of("texts: []"), Ok(plain().text_indexes([])));
    let check = |keys: &str, index| {
        assert_eq!(of(&format!("texts: [{{ name: t, {keys} }}]")), Ok(plain().text_index(index)))
    };
    let index = || TextSpec::new("t").column("y");
    check("columns: [y, a]", index().column("a"));
    check(
        "columns: { y: 1, a: 3 }, language: German",
        index().weighted_column("a", 3).language("german"),
    );
    check(
        "columns: [y], split: code, accents: keep, positions: false, k1: 2, b: 0",
        index().split_code().keep_accents().without_positions().k1(2.0).b(0.0),
    );
    let sparse = SparseSpec::new("s").element(ElementType::F16).nullable();
    assert_eq!(
        of("vectors: [{ name: s, sparse: true, element: f16, nullable: true }]"),
        Ok(plain().sparse_column(sparse))
    );
    for (keys, reason) in [
        ("default_text: t", "is not among"),
        ("texts: [{ name: t, columns: { a: 0 } }]", "between 1 and 16"),
        ("vectors: [{ name: s, sparse: true, dimension: 9 }]", "no dimension"),
        ("vectors: [{ name: s, sparse: true, metric: l2 }]", "is ip"),
        ("vectors: [{ name: s, metric: l2 }]", "`dimension` is missing"),
    ] {
        assert!(of(keys).expect_err(keys).contains(reason), "{:?}", of(keys));
    }
}

#[test]
fn models_and_lists_of_vectors_reach_the_declaration() {
    let of = |keys: &str| {
        let text = format!("collection: c\nvectors:\n  - {{ name: v, metric: ip, {keys} }}\n");
        CollectionFile::parse(&text).map(|file| file.spec())
    };
    let plain = || CollectionSpec::new("c").sparse_columns([]).multi_columns([]);
    let kind = VectorType::new(2, ElementType::F32, Metric::InnerProduct).expect("right");
    let (sized, model) = (|| VectorSpec::new("v", kind), || EmbedSpec::new("m", "b"));
    for (keys, column) in [
        ("dimension: 2, embed: None", sized().without_model()),
        (
            "dimension: 2, embed: { model: m, from: b, query_prefix: 'q: ', row_prefix: '' }",
            sized().embed(model().query_prefix("q: ").row_prefix("")),
        ),
        (
            "embed: { model: m, from: b, own_name: x }",
            VectorSpec::embedded("v", model().own_name("x"), kind.element(), kind.metric()),
        ),
    ] {
        assert_eq!(of(keys), Ok(plain().vector_column(column)), "{keys}");
    }
    let lists = plain().multi_column(MultiSpec::new("v", kind).nullable());
    assert_eq!(of("dimension: 2, multi: true, nullable: true"), Ok(lists));
    for (keys, reason) in [
        ("embed: mini", "{ model: mini, from: body }"),
        ("embed: { model: m }", "from"),
        ("embed: { model: m, from: b, url: x }", "line 3"),
        ("embed: { model: '', from: b }", "is empty"),
        ("sparse: true, embed: { model: m, from: b }", "dense vectors"),
        ("multi: true", "`dimension` is missing"),
        ("multi: true, dimension: 2, index: {}", "`index` does not go"),
    ] {
        assert!(of(keys).expect_err(keys).contains(reason), "{:?}", of(keys));
    }
}

#[test]
fn a_vector_that_cannot_be_is_named() {
    let text = WORDS.replace("384", "0");
    let error = CollectionFile::parse(&text).expect_err("wrong");
    assert!(error.contains("vectors.vector: dimension 0"), "{error}");
}
