//! The files of the audit log.
//!
//! | file | content |
//! |---|---|
//! | `NUMBER-DAY.jsonl` | lines from that number on, all of one day in UTC |
//! | `HEAD` | JSON: the number of the oldest line kept, and the number and hash of the last synced one |
//!
//! A line is a JSON object whose last field is `hash`. That is the SHA-256 of the line's text
//! before `,"hash"`, which includes the hash of the line before as `previous`. `HEAD` makes a cut
//! at either end visible.

use crate::digest::{hex, sha256};
use serde::{Deserialize, Serialize};
use std::io;
use std::path::Path;
use vicinal_filter::print_timestamp;
use vicinal_storage::{Disk, replace_file};

const HEAD_FILE: &str = "HEAD";
const HASH_FIELD: &str = ",\"hash\":\"";

/// The action of a line that says that `HEAD` was gone when the log was opened.
pub(super) const HEAD_LOST: &str = "Audit.HeadLost";

/// One event. It holds no rows, no filters of requests and no secrets.
#[derive(Clone, Debug, Default, Serialize)]
pub struct AuditEntry {
    /// Microseconds since 1970.
    #[serde(skip)]
    pub time_us: u64,
    /// The RPC or route, or an event of the server itself.
    pub action: &'static str,
    /// The gRPC code.
    pub outcome: &'static str,
    /// The caller, if the credentials were right.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub caller: Option<String>,
    /// Whom refused credentials named.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub claimed: Option<String>,
    /// The client's address.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// The database or collection.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub object: Option<String>,
    /// The change that was made, or the reason for a refusal.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
    /// Rows written or returned.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rows: Option<u64>,
    /// The answer's `x-request-id`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub request_id: Option<String>,
    /// The trace id of the request's `traceparent`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trace_id: Option<String>,
}

#[derive(Serialize)]
struct Line<'a> {
    number: u64,
    time: String,
    #[serde(flatten)]
    entry: &'a AuditEntry,
    previous: &'a str,
}

/// A line's place in the chain.
#[derive(Deserialize)]
pub(super) struct Link {
    pub(super) number: u64,
    pub(super) action: String,
    pub(super) previous: String,
    pub(super) hash: String,
}

/// The two ends of the chain.
#[derive(Serialize, Deserialize)]
pub(super) struct Head {
    pub(super) first: u64,
    pub(super) last: u64,
    pub(super) hash: String,
}

/// The name of a file of lines.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FileName {
    pub(super) first: u64,
    pub(super) day: String,
}

impl Link {
    /// Returns none unless the line is whole and matches its own hash.
    pub(super) fn decode(line: &[u8]) -> Option<Self> {
        let text = std::str::from_utf8(line).ok()?;
        let (body, end) = text.rsplit_once(HASH_FIELD)?;
        let is_intact = end.strip_suffix("\"}\n")? == hex(&sha256(body.as_bytes()));
        serde_json::from_str(text).ok().filter(|_| is_intact)
    }
}

impl Head {
    /// Returns none if the file is missing or is no head.
    pub(super) fn read(disk: &dyn Disk, directory: &Path) -> io::Result<Option<Self>> {
        match disk.map(&directory.join(HEAD_FILE)) {
            Ok(bytes) => Ok(serde_json::from_slice(&bytes).ok()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    pub(super) fn write(&self, disk: &dyn Disk, directory: &Path) -> io::Result<()> {
        replace_file(disk, &directory.join(HEAD_FILE), &serde_json::to_vec(self)?)
            .map_err(vicinal_storage::ReplaceError::into_source)
    }

    /// Makes the next line, which becomes the end of the chain.
    pub(super) fn extend(&mut self, entry: &AuditEntry) -> String {
        self.last = self.last.saturating_add(1);
        let line = Line { number: self.last, time: time(entry), entry, previous: &self.hash };
        let mut body = serde_json::to_string(&line).expect("texts and numbers are always JSON");
        body.pop();
        self.hash = hex(&sha256(body.as_bytes()));
        format!("{body}{HASH_FIELD}{}\"}}\n", self.hash)
    }
}

impl FileName {
    /// Lists the files of lines, oldest first.
    pub(super) fn list(disk: &dyn Disk, directory: &Path) -> io::Result<Vec<Self>> {
        let parse = |name: &String| {
            let (first, day) = name.strip_suffix(".jsonl")?.split_once('-')?;
            Some(Self { first: first.parse().ok()?, day: day.to_owned() })
                .filter(|parsed| parsed.text() == *name)
        };
        let mut names: Vec<_> = disk.list(directory)?.iter().filter_map(parse).collect();
        names.sort();
        Ok(names)
    }

    pub(super) fn text(&self) -> String {
        format!("{:012}-{}.jsonl", self.first, self.day)
    }
}

/// Splits a file into lines. A last one without its end is being written, or was torn by a crash.
pub(super) fn lines(bytes: &[u8]) -> impl DoubleEndedIterator<Item = &[u8]> {
    bytes.split_inclusive(|byte| *byte == b'\n').filter(|line| line.ends_with(b"\n"))
}

pub(super) fn day(entry: &AuditEntry) -> String {
    time(entry).chars().take_while(|letter| *letter != 'T').collect()
}

fn time(entry: &AuditEntry) -> String {
    i64::try_from(entry.time_us).ok().and_then(print_timestamp).unwrap_or_default()
}
