//! A far collection through the real program: over a directory, and over the S3 server of
//! `tests/s3.sh`.

use super::{answers, create, json, number, points, rows};
use crate::process::{Server, Setup, names, vicinal};
use vicinal_client::{CollectionSpec, FlushUntil, Rows, Tier};

/// A server whose collections are far, and whose snapshots go to the same store.
fn setup(directory: &std::path::Path, store: &str) -> Setup {
    let setup = Setup::new(directory).with("TIERING__STORE", store).with("SNAPSHOTS__STORE", store);
    setup.with("TIERING__TIER", "far").with("TIERING__L2_BYTES", 32 << 20)
}

/// The packs that the server's segments name. Asserts that they are whole.
#[track_caller]
fn packs(server: &Server) -> u64 {
    number(&json(server, &["store", "verify"])[0], "packs")
}

/// Imports, searches, restarts, takes a snapshot and restores it.
async fn live_through(setup: &Setup) {
    let server = setup.start();
    let source = points(&server.client().await).await;
    source.insert(rows(0..1_000)).await.expect("rows");
    let file = setup.data().with_file_name("points.parquet").display().to_string();
    server.run(&["export", "-c", "points", &file]);
    server.run(&["drop", "-c", "points", "--yes"]);
    server.run(&["import", "-c", "points", &file]);
    server.run(&["flush", "-c", "points", "--wait-indexed"]);
    let (count, collection) = (packs(&server), server.client().await.collection("points"));
    let expected = answers(&collection).await;
    assert!(count > 0 && expected.iter().all(|(_, words, _)| words.len() == 10));
    server.kill();

    let server = setup.start();
    assert_eq!(answers(&server.client().await.collection("points")).await, expected);
    let (id, ..) = create(&server);
    server.run(&["snapshot", "verify", &id]);
    server.run(&["snapshot", "restore", &id, "--into", "copy", "-c", "points"]);
    server.run(&["snapshot", "delete", &id]);
    assert_eq!(packs(&server), 2 * count);
    server.run(&["drop", "-c", "points", "--yes"]);
    server.stop();

    let data = setup.data().display().to_string();
    assert!(names(setup.data()).contains(&"cache".to_owned()));
    let verified = vicinal(["verify", "--data-dir", &data]).output().expect("the binary starts");
    assert!(verified.status.success(), "{verified:?}");
    // Without L2, the answers can only come from the copies.
    let server = setup.clone().with("TIERING__L2_DIRECTORY", format!("{data}-l2")).start();
    let copy = server.client().await.collection("copy");
    assert_eq!(answers(&copy).await, expected);
    copy.insert(rows(1_000..1_100)).await.expect("rows");
    copy.flush(FlushUntil::Indexed).await.expect("packed");
    assert_eq!(copy.count().await.expect("a count"), 1_100);
    server.stop();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_far_collection_lives_in_a_directory() {
    let directory = tempfile::tempdir().expect("a directory");
    let store = directory.path().join("store").display().to_string();
    live_through(&setup(directory.path(), &store)).await;
}

/// Runs only under `make test-s3`, which starts the server.
#[cfg(feature = "s3")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn real_s3_holds_a_far_collection_and_its_snapshot() {
    let Ok(endpoint) = std::env::var("VICINAL_TEST_S3") else {
        return vicinal_tests::skip("it needs the S3 server that `make test-s3` starts");
    };
    let directory = tempfile::tempdir().expect("a directory");
    live_through(&setup(directory.path(), "s3://test/far").with_bucket_at(&endpoint)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_store_that_is_no_url_keeps_the_server_from_starting() {
    let directory = tempfile::tempdir().expect("a directory");
    setup(directory.path(), "")
        .with("TIERING__STORE", "ftp://a")
        .refused()
        .says(&["tiering.store"]);
    let disk = directory.path().join("not mounted");
    let away = setup(directory.path(), "").with("TIERING__STORE", disk.join("store").display());
    let server = away.with("TIERING__L2_DIRECTORY", "/dev/null/cache").start();
    let spec = CollectionSpec::new("far").vector("v", super::vector_type());
    let client = server.client().await;
    let refusal = client.create(spec.clone()).await.expect_err("it would be far").to_string();
    assert!(refusal.contains("the directory is missing") && !disk.exists(), "{refusal}");
    client.create(spec.tier(Tier::Near)).await.expect("a near collection");
    let log = server.stop().lines.join("\n");
    assert!(log.contains("there is no L2"), "{log}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writes_stop_before_the_data_directory_reaches_its_limit() {
    const MIB: u64 = 1 << 20;
    let directory = tempfile::tempdir().expect("a directory");
    let setup = setup(directory.path(), &directory.path().join("store").display().to_string());
    let setup = setup.with("TIERING__TIER", "near").with("STORAGE__LIMIT_BYTES", 40 * MIB);
    let server = setup.clone().with("STORAGE__DISK_RESERVE_BYTES", 2 * MIB).start();
    let points = points(&server.client().await).await;
    let mut next = 0;
    let refusal = loop {
        let vector: Vec<f32> = super::vector(next).collect();
        let batch =
            Rows::new(vec![next]).vectors("v", &vector).column("word", vec!["w".repeat(60_000)]);
        match points.insert(batch).await {
            Ok(_) => next += 1,
            Err(error) => break error.to_string(),
        }
        assert!(next < 1_000, "nothing was refused");
    };
    assert!(next > 20 && refusal.contains("within storage.limit_bytes"), "{next}: {refusal}");
    let taken = vicinal_storage::taken_bytes(setup.data(), None).expect("a directory");
    assert!(taken < 8 * MIB, "L2 has 32 MiB of the limit, and the rest takes {taken}");
}
