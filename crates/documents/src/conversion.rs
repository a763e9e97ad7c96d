//! Gets the text of HTML, PDF and Word files from a child process.
//!
//! `vicinal read-document ENDING SECONDS` takes a file on its standard input, HTML as UTF-8. It limits its own
//! memory and CPU time, and answers `{"Ok": {"title": …, "text": …}}` or `{"Err": "why not"}`. It waits for
//! nothing but that input, so the limit of CPU time also ends it if its parent is gone.
//! Python's `_data/conversion.py` calls it too.

mod html;
mod pdf;
mod word;

use std::ffi::OsString;
use std::io::{self, Read, Write};
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, Stdio};

use rustix::process::{Resource, Rlimit, Signal, getrlimit, setrlimit};
use serde::{Deserialize, Serialize};

use crate::kind::Kind;

/// The first argument of the child.
pub const CONVERT_COMMAND: &str = "read-document";

/// The memory of a child. It takes the largest file that an import reads, and as much again.
const MEMORY_GIB: u64 = 2;

/// More text would not fit the request that replaces a file's rows.
const TEXT_BYTES_MAX: usize = 64 << 20;

/// The text of a file.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Converted {
    /// That of a web page. Those of other files are too often left over from a template.
    pub title: Option<String>,
    /// Markdown, or the pages of a PDF file with a form feed between two.
    pub text: String,
}

/// Why a file has no text that could be read.
#[derive(Debug, Serialize, Deserialize, thiserror::Error)]
#[error("{0}")]
pub struct Unread(String);

/// Converts files, each in a process of its own.
#[derive(Clone, Copy, Debug)]
pub struct Converter {
    /// The most CPU time for a file.
    pub seconds: u32,
}

impl Converter {
    /// The text of a file of a [converted](Kind::is_converted) kind.
    ///
    /// # Errors
    /// The outer one if no child can be started. The inner one is the file's fault.
    pub fn convert(self, kind: Kind, bytes: &[u8]) -> io::Result<Result<Converted, Unread>> {
        let mut child = Command::new(std::env::current_exe()?)
            .args([CONVERT_COMMAND, kind.ending(), &self.seconds.to_string()])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()?;
        // If the child ends early, its status says why.
        let sent = child.stdin.take().expect("it is piped").write_all(bytes);
        let answer = child.wait_with_output()?;
        Ok(match answer.status.signal() {
            Some(signal) if signal == Signal::XCPU.as_raw() => Err(Unread(format!(
                "reading it takes more than {} s; --read-seconds allows more",
                self.seconds
            ))),
            None if answer.status.code() == Some(1) => {
                return Err(io::Error::other("it cannot set its limits or take the file"));
            }
            _ if !answer.status.success() => Err(Unread(format!(
                "it is damaged, or reading it takes more than {MEMORY_GIB} GiB of memory"
            ))),
            _ => sent.and_then(|()| Ok(serde_json::from_slice(&answer.stdout)?))?,
        })
    }
}

/// Does the child's work. It gets the arguments behind [`CONVERT_COMMAND`].
///
/// # Errors
/// If the arguments are wrong, the limits cannot be set, or the parent is gone.
pub fn convert_as_child(arguments: impl Iterator<Item = OsString>) -> io::Result<()> {
    let mut arguments = arguments.filter_map(|argument| argument.into_string().ok());
    let kind = arguments.next().and_then(|ending| Kind::of_ending(&ending));
    let seconds = arguments.next().and_then(|seconds| seconds.parse::<u32>().ok());
    let (Some(kind), Some(seconds)) = (kind.filter(|kind| kind.is_converted()), seconds) else {
        return Err(io::Error::other("`vicinal import` calls this with an ending and seconds"));
    };
    lower(Resource::Core, 0)?;
    lower(Resource::Cpu, seconds.into())?;
    match lower(Resource::Data, MEMORY_GIB << 30) {
        // Only Linux is known to have this limit. Elsewhere the file is read without it.
        Err(error) if error.kind() == io::ErrorKind::InvalidInput => {}
        lowered => lowered?,
    }
    let mut bytes = Vec::new();
    io::stdin().read_to_end(&mut bytes)?;
    let converted = match kind {
        Kind::Html => html::convert(&String::from_utf8_lossy(&bytes)),
        Kind::Pdf => pdf::convert(&bytes),
        Kind::Word => word::convert(&bytes),
        Kind::Markdown | Kind::Plain => unreachable!("these are not converted"),
    };
    let answer = converted.and_then(|mut converted| {
        if converted.text.len() > TEXT_BYTES_MAX {
            return Err(Unread(format!("its text has more than {TEXT_BYTES_MAX} bytes; split it")));
        }
        converted.text.retain(|letter| !letter.is_control() || "\t\n\x0c".contains(letter));
        Ok(converted)
    });
    io::stdout().write_all(&serde_json::to_vec(&answer)?)?;
    io::stdout().flush()
}

fn lower(resource: Resource, limit: u64) -> io::Result<()> {
    let Rlimit { current, maximum } = getrlimit(resource);
    let current = Some(current.map_or(limit, |current| current.min(limit)));
    Ok(setrlimit(resource, Rlimit { current, maximum })?)
}

impl Unread {
    fn damaged(cause: impl std::fmt::Display) -> Self {
        Self(format!("it is damaged, or not what its ending says ({cause})"))
    }

    fn encrypted() -> Self {
        Self("it is encrypted; save a copy without a password".to_owned())
    }
}
