//! The patterns of `like` and `ilike`, in time linear in the string.

use crate::allowance::Allowance;
use crate::regex::Regex;
use crate::{case, watch};
use memchr::memmem::Finder;

/// A `like` pattern: a sequence of literal strings with wildcards between them.
#[derive(Clone, Debug)]
pub struct Like {
    prefix: String,
    middle: Vec<String>,
    suffix: String,
    search: Search,
}

#[derive(Clone, Debug)]
enum Search {
    /// One finder for each middle string.
    Finders(Vec<Finder<'static>>),
    /// For patterns that contain `_`.
    Regex(Regex),
    /// For a pattern that the small letters of a string must match. Nothing is then known of the
    /// string's own bytes, so the literal strings are empty.
    Lower(Box<LikeShape>),
}

impl PartialEq for Like {
    fn eq(&self, other: &Self) -> bool {
        let is_same_search = match (&self.search, &other.search) {
            (Search::Finders(_), Search::Finders(_)) => true,
            (Search::Regex(own), Search::Regex(other)) => own == other,
            (Search::Lower(own), Search::Lower(other)) => own == other,
            (Search::Finders(_) | Search::Regex(_) | Search::Lower(_), _) => false,
        };
        (&self.prefix, &self.middle, &self.suffix) == (&other.prefix, &other.middle, &other.suffix)
            && is_same_search
    }
}

/// The kind of match that a pattern needs.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum LikeShape {
    /// No wildcard: the whole string.
    Whole(String),
    /// A `%` at the end and nowhere else.
    Prefix(String),
    /// Anything else.
    Pattern(Like),
}

/// A part of a pattern.
enum Part {
    Literal(String),
    /// `_`
    One,
    /// `%`
    Any,
}

impl Like {
    /// Parses a pattern. `%` matches any text and `_` any character. `escape` makes the next
    /// character literal.
    ///
    /// # Errors
    /// A message that explains why the pattern is invalid.
    pub(crate) fn shape(
        pattern: &str,
        escape: char,
        allowance: &mut Allowance,
    ) -> Result<LikeShape, String> {
        Self::shape_of(parts(pattern, escape)?, allowance)
    }

    /// Parses a pattern as [`shape`](Self::shape) does, and makes its letters small.
    ///
    /// # Errors
    /// A message that explains why the pattern is invalid.
    pub(crate) fn lower_shape(
        pattern: &str,
        escape: char,
        allowance: &mut Allowance,
    ) -> Result<LikeShape, String> {
        let lower = |part| match part {
            Part::Literal(text) => Part::Literal(case::lower(&text)),
            wildcard @ (Part::One | Part::Any) => wildcard,
        };
        Self::shape_of(parts(pattern, escape)?.into_iter().map(lower).collect(), allowance)
    }

    /// The pattern of the strings whose small letters have a shape.
    pub(crate) fn of_lower(shape: LikeShape) -> Self {
        let search = Search::Lower(Box::new(shape));
        Self { prefix: String::new(), middle: Vec::new(), suffix: String::new(), search }
    }

    fn shape_of(mut parts: Vec<Part>, allowance: &mut Allowance) -> Result<LikeShape, String> {
        if let [] | [Part::Literal(_)] = parts[..] {
            return Ok(LikeShape::Whole(match parts.pop() {
                Some(Part::Literal(whole)) => whole,
                Some(Part::One | Part::Any) | None => String::new(),
            }));
        }
        if let [Part::Any] = parts[..] {
            return Ok(LikeShape::Prefix(String::new()));
        }
        if let [Part::Literal(prefix), Part::Any] = &mut parts[..] {
            return Ok(LikeShape::Prefix(std::mem::take(prefix)));
        }
        if parts.iter().any(|part| matches!(part, Part::One)) {
            return Ok(LikeShape::Pattern(Self::with_single(&parts, allowance)?));
        }
        let mut literals: Vec<String> = Vec::new();
        let starts_open = matches!(parts.first(), Some(Part::Any));
        let ends_open = matches!(parts.last(), Some(Part::Any));
        for part in parts {
            if let Part::Literal(literal) = part {
                literals.push(literal);
            }
        }
        let suffix = if ends_open { None } else { literals.pop() };
        let prefix =
            if starts_open || literals.is_empty() { None } else { Some(literals.remove(0)) };
        let finders = literals.iter().map(|text| Finder::new(text.as_bytes()).into_owned());
        Ok(LikeShape::Pattern(Self {
            search: Search::Finders(finders.collect()),
            prefix: prefix.unwrap_or_default(),
            middle: literals,
            suffix: suffix.unwrap_or_default(),
        }))
    }

    /// Compiles a pattern with `_` to a regular expression.
    fn with_single(parts: &[Part], allowance: &mut Allowance) -> Result<Self, String> {
        let mut pattern = String::from(r"(?s)\A");
        for part in parts {
            match part {
                Part::Literal(text) => pattern.push_str(&regex_syntax::escape(text)),
                Part::One => pattern.push('.'),
                Part::Any => pattern.push_str(".*"),
            }
        }
        pattern.push_str(r"\z");
        let literal = |part: Option<&Part>| match part {
            Some(Part::Literal(text)) => text.clone(),
            Some(Part::One | Part::Any) | None => String::new(),
        };
        let inner = parts.get(1..parts.len() - 1).unwrap_or_default();
        let middle = inner.iter().map(|part| literal(Some(part)));
        Ok(Self {
            prefix: literal(parts.first()),
            middle: middle.filter(|text| !text.is_empty()).collect(),
            suffix: literal(parts.last()),
            search: Search::Regex(Regex::new(&pattern, allowance)?),
        })
    }

    /// The prefix of every matching string; may be empty.
    pub fn prefix(&self) -> &str {
        &self.prefix
    }

    /// The strings that a match contains after its prefix, in order.
    pub fn middle(&self) -> &[String] {
        &self.middle
    }

    /// The suffix of every matching string; may be empty.
    pub fn suffix(&self) -> &str {
        &self.suffix
    }

    pub(crate) fn ignores_case(&self) -> bool {
        matches!(self.search, Search::Lower(_))
    }

    /// If it ignores case: for each three characters in a row of its literal strings, all their
    /// spellings. A shorter string comes whole. A matching string contains one spelling of each.
    pub fn spellings(&self) -> impl Iterator<Item = Vec<String>> {
        let literals = match &self.search {
            Search::Finders(_) | Search::Regex(_) => Vec::new(),
            Search::Lower(shape) => shape.literals(),
        };
        literals.into_iter().filter(|text| !text.is_empty()).flat_map(|text| {
            let starts = text.char_indices().take(text.chars().count().saturating_sub(2).max(1));
            starts.map(move |(at, _)| spellings(text[at..].chars().take(3)))
        })
    }

    /// The substring finder, if the pattern requires only one substring.
    pub(crate) fn only_contains(&self) -> Option<&Finder<'static>> {
        match &self.search {
            Search::Finders(finders) if self.prefix.is_empty() && self.suffix.is_empty() => {
                if let [only] = &finders[..] {
                    Some(only)
                } else {
                    None
                }
            }
            Search::Finders(_) | Search::Regex(_) | Search::Lower(_) => None,
        }
    }

    /// The steps that a text of so many bytes takes at worst.
    pub(crate) fn steps(&self, bytes: usize) -> usize {
        match &self.search {
            Search::Regex(regex) => regex.steps(bytes),
            Search::Lower(shape) => match &**shape {
                LikeShape::Pattern(like) => like.steps(bytes),
                LikeShape::Whole(_) | LikeShape::Prefix(_) => bytes,
            },
            Search::Finders(_) => bytes,
        }
    }

    /// Whether a text matches.
    pub fn is_match(&self, text: &[u8]) -> bool {
        if !watch::spend(text.len()) {
            return false;
        }
        let finders = match &self.search {
            Search::Regex(regex) => return regex.is_match(text),
            Search::Lower(shape) => return case::test_lower(text, |text| shape.is_match(text)),
            Search::Finders(finders) => finders,
        };
        let rest = text.strip_prefix(self.prefix.as_bytes());
        let Some(mut rest) = rest.and_then(|rest| rest.strip_suffix(self.suffix.as_bytes())) else {
            return false;
        };
        for finder in finders {
            let Some(at) = finder.find(rest) else { return false };
            rest = &rest[at + finder.needle().len()..];
        }
        true
    }
}

impl LikeShape {
    fn is_match(&self, text: &[u8]) -> bool {
        match self {
            Self::Whole(whole) => text == whole.as_bytes(),
            Self::Prefix(prefix) => text.starts_with(prefix.as_bytes()),
            Self::Pattern(like) => like.is_match(text),
        }
    }

    /// The strings that every match contains.
    fn literals(&self) -> Vec<&str> {
        match self {
            Self::Whole(text) | Self::Prefix(text) => vec![text],
            Self::Pattern(like) => {
                like.middle.iter().chain([&like.prefix, &like.suffix]).map(String::as_str).collect()
            }
        }
    }
}

/// All strings whose small letters are these.
fn spellings(small: impl Iterator<Item = char>) -> Vec<String> {
    small.map(case::spellings).fold(vec![String::new()], |starts, letters| {
        let longer = |start: &String| Vec::from_iter(letters.iter().map(|c| format!("{start}{c}")));
        starts.iter().flat_map(longer).collect()
    })
}

/// Splits a pattern at its wildcards. Adjacent `%` are merged.
fn parts(pattern: &str, escape: char) -> Result<Vec<Part>, String> {
    let mut parts = Vec::new();
    let mut literal = String::new();
    let mut characters = pattern.chars();
    while let Some(c) = characters.next() {
        let wildcard = match c {
            _ if c == escape => {
                let Some(next) = characters.next() else {
                    return Err(format!("the pattern ends with its escape character {escape:?}"));
                };
                literal.push(next);
                continue;
            }
            '%' => Part::Any,
            '_' => Part::One,
            _ => {
                literal.push(c);
                continue;
            }
        };
        if !literal.is_empty() {
            parts.push(Part::Literal(std::mem::take(&mut literal)));
        }
        if !matches!((&wildcard, parts.last()), (Part::Any, Some(Part::Any))) {
            parts.push(wildcard);
        }
    }
    if !literal.is_empty() {
        parts.push(Part::Literal(literal));
    }
    Ok(parts)
}
