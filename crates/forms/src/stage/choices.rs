//! The values of `fuse`, `method` and `diverse`.

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::value::MapAccessDeserializer;
use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use std::borrow::Cow;
use vicinal_api::v1;

#[expect(missing_docs, reason = "docs would make each name a schema of its own")]
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Fusion {
    #[default]
    Rrf,
    #[serde(alias = "min-max", alias = "minmax")]
    MinMax,
    Dbsf,
    Arctan,
}

#[expect(missing_docs, reason = "docs would make each name a schema of its own")]
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "LikeMethod")]
pub enum Likeness {
    #[default]
    Average,
    Best,
    Sum,
}

/// The value of `diverse`. It is `None` for `false`.
#[derive(Clone, Default)]
pub struct Diverse(pub Option<v1::Diverse>);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Diversity {
    column: Option<String>,
    diversity: Option<f32>,
}

impl Fusion {
    pub(crate) fn message(self) -> v1::Fuse {
        let method = match self {
            Self::Rrf => v1::FuseMethod::Rrf,
            Self::MinMax => v1::FuseMethod::MinMax,
            Self::Dbsf => v1::FuseMethod::Dbsf,
            Self::Arctan => v1::FuseMethod::Arctan,
        };
        v1::Fuse { method: method.into(), rrf_k: None }
    }
}

impl Likeness {
    pub(super) fn message(self) -> v1::RecommendMethod {
        match self {
            Self::Average => v1::RecommendMethod::Average,
            Self::Best => v1::RecommendMethod::Best,
            Self::Sum => v1::RecommendMethod::Sum,
        }
    }
}

impl<'de> Deserialize<'de> for Diverse {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(Self(None))
    }
}

impl<'de> Visitor<'de> for Diverse {
    type Value = Self;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("true, a number, or `column` and `diversity`")
    }

    fn visit_unit<E: Error>(self) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_bool<E: Error>(self, is_diverse: bool) -> Result<Self, E> {
        Ok(Self(is_diverse.then(v1::Diverse::default)))
    }

    fn visit_u64<E: Error>(self, diversity: u64) -> Result<Self, E> {
        self.visit_f64(diversity as f64)
    }

    fn visit_i64<E: Error>(self, diversity: i64) -> Result<Self, E> {
        self.visit_f64(diversity as f64)
    }

    #[expect(clippy::cast_possible_truncation, reason = "the server takes 0 to 1")]
    fn visit_f64<E: Error>(self, diversity: f64) -> Result<Self, E> {
        Ok(Self(Some(v1::Diverse { column: String::new(), diversity: Some(diversity as f32) })))
    }

    fn visit_map<A: MapAccess<'de>>(self, keys: A) -> Result<Self, A::Error> {
        let Diversity { column, diversity } =
            Deserialize::deserialize(MapAccessDeserializer::new(keys))?;
        Ok(Self(Some(v1::Diverse { column: column.unwrap_or_default(), diversity })))
    }
}

impl JsonSchema for Diverse {
    fn schema_name() -> Cow<'static, str> {
        "Diversity".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let diversity = json_schema!({ "type": "number", "minimum": 0, "maximum": 1 });
        let keys = json_schema!({
            "title": "DiversityOptions",
            "type": "object",
            "properties": { "column": { "type": "string" }, "diversity": diversity },
            "additionalProperties": false,
        });
        json_schema!({
            "description": "How much rows should differ, from 0 to 1. `true` is 0.5.",
            "anyOf": [{ "type": "boolean" }, diversity, keys],
        })
    }
}
