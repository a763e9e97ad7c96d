//! What is stored for a name or a key that is longer than ours may be: its start, and its SHA-256.
//!
//! The whole name is in the notes, and the whole key in a hidden column.

use crate::names;
use sha2::{Digest as _, Sha256};
use std::borrow::Cow;
use vicinal_types::limits::{ID_BYTES_MAX, NAME_BYTES_MAX};

const START_BYTES: usize = 56;

/// No name of Milvus has a dot.
const MARK: &str = ".sha256.";

const DIGITS: usize = 64;
const _: () = assert!(START_BYTES + MARK.len() + DIGITS <= NAME_BYTES_MAX);

/// Our name for a collection, an alias or a database.
pub(crate) fn name(name: &str) -> Cow<'_, str> {
    if is_long_name(name) { stand_in(name).into() } else { name.into() }
}

pub(crate) fn is_long_name(name: &str) -> bool {
    name.len() > NAME_BYTES_MAX && names::is_plain(name)
}

/// The long name that one of ours stands for, or else itself.
pub(crate) fn whole_name(long_names: &[String], ours: &str) -> String {
    let found = long_names.iter().find(|long| is_one(ours) && name(long) == ours);
    found.map_or(ours, String::as_str).to_owned()
}

/// Makes an id of a key. Returns the key if it is too long to be one.
pub(crate) fn shorten_key(key: &mut String) -> Option<String> {
    let id = (key.len() > ID_BYTES_MAX).then(|| stand_in(key))?;
    Some(std::mem::replace(key, id))
}

/// Whether a name or an id has the form of a stand-in.
pub(crate) fn is_one(text: &str) -> bool {
    text.get(..text.len().saturating_sub(DIGITS)).is_some_and(|start| start.ends_with(MARK))
}

fn stand_in(text: &str) -> String {
    let digits = String::from_iter(Sha256::digest(text).iter().map(|byte| format!("{byte:02x}")));
    format!("{}{MARK}{digits}", &text[..text.floor_char_boundary(START_BYTES)])
}
