//! The policy `hash`: reads with one filter go to one replica, whose caches they warm.
//!
//! Clients and servers of different releases must agree, so the hashes never change.

use xxhash_rust::xxh3::{Xxh3Default, xxh3_64_with_seed};

/// Reads with the same key go to the same replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HashKey(pub u64);

impl HashKey {
    /// The key of a read.
    ///
    /// `collection` is the name or alias that the request gives. `form` is the encoded field `form`
    /// of its filter, or empty. Each parameter has its name, and its encoded value after its length.
    pub fn new(collection: &str, form: &[u8], mut parameters: Vec<(&str, Vec<u8>)>) -> Self {
        let mut hash = Xxh3Default::new();
        hash.update(collection.as_bytes());
        hash.update(form);
        parameters.sort_unstable();
        parameters.iter().for_each(|(_, value)| hash.update(value));
        Self(hash.digest())
    }

    /// The node with the highest weight is chosen. So a node that comes or goes moves only its own
    /// keys.
    pub fn weight(self, node: u64) -> u64 {
        xxh3_64_with_seed(&node.to_le_bytes(), self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hashes_are_pinned_whatever_the_order_of_parameters() {
        let (a, b) = (("a", vec![2, 16, 7]), ("b", vec![2, 16, 1]));
        for parameters in [vec![a.clone(), b.clone()], vec![b, a]] {
            let key = HashKey::new("docs", b"\x0a\x09{a} > {b}", parameters);
            assert_eq!((key.0, key.weight(1)), (0xd160_598f_0bae_2953, 0xd154_c03a_aa61_9c20));
        }
    }

    #[test]
    fn a_node_that_leaves_takes_only_its_own_keys_along() {
        let mut counts = [0; 3];
        for key in (0..300).map(HashKey) {
            let among = |count: u8| (0..count).max_by_key(|node| key.weight((*node).into()));
            let before = among(3).unwrap();
            counts[usize::from(before)] += 1;
            assert!(before == 2 || among(2) == Some(before));
        }
        assert!(counts.iter().all(|count| (70..130).contains(count)), "{counts:?}");
    }
}
