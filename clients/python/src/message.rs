//! Messages as dictionaries.
//!
//! | field | in Python |
//! |---|---|
//! | not set | `None`; the other members of a `oneof` are left out |
//! | enum | its name in lower case, without the prefix |
//! | bytes | any buffer of bytes in, a `bytearray` out |
//! | repeated int64, float, double | a list in, a little-endian `bytearray` for numpy out |

use crate::error;
use prost_reflect::{
    DynamicMessage, EnumDescriptor, EnumValueDescriptor, FieldDescriptor, Kind, MessageDescriptor,
    ReflectMessage as _, Value,
};
use pyo3::IntoPyObjectExt as _;
use pyo3::buffer::PyBuffer;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::{PyByteArray, PyDict, PyList};
use std::collections::HashMap;

/// An answer on its way to Python.
pub(crate) struct Answer(pub(crate) DynamicMessage);

impl<'py> IntoPyObject<'py> for Answer {
    type Target = PyAny;
    type Output = Bound<'py, PyAny>;
    type Error = PyErr;

    fn into_pyobject(self, py: Python<'py>) -> PyResult<Self::Output> {
        dictionary(py, &self.0)
    }
}

/// Builds a message. An error names the field that is wrong.
pub(crate) fn request(
    of: &MessageDescriptor,
    given: &Bound<'_, PyAny>,
) -> PyResult<DynamicMessage> {
    let mut message = DynamicMessage::new(of.clone());
    for (name, value) in given.cast::<PyDict>()?.iter().filter(|(_, value)| !value.is_none()) {
        let Some(field) = of.get_field_by_name(name.extract()?) else {
            let names: Vec<_> = of.fields().map(|field| field.name().to_owned()).collect();
            let reason = format!("there is no `{name}`; choose from {}", names.join(", "));
            return Err(error::invalid(given.py(), reason));
        };
        message.set_field(&field, field_value(&field, &value)?);
    }
    Ok(message)
}

fn field_value(field: &FieldDescriptor, given: &Bound<'_, PyAny>) -> PyResult<Value> {
    let (py, kind) = (given.py(), field.kind());
    if let Some(entry) = kind.as_message().filter(|_| field.is_map()) {
        let mut map = HashMap::new();
        for (key, value) in given.cast::<PyDict>()? {
            let key = field_value(&entry.map_entry_key_field(), &key)?.into_map_key();
            let value = field_value(&entry.map_entry_value_field(), &value)?;
            map.insert(key.expect("the key has the type of the key field"), value);
        }
        return Ok(Value::Map(map));
    }
    let named = |given: &Bound<'_, PyAny>| match single_value(&kind, given) {
        Err(error) if kind.as_message().is_none() => {
            let (name, shown) = (field.name(), format!("{given:?}"));
            Err(error::invalid(py, format!("`{name}` cannot be {shown:.60}: {}", error.value(py))))
        }
        result => result,
    };
    if field.is_list() {
        let items = given.cast::<PyList>()?.iter().map(|item| named(&item));
        return items.collect::<PyResult<_>>().map(Value::List);
    }
    named(given)
}

fn single_value(kind: &Kind, given: &Bound<'_, PyAny>) -> PyResult<Value> {
    Ok(match kind {
        Kind::Bool => Value::Bool(given.extract()?),
        Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => Value::I32(given.extract()?),
        Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => Value::I64(given.extract()?),
        Kind::Uint32 | Kind::Fixed32 => Value::U32(given.extract()?),
        Kind::Uint64 | Kind::Fixed64 => Value::U64(given.extract()?),
        Kind::Float => Value::F32(given.extract()?),
        Kind::Double => Value::F64(given.extract()?),
        Kind::String => Value::String(given.extract()?),
        Kind::Bytes => Value::Bytes(PyBuffer::<u8>::get(given)?.to_vec(given.py())?.into()),
        Kind::Enum(of) => Value::EnumNumber(enum_number(of, given.extract()?)?),
        Kind::Message(of) => Value::Message(request(of, given)?),
    })
}

fn enum_number(of: &EnumDescriptor, name: &str) -> PyResult<i32> {
    let found = of.values().find(|value| short_name(value).eq_ignore_ascii_case(name));
    found.map(|value| value.number()).ok_or_else(|| {
        let names: Vec<_> = of.values().skip(1).map(|value| short_name(&value)).collect();
        PyValueError::new_err(format!("choose from {}", names.join(", ")))
    })
}

/// Turns `METRIC_COSINE` into `cosine`. The first value of every enum shows the prefix.
fn short_name(value: &EnumValueDescriptor) -> String {
    let first = value.parent_enum().default_value();
    let prefix = first.name().strip_suffix("UNSPECIFIED").unwrap_or_default();
    value.name().strip_prefix(prefix).unwrap_or(value.name()).to_ascii_lowercase()
}

fn dictionary<'py>(py: Python<'py>, message: &DynamicMessage) -> PyResult<Bound<'py, PyAny>> {
    let fields = PyDict::new(py);
    for field in message.descriptor().fields() {
        if !field.supports_presence() || message.has_field(&field) {
            fields.set_item(field.name(), object(py, &field, &message.get_field(&field))?)?;
        } else if field.containing_oneof().is_none() {
            fields.set_item(field.name(), py.None())?;
        }
    }
    Ok(fields.into_any())
}

fn object<'py>(
    py: Python<'py>,
    field: &FieldDescriptor,
    value: &Value,
) -> PyResult<Bound<'py, PyAny>> {
    match value {
        Value::Bool(value) => value.into_bound_py_any(py),
        Value::I32(value) => value.into_bound_py_any(py),
        Value::I64(value) => value.into_bound_py_any(py),
        Value::U32(value) => value.into_bound_py_any(py),
        Value::U64(value) => value.into_bound_py_any(py),
        Value::F32(value) => value.into_bound_py_any(py),
        Value::F64(value) => value.into_bound_py_any(py),
        Value::String(value) => value.into_bound_py_any(py),
        Value::Bytes(bytes) => Ok(PyByteArray::new(py, bytes).into_any()),
        Value::EnumNumber(number) => {
            // A newer server may send a value that has no name here.
            let known = field.kind().as_enum().and_then(|of| of.get_value(*number));
            known.as_ref().map_or_else(|| number.to_string(), short_name).into_bound_py_any(py)
        }
        Value::Message(message) => dictionary(py, message),
        Value::List(items) => list(py, field, items),
        Value::Map(map) => {
            let (kind, entries) = (field.kind(), PyDict::new(py));
            let of = kind.as_message().expect("entries are messages").map_entry_value_field();
            for (key, value) in map {
                entries
                    .set_item(object(py, field, &key.clone().into())?, object(py, &of, value)?)?;
            }
            Ok(entries.into_any())
        }
    }
}

fn list<'py>(
    py: Python<'py>,
    field: &FieldDescriptor,
    items: &[Value],
) -> PyResult<Bound<'py, PyAny>> {
    let kind = field.kind();
    if kind == Kind::Int64 {
        packed(py, items, |item| item.as_i64().map(i64::to_le_bytes))
    } else if kind == Kind::Float {
        packed(py, items, |item| item.as_f32().map(f32::to_le_bytes))
    } else if kind == Kind::Double {
        packed(py, items, |item| item.as_f64().map(f64::to_le_bytes))
    } else {
        let objects = items.iter().map(|item| object(py, field, item));
        objects.collect::<PyResult<Vec<_>>>()?.into_bound_py_any(py)
    }
}

fn packed<'py, const N: usize>(
    py: Python<'py>,
    items: &[Value],
    bytes_of: impl Fn(&Value) -> Option<[u8; N]>,
) -> PyResult<Bound<'py, PyAny>> {
    let array = PyByteArray::new_with(py, items.len() * N, |bytes| {
        for (place, item) in bytes.as_chunks_mut().0.iter_mut().zip(items) {
            *place = bytes_of(item).expect("items have the type of their field");
        }
        Ok(())
    });
    Ok(array?.into_any())
}
