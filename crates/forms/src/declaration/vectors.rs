//! The entries of `vectors`: dense and sparse columns, and those with several vectors a row.

use crate::names::{AnyCase, shown};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::value::MapAccessDeserializer;
use serde::de::{Error, MapAccess, Unexpected, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::{Map, json};
use vicinal_api::v1;
use vicinal_types::{
    ElementType, IndexCodes, IndexEngine, IndexKind, IndexLayout, IndexObjective, IndexSpec,
    Metric, VectorType,
};

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "VectorColumn", bound = "")]
pub(super) struct VectorColumn<I> {
    pub(super) name: String,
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
    #[serde(default = "Option::<I>::default")]
    #[schemars(schema_with = "index_schema")]
    index: Option<I>,
    /// The model that makes its vectors, or `none`. Default: the one that the column has.
    #[serde(default)]
    #[schemars(schema_with = "embed_schema")]
    embed: Option<Model>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Embed {
    /// Its name in the server's configuration.
    model: String,
    /// The column of strings that is embedded, or several.
    from: Sources,
    /// Its name at its endpoint. Default: that of the configuration.
    #[serde(default)]
    own_name: String,
    /// Put before the text of a search. Default: that of the configuration.
    query_prefix: Option<String>,
    /// Put before the text of a row. Default: that of the configuration.
    row_prefix: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(untagged, expecting = "`from` is a column, or a list like [title, body]")]
#[schemars(rename = "EmbedSources")]
enum Sources {
    One(String),
    Several(Vec<String>),
}

/// The value of `embed`. For `none` it is empty.
#[derive(Default)]
struct Model(v1::Embedding);

impl<I: Into<v1::IndexSpec>> VectorColumn<I> {
    pub(super) fn add_to(self, spec: &mut v1::CollectionSpec) -> Result<(), String> {
        self.check_kind()?;
        let Self { name, nullable, any_metric, .. } = self;
        let (kind, embed) =
            (self.element.map_or(ElementType::F32, |kind| kind.0), self.embed.map(|model| model.0));
        let element = v1::ElementType::from(kind).into();
        if self.sparse {
            spec.sparse.get_or_insert_default().columns.push(v1::SparseColumn {
                name,
                element,
                nullable,
            });
            return Ok(());
        }
        let AnyCase(metric) = self
            .metric
            .ok_or("`metric` is missing; there are l2, ip, cosine, hamming and jaccard")?;
        match (self.dimension, embed.as_ref().map(|embed| embed.model.is_empty())) {
            (None | Some(0), Some(false)) => {}
            (Some(dimension), _) => {
                VectorType::new(dimension, kind, metric).map_err(|error| error.to_string())?;
            }
            (None, Some(true)) => {
                return Err(
                    "with `embed: none` it needs its `dimension`; `vicinal describe` shows it"
                        .into(),
                );
            }
            (None, None) => {
                return Err(
                    "`dimension` is missing; only a column with `sparse` or `embed` may lack it"
                        .into(),
                );
            }
        }
        let (dimension, metric) = (self.dimension.unwrap_or(0), v1::Metric::from(metric).into());
        if self.multi {
            let column = v1::MultiColumn { name, dimension, element, metric, nullable };
            spec.multi.get_or_insert_default().columns.push(column);
        } else {
            let index = self.index.map(Into::into);
            spec.vectors.push(v1::VectorColumn {
                name,
                dimension,
                element,
                metric,
                index,
                nullable,
                any_metric,
                embed,
            });
        }
        Ok(())
    }

    /// Refuses the keys that only dense columns have.
    fn check_kind(&self) -> Result<(), String> {
        let is_other_metric = self.metric.is_some_and(|metric| metric.0 != Metric::InnerProduct);
        let keys = [
            ("sparse", self.sparse && self.multi, "a column is of one kind"),
            ("embed", self.embed.is_some(), "models give dense vectors"),
            ("index", self.index.is_some(), "its index has no parameters"),
            ("any_metric", self.any_metric == Some(true), "its metric is fixed"),
            ("dimension", self.sparse && self.dimension.is_some(), "it has no dimension"),
            ("metric", self.sparse && is_other_metric, "its metric is ip"),
        ];
        let wrong =
            keys.into_iter().find(|(_, is_given, _)| *is_given && (self.sparse || self.multi));
        let kind = if self.multi { "multi" } else { "sparse" };
        wrong.map_or(Ok(()), |(key, _, reason)| {
            Err(format!("`{key}` does not go with `{kind}: true`, since {reason}; leave it out"))
        })
    }
}

impl<'de> Deserialize<'de> for Model {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(Self::default())
    }
}

impl<'de> Visitor<'de> for Model {
    type Value = Self;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a model like { model: mini, from: body }, or none")
    }

    fn visit_str<E: Error>(self, word: &str) -> Result<Self, E> {
        if word.eq_ignore_ascii_case("none") {
            Ok(self)
        } else {
            Err(E::invalid_value(Unexpected::Str(&shown(word)), &self))
        }
    }

    fn visit_map<A: MapAccess<'de>>(self, keys: A) -> Result<Self, A::Error> {
        let Embed { model, from, own_name, query_prefix, row_prefix } =
            Embed::deserialize(MapAccessDeserializer::new(keys))?;
        if model.is_empty() {
            return Err(Error::custom(
                "`model` is empty; `none` in place of its keys takes it away",
            ));
        }
        let (from, also_from) = match from {
            Sources::One(from) => (from, Vec::new()),
            Sources::Several(all) => {
                (all.first().cloned().unwrap_or_default(), all.into_iter().skip(1).collect())
            }
        };
        Ok(Self(v1::Embedding {
            model,
            from,
            also_from,
            own_name,
            query_prefix,
            row_prefix,
            ..self.0
        }))
    }
}

fn embed_schema(generator: &mut SchemaGenerator) -> Schema {
    let model = generator.subschema_for::<Embed>();
    json_schema!({ "anyOf": [model, { "type": "string", "enum": ["none"] }] })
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
    json_schema!({ "title": "VectorIndex", "type": "object", "properties": keys, "additionalProperties": false })
}
