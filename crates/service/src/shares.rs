//! Places for long calls, of which no caller can take all.
//!
//! A caller gets another place while it holds fewer than are free. One alone thus gets half of them, the
//! next a quarter, and so on. Callers that all want more even out as their calls end.

use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use vicinal_gate::Call;

/// The places for one kind of call. The lock guards who holds them. Rank: a leaf.
pub(crate) struct Shares(Arc<Mutex<Holders>>);

/// A place, until it is dropped.
pub(crate) struct Slot {
    holders: Arc<Mutex<Holders>>,
    caller: String,
}

struct Holders {
    free: usize,
    /// Has only the callers that hold a place.
    held: HashMap<String, usize>,
}

impl Shares {
    /// One caller gets so many places at most, and all together twice as many.
    pub(crate) fn new(per_caller_max: usize) -> Self {
        Self(Arc::new(Mutex::new(Holders { free: 2 * per_caller_max, held: HashMap::new() })))
    }

    /// Takes a place for a call.
    ///
    /// # Errors
    /// The number of places that all callers hold, if this one has its share.
    pub(crate) fn take(&self, call: &Call) -> Result<Slot, usize> {
        self.take_for(call.principal().caller().to_string())
    }

    fn take_for(&self, caller: String) -> Result<Slot, usize> {
        let mut holders = self.0.lock();
        let held = holders.held.get(&caller).copied().unwrap_or(0);
        if held >= holders.free {
            return Err(holders.held.values().sum());
        }
        holders.free -= 1;
        holders.held.insert(caller.clone(), held + 1);
        Ok(Slot { holders: Arc::clone(&self.0), caller })
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut holders = self.holders.lock();
        holders.free += 1;
        let held = holders.held.get_mut(&self.caller).expect("its caller holds this place");
        *held -= 1;
        if *held == 0 {
            holders.held.remove(&self.caller);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_greedy_caller_leaves_half_and_places_come_back() {
        let shares = Shares::new(16);
        let take_all = |caller: &str| {
            Vec::from_iter((0..100).filter_map(|_| shares.take_for(caller.to_owned()).ok()))
        };
        let taken = ["a", "b", "c", "d", "e", "f", "g"].map(take_all);
        assert_eq!(taken.each_ref().map(Vec::len), [16, 8, 4, 2, 1, 1, 0]);
        drop(taken);
        assert!(shares.0.lock().held.is_empty());
        assert_eq!(take_all("g").len(), 16);
    }
}
