//! Tells a text at which a model fails from an outage, by splitting the calls that have failed.

use std::collections::{HashSet, VecDeque};
use vicinal_sources::postgres::Key;

/// Further calls are not kept. A search finds their rows again.
const CALLS_MAX: usize = 32;

/// The parts of a call that has failed. Each failure takes seconds, so halves would need too many steps.
const PARTS: usize = 8;

#[derive(Default)]
pub(super) struct Suspects {
    calls: VecDeque<Call>,
    /// The calls so far in which the model has embedded something.
    pub(super) successes: u64,
}

pub(super) struct Call {
    pub(super) keys: Vec<Key>,
    /// If it has failed before: the successes until then.
    pub(super) failed_at: Option<u64>,
}

/// What becomes of a call that has failed.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Kept,
    Forgotten,
    /// It has failed before and after the success of another.
    Culprit(Key),
}

impl Suspects {
    pub(super) fn is_empty(&self) -> bool {
        self.calls.is_empty()
    }

    pub(super) fn keys(&self) -> HashSet<&Key> {
        self.calls.iter().flat_map(|call| &call.keys).collect()
    }

    /// The parts of the first.
    pub(super) fn take_next(&mut self) -> Vec<Call> {
        let Some(Call { keys, failed_at }) = self.calls.pop_front() else { return Vec::new() };
        keys.chunks(keys.len().div_ceil(PARTS))
            .map(|part| Call { keys: part.to_vec(), failed_at })
            .collect()
    }

    pub(super) fn add(&mut self, Call { mut keys, failed_at }: Call) -> Verdict {
        let now = Some(self.successes);
        match failed_at {
            None if self.calls.len() >= CALLS_MAX => return Verdict::Forgotten,
            Some(_) if keys.len() > 1 => self.calls.push_front(Call { keys, failed_at: now }),
            Some(before) if before < self.successes => return Verdict::Culprit(keys.remove(0)),
            Some(_) | None => self.calls.push_back(Call { keys, failed_at: now }),
        }
        Verdict::Kept
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outage_has_no_culprit() {
        let mut suspects = Suspects::default();
        let keys = Vec::from_iter((0..5).map(|id| Key { id: id.to_string(), tenant: None }));
        suspects.add(Call { keys, failed_at: None });
        for _ in 0..30 {
            suspects
                .take_next()
                .into_iter()
                .for_each(|call| assert_eq!(suspects.add(call), Verdict::Kept));
        }
        assert_eq!(suspects.keys().len(), 5);
        suspects.successes += 1;
        let call = suspects.take_next().remove(0);
        assert!(matches!(suspects.add(call), Verdict::Culprit(_)));
    }
}
