//! The file `VERSION`: the latest release that has written to a data directory, as a line of text.
//!
//! The file only helps to explain why another file cannot be read. Every file declares its own
//! requirements, so a directory also opens without it.

use std::path::Path;
use vicinal_storage::{Disk, read_file, replace_file};
use vicinal_types::{Error, ErrorKind, release};

const FILE: &str = "VERSION";

/// Notes this release in a directory, unless it or a later one is noted there.
pub(crate) fn note(disk: &dyn Disk, directory: &Path) {
    let own = release();
    if noted(disk, directory).is_some_and(|noted| numbers(&noted) >= numbers(own)) {
        return;
    }
    // A server must start on a full disk, too. The next start tries again.
    if let Err(error) = replace_file(disk, &directory.join(FILE), format!("{own}\n").as_bytes()) {
        let error = error.into_source();
        tracing::warn!("{FILE} in {} was not written: {error}", directory.display());
    }
}

/// The release that has written to a directory, if it is later than this one.
pub(crate) fn later(disk: &dyn Disk, directory: &Path) -> Option<String> {
    noted(disk, directory).filter(|noted| numbers(noted) > numbers(release()))
}

/// Names the later release, if there was one, in an error about a file that cannot be understood.
pub(crate) fn explain(error: Error, disk: &dyn Disk, directory: &Path) -> Error {
    let is_of_contents = [ErrorKind::Invalid, ErrorKind::Corrupt].contains(&error.kind());
    match later(disk, directory).filter(|_| is_of_contents) {
        Some(later) => Error::new(
            error.kind(),
            format!(
                "version {later} has written to {}, and this is version {}: {error}",
                directory.display(),
                release()
            ),
        ),
        None => error,
    }
}

fn noted(disk: &dyn Disk, directory: &Path) -> Option<String> {
    let bytes = read_file(disk, &directory.join(FILE)).ok()?;
    Some(String::from_utf8(bytes).ok()?.trim().to_owned())
}

/// The numbers of `0.12.1` or `0.12.1-rc1`. Other text gives `None`, which sorts before all
/// versions.
fn numbers(version: &str) -> Option<Vec<u64>> {
    version.split(['.', '-', '+']).take(3).map(|number| number.parse().ok()).collect()
}
