//! Finds out where a JSON file has its rows.

use super::cursor::Cursor;
use super::syntax::{Scanner, first_of_list, is_numbers, is_remark, members};
use crate::error::{FileError, Result};
use crate::input::text::Text;
use crate::names::{ID, suggests_vectors};
use vicinal_types::limits::COLUMNS_MAX;

/// Objects around a list of rows. Weaviate has three: `data.Get.Article`.
const DEPTH_MAX: usize = 4;

/// The keys under which exports have their rows.
const ROW_LISTS: [&str; 6] = ["rows", "points", "hits", "objects", "data", "result"];

/// Where the rows are.
#[derive(Clone, Debug)]
pub(in crate::formats) enum Shape {
    /// One on each line.
    Lines,
    /// One on every second line, as Elasticsearch's bulk API takes them.
    Bulk,
    /// One after the other, over several lines each.
    Sequence,
    /// In the list that these keys lead to. Several such documents may follow each other.
    List(Vec<String>),
    /// Each of these keys has a list with one column, as Chroma gives them.
    Columns(Vec<String>),
}

/// Whether a text begins like JSON. A row of CSV can begin with a vector, too.
pub(in crate::formats) fn begins(head: &str) -> bool {
    let head = without_remarks(head);
    let behind = &head[first_value(head).len()..];
    let is_alone =
        behind.split(['\n', '\r']).next().is_none_or(|rest| ["", ","].contains(&rest.trim()));
    let is_object =
        head.strip_prefix('{').is_some_and(|rest| rest.trim_start().starts_with(['"', '\'', '}']));
    is_object || head.starts_with('[') && is_alone
}

fn without_remarks(mut head: &str) -> &str {
    loop {
        head = head.trim_start();
        if !is_remark(head) {
            return head;
        }
        head = head.split_once(['\n', '\r']).map_or("", |(_, rest)| rest);
    }
}

fn first_value(head: &str) -> &str {
    &head[..Scanner::default().end(head.as_bytes()).unwrap_or(head.len())]
}

/// Keys and values of an object that may be cut off.
fn pairs(object: &str) -> Vec<(String, &str)> {
    let found = members(object, 0..object.len()).found.into_iter();
    found.map(|member| (member.key.into_owned(), &object[member.value])).collect()
}

impl Shape {
    /// `text` is the whole file, of which `head` is the start.
    pub(in crate::formats) fn detect(head: &str, text: Text) -> Result<Self> {
        let head = without_remarks(head);
        if head.starts_with('[') {
            return Ok(if is_numbers(head) { Self::Sequence } else { Self::List(Vec::new()) });
        }
        let first = first_value(head);
        let top = pairs(first);
        let is_by_index =
            |value: &str| pairs(value).first().is_some_and(|(key, _)| key.parse::<i64>().is_ok());
        let is_split =
            ["columns", "data"].iter().all(|wanted| top.iter().any(|(key, _)| key == wanted))
                && !is_row(&top);
        if is_split || !top.is_empty() && top.iter().all(|(_, value)| is_by_index(value)) {
            return Err(FileError::new(
                "it has no object for each row; in pandas, write it with to_json(orient=\"records\")",
            ));
        }
        let is_column = |key: &str, value: &str| {
            [ID, "ids"].contains(&key) && value.starts_with('[')
                || suggests_vectors(key) && first_of_list(value) == Some('[')
        };
        if !is_row(&top) && top.iter().any(|(key, value)| is_column(key, value)) {
            let mut keys = Cursor::new(text, None).keys_of_lists(COLUMNS_MAX)?;
            // Chroma lists here which columns were asked for.
            keys.retain(|key| key != "included");
            return Ok(Self::Columns(keys));
        }
        if let Some(path) = path_to_rows(first, 0) {
            return Ok(Self::List(path));
        }
        if bulk_id(first).is_some() {
            return Ok(Self::Bulk);
        }
        let mut lines = head.split(['\n', '\r']).filter(|line| !line.trim().is_empty());
        let is_line =
            lines.next().is_some_and(|line| line.trim_end().trim_end_matches(',') == first);
        let is_lines = is_line || lines.next().is_some_and(|line| line.starts_with('{'));
        Ok(if is_lines { Self::Lines } else { Self::Sequence })
    }
}

/// Whether an object has an id or a vector of its own.
fn is_row(pairs: &[(String, &str)]) -> bool {
    pairs.iter().any(|(key, value)| {
        [ID, "_id", "pk"].contains(&&*key.to_lowercase()) && !value.starts_with('[')
            || suggests_vectors(key) && is_numbers(value)
    })
}

fn path_to_rows(object: &str, depth: usize) -> Option<Vec<String>> {
    let mut pairs = pairs(object);
    if depth == DEPTH_MAX || is_row(&pairs) || pairs.iter().any(|(_, value)| is_numbers(value)) {
        return None;
    }
    // Under any other key, a list has to show that it holds rows and not the parts of one.
    let holds_rows = |key: &str, list: &str| match first_of_list(list) {
        Some('{' | ']') if ROW_LISTS.contains(&key) => true,
        Some('{') => suggests_vectors(first_value(list[1..].trim_start())) || suggests_vectors(key),
        Some(_) | None => false,
    };
    pairs.sort_by_key(|(key, _)| !ROW_LISTS.contains(&&**key));
    pairs.into_iter().find_map(|(key, value)| {
        let mut path =
            if holds_rows(&key, value) { Vec::new() } else { path_to_rows(value, depth + 1)? };
        path.insert(0, key);
        Some(path)
    })
}

/// The id in an action of the bulk API, as JSON; none if the line is no such action.
pub(super) fn bulk_id(line: &str) -> Option<String> {
    let [(action, details)] = &pairs(line)[..] else { return None };
    let id = pairs(details).into_iter().find(|(key, _)| key == "_id").map_or("null", |(_, id)| id);
    (["index", "create"].contains(&&**action) && details.starts_with('{')).then(|| id.to_owned())
}
