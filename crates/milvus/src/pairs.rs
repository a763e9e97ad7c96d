//! Lists of keys and values, in which Milvus sends all parameters.

use crate::failure::{Failure, Outcome};
use crate::proto::common::KeyValuePair;

/// Each property that a request sets or deletes is compared with all that are stored.
const PROPERTIES_MAX: usize = 1_024;

/// Refuses a request that sets or deletes too many properties.
pub(crate) fn check_count(count: usize) -> Outcome<()> {
    if count <= PROPERTIES_MAX {
        return Ok(());
    }
    Err(Failure::invalid(format!(
        "the request has {count} properties, the limit is {PROPERTIES_MAX}"
    )))
}

pub(crate) fn get<'a>(pairs: &'a [KeyValuePair], key: &str) -> Option<&'a str> {
    pairs.iter().find(|pair| pair.key == key).map(|pair| pair.value.as_str())
}

pub(crate) fn pair(key: &str, value: impl ToString) -> KeyValuePair {
    KeyValuePair { key: key.to_owned(), value: value.to_string() }
}

/// Reads a boolean as Go does. Python's clients send `True`.
pub(crate) fn flag(text: &str) -> Option<bool> {
    match text {
        "1" | "t" | "T" | "true" | "True" | "TRUE" => Some(true),
        "0" | "f" | "F" | "false" | "False" | "FALSE" => Some(false),
        _ => None,
    }
}

pub(crate) fn is_set(pairs: &[KeyValuePair], key: &str) -> bool {
    get(pairs, key).and_then(flag) == Some(true)
}

/// Replaces the key's value in its place, or adds the pair.
pub(crate) fn set(pairs: &mut Vec<KeyValuePair>, new: KeyValuePair) {
    match pairs.iter_mut().find(|pair| pair.key == new.key) {
        Some(old) => *old = new,
        None => pairs.push(new),
    }
}
