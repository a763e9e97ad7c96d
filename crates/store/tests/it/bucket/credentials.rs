//! Keys from a profile, and from a source that fails for a while.

use super::scripted::{Scripted, http, owned};
use crate::refused;
use std::io::Write as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;
use vicinal_storage::Objects as _;
use vicinal_store::StoreObjects;
use vicinal_types::{Cancel, ErrorKind};

/// Keys that have ended, so that the library asks for new ones before each request.
const KEYS: &str = r#"{"AccessKeyId": "role", "SecretAccessKey": "s", "Token": "t", "Expiration": "2000-01-01T00:00:00Z"}"#;

/// A bucket whose objects hold the id of the key that has asked. It is the metadata service too.
fn bucket(has_keys: Arc<AtomicBool>) -> Scripted {
    let mut server = Scripted::serving(move |request| {
        let signer = request.header("authorization").and_then(|of| of.split(['=', '/']).nth(1));
        let answer = match signer {
            Some(id) => http(200, id),
            None if !has_keys.load(Relaxed) => http(500, ""),
            None => http(200, if request.line.contains("/name ") { KEYS } else { "name" }),
        };
        answer.map(String::into_bytes)
    });
    server.options.variables.retain(|(name, _)| !name.contains("ACCESS_KEY"));
    server
}

fn signer(objects: &StoreObjects) -> String {
    String::from_utf8_lossy(&objects.get("a", &Cancel::never()).expect("it has keys")).into_owned()
}

#[test]
fn the_keys_of_a_profile_are_used_and_read_again() {
    let (mut server, file) = (bucket(Arc::default()), tempfile::NamedTempFile::new().unwrap());
    let path = file.path().display().to_string();
    let named = [("AWS_PROFILE", "shop"), ("AWS_SHARED_CREDENTIALS_FILE", &path)];
    server.options.variables.extend(owned(&named));
    let objects = server.open();
    refused(objects.get("a", &Cancel::never()), ErrorKind::Denied, "AWS_PROFILE");
    for id in ["first", "second"] {
        let keys = format!("[shop]\naws_access_key_id = {id}\naws_secret_access_key = s");
        file.reopen().unwrap().write_all(keys.as_bytes()).unwrap();
        assert!((0..300).any(|_| {
            std::thread::park_timeout(Duration::from_millis(100));
            signer(&objects) == id
        }));
    }
    assert_eq!(server.count("/latest/"), 0, "the machine's role is not asked for");
}

#[test]
fn reads_go_on_while_the_source_of_keys_fails() {
    let has_keys = Arc::new(AtomicBool::new(false));
    let server = bucket(Arc::clone(&has_keys));
    let objects = server.open();
    refused(objects.get("a", &Cancel::never()), ErrorKind::Unavailable, "no credentials");
    has_keys.store(true, Relaxed);
    assert_eq!(signer(&objects), "role");
    has_keys.store(false, Relaxed);
    let asked = server.count("/latest/");
    assert!((0..300).any(|_| {
        std::thread::park_timeout(Duration::from_millis(100));
        assert_eq!(signer(&objects), "role");
        server.count("/latest/") > asked
    }));
}
