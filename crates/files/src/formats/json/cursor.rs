//! Walks through JSON documents of any size, and holds one item of a list at a time.

use super::syntax::{Scanner, string};
use crate::error::{FileError, Result, shown};
use crate::input::text::{Text, TextRow};

/// A position among the items of the lists that a path leads to.
pub(super) struct Cursor {
    text: Text,
    /// None: the documents themselves are the items.
    path: Option<Vec<String>>,
    /// Brackets of the path that are open. The last one is that of the list.
    depth: usize,
    /// Whether the current document has had the list.
    has_found: bool,
}

impl Cursor {
    pub(super) fn new(text: Text, path: Option<Vec<String>>) -> Self {
        Self { text, path, depth: 0, has_found: false }
    }

    /// Moves the next item into a row; false at the end of the file.
    pub(super) fn next(&mut self, row: &mut TextRow) -> Result<bool> {
        let list_depth = self.path.as_ref().map_or(0, |path| path.len() + 1);
        while let Some(next) = self.peek()? {
            let is_in_list = self.depth == list_depth;
            self.has_found |= is_in_list;
            if self.depth > 0 && next == if is_in_list { b']' } else { b'}' } {
                self.close()?;
            } else if is_in_list {
                return self.take(row).map(|()| true);
            } else if self.depth == 0 || self.is_next_of_path()? {
                self.expect(if self.depth + 1 == list_depth { b'[' } else { b'{' })?;
                self.depth += 1;
            } else {
                self.skip()?;
            }
        }
        if self.depth > 0 { Err(self.cut_off()) } else { Ok(false) }
    }

    /// The keys of the first document whose values are lists.
    pub(super) fn keys_of_lists(mut self, keys_max: usize) -> Result<Vec<String>> {
        let mut keys = Vec::new();
        self.expect(b'{')?;
        while self.peek()? != Some(b'}') {
            let key = self.key()?;
            keys.extend((self.peek()? == Some(b'[')).then_some(key));
            if keys.len() > keys_max {
                return Err(FileError(format!(
                    "it has more than {keys_max} lists; write one object for each row"
                )));
            }
            self.skip()?;
        }
        Ok(keys)
    }

    fn close(&mut self) -> Result<()> {
        self.text.consume(1);
        self.depth -= 1;
        if self.depth == 0 && !std::mem::take(&mut self.has_found) {
            let (line, path) =
                (self.text.line(), shown(&self.path.clone().unwrap_or_default().join(".")));
            return Err(FileError(format!(
                "the document that ends on line {line} has no list {path}, as the first one has; remove it or export it again"
            )));
        }
        Ok(())
    }

    /// The next byte behind white space, commas and remarks.
    fn peek(&mut self) -> Result<Option<u8>> {
        loop {
            match self.text.peek()? {
                Some(b',') => self.text.consume(1),
                Some(b'/' | b'#' | b'`') => _ = self.text.take_line(&mut TextRow::default())?,
                next => return Ok(next),
            }
        }
    }

    fn expect(&mut self, wanted: u8) -> Result<()> {
        if self.peek()? != Some(wanted) {
            return Err(self.unexpected(&format!("`{}`", char::from(wanted))));
        }
        self.text.consume(1);
        Ok(())
    }

    /// Reads a key with its colon.
    fn key(&mut self) -> Result<String> {
        let mut key = TextRow::default();
        self.take(&mut key)?;
        let key = string(&key.text).ok_or_else(|| self.unexpected("a key in double quotes"))?;
        self.expect(b':').map(|()| key.into_owned())
    }

    fn is_next_of_path(&mut self) -> Result<bool> {
        let key = self.key()?;
        Ok(self.path.as_ref().is_some_and(|path| path[self.depth - 1] == key))
    }

    fn take(&mut self, row: &mut TextRow) -> Result<()> {
        loop {
            match Scanner::default().end(self.text.window()) {
                Some(0) => return Err(self.unexpected("a value")),
                Some(len) => {
                    self.text.take_row(len, row);
                    return Ok(());
                }
                None if self.text.fill()? => {}
                None => return Err(self.cut_off()),
            }
        }
    }

    /// Passes over a value without holding it.
    fn skip(&mut self) -> Result<()> {
        self.text.peek()?;
        let mut scanner = Scanner::default();
        loop {
            let end = scanner.end(self.text.window());
            self.text.consume(end.unwrap_or(self.text.window().len()));
            if end.is_some() {
                return Ok(());
            }
            if !self.text.fill()? {
                return Err(self.cut_off());
            }
        }
    }

    fn unexpected(&self, wanted: &str) -> FileError {
        FileError(format!(
            "line {} is not JSON like the rest: {wanted} is expected; correct it, or name another format with --format",
            self.text.line()
        ))
    }

    fn cut_off(&self) -> FileError {
        FileError::damaged(format_args!(
            "a quote or bracket that is open at line {} is never closed",
            self.text.line()
        ))
    }
}
