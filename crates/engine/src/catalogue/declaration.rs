//! The form in which declarations of collections are stored.
//!
//! This differs from the form that users write. An unknown key is a mistake in a user's YAML, but
//! in a stored document it may come from a later version. The split also allows renaming or
//! removing an index parameter. The old name then becomes an `alias` here, or is no longer read.

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};
use vicinal_segment::StoredIndex;
use vicinal_shard::document::{ANY_METRIC, FAR, Feature, Later, POSTINGS, SHARDS, VECTOR_OPTIONS};
use vicinal_types::{
    CollectionSpec, Column, ColumnId, IdType, IndexSpec, Scaling, Schema, SegmentLimits, TextIndex,
    Tier, Tiering, Ttl,
};

/// A declaration, and what a later version added to it.
#[derive(Clone, Debug)]
pub(crate) struct StoredSpec {
    spec: CollectionSpec,
    later: LaterParts,
}

/// The index of a vector column in the command that adds it.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct AddedIndex(#[serde(with = "StoredIndex")] pub(crate) IndexSpec);

/// Fields that this program does not know, by the part of the declaration that has them.
#[derive(Clone, Debug, Default)]
struct LaterParts {
    own: Later,
    segments: Later,
    /// This map and the following ones are keyed by column. Column numbers are never reused, so no
    /// column inherits the fields of a dropped one.
    columns: BTreeMap<ColumnId, Later>,
    indexes: BTreeMap<ColumnId, Later>,
    ttl: BTreeMap<ColumnId, Later>,
}

/// Stands in for a part that has no unknown fields.
static NOTHING: Later = Later::new();

/// Segment limits, by their stored names.
#[derive(Serialize, Deserialize)]
#[serde(remote = "SegmentLimits")]
struct StoredLimits {
    max_rows: u64,
    max_bytes: u64,
    max_interval_s: u64,
}

#[derive(Serialize, Deserialize)]
struct Fields<'a> {
    name: Cow<'a, str>,
    schema: SchemaFields<'a>,
    segments: SegmentsFields<'a>,
    indexes: BTreeMap<Cow<'a, str>, IndexFields<'a>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    ttl: Option<TtlFields<'a>>,
    /// Left out for one shard.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    shards: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    replicas: Option<u32>,
    /// Left out for none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    readers: Option<u32>,
    /// Left out for near.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    tier: Option<Tier>,
    /// Left out for zero.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    far_above_bytes: Option<u64>,
    #[serde(default, skip_serializing_if = "Scaling::is_plain")]
    scaling: Scaling,
    #[serde(flatten)]
    later: Cow<'a, Later>,
}

#[derive(Serialize, Deserialize)]
struct SchemaFields<'a> {
    id_type: IdType,
    columns: Vec<ColumnFields<'a>>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    texts: Vec<TextFields<'a>>,
}

#[derive(Serialize, Deserialize)]
struct TextFields<'a> {
    #[serde(flatten)]
    index: Cow<'a, TextIndex>,
    #[serde(flatten)]
    later: Cow<'a, Later>,
}

#[derive(Serialize, Deserialize)]
struct ColumnFields<'a> {
    #[serde(flatten)]
    column: Cow<'a, Column>,
    #[serde(flatten)]
    later: Cow<'a, Later>,
}

#[derive(Serialize, Deserialize)]
struct SegmentsFields<'a> {
    #[serde(flatten, with = "StoredLimits")]
    limits: SegmentLimits,
    #[serde(flatten)]
    later: Cow<'a, Later>,
}

#[derive(Serialize, Deserialize)]
struct IndexFields<'a> {
    #[serde(flatten, with = "StoredIndex")]
    index: IndexSpec,
    #[serde(flatten)]
    later: Cow<'a, Later>,
}

#[derive(Serialize, Deserialize)]
struct TtlFields<'a> {
    #[serde(flatten)]
    ttl: Cow<'a, Ttl>,
    #[serde(flatten)]
    later: Cow<'a, Later>,
}

/// The latest feature that a document with this declaration needs, if any. A release that has it
/// also has the earlier ones.
pub(crate) fn needs(spec: &CollectionSpec) -> Option<Feature> {
    if has_text_settings(&spec.schema) {
        return Some(vicinal_shard::document::TEXT_SETTINGS);
    }
    if spec.indexes.values().any(|index| index.dimensions > 0) {
        return Some(vicinal_shard::document::TRUNCATED);
    }
    if spec.schema.embeddings().next().is_some() {
        return Some(vicinal_shard::document::MODELS);
    }
    if spec.schema.multi_columns().next().is_some() {
        return Some(vicinal_shard::document::MULTI);
    }
    if spec.schema.columns().iter().any(|column| column.vector.any_metric) {
        return Some(ANY_METRIC);
    }
    if spec.schema.shard_key().is_some() || !spec.scaling.is_plain() {
        return Some(vicinal_shard::document::SCALING);
    }
    if spec.schema.has_postings() {
        return Some(POSTINGS);
    }
    if !spec.tiering.is_plain() || spec.schema.columns().iter().any(|column| column.is_far) {
        return Some(FAR);
    }
    if spec.shards > 1 {
        return Some(SHARDS);
    }
    spec.schema.columns().iter().any(|column| !column.vector.is_plain()).then_some(VECTOR_OPTIONS)
}

/// Whether a schema has something that came with the second analysis.
pub(crate) fn has_text_settings(schema: &Schema) -> bool {
    schema.texts().iter().any(TextIndex::has_later_settings)
        || schema.embeddings().any(|(_, embed)| !embed.also_from.is_empty())
}

/// Serializes a declaration for a command, in its stored form.
pub(crate) fn serialize<S: Serializer>(
    spec: &CollectionSpec,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    fields(spec, &LaterParts::default()).serialize(serializer)
}

/// Reads a declaration from a command, ignoring fields of later versions.
pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<CollectionSpec, D::Error> {
    StoredSpec::deserialize(deserializer).map(|stored| stored.spec)
}

fn fields<'a>(spec: &'a CollectionSpec, later: &'a LaterParts) -> Fields<'a> {
    let of = |all: &'a BTreeMap<ColumnId, Later>, column: &str| {
        let column = spec.schema.column(column);
        Cow::Borrowed(column.and_then(|column| all.get(&column.id)).unwrap_or(&NOTHING))
    };
    let columns = spec.schema.columns().iter().map(|column| ColumnFields {
        column: Cow::Borrowed(column),
        later: of(&later.columns, &column.name),
    });
    let indexes = spec.indexes.iter().map(|(name, index)| {
        (
            Cow::Borrowed(name.as_str()),
            IndexFields { index: *index, later: of(&later.indexes, name) },
        )
    });
    let texts = spec.schema.texts().iter().map(|index| TextFields {
        index: Cow::Borrowed(index),
        later: Cow::Borrowed(later.columns.get(&index.id).unwrap_or(&NOTHING)),
    });
    let ttl = spec.ttl.as_ref();
    Fields {
        name: Cow::Borrowed(&spec.name),
        schema: SchemaFields {
            id_type: spec.schema.id_type(),
            columns: columns.collect(),
            texts: texts.collect(),
        },
        segments: SegmentsFields { limits: spec.segments, later: Cow::Borrowed(&later.segments) },
        indexes: indexes.collect(),
        ttl: ttl
            .map(|ttl| TtlFields { ttl: Cow::Borrowed(ttl), later: of(&later.ttl, &ttl.column) }),
        shards: (spec.shards != 1).then_some(spec.shards),
        replicas: spec.replicas,
        readers: (spec.readers > 0).then_some(spec.readers),
        tier: Some(spec.tiering.tier).filter(|tier| *tier != Tier::Near),
        far_above_bytes: Some(spec.tiering.far_above_bytes).filter(|bytes| *bytes > 0),
        scaling: spec.scaling,
        later: Cow::Borrowed(&later.own),
    }
}

impl Serialize for StoredSpec {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        fields(&self.spec, &self.later).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for StoredSpec {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let fields = Fields::deserialize(deserializer)?;
        let tiering = Tiering {
            tier: fields.tier.unwrap_or_default(),
            far_above_bytes: fields.far_above_bytes.unwrap_or(0),
        };
        let Fields {
            name, schema, segments, indexes, ttl, shards, replicas, readers, later, ..
        } = fields;
        let mut parts = LaterParts {
            own: later.into_owned(),
            segments: segments.later.into_owned(),
            ..LaterParts::default()
        };
        let mut columns = Vec::with_capacity(schema.columns.len());
        for ColumnFields { column, later } in schema.columns {
            keep(&mut parts.columns, Some(&column), later);
            columns.push(column.into_owned());
        }
        let mut texts = Vec::new();
        for TextFields { index, later } in schema.texts {
            parts.columns.insert(index.id, later.into_owned());
            texts.push(index.into_owned());
        }
        let schema =
            Schema::with_texts(schema.id_type, columns, texts).map_err(D::Error::custom)?;
        let mut specs = BTreeMap::new();
        for (name, IndexFields { index, later }) in indexes {
            keep(&mut parts.indexes, schema.column(&name), later);
            specs.insert(name.into_owned(), index);
        }
        let ttl = ttl.map(|TtlFields { ttl, later }| {
            keep(&mut parts.ttl, schema.column(&ttl.column), later);
            ttl.into_owned()
        });
        let (name, segments) = (name.into_owned(), segments.limits);
        let spec = CollectionSpec {
            name,
            schema,
            segments,
            indexes: specs,
            ttl,
            shards: shards.unwrap_or(1),
            replicas,
            readers: readers.unwrap_or(0),
            tiering,
            scaling: fields.scaling,
        };
        Ok(Self { spec, later: parts })
    }
}

/// Keeps the fields of a part, if it has any.
fn keep(all: &mut BTreeMap<ColumnId, Later>, column: Option<&Column>, later: Cow<'_, Later>) {
    if let Some(column) = column.filter(|_| !later.is_empty()) {
        all.insert(column.id, later.into_owned());
    }
}

impl From<CollectionSpec> for StoredSpec {
    fn from(spec: CollectionSpec) -> Self {
        Self { spec, later: LaterParts::default() }
    }
}

impl Deref for StoredSpec {
    type Target = CollectionSpec;

    fn deref(&self) -> &CollectionSpec {
        &self.spec
    }
}

impl DerefMut for StoredSpec {
    fn deref_mut(&mut self) -> &mut CollectionSpec {
        &mut self.spec
    }
}
