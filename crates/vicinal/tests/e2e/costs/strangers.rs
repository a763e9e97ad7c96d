//! Callers without credentials cannot keep the places of others.

use crate::process::{Setup, until};
use std::io::{Read as _, Write as _};
use std::net::TcpStream;

#[test]
fn connections_without_a_caller_make_room_for_one_with_a_key() {
    let folder = tempfile::tempdir().expect("a folder");
    let server = Setup::new(folder.path()).with("LIMITS__MAX_CONNECTIONS", 12).start();
    let key = server.run(&["keys", "create", "admin", "--role", "admin"]);
    let speak = |address: String, bytes: &[u8]| {
        let mut stream = TcpStream::connect(address).expect("a connection");
        // One that finds no place is closed.
        let _is_answered = stream.write_all(bytes).and_then(|()| stream.read(&mut [0; 1]));
        stream
    };
    let get = |path| format!("GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n");
    let preface = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0".to_vec();
    let http = server.http_address().to_string();
    let kinds = [
        (&http, get("/v1/collections").into_bytes()),
        (&http, get("/console/").into_bytes()),
        (&server.address(), preface),
    ];
    let mut held = Vec::new();
    for (address, bytes) in kinds {
        held.extend((0..12).map(|_| speak(address.clone(), &bytes)));
        until("a place for the admin", || {
            let listed = server.command(&["list"]).env("VICINAL_KEY", key.trim()).output();
            listed.expect("the binary starts").status.success().then_some(())
        });
    }
}
