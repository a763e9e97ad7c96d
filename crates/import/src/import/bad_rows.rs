//! Rows that cannot be imported: they stop the import, or are counted and written to a file.

use super::options::OnBadRow;
use serde_json::json;
use std::fs::File;
use std::io::Write as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use vicinal_client::RowId;
use vicinal_files::{BadRow, Source};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// Rows that are named on the terminal.
const NAMED_MAX: usize = 3;

/// The bad rows so far.
pub(crate) struct BadRows {
    may_skip: bool,
    report: Option<(PathBuf, File)>,
    count: u64,
    first: Vec<BadRow>,
}

/// The failure of an import that a bad row stops.
pub(super) fn refusal(row: &BadRow) -> Failure {
    let column = if row.reason.starts_with("column") && row.id.is_some() {
        ", --leave-out a column, and --type gives it another type"
    } else {
        ""
    };
    Failure::new(format!("{row}; --skip-bad leaves such rows out{column}"))
}

impl BadRows {
    pub(crate) fn new(on_bad_row: &OnBadRow, source: &Source) -> Result<Self, Failure> {
        let mut report = None;
        if let OnBadRow::Skip { report: Some(path) } = on_bad_row {
            let inode = |path: &Path| path.metadata().ok().map(|file| (file.dev(), file.ino()));
            if inode(path).is_some() && source.paths().any(|input| inode(input) == inode(path)) {
                return Err(Failure::file(
                    path,
                    "it is among the files to read; give --bad-rows another name, outside their folder",
                ));
            }
            #[expect(clippy::disallowed_methods, reason = "a report for people, not data")]
            let file = File::create(path).map_err(|error| Failure::file(path, error))?;
            report = Some((path.clone(), file));
        }
        Ok(Self { may_skip: *on_bad_row != OnBadRow::Stop, report, count: 0, first: Vec::new() })
    }

    pub(crate) fn add(&mut self, rows: Vec<BadRow>) -> Result<(), Failure> {
        if let Some(row) = rows.first().filter(|_| !self.may_skip) {
            return Err(refusal(row));
        }
        if let Some((path, file)) = &mut self.report {
            let lines: String = rows.iter().map(line).collect();
            file.write_all(lines.as_bytes()).map_err(|error| Failure::file(path, error))?;
        }
        self.count += rows.len() as u64;
        self.first.extend(rows.into_iter().take(NAMED_MAX - self.first.len()));
        Ok(())
    }

    pub(super) fn count(&self) -> u64 {
        self.count
    }

    pub(super) fn first(&self) -> Option<&BadRow> {
        self.first.first()
    }

    /// Names the first ones, and returns how many there were.
    pub(crate) fn finish(self) -> u64 {
        self.first.iter().for_each(|row| output::note(format_args!("bad row: {row}")));
        let more = self.count - self.first.len() as u64;
        match self.report {
            Some((path, _)) if self.count > 0 => {
                output::note(format_args!("all bad rows are in {}", path.display()))
            }
            None if more > 0 => output::note(format_args!(
                "and {} more; --bad-rows FILE lists them all",
                output::count(more)
            )),
            Some(_) | None => {}
        }
        self.count
    }
}

fn line(BadRow { place, id, reason, content }: &BadRow) -> String {
    let id = id.as_ref().map(|id| match id {
        RowId::Int(id) => json!(id),
        RowId::Str(id) => json!(id),
    });
    let file = place.file.to_string_lossy();
    let row = json!({
        "file": file, "row": place.row, "line": place.line, "id": id,
        "reason": reason, "content": content,
    });
    format!("{row}\n")
}
