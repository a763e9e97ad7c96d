//! The entries of `texts`: text indexes.

use crate::names::shown;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::Value;
use std::collections::BTreeMap;
use vicinal_api::v1;
use vicinal_types::PlainJson;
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
    #[schemars(with = "String")]
    language: Option<String>,
    /// `words`, the default, `code` or `products`.
    #[serde(default)]
    #[schemars(with = "String")]
    split: Option<String>,
    /// `fold`, the default, or `keep`.
    #[serde(default)]
    #[schemars(with = "String")]
    accents: Option<String>,
    /// Whether phrases can be searched. Default: true.
    positions: Option<bool>,
    /// How much the repeats of a word count. Default: 1.2.
    k1: Option<f32>,
    /// How much a row's length counts. Default: 0.75.
    b: Option<f32>,
    /// Signs that count as letters, such as `+#`. Left out, this and the following keep their values.
    symbols: Option<String>,
    /// A language such as `english`, a list, or both as `{ english: [etc] }`. `[]` is none.
    #[schemars(with = "Option<StopWordsForms>")]
    stop_words: Option<PlainJson>,
    /// Each is a list of words that find each other, or `{ nyc: [new york] }` for one way.
    #[schemars(with = "Option<Vec<SynonymForms>>")]
    synonyms: Option<Vec<PlainJson>>,
}

#[derive(JsonSchema)]
#[schemars(untagged, rename = "StopWords")]
#[expect(dead_code, reason = "it stands for a schema")]
enum StopWordsForms {
    Language(String),
    Words(Vec<String>),
    Both(BTreeMap<String, Vec<String>>),
}

#[derive(JsonSchema)]
#[schemars(untagged, rename = "Synonym")]
#[expect(dead_code, reason = "it stands for a schema")]
enum SynonymForms {
    Equal(Vec<String>),
    OneWay(BTreeMap<String, Vec<String>>),
}

/// The columns of a text index.
struct Weighted(Vec<v1::TextColumn>);

impl TextIndex {
    pub(super) fn message(self) -> Result<v1::TextIndex, String> {
        let Self {
            name,
            columns: Weighted(columns),
            language,
            split,
            accents,
            positions,
            k1,
            b,
            symbols,
            ..
        } = self;
        let [language, split, accents] =
            [language, split, accents].map(|name| name.unwrap_or_default().to_lowercase());
        let wrong = |what| format!("text index `{}` has {what}", shown(&name));
        let stop_words = self.stop_words.map(stop_words).transpose().map_err(wrong)?;
        let entries = self.synonyms.map(synonyms).transpose().map_err(wrong)?;
        let synonyms = entries.map(|entries| v1::Synonyms { entries });
        Ok(v1::TextIndex {
            name,
            columns,
            language,
            split,
            accents,
            positions,
            k1,
            b,
            symbols,
            stop_words,
            synonyms,
        })
    }
}

/// One word or a list. YAML reads `4` as a number, and some words as bools, which lose their spelling.
fn words(given: Value) -> Result<Vec<String>, &'static str> {
    let word = |word| match word {
        Value::String(word) => Ok(word),
        Value::Number(number) if !number.is_f64() => Ok(number.to_string()),
        Value::Number(_) | Value::Null | Value::Bool(_) | Value::Array(_) | Value::Object(_) => {
            Err("a stop word or a synonym that is no text; put it in quotes")
        }
    };
    if let Value::Array(all) = given {
        all.into_iter().map(word).collect()
    } else {
        Ok(vec![word(given)?])
    }
}

fn stop_words(PlainJson(given): PlainJson) -> Result<v1::StopWords, &'static str> {
    let (language, listed) = match given {
        Value::String(language) if language.eq_ignore_ascii_case("none") => Default::default(),
        Value::String(language) => (language, None),
        Value::Object(both) if both.len() == 1 => both
            .into_iter()
            .map(|(language, more)| (language, Some(more)))
            .next()
            .unwrap_or_default(),
        Value::Array(_) => (String::new(), Some(given)),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::Object(_) => {
            return Err("wrong `stop_words`; write english, [a, the] or { english: [etc] }");
        }
    };
    Ok(v1::StopWords { language, words: listed.map(words).transpose()?.unwrap_or_default() })
}

fn synonyms(given: Vec<PlainJson>) -> Result<Vec<v1::Synonym>, &'static str> {
    let mut all = Vec::new();
    for PlainJson(entry) in given {
        if let Value::Object(ways) = entry {
            for (word, also) in ways {
                all.push(v1::Synonym { words: vec![word], also: words(also)? });
            }
        } else {
            all.push(v1::Synonym { words: words(entry)?, also: Vec::new() });
        }
    }
    Ok(all)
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
