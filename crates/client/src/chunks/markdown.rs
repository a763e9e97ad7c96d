//! The headings and tables of Markdown, by CommonMark with GitHub's tables.

use pulldown_cmark::{Event, Options, Parser, Tag};
use std::ops::Range;

/// A block that is in no list and no quote.
pub(super) struct Block {
    pub(super) kind: Kind,
    /// Whole lines.
    pub(super) bytes: Range<usize>,
}

pub(super) enum Kind {
    /// The title is as it was written, with any markup.
    Heading { level: usize, title: String },
    /// The head has the names of the columns.
    Table { head: String },
}

/// What CommonMark takes off the ends of a line.
const BLANKS: [char; 3] = [' ', '\t', '\n'];

pub(super) fn blocks(text: &str) -> Vec<Block> {
    let text = with_plain_line_ends(text);
    let first = front_matter_bytes(&text);
    let mut blocks = Vec::new();
    let mut depth = 0;
    // The first blank line below the last table. Parsers disagree on underlined headings before it.
    let mut blank = 0;
    for (event, own) in Parser::new_ext(&text[first..], Options::ENABLE_TABLES).into_offset_iter() {
        depth -= usize::from(matches!(event, Event::End(_)));
        let Event::Start(tag) = event else { continue };
        depth += 1;
        if depth > 1 || !matches!(tag, Tag::Heading { .. } | Tag::Table(_)) {
            continue;
        }
        let mut bytes = whole_lines(&text, first + own.start..first + own.end);
        if matches!(tag, Tag::Table(_)) {
            let rows = text[bytes.clone()].split_inclusive('\n').enumerate();
            let rows = rows.take_while(|(at, line)| *at < 2 || is_row(line));
            bytes.end = bytes.start + rows.map(|(_, line)| line.len()).sum::<usize>();
            blank = next_blank_line(&text, blank.max(bytes.end));
        }
        let lines = text[bytes.clone()].lines().map(|line| line.trim_matches(BLANKS));
        let lines = Vec::from_iter(lines);
        let kind = if let Tag::Heading { level, .. } = tag {
            if lines.len() > 1 && bytes.start < blank {
                continue;
            }
            Kind::Heading { level: level as usize, title: title(&lines) }
        } else {
            let names = lines[0].split('|').map(|name| name.trim_matches(BLANKS));
            Kind::Table { head: Vec::from_iter(names.filter(|it| !it.is_empty())).join(" | ") }
        };
        blocks.push(Block { kind, bytes });
    }
    blocks
}

/// Each byte keeps its place. The parser would not end a fence at a line that ends in a tab.
fn with_plain_line_ends(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    for line in text.replace("\r\n", " \n").replace('\r', "\n").split_inclusive('\n') {
        let (words, blanks) = line.split_at(line.trim_end_matches(BLANKS).len());
        plain.push_str(words);
        plain.extend(blanks.chars().map(|blank| if blank == '\t' { ' ' } else { blank }));
    }
    plain
}

/// Parsers disagree on whether other lines go on with a table.
fn is_row(line: &str) -> bool {
    line.contains('|')
        && !line.starts_with("    ")
        && !line.trim_start_matches(' ').starts_with('\t')
}

fn next_blank_line(text: &str, from: usize) -> usize {
    let lines = text[from..].split_inclusive('\n');
    from + lines.take_while(|it| !it.trim_matches(BLANKS).is_empty()).map(str::len).sum::<usize>()
}

fn whole_lines(text: &str, bytes: Range<usize>) -> Range<usize> {
    let start = text[..bytes.start].rfind('\n').map_or(0, |at| at + 1);
    let last = text[..bytes.end].trim_end_matches(BLANKS).len().max(start);
    start..text[last..].find('\n').map_or(text.len(), |at| last + at + 1)
}

/// A heading is one line behind number signs, or several above a rule.
fn title(lines: &[&str]) -> String {
    let [line] = lines else { return lines[..lines.len() - 1].join(" ") };
    let title = line.trim_start_matches('#');
    let open = title.trim_end_matches('#');
    if open.ends_with(BLANKS) { open } else { title }.trim_matches(BLANKS).to_owned()
}

/// The settings at the top of a page, whose comments and closing line are no headings.
fn front_matter_bytes(text: &str) -> usize {
    let mut lines = text.split_inclusive('\n').scan(0, |end, line| {
        *end += line.len();
        Some((line.trim_end_matches(BLANKS), *end))
    });
    let Some((rule @ ("---" | "+++"), _)) = lines.next() else { return 0 };
    lines.find(|(line, _)| *line == rule).map_or(0, |(_, end)| end)
}
