//! Requests that a door makes by itself, to answer one that the gate has let in.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use vicinal_engine::CollectionHandle;
use vicinal_types::Result;

/// Marks such requests, as an extension. Clones mark those for the same request, which are about one collection.
///
/// A caller who waits as long as a refusal says has room for just one request. So the key's rates never refuse
/// a sequel, and those of the collection and its database refuse only the first.
#[derive(Clone, Default)]
pub struct Sequel {
    is_admitted: Arc<AtomicBool>,
}

impl Sequel {
    /// Counts a request of so many bytes against the quotas of its collection.
    pub(crate) fn admit(&self, collection: &CollectionHandle, bytes: u64) -> Result<()> {
        if self.is_admitted.load(Ordering::Relaxed) {
            collection.charge_request(bytes);
        } else {
            collection.admit(bytes)?;
            self.is_admitted.store(true, Ordering::Relaxed);
        }
        Ok(())
    }
}
