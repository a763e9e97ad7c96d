//! Checks that every state machine and every transport must pass.

use crate::{Committed, Lane, StateMachine, Transport};
use bytes::Bytes;
use std::fmt::Debug;
use vicinal_storage::LogPosition;
use vicinal_types::{NodeId, limits};

/// Checks that a state machine keeps its contract for these commands. Each command must have one
/// outcome, which must not depend on how the commands are split into calls.
///
/// # Panics
/// If the contract is broken. This function is meant for tests.
pub fn check_state_machine<S>(mut make: impl FnMut() -> S, commands: &[Bytes])
where
    S: StateMachine,
    S::Outcome: PartialEq + Debug,
{
    let history: Vec<_> = (1..)
        .zip(commands)
        .map(|(index, data)| Committed { index, term: 1, data: data.clone() })
        .collect();
    let mut run = |calls: usize| {
        let mut machine = make();
        let mut outcomes = Vec::new();
        for call in history.chunks(calls) {
            let given = machine.apply(call);
            assert_eq!(given.len(), call.len(), "one outcome for each command");
            outcomes.extend(given);
            if let Some(last) = call.last() {
                let (index, term) = (last.index, last.term);
                machine.applied(LogPosition { index, term });
            }
        }
        outcomes
    };
    let one_by_one = run(1);
    for calls in [1, 2, 3, 7, history.len().max(1)] {
        let cut = run(calls);
        assert_eq!(cut, one_by_one, "cut into calls of {calls} commands");
    }
}

/// Checks a transport whose link to the node `to` is healthy. That node takes no frames until
/// `arrived` is called, which returns all that were on their way.
///
/// # Panics
/// If the contract is broken. This function is meant for tests.
pub fn check_transport(
    transport: &dyn Transport,
    to: NodeId,
    mut arrived: impl FnMut() -> Vec<Bytes>,
) {
    assert!(!transport.send(NodeId(u64::MAX), Lane::Beat, "lost".into()), "an unknown node");
    let sizes =
        [(Lane::Beat, limits::BEAT_FRAME_BYTES_MAX), (Lane::Entries, limits::FRAME_BYTES_MAX)];
    for (lane, bytes) in sizes {
        let largest = Bytes::from(vec![0; bytes]);
        assert!(transport.send(to, lane, largest.clone()), "an empty lane takes any frame");
        assert!(arrived() == [largest], "a frame arrives whole");
    }
    let large = Bytes::from(vec![1; limits::FRAME_BYTES_MAX / 64]);
    let taken = (0..1024).take_while(|_| transport.send(to, Lane::Entries, large.clone())).count();
    assert!(taken < 1024, "a lane is bounded");
    assert!(transport.send(to, Lane::Beat, "beat".into()), "a full lane holds up no other");
    assert_eq!(arrived().len(), taken + 1, "exactly the accepted frames arrive");
    assert!(transport.send(to, Lane::Entries, large), "a lane has room again");
}
