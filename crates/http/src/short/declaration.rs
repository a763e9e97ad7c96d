//! A collection's declaration, with the keys of its YAML file.

use super::Target;
use crate::json::{AnyCase, Raw, at, entries, items, read, shown};
use crate::rows::{AnyValue, scalar};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::Deserialize;
use serde::de::IntoDeserializer as _;
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};
use vicinal_api::v1;
use vicinal_service::{element_out, id_type_out, index_out, metric_out, scalar_column_out};
use vicinal_types::{
    Column, ColumnId, ColumnIndex, ElementType, IdType, IndexCodes, IndexEngine, IndexKind,
    IndexLayout, IndexObjective, IndexSpec, Metric, Replication, Result, ScalarType, Tier, limits,
};

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct Declaration {
    /// Its name, if the path has none.
    collection: Option<String>,
    /// Its database, if the address names none.
    database: Option<String>,
    /// The type of the ids. Default: `int64`.
    #[schemars(with = "String", extend("enum" = ["int64", "string"]))]
    id: Option<AnyCase<IdType>>,
    /// The shards that the rows are spread over. Raising it splits shards. Default: 1.
    shards: Option<u32>,
    /// The column of strings or integers that names each row's tenant. It is fixed once the
    /// collection exists.
    shard_key: Option<String>,
    /// Whether a shard splits by itself when it grows too large. Default: false.
    auto_split: Option<bool>,
    /// The size from which it does. Default: 64 GiB.
    split_above_bytes: Option<u64>,
    /// When a write is acknowledged. Default: `quorum`.
    #[schemars(with = "String", extend("enum" = ["quorum", "sync", "async"]))]
    replication: Option<AnyCase<Replication>>,
    /// With `sync`: how long a write waits for the last voters. Default: 1,000.
    sync_wait_ms: Option<u32>,
    /// With `sync`: whether a write fails if a voter lacks it by then. Default: false.
    sync_strict: Option<bool>,
    /// The voting copies of each shard: 1, 3, 5 or 7. Default: the nodes, at most 3.
    replicas: Option<u32>,
    /// Further copies, which answer reads and do not vote.
    readers: u32,
    /// Where sealed vectors live.
    #[schemars(with = "String", extend("enum" = ["near", "far"]))]
    tier: Option<AnyCase<Tier>>,
    /// A shard of a far collection stays near until its vectors have this size.
    far_above_bytes: Option<u64>,
    /// The columns of dense and sparse vectors, and of lists of vectors.
    vectors: Vec<VectorColumn>,
    /// The vector column of searches that name none.
    default_vector: String,
    /// The scalar columns.
    columns: Vec<ScalarColumn>,
    /// The text indexes. Default: those that the collection has.
    texts: Option<Vec<TextIndex>>,
    /// The text index of searches that name none.
    default_text: String,
    /// When a growing segment is sealed.
    segments: Option<Segments>,
    /// Lets rows expire.
    ttl: Option<Ttl>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct VectorColumn {
    name: String,
    /// Whether its vectors are sparse. It then has no dimension, metric or index.
    #[serde(default)]
    sparse: bool,
    /// Whether a row has a list of vectors, which is scored by MaxSim. It then has no index or model.
    #[serde(default)]
    multi: bool,
    /// With `embed` it may be left out: the model is then asked.
    dimension: Option<u32>,
    /// Default: `f32`.
    #[serde(default)]
    #[schemars(with = "String", extend("enum" = ["f32", "f16", "bf16", "i8", "u8", "binary"]))]
    element: Option<AnyCase<ElementType>>,
    #[serde(default)]
    #[schemars(with = "String", extend("enum" = ["l2", "ip", "cosine", "hamming", "jaccard"]))]
    metric: Option<AnyCase<Metric>>,
    /// Whether its metric may be changed later. It then keeps vectors exactly as given.
    any_metric: Option<bool>,
    /// Whether a row may have no vector here.
    #[serde(default)]
    nullable: bool,
    /// The index of sealed segments. By default the server chooses it.
    #[serde(default)]
    #[schemars(schema_with = "index_schema")]
    index: Option<Raw>,
    /// The model that makes its vectors, or `none`. Default: the one that the column has.
    #[serde(default)]
    #[schemars(schema_with = "embed_schema")]
    embed: Option<Raw>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(
    deny_unknown_fields,
    expecting = "a model, such as {\"model\": \"mini\", \"from\": \"body\"}, or \"none\""
)]
struct Embed {
    /// Its name in the server's configuration.
    model: String,
    /// The column of strings that is embedded.
    from: String,
    /// Its name at its endpoint. Default: that of the configuration.
    #[serde(default)]
    own_name: String,
    /// Put before the text of a search. Default: that of the configuration.
    query_prefix: Option<String>,
    /// Put before the text of a row. Default: that of the configuration.
    row_prefix: Option<String>,
}

/// The entries of `vectors`, by their kind.
#[derive(Default)]
struct Sorted {
    dense: Vec<v1::VectorColumn>,
    sparse: Vec<v1::SparseColumn>,
    multi: Vec<v1::MultiColumn>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ScalarColumn {
    name: String,
    #[serde(rename = "type")]
    #[schemars(with = "String", extend("enum" = ScalarType::ALL.map(ScalarType::name)))]
    kind: AnyCase<ScalarType>,
    #[serde(default)]
    nullable: bool,
    /// The value of rows that leave the column out.
    #[serde(default)]
    #[schemars(with = "AnyValue")]
    default: Option<Raw>,
    /// What filters ask in place of the column. Default: `auto`.
    #[serde(default)]
    #[schemars(with = "String", extend("enum" = ColumnIndex::ALL.map(ColumnIndex::name)))]
    index: Option<AnyCase<ColumnIndex>>,
    /// Whether its values go to the store with the vectors of a far collection.
    far: Option<bool>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct TextIndex {
    name: String,
    /// A list of string columns, or each with how often its words count.
    #[schemars(schema_with = "weights_schema")]
    columns: Raw,
    /// The language whose stems are taken, such as `english`. Default: `none`.
    #[serde(default)]
    language: String,
    /// `words`, the default, or `code`.
    #[serde(default)]
    split: String,
    /// `fold`, the default, or `keep`.
    #[serde(default)]
    accents: String,
    /// Whether phrases can be searched. Default: true.
    positions: Option<bool>,
    /// How much the repeats of a word count. Default: 1.2.
    k1: Option<f32>,
    /// How much a row's length counts. Default: 0.75.
    b: Option<f32>,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[schemars(inline)]
struct Segments {
    max_rows: u64,
    max_bytes: u64,
    max_interval_s: u64,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(inline)]
struct Ttl {
    /// The timestamp column with the end of each row.
    column: String,
}

impl Declaration {
    /// The database, and the declaration as a message.
    pub(super) fn message(self, target: &Target) -> Result<(String, v1::CollectionSpec)> {
        let scaling = Some(self.scaling()?);
        let name = agreed("collection", self.collection, &target.collection)?;
        if name.is_empty() {
            return Err(at("collection", "it is missing; give the new collection's name"));
        }
        if let Some(key) = [("shards", self.shards), ("replicas", self.replicas)]
            .into_iter()
            .find_map(|(key, count)| (count == Some(0)).then_some(key))
        {
            return Err(at(key, "0 is too few; leave it out for the default"));
        }
        if self.texts.is_none() && !self.default_text.is_empty() {
            return Err(at("default_text", "it needs `texts`"));
        }
        let tier =
            self.tier.map(|of| if of.0 == Tier::Far { v1::Tier::Far } else { v1::Tier::Near });
        let texts = self.texts.map(|all| each("texts", all, TextIndex::message)).transpose()?;
        let mut sorted = Sorted::default();
        each("vectors", self.vectors, |column| column.add(&mut sorted))?;
        let segments = |Segments { max_rows, max_bytes, max_interval_s }| v1::SegmentLimits {
            max_rows,
            max_bytes,
            max_interval_s,
        };
        let spec = v1::CollectionSpec {
            scaling,
            name,
            id_type: id_type_out(self.id.map_or(IdType::Int64, |of| of.0)).into(),
            vectors: sorted.dense,
            columns: each("columns", self.columns, ScalarColumn::message)?,
            segments: self.segments.map(segments),
            ttl: self.ttl.map(|Ttl { column }| v1::Ttl { column }),
            default_vector: self.default_vector,
            shards: self.shards.unwrap_or(0),
            replicas: self.replicas.unwrap_or(0),
            readers: self.readers,
            tier: tier.unwrap_or_default().into(),
            far_above_bytes: self.far_above_bytes,
            texts: texts
                .map(|indexes| v1::TextIndexes { indexes, default_text: self.default_text }),
            // A declaration names all columns, so one of these kinds that it lacks is to be dropped.
            sparse: Some(v1::SparseColumns { columns: sorted.sparse }),
            multi: Some(v1::MultiColumns { columns: sorted.multi }),
        };
        Ok((agreed("database", self.database, &target.database)?, spec))
    }

    fn scaling(&self) -> Result<v1::Scaling> {
        let amounts = [
            ("split_above_bytes", self.split_above_bytes),
            ("sync_wait_ms", self.sync_wait_ms.map(u64::from)),
        ];
        if let Some((key, _)) = amounts.iter().find(|(_, amount)| *amount == Some(0)) {
            return Err(at(key, "0 is too little; leave it out for the default"));
        }
        let named = [
            (Replication::Quorum, v1::Replication::Quorum),
            (Replication::Sync, v1::Replication::Sync),
            (Replication::Async, v1::Replication::Async),
        ];
        let mode = named
            .into_iter()
            .find(|(mode, _)| self.replication.as_ref().is_some_and(|of| of.0 == *mode));
        Ok(v1::Scaling {
            shard_key: self.shard_key.clone().unwrap_or_default(),
            auto_split: self.auto_split,
            split_above_bytes: self.split_above_bytes.unwrap_or(0),
            replication: mode.map(|(_, sent)| sent).unwrap_or_default().into(),
            sync_wait_ms: self.sync_wait_ms.unwrap_or(0),
            sync_strict: self.sync_strict,
        })
    }
}

/// A name that the body, the address or both give.
fn agreed(key: &str, in_body: Option<String>, in_address: &str) -> Result<String> {
    match in_body {
        Some(name) if !in_address.is_empty() && name != in_address => {
            let (name, other) = (shown(&name), shown(in_address));
            Err(at(key, format!("it is {name:?}, and the address says {other:?}; leave it out")))
        }
        name => Ok(name.unwrap_or_else(|| in_address.to_owned())),
    }
}

fn each<T, M>(
    key: &str,
    all: Vec<T>,
    mut message: impl FnMut(T) -> Result<M, String>,
) -> Result<Vec<M>> {
    let placed =
        |(place, one)| message(one).map_err(|reason| at(format!("{key}[{place}]"), reason));
    all.into_iter().enumerate().map(placed).collect()
}

impl VectorColumn {
    fn add(self, Sorted { dense, sparse, multi }: &mut Sorted) -> Result<(), String> {
        let Self { name, dimension, nullable, any_metric, .. } = self;
        let element = element_out(self.element.map_or(ElementType::F32, |of| of.0)).into();
        let metric = self.metric.map(|of| of.0);
        if self.sparse && self.multi || (self.sparse || self.multi) && self.embed.is_some() {
            return Err("give only one of `sparse`, `multi` and `embed`".to_owned());
        }
        if self.sparse {
            let has_metric = metric.is_some_and(|metric| metric != Metric::InnerProduct);
            if dimension.is_some() || self.index.is_some() || has_metric || any_metric == Some(true)
            {
                return Err("a sparse column has no dimension, metric or index".to_owned());
            }
            sparse.push(v1::SparseColumn { name, element, nullable });
            return Ok(());
        }
        let embed = self.embed.map(|given| embedding_of(&given)).transpose();
        let embed = embed.map_err(|reason| format!("embed: {reason}"))?;
        let asked = embed.as_ref().filter(|of| !of.model.is_empty()).map(|_| 0);
        let dimension = dimension.or(asked).ok_or("`dimension` is missing")?;
        let metric =
            metric.ok_or("`metric` is missing; there are l2, ip, cosine, hamming and jaccard")?;
        let index = self.index.map(|given| index_of(&given)).transpose();
        let index = index.map_err(|reason| format!("index: {reason}"))?;
        let metric = metric_out(metric).into();
        if self.multi {
            if index.is_some() || any_metric == Some(true) {
                return Err("a column with `multi` has no `index` or `any_metric`".to_owned());
            }
            multi.push(v1::MultiColumn { name, dimension, element, metric, nullable });
            return Ok(());
        }
        dense.push(v1::VectorColumn {
            name,
            dimension,
            element,
            metric,
            index,
            nullable,
            any_metric,
            embed,
        });
        Ok(())
    }
}

fn embedding_of(given: &RawValue) -> Result<v1::Embedding, String> {
    if given.get().eq_ignore_ascii_case("\"none\"") {
        return Ok(v1::Embedding::default());
    }
    let Embed { model, from, own_name, query_prefix, row_prefix } = read(given)?;
    if model.is_empty() {
        return Err("`model` is empty; \"none\" in place of the object takes it away".to_owned());
    }
    Ok(v1::Embedding {
        model,
        from,
        own_name,
        query_prefix,
        row_prefix,
        fingerprint: String::new(),
    })
}

fn embed_schema(generator: &mut SchemaGenerator) -> Schema {
    let model = generator.subschema_for::<Embed>();
    json_schema!({ "anyOf": [model, { "type": "string", "enum": ["none"] }] })
}

fn index_of(given: &RawValue) -> Result<v1::IndexSpec, String> {
    let mut keys = Map::new();
    for (key, value) in entries(given, limits::COLUMNS_MAX)? {
        let value = match read::<String>(value) {
            Ok(name) if key == "kind" => name.to_uppercase().into(),
            Ok(name) => name.to_lowercase().into(),
            Err(_) => {
                Value::Number(read(value).map_err(|reason| format!("{}: {reason}", shown(&key)))?)
            }
        };
        keys.insert(key.into_owned(), value);
    }
    // Left out, it keeps its value.
    let has_dimensions = keys.contains_key("dimensions");
    let index = serde_path_to_error::deserialize(keys.into_deserializer());
    let index: IndexSpec = index.map_err(|error| error.to_string())?;
    Ok(v1::IndexSpec { dimensions: has_dimensions.then_some(index.dimensions), ..index_out(index) })
}

fn index_schema(_: &mut SchemaGenerator) -> Schema {
    let fields = IndexSpec::default().fields();
    let number = |key| if key == "min_recall" { "number" } else { "integer" };
    let mut keys =
        Map::from_iter(fields.map(|(key, _)| (key.into(), json!({ "type": number(key) }))));
    for (key, names) in [
        ("kind", json!(IndexKind::ALL)),
        ("engine", json!(IndexEngine::ALL)),
        ("objective", json!(IndexObjective::ALL)),
        ("codes", json!(IndexCodes::ALL)),
        ("layout", json!(IndexLayout::ALL)),
    ] {
        keys.insert(key.into(), json!({ "type": "string", "enum": names }));
    }
    json_schema!({ "type": "object", "properties": keys, "additionalProperties": false })
}

impl ScalarColumn {
    fn message(self) -> Result<v1::ScalarColumn, String> {
        let AnyCase(kind) = self.kind;
        let mut column = Column::scalar(ColumnId(0), self.name, kind, self.nullable);
        let default = self.default.map(|value| scalar(&value, kind)).transpose();
        column.default = default.map_err(|reason| format!("default: {reason}"))?;
        column.index = self.index.map(|of| of.0).unwrap_or_default();
        Ok(v1::ScalarColumn { far: self.far, ..scalar_column_out(&column, kind) })
    }
}

impl TextIndex {
    fn message(self) -> Result<v1::TextIndex, String> {
        let Self { name, columns, language, split, accents, positions, k1, b } = self;
        let columns = weighted(&columns).map_err(|reason| format!("columns: {reason}"))?;
        let [language, split, accents] = [language, split, accents].map(|of| of.to_lowercase());
        Ok(v1::TextIndex { name, columns, language, split, accents, positions, k1, b })
    }
}

fn weighted(columns: &RawValue) -> Result<Vec<v1::TextColumn>, String> {
    let once = |name: &RawValue| Ok(v1::TextColumn { name: read(name)?, weight: 1 });
    let often = |(name, weight): (std::borrow::Cow<'_, str>, &RawValue)| {
        let weight = read::<std::num::NonZeroU32>(weight)?.get();
        Ok(v1::TextColumn { name: name.into_owned(), weight })
    };
    match columns.get().as_bytes().first() {
        Some(b'[') => items(columns, limits::COLUMNS_MAX)?.into_iter().map(once).collect(),
        Some(b'{') => entries(columns, limits::COLUMNS_MAX)?.into_iter().map(often).collect(),
        _ => once(columns).map(|column| vec![column]),
    }
}

fn weights_schema(_: &mut SchemaGenerator) -> Schema {
    json_schema!({ "anyOf": [
        { "type": "array", "items": { "type": "string" } },
        { "type": "object", "additionalProperties": { "type": "integer", "minimum": 1 } },
    ] })
}
