//! Tests of frames: their bytes stay, and no other bytes are taken for one.

use super::*;
use vicinal_storage::Member;
use vicinal_types::NodeId;

/// A frame with one message of each kind.
fn frame() -> Frame {
    let at = |index, term| LogPosition { index, term };
    let entry = |index, data: &'static str| LogEntry { index, term: 4, kind: 0, data: data.into() };
    let member = |number| Member { replica: ReplicaId(number), node: NodeId(10 + number) };
    let members = Members {
        index: 5,
        replica_max: ReplicaId(4),
        voters: vec![member(1), member(2), member(3)],
        outgoing: vec![member(1)],
        learners: vec![member(4)],
    };
    let bodies = [
        Body::Append { previous: at(7, 3), commit: 6, entries: vec![entry(8, ""), entry(9, "ab")] },
        Body::Appended { index: 9, commit: 6 },
        Body::Rejected { index: 7, hint: at(5, 2), commit: 4 },
        Body::SeedWanted,
        Body::Beat { commit: 6, read: u128::MAX - 1 },
        Body::BeatAnswer { commit: 5, read: 0 },
        Body::VoteRequest { ballot: Ballot::Handover, last: at(9, 4), commit: at(6, 3) },
        Body::Vote { ballot: Ballot::Real, is_granted: true, commit: at(6, 3) },
        Body::TakeOver,
        Body::ReadRequest { id: 77 },
        Body::ReadAnswer { id: 77, index: 6 },
        Body::Seed { position: at(6, 3), members, data: "state".into() },
        Body::Staging { index: 6 },
        Body::Inquiry,
        Body::Removed,
    ];
    let (group, from, to) = (GroupId(3), ReplicaId(1), ReplicaId(2));
    Frame {
        address: Address { cluster: [1; 16], from: [2; 16], to: [3; 16], lane: Lane::Entries },
        messages: bodies.map(|body| Message { group, from, to, term: 4, body }).into(),
    }
}

fn encode(frame: &Frame) -> Bytes {
    let mut writer = FrameWriter::new(&frame.address);
    frame.messages.iter().for_each(|message| writer.push(message));
    writer.finish()
}

#[test]
fn every_kind_of_message_comes_back_and_its_bytes_stay() {
    let bytes = encode(&frame());
    assert_eq!(
        (bytes.len(), crc32c::crc32c(&bytes)),
        (918, 3_534_294_362),
        "the bytes of version 1 have moved"
    );
    assert_eq!(decode(bytes), Ok(frame()));
}

#[test]
fn a_cut_or_changed_frame_is_refused() {
    let bytes = encode(&frame());
    for at in 0..bytes.len() {
        assert!(decode(bytes.slice(..at)).is_err(), "cut at {at}");
        let mut changed = bytes.to_vec();
        changed[at] ^= 0x10;
        assert!(decode(changed.into()).is_err(), "byte {at}");
    }
}

/// A faulty sender would make the checksum fit.
#[test]
fn wrong_bytes_with_a_good_checksum_are_refused_or_read_exactly() {
    let bytes = encode(&frame());
    for (at, value) in (CRC.end..bytes.len()).flat_map(|at| [0, 3, 0xFF].map(|value| (at, value))) {
        let mut changed = bytes.to_vec();
        changed[at] = value;
        let changed = FrameWriter { bytes: changed }.finish();
        if let Ok(read) = decode(changed.clone()) {
            assert_eq!(encode(&read), changed, "byte {at} set to {value}");
        }
    }
}

#[test]
fn a_later_version_is_named() {
    let mut bytes = encode(&frame()).to_vec();
    bytes[CRC.end] = 2;
    let refused = decode(FrameWriter { bytes }.finish());
    assert_eq!(refused, Err(ReceiveError::UnknownVersion { found: 2, supported: 1 }));
}
