//! Checking the files of a shard without a server.

use super::folder::SEED_DIRECTORY;
use super::load::open_index;
use super::manifest::{Body, FileKind, SegmentEntry, file_path};
use crate::findings::{FileRole, Findings, check_command, check_log_tail};
use crate::shard::write::RequestWindow;
use std::path::Path;
use vicinal_planner::advice::CollectionSigns;
use vicinal_segment::columns::id_ref;
use vicinal_segment::{ScalarIndexes, SegmentFile, Sought, StoredPostings, read_tombstones};
use vicinal_storage::{LogInspection, SectionFile};
use vicinal_types::{Bitmap, CollectionId, Error, GroupId, Result, Schema};

/// A shard's directory, and the data that its files are checked against.
pub struct ShardFiles<'a> {
    /// The shard's Raft group.
    pub group: GroupId,
    /// The collection.
    pub collection: CollectionId,
    /// The shard's folder.
    pub dir: &'a Path,
    /// The collection's columns.
    pub schema: &'a Schema,
    /// The node's log, if it can be read.
    pub log: Option<&'a LogInspection>,
}

/// A live row: the hash of its id, the place of its segment, its row.
type Live = (u64, usize, u32);

impl ShardFiles<'_> {
    /// Checks every file, and that the files are consistent with each other.
    ///
    /// # Errors
    /// If a directory cannot be listed.
    pub fn verify(&self, findings: &mut Findings) -> Result<()> {
        let found = findings.manifests(self.dir)?;
        let mut path = self.dir.to_owned();
        let body = match found {
            Some((newest, body)) => {
                path = newest;
                Body::decode(&body, self.dir)
            }
            // The shard was created just before the node stopped, or its damage was already
            // reported.
            None => Ok(Body::empty(self.collection)),
        };
        let body = match body {
            Ok(body) if body.collection == self.collection => body,
            Ok(body) => {
                let (found, wanted) = (body.collection, self.collection);
                let text = format!("it is of collection {found} instead of {wanted}");
                findings.problem(&path, FileRole::Manifest, text);
                return Ok(());
            }
            Err(error) => {
                findings.problem(&path, FileRole::Manifest, error.to_string());
                return Ok(());
            }
        };
        let (body, other_files) = self.beside_seed(findings, body)?;
        let check = |entry: &_| check_command(entry, self.collection);
        if let Some(log) = self.log
            && let Err(error) = check_log_tail(log, self.group, body.applied(), check)
        {
            findings.problem(&path, FileRole::Manifest, error);
        }
        ShardFiles { schema: &body.schema_or(self.schema), ..*self }.segments(findings, &body);
        if let Some(file) = body.requests_file {
            let path = file_path(self.dir, FileKind::Requests, file);
            let problem = RequestWindow::read(&*findings.disk, &path, file).err();
            findings.file(path, FileRole::Requests, problem.map(|error| error.to_string()));
        }
        // A start moves the horizon beyond those that are missing.
        let there = findings.names(self.dir)?;
        for (name, file) in body.past_files().into_iter().filter(|(name, _)| there.contains(name)) {
            let path = self.dir.join(name);
            let problem = check_sections(findings, &path, file).err();
            findings.file(path, FileRole::Past, problem);
        }
        let named = [body.file_names(), other_files, vec![SEED_DIRECTORY.to_owned()]].concat();
        for name in there {
            let is_known =
                named.contains(&name) || (name.starts_with("MANIFEST-") && !name.ends_with(".tmp"));
            if !is_known {
                findings.file(self.dir.join(name), FileRole::Leftover, None);
            }
        }
        Ok(())
    }

    /// Adds the rows and bytes that the manifest names. Deletes that only the log has are not seen.
    ///
    /// # Errors
    /// If the directory cannot be listed, or the manifest is damaged.
    pub fn add_signs(&self, findings: &mut Findings, signs: &mut CollectionSigns) -> Result<()> {
        let Some((_, body)) = findings.manifests(self.dir)? else { return Ok(()) };
        for entry in Body::decode(&body, self.dir)?.segments {
            let path = file_path(self.dir, FileKind::Rows, entry.file);
            findings.file(path, FileRole::Rows, None);
            let bytes = findings.files.last().and_then(|file| file.bytes).unwrap_or(0);
            let rows = u64::from(entry.rows);
            let deleted = rows - entry.live_count();
            let deleted_bytes = bytes / rows.max(1) * deleted;
            signs.rows += rows - deleted;
            signs.live_bytes += bytes - deleted_bytes;
            signs.deleted_bytes += deleted_bytes;
        }
        Ok(())
    }

    /// Checks the files of a restore that the next start will complete. Some may already have been
    /// moved into the group's directory.
    ///
    /// # Errors
    /// If a directory cannot be listed.
    pub fn verify_staged(&self, staged: &Path, findings: &mut Findings) -> Result<()> {
        let Some((path, body)) = findings.manifests(staged)? else {
            let gone = "the restored files are gone; drop the collection and restore it again";
            findings.problem(staged, FileRole::Manifest, gone.to_owned());
            return Ok(());
        };
        let body = match Body::decode(&body, staged) {
            Ok(body) => body,
            Err(error) => {
                findings.problem(&path, FileRole::Manifest, error.to_string());
                return Ok(());
            }
        };
        let waiting = findings.names(staged)?;
        for (name, number) in body.files() {
            let dir = if waiting.contains(&name) { staged } else { self.dir };
            let path = dir.join(name);
            let problem = check_sections(findings, &path, number).err();
            findings.file(path, FileRole::Staged, problem);
        }
        Ok(())
    }

    /// The manifest that a start will go on from, and the files that only the other one names. That
    /// is a staged seed's manifest if the log has moved to it.
    fn beside_seed(&self, findings: &mut Findings, own: Body) -> Result<(Body, Vec<String>)> {
        let dir = self.dir.join(SEED_DIRECTORY);
        let Some((path, seed)) = findings.manifests(&dir)? else { return Ok((own, Vec::new())) };
        let is_taken = |seed: &Body| {
            let purged = self.log.map(|log| log.purged(self.group));
            seed.applied() > own.applied() && purged == Some(seed.applied())
        };
        Ok(match Body::decode(&seed, &dir) {
            Ok(seed) if is_taken(&seed) => (seed, own.file_names()),
            Ok(seed) => (own, seed.file_names()),
            Err(error) => {
                findings.problem(&path, FileRole::Manifest, error.to_string());
                (own, Vec::new())
            }
        })
    }

    fn segments(&self, findings: &mut Findings, body: &Body) {
        let mut live: Vec<Live> = Vec::new();
        let mut opened = Vec::new();
        for entry in &body.segments {
            let Some(sealed) = self.rows(findings, entry) else { continue };
            let dead = self.tombstones(findings, entry, &sealed);
            let has_moved = |row| entry.moved.iter().any(|run| run.rows.contains(&row));
            let rows =
                sealed.by_hash_from(0).filter(|(_, row)| !dead.contains(*row) && !has_moved(*row));
            let hash = |id_hash, row| Sought::new(sealed.rows.name(row), id_hash).hash();
            live.extend(rows.map(|(id_hash, row)| (hash(id_hash, row), opened.len(), row)));
            self.indexes(findings, entry, &sealed);
            opened.push((entry, sealed));
        }
        live.sort_unstable();
        for pair in live.windows(2) {
            let [(hash, segment, row), (other_hash, other, other_row)] = *pair else { continue };
            let id = |segment: usize, row: u32| opened[segment].1.rows.name(row);
            if hash == other_hash && id(segment, row) == id(other, other_row) {
                let (entry, _) = &opened[other];
                let path = file_path(self.dir, FileKind::Rows, entry.file);
                let older = opened[segment].0.id;
                let text = format!(
                    "row {other_row} has the id of row {row} of segment {older}; both live"
                );
                findings.problem(&path, FileRole::Rows, text);
                return;
            }
        }
    }

    fn rows(&self, findings: &mut Findings, entry: &SegmentEntry) -> Option<SegmentFile> {
        let path = file_path(self.dir, FileKind::Rows, entry.file);
        let checked = check_sections(findings, &path, entry.file)
            .and_then(|()| {
                SegmentFile::open(
                    &*findings.disk,
                    (&path, entry.file),
                    (self.group, entry.id),
                    self.schema,
                    entry.pack_name(),
                )
                .map_err(|error| error.to_string())
            })
            .and_then(|sealed| check_ids(sealed, entry));
        let (sealed, problem) = match checked {
            Ok(sealed) => (Some(sealed), None),
            Err(problem) => (None, Some(entry.loss(&problem))),
        };
        findings.file(path, FileRole::Rows, problem);
        sealed
    }

    /// The rows of a segment that its tombstones delete.
    fn tombstones(
        &self,
        findings: &mut Findings,
        entry: &SegmentEntry,
        sealed: &SegmentFile,
    ) -> Bitmap {
        let mut dead = Bitmap::new(sealed.rows.len() as usize);
        let Some(named) = entry.tombstones else { return dead };
        let path = file_path(self.dir, FileKind::Tombstones, named.file);
        let read = read_tombstones(&*findings.disk, &path, named.file, sealed.rows.len());
        let problem = match read {
            Err(error) => Some(error.to_string()),
            Ok(found) if found.len() as u64 != named.count => {
                let (found, wanted) = (found.len(), named.count);
                Some(format!("it has {found} tombstones instead of {wanted}"))
            }
            Ok(found) => found.iter().find_map(|tombstone| {
                let row = tombstone.row;
                let is_new = dead.insert(row);
                (!is_new).then(|| format!("row {row} has two tombstones"))
            }),
        };
        findings.file(path, FileRole::Tombstones, problem);
        dead
    }

    fn indexes(&self, findings: &mut Findings, entry: &SegmentEntry, sealed: &SegmentFile) {
        for index in &entry.indexes {
            let path = file_path(self.dir, FileKind::Index, index.file);
            let checked = check_sections(findings, &path, index.file).and_then(|()| {
                // Without vectors the column was dropped. Its index file is removed together with
                // the segment.
                let Some(part) = sealed.rows.vectors(index.column) else { return Ok(()) };
                let opened = open_index(&*findings.disk, &path, index.file, part);
                opened.map(drop).map_err(|error| error.to_string())
            });
            findings.file(path, FileRole::Index, checked.err());
        }
        for &(_, file) in &entry.postings {
            let path = file_path(self.dir, FileKind::Postings, file);
            let opened = StoredPostings::open(&*findings.disk, &path, file, sealed.rows.len());
            findings.file(path, FileRole::Index, opened.err().map(|error| error.to_string()));
        }
        if let Some(file) = entry.scalar_indexes {
            let path = file_path(self.dir, FileKind::ScalarIndexes, file);
            let checked = check_sections(findings, &path, file).and_then(|()| {
                let rows = &sealed.rows;
                let opened = ScalarIndexes::open(&*findings.disk, &path, file, rows, self.schema);
                opened.map(drop).map_err(|error| error.to_string())
            });
            findings.file(path, FileRole::ScalarIndexes, checked.err());
        }
    }
}

/// Checks every section's checksum, including those of dropped columns.
fn check_sections(findings: &Findings, path: &Path, file: u64) -> Result<(), String> {
    let opened = SectionFile::open(&*findings.disk, path, file);
    let checked = opened.and_then(|file| file.verify_all());
    checked.map_err(|error| Error::from(error).to_string())
}

/// Checks that the row count matches the manifest, and that each row is in the id index once, under
/// its own hash.
fn check_ids(sealed: SegmentFile, entry: &SegmentEntry) -> Result<SegmentFile, String> {
    let rows = sealed.rows.len();
    if rows != entry.rows {
        return Err(format!("it has {rows} rows instead of {}", entry.rows));
    }
    let mut seen = Bitmap::new(rows as usize);
    for (hash, row) in sealed.by_hash_from(0) {
        if id_ref(&sealed.rows.ids, row as usize).hash() != hash {
            return Err(format!("the id index has row {row} under the hash of another id"));
        }
        if !seen.insert(row) {
            return Err(format!("the id index has row {row} twice"));
        }
    }
    Ok(sealed)
}
