//! The binary form of word2vec: a line with the number of rows and the dimension, then each word
//! with a space and its little-endian f32 numbers.

use super::table::{Field, Header, Table};
use crate::error::{FileError, Result};
use crate::input::Stream;
use crate::names::{ID, VECTOR};
use crate::values::cell::Cell;
use crate::values::packed::NumberType;
use std::io::{BufRead as _, BufReader, Read as _};
use vicinal_types::limits::DIM_MAX;
use vicinal_types::{ElementType, ScalarType};

/// Bytes of the first line, and of a word.
const LINE_BYTES_MAX: u64 = 64;
const WORD_BYTES_MAX: u64 = 64 << 10;

/// Such entries as rows. The words are their ids.
pub(super) struct BinaryWordTable {
    header: Header,
    bytes: BufReader<Stream>,
    rows_left: u64,
    word: Vec<u8>,
    numbers: Vec<u8>,
}

/// The number of rows and the dimension.
fn counts(line: &[u8]) -> Option<(u64, usize)> {
    let (rows, dim) = str::from_utf8(line).ok()?.trim_ascii().split_once(' ')?;
    let dim = dim.parse().ok().filter(|dim| (1..=DIM_MAX).contains(dim))?;
    Some((rows.parse().ok()?, dim as usize))
}

/// Whether the bytes begin like such a file. In the text form, digits follow the first word.
pub(super) fn begins(head: &[u8]) -> bool {
    let mut parts = head.splitn(2, |byte| *byte == b'\n');
    let (Some((_, dim)), Some(rest)) = (parts.next().and_then(counts), parts.next()) else {
        return false;
    };
    let numbers = rest.splitn(2, |byte| *byte == b' ').nth(1).unwrap_or_default();
    let line = numbers.split(|byte| *byte == b'\n').next().unwrap_or_default();
    let is_text = str::from_utf8(line).is_ok_and(|line| {
        !line.contains(|letter: char| letter.is_control() && !letter.is_whitespace())
            && line.split_ascii_whitespace().any(|word| word.parse::<f32>().is_ok())
    });
    numbers.len() >= (4 * dim).min(64) && !is_text
}

impl BinaryWordTable {
    pub(super) fn open(stream: Stream) -> Result<Self> {
        let (mut bytes, mut line) = (BufReader::with_capacity(256 << 10, stream), Vec::new());
        bytes.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line)?;
        let (rows, dim) = counts(&line).ok_or_else(|| {
            FileError(format!(
                "its first line is not the number of words and a dimension of 1 to {DIM_MAX}; name its format with --format"
            ))
        })?;
        let typed = |name, scalar| Field { scalar, is_nullable: false, ..Field::untyped(name) };
        let fields = vec![
            Field { element: Some(ElementType::F32), ..typed(VECTOR, ScalarType::Float32.array()) },
            typed(ID, Some(ScalarType::String)),
        ];
        let header = Header { fields, rows: Some(rows), ..Header::default() };
        Ok(Self { header, bytes, rows_left: rows, word: Vec::new(), numbers: vec![0; 4 * dim] })
    }
}

impl Table for BinaryWordTable {
    fn header(&self) -> &Header {
        &self.header
    }

    fn advance(&mut self) -> Result<bool> {
        self.word.clear();
        self.bytes.by_ref().take(WORD_BYTES_MAX).read_until(b' ', &mut self.word)?;
        if self.rows_left == 0 && self.word.trim_ascii().is_empty() {
            return Ok(false);
        }
        if self.rows_left == 0 || self.word.pop() != Some(b' ') {
            let rows = self.header.rows.unwrap_or_default();
            let count = if self.rows_left == 0 { "more" } else { "fewer" };
            return Err(FileError::damaged(format_args!(
                "its first line says {rows} rows, but {count} follow"
            )));
        }
        self.rows_left -= 1;
        self.bytes.read_exact(&mut self.numbers)?;
        Ok(true)
    }

    fn cell(&self, field: usize) -> Cell<'_> {
        // The original program ends each row with a line break.
        let word = self.word.strip_prefix(b"\n").unwrap_or(&self.word);
        if field == 0 {
            return Cell::Numbers(NumberType::F32, &self.numbers);
        }
        let broken = |_| Cell::Broken("the word is not text in UTF-8".to_owned());
        str::from_utf8(word).map_or_else(broken, |word| Cell::Text(word.into()))
    }
}
