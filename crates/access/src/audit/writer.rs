//! Appends to the audit log, starts new files and removes old ones.

use super::format::{self, AuditEntry, FileName, HEAD_LOST, Head, Link};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use vicinal_storage::{Disk, DiskFile};

/// The place and size of an audit log.
#[derive(Clone, Debug)]
pub struct AuditOptions {
    /// The file system.
    pub disk: Arc<dyn Disk>,
    /// The folder of the files.
    pub directory: PathBuf,
    /// The size from which a new file is started.
    pub file_bytes: u64,
    /// The number of files that are kept.
    pub files_max: usize,
}

/// An audit log that is open for writing. After an error, drop it and open it again.
pub struct AuditLog {
    options: AuditOptions,
    head: Head,
    current: Option<Current>,
}

struct Current {
    file: Box<dyn DiskFile>,
    day: String,
    bytes: u64,
}

impl AuditLog {
    /// Opens the log or creates it. If lines are missing at its end, the numbers go on behind
    /// them, so that the gap stays visible.
    ///
    /// # Errors
    /// Those of the disk.
    pub fn open(options: AuditOptions, now_us: u64) -> io::Result<Self> {
        let (disk, directory) = (&*options.disk, &options.directory);
        disk.create_dir_all(directory)?;
        let (stored, newest) =
            (Head::read(disk, directory)?, FileName::list(disk, directory)?.pop());
        let is_head_lost = stored.is_none() && newest.is_some();
        let synced = stored.as_ref().map(|head| head.last);
        let head = stored.unwrap_or(Head { first: 1, last: 0, hash: String::new() });
        let mut log = Self { options, head, current: None };
        if let Some(newest) = newest {
            log.resume(newest, synced)?;
        }
        if is_head_lost {
            let (action, outcome) = (HEAD_LOST, "DATA_LOSS");
            log.append(&AuditEntry { time_us: now_us, action, outcome, ..AuditEntry::default() })?;
        }
        log.sync()?;
        Ok(log)
    }

    /// Writes a line, but does not sync it.
    ///
    /// # Errors
    /// Those of the disk.
    pub fn append(&mut self, entry: &AuditEntry) -> io::Result<()> {
        let day = format::day(entry);
        let has_room = |current: &Current| {
            current.bytes == 0 || (current.day >= day && current.bytes < self.options.file_bytes)
        };
        if !self.current.as_ref().is_some_and(has_room) {
            self.rotate(day)?;
        }
        let current = self.current.as_mut().expect("rotate() opens a file");
        let line = self.head.extend(entry);
        current.bytes += line.len() as u64;
        current.file.append(line.as_bytes())
    }

    /// Makes all lines durable.
    ///
    /// # Errors
    /// Those of the disk.
    pub fn sync(&mut self) -> io::Result<()> {
        if let Some(current) = &mut self.current {
            current.file.sync()?;
        }
        self.head.write(&*self.options.disk, &self.options.directory)
    }

    /// Goes on in the newest file, and cuts off the unsynced lines that a crash has damaged.
    /// `synced` is the number of the last synced line, if that is known.
    fn resume(&mut self, name: FileName, synced: Option<u64>) -> io::Result<()> {
        let path = self.options.directory.join(name.text());
        let content = self.options.disk.map(&path)?;
        let (mut bytes, mut is_behind_head) = (0, synced == name.first.checked_sub(1));
        for line in format::lines(&content) {
            match Link::decode(line) {
                Some(link) if link.number > self.head.last => {
                    (self.head.last, self.head.hash) = (link.number, link.hash);
                }
                Some(link) => is_behind_head = link.hash == self.head.hash,
                None if is_behind_head => break,
                None => {}
            }
            bytes += line.len() as u64;
        }
        drop(content);
        let mut file = self.options.disk.open(&path)?;
        file.truncate(bytes)?;
        self.current = Some(Current { file, day: name.day, bytes });
        Ok(())
    }

    fn rotate(&mut self, day: String) -> io::Result<()> {
        let AuditOptions { disk, directory, files_max, .. } = self.options.clone();
        let name = FileName { first: self.head.last.saturating_add(1), day };
        let names = FileName::list(&*disk, &directory)?;
        let (old, kept) = names.split_at((names.len() + 1).saturating_sub(files_max.max(1)));
        if !old.is_empty() {
            self.head.first = kept.first().unwrap_or(&name).first;
        }
        // The head gives the old files up before they go, so a crash leaves no false gap.
        self.sync()?;
        for old in old {
            disk.remove(&directory.join(old.text()))?;
        }
        let file = disk.create_new(&directory.join(name.text()))?;
        self.current = Some(Current { file, day: name.day, bytes: 0 });
        disk.sync_dir(&directory)
    }
}
