//! The documents of a folder, and their text.
//!
//! A [`Folder`] lists the files, and says what it has left out. [`FrontMatter`] reads the settings at the top of
//! a Markdown page. A [`Converter`] gets the text of HTML, PDF and Word files from a child process, so that a
//! hostile file costs no more than that process's limits.
//!
//! Nothing here cuts chunks or talks to a server, and the server never calls it. Python's `_data/listing.py` and
//! `_data/front_matter.py` have the same rules, and `clients/python/tests/test_folders.py` holds both to them.
//!
//! ```
//! let matter = vicinal_documents::FrontMatter::of("---\ntitle: Refunds\n---\nTen days.").unwrap();
//! assert_eq!(matter.title.as_deref(), Some("Refunds"));
//! ```

#![forbid(unsafe_code)]

mod kind;

mod conversion;
mod folder;
mod front_matter;

pub use conversion::{CONVERT_COMMAND, Converted, Converter, Unread, convert_as_child};
pub use folder::{Document, Folder, LeftOut, ListError, Reason, Rules};
pub use front_matter::FrontMatter;
pub use kind::Kind;
