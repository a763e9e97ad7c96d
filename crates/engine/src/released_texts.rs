//! Checks types against the JSON that released nodes send to each other.
//!
//! A text never changes. A new field gets a further text, and is left out while it has its default.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::any::type_name;

/// Asserts that each text is read and written as the same JSON. If `T` is an enum with tags, each
/// of its variants must have a text.
#[track_caller]
pub(crate) fn check<T: Serialize + DeserializeOwned>(texts: &[&str]) {
    let mut lacking = variants::<T>();
    for text in texts {
        let sent = read::<Value>(text);
        let written = serde_json::to_string(&read::<T>(text)).expect("what was read is JSON");
        assert_eq!(
            read::<Value>(&written),
            sent,
            "released nodes send this text; it must stay readable, and be written alike: {text}"
        );
        lacking.retain(|name| sent.as_str() != Some(name.as_str()) && sent.get(name).is_none());
    }
    assert!(lacking.is_empty(), "variants of {} have no text: {lacking:?}", type_name::<T>());
}

/// Reads a text. That is enough for one of an earlier release, which lacks fields of today.
#[track_caller]
pub(crate) fn read<T: DeserializeOwned>(text: &str) -> T {
    match serde_json::from_str(text) {
        Ok(value) => value,
        Err(error) => {
            panic!("released nodes send this text; it must stay readable: {error}: {text}")
        }
    }
}

/// The tags of an enum, which serde lists when it meets an unknown one. Other types have none.
fn variants<T: DeserializeOwned>() -> Vec<String> {
    let error = serde_json::from_str::<T>(r#""?""#).err();
    let message = error.map(|error| error.to_string()).unwrap_or_default();
    let list = message.strip_prefix("unknown variant `?`").unwrap_or_default();
    list.split('`').skip(1).step_by(2).map(str::to_owned).collect()
}

#[test]
#[should_panic(expected = r#"have no text: ["Err"]"#)]
fn a_variant_without_a_text_is_found() {
    check::<Result<u8, u8>>(&[r#"{"Ok":1}"#]);
}
