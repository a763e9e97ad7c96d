//! The command line flags for partial and cached answers.

use crate::process::{Server, Setup, names, write_file};
use serde_json::{Value, json};
use vicinal_client::{CollectionSpec, ElementType, FlushUntil, Metric, Rows, VectorType};

const SEARCH: [&str; 7] = ["search", "-c", "points", "--vector", "1,2", "-k", "9"];

/// Rows with these ids.
async fn insert(server: &Server, ids: std::ops::Range<i64>) {
    let points = server.client().await.collection("points");
    let vectors: Vec<f32> = ids.clone().flat_map(|id| [id as f32, 1.0]).collect();
    let rows = Rows::new(ids.collect::<Vec<_>>()).vectors("v", &vectors);
    points.insert(rows).await.expect("rows");
    points.flush(FlushUntil::Indexed).await.expect("indexed");
}

async fn create(server: &Server) {
    let vector = VectorType::new(2, ElementType::F32, Metric::L2).expect("a type");
    let spec = CollectionSpec::new("points").vector("v", vector);
    server.client().await.create(spec).await.expect("a collection");
}

/// Returns a command's standard output and standard error.
#[track_caller]
fn run(server: &Server, arguments: &[&str], flags: &[&str]) -> (String, String) {
    let output = server.command(&[arguments, flags].concat()).output().expect("it runs");
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("UTF-8");
    let (printed, said) = (text(output.stdout), text(output.stderr));
    assert!(output.status.success(), "{arguments:?} {flags:?}: {said}");
    (printed, said)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_answer_comes_from_the_result_cache_if_that_is_allowed() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = Setup::new(directory.path()).with("CACHE__RESULT_BYTES", 1 << 20).start();
    create(&server).await;
    insert(&server, 0..3).await;
    let is_cached = |flags: &[&str]| run(&server, &SEARCH, flags).1.contains("result cache");
    let allowed = ["--allow-cached"];
    assert!(!is_cached(&allowed), "the first answer is put there");
    assert!(is_cached(&allowed));
    assert!(!is_cached(&[]), "nobody allowed it");
    assert_eq!(run(&server, &SEARCH, &allowed).0, run(&server, &SEARCH, &[]).0);
    let explain = ["explain", "-c", "points", "--vector", "1,2", "-k", "9"];
    assert!(run(&server, &explain, &allowed).0.contains("the result cache has the answer"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_answer_without_damaged_segments_says_so() {
    let directory = tempfile::tempdir().expect("a directory");
    let setup = Setup::new(directory.path()).with("FLUSH__COMPACTION", false);
    let server = setup.start();
    create(&server).await;
    insert(&server, 0..3).await;
    let group = setup.data().join("groups/1");
    let file = names(&group).into_iter().find(|name| name.ends_with(".rows")).expect("a segment");
    insert(&server, 3..5).await;
    server.stop();
    let mut bytes = std::fs::read(group.join(&file)).expect("a file");
    bytes[4_096 + 17] ^= 0x55;
    write_file(&group.join(&file), bytes);

    let server = setup.start();
    let reads: [&[&str]; 6] = [
        &SEARCH,
        &["search", "-c", "points", "--vector", "1,2", "--all"],
        &["get", "-c", "points", "3", "4"],
        &["scroll", "-c", "points"],
        &["count", "-c", "points"],
        &["aggregate", "-c", "points"],
    ];
    for read in reads {
        let refused = server.fails(read);
        assert!(refused.contains(&file), "{read:?}: {refused}");
        // A timeout too long to be reached.
        let flags = ["--partial-ok", "--timeout", "60min"];
        let printed = run(&server, read, &flags).0;
        let last = printed.lines().last().expect("a line");
        assert!(last.starts_with("incomplete: ") && last.contains(&file), "{read:?}: {printed}");
        let printed = run(&server, read, &[&flags[..], &["--json"]].concat()).0;
        let lines: Vec<Value> =
            printed.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
        let (last, rest) = lines.split_last().expect("a line");
        let missing = last["missing_rows"][0].as_str().expect("a line");
        assert!(missing.contains(&file) && !rest.is_empty(), "{read:?}: {printed}");
        assert!(rest.iter().all(|line| line["missing_rows"].is_null()), "{read:?}: {printed}");
    }
    let counted = run(&server, &["count", "-c", "points"], &["--partial-ok", "--json"]).0;
    assert!(counted.starts_with(&json!({ "rows": 2 }).to_string()), "{counted}");
    let lost = server.fails(&["search", "-c", "points", "--id", "1", "--partial-ok"]);
    assert!(lost.contains("id 1 is not in what can be read of `points`"), "{lost}");
}
