//! The entries of `texts`: text indexes.

use crate::names::shown;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use vicinal_api::v1;
use vicinal_types::limits::{COLUMNS_MAX, TEXT_WEIGHT_MAX};

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct TextIndex {
    pub(super) name: String,
    /// A list of string columns, or each with how often its words count.
    #[schemars(schema_with = "weights_schema")]
    columns: Weighted,
    /// The language whose stems are taken, such as `english`. Default: `none`.
    #[serde(default)]
    #[schemars(with = "String", extend("default" = ""))]
    language: Option<String>,
    /// `words`, the default, or `code`.
    #[serde(default)]
    #[schemars(with = "String", extend("default" = ""))]
    split: Option<String>,
    /// `fold`, the default, or `keep`.
    #[serde(default)]
    #[schemars(with = "String", extend("default" = ""))]
    accents: Option<String>,
    /// Whether phrases can be searched. Default: true.
    positions: Option<bool>,
    /// How much the repeats of a word count. Default: 1.2.
    k1: Option<f32>,
    /// How much a row's length counts. Default: 0.75.
    b: Option<f32>,
}

/// The columns of a text index.
struct Weighted(Vec<v1::TextColumn>);

impl TextIndex {
    pub(super) fn message(self) -> v1::TextIndex {
        let Self { name, columns: Weighted(columns), language, split, accents, positions, k1, b } =
            self;
        let [language, split, accents] =
            [language, split, accents].map(|name| name.unwrap_or_default().to_lowercase());
        v1::TextIndex { name, columns, language, split, accents, positions, k1, b }
    }
}

impl Weighted {
    fn with<E: Error>(mut self, name: String, weight: u32) -> Result<Self, E> {
        if !(1..=TEXT_WEIGHT_MAX.into()).contains(&weight) {
            let name = shown(&name);
            return Err(E::custom(format!(
                "weight {weight} of `{name}` is not between 1 and {TEXT_WEIGHT_MAX}"
            )));
        }
        if self.0.len() == COLUMNS_MAX {
            return Err(E::custom(format!("it has more than {COLUMNS_MAX} columns, the limit")));
        }
        self.0.push(v1::TextColumn { name, weight });
        Ok(self)
    }
}

impl<'de> Deserialize<'de> for Weighted {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(Self(Vec::new()))
    }
}

impl<'de> Visitor<'de> for Weighted {
    type Value = Self;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("columns like [title, body] or { title: 2, body: 1 }")
    }

    fn visit_str<E: Error>(self, name: &str) -> Result<Self, E> {
        self.with(name.to_owned(), 1)
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut names: A) -> Result<Self, A::Error> {
        while let Some(name) = names.next_element()? {
            self = self.with(name, 1)?;
        }
        Ok(self)
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut weights: A) -> Result<Self, A::Error> {
        while let Some((name, weight)) = weights.next_entry()? {
            self = self.with(name, weight)?;
        }
        Ok(self)
    }
}

fn weights_schema(_: &mut SchemaGenerator) -> Schema {
    json_schema!({ "anyOf": [
        { "type": "array", "items": { "type": "string" } },
        { "type": "object", "additionalProperties": { "type": "integer", "minimum": 1 } },
    ] })
}
