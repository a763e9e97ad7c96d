//! Reads JSON piece by piece, so that each fault is told with its place.

mod passes;
mod wording;

use serde::de::value::MapDeserializer;
use serde::de::{self, DeserializeOwned, Deserializer, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, forward_to_deserialize_any};
use serde_json::value::RawValue;
use std::borrow::Cow;
use std::fmt::{self, Display};
use std::time::Duration;
use vicinal_forms::SHOWN_MAX;
use vicinal_gate::{TEXT_BYTES_MAX, check_text, look, spend};
use vicinal_types::{Error, Result, limits};

pub(crate) use passes::before_pass;
pub(crate) use vicinal_forms::{AnyCase, at, shown};
pub(crate) use wording::HALF_PAIR;

/// More keys than any body or row can use.
pub(crate) const KEYS_MAX: usize = 2 * limits::COLUMNS_MAX;

/// The stages of the largest batch, each with a sparse vector and parameters. A few bytes of JSON
/// become hundreds in memory.
const OBJECTS_MAX: usize = 16 * limits::QUERIES_MAX;

/// The keys and names of those objects. Each takes some sixty bytes.
const TEXTS_MAX: usize = 4 * OBJECTS_MAX;

/// The keys whose values are read later, within their own limits.
const BULKY: [&str; 5] = ["rows", "ids", "values", "texts", "abouts"];

/// A value that is read once its type is known.
pub(crate) type Raw = Box<RawValue>;

pub(crate) type Entries<'a> = Vec<(Cow<'a, str>, &'a RawValue)>;

/// The parts of a JSON text, counted without building them.
#[derive(Default)]
pub(crate) struct Parts {
    pub(crate) objects: usize,
    /// Arrays that do not begin with a number. serde reads a struct from those too.
    pub(crate) lists: usize,
    pub(crate) texts: usize,
    /// Items and entries after the first of each array and object.
    pub(crate) items: usize,
}

impl Parts {
    pub(crate) fn of(text: &[u8]) -> Result<Self> {
        let (mut parts, mut at) = (Self::default(), 0);
        while let Some(found) = memchr::memchr3(b'[', b'{', b'"', &text[at..]) {
            spend(found)?;
            parts.items += memchr::memchr_iter(b',', &text[at..at + found]).count();
            at += found + 1;
            match text[at - 1] {
                b'{' => parts.objects += 1,
                b'[' => {
                    let first = text[at..].trim_ascii_start().first();
                    parts.lists += usize::from(!matches!(first, Some(b'-' | b'0'..=b'9')));
                }
                _ => (parts.texts, at) = (parts.texts + 1, end_of_text(text, at)?),
            }
        }
        parts.items += memchr::memchr_iter(b',', &text[at..]).count();
        Ok(parts)
    }

    fn check(&self) -> Result<(), String> {
        if self.objects + self.lists > OBJECTS_MAX {
            return Err(format!("it has more than {OBJECTS_MAX} objects and lists; send less"));
        }
        if self.texts > TEXTS_MAX {
            return Err(format!("it has more than {TEXTS_MAX} texts; send less"));
        }
        Ok(())
    }
}

/// Refuses a body with too long a text, before anything copies it. The value of `bulk_key` may be longer.
pub(crate) fn check_texts(json: &[u8], bulk_key: Option<&str>) -> Result<()> {
    let (mut at, mut key) = (0, Cow::from("body"));
    while let Some(found) = memchr::memchr(b'"', &json[at..]) {
        spend(found)?;
        let is_value = json[at..at + found].trim_ascii() == b":";
        let start = at + found + 1;
        at = end_of_text(json, start)?;
        let text = &json[start..start.max(at - 1)];
        if text.len() > TEXT_BYTES_MAX && !(is_value && bulk_key == Some(&*key)) {
            check_text(unescaped_bytes_min(text)?, &key)?;
        }
        if json[at..].trim_ascii_start().starts_with(b":") {
            key = String::from_utf8_lossy(&text[..text.len().min(SHOWN_MAX)]);
        }
    }
    Ok(())
}

/// The least that a text has when its escapes are read.
fn unescaped_bytes_min(mut text: &[u8]) -> Result<usize> {
    let mut bytes = 0;
    while let Some(found) = memchr::memchr(b'\\', text) {
        spend(found)?;
        let escape = if text.get(found + 1) == Some(&b'u') { 6 } else { 2 };
        (bytes, text) = (bytes + found + 1, text.get(found + escape..).unwrap_or_default());
    }
    Ok(bytes + text.len())
}

/// The place behind the quote that ends a text.
fn end_of_text(json: &[u8], mut at: usize) -> Result<usize> {
    while let Some(found) = memchr::memchr2(b'"', b'\\', &json[at..]) {
        if json[at + found] == b'"' {
            return Ok(at + found + 1);
        }
        spend(found)?;
        at = json.len().min(at + found + 2);
    }
    Ok(json.len())
}

/// A request's object, whose keys are taken by several structs.
pub(crate) struct Keys<'a> {
    left: Entries<'a>,
    known: Vec<&'static str>,
}

impl<'a> Keys<'a> {
    /// A key whose value is `null` counts as left out.
    pub(crate) fn of(text: &'a [u8]) -> Result<Self> {
        before_pass(text)?;
        let mut from = serde_json::Deserializer::from_slice(text);
        let read = from.deserialize_map(Object(KEYS_MAX)).and_then(|all| from.end().map(|()| all));
        let mut left = read.map_err(|error| Error::invalid(parse_error(&error)))?;
        left.retain(|(_, value)| !is_null(value));
        for (key, value) in left.iter().filter(|(key, _)| !BULKY.contains(&key.as_ref())) {
            if value.get().len() > OBJECTS_MAX {
                Parts::of(value.get().as_bytes())?.check().map_err(|reason| at(key, reason))?;
            }
        }
        Ok(Self { left, known: Vec::new() })
    }

    /// The request's own timeout, if it names a valid one. The key is not taken.
    pub(crate) fn timeout(&self) -> Option<Duration> {
        self.peek("timeout_ms")?
            .get()
            .parse()
            .ok()
            .filter(|ms: &u32| *ms > 0)
            .map(|ms| Duration::from_millis(ms.into()))
    }

    /// The value of a key, which is not taken.
    pub(crate) fn peek(&self, name: &str) -> Option<&'a RawValue> {
        self.left.iter().find(|(key, _)| key == name).map(|(_, value)| *value)
    }

    /// Reads the keys that are fields of `T`.
    pub(crate) fn take<T: DeserializeOwned>(&mut self) -> Result<T> {
        let mut fields: &[&str] = &[];
        drop(T::deserialize(FieldNames(&mut fields)));
        self.known.extend(fields);
        let own: Entries<'_> =
            self.left.extract_if(.., |(key, _)| fields.contains(&key.as_ref())).collect();
        spend(own.iter().map(|(_, value)| value.get().len()).sum())?;
        let before_passes = || own.iter().try_for_each(|(_, value)| before_pass(value.get()));
        before_passes()?;
        let from = || {
            let pairs = own.iter().map(|(key, value)| (key.as_ref(), *value));
            MapDeserializer::<_, serde_json::Error>::new(pairs)
        };
        // Keeping track of the place costs time, so it is done only for a fault.
        if let Ok(read) = T::deserialize(from()) {
            return Ok(read);
        }
        look()?;
        before_passes()?;
        serde_path_to_error::deserialize(from()).map_err(|error| {
            match described(error.path()).as_str() {
                "" => Error::invalid(reason(error.inner())),
                path => at(path, reason(error.inner()) + wording::example(path)),
            }
        })
    }

    /// Refuses the keys that nobody took.
    pub(crate) fn end(&self) -> Result<()> {
        match self.left.first() {
            None => Ok(()),
            Some((key, _)) => Err(Error::invalid(unknown("key", key, &self.known))),
        }
    }
}

/// The sentence for a name that does not exist.
pub(crate) fn unknown(kind: &str, name: &str, known: &[&str]) -> String {
    let name = shown(name);
    let likeness = |known: &str| strsim::jaro_winkler(&name.to_lowercase(), &known.to_lowercase());
    let nearest = known.iter().max_by(|a, b| likeness(a).total_cmp(&likeness(b)));
    let ours = wording::our_key(&name.to_lowercase(), known)
        .filter(|_| matches!(kind, "key" | "argument"));
    let way_out = match (ours, nearest) {
        (Some(ours), _) => format!("here it is called `{ours}`"),
        (None, None) => "none is taken here".to_owned(),
        (None, Some(nearest)) if likeness(nearest) > 0.85 => format!("did you mean `{nearest}`?"),
        (None, Some(_)) => format!("there are `{}`", known.join("`, `")),
    };
    format!("there is no {kind} {name:?}; {way_out}")
}

pub(crate) fn is_null(value: &RawValue) -> bool {
    value.get() == "null"
}

/// Whether a value is an array without items.
pub(crate) fn has_no_items(value: &RawValue) -> bool {
    value.get().strip_prefix('[').is_some_and(|rest| rest.trim_start() == "]")
}

pub(crate) fn raw(value: &impl serde::Serialize) -> Raw {
    serde_json::value::to_raw_value(value).expect("the keys of objects are texts")
}

/// Reads a value of a known type.
pub(crate) fn read<'a, T: Deserialize<'a>>(value: &'a RawValue) -> Result<T, String> {
    before_pass(value.get()).map_err(|stopped| stopped.to_string())?;
    T::deserialize(value).map_err(|error| reason(&error))
}

/// The same for one that stands at `place`. A fault names its own place within that.
pub(crate) fn read_at<T: DeserializeOwned>(value: &RawValue, place: &str) -> Result<T> {
    spend(value.get().len())?;
    before_pass(value.get())?;
    if let Ok(read) = T::deserialize(value) {
        return Ok(read);
    }
    look()?;
    before_pass(value.get())?;
    serde_path_to_error::deserialize(value).map_err(|error| {
        let path = described(error.path());
        let dot = if path.is_empty() || path.starts_with('[') { "" } else { "." };
        let path = format!("{place}{dot}{path}");
        at(&path, reason(error.inner()) + wording::example(&path))
    })
}

/// The items of an array, of which there may be `max`.
pub(crate) fn items(value: &RawValue, max: usize) -> Result<Vec<&RawValue>, String> {
    before_pass(value.get()).map_err(|stopped| stopped.to_string())?;
    value.deserialize_seq(Array(max)).map_err(|error| reason(&error))
}

/// The entries of an object, of which there may be `max`.
pub(crate) fn entries(value: &RawValue, max: usize) -> Result<Entries<'_>, String> {
    before_pass(value.get()).map_err(|stopped| stopped.to_string())?;
    value.deserialize_map(Object(max)).map_err(|error| reason(&error))
}

/// A fault of a whole body, with its line and column.
pub(crate) fn parse_error(error: &serde_json::Error) -> String {
    let (line, column, reason) = (error.line(), error.column(), reason(error));
    if reason == "recursion limit exceeded" {
        return format!(
            "the JSON is nested more than 128 levels deep at line {line}, column {column}"
        );
    }
    let kind = if error.is_data() { "" } else { "the body is no JSON: " };
    let has_lines = reason == "trailing characters" && column == 1;
    let way_out = if has_lines {
        "; send rows in JSON Lines with `content-type: application/x-ndjson`"
    } else {
        ""
    };
    format!("{kind}{reason} at line {line}, column {column}{way_out}")
}

/// A path like `a.b[2]`, without the middle of a long one.
pub(crate) fn described(path: &serde_path_to_error::Path) -> String {
    let text = path.to_string();
    let text = text.trim_end_matches(['.', '?']);
    if text.len() <= 4 * SHOWN_MAX {
        return text.to_owned();
    }
    let end = text.ceil_char_boundary(text.len() - 2 * SHOWN_MAX);
    format!("{}…{}", &text[..text.floor_char_boundary(2 * SHOWN_MAX)], &text[end..])
}

/// A fault without its line and column, which count from the start of a piece.
fn reason(error: &serde_json::Error) -> String {
    let text = error.to_string();
    let place = format!(" at line {} column {}", error.line(), error.column());
    let text = text.strip_suffix(&place).unwrap_or(&text);
    if let Some(reworded) = wording::reworded(text) {
        return reworded;
    }
    match text.char_indices().nth(10 * SHOWN_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

struct Array(usize);

impl<'a> Visitor<'a> for Array {
    type Value = Vec<&'a RawValue>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array")
    }

    fn visit_seq<A: SeqAccess<'a>>(self, mut from: A) -> Result<Self::Value, A::Error> {
        let (mut items, max) = (Vec::new(), self.0);
        while let Some(item) = from.next_element::<&RawValue>()? {
            spend(item.get().len()).map_err(de::Error::custom)?;
            if items.len() == max {
                return Err(de::Error::custom(format!("it has more than {max} items, the limit")));
            }
            items.push(item);
        }
        Ok(items)
    }
}

struct Object(usize);

/// A key that is borrowed unless it has escapes.
#[derive(Deserialize)]
struct Key<'a>(#[serde(borrow)] Cow<'a, str>);

impl<'a> Visitor<'a> for Object {
    type Value = Entries<'a>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'a>>(self, mut from: A) -> Result<Self::Value, A::Error> {
        let (mut entries, max) = (Vec::new(), self.0);
        while let Some((Key(key), value)) = from.next_entry::<_, &RawValue>()? {
            spend(value.get().len()).map_err(de::Error::custom)?;
            if entries.len() == max {
                return Err(de::Error::custom(format!("it has more than {max} keys, the limit")));
            }
            entries.push((key, value));
        }
        Ok(entries)
    }
}

/// Learns the fields of a struct from the way it asks to be read.
struct FieldNames<'a>(&'a mut &'static [&'static str]);

impl<'de> Deserializer<'de> for FieldNames<'_> {
    type Error = Asked;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Asked> {
        unreachable!("only structs take keys")
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        _: V,
    ) -> Result<V::Value, Asked> {
        *self.0 = fields;
        Err(Asked)
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit
        unit_struct newtype_struct seq tuple tuple_struct map enum identifier ignored_any
    }
}

/// Ends the reading once the fields are known.
#[derive(Debug)]
struct Asked;

impl Display for Asked {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the fields are known")
    }
}

impl std::error::Error for Asked {}

impl de::Error for Asked {
    fn custom<T: Display>(_: T) -> Self {
        Self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_measured_without_its_escapes_and_only_bulk_may_be_longer() {
        let check = |before: &str, part: &str, count, after: &str| {
            let json = format!("{before}\"{}\"{after}", part.repeat(count));
            check_texts(json.as_bytes(), Some("packed")).map_err(|error| error.to_string())
        };
        for part in ["a", r"\n", r"\u0001"] {
            assert_eq!(check(r#"{"name": "#, part, TEXT_BYTES_MAX, "}"), Ok(()), "{part}");
        }
        let long = |before, after| check(before, "a", TEXT_BYTES_MAX + 1, after);
        assert_eq!(long(r#"{"packed" : "#, "}"), Ok(()));
        assert!(long(r#"{"roles": ["packed", "#, "]}").expect_err("long").starts_with("`roles`"));
        assert!(long(r#"{"packed": "", "#, ": 1}").is_err(), "a key");
        assert!(long("", "").expect_err("long").starts_with("`body`"));
        assert!(check_texts(b"\"", None).is_ok(), "serde tells of that");
    }
}
