//! From folders and patterns to files.

use crate::error::{FileError, Result, listed};
use crate::options::Format;
use std::path::{Path, PathBuf};

/// Files that describe a data set, by the start of their names.
const DESCRIPTIONS: [&str; 6] =
    ["readme", "license", "licence", "dataset_info", "dataset_dict.json", "state.json"];

/// The files that a path stands for, in the order of their names. `part-2` precedes `part-10`.
pub(crate) fn expand(path: &Path, notes: &mut Vec<String>) -> Result<Vec<PathBuf>> {
    if path.is_dir() {
        return folder(path, notes);
    }
    let text = path.to_string_lossy();
    if path.exists() || !text.contains(['*', '?', '[']) {
        return Ok(vec![path.to_owned()]);
    }
    let options =
        glob::MatchOptions { require_literal_leading_dot: true, ..glob::MatchOptions::new() };
    let found = glob::glob_with(&text, options).map_err(FileError::new)?;
    let mut files = Vec::new();
    for path in found {
        let path = path.map_err(FileError::new)?;
        files.extend(if path.is_dir() { folder(&path, notes)? } else { vec![path] });
    }
    if files.is_empty() {
        return Err(FileError::new("no file has this name or matches this pattern"));
    }
    files.sort_by_cached_key(|path| sort_key(path));
    files.dedup();
    Ok(files)
}

fn folder(path: &Path, notes: &mut Vec<String>) -> Result<Vec<PathBuf>> {
    // Spark and Hadoop mark their own files in this way: _SUCCESS, .part-0.crc.
    let is_visible = |entry: &walkdir::DirEntry| {
        entry.depth() == 0 || !entry.file_name().to_string_lossy().starts_with(['.', '_'])
    };
    let (mut files, mut others) = (Vec::new(), Vec::new());
    let walk = walkdir::WalkDir::new(path).follow_links(true).sort_by_file_name();
    for entry in walk.into_iter().filter_entry(is_visible) {
        let entry = entry.map_err(FileError::new)?;
        let name = entry.file_name().to_string_lossy().into_owned();
        let is_description =
            DESCRIPTIONS.iter().any(|start| name.to_lowercase().starts_with(start));
        let may_be_data = Format::of_ending(entry.path()).is_some() || !name.contains('.');
        if entry.file_type().is_dir() {
            if let Some((key, _)) = name.split_once('=').filter(|_| entry.depth() > 0) {
                notes.push(format!(
                    "values of {} in the names of folders are not imported",
                    listed([key])
                ));
            }
        } else if may_be_data && !is_description && entry.file_type().is_file() {
            files.push(entry.into_path());
        } else {
            others.push(name);
        }
    }
    if files.is_empty() {
        let endings = Format::names();
        return Err(FileError(format!(
            "no file in this folder has one of the endings {endings}; name the files themselves"
        )));
    }
    if !others.is_empty() {
        notes.push(format!(
            "{}: not read, as their names are not those of data: {}",
            path.display(),
            listed(others)
        ));
    }
    files.sort_by_cached_key(|path| sort_key(path));
    Ok(files)
}

/// The path with all numbers padded to one width, and then the path itself.
fn sort_key(path: &Path) -> (Vec<u8>, PathBuf) {
    let mut key = Vec::new();
    let bytes = path.as_os_str().as_encoded_bytes();
    for run in bytes.chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit()) {
        if run[0].is_ascii_digit() {
            key.resize(key.len() + 20_usize.saturating_sub(run.len()), b'0');
        }
        key.extend(run);
    }
    (key, path.to_owned())
}
