//! Filter errors, with their position in the text.

use std::fmt;
use std::ops::Range;

/// Characters of the text that an error shows.
const EXCERPT_CHARS_MAX: usize = 76;

/// Names among which a suggestion is looked for.
const COMPARED_NAMES_MAX: usize = 1_024;

/// A byte range in a filter's text.
pub(crate) type Span = Range<usize>;

/// Why a text is not a valid filter for a collection: a message and a position.
///
/// The position prints as two more lines: the line of the text, and carets below it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FilterError {
    /// What the text is.
    subject: &'static str,
    message: String,
    line: usize,
    column: usize,
    excerpt: String,
    carets: String,
}

impl FilterError {
    /// An error about `span` of `text`.
    pub(crate) fn new(text: &str, span: Span, message: impl Into<String>) -> Self {
        let at = floor(text, span.start);
        let line_start = text[..at].rfind('\n').map_or(0, |newline| newline + 1);
        let line_text = text[line_start..].split('\n').next().unwrap_or_default();
        let before = text[line_start..at].chars().count();
        let line_chars = line_text.chars().count();
        let end = floor(text, span.end.max(at)).min(line_start + line_text.len());
        let marked = text.get(at..end).map_or(0, |marked| marked.chars().count());
        let first = (before + marked.min(EXCERPT_CHARS_MAX / 2) + EXCERPT_CHARS_MAX / 4)
            .min(line_chars)
            .saturating_sub(EXCERPT_CHARS_MAX)
            .min(before);
        let cut_before = if first > 0 { "…" } else { "" };
        let cut_after = if line_chars > first + EXCERPT_CHARS_MAX { "…" } else { "" };
        let shown = line_text.chars().skip(first).take(EXCERPT_CHARS_MAX);
        let shown: String = shown.map(|c| if c.is_control() { ' ' } else { c }).collect();
        let room = (EXCERPT_CHARS_MAX - (before - first).min(EXCERPT_CHARS_MAX)).max(1);
        let indent = before - first + cut_before.chars().count();
        Self {
            subject: "filter",
            message: message.into(),
            line: text[..line_start].matches('\n').count() + 1,
            column: before + 1,
            excerpt: format!("{cut_before}{shown}{cut_after}"),
            carets: format!("{}{}", " ".repeat(indent), "^".repeat(marked.clamp(1, room))),
        }
    }

    /// The same error about a text that is a formula.
    pub fn in_formula(self) -> Self {
        // The parser does not know what it reads. No message begins with the user's own text.
        let message = match self.message.strip_prefix("the filter ") {
            Some(rest) => format!("the formula {rest}"),
            None => self.message,
        };
        Self { subject: "formula", message, ..self }
    }

    /// The message, without the position.
    pub fn message(&self) -> &str {
        &self.message
    }

    /// The line of the text, from 1.
    pub fn line(&self) -> usize {
        self.line
    }

    /// The character of the line, from 1.
    pub fn column(&self) -> usize {
        self.column
    }
}

/// The start of the character that `at` is in.
fn floor(text: &str, at: usize) -> usize {
    let mut at = at.min(text.len());
    while !text.is_char_boundary(at) {
        at -= 1;
    }
    at
}

impl fmt::Display for FilterError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { subject, message, line, column, excerpt, carets } = self;
        write!(f, "{subject}, line {line}, column {column}: {message}\n  {excerpt}\n  {carets}")
    }
}

impl std::error::Error for FilterError {}

impl From<FilterError> for vicinal_types::Error {
    fn from(error: FilterError) -> Self {
        Self::invalid(error.to_string())
    }
}

/// " did you mean …" for the nearest of `names`, if one is near.
pub(crate) fn suggestion<'a>(name: &str, names: impl Iterator<Item = &'a str>) -> String {
    // A request may bring any number of names of any length, and each pair takes their product.
    let is_short = |name: &&str| name.len() <= vicinal_types::limits::NAME_BYTES_MAX;
    let names = names.filter(is_short).take(if is_short(&name) { COMPARED_NAMES_MAX } else { 0 });
    let lower = name.to_lowercase();
    let distance = |other: &str| strsim::osa_distance(&lower, &other.to_lowercase());
    let nearest = names.map(|other| (distance(other), other)).min();
    let most = name.chars().count() / 3 + 1;
    match nearest {
        Some((distance, other)) if distance <= most => format!("; did you mean `{other}`?"),
        Some(_) | None => String::new(),
    }
}
