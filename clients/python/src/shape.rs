//! The Python names of fields and enum values, made once.
//!
//! Making the strings and asking the descriptors anew took a seventh of a search's instructions.

use prost_reflect::{DescriptorPool, EnumDescriptor, FieldDescriptor, Kind, MessageDescriptor};
use pyo3::prelude::*;
use pyo3::types::PyString;
use std::collections::HashMap;
use std::sync::{LazyLock, OnceLock};

/// The API's descriptors.
pub(crate) static POOL: LazyLock<DescriptorPool> = LazyLock::new(|| {
    DescriptorPool::decode(vicinal_api::DESCRIPTORS).expect("the build made them")
});

static SHAPES: LazyLock<HashMap<String, Shape>> = LazyLock::new(|| {
    let shape =
        |of: MessageDescriptor| (of.full_name().to_owned(), Shape { of, fields: OnceLock::new() });
    POOL.all_messages().map(shape).collect()
});

/// A type of message. Its fields are prepared when it is first used.
pub(crate) struct Shape {
    pub(crate) of: MessageDescriptor,
    /// Filled without giving up the GIL, so no fork can come in between.
    fields: OnceLock<Vec<Field>>,
}

/// A field of a message.
pub(crate) struct Field {
    pub(crate) of: FieldDescriptor,
    pub(crate) kind: Kind,
    /// Its key in dictionaries.
    pub(crate) key: Py<PyString>,
    /// How it appears while it is not set.
    pub(crate) unset: Unset,
    /// The type of its messages or map entries.
    pub(crate) shape: Option<&'static Shape>,
    /// The values of its enum.
    pub(crate) choices: Vec<Choice>,
}

#[derive(Clone, Copy)]
pub(crate) enum Unset {
    Default,
    None,
    /// It is a member of a `oneof`.
    LeftOut,
}

/// A value of an enum.
pub(crate) struct Choice {
    pub(crate) number: i32,
    pub(crate) name: String,
    pub(crate) text: Py<PyString>,
}

impl Shape {
    pub(crate) fn of(message: &MessageDescriptor) -> &'static Self {
        &SHAPES[message.full_name()]
    }

    pub(crate) fn fields(&self, py: Python<'_>) -> &[Field] {
        self.fields.get_or_init(|| self.of.fields().map(|of| Field::new(py, of)).collect())
    }
}

impl Field {
    fn new(py: Python<'_>, of: FieldDescriptor) -> Self {
        let kind = of.kind();
        let unset = match (of.supports_presence(), of.containing_oneof()) {
            (false, _) => Unset::Default,
            (true, None) => Unset::None,
            (true, Some(_)) => Unset::LeftOut,
        };
        Self {
            key: PyString::intern(py, of.name()).unbind(),
            unset,
            shape: kind.as_message().map(Shape::of),
            choices: kind.as_enum().map_or_else(Vec::new, |of| choices(py, of)),
            kind,
            of,
        }
    }
}

/// Turns `METRIC_COSINE` into `cosine`. The first value of every enum shows the prefix.
fn choices(py: Python<'_>, of: &EnumDescriptor) -> Vec<Choice> {
    let first = of.default_value();
    let prefix = first.name().strip_suffix("UNSPECIFIED").unwrap_or_default();
    let choices = of.values().map(|value| {
        let name = value.name().strip_prefix(prefix).unwrap_or(value.name()).to_ascii_lowercase();
        Choice { number: value.number(), text: PyString::intern(py, &name).unbind(), name }
    });
    choices.collect()
}
