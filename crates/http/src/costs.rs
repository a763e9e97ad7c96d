//! Charges what this door builds to the budget of its request: the message that a body stands for, and the
//! JSON of an answer. Both can be a thousand times larger than what they are made from.

use crate::json::Parts;
use prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field};
use prost_reflect::{Kind, MessageDescriptor, Value};
use serde::Serialize;
use serde_json::value::RawValue;
use std::io;
use vicinal_api::v1;
use vicinal_gate::{look, spend};
use vicinal_service::SearchMemory;
use vicinal_types::{Error, Result};

/// An expression is in memory so often: in its message, in the copies that routing keeps, and checked.
pub(crate) const EXPRESSION_COPIES: usize = 4;

/// An encoded answer of this size has a few megabytes as JSON at most, and is not charged.
pub(crate) const SMALL_ANSWER_BYTES: usize = 32 << 10;

/// The room for JSON grows by one part in so many, and by at least so many bytes. Doubling would take twice
/// the budget before a text is refused.
const GROWTH_ONE_IN: usize = 4;
const PIECE_BYTES: usize = 128 << 10;

/// A dynamic message keeps its fields in a tree, whose smallest node has room for eleven.
const DYNAMIC_MESSAGE_BYTES: usize = 12 * size_of::<Value>();

/// A text whose room is charged before it is taken.
struct Charged<'a> {
    text: Vec<u8>,
    memory: &'a SearchMemory,
    refusal: Option<Error>,
}

/// Charges the parameters of expressions before they are read.
pub(crate) fn charge_parameters(given: &RawValue, memory: &SearchMemory) -> Result<()> {
    let count = Parts::of(given.get().as_bytes())?.items;
    memory.take(EXPRESSION_COPIES * count * size_of::<v1::FilterValue>())
}

/// Charges a declaration before it is read. Its stop words, synonyms and indexes become trees of any JSON.
pub(crate) fn charge_declaration(text: &[u8], memory: &SearchMemory) -> Result<()> {
    let Parts { objects, items, .. } = Parts::of(text)?;
    let lists = memchr::memchr_iter(b'[', text).count();
    // A list has room for twice its items and at least four, and an object for eleven with their keys.
    memory.take(size_of::<serde_json::Value>() * (2 * items + 4 * lists + 22 * objects))
}

/// The JSON of a large answer, with the end of its line.
pub(crate) fn charged_json(answer: &impl Serialize, memory: &SearchMemory) -> Result<Vec<u8>> {
    let mut out = Charged { text: Vec::new(), memory, refusal: None };
    let written = serde_json::to_writer(&mut out, answer).map_err(io::Error::from);
    if let Err(error) = written.and_then(|()| io::Write::write_all(&mut out, b"\n")) {
        return Err(out.refusal.unwrap_or_else(|| broken().caused_by(error)));
    }
    Ok(out.text)
}

/// Charges what an encoded answer takes as a dynamic message, before it becomes one.
pub(crate) fn charge_dynamic(
    kind: &MessageDescriptor,
    mut encoded: &[u8],
    memory: &SearchMemory,
) -> Result<()> {
    let undecoded = |error: prost::DecodeError| broken().caused_by(error);
    let mut bytes = DYNAMIC_MESSAGE_BYTES;
    while !encoded.is_empty() {
        spend(0)?;
        let (number, wire) = decode_key(&mut encoded).map_err(undecoded)?;
        let whole = encoded;
        skip_field(wire, number, &mut encoded, DecodeContext::default()).map_err(undecoded)?;
        if wire != WireType::LengthDelimited {
            continue;
        }
        let mut value = &whole[..whole.len() - encoded.len()];
        decode_varint(&mut value).map_err(undecoded)?;
        bytes += match kind.get_field(number).map(|field| field.kind()) {
            Some(Kind::Message(inner)) => charge_dynamic(&inner, value, memory).map(|()| 0)?,
            Some(Kind::String | Kind::Bytes) | None => size_of::<Value>() + value.len(),
            Some(Kind::Float | Kind::Fixed32 | Kind::Sfixed32) => {
                size_of::<Value>() * (value.len() / 4)
            }
            Some(Kind::Double | Kind::Fixed64 | Kind::Sfixed64) => {
                size_of::<Value>() * (value.len() / 8)
            }
            // Each packed integer ends with such a byte.
            Some(_) => size_of::<Value>() * value.iter().filter(|byte| **byte < 0x80).count(),
        };
    }
    memory.take(bytes)
}

pub(crate) fn broken() -> Error {
    Error::internal("an answer has no form in JSON; report this request")
}

impl Charged<'_> {
    #[cold]
    fn grow(&mut self, least: usize) -> Result<()> {
        look()?;
        let capacity = self.text.capacity();
        let more = least.max(PIECE_BYTES).max(capacity / GROWTH_ONE_IN);
        self.memory.take(more)?;
        self.text.reserve_exact(capacity + more - self.text.len());
        Ok(())
    }
}

impl io::Write for Charged<'_> {
    fn write(&mut self, more: &[u8]) -> io::Result<usize> {
        self.write_all(more).map(|()| more.len())
    }

    #[inline]
    fn write_all(&mut self, more: &[u8]) -> io::Result<()> {
        if self.text.len() + more.len() > self.text.capacity()
            && let Err(refusal) = self.grow(more.len())
        {
            self.refusal = Some(refusal);
            return Err(io::ErrorKind::OutOfMemory.into());
        }
        self.text.extend_from_slice(more);
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
