//! The files of psql: services, passwords and private keys.

use crate::address::keywords;
use crate::error::{Error, Result};
use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

pub(super) fn read(path: &Path) -> Result<Vec<u8>> {
    std::fs::read(path).map_err(|error| Error::new(format!("{}: {error}", path.display())))
}

pub(super) fn text(path: &Path) -> Result<String> {
    Ok(String::from_utf8_lossy(&read(path)?).into_owned())
}

/// A group may read a key that belongs to root.
pub(super) fn private_key(path: &Path) -> Result<Vec<u8>> {
    let is_of_root = path.metadata().is_ok_and(|file| file.uid() == 0);
    check_mode(path, if is_of_root { 0o037 } else { 0o077 })?;
    read(path)
}

pub(super) fn passwords(path: &Path) -> Result<String> {
    check_mode(path, 0o077)?;
    text(path)
}

/// The password of the first line `host:port:database:user:password` that fits.
pub(super) fn password(text: &str, wanted: [&str; 4]) -> Option<String> {
    text.lines().filter(|line| !line.starts_with('#')).find_map(|line| {
        let rest = wanted.iter().try_fold(line, |rest, field| behind_field(rest, field))?;
        let mut letters = rest.chars();
        let next = || match letters.next()? {
            ':' => None,
            '\\' => letters.next().or(Some('\\')),
            letter => Some(letter),
        };
        Some(std::iter::from_fn(next).collect())
    })
}

/// The settings below `[name]`. The first of a keyword counts.
pub(super) fn service(text: &str, name: &str) -> Result<Option<BTreeMap<String, String>>> {
    let heading = format!("[{name}]");
    let mut lines = text
        .lines()
        .map(str::trim)
        .zip(1_usize..)
        .filter(|(line, _)| !line.is_empty() && !line.starts_with('#'));
    if !lines.any(|(line, _)| line.starts_with(&heading)) {
        return Ok(None);
    }
    let mut all = BTreeMap::new();
    for (line, number) in lines.take_while(|(line, _)| !line.starts_with('[')) {
        let pair = line.split_once('=').filter(|(key, _)| {
            keywords::is_of_psql(key) && !["service", "requiressl"].contains(key)
        });
        let (key, value) = pair.ok_or_else(|| Error::new(format!("line {number} of the service file is not like KEYWORD=VALUE; it can name neither another service nor LDAP")))?;
        all.entry(key.to_owned()).or_insert_with(|| value.to_owned());
    }
    Ok(Some(all))
}

fn behind_field<'a>(line: &'a str, field: &str) -> Option<&'a str> {
    line.strip_prefix("*:").or_else(|| {
        let step =
            |rest: &'a str, letter| rest.strip_prefix('\\').unwrap_or(rest).strip_prefix(letter);
        field.chars().try_fold(line, step)?.strip_prefix(':')
    })
}

fn check_mode(path: &Path, forbidden: u32) -> Result<()> {
    if path.metadata().is_ok_and(|file| file.is_file() && file.mode() & forbidden != 0) {
        let path = path.display();
        return Err(Error::new(format!(
            "{path} is not used, since other users have access to it; run chmod 600 on it"
        )));
    }
    Ok(())
}
