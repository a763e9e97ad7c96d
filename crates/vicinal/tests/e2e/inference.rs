//! Models that the server runs itself. The Python client's tests do the same with real weights.

mod hub;
mod lives;
mod tiny;

use crate::process::{Server, Setup, Starting, write_file};
use serde_json::{Value, json};
use tempfile::TempDir;
use tiny::{Tiny, WINDOW};

/// A directory with a model `mini`.
struct Desk {
    directory: TempDir,
    setup: Setup,
}

impl Desk {
    fn new(model: &Tiny) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let source = model.save(&directory.path().join("tiny"));
        let setup = Setup::new(directory.path()).with("MODELS__MINI__SOURCE", source);
        Self { directory, setup }
    }

    fn put(&self, name: &str, text: &str) -> String {
        let path = self.directory.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        write_file(&path, text);
        path.display().to_string()
    }

    /// Makes the collection `c`, whose ids count the texts.
    fn import(&self, server: &Server, texts: &[&str]) {
        let lines = String::from_iter(texts.iter().zip(0..).map(|(it, id)| format!("{id},{it}\n")));
        let file = self.put("rows.csv", &format!("id,body\n{lines}"));
        ask(server, "import -c c --embed mini --embed-from body --text body", &[&file]);
    }
}

/// Runs a command whose arguments have no spaces, and then the others.
#[track_caller]
fn ask(server: &Server, command: &str, more: &[&str]) -> Vec<Value> {
    let arguments = [&Vec::from_iter(command.split(' ')), more, &["--json"]].concat();
    server.run(&arguments).lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[track_caller]
fn nearest(server: &Server, sentence: &str) -> Value {
    ask(server, "search -c c -k 1 --about", &[sentence])[0]["id"].clone()
}

#[track_caller]
fn assert_vector(server: &Server, id: usize, expected: [f64; 4]) {
    let found = ask(server, &format!("get -c c {id} --columns vector"), &[]).remove(0);
    let elements = found["vector"].as_array().unwrap().iter().map(|it| it.as_f64().unwrap());
    assert!(elements.zip(expected).all(|(a, b)| (a - b).abs() < 1e-5), "{found} != {expected:?}");
}

fn metric(server: &Server, beginning: &str) -> Option<f64> {
    let page = server.http("/metrics").1;
    page.lines().find(|line| line.starts_with(beginning))?.rsplit(' ').next()?.parse().ok()
}

/// The doctor's causes for columns that cannot be embedded.
fn diagnosis(server: &Server) -> String {
    let printed = server.command(&["doctor", "--json"]).output().unwrap().stdout;
    let report: Value = serde_json::from_slice(&printed).unwrap();
    let findings = report["findings"].as_array().unwrap().iter();
    findings
        .filter(|it| it["rule"] == "model_unusable")
        .map(|it| it["cause"].as_str().unwrap().to_owned())
        .collect()
}

const CUT_ROWS: &str = r#"vicinal_model_cut_texts_total{model="mini",of="rows"}"#;

#[test]
fn texts_of_mixed_lengths_get_their_own_vectors_and_cuts_are_counted() {
    let desk = Desk::new(&Tiny::embedder());
    let server = desk.setup.start();
    let fitting = "cat ".repeat(WINDOW - 2);
    let huge = format!("{fitting}{}", "dog ".repeat(10_000));
    desk.import(
        &server,
        &["dog", "dog cat", "rain rain x y z .", &fitting, &format!("{fitting}dog"), &huge],
    );
    assert_vector(&server, 0, [8.0 / 3.0, 0.0, 0.0, 1.0]);
    assert_vector(&server, 1, [2.0, 2.0, 0.0, 1.0]);
    assert_vector(&server, 2, [0.0, 0.0, 2.0, 1.0]);
    (3..6).for_each(|id| assert_vector(&server, id, [0.0, 7.5, 0.0, 1.0]));
    assert_eq!(metric(&server, CUT_ROWS), Some(2.0));
    assert_eq!(nearest(&server, "the rain"), 2);
}

#[test]
fn the_files_say_how_to_pool_normalise_prefix_and_cut() {
    let model = Tiny::embedder()
        .with_modules(&["Transformer", "Pooling", "Normalize"])
        .with("Pooling/config.json", &json!({ "pooling_mode_max_tokens": true }))
        .with("sentence_bert_config.json", &json!({ "max_seq_length": 4, "do_lower_case": true }))
        .with("config_sentence_transformers.json", &json!({ "prompts": { "passage": "rain " } }));
    let desk = Desk::new(&model);
    let server = desk.setup.start();
    desk.import(&server, &["DOG cat"]);
    assert_vector(&server, 0, [8.0, 0.0, 8.0, 1.0].map(|it| it / 129_f64.sqrt()));
}

#[test]
fn the_chunks_of_a_folder_fill_the_window_and_none_is_cut() {
    let desk = Desk::new(&Tiny::embedder());
    let mut command = desk.setup.clone().with("MODELS__MINI__SOURCE", "overruled").command();
    command.arg("--model").arg(format!("mini={}", desk.directory.path().join("tiny").display()));
    let server = Starting::new(command).up().unwrap();
    // An estimate from the letters would count three tokens for each of these words.
    desk.put("notes/long.md", &"Extraordinary dog. ".repeat(90));
    let file = desk.put("notes/other.md", "# Weather\n\nSome rain.");
    let folder = file.strip_suffix("/other.md").unwrap();
    // Nine sentences of three tokens fit beside the title and the marks, and each chunk repeats one.
    assert_eq!(ask(&server, "import -c d --embed mini", &[folder])[0]["chunks"], 12 + 1);
    assert_eq!(metric(&server, CUT_ROWS), Some(0.0));
    assert_eq!(ask(&server, "import -c d --embed mini", &[folder])[0]["unchanged"], 2);
    let too_long =
        server.fails(&["import", "-c", "d", "--embed=mini", "--chunk-tokens=33", folder]);
    assert!(too_long.contains("reads only 32 tokens"), "{too_long}");
    let found = ask(&server, "search -c d -k 1 --columns path --about", &["rain"]);
    assert_eq!(found[0]["path"], "notes/other.md");
}

#[test]
fn a_cross_encoder_reranks_and_embeds_nothing() {
    let desk = Desk::new(&Tiny::embedder());
    let source = Tiny::reranker().save(&desk.directory.path().join("dogs"));
    let server = desk.setup.clone().with("MODELS__DOGS__SOURCE", source).start();
    desk.import(
        &server,
        &["cat cat", "cat dog dog", "cat dog", &format!("cat {}", "dog ".repeat(99))],
    );
    let hits = ask(&server, "search -c c --rerank dogs --text", &["cat dog"]);
    let scores = Vec::from_iter(hits.iter().map(|hit| json!([hit["id"], hit["score"]])));
    // The window has the three marks, the question and the cat.
    assert_eq!(json!(scores), json!([[3, 26.0], [1, 2.0], [2, 1.0], [0, 0.0]]));
    let refused = server.fails(&["search", "-c", "c", "--text", "cat", "--rerank", "mini"]);
    assert!(refused.contains("is no reranker, since its graph gives vectors"), "{refused}");
    let refused = server.fails(&["embed", "-c", "c", "--column=v", "--model=dogs", "--from=body"]);
    assert!(refused.contains("is a reranker"), "{refused}");
}

#[test]
fn a_model_that_cannot_run_is_refused_at_the_start() {
    let good = Tiny::embedder;
    let pooled = |pooling| good().with_modules(&["Pooling"]).with("Pooling/config.json", &pooling);
    let prompts = json!({ "prompts": { "query": "q: " } });
    let too_wide = json!({ "max_seq_length": 514 });
    for (model, cause) in [
        (good().without("tokenizer.json"), "tiny has no tokenizer.json"),
        (good().without("onnx/model.onnx"), "no onnx/model.onnx and no model.onnx"),
        (good().with_bytes("tokenizer.json", "{"), "tokenizer.json cannot be used"),
        (good().with_bytes("config.json", "{"), "config.json is no JSON"),
        (good().with_bytes("onnx/model.onnx", "<html>"), "model.onnx is not loaded"),
        (good().with_bytes("onnx/model.onnx", "version https://git-lfs"), "git lfs pull"),
        (Tiny::taking("pixel_values"), "takes `pixel_values`"),
        (Tiny::of_positions().with("sentence_bert_config.json", &too_wide), "for 514 tokens"),
        (good().with_modules(&["Transformer", "Dense"]), "a module Dense"),
        (pooled(json!({ "pooling_mode": "median" })), "no known pooling"),
        (
            pooled(json!({ "pooling_mode": "mean", "include_prompt": false }))
                .with("config_sentence_transformers.json", &prompts),
            "leaves its prefixes out",
        ),
        (
            good().with("config.json", &json!({ "max_position_embeddings": 999_999 })),
            "`max_tokens`",
        ),
    ] {
        Desk::new(&model).setup.refused().says(&["models has `mini`, which cannot run", cause]);
    }
    let desk = Desk::new(&good());
    for (key, value, cause) in [
        ("SOURCE", "./absent", "neither a folder"),
        ("FILE", "../tiny/onnx/model.onnx", "no path within"),
        ("MEMORY_BYTES", "1000000", "may have 1000000"),
        ("SHA256", &"0".repeat(64), "its `sha256` says another"),
    ] {
        desk.setup.clone().with(&format!("MODELS__MINI__{key}"), value).refused().says(&[cause]);
    }
}

#[test]
fn a_column_takes_the_same_files_from_anywhere_and_no_others() {
    // Columns have recorded such hashes, so this one never changes.
    const HASH: &str = "3fc62adc8d8e46dd6af945e967b05a8c42f86817a822c5fc97f5e56f9d9888b9";
    let desk = Desk::new(&Tiny::embedder());
    let server = desk.setup.clone().with("MODELS__MINI__SHA256", format!("sha256:{HASH}")).start();
    desk.import(&server, &["dog", "cat"]);
    server.stop();
    let with = |name: &str, model: Tiny| {
        let source = model.save(&desk.directory.path().join(name));
        desk.setup.clone().with("MODELS__MINI__SOURCE", source).start()
    };
    assert_eq!(nearest(&with("copy", Tiny::embedder()), "cat"), 1);
    // Its vectors point the same way, so no fingerprint would tell.
    let server = with("other", Tiny::embedder().with_modules(&["Normalize"]));
    for command in [&["search", "--about=cat"][..], &["update", "0", "--set", "body='rain'"]] {
        let refused = server.fails(&[command, &["-c", "c"]].concat());
        assert!(refused.contains(&format!("are from \"tiny sha256:{HASH}\"")), "{refused}");
    }
    assert_eq!(ask(&server, "search -c c -k 1 --id 1", &[])[0]["id"], 1);
    assert!(diagnosis(&server).contains("are from \"tiny sha256:"));
    server.stop();

    let server = Setup::new(desk.directory.path()).start();
    let refused = server.fails(&["search", "-c", "c", "--about=cat"]);
    assert!(refused.contains(HASH) && refused.contains("--model mini=SOURCE"), "{refused}");
    assert!(diagnosis(&server).contains("has no model \"mini\""));
    server.stop();
    assert_eq!(diagnosis(&desk.setup.start()), "");
}

#[test]
fn a_column_must_have_the_dimension_of_its_model() {
    let desk = Desk::new(&Tiny::embedder());
    let server = desk.setup.start();
    let declared = |dimension: usize| {
        let embed = json!({ "model": "mini", "from": "body" });
        let vector =
            json!({ "name": "v", "dimension": dimension, "metric": "cosine", "embed": embed });
        let body = json!({ "name": "body", "type": "string" });
        let all = json!({ "collection": "c", "columns": [body], "vectors": [vector] });
        desk.put("c.yaml", &all.to_string())
    };
    let refused = server.fails(&["apply", "-f", &declared(5)]);
    assert!(refused.contains("has 5 dimensions, but model `mini` gives 4"), "{refused}");
    server.run(&["apply", "-f", &declared(4)]);
}

#[test]
fn a_shorter_window_is_another_model() {
    let wide = json!({ "max_seq_length": 40 });
    let desk = Desk::new(&Tiny::embedder().with("sentence_bert_config.json", &wide));
    let with = |tokens: usize| desk.setup.clone().with("MODELS__MINI__MAX_TOKENS", tokens).start();
    let server = with(0);
    desk.import(&server, &["dog", "cat"]);
    server.stop();
    assert_eq!(nearest(&with(99), "cat"), 1);
    let refused = with(32).fails(&["update", "-c", "c", "0", "--set", "body='rain'"]);
    assert!(refused.contains(" max_tokens:32\" in this server's"), "{refused}");
}

#[test]
fn a_folder_without_a_model_gets_one_by_the_command_that_its_refusal_names() {
    let desk = Desk::new(&Tiny::embedder());
    let server = desk.setup.start();
    let file = desk.put("notes/a.md", "# rain\n\nA dog.\n\n# Sun\n\nA cat.");
    ask(&server, "import -c d", &[&file]);
    let refused = server.fails(&["import", "-c", "d", "--embed", "mini", &file]);
    let advised = refused.split("`vicinal ").nth(1).unwrap().split('`').next().unwrap();
    assert_eq!(ask(&server, advised, &[])[0]["embedded"], 2);
    assert_eq!(ask(&server, advised, &[])[0]["embedded"], 0);
    ask(&server, "import -c d --embed mini", &[&file]);
    let found = ask(&server, "search -c d -k 1 --columns text --about", &["rain"]);
    assert_eq!(found[0]["text"], "A dog.");
}
