//! Makes one object for each row, where a file has its parts in several places.

use super::cursor::Cursor;
use super::syntax::{items, pairs, string};
use crate::error::{FileError, Result, shown};
use crate::input::text::TextRow;
use crate::names::{ID, VECTOR};
use crate::values::cell::json_string;
use crate::values::vector::is_by_position;
use std::collections::VecDeque;

/// The members of an object as rows, with those of other objects under the same keys.
pub(super) struct Keyed {
    /// The name of a member's value, unless that is an object.
    name: String,
    main: Cursor,
    others: Vec<Other>,
    /// Whether rows with an id of their own have had another key.
    keeps_keys: bool,
}

/// An object that has some of the same keys, in the same order.
struct Other {
    name: String,
    cursor: Cursor,
    /// The value of the cursor's key, which waits for its row.
    waiting: Option<TextRow>,
}

/// The results of a batch of OpenAI or Mistral. A line has the vectors of one request.
#[derive(Default)]
pub(super) struct Batch {
    waiting: VecDeque<String>,
}

/// Joins the next item of each list into one object.
pub(super) fn next_of_columns(columns: &mut [(String, Cursor)], row: &mut TextRow) -> Result<bool> {
    let (mut members, mut ended, mut fault) = (Vec::new(), None, None);
    for (name, cursor) in columns {
        if cursor.next(row)? {
            members.push(format!("{}:{}", json_string(name), row.text));
            fault = fault.or(row.fault.take());
        } else {
            ended = Some(shown(name));
        }
    }
    if let Some(name) = ended.filter(|_| !members.is_empty()) {
        return Err(FileError(format!(
            "the list for {name} is shorter than the others; each list needs one item a row"
        )));
    }
    (row.text, row.fault) = (format!("{{{}}}", members.join(",")), fault);
    Ok(!members.is_empty())
}

impl Keyed {
    /// The first of the objects gives the rows.
    pub(super) fn new(objects: Vec<(String, Cursor)>) -> Self {
        let mut objects = objects.into_iter();
        let (name, main) = objects.next().expect("a shape has its main part");
        let others = objects.map(|(name, cursor)| Other { name, cursor, waiting: None }).collect();
        Self { name, main, others, keeps_keys: false }
    }

    pub(super) fn next(&mut self, row: &mut TextRow) -> Result<bool> {
        let has_row = self.main.next(row)?;
        let mut members = if has_row { self.own_members(&row.text) } else { Vec::new() };
        for Other { name, cursor, waiting } in &mut self.others {
            if waiting.is_none() {
                let mut value = TextRow::default();
                *waiting = cursor.next(&mut value)?.then_some(value);
            }
            if !has_row && waiting.is_some() {
                let (name, key) = (shown(name), shown(&cursor.key));
                return Err(FileError(format!(
                    "{name} has the key {key} in another order than the vectors, or without a vector; write all objects with the same keys in the same order"
                )));
            }
            if let Some(value) = waiting.take_if(|_| cursor.key == self.main.key) {
                members.push(format!("{}:{}", json_string(name), value.text));
                row.fault = row.fault.take().or(value.fault);
            }
        }
        row.text = format!("{{{}}}", members.join(","));
        Ok(has_row)
    }

    fn own_members(&mut self, value: &str) -> Vec<String> {
        let key = &self.main.key;
        // JSON has no other way to write keys that were integers.
        let is_integer = key.parse::<i64>().is_ok_and(|number| number.to_string() == *key);
        let id = if is_integer { key.clone() } else { json_string(key) };
        let is_object = value.starts_with('{') && !is_by_position(value);
        let inner =
            value.strip_prefix('{').and_then(|it| it.strip_suffix('}')).filter(|_| is_object);
        let own =
            inner.map_or_else(|| format!("{}:{value}", json_string(&self.name)), str::to_owned);
        let own_id = pairs(if is_object { value } else { "" }).into_iter().find(|(it, _)| it == ID);
        let has_id = own_id.is_some() || self.others.iter().any(|other| other.name == ID);
        let is_same = |own: &str| string(own).as_deref().unwrap_or(own) == key;
        self.keeps_keys |= own_id.is_some_and(|(_, own)| !is_same(own));
        let name = if has_id { self.keeps_keys.then_some("key") } else { Some(ID) };
        let key = name.map(|name| format!("\"{name}\":{id}"));
        key.into_iter().chain(Some(own).filter(|own| !own.trim_ascii().is_empty())).collect()
    }
}

impl Batch {
    /// Whether an object is a line of such results.
    pub(super) fn is_line(pairs: &[(String, &str)]) -> bool {
        let has = |wanted: &str| pairs.iter().any(|(key, _)| key == wanted);
        has("custom_id") && (has("response") || has("error")) && !has("embedding") && !has(VECTOR)
    }

    /// Gives the row the next vector of the current line, if there is one.
    pub(super) fn next(&mut self, row: &mut TextRow) -> bool {
        self.waiting.pop_front().map(|text| row.text = text).is_some()
    }

    /// Turns a line into its first row. A failed request keeps its line, and gets a fault.
    pub(super) fn begin_line(&mut self, row: &mut TextRow) {
        match rows_of_line(&row.text) {
            _ if row.fault.is_some() => {}
            Ok(rows) => {
                self.waiting = rows;
                self.next(row);
            }
            Err(fault) => row.fault = Some(fault),
        }
    }
}

/// The value that some keys lead to, unless it is null.
fn member<'a>(object: &'a str, path: &[&str]) -> Option<&'a str> {
    let step = |object: &'a str, wanted: &&str| {
        pairs(object).into_iter().find(|(key, _)| key == wanted).map(|(_, value)| value)
    };
    path.iter().try_fold(object, step).filter(|value| *value != "null")
}

fn rows_of_line(line: &str) -> Result<VecDeque<String>, String> {
    let line = line.trim_start_matches('\u{feff}');
    let request = member(line, &["custom_id"]).ok_or("it has no `custom_id`")?;
    let request = string(request).unwrap_or(request.into());
    let body = member(line, &["response", "body"]).unwrap_or_default();
    if let Some(error) = member(line, &["error"]).or_else(|| member(body, &["error"])) {
        let reason = member(error, &["message"]).unwrap_or(error);
        let reason = string(reason).unwrap_or(reason.into());
        return Err(format!("the request {} failed: {}", shown(&request), shown(&reason)));
    }
    let data = member(body, &["data"]).unwrap_or_default();
    let results: Vec<_> = items(data, 0..data.len()).map(|item| &data[item]).collect();
    let row = |(at, result): (usize, &&str)| {
        let index = member(result, &["index"]).map_or_else(|| at.to_string(), str::to_owned);
        let id =
            if results.len() == 1 { request.to_string() } else { format!("{request}-{index}") };
        let vector = member(result, &["embedding"])?;
        Some(format!("{{\"{ID}\":{},\"embedding\":{vector}}}", json_string(&id)))
    };
    let rows: Option<VecDeque<_>> = results.iter().enumerate().map(row).collect();
    rows.filter(|rows| !rows.is_empty())
        .ok_or_else(|| format!("the request {} has no embedding in its response", shown(&request)))
}
