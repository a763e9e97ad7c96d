//! Says what an import has left out of its folders, and why.

use std::collections::BTreeMap;
use std::path::PathBuf;

use vicinal_documents::{LeftOut, Reason};
use vicinal_terminal::output;

/// The paths that a note names for each reason.
const EXAMPLES_MAX: usize = 3;

/// A line for each reason. A folder counts as one.
pub(super) fn note(all: &LeftOut) {
    for (reason, paths) in all {
        let why = match reason {
            Reason::Excluded => "by --exclude",
            Reason::Ignored => "by .gitignore (--no-ignore takes them)",
            Reason::Hidden => "as hidden",
            Reason::LinkedFolder => "as links to folders (name them to import them)",
            Reason::NotConverted => {
                "as HTML, PDF or Word (--upgrade lets this collection take them)"
            }
            Reason::OtherKind => "as no documents",
        };
        note_paths(paths, &format!("left out {why}"));
    }
}

/// A line that counts some files, and names the first.
pub(super) fn note_paths(paths: &[PathBuf], what: &str) {
    let examples = paths.iter().take(EXAMPLES_MAX).map(|path| path.display().to_string());
    let examples = Vec::from_iter(examples).join(", ");
    let more = if paths.len() > EXAMPLES_MAX { ", …" } else { "" };
    let count = output::count(paths.len() as u64);
    output::note(format_args!("{count} {what}: {examples}{more}"));
}

/// The numbers for `--json`.
pub(super) fn counts(all: &LeftOut) -> BTreeMap<&'static str, usize> {
    let key = |reason: &Reason| match reason {
        Reason::Excluded => "excluded",
        Reason::Ignored => "ignored",
        Reason::Hidden => "hidden",
        Reason::LinkedFolder => "linked_folders",
        Reason::NotConverted => "not_converted",
        Reason::OtherKind => "other_kinds",
    };
    all.iter().map(|(reason, paths)| (key(reason), paths.len())).collect()
}
