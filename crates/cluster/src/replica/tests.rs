//! Tests of a single replica: what it asks to persist, and when it commits.

mod slow_link;

use super::entries::{KIND_MEMBERS, KIND_NORMAL, to_log_entry, to_raft_entry};
use super::start::config;
use super::*;
use crate::{Body, GroupStart, MemberChange, Origin};
use parking_lot::Mutex;
use raft::ReadOnlyOption;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use vicinal_storage::{Log, LogOptions, Membership, SimDisk};

const GROUP: GroupId = GroupId(3);

fn log() -> SharedLog {
    let disk = Arc::new(SimDisk::new(1));
    let (log, _) = Log::open(disk, Path::new("log"), LogOptions::default()).expect("a new log");
    Arc::new(Mutex::new(log))
}

fn options(random_seed: u64) -> ReplicaOptions {
    ReplicaOptions {
        node: NodeId(1),
        tick: Duration::from_millis(50),
        random_seed,
        commit_bytes_max: 1024,
    }
}

fn member(number: u64) -> Member {
    Member { replica: ReplicaId(number), node: NodeId(number) }
}

fn alone(log: &SharedLog) -> Replica {
    Replica::new(&GroupStart::empty(GROUP), options(1), Arc::clone(log)).expect("fits")
}

fn one_of_three(log: &SharedLog, random_seed: u64) -> Replica {
    let origin = Origin::Founder((1..=3).map(member).collect());
    let start = GroupStart { origin, ..GroupStart::empty(GROUP) };
    Replica::new(&start, options(random_seed), Arc::clone(log)).expect("fits")
}

/// Half a round, and the entries that it hands out.
fn write(replica: &mut Replica) -> Vec<LogEntry> {
    replica.write(ApplyRoom::Free).expect("a good disk");
    std::mem::take(&mut replica.output.committed)
}

/// The other half.
fn sync(replica: &mut Replica) -> Vec<LogEntry> {
    replica.log.lock().sync().expect("a good disk");
    replica.synced(ApplyRoom::Free).expect("a good disk");
    std::mem::take(&mut replica.output.committed)
}

/// Rounds until there is nothing to do.
fn settle(replica: &mut Replica) -> Vec<LogEntry> {
    let mut committed = Vec::new();
    while replica.has_work(ApplyRoom::Free) {
        committed.extend(write(replica));
        committed.extend(sync(replica));
    }
    committed
}

#[test]
fn raft_is_set_up_to_survive_partitions_and_floods() {
    let config = config(ReplicaId(1), 0, &options(1));
    assert!(config.check_quorum && config.pre_vote, "both are off by default in raft");
    assert!(config.max_size_per_msg > 0 && config.max_size_per_msg < raft::NO_LIMIT);
    assert!(config.max_inflight_msgs > 0);
    assert!(config.max_uncommitted_size < raft::NO_LIMIT);
    assert!(config.max_committed_size_per_ready < raft::NO_LIMIT);
    assert_eq!(config.read_only_option, ReadOnlyOption::Safe);
    config.validate().expect("raft takes it");
}

/// Guards against etcd issue 14370: a single-voter group must not commit an entry before it is
/// written.
#[test]
fn a_sole_voter_commits_nothing_before_it_is_persisted() {
    let mut replica = alone(&log());
    assert!(replica.is_leader(), "nobody else could lead");
    let committed = settle(&mut replica);
    assert_eq!(committed.len(), 1, "the leader's first entry");
    assert!(!is_command(&committed[0]));

    let first = replica.propose(vec!["a".into(), "b".into()]).expect("it leads");
    assert_eq!(first.index, 2);
    assert!(write(&mut replica).is_empty(), "not on disk yet");
    assert_eq!((replica.commit(), replica.log.lock().last_index(GROUP)), (1, 3));

    let committed = sync(&mut replica);
    assert_eq!(replica.commit(), 3);
    let commands: Vec<_> = committed.iter().map(|entry| entry.data.as_ref()).collect();
    assert_eq!(commands, [b"a", b"b"]);
    assert!(committed.iter().all(is_command));
    assert_eq!(replica.log.lock().membership(GROUP), None, "alone, it writes no members");
}

#[test]
fn a_voter_among_three_neither_leads_nor_commits_alone() {
    let mut replica = one_of_three(&log(), 1);
    for _ in 0..4 * ELECTION_TICKS {
        replica.tick();
        assert!(settle(&mut replica).is_empty());
        assert!(!replica.is_leader());
    }
    assert_eq!(replica.term(), 0, "pre-vote keeps the term while nobody answers");
    assert_eq!(replica.propose(vec!["a".into()]), None);
}

#[test]
fn a_replica_starts_with_members_that_a_seed_put_ahead_of_its_log() {
    let (log, applied) = (log(), LogPosition { index: 5, term: 1 });
    let voters: Vec<_> = (1..=3).map(member).collect();
    let members = Members { index: 9, replica_max: ReplicaId(4), ..Members::founders(voters) };
    let membership = Membership { own: ReplicaId(1), members: members.clone() };
    log.lock().adopt(GROUP, applied, membership).expect("a good disk");
    let origin = Origin::Joiner(ReplicaId(1));
    let start = GroupStart { origin, applied, ..GroupStart::empty(GROUP) };
    let mut replica = Replica::new(&start, options(1), log).expect("fits");
    assert_eq!((replica.commit(), replica.members()), (5, &members));

    let (from, to) = (ReplicaId(4), ReplicaId(1));
    let inquiry = Message { group: GROUP, from, to, term: 1, body: Body::Inquiry };
    replica.receive(NodeId(4), inquiry, ApplyRoom::Free);
    assert!(replica.output.messages.is_empty(), "it cannot show yet that replica 4 was removed");
}

/// Raft lets a leader send before its sync, also one that has just elected itself.
#[test]
fn an_only_voter_sends_nothing_before_its_term_is_durable() {
    let log = log();
    let mut replica = alone(&log);
    settle(&mut replica);
    let change = MemberChange { after: 0, voters: vec![member(1)], learners: vec![member(2)] };
    replica.propose_members(change).expect("a new learner");
    let last = settle(&mut replica).pop().expect("the members");

    let applied = LogPosition { index: last.index, term: last.term };
    let start = GroupStart { applied, ..GroupStart::empty(GROUP) };
    let mut replica = Replica::new(&start, options(1), log).expect("fits");
    assert!(replica.is_leader());
    write(&mut replica);
    assert!(replica.output.messages.is_empty());
    sync(&mut replica);
    assert!(matches!(replica.output.messages[0].1.body, Body::Append { .. }));
}

/// A late answer to an earlier heartbeat says nothing about the present.
#[test]
fn a_repeated_read_request_needs_new_answers() {
    let mut leader = one_of_three(&log(), 1);
    leader.raw.raft.become_candidate();
    leader.raw.raft.become_leader();
    let hear = |leader: &mut Replica, body| {
        let message = Message { group: GROUP, from: ReplicaId(2), to: ReplicaId(1), term: 1, body };
        leader.receive(NodeId(2), message, ApplyRoom::Free);
        settle(leader);
        std::mem::take(&mut leader.output.messages).into_iter().map(|(_, message)| message.body)
    };
    settle(&mut leader);
    drop(hear(&mut leader, Body::Appended { index: 1, commit: 0 }));
    let Some(Body::Beat { read, .. }) = hear(&mut leader, Body::ReadRequest { id: 7 }).next()
    else {
        panic!("the leader asks its followers");
    };
    let confirm = |leader: &mut Replica| {
        let mut sent = hear(leader, Body::BeatAnswer { commit: 1, read });
        sent.any(|body| body == Body::ReadAnswer { id: 7, index: 1 })
    };
    assert!(confirm(&mut leader));
    drop(hear(&mut leader, Body::ReadRequest { id: 7 }));
    assert!(!confirm(&mut leader));
}

/// A seed that outlived the leadership could later be sent with newer members.
#[test]
fn a_deposed_leader_drops_its_seeds_before_the_next_tick() {
    let mut leader = one_of_three(&log(), 1);
    leader.raw.raft.become_candidate();
    leader.raw.raft.become_leader();
    settle(&mut leader);
    let (position, pin) = (LogPosition { index: 1, term: 1 }, Arc::new(()));
    leader.seed_made(Some(Seed { position, data: Bytes::new(), pin: Some(pin.clone()) }));
    assert_eq!(Arc::strong_count(&pin), 2);

    let body = Body::Beat { commit: 0, read: 0 };
    let beat = Message { group: GROUP, from: ReplicaId(2), to: ReplicaId(1), term: 2, body };
    leader.receive(NodeId(2), beat, ApplyRoom::Free);
    settle(&mut leader);
    assert_eq!(Arc::strong_count(&pin), 1);
}

/// Raft would let it lead on, and confirm its reads without asking the only voter.
#[test]
fn a_leader_that_becomes_a_learner_steps_down() {
    let mut replica = one_of_three(&log(), 1);
    let (voters, learners) = (vec![member(2)], vec![member(1)]);
    let last = Members { index: 2, voters, learners, ..replica.members().clone() };
    let last = Members { outgoing: Vec::new(), ..last };
    let joint = Members { index: 1, outgoing: (1..=3).map(member).collect(), ..last.clone() };
    let entry = |it: &Members| LogEntry {
        index: it.index,
        term: 1,
        kind: KIND_MEMBERS,
        data: it.to_bytes().into(),
    };
    let hear = |replica: &mut Replica, term, body| {
        let message = Message { group: GROUP, from: ReplicaId(2), to: ReplicaId(1), term, body };
        replica.receive(NodeId(2), message, ApplyRoom::Free);
        settle(replica);
    };
    let (previous, entries) = (LogPosition::default(), vec![entry(&joint), entry(&last)]);
    hear(&mut replica, 1, Body::Append { previous, commit: 1, entries });
    replica.raw.raft.become_candidate();
    replica.raw.raft.become_leader();
    settle(&mut replica);
    hear(&mut replica, 2, Body::Appended { index: 3, commit: 1 });
    assert_eq!((replica.members(), replica.is_leader()), (&last, false));
}

#[test]
fn election_timeouts_repeat_with_the_seed_and_differ_between_seeds() {
    let timeout = |seed| one_of_three(&log(), seed).raw.raft.randomized_election_timeout();
    let drawn: Vec<_> = (0..64).map(timeout).collect();
    assert_eq!(drawn, (0..64).map(timeout).collect::<Vec<_>>());
    assert!(drawn.iter().all(|ticks| (ELECTION_TICKS..2 * ELECTION_TICKS).contains(ticks)));
    assert_eq!(drawn.iter().collect::<BTreeSet<_>>().len(), ELECTION_TICKS);
}

#[test]
fn committed_entries_are_handed_out_in_bounded_pieces() {
    let mut replica = alone(&log());
    settle(&mut replica);
    let command = Bytes::from(vec![7; 300]);
    replica.propose(vec![command; 10]).expect("it leads");
    let mut pieces = Vec::new();
    while replica.has_work(ApplyRoom::Free) {
        pieces.extend([write(&mut replica).len(), sync(&mut replica).len()]);
    }
    assert_eq!(pieces.iter().sum::<usize>(), 10);
    assert!(pieces.iter().all(|&entries| entries <= 3), "3 × 300 bytes fit 1024: {pieces:?}");
}

#[test]
fn kinds_of_entries_survive_the_log_and_unknown_ones_are_refused() {
    for kind in [KIND_NORMAL, KIND_MEMBERS] {
        let entry = LogEntry { index: 5, term: 2, kind, data: "x".into() };
        let back = to_raft_entry(entry.clone()).map(to_log_entry);
        assert_eq!(back, Some(entry));
    }
    let unknown = LogEntry { index: 5, term: 2, kind: 9, data: "x".into() };
    assert!(to_raft_entry(unknown).is_none());
}

#[test]
fn a_state_that_does_not_fit_the_log_is_refused_with_the_reason() {
    let shared = log();
    let mut replica = alone(&shared);
    settle(&mut replica);
    replica.propose(vec!["a".into(), "b".into(), "c".into()]).expect("it leads");
    settle(&mut replica);
    shared.lock().purge(GROUP, LogPosition { index: 2, term: 1 }).expect("a good disk");

    let check = |index, term, expected: &str| {
        let start = GroupStart { applied: LogPosition { index, term }, ..GroupStart::empty(GROUP) };
        match Replica::new(&start, options(1), Arc::clone(&shared)) {
            Ok(_) => assert_eq!(expected, "", "index {index} of term {term} was taken"),
            Err(error) => {
                let text = error.to_string();
                assert!(!expected.is_empty() && text.contains(expected), "{text}");
            }
        }
    };
    check(0, 0, "purged up to 2");
    check(1, 1, "purged up to 2");
    check(2, 1, "");
    check(3, 1, "");
    check(3, 7, "has term Some(1) there");
    check(4, 1, "");
    check(5, 1, "the log ends at 4");
}
