//! Salvages a damaged log when there is no undamaged copy of it.
//!
//! Every readable record is used, even after damage. Gaps in a group's entries are filled with
//! empty entries, so that later ones keep their indexes. All entries are copied to new files after
//! the old ones, which are then removed, oldest first. A crash meanwhile leaves a log that is
//! either intact or can be salvaged again.

use super::cache::Cache;
use super::files::Files;
use super::format::{self, Kind, Record, Seen, SeenHeader};
use super::group::{GroupLog, Slot};
use super::recovery::{SEARCH_BYTES_MAX, cut, judge};
use super::{Log, LogEntry, LogError, LogOptions, LogPosition, Membership, VoteState};
use crate::disk::{Disk, parent_of, read_file};
use crate::fields::to_u64;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use vicinal_types::GroupId;

/// The readable contents of a damaged log.
#[derive(Debug)]
pub struct Salvage {
    disk: Arc<dyn Disk>,
    files: Files,
    groups: BTreeMap<GroupId, Salvaged>,
    damage: Vec<LogDamage>,
    /// Whether any damaged range may have held more than one record header.
    has_lost: bool,
    /// Entries that headers of damaged records name.
    named: Vec<(GroupId, u64)>,
}

/// A damaged range of a log file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogDamage {
    /// The log file.
    pub path: PathBuf,
    /// The damaged byte range.
    pub bytes: Range<u64>,
    /// A description of the damage.
    pub reason: String,
}

/// One group's part.
#[derive(Debug, Default)]
struct Salvaged {
    vote: Option<VoteState>,
    purged: LogPosition,
    membership: Option<Membership>,
    /// Terms and places by index.
    entries: BTreeMap<u64, (u64, Slot)>,
    /// Indexes that headers of damaged records name.
    named: BTreeSet<u64>,
    /// Commands that take the place of entries, by index.
    restored: BTreeMap<u64, Bytes>,
}

impl Salvage {
    /// Reads as much as possible of the log in a directory that is not in use. `durable` gives the
    /// position up to which each group's entries are stored elsewhere, so those do not count as
    /// lost. The only change on disk is cutting off a torn end, as at any startup.
    ///
    /// # Errors
    /// [`LogError::Io`] if the disk fails, [`LogError::UnknownVersion`] for files of another
    /// program.
    pub fn read(
        disk: &Arc<dyn Disk>,
        dir: &Path,
        durable: &BTreeMap<GroupId, LogPosition>,
    ) -> Result<Self, LogError> {
        let names = disk.list(dir).map_err(LogError::io("list", dir))?;
        let mut numbers: Vec<u32> =
            names.iter().filter_map(|name| format::parse_file_name(name)).collect();
        numbers.sort_unstable();
        let files = Files::new(Arc::clone(disk), dir);
        let missing = numbers.windows(2).flat_map(|pair| pair[0] + 1..pair[1]);
        let damage = missing.map(|number| LogDamage {
            path: files.path(number),
            bytes: 0..0,
            reason: "the file is missing".to_owned(),
        });
        let damage: Vec<_> = damage.collect();
        let mut salvage = Self {
            disk: Arc::clone(disk),
            files,
            groups: BTreeMap::new(),
            has_lost: !damage.is_empty(),
            damage,
            named: Vec::new(),
        };
        for number in &numbers {
            let is_last = Some(number) == numbers.last();
            if let Some(bytes) = salvage.file(*number, is_last)? {
                salvage.files.adopt(*number, to_u64(bytes))?;
            }
        }
        for (group, position) in durable {
            salvage.groups.entry(*group).or_default().purge(*position);
        }
        for (group, index) in std::mem::take(&mut salvage.named) {
            if let Some(of_group) = salvage.groups.get_mut(&group) {
                of_group.named.insert(index);
            }
        }
        Ok(salvage)
    }

    /// The ranges that cannot be read.
    #[must_use]
    pub fn damage(&self) -> &[LogDamage] {
        &self.damage
    }

    /// The indexes of lost entries by group, unless they are known to have been empty. A group's
    /// newest entries can be lost without a trace if their record headers are lost too.
    #[must_use]
    pub fn lost(&self) -> BTreeMap<GroupId, Vec<u64>> {
        if !self.has_lost && !self.damage.is_empty() {
            return BTreeMap::new();
        }
        let lost = self.groups.iter().map(|(group, salvaged)| {
            let indexes = salvaged.purged.index + 1..=salvaged.last();
            (*group, indexes.filter(|index| !salvaged.entries.contains_key(index)).collect())
        });
        lost.filter(|(_, lost): &(_, Vec<u64>)| !lost.is_empty()).collect()
    }

    /// Puts a command that is known from elsewhere in the place of an entry that was lost.
    pub fn restore(&mut self, group: GroupId, index: u64, command: Bytes) {
        self.groups.entry(group).or_default().restored.insert(index, command);
    }

    /// Writes the salvaged entries as an undamaged log. Moves the old files to the directory
    /// `aside`.
    ///
    /// # Errors
    /// [`LogError::Io`] if the disk fails. The salvage can then be retried.
    pub fn write(self, aside: &Path) -> Result<(), LogError> {
        let newest = self.files.newest();
        let mut log = Log {
            options: LogOptions::default(),
            files: self.files,
            groups: BTreeMap::new(),
            cache: Cache::new(0),
            poisoned: None,
            stuck: BTreeMap::new(),
            moved_entries: 0,
            freed_bytes: 0,
        };
        log.rotate()?;
        for (group, salvaged) in &self.groups {
            let whole = salvaged.fill(*group, &mut log)?;
            log.groups.insert(*group, whole);
        }
        log.groups().into_iter().try_for_each(|group| log.move_entries(group))?;
        log.push_states()?;
        log.files.sync()?;
        self.disk.create_dir_all(aside).map_err(LogError::io("create", aside))?;
        while log.files.oldest() <= newest {
            log.files.put_aside_oldest(aside)?;
        }
        Ok(())
    }

    /// Reads a file's records and cuts off a torn end. Returns its size, or `None` if it was only
    /// partly created and has been removed.
    fn file(&mut self, number: u32, is_last: bool) -> Result<Option<usize>, LogError> {
        let path = self.files.path(number);
        let bytes = read_file(&*self.disk, &path).map_err(LogError::io("read", &path))?;
        let mut at = match format::decode_file_header(&bytes, number) {
            SeenHeader::Good { features } => {
                self.files.found_features(features);
                format::FILE_HEADER_BYTES
            }
            SeenHeader::Bad => 0,
            SeenHeader::UnknownFeatures { mask } => {
                return Err(LogError::UnknownFeatures { path, mask });
            }
            SeenHeader::UnknownVersion { found } => {
                let supported = format::VERSION;
                return Err(LogError::UnknownVersion { path, found, supported });
            }
        };
        loop {
            let rest = bytes.get(at..).unwrap_or_default();
            let (next, reason) = match format::decode(rest, number, to_u64(at)) {
                Seen::Record { record, bytes } => {
                    self.apply(&record, slot(number, at, bytes));
                    at += bytes;
                    continue;
                }
                Seen::End if at > 0 => return Ok(Some(bytes.len())),
                Seen::Bad(reason) if at > 0 => {
                    self.named.extend(format::claim(rest).and_then(|claim| claim.entry));
                    (next_record(&bytes, number, at), reason.to_string())
                }
                Seen::End | Seen::Bad(_) => {
                    (format::FILE_HEADER_BYTES, "the file header is not one of a log".to_owned())
                }
            };
            // Older files are removed only when the newest is there.
            let may_be_torn = is_last && (at > 0 || number == 1 || self.files.count() > 0);
            match judge(&bytes, number, &path, at, &reason, is_last) {
                Ok(()) if may_be_torn => {
                    cut(&*self.disk, parent_of(&path), &path, at)?;
                    return Ok((at > 0).then_some(at));
                }
                Ok(()) | Err(_) => {
                    // If the damage reaches the end of the file, it is unknown what followed.
                    self.has_lost |= next >= bytes.len() || next - at > format::RECORD_HEADER_BYTES;
                    let damaged = to_u64(at)..to_u64(next.min(bytes.len()));
                    self.damage.push(LogDamage { path: path.clone(), bytes: damaged, reason });
                    at = next;
                }
            }
        }
    }

    fn apply(&mut self, record: &Record<'_>, slot: Slot) {
        let LogPosition { index, term } = record.position;
        match record.kind {
            Kind::Forget => drop(self.groups.remove(&record.group)),
            Kind::State => {
                let state = format::decode_state(record);
                let group = self.groups.entry(record.group).or_default();
                group.vote = state.vote;
                group.purge(record.position);
                if state.is_empty {
                    group.entries.clear();
                }
            }
            Kind::Members => {
                self.files.found_features(format::FEATURE_MEMBERS);
                let group = self.groups.entry(record.group).or_default();
                group.membership = format::decode_membership(record.payload);
                group.purge(record.position);
            }
            Kind::Entry => {
                let group = self.groups.entry(record.group).or_default();
                group.entries.split_off(&index);
                group.entries.insert(index, (term, slot));
            }
            Kind::Moved => {
                let group = self.groups.entry(record.group).or_default();
                group.entries.entry(index).or_insert((term, slot));
            }
        }
    }
}

impl Salvaged {
    fn purge(&mut self, up_to: LogPosition) {
        self.purged = self.purged.max(up_to);
        self.entries = self.entries.split_off(&(self.purged.index + 1));
    }

    /// The index of the last entry known to have existed.
    fn last(&self) -> u64 {
        let held = self.entries.last_key_value().map_or(0, |(index, _)| *index);
        let mut last = held.max(self.purged.index);
        // Trust a damaged header only if its index directly follows the known ones.
        while self.named.contains(&(last + 1)) {
            last += 1;
        }
        last
    }

    /// Builds the group's contiguous log, writing an empty entry for each missing one.
    fn fill(&self, group: GroupId, log: &mut Log) -> Result<GroupLog, LogError> {
        let mut whole = GroupLog::default();
        whole.purge(self.purged);
        whole.membership.clone_from(&self.membership);
        let mut term = self.purged.term;
        for index in self.purged.index + 1..=self.last() {
            let found = self.entries.get(&index);
            term = found.map_or(term, |(of_entry, _)| *of_entry);
            let slot = match (found, self.restored.get(&index)) {
                (Some((_, slot)), None) => *slot,
                (_, command) => {
                    let data = command.cloned().unwrap_or_default();
                    log.push(group, Kind::Moved, &LogEntry { index, term, kind: 0, data })?
                }
            };
            whole.put(LogPosition { index, term }, slot);
        }
        // Terms never go back.
        let vote = self.vote.filter(|vote| vote.term >= term);
        whole.vote = vote.or(Some(VoteState { term, vote: 0, commit: self.purged.index }));
        Ok(whole)
    }
}

fn slot(file: u32, offset: usize, bytes: usize) -> Slot {
    let narrow = |number: usize| u32::try_from(number).expect("rotation keeps files below 4 GiB");
    Slot { file, offset: narrow(offset), bytes: narrow(bytes) }
}

/// The offset of the next good record after a bad one, or the end. Also returns the end if user
/// data resembles so many records that the search would take too long.
fn next_record(bytes: &[u8], number: u32, bad: usize) -> usize {
    let mut left = SEARCH_BYTES_MAX;
    let mut is_record = |at: &usize| {
        let rest = bytes.get(*at..).unwrap_or_default();
        let Some(claim) = format::claim(rest).filter(|claim| claim.bytes <= rest.len().min(left))
        else {
            return false;
        };
        left -= claim.bytes;
        matches!(format::decode(rest, number, to_u64(*at)), Seen::Record { .. })
    };
    // Usually the length is intact, which avoids searching through user data.
    let claimed = bytes.get(bad..).and_then(format::claim).map(|claim| bad + claim.bytes);
    let found = claimed.filter(&mut is_record);
    found.or_else(|| (bad..bytes.len()).find(is_record)).unwrap_or(bytes.len())
}
