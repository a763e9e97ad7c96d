//! Collects the outcomes of a write's parts, and makes one of them.

use crate::request::Done;
use parking_lot::Mutex;
use std::sync::Arc;
use vicinal_shard::WriteOutcome;
use vicinal_types::{Error, GroupId, Result};

/// An error lists this many shards, and counts the others.
const LISTED_MAX: usize = 8;

/// A write that waits for several shards.
pub(super) struct Outcomes {
    /// Rank: a leaf.
    state: Mutex<State>,
}

struct State {
    /// One for each part, in the order of slots.
    parts: Vec<Option<(GroupId, Result<WriteOutcome>)>>,
    awaited: usize,
    done: Option<Done<WriteOutcome>>,
}

impl Outcomes {
    /// `done` gets the outcome when all of `count` parts have theirs.
    pub(super) fn new(count: usize, done: Done<WriteOutcome>) -> Arc<Self> {
        let parts = (0..count).map(|_| None).collect();
        Arc::new(Self { state: Mutex::new(State { parts, awaited: count, done: Some(done) }) })
    }

    /// Takes the outcome of one part.
    pub(super) fn deliver(&self, at: usize, group: GroupId, outcome: Result<WriteOutcome>) {
        let mut state = self.state.lock();
        state.parts[at] = Some((group, outcome));
        state.awaited -= 1;
        if state.awaited > 0 {
            return;
        }
        let (parts, done) = (std::mem::take(&mut state.parts), state.done.take());
        drop(state);
        done.expect("only the last part answers")(merge(parts.into_iter().flatten()));
    }
}

/// Turns the places of rows in a part into their `places` in the request.
pub(super) fn in_request(mut outcome: WriteOutcome, places: &[u32]) -> Result<WriteOutcome> {
    for place in &mut outcome.left_out {
        *place = *places.get(*place as usize).ok_or_else(|| {
            Error::invalid(
                "the request id was used for another write before; use a new id for each",
            )
        })?;
    }
    Ok(outcome)
}

fn merge(parts: impl Iterator<Item = (GroupId, Result<WriteOutcome>)>) -> Result<WriteOutcome> {
    let mut all = WriteOutcome::default();
    let (mut applied, mut failed, mut first) = (Vec::new(), Vec::new(), None);
    for (group, outcome) in parts {
        match outcome {
            Ok(WriteOutcome { inserted, replaced, deleted, left_out, positions }) => {
                all.inserted += inserted;
                all.replaced += replaced;
                all.deleted += deleted;
                all.left_out.extend(left_out);
                all.positions.extend(positions);
                applied.push(group);
            }
            Err(error) => {
                first.get_or_insert(error);
                failed.push(group);
            }
        }
    }
    all.left_out.sort_unstable();
    let Some(first) = first else { return Ok(all) };
    let others = if applied.is_empty() {
        String::new()
    } else {
        format!(
            " and was applied in {}, where a retry with its request id changes nothing more",
            listed(&applied)
        )
    };
    let reason = format!(
        "the write failed in {}{others}; shard {} says: {first}",
        listed(&failed),
        failed[0]
    );
    let error = Error::new(first.kind(), reason);
    Err(first.retry_hint().into_iter().fold(error, Error::retry_after))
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
