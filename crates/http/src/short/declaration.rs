//! A collection's declaration in JSON.

use super::Target;
use crate::json::{Raw, at, entries, read, shown};
use crate::rows::scalar;
use serde::de::{Error as _, IntoDeserializer as _};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use vicinal_api::v1;
use vicinal_types::{IndexSpec, Result, limits};

pub(super) type Declaration = vicinal_forms::Declaration<Raw, Index>;

/// The value of `index`.
pub(super) struct Index(v1::IndexSpec);

/// The database, and the declaration as a message.
pub(super) fn message(
    mut declaration: Declaration,
    target: &Target,
) -> Result<(String, v1::CollectionSpec)> {
    let database = agreed("database", declaration.database.take(), &target.database)?;
    let name = agreed("collection", declaration.collection.take(), &target.collection)?;
    if name.is_empty() {
        return Err(at("collection", "it is missing; give the new collection's name"));
    }
    Ok((database, declaration.message(name, |default, kind| scalar(&default, kind))?))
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

impl<'de> Deserialize<'de> for Index {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        index_of(&Raw::deserialize(from)?).map(Self).map_err(D::Error::custom)
    }
}

impl From<Index> for v1::IndexSpec {
    fn from(Index(index): Index) -> Self {
        index
    }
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
    Ok(v1::IndexSpec { dimensions: has_dimensions.then_some(index.dimensions), ..index.into() })
}
