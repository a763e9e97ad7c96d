//! The text of a document.

use std::path::Path;

use encoding_rs::{Encoding, UTF_8, WINDOWS_1252};

use crate::error::{FileError, Result};
use crate::input::text::encoding_of;
use crate::options::Format;

/// The endings of compressed files, which hold rows.
const PACKED: [&str; 2] = ["gz", "zst"];

/// A document is read whole.
const DOCUMENT_BYTES_MAX: u64 = 1 << 30;

/// A web page names its encoding within so many bytes.
const CHARSET_BYTES_MAX: usize = 1024;

/// A text has fewer control characters than this share. Random bytes have twice as many.
const CONTROLS_ONE_IN: usize = 20;

/// So few of them are harmless, however short the text is.
const CONTROLS_HARMLESS: usize = 8;

/// Whether the ending of a file is one of rows, such as Parquet or CSV.
pub fn is_table(path: &Path) -> bool {
    let ending = path.extension().unwrap_or_default().to_string_lossy().to_ascii_lowercase();
    PACKED.contains(&&*ending) || ending.parse::<Format>().is_ok()
}

/// Reads a whole document.
///
/// # Errors
/// If it cannot be read, or is too large.
pub fn read_document(path: &Path) -> Result<Vec<u8>> {
    let unread = |error: std::io::Error| FileError(error.to_string());
    if path.metadata().map_err(unread)?.len() > DOCUMENT_BYTES_MAX {
        return Err(FileError(format!("it has more than {DOCUMENT_BYTES_MAX} bytes; split it")));
    }
    std::fs::read(path).map_err(unread)
}

/// Decodes a text in UTF-8, in UTF-16 or in the encoding of a label. Its lines end in `\n`.
///
/// # Errors
/// If it is in another encoding, or no text at all.
pub fn decode_text(bytes: &[u8], label: Option<&str>) -> Result<String> {
    // A folder may have both, and hardly any text in another encoding is also UTF-8.
    let is_utf8 = !bytes.contains(&0) && str::from_utf8(bytes).is_ok();
    let encoding =
        if is_utf8 { UTF_8 } else { encoding_of(&bytes[..bytes.len().min(256)], label)? };
    match encoding.decode(bytes) {
        (text, _, false) if is_noise(&text) => Err(FileError(
            "it is damaged, or no text, since it is full of control characters".to_owned(),
        )),
        (text, _, false) => Ok(text.replace("\r\n", "\n").replace('\r', "\n")),
        (_, used, true) => Err(FileError(format!(
            "it is not in {}; save it as UTF-8, or name its encoding, such as windows-1252",
            used.name()
        ))),
    }
}

/// Decodes a web page. The encoding that it names goes before the label, and a browser's default comes last.
///
/// # Errors
/// If it is in another encoding.
pub fn decode_web_page(bytes: &[u8], label: Option<&str>) -> Result<String> {
    let head = String::from_utf8_lossy(&bytes[..bytes.len().min(CHARSET_BYTES_MAX)]).to_lowercase();
    let named = head.split_once("charset=").and_then(|(_, rest)| {
        let name =
            rest.trim_start_matches(['"', '\'']).split(['"', '\'', ' ', ';', '/', '>']).next();
        Encoding::for_label_no_replacement(name?.as_bytes())
    });
    match named.map(Encoding::name).or(label) {
        Some(label) => decode_text(bytes, Some(label)),
        None => decode_text(bytes, None).or_else(|_| decode_text(bytes, Some(WINDOWS_1252.name()))),
    }
}

/// White space does not count, nor do the backspace and the escape of a terminal's output.
fn is_noise(text: &str) -> bool {
    let controls = text.bytes().filter(|byte| matches!(byte, 0..=7 | 14..=26 | 28..=31)).count();
    controls > CONTROLS_HARMLESS && controls * CONTROLS_ONE_IN > text.chars().count()
}
