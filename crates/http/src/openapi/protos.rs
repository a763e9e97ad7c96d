//! The schemas of protobuf's messages, from their descriptors and comments.

use crate::messages::descriptor;
use prost_reflect::{FieldDescriptor, FileDescriptor, Kind, MessageDescriptor};
use serde_json::{Map, Value, json};

const SCHEMAS: &str = "#/components/schemas/";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Spelling {
    /// The JSON of protobuf. Requests may leave out any field.
    Wire,
    /// That of [`Plain`](crate::messages::Plain), which only answers have.
    Plain,
}

/// The schemas that were referred to, by name.
#[derive(Default)]
pub(super) struct Protos {
    pub(super) schemas: Map<String, Value>,
}

impl Protos {
    /// Adds the schemas of the plain messages that a part of the document refers to.
    pub(super) fn add_plain_ones_of(&mut self, part: &Value) {
        match part {
            Value::Array(items) => items.iter().for_each(|item| self.add_plain_ones_of(item)),
            Value::Object(keys) => keys.values().for_each(|value| self.add_plain_ones_of(value)),
            Value::String(text) => {
                if let Some(name) =
                    text.strip_prefix(SCHEMAS).and_then(|of| of.strip_prefix("plain."))
                {
                    self.message(&descriptor(name), Spelling::Plain);
                }
            }
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }

    /// Refers to the schema of a message, and adds it if it is new.
    pub(super) fn message(&mut self, message: &MessageDescriptor, spelling: Spelling) -> Value {
        let name = match spelling {
            Spelling::Wire => message.full_name().to_owned(),
            Spelling::Plain => format!("plain.{}", message.name()),
        };
        if !self.schemas.contains_key(&name) {
            // A message may hold itself.
            self.schemas.insert(name.clone(), Value::Null);
            let schema = self.object(message, spelling);
            self.schemas.insert(name.clone(), schema);
        }
        json!({ "$ref": format!("{SCHEMAS}{name}") })
    }

    fn object(&mut self, message: &MessageDescriptor, spelling: Spelling) -> Value {
        let (file, mut properties, mut required) = (message.parent_file(), Map::new(), Vec::new());
        for field in message.fields() {
            let name = if spelling == Spelling::Wire { field.json_name() } else { field.name() };
            let schema = described(self.field(&field, spelling), comment(&file, field.path()));
            properties.insert(name.to_owned(), schema);
            if spelling == Spelling::Plain && !field.supports_presence() {
                required.push(name.to_owned());
            }
        }
        let mut schema = json!({ "type": "object", "properties": properties });
        match spelling {
            Spelling::Wire => schema["additionalProperties"] = false.into(),
            Spelling::Plain => schema["required"] = required.into(),
        }
        described(schema, comment(&file, message.path()))
    }

    fn field(&mut self, field: &FieldDescriptor, spelling: Spelling) -> Value {
        let kind = field.kind();
        if let Some(entry) = kind.as_message().filter(|_| field.is_map()) {
            let values = self.single(&entry.map_entry_value_field().kind(), spelling);
            return json!({ "type": "object", "additionalProperties": values });
        }
        let single = self.single(&kind, spelling);
        if field.is_list() { json!({ "type": "array", "items": single }) } else { single }
    }

    fn single(&mut self, kind: &Kind, spelling: Spelling) -> Value {
        let long = |format: &str, pattern: &str| match spelling {
            Spelling::Wire => json!({ "type": "string", "format": format, "pattern": pattern }),
            Spelling::Plain => json!({ "type": "integer", "format": format }),
        };
        match kind {
            Kind::Double => json!({ "type": "number", "format": "double" }),
            Kind::Float => json!({ "type": "number", "format": "float" }),
            Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => {
                json!({ "type": "integer", "format": "int32" })
            }
            Kind::Uint32 | Kind::Fixed32 => {
                json!({ "type": "integer", "minimum": 0, "maximum": u32::MAX })
            }
            Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => long("int64", "^-?[0-9]{1,19}$"),
            Kind::Uint64 | Kind::Fixed64 => long("uint64", "^[0-9]{1,20}$"),
            Kind::Bool => json!({ "type": "boolean" }),
            Kind::String => json!({ "type": "string" }),
            Kind::Bytes => {
                json!({ "type": "string", "format": "byte", "contentEncoding": "base64" })
            }
            Kind::Message(message) => self.message(message, spelling),
            Kind::Enum(names) => {
                let (file, values) = (names.parent_file(), Vec::from_iter(names.values()));
                let lines = values.iter().map(|of| (of.name(), comment(&file, of.path())));
                let lines = lines.filter(|(_, about)| !about.is_empty());
                let lines: String =
                    lines.map(|(name, about)| format!("\n- `{name}`: {about}")).collect();
                let schema = json!({ "type": "string", "enum": Value::from_iter(values.iter().map(|of| of.name())) });
                let about = comment(&file, names.path()) + &lines;
                self.schemas.insert(names.full_name().to_owned(), described(schema, about));
                json!({ "$ref": format!("{SCHEMAS}{}", names.full_name()) })
            }
        }
    }
}

fn described(mut schema: Value, about: String) -> Value {
    if !about.is_empty() {
        schema["description"] = about.into();
    }
    schema
}

/// The comment above the element at a path of a file, in one line.
pub(super) fn comment(file: &FileDescriptor, path: &[i32]) -> String {
    let mut places =
        file.file_descriptor_proto().source_code_info.iter().flat_map(|of| &of.location);
    let text = places.find(|place| place.path == path).map_or("", |place| place.leading_comments());
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}
