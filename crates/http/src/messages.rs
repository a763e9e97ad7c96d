//! The messages of gRPC as JSON, by their descriptors.

use crate::content::Watched;
use crate::costs::{broken, charge_dynamic, charged_json};
use crate::json::{Parts, described, parse_error};
use prost::Message;
use prost_reflect::{
    DescriptorPool, DynamicMessage, MessageDescriptor, MethodDescriptor, SerializeOptions, Value,
};
use serde::{Serialize, Serializer};
use std::io::BufReader;
use std::sync::LazyLock;
use vicinal_gate::{Rpc, look};
use vicinal_service::SearchMemory;
use vicinal_types::{Error, Result};

/// So many values take some tens of milliseconds. A body with more is read through [`Watched`], which is slower.
pub(crate) const UNWATCHED_VALUES_MAX: usize = 50_000;

pub(crate) static POOL: LazyLock<DescriptorPool> = LazyLock::new(|| {
    DescriptorPool::decode(vicinal_api::DESCRIPTORS).expect("the build has checked the descriptors")
});

/// A message in the spelling of the short paths: fields as the API names them, and integers as
/// numbers. It is for counts, sizes and times, which stay below 2^53.
pub(crate) struct Plain(DynamicMessage);

impl Plain {
    /// `name` is the message's name without its package.
    pub(crate) fn of(name: &str, message: &impl Message) -> Self {
        let mut dynamic = DynamicMessage::new(descriptor(name));
        dynamic.transcode_from(message).expect("the name is that of the message");
        Self(dynamic)
    }
}

/// Declares types that stand only for the schemas of [`Plain`] messages.
macro_rules! plain_schemas {
    ($($kind:ident = $message:literal;)+) => {$(
        pub(super) struct $kind;

        impl schemars::JsonSchema for $kind {
            fn inline_schema() -> bool {
                true
            }

            fn schema_name() -> std::borrow::Cow<'static, str> {
                $message.into()
            }

            fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
                $crate::messages::plain_schema($message)
            }
        }
    )+};
}

pub(crate) use plain_schemas;

/// Refers to the schema of a [`Plain`] message.
pub(crate) fn plain_schema(message: &str) -> schemars::Schema {
    schemars::Schema::new_ref(format!("#/components/schemas/plain.{message}"))
}

impl Serialize for Plain {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let options = SerializeOptions::new().skip_default_fields(false);
        let options = options.use_proto_field_name(true).stringify_64_bit_integers(false);
        self.0.serialize_with_options(to, &options)
    }
}

pub(crate) fn descriptor(name: &str) -> MessageDescriptor {
    POOL.get_message_by_name(&format!("vicinal.v1.{name}")).expect("a message of the API")
}

pub(crate) fn method(rpc: Rpc) -> MethodDescriptor {
    let (service, name) = rpc.name().split_once('.').expect("an RPC of ours");
    let service = POOL.get_service_by_name(&format!("vicinal.v1.{service}"));
    let method = service.and_then(|service| service.methods().find(|of| of.name() == name));
    method.expect("a test holds the gate's table against the descriptors")
}

/// Encodes a request that came as JSON. A write that names no request id gets this one.
pub(crate) fn encode(kind: MessageDescriptor, text: &[u8], request_id: &[u8]) -> Result<Vec<u8>> {
    let has_many =
        text.len() > UNWATCHED_VALUES_MAX && Parts::of(text)?.items > UNWATCHED_VALUES_MAX;
    let mut message = if has_many {
        parse(kind, serde_json::Deserializer::from_reader(BufReader::new(Watched(text))))?
    } else {
        parse(kind, serde_json::Deserializer::from_slice(text))?
    };
    look()?;
    if !request_id.is_empty()
        && let Some(Value::Message(options)) = message.get_field_by_name_mut("options")
        && let Some(Value::Bytes(own)) = options.get_field_by_name_mut("request_id")
        && own.is_empty()
    {
        *own = request_id.to_vec().into();
    }
    let encoded = message.encode_to_vec();
    look()?;
    Ok(encoded)
}

fn parse<'a>(
    kind: MessageDescriptor,
    mut from: serde_json::Deserializer<impl serde_json::de::Read<'a>>,
) -> Result<DynamicMessage> {
    let mut track = serde_path_to_error::Track::new();
    let tracked = serde_path_to_error::Deserializer::new(&mut from, &mut track);
    let message = DynamicMessage::deserialize(kind, tracked).map_err(|error| {
        let (path, error) = (described(&track.path()), parse_error(&error));
        Error::invalid(if path.is_empty() { error } else { format!("{path}: {error}") })
    })?;
    from.end().map_err(|error| Error::invalid(parse_error(&error)))?;
    Ok(message)
}

/// A message in protobuf's own JSON.
struct Wire(DynamicMessage);

impl Serialize for Wire {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        self.0.serialize_with_options(to, &SerializeOptions::new().skip_default_fields(false))
    }
}

/// Like [`decode`], for an answer that may be too large for the memory of its request.
pub(crate) fn decode_charged(
    kind: MessageDescriptor,
    encoded: &[u8],
    memory: &SearchMemory,
) -> Result<Vec<u8>> {
    charge_dynamic(&kind, encoded, memory)?;
    let message =
        DynamicMessage::decode(kind, encoded).map_err(|error| broken().caused_by(error))?;
    charged_json(&Wire(message), memory)
}

/// An encoded answer as a line of protobuf's JSON.
pub(crate) fn decode(kind: MessageDescriptor, encoded: &[u8]) -> Result<Vec<u8>> {
    let message = DynamicMessage::decode(kind, encoded).map_err(|of| broken().caused_by(of))?;
    let mut text = Vec::with_capacity(2 * encoded.len() + 128);
    serde_json::to_writer(&mut text, &Wire(message)).map_err(|error| broken().caused_by(error))?;
    text.push(b'\n');
    Ok(text)
}
