//! NumPy's archives: a zip file of .npy files.

use super::npy::Description;
use super::{ArrayTable, STACK};
use crate::error::{FileError, Result, shown};
use crate::input::{FileReader, Stream};
use crate::options::{ReadOptions, Side};
use flate2::CrcReader;
use flate2::read::DeflateDecoder;
use std::fs::File;
use std::io::{self, Read};
use vicinal_types::limits::COLUMNS_MAX;
use zip::{CompressionMethod, ZipArchive};

const SCIPY: &str = "it is a sparse matrix of SciPy; write its rows as JSON Lines: `for row in load_npz(path).tocsr(): print(json.dumps({'vector': {'indices': row.indices.tolist(), 'values': row.data.tolist()}}))`, and import these with --sparse vector";

/// A member of the archive. The library unpacks only one at a time, but a row needs all of them.
struct Member {
    bytes: CrcReader<Stream>,
    bytes_left: u64,
    checksum: u32,
}

pub(in crate::formats) fn open(
    file: &File,
    options: &ReadOptions,
    side: Side,
) -> Result<ArrayTable> {
    let mut archive = ZipArchive::new(file).map_err(FileError::damaged)?;
    let has = |name: &str| archive.index_for_name(&format!("{name}.npy")).is_some();
    if ["format", "shape", "data"].into_iter().all(has)
        && ["indptr", "row", "coords", "offsets"].into_iter().any(has)
    {
        return Err(FileError::new(SCIPY));
    }
    let (mut arrays, mut notes) = (Vec::new(), Vec::new());
    for at in 0..archive.len() {
        let entry = archive.by_index_raw(at).map_err(FileError::damaged)?;
        let name = entry.name().map_err(FileError::damaged)?;
        let (Some(name), Some(offset)) = (name.strip_suffix(".npy"), entry.data_start()) else {
            return Err(FileError::new(
                "it is a zip archive, but not one of NumPy; unpack it, or save a workbook as CSV and a tensor with np.save",
            ));
        };
        if at == COLUMNS_MAX {
            return Err(FileError(format!("it has more than {COLUMNS_MAX} arrays; {STACK}")));
        }
        let raw = FileReader { file: file.try_clone()?, offset }.take(entry.compressed_size());
        let is_stored = entry.compression() == CompressionMethod::Stored;
        let bytes: Stream =
            if is_stored { Box::new(raw) } else { Box::new(DeflateDecoder::new(raw)) };
        let member = Member {
            bytes: CrcReader::new(bytes),
            bytes_left: entry.size(),
            checksum: entry.crc32(),
        };
        let mut stream: Stream = Box::new(member);
        match Description::read(&mut stream, entry.size()) {
            Ok(description) => arrays.push(description.array(name, stream, None)),
            Err(error) => notes.push(format!("array {} is left out: {error}", shown(name))),
        }
    }
    ArrayTable::choose(arrays, notes, options, side)
}

impl Read for Member {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let len = self.bytes.by_ref().take(self.bytes_left).read(buffer)?;
        self.bytes_left -= len as u64;
        if self.bytes_left == 0 && self.bytes.crc().sum() != self.checksum {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, "wrong checksum"));
        }
        Ok(len)
    }
}
