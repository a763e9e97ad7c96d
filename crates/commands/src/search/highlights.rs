//! The words of a search, marked in the texts of its hits.

use serde_json::json;
use std::ops::Range;
use vicinal_client::{Highlight, Rows, Value};
use vicinal_terminal::output;

/// A terminal cuts long texts at their end. There, this many letters stay before the first mark.
const LEAD_LETTERS: usize = 24;

pub(super) fn json(highlights: &[Highlight]) -> serde_json::Value {
    let one = |of: &Highlight| {
        let ranges: Vec<_> = of.ranges.iter().map(|range| [range.start, range.end]).collect();
        let mut all = json!({ "column": of.column, "item": of.item, "ranges": ranges });
        if !of.snippet.is_empty() {
            all["snippet"] = json!(of.snippet);
        }
        all
    };
    highlights.iter().map(one).collect()
}

/// The cell of a column with marks; none if it has no word of the search.
pub(super) fn cell(
    (rows, row): (&Rows, usize),
    column: &str,
    highlights: &[Highlight],
) -> Option<String> {
    let own = || highlights.iter().filter(|of| of.column == column);
    if !own().next()?.snippet.is_empty() {
        let snippets =
            own().map(|of| marked(&of.snippet, &of.ranges)).collect::<Option<Vec<_>>>()?;
        return Some(snippets.join(", "));
    }
    let item = |(at, value): (usize, &Value<'_>)| {
        let ranges = own().find(|of| of.item == at).map_or(&[][..], |of| &of.ranges);
        marked(&value.to_string(), ranges)
    };
    let value = rows.value(column, row)?;
    let text = if let Value::Array(items) = &value {
        format!("[{}]", items.iter().enumerate().map(item).collect::<Option<Vec<_>>>()?.join(","))
    } else {
        item((0, &value))?
    };
    Some(if output::is_terminal() { from_first_mark(text) } else { text })
}

fn marked(text: &str, ranges: &[Range<usize>]) -> Option<String> {
    let (mut out, mut end) = (String::new(), 0);
    for range in ranges {
        out.extend([text.get(end..range.start)?, "«", text.get(range.clone())?, "»"]);
        end = range.end;
    }
    Some(out + &text[end..])
}

fn from_first_mark(text: String) -> String {
    let lead = &text[..text.find('«').unwrap_or(0)];
    match lead.char_indices().nth_back(LEAD_LETTERS - 1) {
        Some((start, _)) if start > 0 => format!("…{}", &text[start..]),
        Some(_) | None => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marks_enclose_whole_characters_and_stay_in_sight() {
        assert_eq!(marked("a 湖 b", &[0..1, 2..5]).as_deref(), Some("«a» «湖» b"));
        assert_eq!(marked("a 湖 b", &[0..1, 2..4]), None);
        let text = |letters| format!("{}«a»", "湖".repeat(letters));
        assert_eq!(from_first_mark(text(LEAD_LETTERS)), text(LEAD_LETTERS));
        assert_eq!(from_first_mark(text(99)), format!("…{}", text(LEAD_LETTERS)));
    }
}
