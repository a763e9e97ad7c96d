//! The demo's words as JSON, for the console of an empty server.

use super::open;
use super::words::Words;
use serde_json::{Value, json};

/// That of the manual, so that its examples work on the console's words.
const DECLARATION: &str = include_str!("../../../../../configs/collection.yaml");

/// The answer to `GET /v1/sample`.
pub(crate) fn sample() -> Result<Vec<u8>, String> {
    let words = open(None).and_then(Words::read).map_err(|failure| failure.to_string())?;
    let declaration: Value = vicinal_config::parse_yaml(DECLARATION)?;
    let columns = declaration["columns"].as_array().into_iter().flatten();
    let names: Vec<_> = columns.filter_map(|column| column["name"].as_str()).collect();
    let rows: Value = (0..words.len()).map(|row| words.object(row, &names)).collect();
    Ok(format!("{}\n", json!({ "declaration": declaration, "rows": rows })).into_bytes())
}
