//! This node's part of all groups: the handle and the threads behind it.

mod answer;
mod applier;
mod apply_queue;
mod apply_threads;
mod crew;
mod group;
mod inbox;
mod log_thread;
mod options;
mod peers;
mod proposals;
mod reads;
mod reply;
mod runner;
mod shared;
mod stand_in;
mod work;

pub use options::NodeOptions;
pub use reads::Freshness;
pub use runner::NodeThread;
pub use shared::{GroupStatus, NodeCounts};

use crate::replica::Successor;
use crate::{Ack, Acked, CatchUpError, Done, GroupStart, Incarnation, MemberChange, ProposeError};
use crate::{ReceiveError, StartError, StateMachine};
use apply_queue::ApplyQueue;
use apply_threads::ApplyThreads;
use bytes::Bytes;
use inbox::{Command, Inbox, Request};
use log_thread::LogThread;
use proposals::Proposal;
use reads::Read;
use reply::Reply;
use runner::Runner;
use shared::{Shared, Ticket};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use vicinal_storage::{Log, LogPosition, LogStats, Members};
use vicinal_types::{Clock, GroupId, NodeId, ReplicaId, Threads};

/// All groups of this node; clones are handles to the same node.
///
/// No method waits for the disk or for a state machine, except
/// [`wait_caught_up`](Self::wait_caught_up) and [`stop`](Self::stop). A state
/// machine that holds a handle keeps its node alive: then only `stop` ends it.
pub struct Node<S: StateMachine> {
    inner: Arc<Inner<S>>,
}

impl<S: StateMachine> Clone for Node<S> {
    fn clone(&self) -> Self {
        Self { inner: Arc::clone(&self.inner) }
    }
}

struct Inner<S: StateMachine> {
    id: NodeId,
    shared: Arc<Shared>,
    inbox: Arc<Inbox<S>>,
    queue: Arc<ApplyQueue<S>>,
    groups_in_log: Vec<GroupId>,
    runner: Runner<S>,
}

impl<S: StateMachine> Node<S> {
    /// Starts the threads over a log; groups are added afterwards.
    ///
    /// # Errors
    /// [`StartError`] if an option is invalid or a thread cannot be started.
    pub fn start(
        options: NodeOptions,
        log: Log,
        clock: Arc<dyn Clock>,
    ) -> Result<Self, StartError> {
        options.check()?;
        let groups_in_log = log.groups();
        let shared = Arc::new(Shared::new(&options, clock, &log));
        let inbox = Arc::new(Inbox::new());
        let queue = Arc::new(ApplyQueue::new(options.commit_bytes_max));
        let (id, threads) = (options.node, options.threads);
        let apply = ApplyThreads::new(
            Arc::clone(&shared),
            Arc::clone(&inbox),
            Arc::clone(&queue),
            options.random_seed,
        );
        let log = LogThread::new(
            options,
            log,
            Arc::clone(&shared),
            Arc::clone(&inbox),
            Arc::clone(&queue),
        );
        let runner = match threads {
            Threads::Own => Runner::on_threads(log, apply)?,
            Threads::ByHand => Runner::by_hand(log, apply),
        };
        Ok(Self { inner: Arc::new(Inner { id, shared, inbox, queue, groups_in_log, runner }) })
    }

    /// This node's number within its cluster.
    pub fn id(&self) -> NodeId {
        self.inner.id
    }

    /// Runs one step of a thread on the caller, if the node was started with [`Threads::ByHand`].
    /// It never waits, and says whether anything happened. A step does nothing inside another step
    /// of the same thread.
    ///
    /// A round of the log takes two steps if it has something to sync: one up to the sync, and one
    /// from there on.
    pub fn step(&self, thread: NodeThread) -> bool {
        self.inner.runner.step(thread)
    }

    /// Whether the next [step](Self::step) of the log begins with a sync. A simulation lets time
    /// pass there, or cuts the power.
    pub fn awaits_sync(&self) -> bool {
        self.inner.runner.awaits_sync()
    }

    /// Names the other nodes of the cluster. Frames go only to these, and come only from these.
    pub fn set_peers(&self, peers: BTreeMap<NodeId, Incarnation>) {
        self.inner.shared.peers.set(peers);
    }

    /// Takes a frame that another node's [`Transport`](crate::Transport) was given.
    ///
    /// # Errors
    /// Why the frame was dropped. Raft repeats all that matters, so the error is only for people.
    pub fn receive(&self, from: NodeId, frame: Bytes) -> Result<(), ReceiveError> {
        let bytes = frame.len();
        self.inner.inbox.push_frame(from, self.inner.shared.peers.open(from, frame)?, bytes)
    }

    /// Runs a group. Its log entries above [`GroupStart::applied`] are applied to the machine
    /// first, then new proposals. If the state machine does not match the log, the group stops, and
    /// [`status`](Self::status) and [`wait_caught_up`](Self::wait_caught_up) report why.
    ///
    /// Proposals are accepted as soon as this returns. It may be called while another group's
    /// command is being applied.
    ///
    /// # Panics
    /// If the group is already running, which is a bug in the caller.
    pub fn add_group(&self, start: GroupStart, machine: S) {
        let group = self.inner.shared.register(&start);
        let (start, machine) = (Box::new(start), Box::new(machine));
        self.inner.inbox.push(Command::Add { start, group, machine });
    }

    /// Removes this node's replica of a group. Waiting proposals fail, but committed entries are still
    /// applied. Then the state machine is dropped and the log forgets the group. This also removes
    /// a group that exists only in the log.
    pub fn remove_group(&self, group: GroupId) {
        self.inner.shared.unregister(group);
        self.inner.inbox.push(Command::Remove { group });
    }

    /// Proposes a command. `done` gets the outcome once the command is durable and applied. If the
    /// command is refused, it gets the error at once.
    pub fn propose(&self, group: GroupId, data: Bytes, done: Done<S::Outcome>) {
        let done = move |acked: Result<Acked<_>, _>| {
            done(acked.map(|acked| acked.outcome.expect("a majority's answer has an outcome")));
        };
        self.propose_with(group, data, Ack::Quorum, Box::new(done));
    }

    /// Proposes a command, which is answered when `ack` says. It counts among the
    /// [waiting](Self::waiting) ones until it is both answered and applied.
    pub fn propose_with(
        &self,
        group: GroupId,
        data: Bytes,
        ack: Ack,
        done: Done<Acked<S::Outcome>>,
    ) {
        let shared = &self.inner.shared;
        let ticket = shared.admit(group, data.len());
        let (ack, began) = match ack {
            Ack::All { .. } => (ack, Some(shared.clock().now())),
            Ack::Own { .. } if ticket.as_ref().is_ok_and(|it| shared.is_crowded(it)) => {
                (Ack::Quorum, None)
            }
            Ack::Quorum | Ack::Own { .. } => (ack, None),
        };
        let request = |reply| Request::Propose(Proposal { data, ack, began, reply });
        self.request(group, ticket, done, request);
    }

    /// Waits until this node's replica is fresh enough for a read, as leader or follower. `done`
    /// gets the index that the state machine has applied. It runs on an `apply` thread, between
    /// two calls of that state machine.
    pub fn read(&self, group: GroupId, freshness: Freshness, timeout: Duration, done: Done<u64>) {
        let (ticket, began) =
            (self.inner.shared.admit_read(group), self.inner.shared.clock().now());
        let request = |reply| Request::Read(Read { freshness, began, timeout, reply });
        self.request(group, ticket, done, request);
    }

    /// Changes the members of a group that this node leads. `done` gets them once they are in force
    /// here. A leader that removes itself hands over halfway, and answers
    /// [`ProposeError::Deposed`]; its successor finishes the change.
    ///
    /// A new learner must be added on its node too, as an [`Origin::Joiner`](crate::Origin).
    pub fn change_members(&self, group: GroupId, change: MemberChange, done: Done<Members>) {
        let ticket = self.inner.shared.admit(group, size_of::<MemberChange>());
        self.request(group, ticket, done, |reply| Request::Change(change, reply));
    }

    /// Asks a voter to take over a group that this node leads. Proposals wait meanwhile, for one
    /// election timeout at most. [`status`](Self::status) shows whether it worked.
    pub fn hand_over(&self, group: GroupId, to: ReplicaId) {
        self.inner.inbox.push(Command::HandOver { group, to: Successor::CaughtUp(to) });
    }

    /// Asks the voter with the most entries to stand at once, although it may lack some. This is for a
    /// leader whose entries do not arrive. Those that are not committed may be lost.
    pub fn give_way(&self, group: GroupId) {
        self.inner.inbox.push(Command::HandOver { group, to: Successor::Foremost });
    }

    /// Lets the log drop the group's entries up to a position whose effects are durable elsewhere.
    /// This happens in the background, once the entries are applied. A leader keeps those that its
    /// followers need, within [`NodeOptions::follower_bytes_max`].
    pub fn purge(&self, group: GroupId, up_to: LogPosition) {
        self.inner.inbox.push(Command::Purge { group, up_to });
    }

    /// Asks for a shorter log. `kept` lists groups, running or not, that will not be purged for a
    /// long time. If their entries pin files that other groups no longer need, the entries are
    /// moved to the end of the log.
    pub fn shorten_log(&self, kept: Vec<GroupId>) {
        self.inner.inbox.push(Command::Shorten { kept });
    }

    /// Removes all purged entries from the disk, if the `awaited` groups are purged up to these indexes.
    /// `done` hears whether they are. It is dropped if the node stops or has failed.
    pub fn erase_purged(&self, awaited: Vec<(GroupId, u64)>, done: inbox::Erased) {
        self.inner.inbox.push(Command::ErasePurged { awaited, done });
    }

    /// Lets the [paused](StateMachine::is_waiting) groups try again now, instead of at the next tick.
    pub fn resume(&self) {
        self.inner.queue.resume();
    }

    /// Whether the group has applied all entries that were final when it was added. For its only
    /// member, these are all in the log. With other members, they end at the commit index in the log.
    pub fn caught_up(&self, group: GroupId) -> bool {
        self.inner.shared.group(group).is_some_and(|group| group.is_caught_up())
    }

    /// Waits until the group is [caught up](Self::caught_up). By hand, it steps both threads instead.
    ///
    /// # Errors
    /// [`CatchUpError`] if there is no such group, if it stopped, or after `timeout`.
    pub fn wait_caught_up(&self, group: GroupId, timeout: Duration) -> Result<(), CatchUpError> {
        let running = self.inner.shared.group(group).ok_or(CatchUpError::UnknownGroup { group })?;
        if matches!(self.inner.runner, Runner::Threads { .. }) {
            return running.wait_caught_up(timeout);
        }
        while !running.is_caught_up() && self.inner.runner.step_both() {}
        running.wait_caught_up(Duration::ZERO)
    }

    /// The group's status, or `None` if it does not run here.
    pub fn status(&self, group: GroupId) -> Option<GroupStatus> {
        self.inner.shared.group(group).map(|group| group.status())
    }

    /// The groups that had records in the log at start. A group that is never added was removed
    /// just before the node stopped. Call [`remove_group`](Self::remove_group) so that the log
    /// forgets it.
    pub fn groups_in_log(&self) -> &[GroupId] {
        &self.inner.groups_in_log
    }

    /// The log's statistics as of its last round.
    pub fn log_stats(&self) -> LogStats {
        self.inner.shared.log_stats()
    }

    /// Its syncs and elections since the start.
    pub fn counts(&self) -> NodeCounts {
        *self.inner.shared.counts.lock()
    }

    /// Counts the rounds of the log. There is one at least every tick, unless the disk holds it up.
    pub fn rounds(&self) -> u64 {
        self.inner.shared.rounds.load(std::sync::atomic::Ordering::Relaxed)
    }

    /// The number of commands in flight in all groups, and their size in bytes.
    pub fn waiting(&self) -> (usize, usize) {
        self.inner.shared.waiting()
    }

    /// Why the log no longer accepts writes, or `None` if it still does.
    pub fn failure(&self) -> Option<String> {
        self.inner.shared.failure()
    }

    /// Which acknowledged entries the log lacks, if a leader has shown that it does. That group has
    /// stopped. The others may have forgotten entries and votes too.
    pub fn lost_entries(&self) -> Option<String> {
        self.inner.shared.lost_entries.get().cloned()
    }

    /// Refuses new proposals, finishes those that need no other node, syncs the log, drops the state machines
    /// and joins the threads. Later calls do nothing. A call from a state machine or a [`Done`]
    /// only starts the shutdown, because they run on the threads that would be joined.
    ///
    /// A leader first waits for the commit of commands that [`Ack::Own`] has answered, for four
    /// election times at most. So frames must still travel. By hand, nothing is waited for.
    pub fn stop(&self) {
        self.inner.stop();
    }

    /// Queues a request that got a place, or else tells `done` why not.
    fn request<O>(
        &self,
        group: GroupId,
        ticket: Result<Ticket, ProposeError>,
        done: Done<O>,
        make: impl FnOnce(Reply<O>) -> Request<S::Outcome>,
    ) {
        match ticket {
            Ok(ticket) => {
                let request = make(Reply::new(done, ticket));
                self.inner.inbox.push(Command::Request { group, request });
            }
            Err(error) => done(Err(error)),
        }
    }
}

impl<S: StateMachine> Inner<S> {
    fn stop(&self) {
        self.shared.refuse(&ProposeError::Stopping);
        self.inbox.push(Command::Stop);
        self.runner.join();
    }
}

impl<S: StateMachine> Drop for Inner<S> {
    fn drop(&mut self) {
        self.stop();
    }
}
