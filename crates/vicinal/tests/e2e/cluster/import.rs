//! An import that is long enough to hold back its indexes, while a node is away.

use super::rig::Rig;
use crate::process::write_file;
use serde_json::Value;

const ROWS: u32 = 170_000;

const DECLARATION: &str = "\
collection: bulk
segments: { max_rows: 80000 }
vectors:
  - { name: v, dimension: 2, metric: l2, index: { kind: IVF_FLAT, lists: 64 } }
";

#[test]
fn a_load_ends_indexed_on_all_nodes_though_one_was_away() {
    let (mut rig, directory) = (Rig::start(3, 1, &[]), tempfile::tempdir().expect("a directory"));
    let [declaration, rows] = ["bulk.yaml", "rows.fvecs"].map(|name| directory.path().join(name));
    write_file(&declaration, DECLARATION);
    let row = |id: u32| [2, ((id / 400) as f32).to_bits(), ((id % 400) as f32).to_bits()];
    write_file(&rows, Vec::from_iter((0..ROWS).flat_map(row).flat_map(u32::to_le_bytes)));
    rig.server(0).run(&["apply", "-f", &declaration.display().to_string()]);
    rig.until_whole();
    rig.kill(2);
    rig.server(0).run(&["import", "-c", "bulk", "--wait-indexed", &rows.display().to_string()]);
    rig.restart(2);
    rig.until_whole();
    for server in (0..3).map(|node| rig.server(node)) {
        rig.until("one indexed segment", || {
            let described = server.run(&["describe", "-c", "bulk", "--local", "--json"]);
            let described: Value = serde_json::from_str(&described).expect("JSON");
            (described["segments"][0]["rows"] == ROWS && described["fully_indexed"] == true)
                .then_some(())
        });
        let found = server.run(&["search", "-c", "bulk", "--vector", "300,7", "-k", "1", "--json"]);
        assert_eq!(serde_json::from_str::<Value>(&found).expect("JSON")["id"], 120_007);
    }
}
