//! Data directories that released versions wrote, opened by this one.
//!
//! Each directory holds one of everything that can be stored, in the state left by a kill. It comes
//! with the answers that its version gave. `crates/vicinal/tests/golden/README.md` says how to make
//! one.

mod answers;
mod cursors;
mod documents;
mod far;
mod formats;
mod graphs;
mod life;
mod member;
mod names;
mod notes;
mod past;
mod paths;
mod ranking;
mod retries;
mod stand_ins;
mod tenants;
mod words;

use crate::kinds::compare_slowly;
use crate::process::{Server, Setup, names, vicinal, write_file};
use answers::answers;
use life::{check_snapshot, go_on, insert_once, live};
use std::path::{Path, PathBuf};
use vicinal_storage::{Disk as _, FileDisk};

/// A folder for each version.
const GOLDEN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden");

/// Assumed nanoseconds per row comparison, high enough that the planner always uses the index.
const COMPARING_NANOS: f64 = 100_000.0;

fn versions() -> Vec<String> {
    let versions: Vec<_> =
        names(Path::new(GOLDEN)).into_iter().filter(|name| name != "README.md").collect();
    assert!(!versions.is_empty(), "there are no released versions in {GOLDEN}");
    versions
}

/// The folders of this name, in the releases that have one.
fn folders(name: &str) -> Vec<PathBuf> {
    let folders = versions().into_iter().map(|version| Path::new(GOLDEN).join(version).join(name));
    let folders: Vec<_> = folders.filter(|folder| folder.exists()).collect();
    assert!(!folders.is_empty(), "no release in {GOLDEN} has the folder {name}");
    folders
}

/// Starts a server on each release's folder `name`, and expects its answers. No index may be built
/// anew. `then` goes on with each server.
fn check_released(
    name: &str,
    setup: fn(&Path) -> Setup,
    answers: fn(&Server) -> String,
    then: fn(&Server),
) {
    for folder in folders(name) {
        let directory = tempfile::tempdir().expect("a directory");
        let setup = setup(directory.path());
        copy(&folder.join("data"), setup.data());
        compare_slowly(setup.data(), COMPARING_NANOS);
        let server = setup.start();
        let expected = std::fs::read_to_string(folder.join("answers.txt")).expect("a text");
        assert_eq!(answers(&server), expected);
        let (_, page) = server.http("/metrics");
        for built in ["\nvicinal_index_builds_total", "vicinal_scalar_index_build_seconds_count"] {
            // Postings of an earlier analysis are built anew.
            assert!(
                !page.contains(built) || name == "words" && built.contains("scalar"),
                "{built}"
            );
        }
        then(&server);
    }
}

/// Kills a server. If a release's directories are being made, its data becomes the folder `name`.
async fn kill_and_keep(server: Server, setup: &Setup, name: &str, answers: &str) {
    let version = server.client().await.stats().await.expect("figures").version;
    server.kill();
    if std::env::var_os("UPDATE").is_some() && std::env::var_os("BINARY").is_some() {
        let golden = Path::new(GOLDEN).join(version).join(name);
        copy(setup.data(), &golden.join("data"));
        write_file(&golden.join("answers.txt"), answers);
    }
}

/// A server with merging disabled, so that files stay as they were written.
fn setup(directory: &Path) -> Setup {
    let setup = Setup::new(directory);
    setup.with("FLUSH__COMPACTION", false).with("SEARCH__PROFILE_MACHINE", true)
}

/// Like `setup`, on a copy of the data that `version` wrote.
fn copied(version: &str, directory: &Path) -> Setup {
    let setup = setup(directory);
    copy(&Path::new(GOLDEN).join(version).join("data"), setup.data());
    compare_slowly(setup.data(), COMPARING_NANOS);
    setup
}

pub(crate) fn copy(from: &Path, to: &Path) {
    FileDisk.create_dir_all(to).expect("a directory");
    for name in names(from) {
        let (from, to) = (from.join(&name), to.join(&name));
        if from.is_dir() {
            copy(&from, &to);
        } else {
            std::fs::copy(&from, &to).expect("a copy");
        }
    }
}

/// Whether two lines about a column agree. For cosine on 16-bit vectors, version 0.1.0 ignored the
/// effect of rounding on lengths. Those scores are off by up to 0.4 %, and near rows may swap
/// places.
fn is_same(column: &str, found: &str, expected: &str) -> bool {
    if !["f16_cosine", "bf16_cosine"].contains(&column) {
        return found == expected;
    }
    let Some((found, expected)) =
        found.strip_prefix("  nearest: ").zip(expected.strip_prefix("  nearest: "))
    else {
        return found == expected;
    };
    let hits = |line: &str| -> Vec<(String, f32)> {
        let hits = line.split(", ").map(|hit| hit.split_once(' ').expect("an id and a score"));
        let hits = hits.map(|(id, score)| (id.to_owned(), score.parse().expect("a score")));
        let mut hits: Vec<_> = hits.collect();
        hits.sort_by(|a, b| a.0.cmp(&b.0));
        hits
    };
    let (found, expected) = (hits(found), hits(expected));
    let mut pairs = found.iter().zip(&expected);
    found.len() == expected.len()
        && pairs.all(|(a, b)| a.0 == b.0 && (a.1 - b.1).abs() <= 0.0045 * b.1.abs().max(1.0))
}

/// Asserts that two texts are the same, and shows the first line that is not.
#[track_caller]
fn assert_same(found: &str, expected: &str, whose: &str) {
    let mut column = "";
    let mut lines = found.lines().zip(expected.lines());
    let differs = lines.find(|(found, expected)| {
        // A column's results follow the line with its name.
        column = expected.split_once(": xxh3 ").map_or(column, |(name, _)| name);
        !is_same(column, found, expected)
    });
    assert_eq!(differs, None, "now and {whose}");
    assert_eq!(found.lines().count(), expected.lines().count(), "lines now and {whose}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_released_versions_wrote_opens_whole_with_their_answers() {
    for version in versions() {
        let directory = tempfile::tempdir().expect("a directory");
        let setup = copied(&version, directory.path());
        let server = setup.start();
        let expected =
            std::fs::read_to_string(Path::new(GOLDEN).join(&version).join("answers.txt"));
        assert_same(&answers(&server).await, &expected.expect("a text"), &version);
        assert_eq!(insert_once(&server, 1, 0..3).await, 3, "a file remembers it");
        assert_eq!(insert_once(&server, 2, 3..5).await, 2, "the log remembers it");
        check_snapshot(&server).await;
        let (_, page) = server.http("/metrics");
        let built = page.lines().find(|line| line.starts_with("vicinal_index_builds_total"));
        assert_eq!(built, None, "{version}: an index was built anew");
        let ended = server.stop();
        let told = ended.lines.iter().find(|line| line.contains("WARN") || line.contains("ERROR"));
        assert_eq!(told, None, "{version}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_released_versions_wrote_is_written_to_closed_and_opened_again() {
    for version in versions() {
        let directory = tempfile::tempdir().expect("a directory");
        let setup = copied(&version, directory.path()).with("FLUSH__COMPACTION", true);
        let server = setup.start();
        go_on(&server, directory.path()).await;
        let expected = answers(&server).await;
        server.stop();
        let data = setup.data().display().to_string();
        let verified =
            vicinal(["verify", "--data-dir", &data]).output().expect("the binary starts");
        assert!(verified.status.success(), "{}", String::from_utf8_lossy(&verified.stderr));
        let server = setup.start();
        assert_same(&answers(&server).await, &expected, "before it was closed");
        server.stop();
    }
}

/// Also generates the golden directory of a release; see the README beside those directories.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_everything_survives_a_kill() {
    let directory = tempfile::tempdir().expect("a directory");
    let setup = setup(directory.path());
    compare_slowly(setup.data(), COMPARING_NANOS);
    let server = setup.start();
    live(&server, setup.data(), directory.path()).await;
    let expected = answers(&server).await;
    let version = server.client().await.stats().await.expect("figures").version;
    server.kill();
    let killed = directory.path().join("killed");
    copy(setup.data(), &killed);
    let server = setup.start();
    assert_same(&answers(&server).await, &expected, "before the kill");
    server.stop();
    // Require an explicit binary: a release's directory must be written by that release.
    if std::env::var_os("UPDATE").is_some() && std::env::var_os("BINARY").is_some() {
        let golden = Path::new(GOLDEN).join(version);
        copy(&killed, &golden.join("data"));
        write_file(&golden.join("answers.txt"), expected);
    }
}
