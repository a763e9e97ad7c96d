//! A data directory with lists of vectors, a truncated index, a model and the later functions of
//! filters, in files and in the log.

use super::{COMPARING_NANOS, check_released, kill_and_keep};
use crate::embed::mock::{Mock, Reply};
use crate::kinds::compare_slowly;
use crate::process::{Server, Setup, write_file};
use serde_json::{Value, json};
use std::path::Path;

const DECLARATION: &str = "\
collection: ranking
vectors:
  - { name: long, dimension: 4, metric: l2, index: { kind: HNSW, dimensions: 2 } }
  - { name: tokens, dimension: 8, element: f16, metric: ip, multi: true, nullable: true }
  - { name: meaning, dimension: 2, metric: l2, nullable: true, embed: EMBED }
columns:
  - { name: body, type: string }
  - { name: lat, type: float64 }
  - { name: lon, type: float64 }
";

const EMBED: &str = "{ model: mini, from: body, query_prefix: 'query: ', row_prefix: 'row: ' }";

const RULE: &str = "abs(lat) < 50 and lower(body) != 'x'";

const READS: [&[&str]; 6] = [
    &["search", "--vector", "100.25,0,0,0", "--effort", "32", "--columns", "**"],
    &["search", "--multi", "[[1,0,2,0,0,1,0,0],[0,3,0,0,1,0,0,-1]]", "--exact"],
    &["search", "--about", "row 305", "--vector-column", "meaning", "--exact"],
    &["get", "0", "301", "330", "--columns", "**"],
    &["count"],
    &["count", "--filter", "meaning is null"],
];

fn row(id: usize) -> String {
    let token = |nth: usize| Vec::from_iter((1..=8).map(|at| (id + nth) * at * at % 23));
    let tokens = (id % 50 != 1).then(|| Vec::from_iter((0..id % 5).map(|nth| token(7 * nth))));
    let (body, long) = (format!("Row {id}"), [id, 0, id % 2, 0]);
    let row = json!({ "id": id, "long": long, "tokens": tokens, "body": body, "lat": id % 80, "lon": id % 7 });
    format!("{row}\n")
}

/// A server whose model gives a text its length and its last number.
fn setup(directory: &Path) -> Setup {
    let mock = Mock::start();
    mock.reply(|seen| {
        let number = |text: &str| text.rsplit(' ').next().and_then(|word| word.parse().ok());
        Reply::raw("200 OK", seen.answer(|text| json!([text.len(), number(text).unwrap_or(0_u32)])))
    });
    super::setup(directory)
        .with("MODELS__MINI__URL", mock.url())
        .with("MODELS__MINI__MODEL", "Mini")
}

fn answers(server: &Server) -> String {
    let run = |flags: &[&str]| server.run(&[flags, &["-c", "ranking", "--json"]].concat());
    let plan = |flags: &[&str]| run(&[&["explain"], flags].concat());
    let truncated = plan(&READS[0][1..]);
    assert!(truncated.contains("dimensions=2"), "{truncated}");
    let lists = plan(&[&READS[1][1..3], &["--effort", "16"]].concat());
    assert!(lists.contains(r#""way":"candidates""#), "{lists}");
    let described: Value = serde_json::from_str(&run(&["describe"])).expect("JSON");
    let embed = &described["vectors"][1]["embed"];
    let [model, own_name] = ["model", "own_name"].map(|key| &embed[key]);
    assert!(server.run(&["roles", "list"]).contains(RULE));
    let read = |flags: &[&str]| format!("{flags:?}\n{}", run(flags));
    format!("{model} {own_name}\n{}", READS.map(read).concat())
}

#[test]
fn lists_models_and_truncated_indexes_of_released_versions_give_their_answers() {
    check_released("ranking", setup, answers, |_| ());
}

/// Also generates the folder `ranking` of a release.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_everything_for_ranking_survives_a_kill() {
    let directory = tempfile::tempdir().expect("a directory");
    let [declaration, rows] = ["c.yaml", "rows.jsonl"].map(|name| directory.path().join(name));
    let setup = setup(directory.path());
    compare_slowly(setup.data(), COMPARING_NANOS);
    let server = setup.start();
    // The last rows come before their model, so that a fill stays in the log.
    for (embed, ids, flags) in [(EMBED, 0..300, &["--wait-indexed"][..]), ("none", 300..340, &[])] {
        write_file(&declaration, DECLARATION.replace("EMBED", embed));
        server.run(&["apply", "-f", &declaration.display().to_string()]);
        write_file(&rows, ids.map(row).collect::<String>());
        server.run(&[&["import", "-c", "ranking", &rows.display().to_string()], flags].concat());
    }
    write_file(&declaration, DECLARATION.replace("EMBED", EMBED));
    server.run(&["apply", "-f", &declaration.display().to_string()]);
    server.run(&["embed", "-c", "ranking"]);
    let deleted =
        "geo_distance(lat, lon, 20, 3) < 300000 or lower(body) ilike 'ROW 30_' and id > 306";
    server.run(&["delete", "-c", "ranking", "--filter", deleted]);
    server.run(&["roles", "grant", "near", "read", "--on", "ranking", "--rows", RULE]);
    let expected = answers(&server);
    assert!(expected.lines().count() > 40 && expected.contains(r#""id":305"#), "{expected}");
    kill_and_keep(server, &setup, "ranking", &expected).await;
    assert_eq!(answers(&setup.start()), expected);
}
