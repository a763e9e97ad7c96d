//! A Word file as Markdown, with its tracked changes accepted.

use undoc::render::{RenderOptions, to_markdown};

use super::html::without_escapes;
use super::{Converted, Unread};

pub(super) fn convert(bytes: &[u8]) -> Result<Converted, Unread> {
    let unread = |error| {
        if matches!(error, undoc::Error::Encrypted) {
            Unread::encrypted()
        } else {
            Unread::damaged(error)
        }
    };
    let options =
        RenderOptions { include_images: false, max_heading_level: 6, ..RenderOptions::default() };
    let markdown = to_markdown(&undoc::parse_bytes(bytes).map_err(unread)?, &options);
    Ok(Converted { title: None, text: without_escapes(&markdown.map_err(unread)?) })
}
