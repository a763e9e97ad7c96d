//! A web page as Markdown, without what only a browser needs.

use std::borrow::Cow;
use std::sync::{Arc, OnceLock};

use htmd::HtmlToMarkdown;
use htmd::element_handler::{Element, Handlers};
use htmd::options::{BulletListMarker, Options};
use pulldown_cmark::{Event, Parser};

use super::{Converted, Unread};

/// Their content is not the page's own text.
const SKIPPED: [&str; 9] =
    ["script", "style", "noscript", "template", "svg", "nav", "iframe", "button", "img"];

/// The text of a link that only gives a heading's address.
const ANCHORS: [&str; 3] = ["¶", "\\#", "§"];

/// A page that names it is XHTML.
const XHTML_NAMESPACE: &str = "http://www.w3.org/1999/xhtml";

/// If one of these stays open, the rest of the page gives no text.
const SWALLOWING: [&str; 8] =
    ["script", "style", "noscript", "template", "nav", "iframe", "button", "title"];

pub(super) fn convert(page: &str) -> Result<Converted, Unread> {
    let title = Arc::new(OnceLock::new());
    let found = Arc::clone(&title);
    let options = Options {
        bullet_list_marker: BulletListMarker::Dash,
        ul_bullet_spacing: 1,
        ol_number_spacing: 1,
        pad_table_cells: false,
        bare_pre_as_code_block: true,
        ..Options::default()
    };
    let converter = HtmlToMarkdown::builder()
        .options(options)
        .skip_tags(SKIPPED.to_vec())
        .add_handler(vec!["title"], move |all: &dyn Handlers, element: &Element<'_>| {
            found.get_or_init(|| all.walk_children_content(element.node, element.context));
            None
        })
        .add_handler(vec!["a"], |all: &dyn Handlers, element: &Element<'_>| {
            let text = all.walk_children_content(element.node, element.context);
            (!ANCHORS.contains(&text.trim())).then(|| text.into())
        })
        .add_handler(vec!["table", "div", "ul"], |all: &dyn Handlers, element: &Element<'_>| {
            if is_navigation(element) { None } else { all.fallback(element) }
        })
        .build();
    let text = without_escapes(&converter.convert(with_end_tags(page)).map_err(Unread::damaged)?);
    // Otherwise a heading would differ from the same title.
    let text = text.replace('\u{a0}', " ");
    let title = title
        .get()
        .map(|title| Vec::from_iter(without_escapes(title).split_whitespace()).join(" "));
    Ok(Converted { title: title.filter(|title| !title.is_empty()), text })
}

/// In XHTML, `<script/>` is an empty element. A parser of HTML takes it for a start tag.
fn with_end_tags(page: &str) -> Cow<'_, str> {
    if !page.contains(XHTML_NAMESPACE) {
        return Cow::Borrowed(page);
    }
    let mut whole = String::with_capacity(page.len());
    for piece in page.split_inclusive('>') {
        whole.push_str(piece);
        let tag = piece.strip_suffix("/>").and_then(|before| before.rsplit_once('<'));
        let name = tag.and_then(|(_, tag)| tag.split_ascii_whitespace().next());
        if let Some(name) = name.filter(|name| SWALLOWING.contains(name)) {
            whole.extend(["</", name, ">"]);
        }
    }
    Cow::Owned(whole)
}

/// Sphinx marks its menus by a role, and DocBook by the summary of a table.
fn is_navigation(element: &Element<'_>) -> bool {
    let has =
        |name, values: &[&str]| element.node.attr(name).is_some_and(|own| values.contains(&&*own));
    has("role", &["navigation"]) || has("summary", &["Navigation header", "Navigation footer"])
}

/// `max\_size` would not be found as `max_size`. A backslash stays where it keeps a line from being
/// a heading or a fence, or a cell from ending.
pub(super) fn without_escapes(markdown: &str) -> String {
    let mut text = String::with_capacity(markdown.len());
    let mut copied = 0;
    let mut text_end = 0;
    for (event, bytes) in Parser::new(markdown).into_offset_iter() {
        let Event::Text(own) = event else { continue };
        // The parser leaves the backslash of an escape out of every text.
        let before = markdown[..bytes.start].strip_suffix('\\').filter(|it| it.len() >= text_end);
        text_end = bytes.end;
        let Some(before) = before else { continue };
        let is_first = before.is_empty() || before.ends_with('\n');
        let is_needed =
            own.starts_with('|') || is_first && own.starts_with(['#', '=', '-', '`', '~', '<']);
        if !is_needed {
            text.push_str(&markdown[copied..before.len()]);
            copied = bytes.start;
        }
    }
    text + &markdown[copied..]
}
