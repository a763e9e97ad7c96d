//! The JSON of a leader's decisions and of digests, as released nodes send it.

use super::agreement::Digests;
use crate::released_texts::check;
use crate::shard::base::Decision;

/// They travel in the log, but the logs of golden directories have only freezes.
#[test]
fn decisions_keep_their_json() {
    check::<Decision>(&[
        r#"{"freeze":{"segment":4}}"#,
        r#"{"merge":{"after":9,"inputs":[1,2],"as_of":12,"is_rewrite":false}}"#,
        r#"{"merge":{"after":9,"inputs":[1],"as_of":12,"is_rewrite":true,"is_far":true,
            "tenant":"acme"}}"#,
        r#"{"packed":{"segment":4,"pack":null,"schema_version":1}}"#,
        r#"{"packed":{"segment":4,"pack":{"name":"a.pack","bytes":100,"sha256":"00ff"},
            "schema_version":1}}"#,
    ]);
}

#[test]
fn digests_keep_their_json() {
    check::<Digests>(&[r#"{"1":9,"2":18446744073709551615}"#]);
}
