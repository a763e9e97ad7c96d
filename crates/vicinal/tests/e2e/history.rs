//! Undo, undrop, clones and erasure, by the commands that people paste.

mod erasure;
mod undo;

use crate::process::{Server, Setup, json_of, names, until, write_file};
use std::path::Path;

/// Only the rows to be erased have this word, and this number in their vectors.
pub(crate) const SECRET: &str = "qzxjkvwpfhgbymdlu";
pub(crate) const MARK: f32 = 1234.567;

/// Runs a line that must succeed, and gives all that it printed.
#[track_caller]
pub(crate) fn say(server: &Server, line: &str) -> String {
    let output = server.command(&Vec::from_iter(line.split(' '))).output().expect("it starts");
    let text = String::from_utf8([output.stdout, output.stderr].concat()).expect("UTF-8");
    assert!(output.status.success(), "{line}: {text}");
    text
}

/// Runs the command that another one has offered.
#[track_caller]
pub(crate) fn paste(server: &Server, said: &str) -> String {
    say(server, said.rsplit_once(": vicinal ").expect(said).1.trim())
}

/// Makes `docs` with 3,000 indexed rows of three tenants. Row 7, of `t1`, is a secret.
pub(crate) fn load(server: &Server, folder: &Path, tier: &str) {
    let file = folder.join("docs.yaml");
    let columns =
        "columns: [{name: org, type: string}, {name: body, type: string}, {name: n, type: int64}]";
    let vectors = "vectors: [{name: vector, dimension: 4, metric: l2, index: {kind: HNSW}}]";
    let rest = "texts: [{name: text, columns: [body]}]\nshard_key: org\nshards: 2";
    write_file(&file, format!("collection: docs\ntier: {tier}\n{columns}\n{vectors}\n{rest}\n"));
    say(server, &format!("apply -f {}", file.display()));
    import(server, folder, 0..3_000);
    say(server, "flush -c docs --wait-indexed");
}

fn import(server: &Server, folder: &Path, ids: std::ops::Range<u32>) {
    let rows = String::from_iter(ids.map(|id| match id % 3_000 {
        7 => format!("{id},t1,{SECRET},-1,[{MARK} {MARK} 0 0]\n"),
        n => format!("{id},t{},note {n},{n},[{n} {} {} 1]\n", n % 3, n % 17, n % 29),
    }));
    write_file(&folder.join("rows.csv"), format!("id,org,body,n,vector\n{rows}"));
    say(server, &format!("import -c docs {}", folder.join("rows.csv").display()));
}

/// Makes `brief` with a `ttl`. Tenants `a` and `b` each have a live row and an expired one. That of `a` is a secret.
pub(crate) fn load_expired(server: &Server, folder: &Path, settings: &str) {
    declare_brief(server, folder, &format!("ttl: {{column: until}}\n{settings}"));
    let file = folder.join("brief.csv");
    let expired = format!("1,a,{SECRET},2020-01-01,[{MARK} {MARK}]\n2,b,x,2020-01-01,[1 1]");
    let live = "3,a,x,2200-01-01,[1 2]\n4,b,x,2200-01-01,[1 3]";
    write_file(&file, format!("id,org,body,until,vector\n{expired}\n{live}\n"));
    say(server, &format!("import -c brief {}", file.display()));
}

fn declare_brief(server: &Server, folder: &Path, settings: &str) {
    let file = folder.join("brief.yaml");
    let columns =
        "{name: org, type: string}, {name: body, type: string}, {name: until, type: timestamp}";
    let rest = "vectors: [{name: vector, dimension: 2, metric: l2}]\nshard_key: org\nshards: 2";
    write_file(&file, format!("collection: brief\ncolumns: [{columns}]\n{rest}\n{settings}\n"));
    say(server, &format!("apply -f {}", file.display()));
}

/// A server, and a folder for the files that it is given.
struct Desk {
    server: Server,
    setup: Setup,
    folder: tempfile::TempDir,
}

impl Desk {
    fn start(tune: impl FnOnce(Setup) -> Setup) -> Self {
        let folder = tempfile::tempdir().expect("a directory");
        let setup = tune(Setup::new(folder.path()));
        Self { server: setup.start(), setup, folder }
    }

    fn loaded(tune: impl FnOnce(Setup) -> Setup) -> Self {
        let desk = Self::start(tune);
        load(&desk.server, desk.folder.path(), "near");
        desk
    }

    /// Runs a line that must succeed, and print these words.
    #[track_caller]
    fn says(&self, line: &str, words: &[&str]) -> String {
        let said = say(&self.server, line);
        assert!(words.iter().all(|word| said.contains(word)), "{line}: {words:?} in {said}");
        said
    }

    fn count(&self, name: &str) -> u64 {
        self.server.run(&["count", "-c", name]).trim().parse().expect("a number")
    }
}

/// All rows with their vectors, and the answers of two searches.
pub(crate) fn contents(server: &Server, name: &str) -> String {
    let rows = "scroll --order-by n -n 4000 --columns n,body,vector";
    let asked = [rows, "search --vector 40.3,2,3,1", "search --text 99"];
    asked
        .map(|line| server.run(&Vec::from_iter(line.split(' ').chain(["--json", "-c", name]))))
        .concat()
}

/// The vector indexes that a server has built, once `docs` has all of its own.
pub(crate) fn builds(server: &Server) -> u64 {
    say(server, "flush -c docs --wait-indexed");
    let (_, page) = server.http("/metrics");
    let count = page.lines().find_map(|line| line.strip_prefix("vicinal_index_builds_total "));
    count.map_or(0, |count| count.parse().expect("a count"))
}

pub(crate) fn holders(path: &Path, needle: &[u8]) -> Vec<String> {
    if path.is_dir() {
        return names(path).iter().flat_map(|name| holders(&path.join(name), needle)).collect();
    }
    let bytes = std::fs::read(path).unwrap_or_default();
    let has_it = bytes.contains(&needle[0]) && bytes.windows(needle.len()).any(|it| it == needle);
    Vec::from_iter(has_it.then(|| path.display().to_string()))
}

/// Checks that each folder has the secrets before the commands, and none after them.
#[track_caller]
pub(crate) fn check_erased(server: &Server, folders: &[&Path], lines: &[&str]) {
    let needles = [SECRET.as_bytes().to_vec(), MARK.to_le_bytes().repeat(2)];
    let found = || folders.iter().flat_map(|at| needles.iter().map(|needle| holders(at, needle)));
    let (last, first) = lines.split_last().expect("a command");
    first.iter().for_each(|line| drop(say(server, line)));
    assert!(found().all(|files| !files.is_empty()), "before {last}");
    say(server, last);
    assert_eq!(Vec::from_iter(found().flatten()), [""; 0], "after {last}");
}

#[test]
fn each_slip_prints_its_way_back_and_a_drop_outlasts_a_kill_71() {
    let folder = tempfile::tempdir().expect("a directory");
    let setup = Setup::new(folder.path());
    let server = setup.start();
    load(&server, folder.path(), "near");
    assert!(builds(&server) > 0);
    let (before, dropped) = (contents(&server, "docs"), say(&server, "drop -c docs -y"));
    server.kill();
    let server = setup.start();
    paste(&server, &dropped);
    assert!(contents(&server, "docs") == before);
    assert_eq!(builds(&server), 0);

    for slip in
        ["delete --filter n<500", "update --filter n>9 --set body=x", "tenants --drop t2 -y"]
    {
        let undone = paste(&server, &say(&server, &format!("{slip} -c docs")));
        assert!(contents(&server, "docs") == before, "{slip}");
        paste(&server, &paste(&server, &undone));
    }
    assert!(say(&server, "history").lines().all(|line| line.len() <= 80));
    let counted = say(&server, "undo -c docs --since 1h --key t0 --filter n<30 --dry-run");
    assert!(counted.contains(" 10 removed"), "{counted}");
    paste(&server, &say(&server, "drop -c docs --column n -y"));
    assert!(contents(&server, "docs_before") == before);
    assert!(say(&server, "verify -c docs").contains("good"));
    let locked = server.fails(&["verify", "--data-dir", &setup.data().display().to_string()]);
    assert!(locked.contains("verify -c"), "{locked}");
    assert!(server.fails(&["erase", "-c", "docs"]).contains("add --yes"));

    say(&server, "drop -c docs_before --erase -y");

    let file = holders(&setup.data().join("groups"), SECRET.as_bytes())
        .into_iter()
        .find(|it| it.ends_with(".rows"));
    let file = std::fs::File::options().write(true).open(file.expect("a segment")).expect("a file");
    std::os::unix::fs::FileExt::write_all_at(&file, b"damage", 0).expect("a write");
    assert!(server.fails(&["verify", "-c", "docs"]).contains("problem"));
}

#[test]
fn no_file_has_an_erased_row_71() {
    for tier in ["near", "far"] {
        let [folder, inputs] = [(); 2].map(|()| tempfile::tempdir().expect("a directory"));
        let setup = Setup::new(folder.path()).with("TIERING__L2_BYTES", 32 << 20);
        let server = setup.with("TIERING__STORE", folder.path().join("store").display()).start();
        load(&server, inputs.path(), tier);
        if tier == "far" {
            say(&server, "warm -c docs");
            for place in ["store", "data/cache"].map(|name| folder.path().join(name)) {
                until("a far vector", || holders(&place, &MARK.to_le_bytes().repeat(2)).pop());
            }
        }
        for last in ["erase -c docs --key t1 -y", "erase -c docs -y", "drop -c docs --erase -y"] {
            assert!(json_of(&server, &["describe", "-c", "docs"])["rows"].as_u64() >= Some(2_999));
            // One secret is in a sealed segment, and one only in the log.
            import(&server, inputs.path(), 0..10);
            say(&server, "flush -c docs --wait-indexed");
            import(&server, inputs.path(), 3_007..3_008);
            check_erased(&server, &[folder.path()], &["delete -c docs --filter n<0", last]);
        }
        server.fails(&["undrop", "-c", "docs"]);
    }
}
