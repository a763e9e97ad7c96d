//! Looks through the start of a document for the list or object that holds its rows.

use super::syntax::{
    first_of_list, first_value, holds_vector, is_numbers, is_vector, is_whole, items, pairs,
};
use crate::names::{ID, is_dimension, suggests_vectors};

/// Objects around the rows. Weaviate has three: `data.Get.Article`.
const DEPTH_MAX: usize = 4;

/// The keys under which exports have their rows.
const ROW_LISTS: [&str; 6] = ["rows", "points", "hits", "objects", "data", "result"];

/// Keys by which the answer of a service differs from a row, though both have an `id`.
const ANSWER_KEYS: [&str; 5] = ["texts", "usage", "object", "meta", "response_type"];

/// Keys whose strings belong to one row, even if they are a single word.
const TEXT_KEYS: [&str; 8] =
    ["text", "content", "contents", "title", "passage", "docid", "doc_id", "uuid"];

/// Words in the keys that describe a page of rows or its making, as in Ollama's `total_duration`.
const PAGE_WORDS: [&str; 19] = [
    "batch",
    "count",
    "created",
    "cursor",
    "dim",
    "dimension",
    "dimensions",
    "dtype",
    "duration",
    "limit",
    "model",
    "next",
    "offset",
    "shape",
    "size",
    "status",
    "time",
    "tokens",
    "total",
];

/// The keys and values of an object. The last value may be cut off.
pub(super) type Pairs<'a> = [(String, &'a str)];

/// What holds the rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Holder {
    /// A list of rows.
    List,
    /// An object with a row under each id.
    Keyed,
    /// An object with a list for each column.
    Columns,
}

/// Whether a value is a list of vectors.
pub(super) fn is_vectors(value: &str) -> bool {
    let first = || first_value(value[1..].trim_start());
    matches!(first_of_list(value), Some('[' | '{')) && is_vector(first())
}

/// The holder within a document, and the keys that lead to it. `next` is the following document.
pub(super) fn find(top: &Pairs<'_>, next: Option<&str>) -> Option<(Holder, Vec<String>)> {
    let is_row = may_be_row(top);
    if next.is_some() && is_line(top) {
        return None;
    }
    let search = Search { has_id: has_id(top), items_min: if is_row { 2 } else { 1 } };
    search.within(("", top), next, 0)
}

/// Whether a document is a row if others follow it: by its id, or by a value of its own beside a
/// list of vectors.
pub(super) fn is_line(top: &Pairs<'_>) -> bool {
    let is_text = |(key, value): &(String, &str)| {
        value.starts_with('"') && (value.contains(' ') || TEXT_KEYS.contains(&&*key.to_lowercase()))
    };
    let is_of_page = |key: &str| key == "ids" || ANSWER_KEYS.contains(&key);
    let vectors = top.iter().find(|(key, value)| suggests_vectors(key) && is_vectors(value));
    may_be_row(top)
        || top.iter().all(|(key, _)| !is_of_page(key))
            && vectors.is_some_and(|(_, list)| top.iter().any(is_text) || has_own_value(top, list))
}

/// Whether a document has a value that a page would lose, and no list with an item for each vector.
fn has_own_value(top: &Pairs<'_>, vectors: &str) -> bool {
    let len = |list: &str| items(list, 0..list.len()).count();
    let may_be_column =
        |value: &str| value.starts_with('[') && (!is_whole(vectors) || len(value) == len(vectors));
    let describes_page = |key: &str| {
        key == "page" || key.to_lowercase().split(['_', '-']).any(|word| PAGE_WORDS.contains(&word))
    };
    let others = || top.iter().filter(|(key, value)| !suggests_vectors(key) && *value != "null");
    others().any(|(key, _)| !describes_page(key))
        && !others().any(|(key, value)| key != "shape" && may_be_column(value))
}

/// Whether a document has an id, and is not the answer of a service.
fn may_be_row(top: &Pairs<'_>) -> bool {
    has_id(top) && top.iter().all(|(key, _)| !ANSWER_KEYS.contains(&&**key))
}

fn has_id(top: &Pairs<'_>) -> bool {
    top.iter().any(|(key, value)| {
        [ID, "_id", "pk"].contains(&&*key.to_lowercase())
            && (!value.starts_with(['[', '{']) || value.contains("$oid"))
    })
}

struct Search {
    /// Whether the document may be a row by its id. Its parts must then clearly have vectors.
    has_id: bool,
    /// The items that make a list one of rows.
    items_min: usize,
}

impl Search {
    fn within(
        &self,
        (name, object): (&str, &Pairs<'_>),
        next: Option<&str>,
        depth: usize,
    ) -> Option<(Holder, Vec<String>)> {
        if !self.has_id && is_keyed(name, object, next) {
            return Some((Holder::Keyed, Vec::new()));
        }
        let has_vector =
            object.iter().any(|(key, value)| suggests_vectors(key) && is_vector(value));
        if has_vector || depth == DEPTH_MAX {
            return None;
        }
        if object.iter().any(|(key, value)| self.is_column(key, value)) {
            return Some((Holder::Columns, Vec::new()));
        }
        let is_id = |(key, value): &(String, &str)| key == ID && !value.starts_with(['[', '{']);
        if object
            .iter()
            .any(|pair| is_numbers(pair.1) && pair.0 != "shape" || depth > 0 && is_id(pair))
        {
            return None;
        }
        let mut object = object.to_vec();
        object.sort_by_key(|(key, _)| (!ROW_LISTS.contains(&&**key), !suggests_vectors(key)));
        object.into_iter().find_map(|(key, value)| {
            let (holder, mut path) = if self.holds_rows(&key, value) {
                (Holder::List, Vec::new())
            } else {
                let same = |next| pairs(next).into_iter().find(|(it, _)| *it == key);
                let next = next.map(|next| same(next).map_or("", |(_, value)| value));
                self.within((&key, &pairs(value)), next, depth + 1)?
            };
            path.insert(0, key);
            Some((holder, path))
        })
    }

    fn has_enough(&self, list: &str) -> bool {
        items(list, 0..list.len()).nth(self.items_min - 1).is_some()
    }

    /// Whether a member is the list of all ids or of all vectors. Cohere has the latter by type.
    fn is_column(&self, key: &str, value: &str) -> bool {
        let is_many = |value: &str| is_vectors(value) && self.has_enough(value);
        [ID, "ids"].contains(&key) && value.starts_with('[') && !self.has_id
            || is_dimension(key) && is_numbers(value) && !self.has_id
            || (suggests_vectors(key) || ROW_LISTS.contains(&key) && !self.has_id) && is_many(value)
            || suggests_vectors(key) && pairs(value).iter().any(|(_, inner)| is_many(inner))
    }

    /// Under an unusual key, a list has to show that it holds rows and not the parts of one.
    fn holds_rows(&self, key: &str, list: &str) -> bool {
        let first = || first_value(list[1..].trim_start());
        match first_of_list(list) {
            Some('{') if self.has_id => has_vector(first()) && self.has_enough(list),
            Some('{' | ']') if ROW_LISTS.contains(&key) => !self.has_id,
            Some('{') => suggests_vectors(first()) || suggests_vectors(key) || has_vector(first()),
            Some(_) | None => false,
        }
    }
}

/// Whether an object has a vector under a name.
fn has_vector(object: &str) -> bool {
    let is_name = |key: &str| !key.bytes().all(|byte| byte.is_ascii_digit());
    pairs(object).iter().any(|(key, value)| is_name(key) && holds_vector(key, value))
}

/// Whether the members of an object are rows: nearly all are vectors of one length, or objects with
/// a vector. `next` is the same object in the following document, where ids would be other ones.
fn is_keyed(name: &str, object: &Pairs<'_>, next: Option<&str>) -> bool {
    let is_column = |(key, _): &&(String, &str)| {
        suggests_vectors(key) || is_dimension(key) || ["values", "indices"].contains(&&**key)
    };
    let has_id_list = object.iter().any(|(key, value)| {
        [ID, "ids"].contains(&&**key) && is_numbers(value) && !value.contains('.')
    });
    let is_new = |key: &String| object.iter().take(64).all(|(known, _)| known != key);
    let has_own_keys = match next {
        Some(next) => pairs(next).iter().all(|(key, _)| is_new(key)),
        None => object.len() > 1 || suggests_vectors(name),
    };
    let mut values: Vec<_> = object.iter().map(|it| it.1).filter(|it| *it != "null").collect();
    // The last one may be cut off.
    values.truncate(values.len() - usize::from(values.len() > 4));
    // Rows may have several vectors. They are then compared by their first.
    let len = |value: &str| {
        value.bytes().take_while(|byte| *byte != b']').filter(|byte| *byte == b',').count()
    };
    let has_pages = object.iter().any(|(key, _)| ROW_LISTS.contains(&&**key));
    let is_list = |value: &&&str| {
        is_vector(value)
            || is_vectors(value)
                && (!has_pages && object.len() > 1 || items(value, 0..value.len()).nth(1).is_none())
    };
    let first_len = values.iter().find(is_list).map(|value| len(value));
    let vectors = values.iter().filter(is_list).filter(|value| Some(len(value)) == first_len);
    let most = |count: usize| count > 0 && count * 4 >= values.len() * 3;
    object.iter().filter(is_column).count() * 2 < object.len()
        && !has_id_list
        && has_own_keys
        && (most(vectors.count()) || most(values.iter().filter(|it| has_vector(it)).count()))
}
