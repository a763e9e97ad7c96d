//! Values attached to a shared object for as long as the object lives.

use arc_swap::ArcSwap;
use std::sync::{Arc, Weak};

/// Maps a few shared objects to values. The values of dropped objects are removed eventually.
#[derive(Debug)]
pub struct Attachments<K, V>(ArcSwap<Vec<(Weak<K>, Arc<V>)>>);

impl<K, V> Default for Attachments<K, V> {
    fn default() -> Self {
        Self(ArcSwap::default())
    }
}

impl<K, V> Attachments<K, V> {
    /// The value attached to an object.
    #[inline]
    pub fn get(&self, to: &Arc<K>) -> Option<Arc<V>> {
        let all = self.0.load();
        let found = all.iter().find(|(of, _)| std::ptr::eq(of.as_ptr(), Arc::as_ptr(to)));
        found.map(|(_, value)| Arc::clone(value))
    }

    /// All values.
    pub fn values(&self) -> Vec<Arc<V>> {
        self.0.load().iter().map(|(_, value)| Arc::clone(value)).collect()
    }

    /// Drops all values.
    pub fn clear(&self) {
        self.0.store(Arc::default());
    }

    /// Attaches a value, replacing any previous one.
    pub fn put(&self, to: &Arc<K>, value: V) {
        let new = (Arc::downgrade(to), Arc::new(value));
        self.0.rcu(|all| {
            let others = all.iter().filter(|(of, _)| is_there(of) && !of.ptr_eq(&new.0));
            others.chain([&new]).cloned().collect::<Vec<_>>()
        });
    }

    /// Drops the values of objects that no longer exist.
    pub fn tidy(&self) {
        if !self.0.load().iter().all(|(of, _)| is_there(of)) {
            let there = |all: &Arc<Vec<_>>| {
                Vec::from_iter(all.iter().filter(|(of, _)| is_there(of)).cloned())
            };
            self.0.rcu(there);
        }
    }
}

fn is_there<K>(thing: &Weak<K>) -> bool {
    thing.strong_count() > 0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_go_with_what_they_belong_to() {
        let (attached, things) = (Attachments::default(), [Arc::new(1), Arc::new(1)]);
        assert_eq!(attached.get(&things[0]), None);
        attached.put(&things[0], "first");
        attached.put(&things[1], "second");
        attached.put(&things[0], "another");
        assert_eq!(
            things.each_ref().map(|of| attached.get(of).map(|value| *value)),
            [Some("another"), Some("second")]
        );
        let value = Arc::downgrade(&attached.get(&things[1]).expect("it is there"));
        let [first, second] = things;
        attached.tidy();
        assert!(value.upgrade().is_some());
        drop(second);
        attached.tidy();
        assert!(value.upgrade().is_none() && attached.get(&first).is_some());
    }
}
