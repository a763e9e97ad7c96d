//! Keeps stored escapes from a terminal.

use std::io::{self, Write};
use vicinal_terminal::output::harmless;

/// Passes text on. For a terminal it spells out what that would act on.
pub(crate) struct Shown<W> {
    out: W,
    is_terminal: bool,
    /// The start of a character whose end has not come yet.
    open: Vec<u8>,
}

impl<W> Shown<W> {
    pub(crate) fn new(out: W, is_terminal: bool) -> Self {
        Self { out, is_terminal, open: Vec::new() }
    }
}

impl<W: Write> Write for Shown<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if !self.is_terminal {
            return self.out.write(bytes);
        }
        self.open.extend_from_slice(bytes);
        let whole = self.open.utf8_chunks().next().map_or("", |chunk| chunk.valid());
        self.out.write_all(harmless(whole).as_bytes())?;
        self.open.drain(..whole.len());
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_terminal_gets_escapes_spelled_out_however_the_bytes_are_cut() {
        let text = "ä,\"\u{1b}]0;x\u{7}\u{9b}\u{202e}\"\n";
        for (is_terminal, expected) in
            [(false, text), (true, "ä,\"\\u001b]0;x\\u0007\\u009b\\u202e\"\n")]
        {
            let mut shown = Shown::new(Vec::new(), is_terminal);
            text.bytes().for_each(|byte| shown.write_all(&[byte]).expect("memory"));
            assert_eq!(shown.out, expected.as_bytes());
        }
    }
}
