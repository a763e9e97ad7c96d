//! The JSON of requests, as released nodes send it.

use super::Request;
use crate::released_texts::check;
use crate::transfers::FileRequest;

#[test]
fn requests_keep_their_json() {
    check::<Request>(&[
        r#"{"Files":{"Pin":{"index_min":12}}}"#,
        r#"{"Freeze":4}"#,
        r#"{"Merges":12}"#,
        r#""Moves""#,
        r#""Digests""#,
        r#"{"Offer":4}"#,
    ]);
}

#[test]
fn requests_for_files_keep_their_json() {
    check::<FileRequest>(&[
        r#"{"Chunk":{"name":"00000001.rows","offset":1048576,"bytes":4096}}"#,
        r#"{"Check":{"name":"00000001.rows"}}"#,
        r#"{"Pin":{"index_min":12}}"#,
        r#"{"Renew":{"lease":1000}}"#,
        r#"{"Release":{"lease":1000}}"#,
    ]);
}
