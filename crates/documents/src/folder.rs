//! The documents of a folder, and what is left out.

mod ignores;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use rustix::io::Errno;

use crate::kind::Kind;
use ignores::Ignores;

/// Why a folder cannot be listed. Its documents would otherwise seem gone.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct ListError(String);

/// Which files are taken.
#[derive(Clone, Copy)]
pub struct Rules<'a> {
    /// It takes the place of the folder's own name.
    pub prefix: Option<&'a str>,
    /// Patterns as in `.gitignore`, from the folder on.
    pub excluded: &'a [String],
    /// Whether the files `.gitignore` hold.
    pub obeys_gitignore: bool,
    /// Whether HTML, PDF and Word files are taken.
    pub converts: bool,
    /// The names of the documents that were imported before. As in Git, `.gitignore` has no say over them.
    pub tracked: &'a BTreeSet<String>,
}

/// The files of a folder and of those below it.
#[derive(Debug)]
pub struct Folder {
    /// The names of its documents begin with it.
    pub name: String,
    /// In the order of their paths.
    pub documents: Vec<Document>,
    /// Nothing is listed below a folder that is left out.
    pub left_out: LeftOut,
}

/// The paths of files and folders, by the reason to leave them out.
pub type LeftOut = BTreeMap<Reason, Vec<PathBuf>>;

/// A file with a text.
#[derive(Debug)]
pub struct Document {
    /// Where it is.
    pub path: PathBuf,
    /// Its path from the name of the folder on, with slashes.
    pub name: String,
    /// How it is read.
    pub kind: Kind,
}

/// Why a file or a folder is left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    /// A pattern of the rules names it.
    Excluded,
    /// A `.gitignore` names it.
    Ignored,
    /// Its name begins with a dot, or with `~$` as those of Word's locks do.
    Hidden,
    /// It is a link to a folder, which could lead anywhere.
    LinkedFolder,
    /// It would have to be converted, and the rules say no.
    NotConverted,
    /// It is no document.
    OtherKind,
}

struct Walk<'a> {
    rules: Rules<'a>,
    ignores: Ignores,
    folder: Folder,
}

/// A file or a folder.
struct Entry {
    path: PathBuf,
    /// The path from the root on and without links, as patterns see it.
    real: PathBuf,
    name: String,
    /// Whether `.gitignore` names a folder above it.
    is_below_ignored: bool,
}

impl Folder {
    /// Lists a folder.
    ///
    /// # Errors
    /// If a part of it cannot be read, two documents would get one name, or a pattern of the rules is malformed.
    pub fn list(path: &Path, rules: Rules<'_>) -> Result<Self, ListError> {
        let real = path.canonicalize().map_err(|error| ListError::at(path, error))?;
        let name = rules.prefix.map_or_else(|| name_of(path, &real), str::to_owned);
        let folder = Self { name: name.clone(), documents: Vec::new(), left_out: LeftOut::new() };
        let mut walk = Walk { rules, ignores: Ignores::new(&real, rules)?, folder };
        walk.enter(&Entry { path: path.to_owned(), real, name, is_below_ignored: false })?;
        let mut names = BTreeSet::new();
        if let Some(twin) = walk.folder.documents.iter().find(|it| !names.insert(&it.name)) {
            let cause = "its name or another is not in UTF-8, and both read alike; rename one";
            return Err(ListError::at(&twin.path, cause));
        }
        Ok(walk.folder)
    }

    /// The folder of a file, as if it had only that.
    ///
    /// # Errors
    /// If it is no document, or its folder is not found.
    pub fn of_file(path: &Path, prefix: Option<&str>) -> Result<Self, ListError> {
        let kind = Kind::of(path).ok_or_else(|| {
            ListError::at(path, "it is no Markdown, text, HTML, PDF or Word file by its ending")
        })?;
        let parent = path.parent().filter(|it| !it.is_empty()).unwrap_or(".".as_ref());
        let real = parent.canonicalize().map_err(|error| ListError::at(parent, error))?;
        let name = prefix.map_or_else(|| name_of(parent, &real), str::to_owned);
        let own = format!("{name}/{}", path.file_name().unwrap_or_default().to_string_lossy());
        let documents = vec![Document { path: path.to_owned(), name: own, kind }];
        Ok(Self { name, documents, left_out: LeftOut::new() })
    }
}

impl Document {
    /// The title of a document that states none: its name, or its folder's if it is that folder's first page.
    pub fn plain_title(&self) -> &str {
        let mut parts = self.name.rsplit('/');
        let file = parts.next().unwrap_or_default();
        let stem = file.rsplit_once('.').map_or(file, |(stem, _)| stem);
        let is_first = ["index", "_index", "readme"].iter().any(|it| stem.eq_ignore_ascii_case(it));
        parts.next().filter(|_| is_first).unwrap_or(stem)
    }
}

impl Walk<'_> {
    fn enter(&mut self, folder: &Entry) -> Result<(), ListError> {
        let unread = |error| ListError::at(&folder.path, error);
        let entries = folder.path.read_dir().map_err(|error| {
            ListError::at(&folder.path, format_args!("{error}; make it readable, or exclude it"))
        })?;
        let mut entries = entries.collect::<Result<Vec<_>, _>>().map_err(unread)?;
        entries.sort_by_cached_key(std::fs::DirEntry::file_name);
        self.ignores.enter(&folder.real)?;
        for entry in entries {
            let own = entry.file_name();
            let is_folder = entry.file_type().map_err(unread)?.is_dir();
            let entry = Entry {
                path: entry.path(),
                real: folder.real.join(&own),
                name: format!("{}/{}", folder.name, own.to_string_lossy()),
                is_below_ignored: folder.is_below_ignored,
            };
            self.visit(entry, is_folder)?;
        }
        self.ignores.leave();
        Ok(())
    }

    fn visit(&mut self, entry: Entry, is_folder: bool) -> Result<(), ListError> {
        let own = entry.name.rsplit('/').next().unwrap_or_default();
        let is_ignored = entry.is_below_ignored || self.ignores.ignore(&entry.real, is_folder);
        let kind = Kind::of(&entry.path).filter(|_| may_be_file(&entry.path));
        let is_lock = own.starts_with("~$") && kind == Some(Kind::Word);
        let reason = match kind {
            _ if own.starts_with('.') || is_lock => Reason::Hidden,
            _ if self.ignores.exclude(&entry.real, is_folder) => Reason::Excluded,
            _ if is_ignored && !self.is_tracked(&entry.name, is_folder) => Reason::Ignored,
            _ if is_folder => return self.enter(&Entry { is_below_ignored: is_ignored, ..entry }),
            Some(kind) if kind.is_converted() && !self.rules.converts => Reason::NotConverted,
            Some(kind) => {
                self.folder.documents.push(Document { path: entry.path, name: entry.name, kind });
                return Ok(());
            }
            None if entry.path.is_dir() => Reason::LinkedFolder,
            None => Reason::OtherKind,
        };
        self.folder.left_out.entry(reason).or_default().push(entry.path);
        Ok(())
    }

    fn is_tracked(&self, name: &str, is_folder: bool) -> bool {
        if !is_folder {
            return self.rules.tracked.contains(name);
        }
        // `0` follows the slash.
        self.rules.tracked.range(format!("{name}/")..format!("{name}0")).next().is_some()
    }
}

impl ListError {
    fn at(path: &Path, error: impl std::fmt::Display) -> Self {
        Self(format!("{}: {error}", path.display()))
    }
}

/// What cannot be looked at may still be there. Reading it then fails, and its rows stay.
fn may_be_file(path: &Path) -> bool {
    let absent = [Errno::NOENT, Errno::NOTDIR, Errno::LOOP];
    match path.metadata() {
        Ok(found) => found.is_file(),
        Err(error) => !Errno::from_io_error(&error).is_some_and(|errno| absent.contains(&errno)),
    }
}

/// A link keeps its own name, wherever it points.
fn name_of(path: &Path, real: &Path) -> String {
    path.file_name().or(real.file_name()).unwrap_or_default().to_string_lossy().into_owned()
}
