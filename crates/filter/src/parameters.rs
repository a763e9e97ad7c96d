//! The values of a filter's parameters.

use crate::value::Value;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

/// Values by their names. A value may have megabytes, so all filters that are made of one share it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Parameters(HashMap<String, Arc<Value>>);

impl Parameters {
    /// None yet.
    pub fn new() -> Self {
        Self::default()
    }

    /// Sets the value of a name.
    pub fn insert(&mut self, name: String, value: Value) {
        self.0.insert(name, Arc::new(value));
    }

    /// Adds others, which replace those of the same names.
    pub fn extend(&mut self, others: Self) {
        self.0.extend(others.0);
    }

    /// The value of a name.
    pub fn get(&self, name: &str) -> Option<&Value> {
        self.0.get(name).map(Arc::as_ref)
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Those whose names are wanted.
    #[must_use]
    pub fn chosen(&self, is_wanted: impl Fn(&str) -> bool) -> Self {
        let wanted = self.0.iter().filter(|(name, _)| is_wanted(name));
        Self(wanted.map(|(name, value)| (name.clone(), Arc::clone(value))).collect())
    }

    /// A copy in the order of the names, to be stored or sent.
    pub fn to_map(&self) -> BTreeMap<String, Value> {
        self.iter().map(|(name, value)| (name.clone(), value.clone())).collect()
    }

    /// Adds others, each with a prefix before its name.
    pub(crate) fn add_prefixed(&mut self, prefix: &str, others: &Self) {
        for (name, value) in &others.0 {
            self.0.insert(format!("{prefix}{name}"), Arc::clone(value));
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&String, &Value)> {
        self.0.iter().map(|(name, value)| (name, value.as_ref()))
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &String> {
        self.0.keys()
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &Value> {
        self.0.values().map(Arc::as_ref)
    }

    pub(crate) fn capacity(&self) -> usize {
        self.0.capacity()
    }
}

impl FromIterator<(String, Value)> for Parameters {
    fn from_iter<I: IntoIterator<Item = (String, Value)>>(all: I) -> Self {
        Self(all.into_iter().map(|(name, value)| (name, Arc::new(value))).collect())
    }
}

impl<const N: usize> From<[(String, Value); N]> for Parameters {
    fn from(all: [(String, Value); N]) -> Self {
        Self::from_iter(all)
    }
}
