//! A far collection over a directory, through the commands.

use crate::process::{Server, Setup, json_of, names, until, write_file};
use serde_json::{Value as Json, json};
use std::path::{Path, PathBuf};
use vicinal_client::proto::ReadOptions;

const WORDS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/data/wordnet10k.parquet");

const EXACT: &[&str] =
    &["search", "-c", "words", "--id", "42", "--exact", "--columns", "gloss", "--json"];

#[track_caller]
fn number(value: &Json) -> u64 {
    value.as_u64().unwrap_or_else(|| panic!("{value} is no number"))
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no `{part}` in {text}");
    }
}

/// A server whose caches hold only what was read.
fn setup(directory: &Path) -> Setup {
    Setup::new(directory)
        .with("TIERING__STORE", directory.join("store").display())
        .with("TIERING__L2_BYTES", 32 << 20)
        .with("TIERING__WARM_UP", "[]")
        .with("CACHE__RESULT_BYTES", 1 << 20)
}

/// Imports the words, and returns the size of their pack.
fn load(server: &Server) -> u64 {
    let import = ["import", "-c", "words", "--metric", "cosine", WORDS];
    server.run(&[&import[..], &["--tier", "far", "--far-columns", "gloss"]].concat());
    let refusal = server.fails(&[&import[..], &["--tier", "near"]].concat());
    assert_has(&refusal, &["exists with tier: far"]);
    server.run(&["flush", "-c", "words", "--wait-indexed"]);
    let described = json_of(server, &["describe", "-c", "words"]);
    assert_eq!(described["tier"], "far");
    let columns = described["columns"].as_array().expect("a list").iter();
    let far: Vec<_> = columns.filter(|of| of["far"] == true).map(|of| &of["name"]).collect();
    assert_eq!(far, ["gloss"]);
    let segment = &described["segments"][0];
    assert!(number(&segment["far_bytes"]) > 5 * number(&segment["bytes"]), "{segment}");
    assert_has(
        &server.run(&["describe", "-c", "words", "--details"]),
        &["tier       far, ", ", far", "FAR BYTES"],
    );
    assert_has(
        &server.fails(&["count", "-c", "words", "--filter", "gloss = 'a'"]),
        &["far column"],
    );
    number(&described["far_bytes"])
}

/// Searches with empty caches, with full ones, and from the result cache.
async fn search(server: &Server) {
    let words = server.client().await.collection("words");
    let search = words.search(&[0.5; 384]).k(10).columns(["gloss"]);
    let cold = search.clone().allow_cached().send().await.expect("hits");
    let work = cold.report.far.expect("far work");
    assert!(work.trips == 3 && work.requests >= 3, "{work:?}");
    let again = search.clone().send().await.expect("hits");
    let work = again.report.far.expect("far work");
    assert!(work.trips == 0 && work.l1.expect("a level").hits > 0, "{work:?}");
    let cached = search.allow_cached().send().await.expect("hits");
    assert_eq!((cached.report.from_cache, cached.report.far), (true, None));
    assert!(cold.hits == again.hits && cold.hits == cached.hits);

    let explain = ["explain", "-c", "words", "--id", "42", "--analyze"];
    let explained = json_of(server, &explain);
    assert!(number(&explained["far"]["trips"]) >= 2, "{explained}");
    assert!(explained["analysis"]["far"]["l1"].is_object(), "{explained}");
    assert_has(&server.run(&explain), &["way     far ", "with empty caches: ", "far values: "]);
    assert_has(
        &server.run(&[&explain[..], &["--details"]].concat()),
        &["with empty caches: ", "far values: ", "far codes", "far rows"],
    );
}

fn check_figures(server: &Server, far_bytes: u64) {
    let stats = json_of(server, &["stats"]);
    assert_eq!(stats["collections"][0]["far_bytes"], far_bytes);
    assert_eq!(stats["result_cache"]["hits"], 1);
    let tiers = &stats["tiers"];
    assert_eq!(tiers["uploaded_bytes"], far_bytes);
    let trips = number(&tiers["reads"]["trips"]);
    assert!(trips >= 3 && number(&tiers["l1_bytes"]) > 0, "{tiers}");
    assert_has(&server.run(&["stats"]), &["L2", "results", &format!("store: {trips} trips")]);
    let far =
        format!("vicinal_far_bytes{{database=\"default\",collection=\"words\"}} {far_bytes}\n");
    let trips = format!("vicinal_store_trips_total {trips}\n");
    let waits = "vicinal_tier_wait_seconds_count{level=\"store\"}";
    assert_has(&server.http("/metrics").1, &[&far, &trips, waits, "vicinal_store_away 0\n"]);
}

/// The largest object, which is the pack.
fn pack_in(folder: &Path) -> PathBuf {
    let inner = |path: PathBuf| if path.is_dir() { pack_in(&path) } else { path };
    let paths = names(folder).into_iter().map(|name| inner(folder.join(name)));
    paths.max_by_key(|path| path.metadata().expect("a file").len()).expect("an object")
}

/// Damages the pack, and puts it back.
async fn damage(server: &Server, pack: &Path) {
    let whole = std::fs::read(pack).expect("a pack");
    write_file(pack, whole.iter().map(|byte| !byte).collect::<Vec<_>>());
    let object = pack.file_name().expect("a name").to_string_lossy();
    let verify = ["store", "verify", "-c", "words"];
    assert_has(&server.fails(&verify), &["1 of 1 pack cannot be read"]);
    let told = server.command(&verify).output().expect("the binary starts").stdout;
    assert_has(&String::from_utf8_lossy(&told), &["default/words", &object]);

    let words = server.client().await.collection("words");
    let options = ReadOptions { partial_ok: true, ..ReadOptions::default() };
    let search = words.search(&[-0.5; 384]).k(10).options(options).allow_cached();
    assert!(!search.clone().send().await.expect("a part").missing_rows.is_empty());
    write_file(pack, whole);
    let found = search.send().await.expect("hits");
    assert!(found.missing_rows.is_empty() && !found.report.from_cache, "{found:?}");
}

/// Exports the collection, and applies its declaration with another tier.
fn bring_back(server: &Server, directory: &Path) {
    let [rows, declaration] =
        ["words.parquet", "words.yaml"].map(|name| directory.join(name).display().to_string());
    server.run(&["export", "-c", "words", &rows, "--declaration", &declaration]);
    server.run(&["import", "-c", "copy", &rows]);
    assert_has(&server.run(&["describe", "-c", "copy"]), &["tier       far", ", far"]);
    server.run(&["drop", "-c", "copy", "--yes"]);
    let printed =
        server.run(&["export", "-c", "words", "--overwrite", &rows, "--declaration", "-"]);
    write_file(declaration.as_ref(), printed.replace("tier: far", "tier: near"));
    let applied = json_of(server, &["apply", "-f", &declaration, "--wait"]);
    assert_eq!(applied["changes"], json!([{ "field": "tier", "from": "far", "to": "near" }]));
    assert_eq!(json_of(server, &["describe", "-c", "words"])["far_bytes"], 0);
    assert_has(&server.fails(&["warm", "-c", "words"]), &["is near"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_far_collection_is_searched_shown_verified_warmed_and_brought_back() {
    let directory = tempfile::tempdir().expect("a directory");
    let store = directory.path().join("store");
    std::fs::create_dir(&store).expect("a directory");
    let server = setup(directory.path()).start();
    let far_bytes = load(&server);
    search(&server).await;
    check_figures(&server, far_bytes);
    damage(&server, &pack_in(&store.join("objects"))).await;
    let verified = json_of(&server, &["store", "verify"]);
    assert_eq!(verified, json!({ "packs": 1, "bytes": far_bytes, "damaged": [] }));

    let warmed = &json_of(&server, &["warm", "-c", "words"])["nodes"][0];
    assert_eq!([&warmed["far_bytes"], &warmed["cached_bytes"]], [far_bytes; 2]);
    assert!(number(&warmed["loaded_bytes"]) > 0, "{warmed}");
    assert!(number(&json_of(&server, &["store", "claim"])["owner_number"]) > 1);
    let status = json_of(&server, &["cluster", "status"]);
    assert_eq!([&status["store_failure"], &status["skipped_sweep"]], [""; 2]);

    let far = server.run(EXACT);
    bring_back(&server, directory.path());
    assert_eq!(server.run(EXACT), far);
    server.stop();
}

/// Waits until the doctor and a gauge both tell of a state, or neither does.
#[track_caller]
fn shows(server: &Server, (rule, gauge): (&str, &str), is_broken: bool) {
    until(&format!("{rule} is {is_broken}"), || {
        let told = server.command(&["doctor", "--json"]).output().expect("it starts").stdout;
        let is_told = String::from_utf8_lossy(&told).contains(&format!("\"{rule}\""));
        let line = format!("\nvicinal_{gauge} {}\n", u8::from(is_broken));
        (is_told == is_broken && server.http("/metrics").1.contains(&line)).then_some(())
    });
}

#[test]
#[expect(clippy::disallowed_methods, reason = "it plays the store's other users")]
fn the_doctor_and_a_metric_name_each_broken_state() {
    let directory = tempfile::tempdir().expect("a directory");
    let [store, aside, rows] = ["store", "aside", "rows.jsonl"].map(|of| directory.path().join(of));
    std::fs::create_dir(&store).expect("a directory");
    let setup =
        setup(directory.path()).with("TIERING__PACK_AFTER_S", 0).with("TIERING__SWEEP_S", 1);
    let server = setup.start();
    write_file(&rows, "{\"id\": 1, \"vector\": [1, 0]}\n{\"id\": 2, \"vector\": [0, 1]}\n");
    let rows = rows.display().to_string();
    let load = |name| {
        server.run(&["import", "-c", name, "--metric", "l2", "--tier", "far", &rows]);
        server.run(&["flush", "-c", name]);
    };

    let (state, folder) = (("uploads_fail", "store_uploads_failing"), store.join("objects"));
    write_file(&folder, "a file in place of the folder");
    load("a");
    shows(&server, state, true);
    std::fs::remove_file(&folder).expect("a file");
    server.run(&["flush", "-c", "a", "--wait-indexed"]);
    shows(&server, state, false);

    let (state, pack) = (("unreadable_pack", "store_unreadable_packs"), pack_in(&folder));
    std::fs::rename(&pack, &aside).expect("a pack");
    server.fails(&["get", "-c", "a", "1", "--columns", "vector"]);
    shows(&server, state, true);
    std::fs::rename(&aside, &pack).expect("a pack");
    server.run(&["store", "verify"]);
    shows(&server, state, false);

    let state = ("store_barred", "store_barred");
    write_file(&store.join("CONFLICT"), "");
    shows(&server, state, true);
    server.run(&["store", "claim"]);
    shows(&server, state, false);

    server.stop();
    let shard = setup.data().join("groups/1");
    let manifests = names(&shard).into_iter().filter(|name| name.starts_with("MANIFEST"));
    manifests.for_each(|name| write_file(&shard.join(name), "damaged"));
    shows(&setup.start(), ("closed_shard", "closed_shards"), true);
}

#[test]
#[expect(clippy::disallowed_methods, reason = "it plays a disk that is not mounted")]
fn an_erasure_warns_of_a_pack_that_the_store_does_not_show() {
    let directory = tempfile::tempdir().expect("a directory");
    let [store, aside, rows] = ["store", "aside", "rows.jsonl"].map(|of| directory.path().join(of));
    std::fs::create_dir(&store).expect("a directory");
    let server = setup(directory.path()).with("TIERING__PACK_AFTER_S", 0).start();
    write_file(&rows, "{\"id\": 1, \"vector\": [1, 0]}\n{\"id\": 2, \"vector\": [0, 1]}\n");
    let rows = rows.display().to_string();
    server.run(&["import", "-c", "a", "--metric", "l2", "--tier", "far", &rows]);
    server.run(&["flush", "-c", "a", "--wait-indexed"]);
    let folder = store.join("objects");
    let pack = pack_in(&folder);
    server.run(&["drop", "-c", "a", "-y"]);

    let erase = ["erase", "-c", "a", "--dropped", "-y"];
    std::fs::rename(&folder, &aside).expect("a folder");
    let name = pack.file_name().expect("a name").to_string_lossy();
    assert_has(&json_of(&server, &erase)["warnings"].to_string(), &[&name, "erase again"]);
    std::fs::rename(&aside, &folder).expect("a folder");
    assert_eq!(json_of(&server, &erase)["warnings"], json!([]));
    assert_eq!(names(&folder), [""; 0]);
}
