//! Reads that wait until their replica is fresh enough.
//!
//! One request for a read index is under way at a time. All reads that come meanwhile share the
//! next one. No clocks of different nodes are compared, and there are no leases: a leader that was
//! paused cannot know that it still leads.

use super::reply::Reply;
use crate::ProposeError;
use crate::replica::{ReadIndex, Replica};
use std::time::{Duration, Instant};
use vicinal_types::GroupId;

/// How fresh the state must be for a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Freshness {
    /// It holds every write that was acknowledged before the read began, on any node.
    Latest,
    /// It holds every write that was acknowledged longer ago than this.
    Within(Duration),
    /// It holds the entry with this index.
    After(u64),
}

/// A waiting read. Its answer is the index that the state machine has applied.
pub(super) struct Read {
    pub(super) freshness: Freshness,
    pub(super) began: Instant,
    pub(super) timeout: Duration,
    pub(super) reply: Reply<u64>,
}

/// The reads of one group.
pub(super) struct Reads {
    /// These wait for the next request.
    next: Vec<Read>,
    asked: Option<Asked>,
    /// These wait for their index to be handed to the state machine.
    placed: Vec<(u64, Read)>,
    /// The state at this index is at least as fresh as this moment.
    known: Option<(u64, Instant)>,
    last_id: u64,
}

/// The request that is under way.
struct Asked {
    at: Instant,
    is_due: bool,
    reads: Vec<Read>,
}

impl Reads {
    /// Ids count up from `first_id`. It must differ from start to start, because an answer to an
    /// earlier process may still arrive.
    pub(super) fn new(first_id: u64) -> Self {
        Self { next: Vec::new(), asked: None, placed: Vec::new(), known: None, last_id: first_id }
    }

    pub(super) fn add(&mut self, read: Read) {
        let index = match read.freshness {
            Freshness::Latest => None,
            Freshness::After(index) => Some(index),
            Freshness::Within(age) => {
                let is_fresh = |at| read.began.saturating_duration_since(at) <= age;
                self.known.filter(|(_, at)| is_fresh(*at)).map(|(index, _)| index)
            }
        };
        match index {
            Some(index) => self.placed.push((index, read)),
            None => self.next.push(read),
        }
    }

    /// Whether no read waits.
    pub(super) fn is_empty(&self) -> bool {
        self.next.is_empty() && self.asked.is_none() && self.placed.is_empty()
    }

    /// Whether [`ask`](Self::ask) has a request to make.
    pub(super) fn must_ask(&self) -> bool {
        self.asked.as_ref().map_or(!self.next.is_empty(), |asked| asked.is_due)
    }

    pub(super) fn ask(&mut self, replica: &mut Replica, now: Instant) {
        if !self.must_ask() {
            return;
        }
        let asked = self.asked.get_or_insert_with(|| {
            self.last_id = self.last_id.wrapping_add(1);
            Asked { at: now, is_due: true, reads: std::mem::take(&mut self.next) }
        });
        asked.is_due = false;
        replica.ask_read(self.last_id);
    }

    pub(super) fn answered(&mut self, ReadIndex { id, index }: ReadIndex) {
        if let Some(asked) = self.asked.take_if(|_| id == self.last_id) {
            self.known = Some((index, asked.at));
            self.placed.extend(asked.reads.into_iter().map(|read| (index, read)));
        }
    }

    /// The replies of the reads whose entries are all on their way to the state machine.
    pub(super) fn take_reached(&mut self, released: u64) -> Vec<Reply<u64>> {
        let reached = self.placed.extract_if(.., |(index, _)| *index <= released);
        reached.map(|(_, read)| read.reply).collect()
    }

    /// Ends the reads whose time is up, and repeats the request. Raft drops a request in silence
    /// while there is no leader, or the leader has committed nothing yet.
    pub(super) fn tick(&mut self, group: GroupId, now: Instant) {
        let is_late = |read: &Read| now.saturating_duration_since(read.began) >= read.timeout;
        self.answer_if(is_late, &ProposeError::NotFresh { group });
        if let Some(asked) = &mut self.asked {
            asked.is_due = true;
        }
    }

    pub(super) fn answer_if(&mut self, is_over: impl Fn(&Read) -> bool, error: &ProposeError) {
        let lists = self.asked.iter_mut().map(|asked| &mut asked.reads).chain([&mut self.next]);
        let unplaced = lists.flat_map(|reads| reads.extract_if(.., |read| is_over(read)));
        let placed = self.placed.extract_if(.., |(_, read)| is_over(read)).map(|(_, read)| read);
        unplaced.chain(placed).for_each(|read| read.reply.send(Err(error.clone())));
        self.asked.take_if(|asked| asked.reads.is_empty());
    }
}
