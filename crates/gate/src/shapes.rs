//! Predicts the memory of a protobuf message before it is decoded.
//!
//! Two bytes on the wire can become a struct of hundreds. The prediction comes from the descriptors,
//! so it covers every field without a word about it.

use crate::watch::spend;
use prost::Message as _;
use prost::encoding::{WireType, decode_key, decode_varint};
use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{DescriptorProto, FieldDescriptorProto, FileDescriptorSet};
use std::collections::HashMap;
use vicinal_types::limits::MESSAGE_DEPTH_MAX;

/// Bytes of a list, a text or a map that holds nothing, and of the smallest allocation.
const HANDLE_BYTES: usize = 32;

/// Bytes of a number, at most.
const NUMBER_BYTES: usize = 8;

/// The messages of a protocol.
pub struct Shapes {
    messages: Vec<Vec<Field>>,
    /// The request of each method, by `Service.Method`.
    requests: HashMap<String, Shape>,
}

/// A message of some [`Shapes`].
#[derive(Clone, Copy, Debug)]
pub struct Shape(usize);

/// What a handler makes of a field of bytes or text.
#[derive(Clone, Copy)]
pub enum Content {
    /// It decodes the message of this full name.
    Message(&'static str),
    /// It builds up to so many bytes for each one.
    Times(usize),
}

struct Field {
    name: String,
    number: u32,
    /// Bytes of each occurrence, beyond those of the message that has the field.
    bytes: usize,
    /// Whether it holds texts, or bytes for each of many rows.
    is_text: bool,
    inside: Inside,
}

/// What a message will become.
#[derive(Default)]
pub(crate) struct Weight<'a> {
    /// The bytes that decoding builds, beyond copies of the message's own.
    pub(crate) built_bytes: usize,
    /// The bytes of its longest text, and that field's name.
    pub(crate) longest_text: (usize, &'a str),
}

#[derive(Clone, Copy)]
enum Inside {
    Message(Shape),
    /// Numbers that take one byte or more each.
    Varints,
    /// So many bytes for each byte.
    Times(usize),
}

/// A field as it is on the wire.
pub(crate) enum Value<'a> {
    Varint(u64),
    Bytes(&'a [u8]),
}

/// All messages, by their full names with a leading dot.
struct Named<'a>(Vec<(String, &'a DescriptorProto)>);

/// The refusal of a message that could not be decoded for its depth. prost tells that cause only in
/// its text, behind the field of every level.
pub fn too_deep(error: &prost::DecodeError) -> Option<String> {
    error.to_string().ends_with("recursion limit reached").then(|| {
        format!(
            "the request is nested deeper than {MESSAGE_DEPTH_MAX} levels, the recursion limit of protobuf"
        )
    })
}

impl Shapes {
    /// `contents` names fields as `Message.field`, after any part of the package.
    ///
    /// # Panics
    /// If the descriptors cannot be read, or lack a name of `contents`.
    pub fn new(descriptors: &[u8], contents: &[(&str, Content)]) -> Self {
        let files = FileDescriptorSet::decode(descriptors).expect("the build has made them").file;
        let mut named = Named(Vec::new());
        files.iter().for_each(|of| named.add(&format!(".{}", of.package()), &of.message_type));
        let mut found = 0;
        let mut field = |owner: &str, field: &FieldDescriptorProto| {
            let name = format!("{owner}.{}", field.name());
            let content = contents.iter().find(|(end, _)| name.ends_with(&format!(".{end}")));
            found += usize::from(content.is_some());
            named.field(field, content.map(|(_, content)| *content))
        };
        let messages = named
            .0
            .iter()
            .map(|(name, message)| Vec::from_iter(message.field.iter().map(|of| field(name, of))));
        let messages = messages.collect();
        assert_eq!(found, contents.len(), "each content is of one field");
        let requests = files.iter().flat_map(|file| &file.service).flat_map(|service| {
            let name = |method: &str| format!("{}.{method}", service.name());
            Vec::from_iter(
                service.method.iter().map(|of| (name(of.name()), named.shape(of.input_type()))),
            )
        });
        Self { messages, requests: requests.collect() }
    }

    /// The request of a method, which is named `Service.Method`.
    pub fn request(&self, method: &str) -> Option<Shape> {
        self.requests.get(method).copied()
    }

    /// The number of a message's field, and the message within it if it holds one.
    pub(crate) fn field(&self, shape: Shape, name: &str) -> Option<(u32, Option<Shape>)> {
        let field = self.messages[shape.0].iter().find(|field| field.name == name)?;
        Some((
            field.number,
            if let Inside::Message(inner) = field.inside { Some(inner) } else { None },
        ))
    }

    /// A damaged message counts up to its damage, where the decoder stops too. The walk also ends when its
    /// request is no longer wanted, so [look](crate::look) before you trust the weight.
    pub(crate) fn weight(&self, shape: Shape, message: &[u8]) -> Weight<'_> {
        let mut weight = Weight::default();
        let _is_whole = self.walk(shape, message, MESSAGE_DEPTH_MAX, &mut weight);
        weight
    }

    fn walk<'a>(
        &'a self,
        shape: Shape,
        mut rest: &[u8],
        levels: usize,
        weight: &mut Weight<'a>,
    ) -> Option<()> {
        while !rest.is_empty() {
            spend(0).ok()?;
            let (number, value) = Value::next(&mut rest)?;
            let value = if let Value::Bytes(bytes) = value { bytes } else { &[] };
            let field = self.messages[shape.0].iter().find(|of| of.number == number);
            let Some(field) = field else { continue };
            if field.is_text && value.len() > weight.longest_text.0 {
                weight.longest_text = (value.len(), &field.name);
            }
            let bytes = &mut weight.built_bytes;
            *bytes += field.bytes;
            match field.inside {
                // Damage within does not end the walk: it may lie in a group, or in plain bytes.
                Inside::Message(inner) if levels > 0 => {
                    _ = self.walk(inner, value, levels - 1, weight)
                }
                Inside::Message(_) => {}
                Inside::Varints => {
                    *bytes += NUMBER_BYTES * value.iter().filter(|byte| **byte < 0x80).count();
                }
                Inside::Times(times) => *bytes += times * value.len(),
            }
        }
        Some(())
    }
}

impl<'a> Value<'a> {
    /// Takes the next field and its number off a message. None at the end, or at damage.
    pub(crate) fn next(rest: &mut &'a [u8]) -> Option<(u32, Self)> {
        let (number, wire) = decode_key(rest).ok()?;
        let len = match wire {
            WireType::Varint => return Some((number, Self::Varint(decode_varint(rest).ok()?))),
            WireType::LengthDelimited => usize::try_from(decode_varint(rest).ok()?).ok()?,
            WireType::SixtyFourBit => 8,
            WireType::ThirtyTwoBit => 4,
            // The decoder skips a group. Counting its fields errs on the safe side.
            WireType::StartGroup | WireType::EndGroup => 0,
        };
        Some((number, Self::Bytes(rest.split_off(..len)?)))
    }
}

impl<'a> Named<'a> {
    fn add(&mut self, scope: &str, messages: &'a [DescriptorProto]) {
        for message in messages {
            let name = format!("{scope}.{}", message.name());
            self.add(&name, &message.nested_type);
            self.0.push((name, message));
        }
    }

    fn shape(&self, name: &str) -> Shape {
        Shape(self.0.iter().position(|(own, _)| own == name).expect("a message of the descriptors"))
    }

    fn field(&self, field: &FieldDescriptorProto, content: Option<Content>) -> Field {
        let inside = match (content, field.r#type()) {
            (Some(Content::Message(name)), _) => Inside::Message(self.shape(name)),
            (Some(Content::Times(times)), _) => Inside::Times(times),
            (None, Type::Message) => Inside::Message(self.shape(field.type_name())),
            (None, Type::String | Type::Bytes | Type::Bool) => Inside::Times(0),
            (None, Type::Float | Type::Fixed32 | Type::Sfixed32) => Inside::Times(0),
            (None, Type::Double | Type::Fixed64 | Type::Sfixed64) => Inside::Times(0),
            (None, _) => Inside::Varints,
        };
        let is_repeated = field.label() == Label::Repeated;
        let bytes = if is_repeated { self.value_bytes(field, &mut Vec::new()) } else { 0 };
        Field {
            name: field.name().to_owned(),
            number: field.number().cast_unsigned(),
            bytes,
            is_text: field.r#type() == Type::String || is_repeated && field.r#type() == Type::Bytes,
            inside,
        }
    }

    /// The size of one value. A message within itself is behind a pointer.
    fn value_bytes(&self, field: &FieldDescriptorProto, around: &mut Vec<usize>) -> usize {
        if field.r#type() != Type::Message {
            let is_text = matches!(field.r#type(), Type::String | Type::Bytes);
            return if is_text { HANDLE_BYTES } else { NUMBER_BYTES };
        }
        let Shape(at) = self.shape(field.type_name());
        if around.contains(&at) {
            return NUMBER_BYTES;
        }
        around.push(at);
        let message = self.0[at].1;
        let (mut plain, mut choices) = (0, vec![0; message.oneof_decl.len()]);
        for field in &message.field {
            let is_list = field.label() == Label::Repeated;
            let bytes = if is_list { HANDLE_BYTES } else { self.value_bytes(field, around) };
            match field.oneof_index.and_then(|at| choices.get_mut(usize::try_from(at).ok()?)) {
                Some(largest) => *largest = bytes.max(*largest),
                None => plain += bytes,
            }
        }
        around.pop();
        plain + choices.iter().map(|largest| largest + NUMBER_BYTES).sum::<usize>()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_api::v1;

    #[test]
    fn the_prediction_is_near_what_is_built() {
        let shapes = Shapes::new(vicinal_api::DESCRIPTORS, &[]);
        let check = |request: v1::SearchBatchRequest, bytes: usize| {
            let shape = shapes.request("Search.SearchBatch").expect("a method");
            let predicted = shapes.weight(shape, &request.encode_to_vec()).built_bytes;
            assert!((bytes..=2 * bytes).contains(&predicted), "{predicted} for {bytes}");
        };
        let inputs = vec![v1::Query::default(); 1_000];
        let queries = vec![v1::Query { inputs, ..Default::default() }];
        check(
            v1::SearchBatchRequest { queries, ..Default::default() },
            1_001 * size_of::<v1::Query>(),
        );
        let columns = vec![String::new(); 1_000];
        check(
            v1::SearchBatchRequest { columns, ..Default::default() },
            1_000 * size_of::<String>(),
        );
    }

    #[test]
    fn the_longest_text_is_found_at_any_depth_and_plain_bytes_are_none() {
        let shapes = Shapes::new(vicinal_api::DESCRIPTORS, &[]);
        let inputs = vec![v1::Query { name: "a".repeat(20), ..Default::default() }];
        let request = v1::SearchRequest {
            collection: "c".repeat(10),
            query: Some(v1::Query { inputs, ..Default::default() }),
            round: vec![0; 30],
            ..Default::default()
        };
        let shape = shapes.request("Search.Search").expect("a method");
        assert_eq!(shapes.weight(shape, &request.encode_to_vec()).longest_text, (20, "name"));
    }
}
