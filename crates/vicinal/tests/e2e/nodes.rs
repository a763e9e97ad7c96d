//! The commands that run a cluster, and client commands with several addresses.

use crate::process::{Server, Setup, one_line, until, vicinal, write_file};
use crate::screens::in_terminal;
use serde_json::{Value, json};
use std::io::Write as _;
use std::path::{Path, PathBuf};

/// Nodes in one directory, and a shell whose commands know all of their addresses.
struct Desk {
    directory: tempfile::TempDir,
    nodes: Vec<Option<Server>>,
    addresses: Vec<String>,
    /// The rate at which the nodes that join from now on fetch files.
    files_rate: u64,
}

impl Desk {
    fn new() -> Self {
        let directory = tempfile::tempdir().expect("a directory");
        let mut desk = Self { directory, nodes: Vec::new(), addresses: Vec::new(), files_rate: 0 };
        desk.add();
        desk
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Starts a node. All but the first one are invited.
    fn add(&mut self) {
        let home = self.path(&format!("node{}", self.nodes.len() + 1));
        let mut setup = Setup::new(&home).with("CLUSTER__ADDRESS", "127.0.0.1:0");
        if !self.nodes.is_empty() {
            let token = home.with_extension("token");
            write_file(&token, self.run("cluster invite"));
            setup = setup.with("CLUSTER__TOKEN_FILE", token.display());
            setup = setup.with("CLUSTER__JOIN", self.addresses.join(","));
            setup = setup.with("CLUSTER__FILES_BYTES_PER_SECOND", self.files_rate);
        }
        let server = setup.start();
        self.addresses.push(server.address());
        self.nodes.push(Some(server));
    }

    fn output(&self, line: &str) -> std::process::Output {
        let mut command = vicinal(line.split(' '));
        command.env("VICINAL_ADDRESS", self.addresses.join(",")).current_dir(self.directory.path());
        command.output().expect("the binary starts")
    }

    #[track_caller]
    fn run(&self, line: &str) -> String {
        let output = self.output(line);
        assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).expect("UTF-8")
    }

    #[track_caller]
    fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.run(&format!("{line} --json"))).expect("one object")
    }

    #[track_caller]
    fn whole(&self, node_count: usize) -> Value {
        self.json(&format!("cluster status --wait whole --nodes {node_count} --timeout 120s"))
    }
}

fn write_rows(path: &Path) {
    let rows = (0..50).map(|id| json!({ "id": id, "v": [id, 0] }).to_string() + "\n");
    write_file(path, rows.collect::<String>());
}

/// The nodes that have the collection's shard.
fn holders(status: &Value) -> Vec<u64> {
    let replicas = status["shards"][1]["replicas"].as_array().expect("replicas");
    let mut nodes: Vec<_> = replicas.iter().filter_map(|of| of["node_id"].as_u64()).collect();
    nodes.sort_unstable();
    nodes
}

#[test]
fn commands_grow_a_cluster_replace_a_node_and_pass_over_a_dead_one() {
    let mut desk = Desk::new();
    let vectors = "vectors:\n  - { name: v, dimension: 2, metric: l2 }\n";
    write_file(&desk.path("c.yaml"), format!("collection: c\nreplicas: 3\n{vectors}"));
    write_rows(&desk.path("rows.jsonl"));
    desk.add();
    assert!(desk.run("cluster status").contains("two nodes have no fail-over"));
    desk.add();
    desk.run("apply -f c.yaml");
    assert_eq!(desk.json("describe -c c")["replicas"], 3);
    let session = desk.json("import -c c rows.jsonl")["session"].clone();
    assert_eq!(holders(&desk.whole(3)), [1, 2, 3]);
    for address in &desk.addresses {
        let session = session.as_str().expect("positions");
        assert_eq!(desk.run(&format!("count -c c -A {address} --session {session}")).trim(), "50");
    }
    let plan = desk.json("explain -c c --id 1 --consistency bounded --balance hash");
    assert_eq!(plan["nodes"][0]["shards"], json!([1]), "{plan}");
    let load = desk.json("bench load -c c --query rows.jsonl --seconds 1 --balance round_robin");
    assert_eq!(load["answered_by"].as_object().map(|nodes| nodes.len()), Some(3), "{load}");

    desk.add();
    desk.run("cluster move --shard 1 --from 3 --to 4 --wait --timeout 120s");
    assert!(one_line(&desk.output("cluster remove 2")).contains("drain"));
    desk.run("cluster drain 3 --wait --timeout 120s");
    desk.run("cluster remove 3");
    assert_eq!(holders(&desk.whole(3)), [1, 2, 4]);
    assert_eq!(desk.json("cluster restart-check 2 --wait --timeout 120s")["can_stop"], true);

    desk.nodes[0].take().expect("it runs").kill();
    assert_eq!(desk.json("delete -c c 7")["deleted"], 1);
    assert_eq!(desk.run("count -c c").trim(), "49");
    until("node 1 is away", || desk.run("cluster status").contains("node 1 is away").then_some(()));
    assert!(one_line(&desk.output("cluster restart-check 2")).contains("should not stop"));
    let waited = desk.output("cluster status --wait whole --timeout 1s");
    assert!(one_line(&waited).contains("gave up"));
}

#[test]
fn commands_cancel_a_move_and_give_up_a_lost_shard() {
    let mut desk = Desk::new();
    let vectors = "vectors:\n  - { name: v, dimension: 4096, metric: l2 }\n";
    write_file(&desk.path("c.yaml"), format!("collection: c\nreplicas: 1\n{vectors}"));
    write_file(&desk.path("d.yaml"), format!("collection: d\nreplicas: 5\nreaders: 2\n{vectors}"));
    // At the lowest rate, copying these takes most of a minute.
    let rows = (0..200).map(|id| json!({ "id": id, "v": vec![id; 4_096] }).to_string() + "\n");
    write_file(&desk.path("rows.jsonl"), rows.collect::<String>());
    desk.run("apply -f c.yaml");
    desk.run("import -c c rows.jsonl");
    let id = desk.json("cluster status")["cluster_id"].as_str().expect("an id").to_owned();
    desk.add();
    desk.files_rate = 65_536;
    desk.add();
    desk.whole(3);
    desk.run("apply -f d.yaml");
    let shown = desk.run(&format!("cluster status --wait whole -A {}", desk.addresses[2]));
    assert!(shown.contains("shard 2 (default/d) has 3 of 5 voting replicas and 0 of 2 readers"));
    assert!(shown.contains(&format!("cluster id {id}")) && id.len() == 32, "{shown}");

    assert!(one_line(&desk.output("cluster restart-check 1 --wait")).contains("--accept-outage"));
    let accepted = desk.json("cluster restart-check 1 --wait --accept-outage --timeout 120s");
    assert_eq!(
        accepted["outages"],
        json!(["node 1 has the only voter of shard 1 of collection `c`"])
    );

    let mut mover =
        vicinal("cluster move --shard 1 --from 1 --to 3 --wait --timeout 120s".split(' '));
    mover.env("VICINAL_ADDRESS", &desk.addresses[0]).stderr(std::process::Stdio::piped());
    let waiting = mover.spawn().expect("the binary starts");
    until("a part is copied", || desk.run("cluster status").contains(" % of ").then_some(()));
    assert_eq!(desk.json("cluster cancel-move --shard 1"), json!({ "shard": 1, "nodes": [1] }));
    let waited = waiting.wait_with_output().expect("an end");
    assert!(String::from_utf8_lossy(&waited.stderr).contains("no longer moves"), "{waited:?}");
    assert_eq!(holders(&desk.whole(3)), [1]);

    assert!(one_line(&desk.output("cluster give-up --shard 1")).contains("is not lost"));
    desk.nodes[0].take().expect("it runs").kill();
    until("it is lost", || desk.output("cluster give-up --shard 1").status.success().then_some(()));
    assert!(desk.run("cluster give-up --shard 1").contains("with 200 rows\nnothing was changed"));
    assert_eq!(desk.json("cluster give-up --shard 1 --accept-loss")["new_shard"], 3);
    assert_eq!(desk.run("count -c c").trim(), "0");
    desk.run("import -c c rows.jsonl");
    assert_eq!(desk.run("count -c c").trim(), "200");
    desk.run("cluster remove 1");
}

#[test]
fn commands_metrics_and_the_log_know_a_node_by_its_name() {
    let mut desk = Desk::new();
    desk.add();
    desk.add();
    let third = desk.whole(3)["nodes"][2].clone();
    let name = third["name"].as_str().expect("a name");
    assert_eq!(third["peer_address"], name);
    assert!(desk.run("cluster status").contains(name));
    assert!(one_line(&desk.output("cluster remove nobody")).contains("no node is called `nobody`"));

    desk.nodes[2].take().expect("it runs").kill();
    desk.addresses.truncate(2);
    let first = desk.nodes[0].take().expect("it runs");
    let away = format!("vicinal_node_away{{peer=\"3\",peer_name=\"{name}\"}} 1");
    until("node 3 is away", || first.http("/metrics").1.contains(&away).then_some(()));
    let findings = String::from_utf8(desk.output("doctor").stdout).expect("UTF-8");
    assert!(findings.contains(&format!("3 is {name}")), "{findings}");
    assert_eq!(desk.json(&format!("cluster drain {name}"))["node_id"], 3);
    assert_eq!(desk.json(&format!("cluster remove {name} --force"))["node_id"], 3);
    let log = first.kill().lines.join("\n");
    assert!(log.contains("new members: voters are on node 1 (127.0.0.1:"), "{log}");
}

#[test]
fn a_drain_and_a_removal_name_the_drops_that_go_with_the_node() {
    let mut desk = Desk::new();
    write_rows(&desk.path("rows.jsonl"));
    for name in ["saved", "lost"] {
        let rest = "replicas: 1\nvectors: [{name: v, dimension: 2, metric: l2}]";
        write_file(&desk.path("c.yaml"), format!("collection: {name}\n{rest}\n"));
        desk.run("apply -f c.yaml");
        desk.run(&format!("import -c {name} rows.jsonl"));
        desk.run(&format!("drop -c {name} -y"));
    }
    desk.add();
    desk.whole(2);
    desk.addresses.remove(0);
    let drain = "cluster drain 1 --wait --timeout 120s";
    let said = String::from_utf8(desk.output(drain).stderr).expect("UTF-8");
    let warning = said.lines().find(|line| line.contains("`default/saved`")).expect(&said);
    desk.run(warning.rsplit_once(": vicinal ").expect(warning).1);
    desk.run(drain);

    let mut child = in_terminal(desk.nodes[1].as_ref().expect("it runs"), "cluster remove 1");
    let mut keys = child.stdin.take().expect("a pipe");
    keys.write_all(b"no\n").expect("it reads");
    let shown = child.wait_with_output().expect("it ends").stdout;
    assert!(String::from_utf8_lossy(&shown).contains("undrop -c lost"));

    let warnings = desk.json("cluster remove 1")["warnings"].to_string();
    assert!(warnings.contains("`default/lost` was lost"), "{warnings}");
    assert_eq!(desk.run("count -c saved").trim(), "50");
}
