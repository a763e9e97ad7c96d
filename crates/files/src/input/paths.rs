//! From folders and patterns to files.

use super::{Input, lakes};
use crate::error::{FileError, Result, listed};
use crate::options::Format;
use percent_encoding::percent_decode_str;
use std::path::{Path, PathBuf};

/// Files that describe a data set, by the start of their names.
const DESCRIPTIONS: [&str; 6] =
    ["readme", "license", "licence", "dataset_info", "dataset_dict.json", "state.json"];

/// How Hive writes a null in the name of a folder.
const HIVE_NULL: &str = "__HIVE_DEFAULT_PARTITION__";

/// Opens the files that some paths stand for. A stated `format` reads those of an Iceberg or Hudi
/// table as they are.
pub(crate) fn open(
    paths: &[PathBuf],
    format: Option<Format>,
    notes: &mut Vec<String>,
) -> Result<Vec<Input>> {
    let mut files = Vec::new();
    for path in paths {
        files.extend(expand(path, notes).map_err(|error| error.of(path))?);
    }
    let folders = paths.iter().filter(|path| path.is_dir()).map(PathBuf::as_path);
    let root = shared_folder(folders.chain(files.iter().filter_map(|file| file.parent())));
    let open = |file: PathBuf| {
        let mut input = Input::open(&file)
            .map_err(|error| FileError(format!("cannot read {}: {error}", file.display())))?;
        input.partition = partition(file.strip_prefix(&root).unwrap_or(&file));
        Ok(input)
    };
    lakes::current(files, format, notes)?.into_iter().map(open).collect()
}

fn shared_folder<'a>(folders: impl Iterator<Item = &'a Path>) -> PathBuf {
    let shared = |a: PathBuf, b: PathBuf| {
        a.components().zip(b.components()).take_while(|(a, b)| a == b).map(|(a, _)| a).collect()
    };
    folders.map(Path::to_owned).reduce(shared).unwrap_or_default()
}

/// The columns in folder names like `lang=de`, as Hive, Spark and pyarrow write them.
fn partition(file: &Path) -> Vec<(String, Option<String>)> {
    let decoded = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
    let folders = file.parent().into_iter().flatten().filter_map(|name| name.to_str());
    let pairs = folders.filter_map(|name| name.split_once('=')).filter(|(key, _)| !key.is_empty());
    pairs.map(|(key, value)| (decoded(key), (value != HIVE_NULL).then(|| decoded(value)))).collect()
}

/// The files that a path stands for, in the order of their names. `part-2` precedes `part-10`.
fn expand(path: &Path, notes: &mut Vec<String>) -> Result<Vec<PathBuf>> {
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
        let name = entry.file_name().to_string_lossy();
        let is_partition = entry.file_type().is_dir() && name.contains('=');
        entry.depth() == 0
            || (is_partition || !name.starts_with(['.', '_'])) && !lakes::is_metadata(entry.path())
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
            continue;
        }
        if may_be_data && !is_description && entry.file_type().is_file() {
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
