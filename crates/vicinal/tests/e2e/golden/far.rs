//! A data directory with far segments, and its store.
//!
//! One segment has lists, and one has none. The log has an update that copies far values, and
//! one with versions.

use super::{GOLDEN, copy, versions};
use crate::process::{Server, Setup, write_file};
use std::path::Path;
use xxhash_rust::xxh3::xxh3_64;

const DECLARATION: &str = "\
collection: far
id: int64
tier: far
vectors:
  - { name: v, dimension: 128, metric: l2 }
  - { name: unit, dimension: 2, element: f16, metric: cosine }
columns:
  - { name: text, type: string, far: true }
  - { name: form, type: int64 }
";

fn setup(directory: &Path) -> Setup {
    let store = directory.join("store");
    let setup = Setup::new(directory).with("TIERING__STORE", store.display());
    let setup = setup.with("TIERING__L2_DIRECTORY", directory.join("l2").display());
    setup.with("TIERING__L2_BYTES", 32 << 20).with("FLUSH__COMPACTION", false)
}

pub(super) fn text(path: &Path) -> &str {
    path.to_str().expect("a temporary path is text")
}

fn import(server: &Server, directory: &Path, ids: std::ops::Range<u64>) {
    let row = |id: u64| {
        let draw = |of: u64, at: u64| xxh3_64(&(of * 128 + at).to_le_bytes()) % 4;
        let v: Vec<_> = (0..128).map(|at| 2 * draw(id % 30, at) + draw(id + 30, at)).collect();
        format!("{{\"id\":{id},\"v\":{v:?},\"unit\":[1,{id}],\"text\":\"row {id}\",\"form\":0}}\n")
    };
    let file = directory.join("rows.jsonl");
    write_file(&file, ids.map(row).collect::<String>());
    server.run(&["import", "-c", "far", "--wait-indexed", text(&file)]);
}

/// A hash of all rows, and the rows that searches find by the stored codes.
fn answers(server: &Server, directory: &Path) -> String {
    let folder = tempfile::tempdir_in(directory).expect("a directory");
    let file = folder.path().join("all.jsonl");
    server.run(&["export", "-c", "far", text(&file)]);
    let all = std::fs::read_to_string(file).expect("the export");
    let mut rows: Vec<_> = all.lines().collect();
    rows.sort_unstable();
    let mut answers =
        format!("{} rows: xxh3 {:x}\n", rows.len(), xxh3_64(rows.concat().as_bytes()));
    for id in ["7", "1000", "2150"] {
        let search =
            ["search", "-c", "far", "--vector-column", "v", "--id", id, "-k", "3", "--effort", "4"];
        let found = server.run(&[&search[..], &["--columns", "text", "--json"]].concat());
        assert_eq!(found.lines().count(), 3, "{found}");
        answers += &format!("near {id}:\n{found}");
    }
    answers
}

#[test]
fn far_segments_of_released_versions_give_their_answers() {
    let folders = versions().into_iter().map(|version| Path::new(GOLDEN).join(version).join("far"));
    let folders: Vec<_> = folders.filter(|folder| folder.exists()).collect();
    assert!(!folders.is_empty(), "no release in {GOLDEN} has far segments");
    for folder in folders {
        let directory = tempfile::tempdir().expect("a directory");
        let setup = setup(directory.path());
        copy(&folder.join("data"), setup.data());
        copy(&folder.join("store"), &directory.path().join("store"));
        let server = setup.start();
        let expected = std::fs::read_to_string(folder.join("answers.txt")).expect("a text");
        assert_eq!(answers(&server, directory.path()), expected);
        server.run(&["store", "verify"]);
        import(&server, directory.path(), 3_000..3_010);
    }
}

/// Also generates the folder `far` of a release.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_everything_far_survives_a_kill() {
    let directory = tempfile::tempdir().expect("a directory");
    let (root, file) = (directory.path(), directory.path().join("far.yaml"));
    let setup = setup(root);
    let server = setup.start();
    write_file(&file, DECLARATION);
    server.run(&["apply", "-f", text(&file)]);
    import(&server, root, 0..2_100);
    server.run(&["delete", "-c", "far", "8", "9"]);
    import(&server, root, 2_100..2_200);
    write_file(&root.join("forms.jsonl"), "{\"id\":7,\"form\":1}\n{\"id\":2150,\"form\":1}\n");
    server.run(&["import", "-c", "far", "--update", text(&root.join("forms.jsonl"))]);
    let far = server.client().await.collection("far").versioned();
    let (_, versions) = far.get(vec![7_i64, 2_150], &[]).await.expect("two rows");
    let forms = vicinal_client::Rows::new(vec![2_150_i64, 2_151]).column("form", vec![2_i64, 2]);
    let written = far.update(forms, vec![versions[1].clone(); 2]).await.expect("an answer");
    assert_eq!(written.missing, [1]);
    let expected = answers(&server, root);
    let version = server.client().await.stats().await.expect("figures").version;
    server.kill();
    if std::env::var_os("UPDATE").is_some() && std::env::var_os("BINARY").is_some() {
        let golden = Path::new(GOLDEN).join(version).join("far");
        copy(setup.data(), &golden.join("data"));
        copy(&root.join("store"), &golden.join("store"));
        write_file(&golden.join("answers.txt"), expected.clone());
    }
    assert_eq!(answers(&setup.start(), root), expected);
}
