//! Lists that are refused while they are read. An item of two bytes may take hundreds in memory.

use serde::de::{Error, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use std::fmt;

/// Reads a list whose items count as `max` at most.
pub(crate) struct Bounded<T> {
    pub(crate) max: usize,
    pub(crate) count: fn(&T) -> usize,
    pub(crate) refusal: fn() -> String,
}

impl<'de, T: Deserialize<'de>> Bounded<T> {
    pub(crate) fn read<D: Deserializer<'de>>(self, from: D) -> Result<Vec<T>, D::Error> {
        from.deserialize_seq(self)
    }
}

impl<'de, T: Deserialize<'de>> Visitor<'de> for Bounded<T> {
    type Value = Vec<T>;

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("a sequence")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut from: A) -> Result<Vec<T>, A::Error> {
        let mut items = Vec::new();
        let mut count = 0;
        while let Some(item) = from.next_element::<T>()? {
            count += (self.count)(&item);
            if count > self.max {
                return Err(Error::custom((self.refusal)()));
            }
            items.push(item);
        }
        Ok(items)
    }
}
