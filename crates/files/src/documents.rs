//! The text and Markdown files of a folder.

use std::path::{Path, PathBuf};

use encoding_rs::UTF_8;
use walkdir::{DirEntry, WalkDir};

use crate::error::{FileError, Result};
use crate::input::text::encoding_of;
use crate::options::Format;

const MARKDOWN: [&str; 3] = ["md", "markdown", "mdx"];
const PLAIN: [&str; 3] = ["txt", "text", "rst"];

/// The endings of compressed files, which hold rows.
const PACKED: [&str; 2] = ["gz", "zst"];

/// A text is read whole.
const TEXT_BYTES_MAX: u64 = 1 << 30;

/// The files of a folder and of those below it. Hidden ones are left out.
#[derive(Debug)]
pub struct Folder {
    /// The names of its documents begin with it.
    pub name: String,
    /// In the order of their paths.
    pub documents: Vec<Document>,
    /// Whether it also has files with rows, such as Parquet or CSV.
    pub has_tables: bool,
}

/// A text or Markdown file.
#[derive(Debug)]
pub struct Document {
    /// Where it is.
    pub path: PathBuf,
    /// Its path from the name of the folder on, with slashes.
    pub name: String,
    /// Whether its ending is one of Markdown.
    pub is_markdown: bool,
}

impl Folder {
    /// Lists a folder. `name` takes the place of its own.
    ///
    /// # Errors
    /// If a part of it cannot be read. Its documents would otherwise seem gone.
    pub fn list(path: &Path, name: Option<&str>) -> Result<Self> {
        let whole = path.canonicalize().map_err(|error| FileError(error.to_string()))?;
        // A link keeps its own name, wherever it points.
        let own = path.file_name().or(whole.file_name()).unwrap_or_default().to_string_lossy();
        let name = name.unwrap_or(&own).to_owned();
        let mut folder = Self { name, documents: Vec::new(), has_tables: false };
        let is_shown = |entry: &DirEntry| {
            entry.depth() == 0 || !entry.file_name().as_encoded_bytes().starts_with(b".")
        };
        for entry in WalkDir::new(path).sort_by_file_name().into_iter().filter_entry(is_shown) {
            let path_of_file = entry.map_err(|error| FileError(error.to_string()))?.into_path();
            let ending =
                path_of_file.extension().unwrap_or_default().to_string_lossy().to_ascii_lowercase();
            let is_markdown = MARKDOWN.contains(&&*ending);
            if (is_markdown || PLAIN.contains(&&*ending)) && path_of_file.is_file() {
                let parts = path_of_file.strip_prefix(path).unwrap_or(&path_of_file).iter();
                let name = parts.fold(folder.name.clone(), |name, part| {
                    format!("{name}/{}", part.to_string_lossy())
                });
                folder.documents.push(Document { path: path_of_file, name, is_markdown });
            } else {
                folder.has_tables |= PACKED.contains(&&*ending) || ending.parse::<Format>().is_ok();
            }
        }
        Ok(folder)
    }
}

/// Reads a whole text, in UTF-8, in UTF-16 or in the encoding of a label. Its lines end in `\n`.
///
/// # Errors
/// If it cannot be read, or is in another encoding.
pub fn read_text(path: &Path, label: Option<&str>) -> Result<String> {
    let unread = |error: std::io::Error| FileError(error.to_string());
    if path.metadata().map_err(unread)?.len() > TEXT_BYTES_MAX {
        return Err(FileError(format!("it has more than {TEXT_BYTES_MAX} bytes; split it")));
    }
    let bytes = std::fs::read(path).map_err(unread)?;
    // A folder may have both, and hardly any text in another encoding is also UTF-8.
    let is_utf8 = !bytes.contains(&0) && str::from_utf8(&bytes).is_ok();
    let encoding =
        if is_utf8 { UTF_8 } else { encoding_of(&bytes[..bytes.len().min(256)], label)? };
    match encoding.decode(&bytes) {
        (text, _, false) => Ok(text.replace("\r\n", "\n").replace('\r', "\n")),
        (_, used, true) => Err(FileError(format!(
            "it is not in {}; save it as UTF-8, or name its encoding, such as windows-1252",
            used.name()
        ))),
    }
}
