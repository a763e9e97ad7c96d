//! Reads the files of an open shard again, and mends what memory or a build can replace.

use super::Shard;
use super::files::{Body, FileKind, SegmentEntry, is_damage};
use crate::checks::{Pace, Suspect};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;
use std::sync::Arc;
use vicinal_segment::{SealedView, WAY_OUT};
use vicinal_storage::{SectionFile, SegmentError};
use vicinal_types::{Cancel, Error, Result, SegmentId, Stopped};

const REWRITTEN: &str = "it was written again from memory";

/// What a check of one replica has read and found.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Verified {
    /// The files that were read.
    pub files: u64,
    /// Their size.
    pub bytes: u64,
    /// Live rows that no walk of their graph could reach.
    pub unreachable_rows: u64,
    /// Each problem, and what was done about it.
    pub problems: Vec<String>,
}

/// A file that the manifest named when the check began.
struct Named {
    path: PathBuf,
    number: u64,
    owner: Owner,
}

enum Owner {
    Segment(SegmentId, FileKind),
    Requests,
    Past(String),
}

impl Shard {
    /// Checks every file and graph, at a tenth of its full speed. Call it on a store worker.
    ///
    /// # Errors
    /// `Cancelled` or `Deadline` if `cancel` ends or the shard closes. `Unavailable` if its
    /// manifest has failed. Damage is no error.
    pub fn verify(self: &Arc<Self>, cancel: &Cancel) -> Result<Verified> {
        let background = self.base.background.upgrade().ok_or(Stopped::Cancelled)?;
        let (checks, clock) = (background.checks(), &*self.base.clock);
        let mut pace = checks.begin(clock, [cancel, &self.base.cancel]);
        let (mut verified, mut problems) = (Verified::default(), Vec::new());
        let mut note = |problem: String| {
            checks.note(self.group, &problem, clock.now());
            problems.push(problem);
        };
        self.view().damaged.iter().for_each(|loss| note(format!("{loss}; {WAY_OUT}")));
        let manifest = self.files.reread_manifest();
        self.go_on(&mut pace)?;
        (verified.files, verified.bytes) = (1, *manifest.as_ref().unwrap_or(&0));
        if let Err(error) = manifest {
            // Two manifests are kept, and either may be the damaged one.
            let mended = (0..2).try_for_each(|_| self.files.commit(|_| ()));
            note(told(&error, mended.map(|()| REWRITTEN.to_owned())));
        }
        for file in self.files.manifest(|body| self.named(body)) {
            let Some(problem) = self.verify_file(&file, &mut pace, &mut verified)? else {
                continue;
            };
            note(problem);
            checks.suspect(Suspect {
                collection: self.collection(),
                file: file.path.file_name().expect("it is a file").to_string_lossy().into_owned(),
                checked: Some(self.group),
            });
            // The replica may have given up.
            if self.base.cancel.check().is_err() {
                break;
            }
        }
        if problems.is_empty() {
            checks.note_clean(self.group);
        }
        metrics::counter!("vicinal_verified_bytes_total").increment(verified.bytes);
        Ok(Verified { problems, ..verified })
    }

    /// Like [`verify`](Self::verify) and with its errors, for one file, if the shard has it.
    pub fn verify_suspect(&self, name: &str) -> Result<()> {
        let all = self.files.manifest(|body| self.named(body));
        let Some(file) = all.iter().find(|file| file.path.ends_with(name)) else { return Ok(()) };
        let background = self.base.background.upgrade().ok_or(Stopped::Cancelled)?;
        let clock = &*self.base.clock;
        let mut pace = background.checks().begin(clock, [&self.base.cancel; 2]);
        if let Some(problem) = self.verify_file(file, &mut pace, &mut Verified::default())? {
            background.checks().note(self.group, &problem, clock.now());
        }
        Ok(())
    }

    /// Fails if the folder may no longer be this shard's, as after a drop or a seed.
    fn go_on(&self, pace: &mut Pace<'_>) -> Result<()> {
        pace.rest()?;
        self.files.check_manifest()
    }

    fn named(&self, body: &Body) -> Vec<Named> {
        let named =
            |kind, number, owner| Named { path: self.files.path(kind, number), number, owner };
        let segments = body.segments.iter().flat_map(|of| {
            of.files().map(move |(kind, file)| named(kind, file, Owner::Segment(of.id, kind)))
        });
        let requests = body.requests_file.map(|of| named(FileKind::Requests, of, Owner::Requests));
        let past = body.past_files().into_iter().map(|(name, number)| Named {
            path: self.files.dir().join(&name),
            number,
            owner: Owner::Past(name),
        });
        segments.chain(requests).chain(past).collect()
    }

    /// Returns the file's problem, after it was dealt with.
    fn verify_file(
        &self,
        file: &Named,
        pace: &mut Pace<'_>,
        verified: &mut Verified,
    ) -> Result<Option<String>> {
        let disk = &**self.files.disk();
        let read = SectionFile::open(disk, &file.path, file.number).and_then(|opened| {
            verified.files += 1;
            verified.bytes += opened.bytes_len();
            opened.verify_while(&mut || pace.rest().is_ok())
        });
        self.go_on(pace)?;
        let error = match read {
            Ok(()) => match self.unreachable_rows(file, pace)? {
                0 => return Ok(None),
                rows => {
                    verified.unreachable_rows += rows;
                    let path = file.path.display();
                    Error::corrupt(format!("no walk of the graph in {path} reaches {rows} rows"))
                }
            },
            // This program has read or written the file before.
            Err(error @ SegmentError::Unsupported { .. }) => Error::corrupt(error.to_string()),
            Err(error) => error.into(),
        };
        // A flush or a merge may have removed the file, or have handed it to the past.
        let _sealing = self.files.lock_sealing();
        let body = self.files.manifest(Body::clone);
        let Some(file) = self.named(&body).into_iter().find(|now| now.path == file.path) else {
            return Ok(None);
        };
        if !is_damage(disk, std::slice::from_ref(&file.path), &error) {
            return Ok(Some(format!("{error}; it is left as it is, since that may pass")));
        }
        let mended = match &file.owner {
            Owner::Past(name) => {
                self.files.lose_past(name).map(|()| "the past now begins after it".to_owned())
            }
            Owner::Requests => self.rewrite_requests(&body, file.path),
            Owner::Segment(id, kind) => {
                let entry = body.segments.iter().find(|entry| entry.id == *id);
                // A segment that is not served has been reported.
                let Some((entry, view)) = entry.zip(self.served(*id)) else { return Ok(None) };
                match kind {
                    FileKind::Rows => return Ok(Some(self.lose_rows(entry, &error))),
                    FileKind::Tombstones => self.rewrite_tombstones(entry, file.path),
                    FileKind::Index
                    | FileKind::ScalarIndexes
                    | FileKind::Postings
                    | FileKind::Requests
                    | FileKind::Notes => self.lose_index(entry, &view, file.number),
                }
            }
        };
        Ok(Some(told(&error, mended)))
    }

    fn served(&self, segment: SegmentId) -> Option<SealedView> {
        let state = self.base.state.read();
        Some(state.sealed[state.sealed_at(segment)?].view.clone())
    }

    /// Walks the graph that searches use for a file, if it holds one.
    fn unreachable_rows(&self, file: &Named, pace: &mut Pace<'_>) -> Result<u64> {
        let Owner::Segment(id, FileKind::Index) = file.owner else { return Ok(0) };
        let column = self.files.manifest(|body| {
            let mut all = body.segments.iter().flat_map(|entry| &entry.indexes);
            all.find(|index| index.file == file.number).map(|index| index.column)
        });
        let Some(view) = self.served(id) else { return Ok(0) };
        let Some(built) = column.and_then(|column| view.index(column)) else { return Ok(0) };
        let lost = built.index().unreachable_rows(&mut || pace.rest())?;
        let count = lost.iter().filter(|row| view.is_in_use(*row)).count() as u64;
        if count > 0 {
            self.indexes.distrust_others(id);
        }
        Ok(count)
    }

    /// Leaves the shard as a start would find it. Returns the problem.
    fn lose_rows(&self, entry: &SegmentEntry, error: &Error) -> String {
        let loss = entry.loss(error);
        if self.base.give_up_if_replaceable(&loss) {
            return format!("{error}; this replica has given up, and a new one takes its place");
        }
        let mut state = self.base.state.write();
        state.sealed.retain(|of| of.view.file.id != entry.id);
        state.settle_proxies(|_| None);
        state.damaged.push(loss.clone());
        self.base.publish(&mut state);
        drop(state);
        self.indexes.stop_builds(&[entry.id]);
        format!("{loss}; {WAY_OUT}")
    }

    fn lose_index(&self, entry: &SegmentEntry, view: &SealedView, file: u64) -> Result<String> {
        if let Some(index) = entry.indexes.iter().find(|index| index.file == file) {
            self.indexes.install_index(entry.id, index.column, None)?;
        } else if let Some((column, _)) = entry.postings.iter().find(|(_, of)| *of == file) {
            self.indexes.name_postings(&view.file, *column, None)?;
            view.file.postings.forget(*column);
            view.file.postings.put_multi(*column, None);
            self.base.publish(&mut self.base.state.write());
        } else {
            self.indexes.install_scalar_indexes(view, None)?;
        }
        Ok("the index was taken away, and is made again".to_owned())
    }

    fn rewrite_tombstones(&self, entry: &SegmentEntry, old: PathBuf) -> Result<String> {
        let state = self.base.state.read();
        let at = state.sealed_at(entry.id).expect("the caller holds the sealing lock");
        // The file had the first ones. A replay of the log makes the others.
        let stored =
            state.sealed[at].tombstones.iter().zip(0..entry.tombstones.map_or(0, |of| of.count));
        let stored: Vec<_> = stored.map(|(tombstone, _)| *tombstone).collect();
        drop(state);
        let new = self.files.write_tombstones(&stored)?;
        self.files.commit_segment(entry.id, |entry| entry.tombstones = Some(new))?;
        self.files.remove(&[old]);
        Ok(REWRITTEN.to_owned())
    }

    fn rewrite_requests(&self, body: &Body, old: PathBuf) -> Result<String> {
        let stored = self.base.state.read().requests.up_to(body.applied().index);
        let new = self.files.write_requests(&stored)?;
        self.files.commit(|body| body.requests_file = Some(new))?;
        self.files.remove(&[old]);
        Ok(REWRITTEN.to_owned())
    }
}

fn told(problem: &Error, mended: Result<String>) -> String {
    let end = mended.unwrap_or_else(|error| format!("it is not mended, so verify again: {error}"));
    format!("{problem}; {end}")
}
