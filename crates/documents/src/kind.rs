//! The kinds of files that hold documents.

use std::path::Path;

/// How a file's text is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// CommonMark, perhaps behind front matter.
    Markdown,
    /// Text without headings.
    Plain,
    /// A web page.
    Html,
    /// A PDF file with a text layer.
    Pdf,
    /// A file of Word 2007 or later.
    Word,
}

impl Kind {
    /// By the ending of a file's name, in any letter case.
    pub fn of(path: &Path) -> Option<Self> {
        Self::of_ending(&path.extension()?.to_str()?.to_ascii_lowercase())
    }

    /// Whether a parser must first make its text.
    pub fn is_converted(self) -> bool {
        !matches!(self, Self::Markdown | Self::Plain)
    }

    pub(crate) fn of_ending(ending: &str) -> Option<Self> {
        match ending {
            "md" | "markdown" | "mdx" => Some(Self::Markdown),
            "txt" | "text" | "rst" => Some(Self::Plain),
            "html" | "htm" | "xhtml" => Some(Self::Html),
            "pdf" => Some(Self::Pdf),
            "docx" => Some(Self::Word),
            _ => None,
        }
    }

    pub(crate) fn ending(self) -> &'static str {
        match self {
            Self::Markdown => "md",
            Self::Plain => "txt",
            Self::Html => "html",
            Self::Pdf => "pdf",
            Self::Word => "docx",
        }
    }
}
