//! Makes requests from descriptors, each with one field grown.

use prost::Message as _;
use prost::encoding::{WireType, encode_key, encode_varint};
use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{DescriptorProto, FieldDescriptorProto, FileDescriptorSet};
use std::any::Any;
use std::cell::RefCell;
use std::collections::BTreeMap;

/// The ways to fill so many bytes with a text: one word, one word again and again, and many words.
pub(super) const TEXTS: [fn(usize) -> String; 3] = [
    |bytes| "a".repeat(bytes),
    |bytes| "a ".repeat(bytes / 2),
    |bytes| made_once("words", bytes, || (0..bytes / 7).map(|at| format!("w{at:05x} ")).collect()),
];

/// Keeps what takes longer to make than the server takes to answer it.
pub(super) fn made_once<T: Any + Clone>(name: &str, bytes: usize, make: impl FnOnce() -> T) -> T {
    type Made = BTreeMap<(String, usize), Box<dyn Any>>;
    thread_local!(static MADE: RefCell<Made> = RefCell::default());
    MADE.with_borrow_mut(|all| {
        let made = all.entry((name.to_owned(), bytes)).or_insert_with(|| Box::new(make()));
        made.downcast_ref::<T>().expect("one type for a name").clone()
    })
}

/// A request that is made when it is sent.
pub(super) struct Grown {
    /// The path of the RPC.
    pub(super) path: String,
    pub(super) name: String,
    pub(super) make: Box<dyn Fn(usize) -> Vec<u8>>,
}

/// A message around the one that grows, and its field that leads on.
struct Step {
    message: String,
    number: i32,
}

struct Messages(BTreeMap<String, DescriptorProto>);

/// The requests for all RPCs of some descriptors.
pub(super) fn requests(descriptors: &[u8]) -> Vec<Grown> {
    let files = FileDescriptorSet::decode(descriptors).expect("descriptors").file;
    let (mut messages, mut all) = (Messages(BTreeMap::new()), Vec::new());
    files.iter().for_each(|file| messages.add(&format!(".{}", file.package()), &file.message_type));
    for (file, service) in files.iter().flat_map(|of| of.service.iter().map(move |it| (of, it))) {
        for method in &service.method {
            let path = format!("/{}.{}/{}", file.package(), service.name(), method.name());
            for (name, make) in messages.grow(method.input_type(), &mut Vec::new()) {
                all.push(Grown { path: path.clone(), name, make });
            }
        }
    }
    all
}

type Way = (String, Box<dyn Fn(usize) -> Vec<u8>>);

impl Messages {
    fn add(&mut self, scope: &str, messages: &[DescriptorProto]) {
        for message in messages {
            let name = format!("{scope}.{}", message.name());
            self.add(&name, &message.nested_type);
            self.0.insert(name, message.clone());
        }
    }

    /// The ways to grow a message. What gets it past the first checks comes before the grown field.
    fn grow(&self, name: &str, around: &mut Vec<Step>) -> Vec<Way> {
        let (fields, mut ways) = (&self.0[name].field, Vec::<Way>::new());
        let valid = Vec::from_iter(fields.iter().flat_map(valid_value));
        for field in fields {
            around.push(Step { message: name.to_owned(), number: field.number() });
            for (way, make) in self.grow_field(field, around) {
                let valid = valid.clone();
                let whole = move |bytes| [&valid[..], &make(bytes)].concat();
                ways.push((format!("{}{way}", field.name()), Box::new(whole)));
            }
            around.pop();
        }
        ways
    }

    fn grow_field(&self, field: &FieldDescriptorProto, around: &mut Vec<Step>) -> Vec<Way> {
        let (number, is_list) = (field.number(), field.label() == Label::Repeated);
        let mut ways = Vec::<Way>::new();
        let mut add =
            |name: &str, make: Box<dyn Fn(usize) -> Vec<u8>>| ways.push((name.into(), make));
        let kind = field.r#type();
        if matches!(kind, Type::String | Type::Bytes) {
            for (at, text) in TEXTS.into_iter().enumerate() {
                add(
                    &format!(" text {at}"),
                    Box::new(move |bytes| entry(number, text(bytes).as_bytes())),
                );
            }
        }
        if is_list && matches!(kind, Type::String | Type::Bytes | Type::Message) {
            add(" empty items", Box::new(move |bytes| entry(number, &[]).repeat(bytes / 2)));
            let item = move |at: usize| {
                let name = format!("{at:x}").into_bytes();
                entry(number, &if kind == Type::Message { entry(1, &name) } else { name })
            };
            let name = format!("{number} {}", kind == Type::Message);
            let items =
                move |bytes| made_once(&name, bytes, || (0..bytes / 8).flat_map(item).collect());
            add(" named items", Box::new(items));
        } else if is_list {
            add(" numbers", Box::new(move |bytes| entry(number, &vec![1; bytes / 8 * 8])));
        }
        if let Some(start) = around.iter().position(|step| step.message == field.type_name()) {
            let circle = Vec::from_iter(around[start..].iter().map(|step| step.number));
            add(" nested", Box::new(move |bytes| entry(number, &nested(&circle, bytes / 5))));
        } else if kind == Type::Message {
            for (way, make) in self.grow(field.type_name(), around) {
                add(&format!(".{way}"), Box::new(move |bytes| entry(number, &make(bytes))));
            }
        }
        ways
    }
}

/// A value for the fields without which most requests end at once.
fn valid_value(field: &FieldDescriptorProto) -> Vec<u8> {
    let number = field.number();
    match (field.name(), field.r#type(), field.type_name()) {
        ("collection" | "collection_name", Type::String, _) => entry(number, b"c"),
        ("vector", _, ".vicinal.v1.Vectors") => entry(number, &entry(1, &[0; 8])),
        ("k" | "limit" | "seconds", Type::Uint32, _) => {
            let mut bytes = Vec::new();
            encode_key(number.cast_unsigned(), WireType::Varint, &mut bytes);
            [bytes, vec![1]].concat()
        }
        _ => Vec::new(),
    }
}

/// So many messages within each other, which go through the fields of a circle again and again.
pub(super) fn nested(circle: &[i32], levels: usize) -> Vec<u8> {
    // Each head has the length of what follows, so the bytes are written from the end.
    let mut reversed = Vec::new();
    for level in (0..levels).rev() {
        let mut head = Vec::new();
        let number = circle[level % circle.len()].cast_unsigned();
        encode_key(number, WireType::LengthDelimited, &mut head);
        encode_varint(reversed.len() as u64, &mut head);
        reversed.extend(head.iter().rev());
    }
    reversed.reverse();
    reversed
}

pub(super) fn entry(number: i32, value: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(value.len() + 8);
    encode_key(number.cast_unsigned(), WireType::LengthDelimited, &mut bytes);
    encode_varint(value.len() as u64, &mut bytes);
    bytes.extend_from_slice(value);
    bytes
}
