//! Every kind of stage on three shards of three nodes, held against one shard. Under a row rule, they
//! are held against a collection with only the rows that pass. Also far, in tenants and restored.

use super::rig::Rig;
use crate::embed::mock::Mock;
use crate::process::write_file;
use serde_json::{Value, json};
use std::path::Path;

const ROW_COUNT: usize = 120;

const DECLARATION: &str = "
replicas: 1
default_vector: v
vectors:
  - { name: v, dimension: 3, metric: l2, index: { kind: HNSW, dimensions: 2 } }
  - { name: e, metric: l2, embed: { model: mini, from: body } }
  - { name: m, dimension: 2, metric: ip, multi: true }
  - { name: s, sparse: true }
columns:
  - { name: body, type: string }
  - { name: org, type: string }
  - { name: lat, type: float64 }
  - { name: meta, type: json }
texts:
  - { name: text, columns: [body] }
";

const TREE: &str = "
diverse: 0.4
inputs:
  - formula: 'score + 0.01 * coalesce(late, 0) * decay(lat, 50, 10)'
    inputs:
      - fuse: min_max
        inputs: [{ about: wolves 3 }, { text: wolfes, typos: true }, { like: [2, 8], unlike: [4] }]
      - { vector: [[1, 2], [2, -1]], name: late, depth: 30 }
";

/// A `~` is a space within an argument. The ids of examples are even, like those of the rows that
/// pass the rule.
const SEARCHES: [&str; 14] = [
    "--about elephants~7 --exact",
    "--like 2 --like 40 --unlike 6 --exact",
    "--like 2 --like 40 --unlike 6 --like-method best --exact",
    "--like 2 --like 40 --like-method sum --vector-column s",
    "--multi [[1,2],[2,-1]] --exact",
    "--sparse 1:1,2:3 --min-recall 1",
    "--text elephints~wol --typos --prefix",
    "--text ele*~-7 --syntax",
    "--id 2 --exact --formula ln(1+score)*geo_distance(lat,0,50,0)",
    "--id 2 --exact --diverse 0.8",
    "--id 2 --exact --filter body~ilike~'WOL%'~and~any_item(meta,x,x.a=1~and~x.b>0)",
    "--query tree.yaml --exact",
    "--text elephants~wolves --facet meta[0].a --facet lat:50 --order-by -lat --snippets 20",
    "--text wolves --id 2 --exact --total --group-by body",
];

/// Each of its three parts leaves out rows that the other two let pass.
const FUNCTIONS: &str =
    "geo_distance(lat,0,50,0)<1.2e6~and~body~ilike~'ELE%'~and~any_item(meta,x,x.a=1~and~x.b>0)";

fn row(id: usize) -> String {
    let body = format!("{} {}", ["elephants", "wolves", "elegant wombats"][id % 3], id % 11);
    let row = json!({
        "id": id, "org": if id.is_multiple_of(2) { "a" } else { "b" }, "body": body, "lat": 30 + id % 41,
        "v": [1 + id % 7, id % 13, id % 5],
        "m": Vec::from_iter((0..=id % 3).map(|nth| [(id + nth) % 9, id * (nth + 1) % 17])),
        "s": { "indices": [id % 4, 4 + id % 3], "values": [1 + id % 19, 2] },
        "meta": [{ "a": id % 5 / 3, "b": 1 }, { "a": 1, "b": 0 }],
    });
    format!("{row}\n")
}

struct Caller<'a> {
    rig: &'a Rig,
    folder: &'a Path,
    node: usize,
    key: &'a str,
}

impl Caller<'_> {
    fn outcome(&self, line: &str) -> Result<String, String> {
        let mut command = self.rig.server(self.node).command(&[]);
        command.args(line.split(' ').map(|word| word.replace('~', " "))).current_dir(self.folder);
        if !self.key.is_empty() {
            command.env("VICINAL_KEY", self.key.trim());
        }
        let output = command.output().expect("it starts");
        let text = |bytes| String::from_utf8(bytes).expect("UTF-8");
        if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) }
    }

    #[track_caller]
    fn run(&self, line: &str) -> String {
        self.outcome(line).expect(line)
    }

    /// Half of the rows are sealed.
    fn load(&self, name: &str, shards: u32, step: usize) {
        self.load_as(name, &format!("shards: {shards}{DECLARATION}"), step);
    }

    fn load_as(&self, name: &str, declaration: &str, step: usize) {
        write_file(&self.folder.join("c.yaml"), format!("collection: {name}\n{declaration}"));
        self.run("apply -f c.yaml");
        for (ids, flag) in [(0..ROW_COUNT / 2, " --wait-indexed"), (ROW_COUNT / 2..ROW_COUNT, "")] {
            write_file(&self.folder.join("c.jsonl"), String::from_iter(ids.step_by(step).map(row)));
            self.run(&format!("import -c {name} c.jsonl{flag}"));
        }
    }

    fn search(&self, name: &str, flags: &str) -> String {
        let hits = self.run(&format!("search -c {name} {flags} -k 6 --json --columns org,m"));
        assert_eq!(
            hits.lines().filter(|line| line.contains("\"score\"")).count(),
            6,
            "{flags}: {hits}"
        );
        hits
    }
}

#[test]
fn every_stage_on_three_nodes_answers_like_one_shard_also_under_a_rule() {
    let (mock, directory) = (Mock::start(), tempfile::tempdir().expect("a directory"));
    let model = vec![("MODELS__MINI__URL", mock.url()), ("MODELS__MINI__MODEL", "Mini".to_owned())];
    let (rig, folder) = (Rig::start_with(3, model), directory.path());
    write_file(&folder.join("tree.yaml"), TREE);
    let on = |node: usize| Caller { rig: &rig, folder, node: node % 3, key: "" };
    for (node, (name, shards, step)) in
        [("spread", 3, 1), ("all", 1, 1), ("own", 1, 2)].into_iter().enumerate()
    {
        on(node).load(name, shards, step);
    }
    let plan = on(0).run("explain -c spread --query tree.yaml --analyze");
    assert_eq!(plan.matches("searches shard ").count(), 3, "{plan}");
    let mut own = Vec::new();
    for (node, flags) in SEARCHES.into_iter().enumerate() {
        assert_eq!(on(node).search("spread", flags), on(0).search("all", flags), "{flags}");
        own.push(on(0).search("own", flags));
    }

    let root = on(0).run("keys create root --role admin");
    let admin = Caller { key: &root, ..on(0) };
    admin.run("roles grant tenant read --on spread --rows upper(org)=upper({claim_org})");
    let key = admin.run("keys create a --role tenant --claim org=a");
    let tenant = |node| Caller { key: &key, ..on(node) };
    for node in 0..3 {
        let count = || tenant(node).outcome("count -c spread").ok();
        rig.until("the key on each node", || count().filter(|rows| rows.trim() == "60"));
    }
    for (node, (flags, own)) in SEARCHES.into_iter().zip(own).enumerate() {
        assert_eq!(tenant(node).search("spread", flags), own, "{flags}");
    }
    let [absent, hidden] =
        ["777", "7"].map(|id| tenant(1).outcome(&format!("search -c spread --like {id}")));
    assert_eq!(absent.expect_err("no such row").replace("777", "7"), hidden.expect_err("hidden"));

    admin.run(&format!("roles grant near read --on spread --rows {FUNCTIONS}"));
    let key = admin.run("keys create b --role near");
    let near = Caller { key: &key, ..on(2) };
    let passes = |id: &usize| (10..=30).contains(&(id % 41)) && id % 3 != 1 && id % 5 >= 3;
    let count = rig.until("the second key", || near.outcome("count -c spread").ok());
    assert_eq!(count.trim(), (0..ROW_COUNT).filter(passes).count().to_string());
    let filtered = admin.search("all", &format!("{} --filter {FUNCTIONS}", SEARCHES[4]));
    assert_eq!(near.search("spread", SEARCHES[4]), filtered);
    check_plans_of_a_plain_reader(&admin);
}

/// Without history, the merged plan has no figure that the lists of an index influence.
fn check_plans_of_a_plain_reader(admin: &Caller<'_>) {
    admin.run("roles grant plain read --on spread");
    let key = admin.run("keys create c --role plain");
    let reader = Caller { key: &key, ..*admin };
    admin.rig.until("the third key", || reader.outcome("count -c spread").ok());
    let plan = |caller: &Caller<'_>, flags: &str| {
        let text = caller.run(&format!("explain -c spread {flags} --analyze --details"));
        assert_eq!(text.matches("searches shard ").count(), 3, "{text}");
        text
    };
    let by_words = "--text wol* --syntax";
    let by_filter = "--id 2 --filter has_words(text,'wolves')";
    for (flags, figure) in
        [(by_words, "BLOCKS READ"), (by_words, "maxscore"), (by_filter, "; the filter ")]
    {
        let [whole, concealed] = [admin, &reader].map(|caller| plan(caller, flags));
        assert!(whole.contains(figure) && !concealed.contains(figure), "{whole}\n{concealed}");
        let mut nodes = concealed.lines().filter(|line| line.contains("searches shard "));
        assert!(nodes.all(|line| !line.contains("predicted")), "{concealed}");
    }
}

#[test]
fn every_stage_answers_alike_when_far_in_a_tenant_and_restored() {
    let (mock, directory) = (Mock::start(), tempfile::tempdir().expect("a directory"));
    let folder = directory.path();
    let store = |name| folder.join(name).display().to_string();
    let settings = vec![
        ("MODELS__MINI__URL", mock.url()),
        ("MODELS__MINI__MODEL", "Mini".to_owned()),
        ("TIERING__STORE", store("far")),
        ("TIERING__L2_BYTES", (32 << 20).to_string()),
        ("SNAPSHOTS__STORE", store("snapshots")),
    ];
    let rig = Rig::start_with(1, settings);
    let user = Caller { rig: &rig, folder, node: 0, key: "" };
    write_file(&folder.join("tree.yaml"), TREE);
    user.load("all", 1, 1);
    user.load("own", 1, 2);
    let whole = DECLARATION.replace(", index: { kind: HNSW, dimensions: 2 }", "");
    user.load_as("far", &format!("tier: far{whole}"), 1);
    user.load_as("keyed", &format!("shards: 2\nshard_key: org{DECLARATION}"), 1);
    let snapshot: Value =
        serde_json::from_str(&user.run("snapshot create -c all --json")).expect("an object");
    let id = snapshot["snapshot"].as_str().expect("an id");
    user.run(&format!("snapshot restore {id} -c all --into restored"));
    let declared = |name: &str| {
        let described = user.run(&format!("describe -c {name} --json"));
        serde_json::from_str::<Value>(&described).expect("an object")["vectors"].take()
    };
    assert_eq!(declared("restored"), declared("all"));
    let by_functions = format!("--id 2 --exact --filter {FUNCTIONS}");
    let searches = || SEARCHES.into_iter().chain([by_functions.as_str()]);
    for flags in searches() {
        let expected = user.search("all", flags);
        for name in ["far", "restored"] {
            assert_eq!(user.search(name, flags), expected, "{name}: {flags}");
        }
    }

    let own = Vec::from_iter(searches().map(|flags| user.search("own", flags)));
    user.run("roles grant tenant read --on keyed --rows org={claim_org}");
    let root = user.run("keys create root --role admin");
    let key = Caller { key: &root, ..user }.run("keys create a --role tenant --claim org=a");
    let lines = |hits: &str| {
        Vec::from_iter(hits.lines().map(|hit| serde_json::from_str::<Value>(hit).expect("a hit")))
    };
    for (flags, own) in searches().zip(own) {
        let found = Caller { key: &key, ..user }.search("keyed", flags);
        assert_eq!(lines(&found), lines(&own), "{flags}");
    }
}
