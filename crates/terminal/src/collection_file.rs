//! The YAML file that declares a collection.

pub mod index_section;
pub mod printing;

use crate::failure::Failure;
use serde::Deserialize;
use std::path::Path;
use vicinal_client::{
    ArrayItem, CollectionSpec, ColumnIndex, ColumnSpec, ElementType, IdType, IndexSpec, Metric,
    ScalarType, ScalarValue, SegmentLimits, Tier, VectorSpec, VectorType,
};
use vicinal_config::{parse_yaml, yaml_text};
use vicinal_files::moment;
use vicinal_types::limits::SHARDS_MAX;

/// A declared collection; configs/collection.yaml shows every key.
#[derive(Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CollectionFile {
    /// The collection's name.
    pub collection: String,
    /// `None` leaves the database to the command.
    #[serde(default)]
    pub database: Option<String>,
    #[serde(default = "int64")]
    id: IdType,
    /// `None` gives a new collection one shard, and leaves an existing one as it is.
    #[serde(default)]
    shards: Option<u32>,
    /// `None` means as many as there are nodes, at most three.
    #[serde(default)]
    replicas: Option<u32>,
    #[serde(default)]
    readers: u32,
    /// `None` gives a new collection the server's default, and leaves an existing one as it is.
    #[serde(default)]
    tier: Option<Tier>,
    /// Likewise.
    #[serde(default)]
    far_above_bytes: Option<u64>,
    vectors: Vec<VectorEntry>,
    /// The column of searches that name none.
    #[serde(default)]
    default_vector: Option<String>,
    #[serde(default)]
    columns: Vec<ColumnEntry>,
    /// `None` uses the server's configuration.
    #[serde(default)]
    segments: Option<SegmentLimits>,
    /// None: rows do not expire.
    #[serde(default)]
    ttl: Option<TtlEntry>,
}

#[derive(Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
struct TtlEntry {
    column: String,
}

#[derive(Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
struct VectorEntry {
    name: String,
    dimension: u32,
    #[serde(default = "f32")]
    element: ElementType,
    metric: Metric,
    #[serde(default)]
    nullable: bool,
    /// `None` uses the server's configuration.
    #[serde(default)]
    index: Option<IndexSpec>,
}

#[derive(Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
struct ColumnEntry {
    name: String,
    #[serde(rename = "type")]
    scalar: ScalarType,
    #[serde(default)]
    nullable: bool,
    #[serde(default)]
    default: Option<ScalarValue>,
    #[serde(default)]
    index: ColumnIndex,
    /// `None` makes a new column near, and leaves an existing one as it is.
    #[serde(default)]
    far: Option<bool>,
}

fn int64() -> IdType {
    IdType::Int64
}

fn f32() -> ElementType {
    ElementType::F32
}

impl CollectionFile {
    /// Reads a file. Errors name the line and key.
    pub fn read(path: &Path) -> Result<Self, Failure> {
        let file = std::fs::read(path).map_err(|error| Failure::file(path, error))?;
        let file = yaml_text(file).and_then(|text| Self::parse(&text));
        file.map_err(|reason| Failure::file(path, reason))
    }

    /// Reads the text of such a file.
    pub fn parse(text: &str) -> Result<Self, String> {
        parse_yaml(text)
    }

    /// The vector column of that name, or the only one: its name, type and declared index.
    pub fn vector(
        &self,
        name: Option<&str>,
    ) -> Result<(&str, VectorType, Option<IndexSpec>), Failure> {
        let found = match name {
            Some(name) => self.vectors.iter().find(|vector| vector.name == name),
            None => self.vectors.first().filter(|_| self.vectors.len() == 1),
        };
        let vector = found.ok_or_else(|| {
            let names: Vec<_> = self.vectors.iter().map(|vector| vector.name.as_str()).collect();
            let (collection, names) = (&self.collection, names.join(", "));
            Failure::new(format!(
                "collection `{collection}` declares the vector columns {names}; say with --column which of them"
            ))
        })?;
        let kind = VectorType::new(vector.dimension, vector.element, vector.metric)
            .map_err(|error| Failure::new(format!("vectors.{}: {error}", vector.name)))?;
        Ok((&vector.name, kind, vector.index))
    }

    /// The name, the type of ids, the shards, their copies and the tier.
    fn spec_without_columns(&self) -> Result<CollectionSpec, Failure> {
        let mut spec = CollectionSpec::new(&self.collection).id(self.id);
        if let Some(shards) = self.shards {
            if !(1..=SHARDS_MAX).contains(&shards) {
                return Err(Failure::new(format!(
                    "shards: {shards} is not between 1 and {SHARDS_MAX}"
                )));
            }
            spec = spec.shards(shards);
        }
        if self.replicas == Some(0) {
            return Err(Failure::new(
                "replicas: 0 is not 1, 3, 5 or 7; leave it out for the default",
            ));
        }
        if let Some(tier) = self.tier {
            spec = spec.tier(tier);
        }
        if let Some(bytes) = self.far_above_bytes {
            spec = spec.far_above_bytes(bytes);
        }
        Ok(spec.replicas(self.replicas.unwrap_or(0)).readers(self.readers))
    }

    /// The declaration as the client sends it.
    pub fn spec(&self) -> Result<CollectionSpec, Failure> {
        let mut spec = self.spec_without_columns()?;
        if let Some(segments) = self.segments {
            spec = spec.segments(segments);
        }
        if let Some(ttl) = &self.ttl {
            let column = self.columns.iter().find(|column| column.name == ttl.column);
            if column.is_none_or(|column| column.scalar != ScalarType::Timestamp) {
                return Err(Failure::new(format!(
                    "ttl.column: `{}` is not among the columns of type timestamp; declare it, or leave ttl out",
                    ttl.column
                )));
            }
            spec = spec.ttl(&ttl.column);
        }
        for vector in &self.vectors {
            let kind = VectorType::new(vector.dimension, vector.element, vector.metric)
                .map_err(|error| Failure::new(format!("vectors.{}: {error}", vector.name)))?;
            let mut declared = VectorSpec::new(&vector.name, kind);
            if let Some(index) = vector.index {
                declared = declared.with_index(index);
            }
            spec = spec.vector_column(if vector.nullable { declared.nullable() } else { declared });
        }
        if let Some(column) = &self.default_vector {
            spec = spec.default_vector(column);
        }
        for column in &self.columns {
            column.index.check(column.scalar).map_err(|error| {
                Failure::new(format!("columns.{}: index: {error}", column.name))
            })?;
            let mut declared = ColumnSpec::new(&column.name, column.scalar);
            if column.index != ColumnIndex::Auto {
                declared = declared.with_index(column.index);
            }
            if column.nullable {
                declared = declared.nullable();
            }
            if let Some(is_far) = column.far {
                declared = if is_far { declared.far() } else { declared.near() };
            }
            if let Some(default) = &column.default {
                let wrong = |reason: String| {
                    Failure::new(format!("columns.{}: default: {reason}", column.name))
                };
                let default = default_of(column.scalar, default.clone()).map_err(wrong)?;
                declared = declared.with_default(default);
            }
            spec = spec.scalar_column(declared);
        }
        Ok(spec)
    }
}

/// Converts a default to the column's type, with timestamps as microseconds.
fn default_of(scalar: ScalarType, value: ScalarValue) -> Result<ScalarValue, String> {
    let is_of_moments = scalar.item().map_or(scalar, ArrayItem::scalar) == ScalarType::Timestamp;
    let value = if is_of_moments { moment_of(value)? } else { value };
    scalar.value(value).map_err(|error| error.to_string())
}

fn moment_of(value: ScalarValue) -> Result<ScalarValue, String> {
    let micros = match &value {
        ScalarValue::Int(number) => moment::from_number(*number),
        ScalarValue::Text(text) => moment::from_text(text),
        ScalarValue::Array(items) => {
            let items = items.iter().cloned().map(moment_of);
            return items.collect::<Result<_, _>>().map(ScalarValue::Array);
        }
        // The column's type refuses it.
        ScalarValue::Bool(_) | ScalarValue::Float(_) => return Ok(value),
    };
    let wrong = || format!("{value} is no timestamp, {}", moment::WRITTEN);
    micros.map(ScalarValue::Int).ok_or_else(wrong)
}

#[cfg(test)]
mod tests {
    use super::*;

    const WORDS: &str = "\
collection: words
vectors:
  - name: vector
    dimension: 384
    metric: cosine
";

    #[test]
    fn the_shipped_example_is_right_and_shows_every_default() {
        let text = include_str!("../../../configs/collection.yaml");
        let file = CollectionFile::parse(text).expect("the example parses");
        file.spec().expect("the example is a collection");
        assert_eq!(file.segments, Some(SegmentLimits::default()));
        assert_eq!(file.vectors[0].index, Some(IndexSpec::default()));
        let parameters = IndexSpec::default().fields().map(|(name, _)| format!("{name}:"));
        let keys = ["database:", "id:", "element:", "nullable:", "default:", "max_interval_s:"];
        let keys = keys.into_iter().chain(["ttl:", "shards:", "replicas:", "readers:"]);
        let keys = keys.chain(["tier:", "far_above_bytes:", "far:"]);
        for key in keys.map(str::to_owned).chain(parameters) {
            assert!(text.contains(&key), "{key} is not shown");
        }
    }

    #[test]
    fn what_is_left_out_has_its_default() {
        let file = CollectionFile::parse(WORDS).expect("right");
        assert_eq!(file.database, None);
        assert_eq!(file.id, IdType::Int64);
        assert_eq!(file.vectors[0].element, ElementType::F32);
        assert_eq!(file.segments, None);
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
        check("collection: words\n".into(), "line 1", "vectors");
    }

    #[test]
    fn a_column_names_an_index_that_it_can_have() {
        let columns = |entry: &str| {
            let text = format!("{WORDS}columns:\n  - {{ name: c, {entry} }}\n");
            CollectionFile::parse(&text).map(|file| file.spec())
        };
        let words = columns("type: string, index: trigram").expect("it parses").expect("right");
        let kind = VectorType::new(384, ElementType::F32, Metric::Cosine).expect("right");
        let column = ColumnSpec::new("c", ScalarType::String).with_index(ColumnIndex::Trigram);
        let expected = CollectionSpec::new("words").vector("vector", kind).scalar_column(column);
        assert_eq!(words, expected);
        let wrong = columns("type: int8, index: trigram").expect("it parses").expect_err("wrong");
        let expected = "columns.c: index: a column of type int8 cannot have index trigram; use";
        assert!(wrong.to_string().contains(expected), "{wrong}");
        let wrong = columns("type: int8, index: btree").expect_err("there is none");
        assert!(wrong.contains("there is no column index \"btree\""), "{wrong}");
    }

    #[test]
    fn replicas_and_readers_reach_the_declaration() {
        let of = |keys: &str| CollectionFile::parse(&format!("{WORDS}{keys}")).expect(keys).spec();
        let expected = of("").expect("right").replicas(5).readers(2);
        assert_eq!(of("replicas: 5\nreaders: 2\n").expect("right"), expected);
        assert!(of("replicas: 0\n").expect_err("none").to_string().contains("1, 3, 5 or 7"));
    }

    #[test]
    fn the_tier_and_far_columns_reach_the_declaration_only_if_they_are_named() {
        let of = |keys: &str, far: &str| {
            let text = format!("{WORDS}{keys}columns:\n  - {{ name: c, type: string{far} }}\n");
            CollectionFile::parse(&text).map(|file| file.spec().expect("right"))
        };
        let plain = of("", "").expect("it parses");
        let far = plain.clone().tier(Tier::Far).far_above_bytes(7).make_far("c").expect("a column");
        assert_eq!(of("tier: far\nfar_above_bytes: 7\n", ", far: true"), Ok(far));
        for (keys, far) in
            [("tier: near\n", ""), ("far_above_bytes: 0\n", ""), ("", ", far: false")]
        {
            assert_ne!(of(keys, far).expect("it parses"), plain, "{keys}{far}");
        }
        assert!(of("tier: cold\n", "").expect_err("no tier").contains("neither `near` nor `far`"));
    }

    #[test]
    fn shards_are_between_one_and_their_limit() {
        let of = |shards: u32| {
            CollectionFile::parse(&format!("{WORDS}shards: {shards}\n")).expect("it parses").spec()
        };
        let without = CollectionFile::parse(WORDS).expect("it parses").spec().expect("right");
        assert_eq!(of(3).expect("right"), without.shards(3));
        for wrong in [0, SHARDS_MAX + 1] {
            let error = of(wrong).expect_err("out of range").to_string();
            assert!(
                error.contains(&format!("shards: {wrong} is not between 1 and 1024")),
                "{error}"
            );
        }
    }

    #[test]
    fn a_ttl_is_of_a_column_of_timestamps() {
        let of = |kind: &str, ttl: &str| {
            let text = format!("{WORDS}columns:\n  - {{ name: c, type: {kind} }}\nttl: {ttl}\n");
            CollectionFile::parse(&text).map(|file| file.spec())
        };
        let kind = VectorType::new(384, ElementType::F32, Metric::Cosine).expect("right");
        let expected = CollectionSpec::new("words")
            .vector("vector", kind)
            .column("c", ScalarType::Timestamp)
            .ttl("c");
        let right = of("timestamp", "{ column: c }").expect("it parses").expect("right");
        assert_eq!(right, expected);
        for (kind, column) in [("int64", "c"), ("timestamp", "d")] {
            let wrong = of(kind, &format!("{{ column: {column} }}")).expect("it parses");
            let wrong = wrong.expect_err("no timestamp").to_string();
            assert!(wrong.contains(&format!("ttl.column: `{column}` is not among")), "{wrong}");
        }
        assert!(of("timestamp", "{ seconds: 3 }").expect_err("no key").contains("seconds"));
    }

    #[test]
    fn defaults_are_values_of_their_columns() {
        let columns = |entries: &str| {
            let text = format!("{WORDS}columns:\n{entries}");
            CollectionFile::parse(&text).expect("it parses").spec()
        };
        let check = |entry: &str, scalar, default| {
            let spec = columns(&format!("  - {{ name: c, {entry} }}\n")).expect("right");
            let kind = VectorType::new(384, ElementType::F32, Metric::Cosine).expect("right");
            let words = CollectionSpec::new("words").vector("vector", kind);
            assert_eq!(
                spec,
                words.scalar_column(ColumnSpec::new("c", scalar).with_default(default)),
                "{entry}"
            );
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
        let wrong = columns("  - { name: c, type: timestamp, default: 1893456000 }\n");
        let wrong = wrong.expect_err("epoch seconds").to_string();
        assert!(
            wrong.contains("columns.c: default: 1893456000 is no timestamp, written"),
            "{wrong}"
        );
        let wrong = columns("  - { name: c, type: int8, default: 300 }\n").expect_err("no int8");
        let expected = "columns.c: default: 300 is not between -128 and 127, which int8 takes";
        assert!(wrong.to_string().contains(expected), "{wrong}");
    }

    #[test]
    fn a_vector_that_cannot_be_is_named() {
        let text = WORDS.replace("384", "0");
        let error = CollectionFile::parse(&text).expect("parses").spec().expect_err("wrong");
        assert!(error.to_string().contains("vectors.vector: dimension 0"), "{error}");
    }
}
