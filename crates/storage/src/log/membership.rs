//! Writes the members of groups to the log.

use super::format::{self, Kind, Record};
use super::group::GroupLog;
use super::members::{Members, Membership};
use super::{Log, LogError, LogPosition};
use vicinal_types::GroupId;

impl Members {
    /// Their form in log records, in entries and in messages.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        format::encode_members(self)
    }

    /// The inverse of [`to_bytes`](Self::to_bytes); `None` for any other bytes.
    #[must_use]
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        format::decode_members(bytes)
    }
}

impl Log {
    /// The group's members; `None` for a group that has always been this node alone.
    #[must_use]
    pub fn membership(&self, group: GroupId) -> Option<&Membership> {
        self.groups.get(&group)?.membership.as_ref()
    }

    /// Starts a file that may hold members, unless the newest is one. Releases before 0.9.0 refuse
    /// the log from then on.
    ///
    /// # Errors
    /// As [`Log::sync`]. After [`LogError::Full`] the call can be repeated.
    pub fn allow_members(&mut self) -> Result<(), LogError> {
        self.check_alive()?;
        if self.files.features() & format::FEATURE_MEMBERS != 0 {
            return Ok(());
        }
        let rotated = self.rotate_to(self.files.features() | format::FEATURE_MEMBERS);
        self.poisoning(rotated)
    }

    /// Gathers a group's members; durable after the next [`Log::sync`].
    ///
    /// # Errors
    /// As [`Log::allow_members`].
    pub fn set_membership(
        &mut self,
        group: GroupId,
        membership: Membership,
    ) -> Result<(), LogError> {
        self.adopt(group, LogPosition::default(), membership)
    }

    /// Moves a group to the position of a seed, as [`Log::purge`] does, and sets the members that
    /// came with it. One record holds both, so a crash keeps both or neither.
    ///
    /// # Errors
    /// As [`Log::allow_members`], and [`LogError::OutOfRange`] for an index above the maximum.
    pub fn adopt(
        &mut self,
        group: GroupId,
        position: LogPosition,
        membership: Membership,
    ) -> Result<(), LogError> {
        self.allow_members()?;
        self.drop_entries(group, position)?;
        self.groups.entry(group).or_default().membership = Some(membership);
        let pushed = self.make_room().and_then(|()| {
            let log = self.groups.entry(group).or_default();
            log.push_members(group, &mut self.files)?;
            log.push_state(group, &mut self.files)
        });
        self.poisoning(pushed)
    }
}

impl GroupLog {
    /// Gathers the record of the members, if the group has any. A state record must follow in the
    /// same file, because that one keeps the file from being removed.
    pub(super) fn push_members(
        &self,
        group: GroupId,
        files: &mut super::Files,
    ) -> Result<(), LogError> {
        let Some(membership) = &self.membership else {
            return Ok(());
        };
        let payload = format::encode_membership(membership);
        let (kind, position) = (Kind::Members, self.purged);
        files.push(Record { kind, detail: 0, synced: 0, group, position, payload: &payload })?;
        Ok(())
    }
}
