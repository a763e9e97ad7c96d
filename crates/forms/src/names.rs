//! Names in any letter case, and the parts of messages about faults.

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::de::{self, DeserializeOwned};
use serde::{Deserialize, Deserializer};
use std::borrow::Cow;
use std::fmt::Display;
use vicinal_types::Error;

/// The characters of a wrong value that a message shows.
pub const SHOWN_MAX: usize = 40;

/// One of some names in lower case. A request may spell it in any case.
#[derive(Clone, Copy, Debug, Default)]
pub struct AnyCase<T>(pub T);

impl<'de, T: DeserializeOwned> Deserialize<'de> for AnyCase<T> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let name = shown(&String::deserialize(from)?).to_lowercase();
        T::deserialize(de::value::StringDeserializer::new(name)).map(Self)
    }
}

impl<T: JsonSchema> JsonSchema for AnyCase<T> {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        T::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        generator.subschema_for::<T>()
    }
}

/// A fault with its place.
pub fn at(place: impl Display, reason: impl Display) -> Error {
    let place = place.to_string();
    Error::invalid(format!("{place}{}{reason}", if place.is_empty() { "" } else { ": " }))
}

/// The start of a text, for a message.
pub fn shown(text: &str) -> String {
    match text.char_indices().nth(SHOWN_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
