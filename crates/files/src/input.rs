//! The bytes of a file or a pipe, which can be read from the start several times.

mod lakes;
pub(crate) mod paths;
pub(crate) mod text;

use parking_lot::Mutex;
use std::fs::File;
use std::io::{self, Cursor, Read, Seek as _};
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::sync::Arc;

/// Bytes that a copy leaves free on its disk, or half of what is free if that is less.
const RESERVE_BYTES: u64 = 1 << 30;

/// Bytes in order.
pub(crate) type Stream = Box<dyn Read + Send>;

/// One file or pipe. It hides gzip and zstd.
pub(crate) struct Input {
    pub(crate) name: Arc<Path>,
    /// The columns and values that the names of its folders give to all its rows.
    pub(crate) partition: Vec<(String, Option<String>)>,
    origin: Origin,
    compression: Option<Compression>,
}

enum Origin {
    /// Opened anew for each pass, so that thousands of files need no descriptors.
    Path,
    Temporary(File),
    Pipe(Arc<Mutex<Pipe>>),
}

#[derive(Clone, Copy)]
enum Compression {
    Gzip,
    Zstd,
}

/// A pipe with a copy of the bytes that it has given so far. Its lock guards all of it, and only
/// one thread reads at a time.
struct Pipe {
    rest: Stream,
    copy: File,
    copied_bytes: u64,
    room_bytes: u64,
    is_last_pass: bool,
}

struct PipeReader {
    pipe: Arc<Mutex<Pipe>>,
    offset: u64,
}

/// Reads a file from an offset on, independent of its other readers.
pub(crate) struct FileReader {
    pub(crate) file: File,
    pub(crate) offset: u64,
}

impl Input {
    /// Opens a path; `-` is standard input.
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        if path == Path::new("-") {
            return Self::of_stream(Path::new("standard input"), Box::new(io::stdin()));
        }
        let file = File::open(path)?;
        if !file.metadata()?.is_file() {
            return Self::of_stream(path, Box::new(file));
        }
        Self::new(path, Origin::Path)
    }

    pub(crate) fn of_stream(name: &Path, rest: Stream) -> io::Result<Self> {
        let copy = temporary(Cursor::new([]))?;
        let room_bytes = room_bytes(&copy)?;
        let pipe = Pipe { rest, copy, copied_bytes: 0, room_bytes, is_last_pass: false };
        Self::new(name, Origin::Pipe(Arc::new(Mutex::new(pipe))))
    }

    fn new(name: &Path, origin: Origin) -> io::Result<Self> {
        let mut input =
            Self { name: name.into(), partition: Vec::new(), origin, compression: None };
        // The row count at the start of an .fbin file can be any four bytes.
        let is_bare = name.to_string_lossy().to_ascii_lowercase().ends_with("bin");
        input.compression = match input.head(4)?[..] {
            [0x1f, 0x8b, 8, _] if !is_bare => Some(Compression::Gzip),
            [0x28, 0xb5, 0x2f, 0xfd] if !is_bare => Some(Compression::Zstd),
            _ => None,
        };
        Ok(input)
    }

    /// Only a name, for rows that come from a database.
    pub(crate) fn named(name: &str) -> Self {
        let name = Path::new(name).into();
        Self { name, partition: Vec::new(), origin: Origin::Path, compression: None }
    }

    pub(crate) fn is_pipe(&self) -> bool {
        matches!(self.origin, Origin::Pipe(_))
    }

    /// The first bytes, or all if there are fewer.
    pub(crate) fn head(&self, bytes: u64) -> io::Result<Vec<u8>> {
        let mut head = Vec::new();
        self.stream()?.take(bytes).read_to_end(&mut head)?;
        Ok(head)
    }

    /// All bytes from the start.
    pub(crate) fn stream(&self) -> io::Result<Stream> {
        let raw: Stream = match &self.origin {
            Origin::Path | Origin::Temporary(_) => {
                Box::new(FileReader { file: self.file()?, offset: 0 })
            }
            Origin::Pipe(pipe) => Box::new(PipeReader { pipe: Arc::clone(pipe), offset: 0 }),
        };
        Ok(match self.compression {
            None => raw,
            Some(Compression::Gzip) => Box::new(flate2::read::MultiGzDecoder::new(raw)),
            Some(Compression::Zstd) => Box::new(zstd::Decoder::new(raw)?),
        })
    }

    /// Promises that no pass follows the next one. A pipe then stops copying its bytes.
    pub(crate) fn begin_last_pass(&self) {
        if let Origin::Pipe(pipe) = &self.origin {
            pipe.lock().is_last_pass = true;
        }
    }

    /// Unpacks a pipe or a compressed file into a temporary one, for formats that jump around.
    pub(crate) fn make_seekable(&mut self) -> io::Result<()> {
        if self.is_pipe() || self.compression.is_some() {
            self.begin_last_pass();
            self.origin = Origin::Temporary(temporary(self.stream()?)?);
            self.compression = None;
        }
        Ok(())
    }

    /// The file itself, after [`make_seekable`](Self::make_seekable).
    pub(crate) fn file(&self) -> io::Result<File> {
        match &self.origin {
            Origin::Path => File::open(&self.name),
            Origin::Temporary(file) => file.try_clone(),
            Origin::Pipe(_) => Err(io::ErrorKind::NotSeekable.into()),
        }
    }
}

/// A file without a name that holds these bytes.
pub(crate) fn temporary(bytes: impl Read) -> io::Result<File> {
    let copied = tempfile::tempfile().and_then(|file| {
        let room_bytes = room_bytes(&file)?;
        copy_within(bytes, file, room_bytes)
    });
    copied.map_err(|error: io::Error| {
        io::Error::new(error.kind(), format!("{error}, while copying it to a file in TMPDIR"))
    })
}

fn copy_within(bytes: impl Read, mut file: File, room_bytes: u64) -> io::Result<File> {
    if io::copy(&mut bytes.take(room_bytes + 1), &mut file)? > room_bytes {
        return Err(no_room(room_bytes));
    }
    file.rewind().map(|()| file)
}

/// The bytes that a copy in this file may have.
fn room_bytes(file: &File) -> io::Result<u64> {
    let disk = rustix::fs::fstatvfs(file)?;
    let free = disk.f_bavail.saturating_mul(disk.f_frsize);
    Ok(free - RESERVE_BYTES.min(free / 2))
}

fn no_room(room_bytes: u64) -> io::Error {
    io::Error::other(format!(
        "it has more than the {} MiB that there is room for; unpack or save it yourself, or set TMPDIR to a larger disk",
        room_bytes >> 20
    ))
}

impl Read for FileReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let len = self.file.read_at(buffer, self.offset)?;
        self.offset += len as u64;
        Ok(len)
    }
}

impl Read for PipeReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        // One reference is the input's own.
        let has_other_readers = Arc::strong_count(&self.pipe) > 2;
        let mut pipe = self.pipe.lock();
        let is_new = self.offset >= pipe.copied_bytes;
        let len = if is_new {
            pipe.rest.read(buffer)?
        } else {
            pipe.copy.read_at(buffer, self.offset)?
        };
        if is_new && (has_other_readers || !pipe.is_last_pass) {
            if pipe.copied_bytes > pipe.room_bytes {
                return Err(no_room(pipe.room_bytes));
            }
            pipe.copy.write_all_at(&buffer[..len], self.offset)?;
            pipe.copied_bytes += len as u64;
        }
        self.offset += len as u64;
        Ok(len)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_ends_where_its_room_does_38() {
        let copy = |bytes: u64| {
            copy_within(io::repeat(0).take(bytes), tempfile::tempfile().unwrap(), 1 << 20)
        };
        assert_eq!(copy(1 << 20).unwrap().metadata().unwrap().len(), 1 << 20);
        let error = copy(u64::MAX).unwrap_err().to_string();
        assert!(error.contains("more than the 1 MiB that there is room for"), "{error}");
    }
}
