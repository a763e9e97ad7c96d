//! Collects the outcomes of a write's parts, and makes one of them.

use crate::request::Done;
use parking_lot::Mutex;
use std::sync::{Arc, OnceLock};
use vicinal_shard::{Copies, WriteOutcome};
use vicinal_types::{Error, GroupId, Result, SlotRange};

/// An error lists this many shards, and counts the others.
const LISTED_MAX: usize = 8;

/// A write that waits for several shards.
pub(super) struct Outcomes {
    /// In the order of slots.
    parts: Vec<Part>,
    /// Gets the outcome of the parts that were applied, if others fail.
    partial: Option<Arc<OnceLock<WriteOutcome>>>,
    /// Rank: a leaf.
    state: Mutex<State>,
}

/// The shard of a write's part.
pub(super) struct Part {
    pub(super) group: GroupId,
    pub(super) slots: SlotRange,
    /// The places of its rows in the request, ascending.
    pub(super) places: Vec<u32>,
}

struct State {
    /// One for each part.
    outcomes: Vec<Option<Result<WriteOutcome>>>,
    awaited: usize,
    done: Option<Done<WriteOutcome>>,
}

impl Outcomes {
    /// `done` gets the outcome when all parts have theirs.
    pub(super) fn new(
        parts: Vec<Part>,
        partial: Option<Arc<OnceLock<WriteOutcome>>>,
        done: Done<WriteOutcome>,
    ) -> Arc<Self> {
        let outcomes = parts.iter().map(|_| None).collect();
        let state = Mutex::new(State { outcomes, awaited: parts.len(), done: Some(done) });
        Arc::new(Self { parts, partial, state })
    }

    /// Takes the outcome of one part.
    pub(super) fn deliver(&self, at: usize, outcome: Result<WriteOutcome>) {
        let mut state = self.state.lock();
        state.outcomes[at] = Some(outcome);
        state.awaited -= 1;
        if state.awaited > 0 {
            return;
        }
        let (outcomes, done) = (std::mem::take(&mut state.outcomes), state.done.take());
        drop(state);
        done.expect("only the last part answers")(self.merge(outcomes.into_iter().flatten()));
    }

    fn merge(&self, outcomes: impl Iterator<Item = Result<WriteOutcome>>) -> Result<WriteOutcome> {
        let (mut all, mut counted) = (WriteOutcome::default(), Vec::new());
        let (mut applied, mut failed, mut first) = (Vec::new(), Vec::new(), None);
        let mut is_in_doubt = false;
        for (part, outcome) in self.parts.iter().zip(outcomes) {
            match outcome {
                // All parts are made again.
                Ok(outcome) if outcome.is_outdated => return Ok(outcome),
                Ok(outcome) => {
                    self.add(&mut all, &mut counted, (part, outcome))?;
                    applied.push(part.group);
                }
                Err(error) => {
                    is_in_doubt |= error.may_be_applied();
                    first.get_or_insert(error);
                    failed.push(part.group);
                }
            }
        }
        all.left_out.sort_unstable();
        let Some(first) = first else { return Ok(all) };
        self.partial.as_ref().inspect(|partial| _ = partial.get_or_init(|| all));
        let error = failure(&first, &failed, &applied);
        Err(if is_in_doubt || !applied.is_empty() { error.in_doubt() } else { error })
    }

    /// Adds the outcome of a part. One from before a split comes from each half, and counts once.
    fn add(
        &self,
        all: &mut WriteOutcome,
        counted: &mut Vec<SlotRange>,
        (part, outcome): (&Part, WriteOutcome),
    ) -> Result<()> {
        all.positions.extend(outcome.positions);
        all.copies = all.copies.into_iter().chain(outcome.copies).reduce(fewest);
        let mut places = std::borrow::Cow::Borrowed(&part.places[..]);
        if let Some(slots) = outcome.first_slots {
            if counted.contains(&slots) {
                return Ok(());
            }
            counted.push(slots);
            let halves = self.parts.iter().filter(|of| of.slots.meets(slots));
            places = halves.flat_map(|of| of.places.iter().copied()).collect();
            places.to_mut().sort_unstable();
        }
        all.inserted += outcome.inserted;
        all.replaced += outcome.replaced;
        all.deleted += outcome.deleted;
        for place in outcome.left_out {
            all.left_out.push(*places.get(place as usize).ok_or_else(|| {
                Error::invalid(
                    "the request id was used for another write before; use a new id for each",
                )
                .in_doubt()
            })?);
        }
        Ok(())
    }
}

fn fewest(a: Copies, b: Copies) -> Copies {
    let fewest = if b.synced < a.synced { b } else { a };
    Copies { is_pending: a.is_pending || b.is_pending, ..fewest }
}

fn failure(first: &Error, failed: &[GroupId], applied: &[GroupId]) -> Error {
    let others = if applied.is_empty() {
        String::new()
    } else {
        format!(
            " and was applied in {}, where a retry with its request id changes nothing more",
            listed(applied)
        )
    };
    let reason = format!(
        "the write failed in {}{others}; shard {} says: {first}",
        listed(failed),
        failed[0]
    );
    first.reworded(reason)
}

fn listed(groups: &[GroupId]) -> String {
    let named: Vec<_> = groups.iter().take(LISTED_MAX).map(GroupId::to_string).collect();
    let named = named.join(", ");
    match groups.len() {
        1 => format!("shard {named}"),
        ..=LISTED_MAX => format!("shards {named}"),
        count => format!("shards {named} and {} more", count - LISTED_MAX),
    }
}
