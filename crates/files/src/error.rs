//! Files and rows that cannot be read.

use std::fmt;
use std::path::Path;
use std::sync::Arc;
use vicinal_types::RowId;

/// Characters of a value that a message shows.
const SHOWN_CHARS_MAX: usize = 60;

/// Why reading cannot go on: one sentence with the cause and the way out.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct FileError(pub(crate) String);

pub(crate) type Result<T, E = FileError> = std::result::Result<T, E>;

/// Where a row stands.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The file.
    pub file: Arc<Path>,
    /// The row in that file, from 0. Headers and empty lines do not count.
    pub row: u64,
    /// In a text file, the line on which the row begins, from 1.
    pub line: Option<u64>,
}

/// A row that cannot be imported. The rows behind it can still be read.
#[derive(Clone, Debug, PartialEq)]
pub struct BadRow {
    /// Where it stands.
    pub place: Place,
    /// Its id, if that could be read.
    pub id: Option<RowId>,
    /// The fault, with the column that has it.
    pub reason: String,
    /// The row as a text file has it. For other files, its imported columns as JSON, without
    /// values that are too long for a column.
    pub content: String,
}

impl FileError {
    /// An error with this sentence.
    pub fn new(reason: impl fmt::Display) -> Self {
        Self(reason.to_string())
    }

    /// A library's reason for not reading a file.
    pub(crate) fn damaged(reason: impl fmt::Display) -> Self {
        Self(format!("{reason}; is the file whole? Copy or export it again"))
    }

    /// A sound file that uses something which the readers lack.
    pub(crate) fn unsupported(what: impl fmt::Display, way_out: &str) -> Self {
        Self(format!("{what} is not supported; {way_out}"))
    }

    /// Puts the file's name in front.
    pub(crate) fn of(self, file: &Path) -> Self {
        Self(format!("{}: {self}", file.display()))
    }
}

impl From<std::io::Error> for FileError {
    fn from(error: std::io::Error) -> Self {
        use std::io::ErrorKind::{InvalidInput, UnexpectedEof};
        if matches!(error.kind(), UnexpectedEof | InvalidInput) {
            return Self::damaged(format_args!("it is cut off or damaged ({error})"));
        }
        Self(format!("cannot read it: {error}"))
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: row {}", self.file.display(), self.row)?;
        self.line.map_or(Ok(()), |line| write!(f, " (line {line})"))
    }
}

impl fmt::Display for BadRow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.id {
            Some(id) => write!(f, "{}, id {id}: {}", self.place, self.reason),
            None => write!(f, "{}: {}", self.place, self.reason),
        }
    }
}

/// A text from a file as part of a message: short, and harmless to a terminal.
pub(crate) fn shown(text: &str) -> String {
    let mut shown = String::from('`');
    for (at, letter) in text.chars().enumerate().take(SHOWN_CHARS_MAX + 1) {
        match letter {
            _ if at == SHOWN_CHARS_MAX => shown.push('…'),
            _ if letter.is_control() => shown.extend(letter.escape_default()),
            _ => shown.push(letter),
        }
    }
    shown + "`"
}

/// Names as part of a message. Of a long list it gives the first ones and the count.
pub(crate) fn listed(names: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let mut names = names.into_iter();
    let first: Vec<_> = names.by_ref().take(20).map(|name| shown(name.as_ref())).collect();
    match names.count() {
        _ if first.is_empty() => "none".to_owned(),
        0 => first.join(", "),
        more => format!("{} and {more} more", first.join(", ")),
    }
}
