//! Takes out of the API's descriptors what would stop a program of 0.11.0 from compiling.
//!
//! Such a program may build a request field by field, and match an enum without `_`. What is left
//! is still a valid message of today's API, so the client sends it as it is.

use prost_types::source_code_info::Location;
use prost_types::{DescriptorProto, FieldDescriptorProto, FileDescriptorProto};
use std::collections::BTreeMap;

// The places of a comment are named by the field numbers of `descriptor.proto`.
const MESSAGES_OF_FILE: i32 = 4;
const ENUMS_OF_FILE: i32 = 5;
const MEMBERS: i32 = 2;

/// The members of each released type, by name. An answer has `None`, because it may gain fields.
pub(crate) struct Released<'a>(BTreeMap<&'a str, Option<Vec<&'a str>>>);

impl<'a> Released<'a> {
    /// Reads lines of a kind, a name and members.
    pub(crate) fn parse(text: &'a str) -> Self {
        let line = |line: &'a str| {
            let mut words = line.split_whitespace();
            let (kind, name) = (words.next().filter(|kind| *kind != "#")?, words.next()?);
            Some((name, (kind != "answer").then(|| words.collect())))
        };
        Self(text.lines().filter_map(line).collect())
    }

    /// The members of a service, an enum or a message that gains no others.
    pub(crate) fn members(&self, name: &str) -> Option<&[&'a str]> {
        self.0.get(name)?.as_deref()
    }

    /// Removes the later members of released types. Returns the paths of the types that are new.
    pub(crate) fn freeze(&self, file: &mut FileDescriptorProto) -> Vec<String> {
        let comments = &mut file.source_code_info.get_or_insert_default().location;
        let mut names = Vec::new();
        for (at, of) in (0..).zip(&mut file.enum_type) {
            if let Some(values) = self.members(of.name()) {
                let place = [ENUMS_OF_FILE, at, MEMBERS];
                retain(&mut of.value, comments, place, |value| values.contains(&value.name()));
            }
            names.push(of.name().to_owned());
        }
        for (at, of) in (0..).zip(&mut file.message_type) {
            let (whole, place) = (of.clone(), [MESSAGES_OF_FILE, at, MEMBERS]);
            retain(&mut of.field, comments, place, |field| self.keeps(&whole, field));
            names.push(of.name().to_owned());
            // The attributes of a new message also reach the types within it.
            if self.0.contains_key(of.name()) {
                let oneofs = of.oneof_decl.iter().map(|oneof| oneof.name());
                let real = oneofs.filter(|name| !name.starts_with('_'));
                names.extend(real.map(|name| format!("{}.{name}", of.name())));
            }
        }
        names.retain(|name| !self.0.contains_key(name.as_str()));
        names.iter().map(|name| format!(".{}.{name}", file.package())).collect()
    }

    fn keeps(&self, message: &DescriptorProto, field: &FieldDescriptorProto) -> bool {
        let oneof =
            field.oneof_index.and_then(|at| message.oneof_decl.get(usize::try_from(at).ok()?));
        let oneof = oneof.map(|oneof| format!("{}.{}", message.name(), oneof.name()));
        let members = oneof.and_then(|name| self.members(&name)).or(self.members(message.name()));
        members.is_none_or(|members| members.contains(&field.name()))
    }
}

/// Keeps some members of the type at a place, each with its own comment.
fn retain<T>(
    members: &mut Vec<T>,
    comments: &mut Vec<Location>,
    place: [i32; 3],
    keeps: impl Fn(&T) -> bool,
) {
    let mut kept = Vec::new();
    for (at, member) in (0..).zip(members.iter()) {
        kept.extend(keeps(member).then_some(at));
    }
    members.retain(keeps);
    comments.retain_mut(|comment| {
        let is_of_type = comment.path.starts_with(&place);
        let Some(at) = comment.path.get_mut(place.len()).filter(|_| is_of_type) else {
            return true;
        };
        let now = (0..).zip(&kept).find(|(_, was)| *was == at).map(|(now, _)| now);
        now.inspect(|now| *at = *now).is_some()
    });
}
