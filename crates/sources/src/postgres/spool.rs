//! Rows in a temporary file without a name.
//!
//! Each value is eight bytes of length and then its bytes. The greatest length is a null.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, BufWriter, Read, Write as _};
use std::os::unix::fs::FileExt as _;
use std::sync::Arc;

const NULL: u64 = u64::MAX;

pub(super) struct Spooling(BufWriter<File>);

/// A file and a place in it. Each pass has its own.
#[derive(Clone)]
pub(super) struct Spool {
    file: Arc<File>,
    offset: u64,
}

impl Spooling {
    pub(super) fn new() -> io::Result<Self> {
        tempfile::tempfile().map(BufWriter::new).map(Self)
    }

    pub(super) fn push(&mut self, value: Option<&[u8]>) -> io::Result<()> {
        self.0.write_all(&value.map_or(NULL, |bytes| bytes.len() as u64).to_le_bytes())?;
        self.0.write_all(value.unwrap_or_default())
    }

    pub(super) fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }

    /// All that was flushed.
    pub(super) fn written(&self) -> io::Result<Spool> {
        Ok(Spool { file: Arc::new(self.0.get_ref().try_clone()?), offset: 0 })
    }
}

impl Read for Spool {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        self.file.read_at(bytes, self.offset).inspect(|count| self.offset += *count as u64)
    }
}

/// The next row of so many values. None at the end.
pub(super) fn next_row(
    spool: &mut BufReader<Spool>,
    count: usize,
) -> io::Result<Option<Vec<Option<Vec<u8>>>>> {
    if spool.fill_buf()?.is_empty() {
        return Ok(None);
    }
    let value = |_| {
        let mut length = [0; 8];
        spool.read_exact(&mut length)?;
        let length = u64::from_le_bytes(length);
        if length == NULL {
            return Ok(None);
        }
        let mut bytes = vec![0; usize::try_from(length).map_err(io::Error::other)?];
        spool.read_exact(&mut bytes).map(|()| Some(bytes))
    };
    (0..count).map(value).collect::<io::Result<_>>().map(Some)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_pass_gets_all_values_back() {
        let row = vec![None, Some(Vec::new()), Some(vec![7; 20_000])];
        let mut spooling = Spooling::new().unwrap();
        row.iter().for_each(|value| spooling.push(value.as_deref()).unwrap());
        spooling.flush().unwrap();
        let spool = spooling.written().unwrap();
        for mut pass in [spool.clone(), spool].map(BufReader::new) {
            assert_eq!(next_row(&mut pass, 3).unwrap().as_ref(), Some(&row));
            assert_eq!(next_row(&mut pass, 3).unwrap(), None);
        }
    }
}
