//! Whose store it is.
//!
//! | object | content |
//! |---|---|
//! | `STORE` | the id of the cluster that owns the prefix |
//! | `owner/NUMBER` | the nonce of whoever first came to that number; never removed |
//! | `CONFLICT` | the reason why nobody uploads or removes anything |
//! | `PROBE` | nothing; it shows that the store refuses to create an object twice |
//!
//! Two copies of a data directory have the same cluster. But each draws its own nonce for the next
//! number, so the second one to come finds out.

use crate::store::MARKER;
use crate::tiers::Tiers;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use vicinal_storage::Objects;
use vicinal_types::{Cancel, Error, ErrorKind, Result};

const PROBE: &str = "PROBE";
const CONFLICT: &str = "CONFLICT";
const OWNERS: &str = "owner";

/// A cluster's latest claim on its store. The catalogue keeps it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Owner {
    /// Rises before each sweep.
    pub number: u64,
    /// Drawn for this number.
    pub nonce: String,
}

impl Tiers {
    /// Writes the marker if the store has none, and checks it.
    ///
    /// # Errors
    /// As [`check_marker`](Self::check_marker).
    pub fn mark(&self, cancel: &Cancel) -> Result<()> {
        if self.text(MARKER, cancel)?.is_none() {
            self.check_conditions(cancel)?;
            let id = Bytes::from(self.around.cluster.clone());
            let create = |store: &dyn Objects| store.create(MARKER, id.clone(), cancel);
            self.store.call(cancel, create).map_err(away)?;
            self.troubles.lock().owner_checked = Some(self.around.clock.now());
        }
        self.check_marker(cancel).and_then(|()| self.check_conditions(cancel))
    }

    /// Makes sure, once after each start, that the store refuses to create an object twice. Both
    /// guards rest on that, and a store that lacks it answers as if it had it.
    fn check_conditions(&self, cancel: &Cancel) -> Result<()> {
        let create = |store: &dyn Objects| store.create(PROBE, Bytes::from_static(b"\n"), cancel);
        let is_new = || self.store.call(cancel, create).map_err(away);
        let is_known = self.troubles.lock().keeps_conditions;
        if !is_known && is_new()? && is_new()? {
            return Err(self.barred(Error::unavailable(
                "the store ignores conditional writes (If-None-Match), so two servers could remove each other's packs, and nothing is uploaded or removed; name a store that has them, and Google's as gs://",
            )));
        }
        self.troubles.lock().keeps_conditions = true;
        Ok(())
    }

    /// Notes why nothing is uploaded or removed.
    fn barred(&self, error: Error) -> Error {
        if self.troubles.lock().barrier.replace(error.to_string()).is_none() {
            tracing::error!("{error}");
        }
        error
    }

    /// Checks that the store is there and belongs to this cluster.
    ///
    /// # Errors
    /// `Unavailable` with the way out.
    pub fn check_marker(&self, cancel: &Cancel) -> Result<()> {
        let own = &self.around.cluster;
        let checked = match self.text(MARKER, cancel)? {
            Some(found) if found.trim() == own => Ok(()),
            Some(found) => Err(Error::unavailable(format!(
                "the store belongs to cluster {}, and this is {own}; give each cluster a tiering.store of its own, or take this one over with `vicinal store claim`",
                found.trim()
            ))),
            None => Err(Error::unavailable(format!(
                "the store lacks its marker {MARKER}, so it counts as away; check that tiering.store is mounted, and is the same on all nodes"
            ))),
        };
        self.counted.lock().failure = checked.as_ref().err().map(Error::to_string);
        checked
    }

    /// Checks that this cluster may upload and remove objects.
    ///
    /// # Errors
    /// `Unavailable` with the way out.
    pub fn check_owner(&self, cancel: &Cancel) -> Result<()> {
        self.check_marker(cancel)?;
        self.check_conditions(cancel)?;
        if let Some(reason) = self.text(CONFLICT, cancel)? {
            return Err(self.barred(conflict(&reason)));
        }
        self.troubles.lock().barrier = None;
        Ok(())
    }

    /// The claim after another.
    pub fn next_owner(&self, number: u64) -> Owner {
        Owner { number: number + 1, nonce: format!("{:032x}", self.draw()) }
    }

    /// Records a claim that the catalogue has committed. If another nonce has its number, it stops
    /// all uploads and sweeps.
    ///
    /// # Errors
    /// `Unavailable` with the way out.
    pub fn fence(&self, owner: &Owner, cancel: &Cancel) -> Result<()> {
        self.check_owner(cancel)?;
        if self.is_first(owner, cancel)? {
            return Ok(());
        }
        let reason = format!(
            "another copy of this cluster's data has come to owner number {} first",
            owner.number
        );
        self.put_text(CONFLICT, &reason, cancel)?;
        Err(self.barred(conflict(&reason)))
    }

    /// The highest number that anybody has claimed, and whether the store has a marker.
    ///
    /// # Errors
    /// `Unavailable` if the store is away.
    pub fn last_owner(&self, cancel: &Cancel) -> Result<(u64, bool)> {
        let owners = self.store.call(cancel, |store| store.list(OWNERS, cancel)).map_err(away)?;
        let numbers = owners.iter().filter_map(|(name, _)| name.rsplit('/').next()?.parse().ok());
        Ok((numbers.max().unwrap_or(0), self.text(MARKER, cancel)?.is_some()))
    }

    /// Makes the store this cluster's and ends a conflict, by a claim that the catalogue has
    /// committed.
    ///
    /// # Errors
    /// `Conflict` if another copy came first, `Unavailable` if the store is away.
    pub fn take_over(&self, owner: &Owner, cancel: &Cancel) -> Result<()> {
        self.check_conditions(cancel)?;
        if !self.is_first(owner, cancel)? {
            return Err(Error::conflict(
                "another copy of this cluster claims the store right now; stop it first",
            ));
        }
        self.put_text(MARKER, &self.around.cluster, cancel)?;
        self.store.call(cancel, |store| store.remove(CONFLICT, cancel)).map_err(away)?;
        self.troubles.lock().barrier = None;
        Ok(())
    }

    fn is_first(&self, owner: &Owner, cancel: &Cancel) -> Result<bool> {
        let (name, nonce) =
            (format!("{OWNERS}/{}", owner.number), Bytes::from(owner.nonce.clone()));
        let is_new = self.store.call(cancel, |store| store.create(&name, nonce.clone(), cancel));
        // An attempt whose answer was lost may have made it.
        Ok(is_new.map_err(away)? || self.text(&name, cancel)?.as_ref() == Some(&owner.nonce))
    }

    /// A small object, if it exists.
    pub(crate) fn text(&self, name: &str, cancel: &Cancel) -> Result<Option<String>> {
        match self.store.call(cancel, |store| store.get(name, cancel)) {
            Ok(bytes) => Ok(Some(String::from_utf8_lossy(&bytes).into_owned())),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(away(error)),
        }
    }

    pub(crate) fn put_text(&self, name: &str, text: &str, cancel: &Cancel) -> Result<()> {
        let parts = || std::iter::once(Ok(Bytes::copy_from_slice(text.as_bytes())));
        self.store.call(cancel, |store| store.put(name, 0, &mut parts(), cancel)).map_err(away)
    }
}

fn conflict(reason: &str) -> Error {
    Error::unavailable(format!(
        "nothing is uploaded to the store or removed from it, since {reason}; stop the copy that should not go on, then run `vicinal store claim`"
    ))
}

/// The store's refusal of this node's keys is no refusal of the user's.
pub(crate) fn away(error: Error) -> Error {
    if error.kind() == ErrorKind::Denied { Error::unavailable(error.to_string()) } else { error }
}
