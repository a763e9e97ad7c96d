//! Gives a standby the users, keys and roles of its primary.

use super::Registry;
use super::format::{Record, stored_name};
use super::notes::SIGN_OUTS;
use crate::caller::Caller;
use std::collections::BTreeMap;
use vicinal_types::{Error, Result};

/// What a mirror has changed, as `KIND/NAME`.
#[derive(Debug, Default)]
pub struct Mirrored {
    /// Records that were added or replaced.
    pub written: Vec<String>,
    /// Records that the primary lacks.
    pub removed: Vec<String>,
    /// Records of the primary that would have replaced those of the caller.
    pub left_out: Vec<String>,
}

impl Registry {
    /// Takes the records of a primary in place of its own. The caller's user or key stays, and so do those
    /// of its roles that the primary lacks. Sign-outs belong to each site.
    ///
    /// # Errors
    /// `Invalid` if the caller has no credentials, since it would lock itself out.
    pub fn mirror(&mut self, primary: &Self, caller: &Caller) -> Result<Mirrored> {
        let present = self.texts();
        let mut wanted = primary.texts();
        let sign_outs = stored_name("note", SIGN_OUTS);
        wanted.retain(|name, _| !name.starts_with(&sign_outs));
        let mut kept =
            Vec::from_iter(present.keys().filter(|name| name.starts_with(&sign_outs)).cloned());
        let roles = match caller {
            Caller::Anybody if primary.has_callers() => {
                return Err(Error::invalid(
                    "the primary's users would close this open standby to its sync; create a key with the role `admin` there, and give it by --key-file",
                ));
            }
            Caller::User(user) | Caller::Certificate(user) => {
                kept.push(stored_name("user", &user.name));
                Some(&user.profile.roles)
            }
            Caller::Key(key) if !primary.keys_by_id.contains_key(key.id()) => {
                kept.push(stored_name("key", &key.name));
                Some(&key.profile.roles)
            }
            Caller::Anybody | Caller::Key(_) | Caller::Token(_) => None,
        };
        let roles = roles.into_iter().flatten().map(|role| stored_name("role", role));
        kept.extend(roles.filter(|name| !wanted.contains_key(name)));
        let mut done = Mirrored::default();
        for (name, text) in kept.iter().filter_map(|name| present.get_key_value(name)) {
            let replaced = wanted.insert(name.clone(), text.clone());
            done.left_out.extend(replaced.filter(|other| other != text).map(|_| name.clone()));
        }
        *self = Self::read(wanted.values().map(String::as_str))?;
        done.removed.extend(present.keys().filter(|name| !wanted.contains_key(*name)).cloned());
        wanted.retain(|name, text| present.get(name) != Some(text));
        done.written.extend(wanted.keys().cloned());
        self.edits.extend(done.removed.iter().map(|name| (name.clone(), None)));
        self.edits.extend(wanted.into_iter().map(|(name, text)| (name, Some(text))));
        Ok(done)
    }

    /// All records by their names, without the roles that are built in.
    fn texts(&self) -> BTreeMap<String, String> {
        let notes = self.notes.iter();
        let notes = notes
            .map(|(topic, text)| Record::Note { topic: topic.to_string(), text: text.to_string() });
        let is_stored =
            |record: &Record| !matches!(record, Record::Role(role) if role.is_built_in());
        let named = |record: Record| {
            let (kind, name) = record.kind_and_name();
            (stored_name(kind, name), record.encode())
        };
        self.records().filter(is_stored).chain(notes).map(named).collect()
    }
}
