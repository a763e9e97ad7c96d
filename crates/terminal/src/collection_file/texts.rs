//! The entries of `texts`: text indexes.

use serde::de::{Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use vicinal_client::TextSpec;
use vicinal_types::limits::TEXT_WEIGHT_MAX;

#[derive(Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct TextEntry {
    pub(super) name: String,
    #[serde(deserialize_with = "weighted")]
    columns: Vec<(String, u32)>,
    language: Option<String>,
    split: Option<Split>,
    accents: Option<Accents>,
    positions: Option<bool>,
    k1: Option<f32>,
    b: Option<f32>,
}

#[derive(Debug, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Split {
    Words,
    Code,
}

#[derive(Debug, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Accents {
    Fold,
    Keep,
}

impl TextEntry {
    /// The columns with their weights, in the file's order.
    pub(super) fn columns(&self) -> &[(String, u32)] {
        &self.columns
    }

    pub(super) fn spec(&self) -> TextSpec {
        let mut spec = TextSpec::new(&self.name);
        for (name, weight) in &self.columns {
            spec = spec.weighted_column(name, *weight);
        }
        if let Some(language) = &self.language {
            spec = spec.language(language.to_lowercase());
        }
        if self.split == Some(Split::Code) {
            spec = spec.split_code();
        }
        if self.accents == Some(Accents::Keep) {
            spec = spec.keep_accents();
        }
        if self.positions == Some(false) {
            spec = spec.without_positions();
        }
        if let Some(k1) = self.k1 {
            spec = spec.k1(k1);
        }
        if let Some(b) = self.b {
            spec = spec.b(b);
        }
        spec
    }
}

fn weighted<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<(String, u32)>, D::Error> {
    from.deserialize_any(Weighted)
}

struct Weighted;

impl<'de> Visitor<'de> for Weighted {
    type Value = Vec<(String, u32)>;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("columns like [title, body] or { title: 2, body: 1 }")
    }

    fn visit_str<E: Error>(self, name: &str) -> Result<Self::Value, E> {
        Ok(vec![(name.to_owned(), 1)])
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut names: A) -> Result<Self::Value, A::Error> {
        let mut columns = Vec::new();
        while let Some(name) = names.next_element()? {
            columns.push((name, 1));
        }
        Ok(columns)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut weights: A) -> Result<Self::Value, A::Error> {
        let mut columns = Vec::new();
        while let Some((name, weight)) = weights.next_entry::<String, u32>()? {
            if !(1..=TEXT_WEIGHT_MAX.into()).contains(&weight) {
                return Err(Error::custom(format!(
                    "weight {weight} of `{name}` is not between 1 and {TEXT_WEIGHT_MAX}"
                )));
            }
            columns.push((name, weight));
        }
        Ok(columns)
    }
}
