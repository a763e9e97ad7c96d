//! The names of packs, and the names that a node is using without a manifest.
//!
//! A pack's name is `GROUP-SEGMENT-ID`, and is never used twice. Its objects are
//! `objects/NAME.pack` and `objects/NAME.head`.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use vicinal_types::{GroupId, SegmentId};

/// The folder of all packs and heads.
pub(crate) const FOLDER: &str = "objects";

/// The length of a pack's id in its name.
const ID_DIGITS: usize = 32;

/// The object with the pieces of a pack.
pub fn pack_object(name: &str) -> String {
    format!("{FOLDER}/{name}.pack")
}

/// The object with the head of a pack.
pub fn head_object(name: &str) -> String {
    format!("{FOLDER}/{name}.head")
}

/// The start of every name that is made for a segment. An open merge names its uploads by it.
pub fn name_prefix(group: GroupId, segment: SegmentId) -> String {
    format!("{}-{}-", group.0, segment.0)
}

/// The name of the pack that an object belongs to, and the prefix of that name. None for objects
/// that this program has not made.
pub(crate) fn of_object(object: &str) -> Option<(&str, &str)> {
    let file = object.strip_prefix(FOLDER)?.strip_prefix('/')?;
    let name = file.strip_suffix(".pack").or_else(|| file.strip_suffix(".head"))?;
    let (group, rest) = name.split_once('-')?;
    let (segment, id) = rest.split_once('-')?;
    let is_id = id.len() == ID_DIGITS && id.bytes().all(|digit| digit.is_ascii_hexdigit());
    let is_own = is_id && [group, segment].iter().all(|number| number.parse::<u64>().is_ok());
    is_own.then(|| (name, &name[..name.len() - ID_DIGITS]))
}

/// Names with the number of their holds. Rank: a leaf.
pub(crate) type Held = Arc<Mutex<BTreeMap<String, usize>>>;

/// Keeps sweeps from removing a pack while it lives.
#[derive(Debug)]
pub struct Hold {
    held: Held,
    name: String,
}

impl Hold {
    pub(crate) fn new(held: &Held, name: String) -> Self {
        *held.lock().entry(name.clone()).or_default() += 1;
        Self { held: Arc::clone(held), name }
    }

    /// The pack's name.
    pub fn name(&self) -> &str {
        &self.name
    }
}

impl Drop for Hold {
    fn drop(&mut self) {
        let mut held = self.held.lock();
        let count = held.get_mut(&self.name).expect("a hold is counted");
        *count -= 1;
        if *count == 0 {
            held.remove(&self.name);
        }
    }
}
