//! Directories that each pin one format. `crates/vicinal/tests/formats/README.md` says what they hold.

use super::{COMPARING_NANOS, copy, setup};
use crate::costs::send_within;
use crate::kinds::compare_slowly;
use std::path::Path;
use std::time::Duration;

const FORMATS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/formats");

#[test]
fn stored_ledgers_give_the_first_search_a_bound_by_queries() {
    let folder = Path::new(FORMATS).join("ledgers");
    let directory = tempfile::tempdir().expect("a directory");
    let store = directory.path().join("store");
    let setup = setup(directory.path()).with("TIERING__STORE", store.display());
    copy(&folder.join("data"), setup.data());
    copy(&folder.join("store"), &store);
    compare_slowly(setup.data(), COMPARING_NANOS);
    let server = setup.with("TIERING__L2_BYTES", 32 << 20).start();
    for name in ["near", "far"] {
        let search = std::fs::read(folder.join(format!("{name}.json"))).expect("a search");
        let path = format!("/v1/collections/{name}/search");
        let (_, answer) =
            send_within(server.http_address(), ("POST", &path), &search, Duration::from_secs(60));
        assert!(answer.to_lowercase().contains("queries\","), "{name}: {answer}");
    }
}

#[test]
fn stored_snapshots_keep_their_descent_and_their_gaps() {
    let directory = tempfile::tempdir().expect("a directory");
    let store = directory.path().join("snapshots");
    copy(&Path::new(FORMATS).join("gaps"), &store);
    let server = setup(directory.path()).with("SNAPSHOTS__STORE", store.display()).start();
    let said = crate::history::say(&server, "snapshot restore latest");
    assert!(said.contains("`tickets`: 2 rows") && said.contains("as it was in"), "{said}");
}
