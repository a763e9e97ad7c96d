//! Finds out where a JSON file has its rows.

use super::cursor::{Cursor, Outlined};
use super::exported::is_document;
use super::holder::{self, Holder, Pairs, is_vectors};
use super::joining::Batch;
use super::syntax::{first_of_list, first_value, is_numbers, is_remark, is_whole, members, pairs};
use crate::error::{FileError, Result, listed, shown};
use crate::input::text::Text;
use crate::names::{ID, VECTOR, suggests_vectors};
use crate::options::{Arrangement, ReadOptions, Side};
use crate::values::vector::is_by_position;
use vicinal_types::limits::COLUMNS_MAX;

/// The names of columns in Chroma, Cohere and LlamaIndex, and ours for them.
const COLUMN_NAMES: [(&str, &str); 8] = [
    ("ids", ID),
    ("embeddings", "embedding"),
    ("documents", "document"),
    ("metadatas", "metadata"),
    ("uris", "uri"),
    ("embedding_dict", "embedding"),
    ("metadata_dict", "metadata"),
    ("text_id_to_ref_doc_id", "ref_doc_id"),
];

/// Where the rows are, and what the user should hear of that.
#[derive(Clone, Debug)]
pub(in crate::formats) struct Shape {
    pub(super) places: Places,
    pub(super) notes: Vec<String>,
}

/// Where the rows are. Several documents with the same paths may follow each other.
#[derive(Clone, Debug)]
pub(super) enum Places {
    /// One on each line.
    Lines,
    /// One on every second line, as Elasticsearch's bulk API takes them.
    Bulk,
    /// Some on each line, as the batch API of OpenAI gives them.
    Batch,
    /// One after the other, over several lines each.
    Sequence,
    /// In the list that these keys lead to.
    List(Vec<String>),
    /// The same, but each item is a single value.
    Column(Vec<String>),
    /// Each part is a list with one column, as Chroma gives them.
    Columns(Vec<Part>),
    /// The first part is an object with a row under each id. The others have further columns so.
    Keyed(Vec<Part>),
}

/// A column, and the keys that lead to its values.
#[derive(Clone, Debug)]
pub(super) struct Part {
    pub(super) name: String,
    pub(super) path: Vec<String>,
    /// Whether it is a list of vectors at the top of its document, as a row with several has one.
    pub(super) may_be_multi: bool,
}

/// Opens the file at its start.
type Open<'a> = &'a dyn Fn() -> Result<Text>;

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

impl From<Places> for Shape {
    fn from(places: Places) -> Self {
        Self { places, notes: Vec::new() }
    }
}

impl Shape {
    /// `head` is the start of the file.
    pub(in crate::formats) fn detect(
        head: &str,
        text: Open<'_>,
        options: &ReadOptions,
        side: Side,
    ) -> Result<Self> {
        let head = without_remarks(head);
        let first = first_value(head);
        let rest = head[first.len()..].trim_start_matches([' ', '\t', '\r', '\n', ',']);
        let next = Some(first_value(without_remarks(rest))).filter(|next| !next.is_empty());
        if head.starts_with('[') {
            let is_column = side == Side::Beside && next.is_none();
            let is_vector = is_numbers(head) && !is_column;
            return Ok(if is_vector { Places::Sequence } else { of_list(first, Vec::new()) }.into());
        }
        let (top, path) = (pairs(first), options.rows_path.clone());
        match options.arrangement {
            Some(Arrangement::Keyed) => return keyed(text, path, false),
            Some(Arrangement::Columns) => return columns(text, path),
            Some(Arrangement::Objects) | None if !path.is_empty() => return stated(text, path),
            Some(Arrangement::Objects) => return Ok(of_objects(head, first).into()),
            None if is_exported(first) => return Ok(Places::Lines.into()),
            None => {}
        }
        if Batch::is_line(&top) {
            let note = "the ids are those of `custom_id`, followed by `-0`, `-1` and so on where a request has several vectors; --rows-as objects takes each line as it is";
            return Ok(Self { places: Places::Batch, notes: vec![note.to_owned()] });
        }
        let has = |wanted: &str| top.iter().any(|(key, _)| key == wanted);
        if has("columns") && has("data") && !has(ID) && next.is_none() {
            return Err(no_objects());
        }
        if top.iter().any(|(key, value)| key == "type" && *value == "\"FeatureCollection\"") {
            return Ok(of_rows(vec!["features".to_owned()], &top));
        }
        // A list of pairs would pass for a column of vectors.
        if next.is_some() && options.sparse.iter().any(|name| has(name)) {
            return Ok(of_objects(head, first).into());
        }
        let mut found = holder::find(&top, next);
        // A long value may hide the keys behind it.
        if found.is_none() && rest.is_empty() && !is_whole(first) {
            found =
                holder::find(&starts(&Cursor::of_members(text()?, Vec::new()).outline()?), None);
        }
        match found {
            Some((Holder::List, path)) => Ok(of_rows(path, &top)),
            Some((Holder::Keyed, path)) => keyed(text, path, true),
            // The list of a row's vectors may be so long that it has hidden the next row.
            Some((Holder::Columns, _)) if !is_whole(first) && are_rows(text)? => {
                Ok(of_objects(head, first).into())
            }
            Some((Holder::Columns, path)) => columns(text, path),
            None if is_by_index(&top) => Err(no_objects()),
            None if bulk_id(first).is_some() => Ok(Places::Bulk.into()),
            None => Ok(of_objects(head, first).into()),
        }
    }
}

/// Whether the first document is a row, and others follow.
fn are_rows(text: Open<'_>) -> Result<bool> {
    let outline = Cursor::of_members(text()?, Vec::new()).outline()?;
    Ok(holder::is_line(&starts(&outline)) && Cursor::of_items(text()?, None).has_second()?)
}

/// Whether this is a row of our own export, whose documents may look like anything.
fn is_exported(row: &str) -> bool {
    members(row, 0..row.len()).found.iter().any(|member| is_document(row, member))
}

fn no_objects() -> FileError {
    FileError::new(
        "it has no object for each row; in pandas, write it with to_json(orient=\"records\"), or say how it holds its rows with --rows-as",
    )
}

/// Whether each member has its values by row number, as pandas writes them by default.
fn is_by_index(top: &Pairs<'_>) -> bool {
    let is_column = |(key, value): &(String, &str)| {
        pairs(value).first().is_some_and(|(row, _)| row.parse::<i64>().is_ok())
            && !(suggests_vectors(key) && is_by_position(value))
    };
    !top.is_empty() && top.iter().all(is_column)
}

fn starts(outline: &[Outlined]) -> Vec<(String, &str)> {
    outline.iter().map(|member| (member.key.clone(), &*member.start)).collect()
}

/// Each document is a row.
fn of_objects(head: &str, first: &str) -> Places {
    let mut lines = head.split(['\n', '\r']).filter(|line| !line.trim().is_empty());
    let is_line = lines.next().is_some_and(|line| line.trim_end().trim_end_matches(',') == first);
    let is_lines = is_line || lines.next().is_some_and(|line| line.starts_with('{'));
    if is_lines { Places::Lines } else { Places::Sequence }
}

fn of_list(start: &str, path: Vec<String>) -> Places {
    match first_of_list(start) {
        Some('{' | '[' | ']' | '/' | '#') | None => Places::List(path),
        Some(_) => Places::Column(path),
    }
}

fn of_rows(path: Vec<String>, top: &Pairs<'_>) -> Shape {
    let others = top.iter().filter(|(key, value)| *key != path[0] && *value != "null");
    let others: Vec<_> = others.map(|(key, _)| key).collect();
    let notes = (!others.is_empty()).then(|| {
        format!(
            "the rows are those of the list {}; left out: {}; --rows-in names another list, and --rows-as objects makes each document a row",
            shown(&path.join(".")),
            listed(others)
        )
    });
    Shape { places: Places::List(path), notes: Vec::from_iter(notes) }
}

/// The rows are in the list or object that the user named.
fn stated(text: Open<'_>, path: Vec<String>) -> Result<Shape> {
    let (key, outer) = path.split_last().expect("a path was given");
    let outline = Cursor::of_members(text()?, outer.to_vec()).outline()?;
    let Some(Outlined { start, .. }) = outline.iter().find(|member| member.key == *key) else {
        let (key, keys) = (shown(key), listed(outline.iter().map(|member| &member.key)));
        return Err(FileError(format!("it has no key {key} for --rows-in, but {keys}")));
    };
    match holder::find(&pairs(start), None) {
        _ if start.starts_with('[') => Ok(of_list(start, path).into()),
        Some((Holder::Columns, inner)) if inner.is_empty() => columns(text, path),
        Some(_) | None => keyed(text, path, false),
    }
}

fn part(outer: &[String], keys: &[&str]) -> Part {
    let name = keys.join(".");
    let usual = COLUMN_NAMES.iter().find(|(theirs, _)| *theirs == name);
    Part {
        name: usual.map_or(name, |(_, ours)| (*ours).to_owned()),
        path: outer.iter().cloned().chain(keys.iter().map(|key| (*key).to_owned())).collect(),
        may_be_multi: false,
    }
}

/// Tells of the members that give no column. Empty ones are no loss.
fn left_out(others: &[&Outlined], reason: &str) -> Option<String> {
    let others = others.iter().filter(|it| !["null", "{}", "[]"].contains(&&*it.start));
    let keys: Vec<_> = others.map(|member| &member.key).collect();
    (!keys.is_empty()).then(|| format!("left out, as they {reason}: {}", listed(keys)))
}

/// The object at a path has a row under each id. Those beside it may have more columns.
fn keyed(text: Open<'_>, path: Vec<String>, is_guessed: bool) -> Result<Shape> {
    let place = if path.is_empty() { "the document".to_owned() } else { shown(&path.join(".")) };
    let mut notes = Vec::from_iter(is_guessed.then(|| {
        format!("each member of {place} is a row, and its key the id; --rows-as objects makes each document one row")
    }));
    let Some((key, outer)) = path.split_last() else {
        return Ok(Shape {
            places: Places::Keyed(vec![Part {
                name: VECTOR.to_owned(),
                path,
                may_be_multi: false,
            }]),
            notes,
        });
    };
    let outline = Cursor::of_members(text()?, outer.to_vec()).outline()?;
    let (main, others): (Vec<_>, Vec<_>) = outline.iter().partition(|member| member.key == *key);
    let ids = main.first().map(|main| pairs(&main.start)).unwrap_or_default();
    let has_ids = |member: &&Outlined| {
        let own = pairs(&member.start);
        own.iter().take(64).any(|(key, _)| ids.iter().any(|(id, _)| id == key))
    };
    let (columns, others): (Vec<_>, Vec<_>) = others.into_iter().partition(has_ids);
    notes.extend(left_out(&others, "are not keyed by the same ids"));
    let keys = std::iter::once(key).chain(columns.iter().map(|member| &member.key));
    Ok(Shape { places: Places::Keyed(keys.map(|key| part(outer, &[key])).collect()), notes })
}

/// The lists of the object at a path are columns, if they are as long as that of the vectors.
fn columns(text: Open<'_>, path: Vec<String>) -> Result<Shape> {
    let outline = Cursor::of_members(text()?, path.clone()).outline()?;
    let mut lists = Vec::new();
    for member in &outline {
        if let Some(count) = member.count {
            // Chroma lists in `included` which columns were asked for.
            let is_column = !["included", "shape"].contains(&&*member.key);
            lists.extend(is_column.then(|| (part(&path, &[&member.key]), count, member)));
        } else if suggests_vectors(&member.key) && member.start.starts_with('{') {
            let inner = Cursor::of_members(text()?, part(&path, &[&member.key]).path).outline()?;
            let inner = inner.iter().filter_map(|it| Some((&it.key, it.count.filter(|n| *n > 0)?)));
            lists.extend(
                inner.map(|(key, count)| (part(&path, &[&member.key, key]), count, member)),
            );
        }
    }
    if lists.len() > COLUMNS_MAX {
        return Err(FileError(format!(
            "it has more than {COLUMNS_MAX} lists; write one object for each row, or give --rows-as keyed if their keys are ids"
        )));
    }
    let is_vectors = |member: &Outlined| member.count.is_none() || is_vectors(&member.start);
    let main = lists
        .iter()
        .max_by_key(|(part, count, member)| (is_vectors(member), part.name == ID, *count));
    let rows = main.map(|(_, count, _)| *count);
    // A list that is surely a column stays, and its other length is then an error.
    let is_sure =
        |name: &str| COLUMN_NAMES.iter().any(|(_, ours)| *ours == name) || name == "texts";
    lists.retain(|(part, count, _)| Some(*count) == rows || *count > 0 && is_sure(&part.name));
    let is_used = |member: &Outlined| lists.iter().any(|(.., used)| used.key == member.key);
    let others: Vec<_> = outline.iter().filter(|it| !is_used(it) && it.key != "included").collect();
    let notes = left_out(&others, "do not have one item for each row")
        .map(|note| format!("{note}; --rows-as objects makes each document one row"));
    let parts = lists.iter().map(|(part, _, member)| {
        let is_nested =
            member.start.strip_prefix('[').is_some_and(|it| is_numbers(it.trim_start()));
        Part { may_be_multi: is_nested && part.path.len() == 1, ..part.clone() }
    });
    let parts = parts.collect();
    Ok(Shape { places: Places::Columns(parts), notes: Vec::from_iter(notes) })
}

/// The id in an action of the bulk API, as JSON; none if the line is no such action.
pub(super) fn bulk_id(line: &str) -> Option<String> {
    let [(action, details)] = &pairs(line)[..] else { return None };
    let id = pairs(details).into_iter().find(|(key, _)| key == "_id").map_or("null", |(_, id)| id);
    (["index", "create"].contains(&&**action) && details.starts_with('{')).then(|| id.to_owned())
}
