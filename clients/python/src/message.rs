//! Messages as dictionaries.
//!
//! | field | in Python |
//! |---|---|
//! | not set | `None`; the other members of a `oneof` are left out |
//! | enum | its name in lower case, without the prefix |
//! | bytes | any buffer of bytes in, a `bytearray` out |
//! | repeated int64, float, double | a list in, a little-endian `bytearray` for numpy out |

use crate::error;
use crate::shape::{Field, Shape, Unset};
use prost_reflect::{DynamicMessage, Kind, Value};
use pyo3::IntoPyObjectExt as _;
use pyo3::buffer::PyBuffer;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::{PyByteArray, PyBytes, PyDict, PyList};
use std::collections::HashMap;

/// No server reads deeper messages, and a dictionary may contain itself.
const MESSAGE_DEPTH_MAX: usize = 100;

/// An answer on its way to Python.
pub(crate) struct Answer(pub(crate) &'static Shape, pub(crate) DynamicMessage);

impl<'py> IntoPyObject<'py> for Answer {
    type Target = PyAny;
    type Output = Bound<'py, PyAny>;
    type Error = PyErr;

    fn into_pyobject(self, py: Python<'py>) -> PyResult<Self::Output> {
        dictionary(py, self.0, &self.1)
    }
}

/// Builds a message. An error names the field that is wrong.
pub(crate) fn request(shape: &Shape, given: &Bound<'_, PyAny>) -> PyResult<DynamicMessage> {
    nested_message(shape, given, 0)
}

/// `depth` counts the messages around this one.
fn nested_message(
    shape: &Shape,
    given: &Bound<'_, PyAny>,
    depth: usize,
) -> PyResult<DynamicMessage> {
    if depth > MESSAGE_DEPTH_MAX {
        let reason = format!("the request is nested deeper than {MESSAGE_DEPTH_MAX} levels");
        return Err(error::invalid(given.py(), reason));
    }
    let mut message = DynamicMessage::new(shape.of.clone());
    let fields = shape.fields(given.py());
    for (key, value) in given.cast::<PyDict>()?.iter().filter(|(_, value)| !value.is_none()) {
        // A key that is written in the source is the very same object.
        let field = match fields.iter().find(|field| key.is(&field.key)) {
            Some(field) => field,
            None => named_field(fields, &key)?,
        };
        message.set_field(&field.of, field_value(field, &value, depth)?);
    }
    Ok(message)
}

fn named_field<'a>(fields: &'a [Field], key: &Bound<'_, PyAny>) -> PyResult<&'a Field> {
    let name: &str = key.extract()?;
    fields.iter().find(|field| field.of.name() == name).ok_or_else(|| {
        let names: Vec<_> = fields.iter().map(|field| field.of.name()).collect();
        error::invalid(key.py(), format!("there is no `{name}`; choose from {}", names.join(", ")))
    })
}

fn field_value(field: &Field, given: &Bound<'_, PyAny>, depth: usize) -> PyResult<Value> {
    let py = given.py();
    if field.of.is_map() {
        let (key_field, value_field) = entry_fields(py, field);
        let mut map = HashMap::new();
        for (key, value) in given.cast::<PyDict>()? {
            let key = field_value(key_field, &key, depth)?.into_map_key();
            let value = field_value(value_field, &value, depth)?;
            map.insert(key.expect("the key has the type of the key field"), value);
        }
        return Ok(Value::Map(map));
    }
    let named = |given: &Bound<'_, PyAny>| match single_value(field, given, depth) {
        Err(error) if field.shape.is_none() => {
            let (name, shown) = (field.of.name(), format!("{given:?}"));
            Err(error::invalid(py, format!("`{name}` cannot be {shown:.60}: {}", error.value(py))))
        }
        result => result,
    };
    if field.of.is_list() {
        let items = given.cast::<PyList>()?.iter().map(|item| named(&item));
        return items.collect::<PyResult<_>>().map(Value::List);
    }
    named(given)
}

fn single_value(field: &Field, given: &Bound<'_, PyAny>, depth: usize) -> PyResult<Value> {
    Ok(match field.kind {
        Kind::Bool => Value::Bool(given.extract()?),
        Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => Value::I32(given.extract()?),
        Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => Value::I64(given.extract()?),
        Kind::Uint32 | Kind::Fixed32 => Value::U32(given.extract()?),
        Kind::Uint64 | Kind::Fixed64 => Value::U64(given.extract()?),
        Kind::Float => Value::F32(given.extract()?),
        Kind::Double => Value::F64(given.extract()?),
        Kind::String => Value::String(given.extract()?),
        Kind::Bytes => Value::Bytes(match given.cast::<PyBytes>() {
            Ok(bytes) => bytes.as_bytes().to_vec().into(),
            Err(_) => PyBuffer::<u8>::get(given)?.to_vec(given.py())?.into(),
        }),
        Kind::Enum(_) => Value::EnumNumber(enum_number(field, given.extract()?)?),
        Kind::Message(_) => Value::Message(nested_message(shape_of(field), given, depth + 1)?),
    })
}

fn enum_number(field: &Field, name: &str) -> PyResult<i32> {
    let found = field.choices.iter().find(|choice| choice.name.eq_ignore_ascii_case(name));
    found.map(|choice| choice.number).ok_or_else(|| {
        let names: Vec<_> = field.choices.iter().skip(1).map(|choice| &*choice.name).collect();
        PyValueError::new_err(format!("choose from {}", names.join(", ")))
    })
}

fn shape_of(field: &Field) -> &'static Shape {
    field.shape.expect("a field of messages has their type")
}

/// The key and the value of a map's entries.
fn entry_fields(py: Python<'_>, map: &Field) -> (&'static Field, &'static Field) {
    let fields = shape_of(map).fields(py);
    (&fields[0], &fields[1])
}

fn dictionary<'py>(
    py: Python<'py>,
    shape: &Shape,
    message: &DynamicMessage,
) -> PyResult<Bound<'py, PyAny>> {
    let fields = PyDict::new(py);
    for field in shape.fields(py) {
        let value = match field.unset {
            Unset::None if !message.has_field(&field.of) => py.None().into_bound(py),
            Unset::LeftOut if !message.has_field(&field.of) => continue,
            Unset::Default | Unset::None | Unset::LeftOut => {
                object(py, field, &message.get_field(&field.of))?
            }
        };
        fields.set_item(&field.key, value)?;
    }
    Ok(fields.into_any())
}

fn object<'py>(py: Python<'py>, field: &Field, value: &Value) -> PyResult<Bound<'py, PyAny>> {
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
        Value::EnumNumber(number) => match field.choices.iter().find(|it| it.number == *number) {
            Some(choice) => (&choice.text).into_bound_py_any(py),
            // A newer server may send a value that has no name here.
            None => number.to_string().into_bound_py_any(py),
        },
        Value::Message(message) => dictionary(py, shape_of(field), message),
        Value::List(items) => list(py, field, items),
        Value::Map(map) => {
            let ((key_field, value_field), entries) = (entry_fields(py, field), PyDict::new(py));
            for (key, value) in map {
                let key = object(py, key_field, &key.clone().into())?;
                entries.set_item(key, object(py, value_field, value)?)?;
            }
            Ok(entries.into_any())
        }
    }
}

fn list<'py>(py: Python<'py>, field: &Field, items: &[Value]) -> PyResult<Bound<'py, PyAny>> {
    if field.kind == Kind::Int64 {
        packed(py, items, |item| item.as_i64().map(i64::to_le_bytes))
    } else if field.kind == Kind::Float {
        packed(py, items, |item| item.as_f32().map(f32::to_le_bytes))
    } else if field.kind == Kind::Double {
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
