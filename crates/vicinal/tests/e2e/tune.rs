//! `vicinal tune` on a live collection. It tunes on a sample, then tries the best index beside the
//! live one and replaces it.

use crate::process::{Setup, write_file};
use serde_json::Value;

const DIM: usize = 16;
const ROWS: u32 = 3_000;

const DECLARED: &str = "\
collection: points
vectors:
  - name: vector
    dimension: 16
    metric: l2
    index: { kind: HNSW, codes: none, objective: memory, m: 64 }
";

/// More links take more memory and find no more here. The least rate is given, because the default is
/// relative to the declared index, and a busy machine can halve either of two rates.
const SETTINGS: &str = "\
trials: 2
min_recall: 0.9
min_queries_per_s: 1
queries: 100
parameters: { m: [4, 6] }
";

/// Vectors as .fvecs. Consecutive rows are near each other.
fn fvecs() -> Vec<u8> {
    let element = |row: u32, at: usize| {
        let noise = (u64::from(row) * 31 + at as u64 * 17) % 101;
        row as f32 * 0.5 + noise as f32 * 0.01
    };
    let dim = u32::try_from(DIM).expect("few").to_le_bytes();
    let row =
        |row| dim.into_iter().chain((0..DIM).flat_map(move |at| element(row, at).to_le_bytes()));
    (0..ROWS).flat_map(row).collect()
}

#[test]
fn the_best_index_is_tried_beside_the_live_one_and_replaces_it() {
    let directory = tempfile::tempdir().expect("a directory");
    let file = |name: &str| directory.path().join(name).display().to_string();
    let (yaml, data, settings) = (file("points.yaml"), file("points.fvecs"), file("tune.yaml"));
    write_file(yaml.as_ref(), DECLARED);
    write_file(data.as_ref(), fvecs());
    write_file(settings.as_ref(), SETTINGS);
    let server = Setup::new(directory.path()).start();
    server.run(&["apply", "-f", &yaml, "--no-wait"]);
    server.run(&["import", "-c", "points", "--wait-indexed", &data]);
    let json = |arguments: &[&str]| -> Vec<Value> {
        let text = server.run(&[arguments, &["--json"]].concat());
        text.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
    };
    let index = || {
        let described = json(&["describe", "-c", "points"]).remove(0);
        described["segments"][0]["indexes"][0]["index"].as_str().expect("a name").to_owned()
    };
    assert!(server.fails(&["tune", "-c", "points", "--last"]).contains("no index was tried"));
    assert_eq!(index(), "HNSW m=64 ef_construction=128");

    let tune = ["tune", "-c", "points", "--settings", &settings, "--write", &yaml, "--apply"];
    let [found, trial] = &json(&tune)[..] else { panic!("two lines") };
    let trials = found["trials"].as_array().expect("a list");
    let best = trials.iter().find(|trial| trial["is_best"] == true).expect("there is one");
    let name = best["built"].as_str().expect("a name");
    assert_eq!(
        (&trial["trial"], &trial["tried"]["index"]),
        (&"won".into(), &name.into()),
        "{trial}"
    );
    assert!(trial["tried"]["recall"].as_f64().expect("a number") >= 0.9, "{trial}");
    // Answers that miss three of ten rows or more cannot be many at this mean.
    let poor = trial["tried"]["bad_answers"]["below_0_8"].as_f64().expect("a number");
    assert!(poor * 0.3 <= 0.1, "{trial}");
    assert_eq!(index(), name);
    assert_eq!(&json(&["tune", "-c", "points", "--last"])[0], trial);
    let cancelled = server.run(&["tune", "-c", "points", "--cancel"]);
    assert!(cancelled.contains("the new index won and is declared"), "it was over: {cancelled}");
    let applied = json(&["apply", "-f", &yaml, "--dry-run"]).remove(0);
    assert_eq!(applied["changes"].as_array().map(Vec::len), Some(0), "the file says the same");
}
