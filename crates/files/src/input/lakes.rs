//! Tables of data lakes. Their folders keep the files of replaced and deleted rows.

use crate::error::{FileError, Result};
use crate::options::Format;
use percent_encoding::percent_decode_str;
use std::collections::{BTreeMap, HashSet};
use std::fs::File;
use std::io::BufReader;
use std::path::{Path, PathBuf};
use vicinal_types::PlainJson;

const DELTA_LOG: &str = "_delta_log";

enum Lake {
    /// With its current files, and how many others were left out.
    Delta(HashSet<PathBuf>, usize),
    /// A table whose list of files is not read: its kind, and how Python reads its rows.
    Other(&'static str, &'static str),
}

/// Leaves out the files that a Delta table no longer has, and refuses those of other tables.
pub(super) fn current(
    files: Vec<PathBuf>,
    format: Option<Format>,
    notes: &mut Vec<String>,
) -> Result<Vec<PathBuf>> {
    let (mut lakes, mut kept) = (BTreeMap::<PathBuf, Option<Lake>>::new(), Vec::new());
    'files: for file in files {
        let is_parquet = Format::of_ending(&file) == Some(Format::Parquet);
        let whole = file.canonicalize().ok().filter(|_| is_parquet).unwrap_or_default();
        for folder in whole.ancestors().skip(1) {
            if !lakes.contains_key(folder) {
                lakes.insert(folder.to_owned(), lake(folder).map_err(|error| error.of(folder))?);
            }
            match lakes.get_mut(folder).and_then(Option::as_mut) {
                None => continue,
                Some(Lake::Delta(live, left_out)) if !live.contains(&whole) => {
                    *left_out += 1;
                    continue 'files;
                }
                Some(Lake::Other(kind, reader)) if format.is_none() => {
                    return Err(FileError(format!(
                        "it is {kind} table, whose files also hold replaced and deleted rows; write {reader} as plain Parquet, or give --format parquet if rows were only ever added"
                    )).of(folder));
                }
                Some(Lake::Delta(..) | Lake::Other(..)) => break,
            }
        }
        kept.push(file);
    }
    for (folder, lake) in lakes {
        if let Some(Lake::Delta(_, left_out @ 1..)) = lake {
            let said = format!(
                "{} is a Delta table; files that its log does not list as current are left out: {left_out}",
                folder.display()
            );
            if kept.is_empty() {
                return Err(FileError(format!("{said}, and no other is named")));
            }
            notes.push(said);
        }
    }
    Ok(kept)
}

/// Whether a path is the folder in which an Iceberg table describes its files.
pub(super) fn is_metadata(path: &Path) -> bool {
    let is_version = |entry: std::fs::DirEntry| {
        entry.file_name().to_string_lossy().trim_end_matches(".gz").ends_with(".metadata.json")
    };
    path.ends_with("metadata") && path.read_dir().into_iter().flatten().flatten().any(is_version)
}

fn lake(folder: &Path) -> Result<Option<Lake>> {
    Ok(if folder.join(DELTA_LOG).is_dir() {
        Some(Lake::Delta(delta_files(folder)?, 0))
    } else if folder.join(".hoodie").is_dir() {
        Some(Lake::Other("a Hudi", "what spark.read.format(\"hudi\") gives"))
    } else if is_metadata(&folder.join("metadata")) {
        Some(Lake::Other("an Iceberg", "pyiceberg's table.scan().to_arrow()"))
    } else {
        None
    })
}

/// Replays the commits of a Delta table's log, which add and remove files.
fn delta_files(table: &Path) -> Result<HashSet<PathBuf>> {
    let mut versions = Vec::new();
    for entry in table.join(DELTA_LOG).read_dir()? {
        let name = entry?.file_name();
        let number = name.to_str().and_then(|name| name.strip_suffix(".json"));
        versions.extend(number.and_then(|number| number.parse::<u64>().ok()));
    }
    versions.sort_unstable();
    if versions.is_empty() || !versions.iter().copied().eq(0..versions.len() as u64) {
        return Err(unread("its first commits were cleaned up"));
    }
    // For each file, whether some of its rows are marked as deleted.
    let mut live = BTreeMap::new();
    for version in versions {
        let commit = File::open(table.join(DELTA_LOG).join(format!("{version:020}.json")))?;
        let mut added = Vec::new();
        for action in serde_json::Deserializer::from_reader(BufReader::new(commit)).into_iter() {
            let PlainJson(action) = action.map_err(FileError::damaged)?;
            let mapping = &action["metaData"]["configuration"]["delta.columnMapping.mode"];
            if mapping.as_str().is_some_and(|mode| mode != "none") {
                return Err(unread("its files have other names for the columns"));
            }
            if let Some(path) = action["remove"]["path"].as_str() {
                live.remove(path);
            }
            let has_deletions = !action["add"]["deletionVector"].is_null();
            added.extend(
                action["add"]["path"].as_str().map(|path| (path.to_owned(), has_deletions)),
            );
        }
        live.extend(added);
    }
    if live.values().any(|has_deletions| *has_deletions) {
        return Err(unread("it has deletion vectors"));
    }
    let file = |path: &String| {
        let file = table.join(&*percent_decode_str(path).decode_utf8_lossy());
        let inside = file.canonicalize().ok().filter(|file| file.starts_with(table));
        inside.ok_or_else(|| unread("some of its files are not in this folder"))
    };
    live.keys().map(file).collect()
}

fn unread(reason: &str) -> FileError {
    FileError(format!(
        "this Delta table cannot be read, as {reason}; write deltalake.DeltaTable(path).to_pyarrow_table() as plain Parquet"
    ))
}
