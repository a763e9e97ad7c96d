//! The bytes of a file or a pipe, which can be read from the start several times.

pub(crate) mod paths;
pub(crate) mod text;

use parking_lot::Mutex;
use std::fs::File;
use std::io::{self, Cursor, Read, Seek as _};
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::sync::Arc;

/// Bytes in order.
pub(crate) type Stream = Box<dyn Read + Send>;

/// One file or pipe. It hides gzip and zstd.
pub(crate) struct Input {
    pub(crate) name: Arc<Path>,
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
        let pipe =
            Pipe { rest, copy: temporary(Cursor::new([]))?, copied_bytes: 0, is_last_pass: false };
        Self::new(name, Origin::Pipe(Arc::new(Mutex::new(pipe))))
    }

    fn new(name: &Path, origin: Origin) -> io::Result<Self> {
        let mut input = Self { name: name.into(), origin, compression: None };
        // The row count at the start of an .fbin file can be any four bytes.
        let is_bare = name.to_string_lossy().to_ascii_lowercase().ends_with("bin");
        input.compression = match input.head(4)?[..] {
            [0x1f, 0x8b, 8, _] if !is_bare => Some(Compression::Gzip),
            [0x28, 0xb5, 0x2f, 0xfd] if !is_bare => Some(Compression::Zstd),
            _ => None,
        };
        Ok(input)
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
pub(crate) fn temporary(mut bytes: impl Read) -> io::Result<File> {
    let mut copy = || {
        let mut file = tempfile::tempfile()?;
        io::copy(&mut bytes, &mut file)?;
        file.rewind().map(|()| file)
    };
    copy().map_err(|error: io::Error| {
        io::Error::new(error.kind(), format!("{error}, while copying it to a file in TMPDIR"))
    })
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
            pipe.copy.write_all_at(&buffer[..len], self.offset)?;
            pipe.copied_bytes += len as u64;
        }
        self.offset += len as u64;
        Ok(len)
    }
}
