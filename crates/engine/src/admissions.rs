//! Counts the changes that are at work, so that a new role can wait for those of the one before.

use parking_lot::Mutex;
use std::sync::{Arc, Weak};

/// A change that was let in. Keep it until the change has its outcome.
#[derive(Clone, Default)]
pub struct Admitted(Arc<()>);

#[derive(Default)]
pub(crate) struct Admissions {
    /// Rank: a leaf.
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The holders of `current` were checked against roles of at least this generation.
    generation: u64,
    current: Admitted,
    earlier: Vec<Weak<()>>,
}

impl Admissions {
    /// Call it before the roles are read.
    pub(crate) fn enter(&self) -> Admitted {
        self.state.lock().current.clone()
    }

    /// Whether no change is at work that may have missed a generation. The node must know that by now.
    pub(crate) fn have_ended(&self, generation: u64) -> bool {
        let mut state = self.state.lock();
        if state.generation < generation {
            state.generation = generation;
            let last = Arc::downgrade(&std::mem::take(&mut state.current).0);
            state.earlier.push(last);
        }
        state.earlier.retain(|holders| holders.strong_count() > 0);
        state.earlier.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_generation_waits_only_for_earlier_changes() {
        let all = Admissions::default();
        let earlier = all.enter();
        assert!(!all.have_ended(1));
        let _later = all.enter();
        drop(earlier);
        assert!(all.have_ended(1));
        assert!(!all.have_ended(2));
    }
}
