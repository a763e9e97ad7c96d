//! Formulas, diversity, examples, typos and lists of vectors, by flags, files and the Rust client.

use super::Desk;
use serde_json::json;
use vicinal_client::{
    Apply, CollectionSpec, Diverse, ElementType, Filter, Ids, Metric, MultiSpec, Query, Recommend,
    RecommendMethod, Result, Rows, VectorType, Vectors,
};

const DECLARATION: &str = "\
collection: c
vectors:
  - { name: v, dimension: 2, metric: l2, index: { dimensions: 1 } }
  - { name: m, dimension: 2, metric: ip, element: f16, multi: true, nullable: true }
columns:
  - { name: body, type: string }
  - { name: stars, type: int32 }
texts:
  - { name: text, columns: [body] }
";

const ROWS: &str = r#"{"id":1,"v":[1,0],"m":[[1,0],[0,1]],"body":"running dogs","stars":0}
{"id":2,"v":[2,0],"m":[[1,0]],"body":"a sleeping dog","stars":5}
{"id":3,"v":[3,0],"m":[[0,3]],"body":"dogma","stars":1}
{"id":4,"v":[0,4],"body":"cats","stars":9}
{"id":5,"v":[6,0],"m":[],"body":"catalog","stars":2}
"#;

fn loaded() -> Desk {
    let desk = Desk::new();
    desk.put("c.yaml", DECLARATION).run("apply -f c.yaml");
    desk.put("c.jsonl", ROWS).run("import -c c c.jsonl");
    desk
}

#[test]
fn flags_rank_by_examples_formulas_and_diversity() {
    let desk = loaded();
    desk.finds("--like 1", &[2, 3, 4, 5]);
    desk.finds("--like 3 --unlike 2", &[5, 1, 4]);
    desk.finds("--like 1,5", &[3, 2, 4]);
    desk.finds("--like 1 --like 5 --like 9 --skip-missing --like-method best", &[2, 3, 4]);
    desk.finds("--vector 0,0 --formula stars", &[4, 2, 5, 3, 1]);
    desk.finds("--vector 0,0 --formula stars --depth 2", &[2, 1]);
    desk.finds("--id 5 --formula -score -k 2", &[5, 3]);
    desk.finds(
        "--id 1 --formula stars*{w} --param w=-1 --filter id>{n} --param n=1",
        &[3, 5, 2, 4],
    );
    desk.finds("--text dog --like 5 --formula coalesce(text_score,0)+1/vector_score -k 2", &[2, 3]);
    desk.finds("--vector 0,0 --diverse -k 2", &[1, 4]);
    desk.finds("--vector 0,0 --diverse 0 -k 2", &[1, 2]);
    desk.finds("--text runnimg --typos", &[1]);
    desk.finds("--text cat --prefix", &[4, 5]);
    let plan = desk.json("explain -c c --id 1 --formula stars-score --why 3").remove(0);
    assert_eq!(plan["stages"][1]["why"]["terms"], json!({ "score": 4.0, "stars": 1.0 }));
    desk.shows("explain -c c --id 1 --diverse --why 4", "similarity");
    for (flags, reason) in [
        ("--like 9", "9"),
        ("--like 1 --id 2", "cannot be used with"),
        ("--id 1 --skip-missing", "--like"),
        ("--id 1 --formula stars --param w=1", "`w`"),
        ("--about dogs", "has a model"),
    ] {
        desk.refuses(&format!("search -c c {flags}"), reason);
    }
}

#[test]
fn lists_of_vectors_are_written_read_searched_and_declared_again() {
    let desk = loaded();
    desk.finds("--multi [[1,0],[0,1]]", &[3, 1, 2]);
    desk.finds("--id 3 --vector-column m", &[3, 1, 2]);
    desk.finds("--vector [[1,0],[0,1]]", &[3, 1, 2]);
    desk.finds("--vector [[3,0]] --vector-column m --diverse 0", &[1, 2, 3]);
    desk.finds("--vector [[3,0]] -k 1", &[3]);
    desk.put("q.csv", "vector\n\"[1, 0]\"\n\"[0, 0.25]\"\n")
        .finds("--file q.csv --all-rows", &[1, 2, 3]);
    desk.run("update -c c 4 --set m=[[9,0],[0,0.5]]");
    desk.run("update -c c --filter id=3 --set m=null");
    let rows = desk.json("get -c c 3 4 5 --columns m");
    assert_eq!(
        json!(rows),
        json!([{ "id": 3, "m": null }, { "id": 4, "m": [[9.0, 0.0], [0.0, 0.5]] }, { "id": 5, "m": [] }])
    );
    desk.run("update -c c 5 --set v=7,0");
    desk.shows("get -c c 5 --columns v", "[7,0]");
    desk.shows("describe -c c", "multi f16 × 2, ip, nullable");
    desk.run("export -c c e.jsonl --declaration e.yaml");
    desk.run("apply -f e.yaml --database copy");
    let [own, copy] = ["default", "copy"].map(|name| {
        let described = desk.json(&format!("describe -c c --database {name}")).remove(0);
        json!([described["vectors"], described["multi"]])
    });
    assert_eq!((&own[1][0]["dimension"], &own), (&json!(2), &copy));

    let tree = "\
diverse: { column: v, diversity: 0 }
inputs:
  - formula: 'late + {w} * stars'
    params: { w: 2 }
    inputs:
      - { vector: [[1, 0]], name: late, inputs: [{ like: [[0, 0], 3], method: best, exact: true }] }
";
    desk.put("t.yaml", tree).finds("--query t.yaml", &[4, 2, 1]);
    for (tree, reason) in [
        ("{ like: [[1, 2, 3, 4]] }", "4 dimensions"),
        ("{ vector: [[1, 2, 3], [4]] }", "one length"),
        ("{ diverse: true }", "exactly one input"),
        ("{ id: 1, method: sum }", "a stage with `like`"),
    ] {
        desk.put("t.yaml", tree).refuses("search -c c --query t.yaml", reason);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_client_builds_the_new_stages_and_columns() -> Result<()> {
    let desk = loaded();
    let client = desk.server.client().await;
    let docs = client.collection("c");
    let examples = Recommend::new().like([3]).unlike_vectors(&[2.0, 0.0]);
    assert_eq!(docs.recommend(examples.clone()).k(2).send().await?.hits.scores, [4.0, 4.0]);
    let best = Query::recommend(examples.method(RecommendMethod::Best));
    let formula = Query::formula(Filter::new("{w} * stars").parameter("w", 2), [best]);
    let found = docs.query(Query::diverse(Diverse::new(), formula)).send().await?.hits;
    assert_eq!(found.rows.ids(), &Ids::from([5]));
    assert_eq!(found.stage("formula").unwrap().hits[0].unwrap().score, 4.0);

    let kind = VectorType::new(1, ElementType::F32, Metric::InnerProduct).unwrap();
    docs.add_multi_column(MultiSpec::new("n", kind)).await?;
    docs.update(Rows::new([1, 2]).vectors("n", Vectors::multi(vec![2, 1], &[1.0, -4.0, 2.0])))
        .await?;
    assert_eq!(docs.get([1], &["n"]).await?.multi("n", 0), Some(vec![vec![1.0], vec![-4.0]]));
    let queries = Vectors::multi(vec![1, 2], &[1.0, 1.0, -1.0]);
    let found = docs.search_batch(queries).vector_column("n").send().await?.hits;
    assert_eq!([&found[0].scores[..], &found[1].scores], [[2.0, 1.0], [5.0, 0.0]]);
    let declared = CollectionSpec::of_description(&docs.describe().await?);
    assert_eq!(declared, docs.export().await?.declaration());
    assert_eq!(client.apply(declared, Apply::Now).await?.changes, []);
    Ok(())
}
