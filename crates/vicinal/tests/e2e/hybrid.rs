//! Words, sparse vectors and trees, from the command line and from the Rust client.

mod client;
mod lists;
mod pages;
mod ranking;

use crate::process::{Server, Setup, write_file};
use serde_json::{Value, json};
use tempfile::TempDir;

const DECLARATION: &str = "\
collection: c
vectors:
  - { name: v, dimension: 2, metric: l2 }
  - { name: s, sparse: true, nullable: true, element: f16 }
columns:
  - { name: body, type: string }
  - { name: tags, type: array<string>, default: [] }
";

const TEXTS: &str = "\
texts:
  - { name: code, columns: [body], split: code, accents: keep, positions: false, k1: 0.9, b: 0.4 }
  - { name: text, columns: { tags: 2, body: 1 }, language: english }
default_text: text
";

const ROWS: &str = r#"{"id":1,"v":[1,0],"s":{"7":0.1,"4294967295":2},"body":"Dogs at play"}
{"id":2,"v":[2,0],"s":{"indices":[7],"values":[3]},"body":"a dog sleeps all day long"}
{"id":3,"v":[3,0],"s":{},"body":"向量数据库","tags":["x","cats"]}
{"id":4,"v":[4,0],"body":""}
"#;

struct Desk {
    server: Server,
    folder: TempDir,
}

impl Desk {
    fn new() -> Self {
        let folder = tempfile::tempdir().expect("a directory");
        let store = folder.path().join("snapshots");
        Self {
            server: Setup::new(folder.path()).with("SNAPSHOTS__STORE", store.display()).start(),
            folder,
        }
    }

    fn loaded() -> Self {
        let desk = Self::new();
        desk.put("c.yaml", &format!("{DECLARATION}{TEXTS}")).run("apply -f c.yaml");
        desk.put("c.jsonl", ROWS).run("import -c c c.jsonl");
        desk
    }

    fn put(&self, name: &str, text: &str) -> &Self {
        write_file(&self.folder.path().join(name), text);
        self
    }

    /// Runs a command line in which `~` is a space within an argument.
    fn outcome(&self, line: &str) -> Result<String, String> {
        let words: Vec<_> = line.split(' ').map(|word| word.replace('~', " ")).collect();
        let mut command =
            self.server.command(&words.iter().map(String::as_str).collect::<Vec<_>>());
        let output = command.current_dir(self.folder.path()).output().expect("it starts");
        let text = |bytes| String::from_utf8(bytes).expect("UTF-8");
        if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) }
    }

    #[track_caller]
    fn run(&self, line: &str) -> String {
        self.outcome(line).expect(line)
    }

    #[track_caller]
    fn shows(&self, line: &str, words: &str) {
        let shown = self.run(line);
        assert!(shown.contains(words), "{line}: {shown}");
    }

    #[track_caller]
    fn refuses(&self, line: &str, words: &str) {
        let error = self.outcome(line).expect_err(line);
        assert!(error.contains(words), "{line}: {error}");
    }

    #[track_caller]
    fn json(&self, line: &str) -> Vec<Value> {
        self.run(&format!("{line} --json"))
            .lines()
            .map(|line| serde_json::from_str(line).expect("JSON"))
            .collect()
    }

    #[track_caller]
    fn finds(&self, flags: &str, ids: &[i64]) {
        let hits = self.json(&format!("search -c c {flags}"));
        assert_eq!(hits.iter().map(|hit| hit["id"].clone()).collect::<Vec<_>>(), ids, "{flags}");
    }
}

#[test]
fn flags_search_by_words_sparse_vectors_and_both() {
    let desk = Desk::loaded();
    desk.finds("--text dog", &[1, 2]);
    desk.finds("--text dog --all", &[1, 2]);
    desk.finds("--text dog --text-index code", &[2]);
    desk.finds("--text -play~dog", &[1, 2]);
    desk.finds("--text -play~dog --syntax", &[2]);
    desk.finds("--text dog~day --all-words", &[2]);
    desk.finds("--text dog~day~no --min-words 2", &[2]);
    desk.finds("--text ?", &[]);
    desk.finds("--sparse 7:1", &[2, 1]);
    desk.finds("--id 1 --vector-column s", &[1, 2]);
    desk.finds("--text cat --vector 0,0", &[3, 1, 2, 4]);
    desk.finds("--text dog --id 4 --fuse min_max --text-weight 0.1 -k 1", &[4]);
    desk.finds("--text cat --sparse 7:1 --id 4 --depth 1", &[2, 3, 4]);
    let hits = desk.json("search -c c --text cat --id 1 --highlight");
    assert_eq!(hits[0]["stages"]["v"], json!({ "score": 4.0, "rank": 3 }));
    assert_eq!(hits[0]["highlights"], json!([{ "column": "tags", "item": 1, "ranges": [[0, 4]] }]));
    assert_eq!(hits[1]["stages"]["text"], Value::Null);
    desk.shows("search -c c --text cat --id 1", "4.0000 #3");
    desk.shows("search -c c --text cat --highlight", "[x,«cats»]");
    desk.refuses("search -c c --text cat --fuse dbsf", "two rankings");
    desk.refuses("search -c c --id 1 --syntax", "--text");
    assert_eq!(desk.json("analyze -c c -Running")[0]["word"], "run");

    desk.run("update -c c 4 --set s={7:9}");
    desk.run("update -c c --filter id=2 --set s=null");
    desk.finds("--sparse 7:1", &[4, 1]);
    desk.shows("get -c c 4 --columns s", "{7:9.0}");
}

#[test]
fn a_tree_is_read_from_a_file_and_explained() {
    let desk = Desk::loaded();
    let tree = "\
id: 4
inputs:
  - fuse: rrf
    rrf_k: 10
    inputs:
      - { text: cats and dogs, name: bm25, filter: 'id > {n}', params: { n: 1 } }
      - { sparse: { 7: 1 }, depth: 1, weight: 2 }
";
    desk.put("t.yaml", tree).finds("--query t.yaml", &[3, 2]);
    let plan = desk.json("explain -c c --query t.yaml --why 3").remove(0);
    let (words, sparse) = (&plan["stages"][0], &plan["stages"][1]);
    assert_eq!([&words["why"]["rank"], &sparse["why"]["rank"]], [&json!(1), &Value::Null]);
    assert!(
        words["words"].as_array().unwrap().iter().any(|of| of["word"] == "dog" && of["df"] == 2)
    );
    desk.shows("explain -c c --query t.yaml", "\n     bm25");
    desk.shows("explain -c c --text dog --why 3", "is dropped");
    desk.shows("explain -c c --id 1 --why 3", "has rank 3");
    for (tree, reason) in [
        ("{ text: a, id: 1 }", "exactly one of"),
        ("{ fuse: rrf, inputs: [{ id: 1, syntax: true }] }", "inputs[0]: `index`,"),
        ("text: a\nwieght: 2", "line 2"),
    ] {
        desk.put("t.yaml", tree).refuses("search -c c --query t.yaml", reason);
    }
}

#[test]
fn an_export_gives_the_same_collection_in_every_format() {
    let desk = Desk::loaded();
    let all = |database: &str| {
        let described = desk.json(&format!("describe -c c --database {database}")).remove(0);
        let read = |line| desk.json(&format!("{line} -c c --columns ** --database {database}"));
        json!([described["texts"], described["sparse"], read("scroll"), read("search --text dog")])
    };
    for format in ["parquet", "csv", "jsonl"] {
        desk.run(&format!("export -c c e.{format} --declaration e.yaml --overwrite"));
        if format != "parquet" {
            desk.run(&format!("apply -f e.yaml --database {format}"));
        }
        desk.run(&format!("import -c c e.{format} --database {format}"));
        assert_eq!(all(format), all("default"), "{format}");
    }
    desk.shows("apply -f e.yaml", "is as declared");
    let again = desk.json("import -c c c.jsonl").remove(0);
    assert_eq!([&again["already_there"], &again["other_vectors"]], [4, 0]);
}

#[test]
fn a_file_drops_text_indexes_only_if_it_says_so() {
    let desk = Desk::loaded();
    desk.put("c.yaml", DECLARATION).shows("apply -f c.yaml", "is as declared");
    desk.put("c.yaml", &format!("{DECLARATION}texts: []")).run("apply -f c.yaml");
    desk.refuses("search -c c --text dog", "text index");
    desk.run("import -c c c.jsonl --text body");
    desk.finds("--text dog", &[2]);
    desk.put("c.yaml", &DECLARATION.replace("- { name: s,", "#"))
        .refuses("apply -f c.yaml", "drop");
    desk.run("apply -f c.yaml --drop-columns");
    assert_eq!(desk.json("describe -c c")[0]["sparse"], json!([]));
}

#[test]
fn a_collection_needs_no_vectors() {
    let desk = Desk::new();
    desk.put("a.csv", "title,body\nDogs,they bark\nCats,they flee dogs\n");
    for new_rows in [2, 0] {
        assert_eq!(
            desk.json("import -c c a.csv --text title=3,body --language EN --wait-indexed")[0]["rows"],
            new_rows
        );
    }
    desk.finds("--text dog", &[0, 1]);
    desk.refuses("import -c c a.csv --text body", "--text title=3 --language english");
    desk.put("b.csv", "title,body\nBirds,they sing\n").refuses("import -c c b.csv", "--append");
    desk.run("import -c c b.csv --append");
    desk.finds("--text bird", &[2]);
    desk.shows("describe -c c", "title × 3, body");
    desk.run("export -c c c.parquet");
    desk.shows("import -c copy c.parquet", "rows 3");
    desk.put("q.csv", "vector\n\"[1, 2]\"\n");
    for line in ["search -c c --id 1", "tune -c c", "bench load -c c --query q.csv"] {
        desk.refuses(line, "needs dense vectors");
    }
}

#[test]
fn sparse_vectors_are_found_among_named_vectors_and_as_pairs() {
    let desk = Desk::new();
    let point = r#"{"id":1,"vector":{"s":{"indices":[5],"values":[1]}}}"#;
    desk.put("a.jsonl", point).run("import -c c a.jsonl --sparse vector.s=s");
    desk.put("a.jsonl", &point.replace('1', "2")).run("import -c c a.jsonl");
    desk.put("b.jsonl", "{\"vec\":[[5,3],[6,1]]}\n{\"vec\":[[6,1]]}\n");
    desk.run("import -c c b.jsonl --sparse vec=s --append");
    desk.finds("--id 1", &[3, 2, 1]);
}

#[test]
fn a_restored_snapshot_gives_the_same_scores() {
    let desk = Desk::loaded();
    let created = desk.json("snapshot create -c c").remove(0);
    let id = created["snapshot"].as_str().unwrap();
    desk.run(&format!("snapshot verify {id}"));
    desk.run(&format!("snapshot restore {id} -c c --into back"));
    let [first, back] = ["c", "back"].map(|name| {
        desk.json(&format!("search -c {name} --text dog~cat --sparse 7:1 --columns **"))
    });
    assert_eq!((back.len(), back), (3, first));
}
