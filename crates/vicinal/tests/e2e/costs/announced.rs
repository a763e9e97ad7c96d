//! Calls that announce a long message, and do not send it.

use super::Small;
use prost::bytes::{Buf, BufMut as _};
use serde_json::json;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;

const ANNOUNCED_BYTES: u32 = 60 << 20;

/// Kinds of frames in HTTP/2.
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const SETTINGS: u8 = 4;

fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let mut frame = Vec::new();
    frame.put_uint(payload.len() as u64, 3);
    frame.put_slice(&[kind, flags]);
    frame.put_u32(stream);
    frame.put_slice(payload);
    frame
}

/// The frames of a call with the start of its body.
fn call(stream: u32, path: &str, body: &[u8], is_whole: bool) -> Vec<u8> {
    let fields = [
        (":method", "POST"),
        (":scheme", "http"),
        (":path", path),
        (":authority", "localhost"),
        ("content-type", "application/grpc"),
    ];
    let mut headers = Vec::new();
    for (name, value) in fields {
        headers.put_u8(0);
        for text in [name, value] {
            headers.put_u8(u8::try_from(text.len()).expect("a short text"));
            headers.put_slice(text.as_bytes());
        }
    }
    [frame(HEADERS, 4, stream, &headers), frame(DATA, is_whole.into(), stream, body)].concat()
}

fn await_answer(connection: &mut TcpStream, stream: u32) {
    loop {
        let mut head = [0; 9];
        connection.read_exact(&mut head).expect("the server lives");
        let length = Buf::get_uint(&mut &head[..], 3);
        let mut payload = vec![0; usize::try_from(length).expect("three bytes")];
        connection.read_exact(&mut payload).expect("the server lives");
        if head[3] == HEADERS && Buf::get_u32(&mut &head[5..]) == stream {
            return;
        }
    }
}

#[test]
fn a_length_alone_takes_no_memory_and_keeps_no_large_request_out() {
    let small = Small::start();
    let counted = || small.bytes("VmData:").expect("the server lives");
    let before = counted();
    let mut start = vec![0];
    start.put_u32(ANNOUNCED_BYTES);
    start.put_slice(b"abc");
    let behind_another = [&[0; 5][..], &start].concat();
    let mut connection = TcpStream::connect(small.server.address()).expect("a connection");
    let mut bytes = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec();
    bytes.extend(frame(SETTINGS, 0, 0, b""));
    let mut streams = (1..).step_by(2);
    for path in ["/vicinal.v1.Rows/Upsert", "/milvus.proto.milvus.MilvusService/Insert"] {
        for (body, stream) in
            [&start, &behind_another].into_iter().cycle().take(30).zip(&mut streams)
        {
            bytes.extend(call(stream, path, body, false));
        }
    }
    let last = streams.next().expect("there is no end");
    bytes.extend(call(last, "/grpc.health.v1.Health/Check", &[0; 5], true));
    connection.write_all(&bytes).expect("the server reads");
    await_answer(&mut connection, last);

    let rows = json!({"rows": [{"id": 2, "vector": [1, 0], "t": "a ".repeat(100_000)}]});
    assert_eq!(small.post("upsert", &rows).0, 200);
    assert!(counted() < before + u64::from(ANNOUNCED_BYTES), "{before} became {}", counted());
}
