//! Divides a document into the stretches that no chunk crosses, and gives each its heading.

use super::Chunker;
use super::markdown::{Block, Kind, blocks};
use std::ops::Range;

const JOINT: &str = " › ";

/// A picture that is written into the text follows this.
const BASE64: &str = ";base64,";

/// Shorter data stays, since a text may explain it.
const DATA_BYTES_MIN: usize = 200;

/// Text that is cut by itself.
pub(super) struct Stretch {
    pub(super) heading: String,
    pub(super) bytes: Range<usize>,
}

/// A heading whose section has not ended.
struct Open {
    level: usize,
    title: String,
    bytes: Range<usize>,
    /// Whether a stretch has it in its heading.
    is_shown: bool,
}

pub(super) struct Outline<'a, E> {
    text: &'a str,
    title: &'a str,
    count: &'a mut dyn FnMut(&str) -> Result<usize, E>,
    /// The most tokens of a heading. A table of no more fits the chunk in which it begins.
    half_tokens: usize,
    above: Vec<Open>,
    stretches: Vec<Stretch>,
}

impl<'a, E> Outline<'a, E> {
    pub(super) fn new(
        text: &'a str,
        title: &'a str,
        half_tokens: usize,
        count: &'a mut dyn FnMut(&str) -> Result<usize, E>,
    ) -> Self {
        Self { text, title, count, half_tokens, above: Vec::new(), stretches: Vec::new() }
    }

    /// In the order of the text.
    pub(super) fn stretches(mut self, chunker: Chunker) -> Result<Vec<Stretch>, E> {
        if chunker.is_markdown {
            self.add_markdown(chunker)?;
        } else {
            let mut start = 0;
            for page in self.text.split_inclusive(|letter| chunker.has_pages && letter == '\x0c') {
                self.add(start..start + page.len(), "")?;
                start += page.len();
            }
        }
        self.stretches.sort_by_key(|stretch| stretch.bytes.start);
        Ok(self.stretches)
    }

    fn add_markdown(&mut self, chunker: Chunker) -> Result<(), E> {
        let mut start = 0;
        for Block { kind, bytes } in blocks(self.text) {
            match kind {
                Kind::Heading { level, title } => {
                    self.add_without_data(start..bytes.start, "")?;
                    self.close(level)?;
                    start = bytes.end;
                    self.above.push(Open { level, title, bytes, is_shown: false });
                }
                Kind::Table { head } if chunker.has_table_heads && self.is_long(&bytes)? => {
                    self.add_without_data(start..bytes.start, "")?;
                    start = bytes.end;
                    self.add_without_data(bytes, &head)?;
                }
                Kind::Table { .. } => {}
            }
        }
        self.add_without_data(start..self.text.len(), "")?;
        self.close(1)
    }

    fn is_long(&mut self, bytes: &Range<usize>) -> Result<bool, E> {
        // No token is that long.
        Ok(bytes.len() / 64 > self.half_tokens
            || (self.count)(&self.text[bytes.clone()])? > self.half_tokens)
    }

    /// Ends the sections from a level on. A heading that no stretch has shown becomes one itself.
    fn close(&mut self, level: usize) -> Result<(), E> {
        while let Some(open) = self.above.last().filter(|open| open.level >= level) {
            if !open.is_shown && !open.title.is_empty() {
                self.add_without_data(open.bytes.clone(), "")?;
            }
            self.above.pop();
        }
        Ok(())
    }

    fn add_without_data(&mut self, bytes: Range<usize>, head: &str) -> Result<(), E> {
        let text = &self.text[bytes.clone()];
        let is_data = |byte: &u8| byte.is_ascii_alphanumeric() || b"+/=".contains(byte);
        let mut parts = Vec::new();
        let mut start = bytes.start;
        for (at, _) in text.match_indices(BASE64) {
            let data = at + BASE64.len();
            let data_bytes = text[data..].bytes().take_while(is_data).count();
            if data_bytes >= DATA_BYTES_MIN {
                parts.push(start..bytes.start + at);
                start = bytes.start + data + data_bytes;
            }
        }
        if parts.is_empty() {
            return self.add(bytes, head);
        }
        parts.push(start..bytes.end);
        // The bracket behind a picture is not worth a chunk.
        let is_sign = |letter: char| letter.is_whitespace() || letter.is_ascii_punctuation();
        parts.retain(|part| !self.text[part.clone()].chars().all(is_sign));
        parts.into_iter().try_for_each(|part| self.add(part, head))
    }

    fn add(&mut self, bytes: Range<usize>, head: &str) -> Result<(), E> {
        if self.text[bytes.clone()].trim().is_empty() {
            return Ok(());
        }
        let titles = self.above.iter().map(|open| &*open.title);
        let titles = titles.filter(|title| !title.eq_ignore_ascii_case(self.title));
        let all = [self.title].into_iter().chain(titles).chain([head]);
        let mut heading = Vec::from_iter(all.filter(|title| !title.is_empty())).join(JOINT);
        // The innermost heading says most.
        while !heading.is_empty()
            && (heading.len() / 64 > self.half_tokens || (self.count)(&heading)? > self.half_tokens)
        {
            heading.drain(..heading.ceil_char_boundary(heading.len().div_ceil(4)));
        }
        for open in &mut self.above {
            open.is_shown |= heading.split(JOINT).any(|of| of.eq_ignore_ascii_case(&open.title));
        }
        self.stretches.push(Stretch { heading, bytes });
        Ok(())
    }
}
