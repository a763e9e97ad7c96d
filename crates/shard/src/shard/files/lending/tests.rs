//! The JSON of leases, as released nodes send it. The manifest in them is a stored document.

use super::{Described, Lease};
use crate::released_texts::{check, read};

#[test]
fn leases_keep_their_json() {
    const LEASE: &str = r#"{"number":1000,"rows":100,"shard":{"manifest":{"version":1},
        "files":[{"name":"00000002.rows","number":2,"bytes":4096,"hash":18446744073709551615}],
        "past_files":[{"name":"00000001.rows","number":1,"bytes":4096,"hash":9}]}}"#;
    check::<Lease>(&[LEASE]);
}

#[test]
fn a_description_of_a_release_without_the_past_is_read() {
    read::<Described>(r#"{"manifest":{"version":1},"files":[]}"#);
}
