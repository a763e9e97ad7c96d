//! Texts that a door for another protocol keeps beside users and roles. They grant nothing.

use super::Registry;

const OTHER: &str = "other/";
pub(super) const SIGN_OUTS: &str = "out/";

/// What a note is about. The note on a user or a role is dropped with it.
#[derive(Clone, Copy, Debug)]
pub enum Topic<'a> {
    /// A user, by name.
    User(&'a str),
    /// A role, by name.
    Role(&'a str),
    /// Something that only the door knows.
    Other(&'a str),
    /// The cookies of a user or a key that were signed out.
    SignOuts(&'a str),
}

impl Topic<'_> {
    pub(super) fn stored(self) -> String {
        match self {
            Self::User(name) => format!("user/{name}"),
            Self::Role(name) => format!("role/{name}"),
            Self::Other(name) => format!("{OTHER}{name}"),
            Self::SignOuts(holder) => format!("{SIGN_OUTS}{holder}"),
        }
    }
}

impl Registry {
    /// Returns the text of a note.
    pub fn note(&self, topic: Topic<'_>) -> Option<&str> {
        self.notes.get(topic.stored().as_str()).map(|text| &**text)
    }

    /// Lists the names of all notes with [`Topic::Other`].
    pub fn other_topics(&self) -> impl Iterator<Item = &str> {
        self.notes.keys().filter_map(|topic| topic.strip_prefix(OTHER))
    }
}
