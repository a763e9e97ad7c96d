//! Brings users, keys and roles back from a snapshot.

use super::Registry;
use super::format::{Record, stored_name};
use std::collections::BTreeSet;
use vicinal_types::{Error, Result};

/// What a restore has added.
#[derive(Debug, Default)]
pub struct RestoredAccess {
    /// Users.
    pub users: u32,
    /// Keys.
    pub keys: u32,
    /// Roles.
    pub roles: u32,
    /// The user or key that would have replaced the first admin.
    pub left_out: Vec<String>,
}

impl Registry {
    /// Adds what another registry has. Nothing is replaced, so the first admin can still sign in.
    ///
    /// # Errors
    /// `Invalid` if this one has more than a first admin and what an earlier call has added. In a
    /// registry that is in use, dropped keys would work again.
    pub fn restore(&mut self, saved: &Self) -> Result<RestoredAccess> {
        let texts = |of: &Self| BTreeSet::from_iter(of.records().map(|record| record.encode()));
        let (present, wanted, built_in) = (texts(self), texts(saved), texts(&Self::default()));
        let is_new = self.roles.len() == built_in.len() && self.users.len() + self.keys.len() <= 1;
        let (mut merged, mut added) = (self.clone(), RestoredAccess::default());
        for record in saved.records().filter(|record| !present.contains(&record.encode())) {
            match record {
                Record::User(user) if self.user(&user.name).is_ok() => {
                    added.left_out.push(stored_name("user", &user.name))
                }
                Record::Key(key)
                    if self.key(&key.name).is_ok() || self.keys_by_id.contains_key(key.id()) =>
                {
                    added.left_out.push(stored_name("key", &key.name))
                }
                Record::User(user) => merged.put_user(user).map(|()| added.users += 1)?,
                Record::Key(key) => merged.put_key(*key).map(|()| added.keys += 1)?,
                Record::Role(_) | Record::Note { .. } => {
                    merged.store(record).map(|()| added.roles += 1)?
                }
            }
        }
        if !is_new {
            let is_repeat = added.users + added.keys + added.roles == 0
                && present.difference(&wanted).count() <= 1;
            return is_repeat.then_some(added).ok_or_else(|| Error::invalid(
                "users, keys and roles are restored only to a server that has nothing but its first admin; drop the others, or restore without them",
            ));
        }
        for (topic, text) in
            saved.notes.iter().filter(|(topic, _)| !self.notes.contains_key(*topic))
        {
            merged.store(Record::Note { topic: topic.to_string(), text: text.to_string() })?;
        }
        *self = merged;
        Ok(added)
    }

    /// The roles, and then the users and keys that name them.
    pub(super) fn records(&self) -> impl Iterator<Item = Record> {
        let keys = self.keys().map(|key| Record::Key(Box::new(key.clone())));
        let users = self.users().cloned().map(Record::User);
        self.roles().cloned().map(Record::Role).chain(users).chain(keys)
    }
}
