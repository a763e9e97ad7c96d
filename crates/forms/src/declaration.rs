//! The declaration of a collection. `configs/collection.yaml` shows every key.

mod columns;
mod texts;
mod vectors;

use crate::names::{AnyCase, at, shown};
use columns::ScalarColumn;
use schemars::JsonSchema;
use serde::Deserialize;
use texts::TextIndex;
use vectors::VectorColumn;
use vicinal_api::v1;
use vicinal_types::limits::SHARDS_MAX;
use vicinal_types::{IdType, Replication, Result, ScalarType, ScalarValue, Tier};

/// A declared collection. `V` holds the default of a column as it is written, and `I` an index.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(bound = "")]
pub struct Declaration<V, I> {
    /// Its name, if the path has none.
    pub collection: Option<String>,
    /// Its database, if the address names none.
    pub database: Option<String>,
    /// The type of the ids. Default: `int64`.
    #[serde(default)]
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
    #[serde(default)]
    #[schemars(with = "String", extend("enum" = ["quorum", "sync", "async"]))]
    replication: Option<AnyCase<Replication>>,
    /// With `sync`: how long a write waits for the last voters. Default: 1,000.
    sync_wait_ms: Option<u32>,
    /// With `sync`: whether a write fails if a voter lacks it by then. Default: false.
    sync_strict: Option<bool>,
    /// The voting copies of each shard: 1, 3, 5 or 7. Default: the nodes, at most 3.
    replicas: Option<u32>,
    /// Further copies, which answer reads and do not vote.
    #[serde(default)]
    readers: u32,
    /// Where sealed vectors live.
    #[serde(default)]
    #[schemars(with = "String", extend("enum" = ["near", "far"]))]
    tier: Option<AnyCase<Tier>>,
    /// A shard of a far collection stays near until its vectors have this size.
    far_above_bytes: Option<u64>,
    /// The columns of dense and sparse vectors, and of lists of vectors.
    #[serde(default = "Vec::<VectorColumn<I>>::new")]
    #[schemars(with = "Vec<VectorColumn<()>>")]
    vectors: Vec<VectorColumn<I>>,
    /// The vector column of searches that name none.
    #[serde(default)]
    #[schemars(with = "String")]
    default_vector: Option<String>,
    /// The scalar columns.
    #[serde(default = "Vec::<ScalarColumn<V>>::new")]
    #[schemars(with = "Vec<ScalarColumn<()>>")]
    columns: Vec<ScalarColumn<V>>,
    /// The text indexes. Default: those that the collection has.
    texts: Option<Vec<TextIndex>>,
    /// The text index of searches that name none.
    #[serde(default)]
    #[schemars(with = "String")]
    default_text: Option<String>,
    /// When a growing segment is sealed.
    segments: Option<Segments>,
    /// Lets rows expire.
    ttl: Option<Ttl>,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[schemars(rename = "SegmentLimits")]
struct Segments {
    max_rows: u64,
    max_bytes: u64,
    max_interval_s: u64,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Ttl {
    /// The timestamp column with the end of each row.
    column: String,
}

impl<V, I: Into<v1::IndexSpec>> Declaration<V, I> {
    /// The message for a collection of this name. `default_of` reads the default of a column.
    ///
    /// # Errors
    /// `Invalid`, with the key that is wrong.
    pub fn message(
        mut self,
        name: String,
        default_of: impl Fn(V, ScalarType) -> Result<ScalarValue, String>,
    ) -> Result<v1::CollectionSpec> {
        self.check_amounts()?;
        self.check_names()?;
        let texts = self
            .texts
            .take()
            .map(|all| all.into_iter().map(TextIndex::message).collect::<Result<_, _>>());
        let mut spec = v1::CollectionSpec {
            name,
            id_type: v1::IdType::from(self.id.map_or(IdType::Int64, |id| id.0)).into(),
            scaling: Some(self.scaling()).filter(|scaling| *scaling != v1::Scaling::default()),
            segments: self.segments.map(|Segments { max_rows, max_bytes, max_interval_s }| {
                v1::SegmentLimits { max_rows, max_bytes, max_interval_s }
            }),
            ttl: self.ttl.map(|Ttl { column }| v1::Ttl { column }),
            default_vector: self.default_vector.unwrap_or_default(),
            shards: self.shards.unwrap_or(0),
            replicas: self.replicas.unwrap_or(0),
            readers: self.readers,
            tier: self.tier.map_or(0, |tier| v1::Tier::from(tier.0).into()),
            far_above_bytes: self.far_above_bytes,
            texts: texts.transpose().map_err(|reason| at("texts".to_owned(), reason))?.map(
                |indexes| v1::TextIndexes {
                    indexes,
                    default_text: self.default_text.unwrap_or_default(),
                },
            ),
            // A declaration names all columns, so one of these kinds that it lacks is to be dropped.
            sparse: Some(v1::SparseColumns::default()),
            multi: Some(v1::MultiColumns::default()),
            ..Default::default()
        };
        for column in self.vectors {
            let place = format!("vectors.{}", shown(&column.name));
            column.add_to(&mut spec).map_err(|reason| at(place, reason))?;
        }
        for column in self.columns {
            let place = format!("columns.{}", shown(&column.name));
            spec.columns.push(column.message(&default_of).map_err(|reason| at(place, reason))?);
        }
        Ok(spec)
    }

    fn scaling(&self) -> v1::Scaling {
        v1::Scaling {
            shard_key: self.shard_key.clone().unwrap_or_default(),
            auto_split: self.auto_split,
            split_above_bytes: self.split_above_bytes.unwrap_or(0),
            replication: self.replication.map_or(0, |mode| v1::Replication::from(mode.0).into()),
            sync_wait_ms: self.sync_wait_ms.unwrap_or(0),
            sync_strict: self.sync_strict,
        }
    }

    /// In a message, 0 means the default.
    fn check_amounts(&self) -> Result<()> {
        if let Some(shards) = self.shards.filter(|shards| !(1..=SHARDS_MAX).contains(shards)) {
            return Err(at("shards", format!("{shards} is not between 1 and {SHARDS_MAX}")));
        }
        let (key, reason) = match (self.replicas, self.split_above_bytes, self.sync_wait_ms) {
            (Some(0), ..) => ("replicas", "0 is not 1, 3, 5 or 7"),
            (_, Some(0), _) => ("split_above_bytes", "0 is too little"),
            (.., Some(0)) => ("sync_wait_ms", "0 is too little"),
            _ => return Ok(()),
        };
        Err(at(key, format!("{reason}; leave it out for the default")))
    }

    /// Checks the keys that name something else in the declaration.
    fn check_names(&self) -> Result<()> {
        let lacks = |key, name: &str, among: &str| {
            Err(at(
                key,
                format!(
                    "`{}` is not among the {among}; declare it, or leave this out",
                    shown(name)
                ),
            ))
        };
        let kind_of = |name: &str| {
            self.columns.iter().find(|column| column.name == name).map(|column| column.kind.0)
        };
        let has_text = |name: &str| self.texts.iter().flatten().any(|index| index.name == name);
        match (self.shard_key.as_deref(), &self.ttl, self.default_text.as_deref()) {
            (Some(key), ..) if !key.is_empty() && kind_of(key).is_none() => {
                lacks("shard_key", key, "columns")
            }
            (_, Some(Ttl { column }), _) if kind_of(column) != Some(ScalarType::Timestamp) => {
                lacks("ttl.column", column, "columns of type timestamp")
            }
            (.., Some(index)) if !index.is_empty() && !has_text(index) => {
                lacks("default_text", index, "texts")
            }
            _ => Ok(()),
        }
    }
}
