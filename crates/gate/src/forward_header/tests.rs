//! The JSON of the header, as released nodes send it.
//!
//! A text never changes. A new field gets a further text, and is left out while it has its default.

use super::ForwardHeader;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use vicinal_access::CallerName;

/// Asserts that a text is read and written as the same JSON, and returns what was read.
fn check<T: Serialize + DeserializeOwned>(text: &str) -> T {
    let rule = format!("released nodes send this text; it must stay readable: {text}");
    let read: T = serde_json::from_str(text).expect(&rule);
    let written = serde_json::to_string(&read).expect("what was read is JSON");
    let parse = |json: &str| serde_json::from_str::<Value>(json).expect("JSON");
    assert_eq!(parse(&written), parse(text), "{rule}");
    read
}

#[test]
fn headers_keep_their_json() {
    let texts = [
        r#"{"caller":"anybody","database":"","name":"","collection":0,"schema_version":0,
            "shard_count":null,"shards":[],"is_part":false,"wait":{"secs":0,"nanos":0},
            "is_lenient":false,"request_id":null}"#,
        r#"{"caller":{"user":"ada"},"database":"default","name":"docs","collection":3,
            "schema_version":1,"shard_count":4,"shards":[7,8],"is_part":true,
            "wait":{"secs":2,"nanos":5},"is_lenient":true,"request_id":9}"#,
    ];
    for text in texts {
        check::<ForwardHeader>(text);
    }
}

#[test]
fn a_header_of_an_earlier_release_is_read() {
    let text = r#"{"caller":"anybody","database":"default","name":"docs","collection":3,
        "schema_version":1,"shards":[7],"is_part":true,"wait":{"secs":2,"nanos":5},
        "is_lenient":false}"#;
    serde_json::from_str::<ForwardHeader>(text)
        .expect("released nodes send this text; it must stay readable");
}

/// A new variant needs an arm in the match, and a text at that place.
#[test]
fn callers_keep_their_json() {
    let texts = [
        r#""anybody""#,
        r#"{"user":"ada"}"#,
        r#"{"certificate":"ada.test"}"#,
        r#"{"key":"0123456789ab"}"#,
        r#"{"token":{"subject":"ada","not_before_s":1.5,"expires_s":100.0,
            "profile":{"roles":["reader"],"claims":{"tenant":{"text":"acme"}}}}}"#,
    ];
    for (at, text) in texts.into_iter().enumerate() {
        let variant = match check::<CallerName>(text) {
            CallerName::Anybody => 0,
            CallerName::User(_) => 1,
            CallerName::Certificate(_) => 2,
            CallerName::Key(_) => 3,
            CallerName::Token(_) => 4,
        };
        assert_eq!(variant, at, "released nodes mean another variant by {text}");
    }
}
