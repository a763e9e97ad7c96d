//! The text layer of a PDF file.

use std::panic::{AssertUnwindSafe, catch_unwind};

use pdf_extract::{Document, PlainTextOutput, output_doc_page};

use super::{Converted, Unread};

/// The ligatures from U+FB00 on, which nobody types.
const LIGATURES: [&str; 7] = ["ff", "fi", "fl", "ffi", "ffl", "st", "st"];

pub(super) fn convert(bytes: &[u8]) -> Result<Converted, Unread> {
    let mut document = Document::load_mem(bytes).map_err(Unread::damaged)?;
    // A file that only restricts printing or editing opens with the empty password.
    if document.is_encrypted() && document.decrypt("").is_err() {
        return Err(Unread::encrypted());
    }
    let pages = document.get_pages().into_keys().map(|number| page(&document, number));
    let pages = pages.collect::<Result<Vec<_>, _>>()?;
    if pages.is_empty() {
        return Err(Unread::damaged("it has no pages"));
    }
    if !pages.iter().any(|page| page.contains(char::is_alphanumeric)) {
        return Err(Unread("it has no text layer; if it is a scan, run OCR on it".to_owned()));
    }
    Ok(Converted { title: None, text: pages.join("\x0c") })
}

fn page(document: &Document, number: u32) -> Result<String, Unread> {
    let by_positions = || {
        let mut text = String::new();
        output_doc_page(document, &mut PlainTextOutput::new(&mut text), number).ok()?;
        Some(text)
    };
    // The library panics at fonts that it does not know. The one beneath it knows others, and spaces less well.
    let text = match catch_unwind(AssertUnwindSafe(by_positions)) {
        Ok(Some(text)) => text,
        Ok(None) | Err(_) => document
            .extract_text(&[number])
            .map_err(|error| Unread::damaged(format_args!("page {number}: {error}")))?,
    };
    let mut plain = String::with_capacity(text.len());
    for letter in text.trim().chars() {
        match (letter as usize).checked_sub(0xfb00).and_then(|at| LIGATURES.get(at)) {
            Some(letters) => plain.push_str(letters),
            None => plain.push(if letter == '\x0c' { '\n' } else { letter }),
        }
    }
    Ok(plain)
}
