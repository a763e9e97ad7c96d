//! A leader and a follower whose lane of entries is slow, while heartbeats pass at once.

use super::*;
use crate::Lane;
use std::collections::VecDeque;

/// More than the window of messages, each too large to share a message with another.
const ENTRY_COUNT: usize = 48;
const ENTRY_BYTES: usize = 530 << 10;

/// The ticks that a message with entries needs. Five heartbeats pass meanwhile.
const TRAVEL_TICKS: u64 = 10;

struct Pair {
    leader: Replica,
    follower: Replica,
    lane: VecDeque<Message>,
    /// Messages with entries that the lane holds. It refuses more.
    room: usize,
    /// Commands that entered the lane, and the most that were in it at once.
    sent: usize,
    waiting_max: usize,
}

fn commands(message: &Message) -> usize {
    let Body::Append { entries, .. } = &message.body else { return 0 };
    entries.iter().filter(|entry| is_command(entry)).count()
}

impl Pair {
    fn new(room: usize) -> Self {
        let mut leader = one_of_three(&log(), 1);
        leader.raw.raft.become_candidate();
        leader.raw.raft.become_leader();
        leader.propose(vec![Bytes::from(vec![7; ENTRY_BYTES]); ENTRY_COUNT]).expect("it leads");
        let origin = Origin::Founder((1..=3).map(member).collect());
        let start = GroupStart { origin, ..GroupStart::empty(GROUP) };
        let options = ReplicaOptions { node: NodeId(2), ..options(2) };
        let follower = Replica::new(&start, options, log()).expect("fits");
        Self { leader, follower, lane: VecDeque::new(), room, sent: 0, waiting_max: 0 }
    }

    /// Runs until the follower has everything. The connection breaks once, at that tick.
    fn catch_up(mut self, break_tick: u64) -> Self {
        for tick in 1..=100 * TRAVEL_TICKS * 2 {
            if self.follower.commit() > ENTRY_COUNT as u64 {
                return self;
            }
            if tick == break_tick {
                self.lane.clear();
            }
            self.leader.tick();
            self.send();
            let mut is_due = tick.is_multiple_of(TRAVEL_TICKS);
            while let Some(message) =
                self.lane.pop_front_if(|it| commands(it) == 0 || std::mem::take(&mut is_due))
            {
                self.deliver(message);
            }
        }
        panic!("the follower is stuck at {}, after {} commands", self.follower.commit(), self.sent);
    }

    fn send(&mut self) {
        settle(&mut self.leader);
        let messages = std::mem::take(&mut self.leader.output.messages);
        for (_, message) in messages.into_iter().filter(|(to, _)| *to == NodeId(2)) {
            let waiting: usize = self.lane.iter().map(commands).sum();
            if message.body.lane() == Lane::Beat {
                self.deliver(message);
            } else if waiting + commands(&message) > self.room {
                self.leader.report_dropped(&message);
            } else {
                self.sent += commands(&message);
                self.waiting_max = self.waiting_max.max(waiting + commands(&message));
                self.lane.push_back(message);
            }
        }
    }

    fn deliver(&mut self, message: Message) {
        self.follower.receive(NodeId(1), message, ApplyRoom::Free);
        settle(&mut self.follower);
        for (_, answer) in std::mem::take(&mut self.follower.output.messages) {
            self.leader.receive(NodeId(2), answer, ApplyRoom::Free);
        }
    }
}

#[test]
fn a_slow_follower_is_sent_each_entry_once_and_within_the_window() {
    let pair = Pair::new(usize::MAX).catch_up(0);
    assert_eq!((pair.sent, pair.waiting_max), (ENTRY_COUNT, 32));
}

#[test]
fn a_full_lane_does_not_get_the_entries_again_that_it_holds() {
    assert_eq!(Pair::new(8).catch_up(0).sent, ENTRY_COUNT);
}

#[test]
fn entries_that_a_broken_connection_lost_are_sent_again() {
    for (break_tick, lost) in [(5, 1), (35, 32)] {
        assert_eq!(Pair::new(usize::MAX).catch_up(break_tick).sent, ENTRY_COUNT + lost);
    }
}
