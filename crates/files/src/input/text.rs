//! A window that moves over a text file. It shows UTF-8, whatever the file's encoding.

use super::{Input, Stream};
use crate::error::{FileError, Result};
use crate::values::cell::ROW_BYTES_MAX;
use encoding_rs::{Decoder, DecoderResult, Encoding, UTF_8, UTF_16BE, UTF_16LE};
use std::io::Read as _;

/// Bytes read at once. They stay in a core's second cache while they are parsed.
const READ_BYTES: usize = 256 << 10;

/// Bytes from which the format and its dialect are found out: two rows of the longest vectors.
const HEAD_BYTES: usize = 2 << 20;

/// The unread part of a text.
pub(crate) struct Text {
    stream: Stream,
    /// None: the file is in UTF-8, which is checked row by row.
    decoder: Option<Decoder>,
    buffer: Vec<u8>,
    start: usize,
    is_complete: bool,
    line: u64,
    is_behind_return: bool,
    /// Bytes that were passed since the last row.
    idle_bytes: usize,
}

/// The text of the current row.
#[derive(Default)]
pub struct TextRow {
    pub(crate) text: String,
    pub(crate) line: u64,
    /// Why the row cannot be cut into values.
    pub(crate) fault: Option<String>,
}

/// The encoding by the byte-order mark, else by the label, else by zero bytes.
pub(crate) fn encoding(input: &Input, label: Option<&str>) -> Result<&'static Encoding> {
    encoding_of(&input.head(256)?, label)
}

/// The same, given the first bytes.
pub(crate) fn encoding_of(head: &[u8], label: Option<&str>) -> Result<&'static Encoding> {
    if matches!(head[..], [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..]) {
        return Err(FileError::new("it is text in UTF-32; save it as UTF-8"));
    }
    if let Some((marked, _)) = Encoding::for_bom(head) {
        return Ok(marked);
    }
    if let Some(label) = label {
        let known = |label: &str| Encoding::for_label_no_replacement(label.as_bytes());
        return known(label).or_else(|| known(&label.replace('-', ""))).ok_or_else(|| {
            FileError(format!("the encoding `{label}` is not known; some that are: utf-8, utf-16le, windows-1252, windows-1251, macintosh, shift_jis, gbk, big5, euc-kr"))
        });
    }
    let zeros = |first| head.iter().skip(first).step_by(2).filter(|byte| **byte == 0).count();
    Ok(match [0, 1].map(|first| zeros(first) > head.len() / 4) {
        [false, true] => UTF_16LE,
        [true, false] => UTF_16BE,
        _ => UTF_8,
    })
}

impl Text {
    /// Nothing is read before the first [`fill`](Self::fill).
    pub(crate) fn open(input: &Input, encoding: &'static Encoding) -> Result<Self> {
        Ok(Self {
            stream: input.stream()?,
            decoder: (encoding != UTF_8).then(|| encoding.new_decoder_without_bom_handling()),
            buffer: Vec::new(),
            start: 0,
            is_complete: false,
            line: 1,
            is_behind_return: false,
            idle_bytes: 0,
        })
    }

    /// Widens the window to the part from which dialects are found out.
    pub(crate) fn fill_head(&mut self) -> Result<()> {
        while self.window().len() < HEAD_BYTES && self.fill()? {}
        Ok(())
    }

    pub(crate) fn window(&self) -> &[u8] {
        &self.buffer[self.start..]
    }

    /// Whether the window reaches the end of the file.
    pub(crate) fn is_complete(&self) -> bool {
        self.is_complete
    }

    /// The line on which the window begins.
    pub(crate) fn line(&self) -> u64 {
        self.line
    }

    /// Doubles the window, so that scanning a long row anew stays linear. False at the end.
    pub(crate) fn fill(&mut self) -> Result<bool> {
        if self.is_complete {
            return Ok(false);
        }
        if self.idle_bytes > ROW_BYTES_MAX {
            let (line, limit) = (self.line, ROW_BYTES_MAX >> 20);
            return Err(FileError(format!(
                "there is no row in the {limit} MiB before line {line}; remove the empty lines"
            )));
        }
        let is_first = self.buffer.is_empty();
        self.buffer.drain(..std::mem::take(&mut self.start));
        let room = ROW_BYTES_MAX.saturating_sub(self.buffer.len());
        if room == 0 {
            let (line, limit) = (self.line, ROW_BYTES_MAX >> 20);
            return Err(FileError(format!(
                "the row at line {line} has more than {limit} MiB; look there for a quote or bracket that is not closed"
            )));
        }
        let wanted = self.buffer.len().max(READ_BYTES).min(room);
        let mut raw = Vec::new();
        let target = if self.decoder.is_some() { &mut raw } else { &mut self.buffer };
        target.reserve_exact(wanted);
        self.is_complete = self.stream.by_ref().take(wanted as u64).read_to_end(target)? < wanted;
        self.decode(&raw)?;
        if is_first && self.buffer.starts_with("\u{feff}".as_bytes()) {
            self.start = '\u{feff}'.len_utf8();
        }
        Ok(true)
    }

    fn decode(&mut self, raw: &[u8]) -> Result<()> {
        let Some(decoder) = &mut self.decoder else { return Ok(()) };
        let room = decoder.max_utf8_buffer_length_without_replacement(raw.len());
        let mut text = String::with_capacity(room.expect("a window is far below usize::MAX"));
        let (result, _) =
            decoder.decode_to_string_without_replacement(raw, &mut text, self.is_complete);
        self.buffer.extend(text.as_bytes());
        if result == DecoderResult::InputEmpty {
            return Ok(());
        }
        let name = decoder.encoding().name();
        self.consume(self.window().len());
        Err(FileError(format!(
            "line {} is not text in {name}; give the right --encoding, or save the file as UTF-8",
            self.line
        )))
    }

    /// Moves the start of the window on.
    pub(crate) fn consume(&mut self, len: usize) {
        let bytes = &self.buffer[self.start..][..len];
        for at in memchr::memchr2_iter(b'\n', b'\r', bytes) {
            let is_behind_return =
                if at == 0 { self.is_behind_return } else { bytes[at - 1] == b'\r' };
            self.line += u64::from(bytes[at] == b'\r' || !is_behind_return);
        }
        self.is_behind_return = bytes.last().map_or(self.is_behind_return, |last| *last == b'\r');
        self.start += len;
        self.idle_bytes += len;
    }

    /// Notes that the bytes so far were of use. A file must not go on for long without any.
    pub(crate) fn note_content(&mut self) {
        self.idle_bytes = 0;
    }

    /// Moves the first bytes of the window into a row.
    pub(crate) fn take_row(&mut self, len: usize, row: &mut TextRow) {
        let bytes = &self.window()[..len];
        (row.line, row.fault) = (self.line, None);
        row.text.clear();
        match str::from_utf8(bytes) {
            Ok(text) => row.text.push_str(text),
            Err(error) => {
                row.text.push_str(&String::from_utf8_lossy(bytes));
                row.fault = Some(not_utf8(bytes[error.valid_up_to()]));
            }
        }
        self.consume(len);
    }

    /// Skips white space and gives the next byte.
    pub(crate) fn peek(&mut self) -> Result<Option<u8>> {
        loop {
            self.consume(self.window().len() - self.window().trim_ascii_start().len());
            if !self.window().is_empty() || !self.fill()? {
                return Ok(self.window().first().copied());
            }
        }
    }

    /// Moves the next line that is not blank into a row. False at the end.
    pub(crate) fn take_line(&mut self, row: &mut TextRow) -> Result<bool> {
        if self.peek()?.is_none() {
            return Ok(false);
        }
        loop {
            let end = memchr::memchr2(b'\n', b'\r', self.window());
            if end.is_some() || !self.fill()? {
                self.take_row(end.unwrap_or(self.window().len()), row);
                return Ok(true);
            }
        }
    }
}

pub(crate) fn not_utf8(byte: u8) -> String {
    format!(
        "byte {byte:#04x} is not UTF-8; save the file as UTF-8, or import with --encoding (Excel in Western Europe and America writes windows-1252)"
    )
}
