//! The format of pprof: a protobuf message, compressed by gzip.
//!
//! | message | fields that are written |
//! |---|---|
//! | `Profile` | 1 sample type, 2 samples, 3 mappings, 4 locations, 5 functions, 6 texts, 9 start, 10 duration |
//! | `ValueType` | 1 type, 2 unit |
//! | `Sample` | 1 locations from the innermost outwards, 2 value, 3 label |
//! | `Label` | 1 key, 2 text |
//! | `Mapping` | 1 id, 5 file, 7 has functions |
//! | `Location` | 1 id, 2 mapping, 4 line |
//! | `Line` | 1 function |
//! | `Function` | 1 id, 2 name |
//!
//! The writer of the crate `pprof_util` is not used. It keeps the program's debug information in
//! memory for good, and turns off prost's limit on nesting for the whole program.

use super::{Profile, Profiler};
use flate2::Compression;
use flate2::write::GzEncoder;
use std::collections::HashMap;
use std::io::Write as _;

const MAPPING_ID: u64 = 1;

impl Profile {
    /// Encodes it for `go tool pprof`, which then needs no copy of the program.
    pub fn pprof(&self, ended_unix_micros: u64) -> Vec<u8> {
        let (kind, unit, factor) = match self.profiler {
            Profiler::Cpu => ("cpu", "nanoseconds", 1000),
            Profiler::Heap => ("inuse_space", "bytes", 1),
        };
        let (mut texts, mut profile) = (Texts::default(), Message::default());
        // The format wants the empty text first.
        texts.place("");
        profile.part(1, Message::of(&[(1, texts.place(kind)), (2, texts.place(unit))]));
        for stack in &self.stacks {
            let mut sample = Message::default();
            for function in stack.functions.iter().rev() {
                sample.number(1, u64::from(*function) + 1);
            }
            sample.number(2, stack.value * factor);
            if !stack.thread.is_empty() {
                let label = [(1, texts.place("thread")), (2, texts.place(&stack.thread))];
                sample.part(3, Message::of(&label));
            }
            profile.part(2, sample);
        }
        profile.part(3, Message::of(&[(1, MAPPING_ID), (5, texts.place("vicinal")), (7, 1)]));
        for (id, name) in (1..).zip(&self.functions) {
            let mut location = Message::of(&[(1, id), (2, MAPPING_ID)]);
            location.part(4, Message::of(&[(1, id)]));
            profile.part(4, location);
            profile.part(5, Message::of(&[(1, id), (2, texts.place(name))]));
        }
        for text in texts.in_order {
            profile.bytes(6, text.as_bytes());
        }
        let nanos = u64::try_from(self.duration.as_nanos()).unwrap_or(u64::MAX);
        profile.number(9, ended_unix_micros.saturating_mul(1000).saturating_sub(nanos));
        profile.number(10, nanos);
        let mut gzip = GzEncoder::new(Vec::new(), Compression::default());
        gzip.write_all(&profile.0).and_then(|()| gzip.finish()).expect("a vector takes any bytes")
    }
}

/// The table of texts, to which all other messages refer by place.
#[derive(Default)]
struct Texts<'a> {
    in_order: Vec<&'a str>,
    places: HashMap<&'a str, u64>,
}

impl<'a> Texts<'a> {
    fn place(&mut self, text: &'a str) -> u64 {
        *self.places.entry(text).or_insert_with(|| {
            self.in_order.push(text);
            self.in_order.len() as u64 - 1
        })
    }
}

#[derive(Default)]
struct Message(Vec<u8>);

impl Message {
    fn of(numbers: &[(u64, u64)]) -> Self {
        let mut message = Self::default();
        numbers.iter().for_each(|(field, number)| message.number(*field, *number));
        message
    }

    fn number(&mut self, field: u64, number: u64) {
        self.varint(field << 3);
        self.varint(number);
    }

    fn part(&mut self, field: u64, part: Self) {
        self.bytes(field, &part.0);
    }

    fn bytes(&mut self, field: u64, bytes: &[u8]) {
        self.varint(field << 3 | 2);
        self.varint(bytes.len() as u64);
        self.0.extend_from_slice(bytes);
    }

    fn varint(&mut self, mut number: u64) {
        while number >= 0x80 {
            self.0.push(number.to_le_bytes()[0] | 0x80);
            number >>= 7;
        }
        self.0.push(number.to_le_bytes()[0]);
    }
}
