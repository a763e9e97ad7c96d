//! `vicinal changes`, and `vicinal sync` between two servers.

mod afterwards;
mod following;
mod naming;
mod role;

use crate::embed::mock::Mock;
use crate::export::everything;
use crate::history::{load, load_expired, say};
use crate::process::{Server, Setup, json_of, write_file};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The standby has no model, so a write that needed one would fail.
struct Pair {
    primary: Server,
    standby: Server,
    folder: tempfile::TempDir,
    _model: Mock,
}

impl Pair {
    fn start() -> Self {
        let (folder, model) = (tempfile::tempdir().expect("a directory"), Mock::start());
        let [primary, standby] = ["a", "b"].map(|name| folder.path().join(name)).map(|home| {
            let setup = Setup::new(&home).with("TIERING__STORE", home.join("store").display());
            // The default is a sparse file of gigabytes, and a test copies the directory.
            let setup = setup.with("TIERING__L2_BYTES", 32 << 20);
            setup.with("SNAPSHOTS__STORE", folder.path().join("snapshots").display())
        });
        let primary =
            primary.with("MODELS__MINI__URL", model.url()).with("MODELS__MINI__MODEL", "M");
        Self { primary: primary.start(), standby: standby.start(), folder, _model: model }
    }

    /// Starts the primary again, from the directory of this name.
    fn with_primary_from(self, name: &str) -> Self {
        self.primary.stop();
        Self { primary: Setup::new(&self.folder.path().join(name)).start(), ..self }
    }

    fn source(&self) -> String {
        format!("--from vicinal://{}", self.primary.address())
    }

    /// Like [`sync`](Self::sync), with the role in place of the file.
    #[track_caller]
    fn follow(&self, flags: &str, words: &[&str]) -> String {
        tells(&self.standby, &format!("sync {} --standby {flags}", self.source()), words)
    }

    fn path(&self, name: &str) -> String {
        self.folder.path().join(name).display().to_string()
    }

    /// Runs lines on the primary.
    #[track_caller]
    fn run(&self, lines: &str) {
        lines.split("; ").for_each(|line| drop(say(&self.primary, line)));
    }

    fn with_file(&self, line: &str, name: &str, text: &str) {
        write_file(self.path(name).as_ref(), text);
        self.run(&format!("{line} {}", self.path(name)));
    }

    /// Asserts that a sync prints these words, and fails if they say so.
    #[track_caller]
    fn sync(&self, flags: &str, words: &[&str]) -> String {
        let line = format!("sync {} --state {} {flags}", self.source(), self.path("state"));
        tells(&self.standby, &line, words)
    }

    #[track_caller]
    fn assert_same(&self, names: &[&str]) {
        names.iter().for_each(|name| {
            assert!(rows(&self.primary, name) == rows(&self.standby, name), "{name}")
        });
        self.sync("--check", &[]);
    }
}

/// Asserts that a line prints these words, and fails if they say so.
#[track_caller]
pub(crate) fn tells(server: &Server, line: &str, words: &[&str]) -> String {
    let output = server.command(&Vec::from_iter(line.split(' '))).output().expect("it starts");
    let text = String::from_utf8([output.stdout, output.stderr].concat()).expect("UTF-8");
    assert_eq!(output.status.success(), !words.contains(&"error"), "{line}: {text}");
    assert!(words.iter().all(|word| text.contains(word)), "{line}: {words:?} in {text}");
    text
}

/// All rows, in a form that does not depend on the order of rows or columns.
pub(crate) fn rows(server: &Server, name: &str) -> BTreeSet<String> {
    let sorted = |line| serde_json::from_str::<std::collections::BTreeMap<String, Value>>(line);
    let all = server.run(&["export", "-c", name, "-", "--format", "jsonl"]);
    all.lines().map(|line| format!("{:?}", sorted(line).expect("JSON"))).collect()
}

#[test]
fn the_feed_goes_on_from_an_export_and_gives_each_change_once() {
    let pair = Pair::start();
    load(&pair.primary, pair.folder.path(), "near");
    let kept = format!("--cursor-file {}", pair.path("cursor"));
    pair.run(&format!("export -c docs {} {kept}", pair.path("docs.csv")));
    pair.run("update -c docs --key t1 1 --set n=2; update -c docs --key t1 4 --set n=99");
    pair.run("delete -c docs --key t2 2; delete -c docs --key t1 7 100");
    let read = |start: &str| {
        let line = format!("changes -c docs --key t1 --filter n<9 --columns n {start}");
        let parse = |line: &str| serde_json::from_str::<Value>(line).expect(line);
        Vec::from_iter(
            say(&pair.primary, &line).lines().map(parse).map(|of| json!([of["change"], of["row"]])),
        )
    };
    let gone = |id| json!(["deleted", {"id": id, "org": "t1"}]);
    let expected = [json!(["written", {"id": 1, "org": "t1", "n": 2}]), gone(4), gone(7)];
    assert_eq!(read(&kept), expected);
    assert!(read(&format!("{kept} --since 1h")).is_empty());
    assert_eq!(read("--since 1h")[4..], expected, "after the columns, and three inserts");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_kind_of_column_arrives_by_copy_and_by_feed_without_a_model() {
    let pair = Pair::start();
    everything::create(&pair.primary).await;
    load(&pair.primary, pair.folder.path(), "far");
    let declare = |embed: &str| {
        let multi = "{name: m, dimension: 2, element: f16, metric: cosine, multi: true}";
        let dense = format!("{{name: v, metric: cosine, nullable: true, embed: {embed}}}");
        let dense = if embed.is_empty() { "" } else { &dense };
        let columns = "shard_key: k\ncolumns: [{name: k, type: int8}, {name: t, type: string}]";
        let vectors = format!("vectors: [{{name: s, sparse: true}}, {multi}, {dense}]");
        pair.with_file("apply -f", "c.yaml", &format!("collection: c\n{columns}\n{vectors}"));
    };
    declare("");
    let row = |at| json!({"id": at / 2, "k": at % 2, "t": "a", "s": {"7": at + 1}, "m": vec![[at, 3]; at % 3 + 1]});
    let lines = String::from_iter((0..200).map(|at| format!("{}\n", row(at))));
    pair.with_file("import -c c", "c.jsonl", &lines);
    // These rows have texts and no vectors.
    declare("{model: mini, from: t}");
    pair.sync("--once", &["3 collections are in step"]);
    pair.assert_same(&["all", "docs", "c"]);
    pair.run(
        "update -c all --filter true --set seven=2; update -c all --filter bool --set seven=3",
    );
    pair.run("update -c c --filter id<9 --set t=b; delete -c c --filter id=3");
    pair.run("update -c docs --filter n<900 --set body=x; tenants -c docs --drop t2 --yes");
    assert!(!pair.sync("--once", &[]).contains("reading"));
    pair.assert_same(&["all", "docs", "c"]);
    assert_eq!(json_of(&pair.standby, &["describe", "-c", "docs"])["tier"], "far");
}

#[test]
fn names_and_columns_are_followed_and_what_is_dropped_is_kept() {
    let pair = Pair::start();
    let make = |name, n| {
        pair.with_file(
            &format!("import --metric l2 -c {name}"),
            "r.csv",
            &format!("id,n,vector\n1,{n},[1 2]"),
        )
    };
    let declare = |columns| {
        let vectors = "vectors: [{name: vector, dimension: 2, metric: l2, index: {kind: HNSW}}]";
        let text = format!("collection: a\n{vectors}\ncolumns: [{columns}]");
        pair.with_file("apply --drop-columns -f", "a.yaml", &text);
    };
    let step = |words: &[&str]| (pair.sync("--once", words), pair.assert_same(&["a", "b"])).0;
    let kept = |said: String, name| {
        let rest = said.split_once(".kept-").and_then(|of| of.1.lines().next()).expect(&said);
        rows(&pair.standby, &format!("{name}.kept-{rest}"))
    };
    [("a", 5), ("b", 6), ("c --database other", 7)].into_iter().for_each(|(name, n)| make(name, n));
    pair.run("alias set live a; databases create empty");
    step(&[]);
    assert!(say(&pair.standby, "databases list").contains("empty"));
    pair.run("rename -c a x; rename -c b a; rename -c x b; drop -c c --database other -y");
    assert!(!step(&[]).contains("reading"));
    pair.sync("--check", &["other/c: only on the standby"]);

    let [a, b] = ["a", "b"].map(|name| rows(&pair.primary, name));
    pair.run("drop -c b -y");
    make("b", 8);
    assert_eq!(kept(step(&[]), "b"), b);
    declare("{name: m, type: int8, default: 1}");
    pair.run("update -c a 1 --set m=2");
    assert_eq!(kept(step(&[]), "a"), a);
    ["", "{name: m, type: int8, default: 1}"].into_iter().for_each(declare);
    step(&["1 rows written"]);
    ["", "{name: m, type: string, default: x}"].into_iter().for_each(declare);
    pair.run("drop -c b -y; alias set b a");
    step(&["copied anew"]);
}

#[test]
fn it_goes_on_from_a_snapshot_mends_differences_and_guards_foreign_rows() {
    let pair = Pair::start();
    load(&pair.primary, pair.folder.path(), "near");
    let taken = json_of(&pair.primary, &["snapshot", "create"]);
    let id = taken["snapshot"].as_str().expect("an id");
    say(&pair.standby, &format!("snapshot restore {id}"));
    pair.run("delete -c docs --key t0 0");
    pair.sync(&format!("--once -A {}", pair.primary.address()), &["error", "same cluster"]);
    pair.sync("--once", &["error", "3000 rows", "--overwrite"]);
    assert!(!pair.sync(&format!("--once --snapshot {id}"), &[]).contains("reading"));
    pair.assert_same(&["docs"]);

    say(&pair.standby, "delete -c docs --key t1 1 4");
    say(&pair.standby, "update -c docs --key t2 2 --set n=0");
    pair.run("delete -c docs --key t0 3 6 9");
    pair.sync("--check", &["error", "2993 rows equal, 1 different, 2 missing, 3 surplus"]);
    pair.sync("--repair", &["3 rows written, 3 deleted"]);
    pair.run("delete -c docs --key t1 7; erase -c docs -y");
    // The ids of erased rows are only in memory.
    let pair = pair.with_primary_from("a");
    let said = pair.sync("--once", &["all rows are compared", "0 rows written, 1 deleted"]);
    assert!(!said.contains("is cloned"), "no new clone has the erased row: {said}");

    let pair = Pair { primary: pair.standby, standby: pair.primary, ..pair };
    pair.run("delete -c docs --key t1 1");
    pair.sync("--once --overwrite", &["error", "another primary"]);
    write_file(pair.path("state").as_ref(), r#"{"clusters": [], "copies": {}}"#);
    pair.sync("--once --overwrite", &["0 rows written, 1 deleted"]);
    pair.assert_same(&["docs"]);

    let key = pair.path("key");
    pair.run(&format!("keys create root --role admin --out {key}"));
    pair.sync(&format!("--once --key-file {key}"), &["error"]);
    pair.sync(&format!("--once --from-key-file {key}"), &[]);
    assert!(
        !pair.standby.fails(&["sync", "--check", "--from", "vicinal://a:hush@"]).contains("hush")
    );
}

/// The rows of the clone that a sync has named.
fn kept_rows(pair: &Pair, said: &str) -> BTreeSet<String> {
    let name = said.split_once("stay in default/").and_then(|(_, rest)| rest.lines().next());
    rows(&pair.standby, name.expect(said))
}

#[test]
fn a_clone_keeps_the_rows_that_coming_back_takes_away() {
    for difference in ["delete -c docs --filter n>500", "update -c docs --key t1 1 --set n=0"] {
        let pair = Pair::start();
        load(&pair.standby, pair.folder.path(), "near");
        load(&pair.primary, pair.folder.path(), "near");
        pair.run(difference);
        let only_copy = rows(&pair.standby, "docs");
        assert!(kept_rows(&pair, &pair.sync("--once --overwrite", &[])) == only_copy);
        pair.assert_same(&["docs"]);
        assert!(!pair.sync("--repair", &["0 rows written"]).contains("kept"));
    }
}

#[test]
fn a_clone_keeps_the_writes_that_the_primary_has_lost() {
    let pair = Pair::start();
    load(&pair.primary, pair.folder.path(), "near");
    let [newer, older] = ["a", "older"].map(|name| Setup::new(&pair.folder.path().join(name)));
    pair.primary.stop();
    crate::golden::copy(newer.data(), older.data());
    let pair = Pair { primary: newer.start(), ..pair };
    pair.run("update -c docs --filter n<9 --set body=late");
    pair.sync("--once", &[]);
    let only_copy = rows(&pair.standby, "docs");
    pair.primary.stop();
    let pair = Pair { primary: older.start(), ..pair };
    assert!(kept_rows(&pair, &pair.sync("--once", &["another history"])) == only_copy);
}

#[test]
fn a_primary_with_early_acknowledgements_passes_the_check_after_coming_back() {
    let pair = Pair::start();
    load_expired(&pair.standby, pair.folder.path(), "replication: async");
    load_expired(&pair.primary, pair.folder.path(), "");
    pair.sync("--once --overwrite", &[]);
    pair.sync("--check", &["2 rows equal", "not compared: users"]);
}

#[test]
fn a_key_with_a_row_rule_is_refused_and_a_narrow_one_is_named() {
    let pair = Pair::start();
    load_expired(&pair.primary, pair.folder.path(), "");
    let root = pair.path("root");
    let key = pair.path("key");
    pair.run(&format!("keys create root --role admin --out {root}"));
    pair.run(&format!("roles grant some read --on brief --rows org='a' --key-file {root}"));
    pair.run(&format!("keys create some --role some --out {key} --key-file {root}"));
    for aim in ["--once", "--check"] {
        pair.sync(&format!("{aim} --from-key-file {key}"), &["error", "row rule", "default/brief"]);
    }
    pair.run(&format!("roles grant some read --on default/* --key-file {root}"));
    pair.sync(&format!("--once --from-key-file {key}"), &[]);
    pair.sync(&format!("--check --from-key-file {key}"), &["2 rows equal", "key may not read"]);
}

#[test]
fn a_check_claims_nothing_about_collections_that_a_key_may_not_read() {
    let pair = Pair::start();
    load_expired(&pair.primary, pair.folder.path(), "");
    pair.run("clone -c brief --into unseen");
    pair.sync("--once", &[]);
    let keys_of = |server: &Server, site: &str| {
        let [root, narrow] = ["root", "narrow"].map(|name| pair.path(&format!("{site}-{name}")));
        say(server, &format!("keys create root --role admin --out {root}"));
        say(server, &format!("roles grant some manage --on brief --key-file {root}"));
        say(server, &format!("keys create narrow --role some --out {narrow} --key-file {root}"));
        [root, narrow]
    };
    let [primary_root, primary_narrow] = keys_of(&pair.primary, "primary");
    let [standby_root, standby_narrow] = keys_of(&pair.standby, "standby");

    let flags = format!("--check --from-key-file {primary_narrow} --key-file {standby_root}");
    let said = pair.sync(&flags, &["2 rows equal", "the primary's key may not read"]);
    assert!(!said.contains("only on the standby"), "{said}");

    let flags = format!("--check --from-key-file {primary_root} --key-file {standby_narrow}");
    let said = pair.sync(&flags, &["error", "unseen: not compared, since the standby's key"]);
    assert!(!said.contains("lacks it"), "{said}");
}
