//! Reads and changes the registry of users and roles, and this door's notes in it.

use crate::context::Context;
use crate::failure::{Code, Failure, Outcome};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use vicinal_access::{Registry, Scope, Topic};
use vicinal_types::{Error, ErrorKind, Result};

/// The note on a user or a role.
#[derive(Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Note {
    #[serde(default)]
    pub(super) description: String,
    #[serde(default)]
    pub(super) granted: Vec<Granted>,
}

/// A privilege or a group that a role was given.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Granted {
    pub(super) privilege: String,
    pub(super) scope: Scope,
    /// Milvus' type of the object, such as `Collection`.
    pub(super) object: String,
    /// The names that have stand-ins in the scope.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) long_names: Vec<String>,
}

/// The privileges of a group that an admin has made.
pub(super) type Group = BTreeSet<String>;

/// Makes one atomic change. `edit` returns the words for the audit log.
pub(super) async fn edit(
    cx: &Context,
    edit: impl FnOnce(&mut Registry) -> Result<String> + Send + 'static,
) -> Outcome<()> {
    cx.native.edit_access(Box::new(edit)).await.map_err(failure)
}

/// Milvus has no code for a user or a role that is missing, or that exists.
pub(super) fn failure(error: Error) -> Failure {
    match matches!(error.kind(), ErrorKind::NotFound | ErrorKind::AlreadyExists) {
        true => Failure::new(Code::Unexpected, error.message()),
        false => error.into(),
    }
}

pub(super) fn not_found(kind: &str) -> Error {
    Error::not_found(format!(
        "not found the {kind}, maybe the {kind} isn't existed or internal system error"
    ))
}

pub(super) fn note(registry: &Registry, topic: Topic<'_>) -> Result<Note> {
    Ok(read(registry, topic)?.unwrap_or_default())
}

pub(super) fn put_note(registry: &mut Registry, topic: Topic<'_>, note: &Note) -> Result<()> {
    registry.set_note(topic, (*note != Note::default()).then(|| text(note)))
}

pub(super) fn group(registry: &Registry, name: &str) -> Result<Option<Group>> {
    read(registry, Topic::Other(name))
}

pub(super) fn put_group(registry: &mut Registry, name: &str, group: Option<&Group>) -> Result<()> {
    registry.set_note(Topic::Other(name), group.map(text))
}

/// Milvus' rule for the name of a role or a group.
pub(super) fn check_name(kind: &str, name: &str) -> Outcome<()> {
    let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "_-".contains(letter);
    Err(Failure::invalid(match name.chars().next() {
        None => format!("{kind} should be not empty"),
        Some(first) if first != '_' && !first.is_ascii_alphabetic() => {
            format!("the first character of {kind} must be an underscore or letter")
        }
        Some(_) if !name.chars().all(is_allowed) => {
            format!("{kind} can only contain numbers, letters, underscores and hyphens")
        }
        Some(_) => return Ok(vicinal_access::check_name(kind, name)?),
    }))
}

fn read<T: DeserializeOwned>(registry: &Registry, topic: Topic<'_>) -> Result<Option<T>> {
    registry.note(topic).map(serde_json::from_str).transpose().map_err(|error| {
        Error::internal("a note on a user, a role or a group cannot be read").caused_by(error)
    })
}

fn text(note: &impl Serialize) -> String {
    serde_json::to_string(note).expect("names and lists are always JSON")
}
