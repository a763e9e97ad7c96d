//! The body of a request. As in Milvus, the case of its keys does not matter, and unknown ones are ignored.

use crate::context::Context;
use crate::failure::{Code, Failure, Outcome};
use crate::pairs::{self, pair};
use crate::proto::common::{ConsistencyLevel, KeyValuePair};
use bytes::Bytes;
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::fmt::Display;

const WRONG_FORMAT: Code = Code::Other(1801);
const MISSING_PARAMETER: Code = Code::Other(1802);

/// Bytes of a parameter. It may be JSON in quotes, which a handler builds again.
const PARAMETER_BYTES_MAX: usize = 256 * 1024;

/// The memory of an item, a member and an object: where they stay text, and in a tree of values.
const FLAT_BYTES: [usize; 3] = [8, 96, 0];
const TREE_BYTES: [usize; 3] = [128, 128, 768];

pub(super) struct Asked {
    /// Its database is that of the body, so requests need not name one.
    pub(super) cx: Context,
    pub(super) allows_int64: bool,
    members: Map<String, Value>,
    /// The member `data`, whose rows and vectors never become a tree.
    data: Option<Bytes>,
}

/// An object of the body. One that was left out has no members.
#[derive(Clone, Copy)]
pub(super) struct Object<'a>(Option<&'a Map<String, Value>>);

impl Asked {
    /// Charges what a body will become, and reads it.
    pub(super) fn read(cx: Context, body: &Bytes, allows_int64: bool) -> Outcome<Self> {
        let text = if body.trim_ascii().is_empty() { &b"{}"[..] } else { body };
        cx.native.call().build(weight(text, FLAT_BYTES)?)?;
        let mut all: BTreeMap<String, &RawValue> =
            serde_json::from_slice(text).map_err(wrong_format)?;
        let data = all.extract_if(.., |key, _| key.eq_ignore_ascii_case("data")).last();
        let data = data.map(|(_, raw)| body.slice_ref(raw.get().as_bytes()));
        let weights = all.values().map(|raw| weight(raw.get().as_bytes(), TREE_BYTES));
        cx.native.call().build(weights.sum::<Outcome<usize>>()?)?;
        let members = all.into_iter().map(|(key, raw)| {
            Ok((key, vicinal_types::parse_json(raw.get()).map_err(wrong_format)?))
        });
        let mut asked = Self { cx, allows_int64, members: members.collect::<Outcome<_>>()?, data };
        let database: String = asked.get("dbName")?;
        if !database.is_empty() {
            asked.cx.header_database = database;
        }
        Ok(asked)
    }

    pub(super) fn body(&self) -> Object<'_> {
        Object(Some(&self.members))
    }

    pub(super) fn get<'a, T: Deserialize<'a> + Default>(&'a self, key: &str) -> Outcome<T> {
        self.body().get(key)
    }

    pub(super) fn name(&self, key: &str) -> Outcome<String> {
        self.body().name(key)
    }

    pub(super) fn collection(&self) -> Outcome<String> {
        self.name("collectionName")
    }

    pub(super) fn data(&self) -> Outcome<&str> {
        str::from_utf8(self.data.as_ref().ok_or_else(|| missing("data"))?).map_err(wrong_format)
    }

    /// `partitionNames` or `partitionName`, each a name or a list.
    pub(super) fn partitions(&self) -> Outcome<Vec<String>> {
        let given = ["partitionNames", "partitionName"]
            .into_iter()
            .flat_map(|key| self.body().one_or_more(key));
        given
            .filter(|name| *name != "")
            .map(|name| String::deserialize(name).map_err(wrong_format))
            .collect()
    }
}

impl<'a> Object<'a> {
    pub(super) fn members(self) -> impl Iterator<Item = (&'a String, &'a Value)> {
        self.0.into_iter().flatten().filter(|(_, value)| !value.is_null())
    }

    pub(super) fn value(self, key: &str) -> Option<&'a Value> {
        self.members().find(|(own, _)| own.eq_ignore_ascii_case(key)).map(|(_, value)| value)
    }

    pub(super) fn one_or_more(self, key: &str) -> &'a [Value] {
        self.value(key).map_or(&[], |value| {
            value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
        })
    }

    /// A member, or the default of its type. A number or a bool may be in quotes.
    pub(super) fn get<T: Deserialize<'a> + Default>(self, key: &str) -> Outcome<T> {
        let Some(value) = self.value(key) else { return Ok(T::default()) };
        let unquoted =
            || serde_json::from_str(value.as_str().filter(|text| !text.contains(['[', '{']))?).ok();
        T::deserialize(value)
            .or_else(|error| unquoted().ok_or_else(|| wrong_format(format!("{key}: {error}"))))
    }

    /// A text that must be there.
    pub(super) fn name(self, key: &str) -> Outcome<String> {
        Some(self.get::<String>(key)?).filter(|text| !text.is_empty()).ok_or_else(|| missing(key))
    }

    pub(super) fn text_or(self, key: &str, default: &'a str) -> Outcome<&'a str> {
        Ok(Some(self.get::<&str>(key)?).filter(|text| !text.is_empty()).unwrap_or(default))
    }

    pub(super) fn object(self, key: &str) -> Outcome<Self> {
        self.value(key).map_or(Ok(Self(None)), |value| Self::of(key, value))
    }

    pub(super) fn objects(self, key: &str) -> Outcome<Vec<Self>> {
        self.one_or_more(key).iter().map(|value| Self::of(key, value)).collect()
    }

    /// The members of an object within it, as parameters.
    pub(super) fn pairs(self, key: &str) -> Outcome<Vec<KeyValuePair>> {
        let object = self.object(key)?;
        pairs::check_count(object.members().count())?;
        object.members().map(|(key, value)| parameter(key, value)).collect()
    }

    /// Those of some members that are there, as parameters. Each name is followed by that of its parameter.
    pub(super) fn renamed(self, names: &[[&str; 2]]) -> Outcome<Vec<KeyValuePair>> {
        let given = names.iter().filter_map(|[own, key]| Some((key, self.value(own)?)));
        given
            .filter(|(_, value)| *value != "" && *value != 0)
            .map(|(key, value)| parameter(key, value))
            .collect()
    }

    /// The value of one of Milvus' enums, by its name.
    pub(super) fn choice<T>(self, key: &str, named: fn(&str) -> Option<T>) -> Outcome<Option<T>> {
        match self.get(key)? {
            "" => Ok(None),
            name => named(name).map(Some).ok_or_else(|| {
                Failure::invalid(format!("{key} {name} is invalid(case sensitive)"))
            }),
        }
    }

    pub(super) fn consistency(self) -> Outcome<Option<i32>> {
        Ok(self.choice("consistencyLevel", ConsistencyLevel::from_str_name)?.map(i32::from))
    }

    fn of(key: &str, value: &'a Value) -> Outcome<Self> {
        value
            .as_object()
            .map(|members| Self(Some(members)))
            .ok_or_else(|| wrong_format(format!("{key}: expected an object")))
    }
}

/// The answer of a request that has succeeded.
pub(super) fn success(data: impl Into<Value>) -> String {
    json!({ "code": 0, "data": data.into() }).to_string()
}

pub(super) fn missing(key: &str) -> Failure {
    Failure::new(
        MISSING_PARAMETER,
        format!("missing required parameters, error: {key} is required"),
    )
}

pub(super) fn wrong_format(what: impl Display) -> Failure {
    Failure::new(WRONG_FORMAT, format!("can only accept json format request, error: {what}"))
}

fn parameter(key: &str, value: &Value) -> Outcome<KeyValuePair> {
    let pair = value.as_str().map_or_else(|| pair(key, value), |text| pair(key, text));
    if pair.value.len() > PARAMETER_BYTES_MAX {
        return Err(Failure::invalid(format!("{key} has more than {PARAMETER_BYTES_MAX} bytes")));
    }
    Ok(pair)
}

/// The memory that the parts of a JSON text take, without building them.
fn weight(json: &[u8], [item, member, object]: [usize; 3]) -> Outcome<usize> {
    let (mut bytes, mut is_quoted, mut is_escaped) = (0, false, false);
    for part in json.chunks(vicinal_gate::LONG_BYTES) {
        vicinal_gate::spend(part.len()).map_err(Failure::invalid)?;
        for byte in part {
            match byte {
                _ if is_escaped => is_escaped = false,
                b'"' => (is_quoted, bytes) = (!is_quoted, bytes + size_of::<String>() / 2),
                _ if is_quoted => is_escaped = *byte == b'\\',
                b',' | b'[' => bytes += item,
                b':' => bytes += member,
                b'{' => bytes += object,
                _ => {}
            }
        }
    }
    Ok(bytes)
}
