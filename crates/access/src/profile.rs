//! The roles and claims of a user, key or token.

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use std::collections::BTreeMap;
use vicinal_filter::Value;

/// Values that row rules use, by name.
pub type Claims = BTreeMap<String, Value>;

/// The roles and claims of a user, key or token.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Profile {
    /// Names of roles.
    pub roles: Vec<String>,
    /// Values for their row rules.
    pub claims: Claims,
}

/// Converts JSON to a claim. Null, objects, nested lists and integers beyond int64 have no
/// counterpart in filters. Rounding such an integer could give two tenants the same claim.
pub fn claim_of_json(json: &Json) -> Option<Value> {
    match json {
        Json::Bool(value) => Some(Value::Bool(*value)),
        Json::Number(number) => number.as_i64().map(Value::Int).or_else(|| {
            number.as_f64().filter(|float| float.abs() < i64::MAX as f64).map(Value::Float)
        }),
        Json::String(text) => Some(Value::Text(text.clone())),
        Json::Array(items) if !items.iter().any(Json::is_array) => {
            items.iter().map(claim_of_json).collect::<Option<_>>().map(Value::List)
        }
        Json::Array(_) | Json::Null | Json::Object(_) => None,
    }
}
