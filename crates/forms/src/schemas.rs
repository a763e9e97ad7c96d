//! How OpenAPI describes the values whose types depend on a collection.

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use std::borrow::Cow;

/// The values of the `{names}` in a condition.
pub type Parameters = Option<ParameterValues>;

/// Types that stand only for their schema.
macro_rules! schemas {
    ($($name:ident as $title:literal, $schema:expr;)+) => {$(
        /// Stands for a schema.
        pub struct $name;

        impl JsonSchema for $name {
            fn schema_name() -> Cow<'static, str> {
                $title.into()
            }

            fn inline_schema() -> bool {
                $title.is_empty()
            }

            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                $schema
            }
        }
    )+};
}

schemas! {
    Id as "Id", json_schema!({ "type": ["string", "integer"] });
    Integer as "Unsigned", json_schema!({ "type": ["string", "integer"], "pattern": "^[0-9]+$", "minimum": 0 });
    AnyValue as "", json_schema!({});
    AnyRow as "Row", json_schema!({
        "description": "The values of a row under the names of their columns, and its `id`.",
        "type": "object",
        "additionalProperties": true,
    });
    Vector as "Vector", json_schema!({
        "description": "Numbers, base64 of little-endian f32 or of bytes, a list of these, or a sparse vector.",
        "anyOf": [
            { "type": "array", "items": { "type": "number" } },
            { "type": "string", "contentEncoding": "base64" },
            {
                "type": "array",
                "items": { "anyOf": [
                    { "type": "array", "items": { "type": "number" } },
                    { "type": "string", "contentEncoding": "base64" },
                ] },
            },
            {
                "title": "SparseVector",
                "type": "object",
                "properties": {
                    "indices": { "type": "array", "items": { "type": "integer", "minimum": 0 } },
                    "values": { "type": "array", "items": { "type": "number" } },
                },
                "required": ["indices", "values"],
            },
            { "title": "SparseWeights", "type": "object", "additionalProperties": { "type": "number" } },
        ],
    });
    Examples as "Examples", json_schema!({
        "description": "An id, or a list of ids and vectors. A text among them is an id.",
        "anyOf": [
            { "type": "string" },
            { "type": "integer" },
            { "type": "array", "items": {} },
        ],
    });
    // The values have no type, since some generators drop `array` and `object` from a list of types.
    ParameterValues as "Parameters", json_schema!({
        "description": "Each is a bool, a number, a text, `{\"timestamp\": TEXT}`, or a list of these.",
        "type": "object",
        "additionalProperties": {},
    });
}
