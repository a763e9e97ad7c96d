//! How OpenAPI describes the values whose types depend on a collection.

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The values of the `{names}` in a condition.
pub type Parameters = Option<BTreeMap<String, Parameter>>;

/// Types that stand only for their schema. `$is_answer` tells whether an answer is described.
macro_rules! schemas {
    ($($name:ident as $title:literal, |$is_answer:pat_param| $schema:expr;)+) => {$(
        /// Stands for a schema.
        pub struct $name;

        impl JsonSchema for $name {
            fn schema_name() -> Cow<'static, str> {
                $title.into()
            }

            fn inline_schema() -> bool {
                $title.is_empty()
            }

            fn json_schema(generator: &mut SchemaGenerator) -> Schema {
                let $is_answer = generator.contract().is_serialize();
                $schema
            }
        }
    )+};
}

schemas! {
    Id as "", |is_answer| if is_answer {
        json_schema!({ "type": "string" })
    } else {
        json_schema!({ "type": ["string", "integer"] })
    };
    Integer as "", |is_answer| if is_answer {
        json_schema!({ "type": "string", "pattern": "^[0-9]+$" })
    } else {
        json_schema!({ "type": ["string", "integer"], "pattern": "^[0-9]+$", "minimum": 0 })
    };
    AnyValue as "", |_| json_schema!({});
    AnyRow as "Row", |_| json_schema!({
        "description": "The values of a row under the names of their columns, and its `id`.",
        "type": "object",
        "additionalProperties": true,
    });
    Vector as "Vector", |_| json_schema!({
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
                "type": "object",
                "properties": {
                    "indices": { "type": "array", "items": { "type": "integer", "minimum": 0 } },
                    "values": { "type": "array", "items": { "type": "number" } },
                },
                "required": ["indices", "values"],
            },
            { "type": "object", "additionalProperties": { "type": "number" } },
        ],
    });
    Examples as "Examples", |_| json_schema!({
        "description": "An id, or a list of ids and vectors. A text among them is an id.",
        "anyOf": [
            { "type": ["string", "integer"] },
            { "type": "array", "items": { "type": ["string", "integer", "array", "object"], "items": {} } },
        ],
    });
    Parameter as "", |_| json_schema!({
        "description": "A bool, a number, a text, `{\"timestamp\": TEXT}`, or a list of these.",
        "type": ["boolean", "number", "string", "object", "array"],
        "items": {},
    });
}
