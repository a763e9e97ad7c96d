//! Pages of results, folders of documents, and `vicinal eval`.

use super::Desk;
use serde_json::json;

#[test]
fn a_page_has_a_total_facets_an_order_and_snippets() {
    let desk = Desk::loaded();
    desk.finds("--text dog --order-by -id", &[2, 1]);
    desk.shows("search -c c --text dog --total -k 1", "2 matches");
    desk.shows("search -c c --text dog~cats --facet tags", "cats");
    desk.shows("search -c c --text sleep --snippets 12 --columns v", "«sleeps»");
    desk.shows("search -c c --text dog -k 0 --group-by body --count-groups", "2 matches");
    desk.refuses("search -c c --text dog --facet min_max(body)", "is for numbers");
    desk.refuses("search -c c --text dog --facet bodi", "body");
    desk.refuses("search -c c --text dog --facet id", "cannot count by `id`");
    desk.refuses("search -c c --text dog --rerank marco", "marco");
}

#[test]
fn min_max_gives_the_ends_of_a_slider() {
    let desk = Desk::new();
    desk.put("shop.csv", "id,title,price\n1,oak chair,90.5\n2,chair,25\n3,hair clip,1\n");
    desk.run("import -c shop --text title shop.csv");
    let search = "search -c shop --text chair --typos -k 0 --facet min_max(price)";
    desk.shows(search, "price: from 25 to 90.5");
    let ends = &desk.json(search)[0]["facets"][0];
    assert_eq!([&ends["min"], &ends["max"]], [25.0, 90.5]);
}

#[test]
#[expect(clippy::disallowed_methods, reason = "a user deletes a file")]
fn a_second_import_of_a_folder_writes_only_what_has_changed() {
    let desk = Desk::new();
    desk.put("notes/a.md", "# Dogs\n\nThey bark.\n\n# Cats\n\nThey purr.")
        .put("notes/old/b.txt", "Fish swim.");
    let import = |kinds: [&str; 2]| {
        let counts = desk.json("import -c notes notes").remove(0);
        kinds.map(|kind| counts[kind].clone())
    };
    assert_eq!(import(["added", "chunks"]), [2, 3]);
    assert_eq!(import(["unchanged", "chunks"]), [2, 0]);
    desk.put("notes/a.md", "# Dogs\n\nThey howl.");
    std::fs::remove_file(desk.folder.path().join("notes/old/b.txt")).expect("a file");
    assert_eq!(import(["changed", "deleted"]), [1, 1]);
    let rows = desk.json("search -c notes --text they~fish --columns path,heading,text");
    assert_eq!(
        Vec::from_iter(rows.iter().map(|row| json!([row["path"], row["heading"], row["text"]]))),
        [json!(["notes/a.md", "a › Dogs", "They howl."])]
    );
    desk.put("notes/c.txt", "\0\0\0")
        .refuses("import -c notes notes --documents --id x", "--documents");
}

#[test]
fn prose_is_told_from_rows() {
    let desk = Desk::new();
    desk.put("prose/a.txt", "The rain, as ever, fell.\nIt was, alas, cold.\n");
    assert_eq!(desk.json("import -c prose prose")[0]["added"], 1);
    assert_eq!(desk.json("import -c prose prose")[0]["unchanged"], 1);
    assert_eq!(desk.json("import -c stems --language english prose")[0]["added"], 1);
    desk.shows("search -c stems --text the~fish --total", "0 matches");
    desk.refuses("import -c other prose/a.txt", "--documents takes a file as prose");

    desk.put("words/a.txt", "cat 0.5 1.5\ndog 1.5 0.5\n").put("words/manual.pdf", "");
    assert_eq!(desk.json("import -c words --metric l2 words")[0]["rows"], 2);

    desk.put("site/a.md", "A.").put("site/b.md", "B.").put("site/package.json", r#"{"name": "x"}"#);
    let counts = desk.json("import -c site --language english site").remove(0);
    assert_eq!([&counts["added"], &counts["left_out"]["other_kinds"]], [2, 1]);

    desk.put("kept/.gitignore", "*.csv\nparts/").put("kept/parts/a.csv", "id,name\n1,a\n");
    desk.refuses("import -c kept kept", "no vectors were found");
    desk.put("kept/b.csv", "id,name\n2,b\n").put("kept/README.md", "Rows.");
    desk.refuses("import -c kept kept", "no vectors were found");

    desk.put("mixed/a.md", "A.").put("mixed/b.md", "B.");
    desk.put("mixed/rows.jsonl", r#"{"id": 1, "vector": [0.5, 1.5]}"#);
    assert_eq!(desk.json("import -c mixed --metric l2 mixed")[0]["rows"], 1);
}

#[test]
fn single_files_leave_the_rows_of_their_neighbours() {
    let desk = Desk::new();
    desk.put("notes/a.md", "A.").put("notes/b.md", "B.").put("notes/c.txt", "C.");
    assert_eq!(desk.json("import -c notes notes/a.md")[0]["added"], 1);
    assert_eq!(desk.json("import -c notes --documents notes/b.md notes/c.txt")[0]["added"], 2);
    assert_eq!(desk.json("import -c notes notes")[0]["unchanged"], 3);
}

#[test]
fn a_folder_under_a_held_level_creates_no_collection() {
    let desk = Desk::new();
    desk.put("notes/a.md", "Dogs bark.").run("cluster hold 15");
    desk.refuses("import -c notes notes", "need feature level 16");
    assert!(!desk.run("list").contains("notes"));
}

#[test]
fn eval_judges_each_way_by_the_labels() {
    let desk = Desk::loaded();
    desk.put("q.jsonl", "{\"text\":\"sleeping\",\"vector\":[1,0],\"relevant\":[2]}\n");
    let ways = desk.json("eval -c c q.jsonl");
    let of = |way: &str| ways.iter().find(|of| of["way"] == way).expect(way);
    assert_eq!([&of("words")["mrr"], &of("vectors")["mrr"], &of("rrf")["mrr"]], [1.0, 0.5, 1.0]);
    assert_eq!(of("vectors")["lost_most"][0]["line"], 1);
    desk.put("t.yaml", "text: $text\n").shows("eval -c c q.jsonl --tree t.yaml", "1.000");
    desk.put(
        "d.yaml",
        &format!(
            "{}{}",
            super::DECLARATION.replace("collection: c", "collection: d"),
            super::TEXTS
        ),
    );
    desk.run("apply -f d.yaml");
    assert_eq!(desk.json("eval -c c q.jsonl --tree t.yaml --against d")[1]["difference"], -1.0);
    desk.put("q.jsonl", "{\"text\":\"dog\"}\n").refuses("eval -c c q.jsonl", "relevant");
}

#[test]
fn eval_reads_queries_as_an_import_reads_rows() {
    let desk = Desk::loaded();
    for (name, content) in [
        ("q.json", r#"[{"text": "sleeping", "vector": [1, 0], "relevant": [2]}]"#),
        ("q.json", r#"{"data": [{"query": "sleeping", "vector": [1, 0], "relevant": {"2": 1}}]}"#),
        ("q.csv", "Question,vector,relevant\nsleeping,\"[1, 0]\",2\n"),
        ("q.csv", "text,vector,relevant\nsleeping,[1. 0.],\"2, 99\"\n"),
        ("q.tsv", "text\tvector\trelevant\nsleeping\t[1, 0]\t['2', '99']\n"),
        ("q.tsv", "text\tvector\trelevant\nsleeping\t[1, 0]\t{'2': 3}\n"),
    ] {
        desk.put(name, content);
        let ways = desk.json(&format!("eval -c c {name}"));
        let of = |way: &str| ways.iter().find(|of| of["way"] == way).expect(way);
        assert_eq!([&of("words")["mrr"], &of("vectors")["mrr"]], [1.0, 0.5], "{content}");
    }
    desk.put("q.csv", "prompt,relevant\ndog,2\n").refuses("eval -c c q.csv", "`prompt`");
}
