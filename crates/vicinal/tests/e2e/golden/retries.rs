//! Changes of the catalogue that are repeated after an upgrade.

use super::copied;
use crate::process::{Server, names};
use vicinal_client::proto::collections_client::CollectionsClient;
use vicinal_client::proto::{SetAliasRequest, WriteOptions};

/// The ids with which these releases were asked to create the alias `stuff`.
const FIRST_ATTEMPTS: [(&str, [u8; 16]); 3] = [
    ("0.1.0", [37, 195, 40, 250, 255, 202, 107, 119, 123, 254, 38, 194, 122, 64, 231, 41]),
    ("0.11.0", [13, 68, 226, 45, 11, 177, 133, 253, 193, 41, 214, 150, 53, 37, 238, 8]),
    ("0.23.0", [251, 111, 59, 249, 172, 133, 131, 190, 118, 201, 247, 52, 72, 252, 131, 109]),
];

/// Points the alias `stuff` at a collection, and returns its previous target.
async fn set_alias(server: &Server, collection: &str, id: [u8; 16]) -> String {
    let request = SetAliasRequest {
        database: String::new(),
        alias: "stuff".into(),
        collection: collection.into(),
        options: Some(WriteOptions { request_id: id.to_vec(), timeout_ms: 0 }),
    };
    let answer = CollectionsClient::new(server.channel()).set_alias(request).await;
    answer.expect("an outcome").into_inner().previous
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn issue_90_a_change_of_an_earlier_release_is_not_applied_again() {
    for (version, id) in FIRST_ATTEMPTS {
        let directory = tempfile::tempdir().expect("a directory");
        let server = copied(version, directory.path()).start();
        assert_eq!(set_alias(&server, "requests", [1; 16]).await, "things", "{version}");
        assert_eq!(set_alias(&server, "things", id).await, "", "the outcome of {version}");
        assert_eq!(set_alias(&server, "things", [2; 16]).await, "requests", "{version}");
        server.stop();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_change_is_recorded_under_the_id_that_0_35_0_gives_it() {
    let directory = tempfile::tempdir().expect("a directory");
    let setup = copied("0.35.0", directory.path());
    let server = setup.start();
    assert_eq!(set_alias(&server, "requests", [7; 16]).await, "things");
    assert_eq!(set_alias(&server, "things", [7; 16]).await, "requests", "another change");
    assert_eq!(set_alias(&server, "things", [7; 16]).await, "requests", "its retry");
    server.stop();
    let catalogue = setup.data().join("groups/0");
    let has_id = |name: &String| {
        let bytes = std::fs::read(catalogue.join(name)).expect("a manifest");
        String::from_utf8_lossy(&bytes)
            .contains("[62,220,203,204,172,54,135,212,109,170,234,44,83,28,79,56]")
    };
    assert!(names(&catalogue).iter().filter(|name| name.starts_with("MANIFEST")).any(has_id));
}
