//! Texts in, texts out: `import --embed`, `embed` and `--about`, against a mock of a model.

#[expect(dead_code, reason = "the server's tests use the rest")]
#[path = "../../../server/tests/it/models/mock.rs"]
pub(crate) mod mock;

use crate::process::{Server, Setup, Starting, command_of, write_file};
use mock::{Mock, Reply};
use serde_json::{Value, json};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

const KEY: &str = "sk-0123456789-hush";

fn setup(directory: &Path, mock: &Mock) -> Setup {
    write_file(&directory.join("model.key"), KEY);
    Setup::new(directory)
        .with("MODELS__MINI__URL", mock.url())
        .with("MODELS__MINI__MODEL", "Mini")
        .with("MODELS__MINI__KEY_FILE", directory.join("model.key").display())
}

/// Runs a command whose arguments have no spaces, and then the others.
#[track_caller]
fn ask(server: &Server, command: &str, more: &[&str]) -> Vec<Value> {
    let arguments = [&Vec::from_iter(command.split(' ')), more, &["--json"]].concat();
    server.run(&arguments).lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
}

#[test]
fn a_file_of_texts_is_imported_searched_and_given_a_second_model() {
    let (directory, mock) = (tempfile::tempdir().expect("a directory"), Mock::start());
    let setup = setup(directory.path(), &mock);
    let server = setup.start();
    let file = directory.path().join("docs.csv").display().to_string();
    let lines: String = (1..300).map(|id| format!("{id},text {id}\n")).collect();
    write_file(file.as_ref(), format!("id,body\n0,\n{lines}"));
    let import = "import -c docs --embed mini --embed-from body";
    assert_eq!(ask(&server, import, &[&file])[0]["rows"], 300);
    assert_eq!(mock.texts().len(), 299 + 1, "one more asks for the dimension");
    assert_eq!(ask(&server, import, &[&file])[0]["already_there"], 300);
    assert_eq!(ask(&server, "import -c docs", &[&file])[0]["other_vectors"], 0);
    assert_eq!(mock.count(), 0, "a repeated import embeds nothing");
    assert_eq!(ask(&server, "search -c docs -k 1 --about", &["text 7"])[0]["id"], 7);

    let embed =
        "embed -c docs --column second --model mini --from body --metric l2 --batch-rows 20";
    let mut calls = 0;
    mock.reply(move |_| {
        calls += 1;
        if calls <= 3 { Reply::Right } else { Reply::raw("400 Bad Request", "no") }
    });
    let stopped = server.command(&Vec::from_iter(embed.split(' '))).output().expect("it starts");
    let error = String::from_utf8_lossy(&stopped.stderr);
    assert_eq!(stopped.status.code(), Some(1));
    assert!(error.contains("--skip-refused") && error.contains("rows are done"), "{error}");
    server.kill();
    let server = setup.start();
    let lacking = ask(&server, "count -c docs --filter", &["second is null"])[0]["rows"].as_u64();
    let lacking = lacking.filter(|rows| [240, 241].contains(rows)).expect("three pages are done");
    mock.reply(Reply::refusing("text 299"));
    server.run(&["update", "-c", "docs", "299", "--set", "second=null"]);
    let filled = ask(&server, embed, &["--skip-refused"]).remove(0);
    let counts = ["blank", "refused", "without_vector"].map(|name| filled[name].clone());
    assert_eq!((json!(counts), &filled["first_refused"][0]["id"]), (json!([1, 1, 2]), &json!(299)));
    assert!(filled["embedded"].as_u64().is_some_and(|rows| (lacking - 2..lacking).contains(&rows)));
    assert_eq!(
        ask(&server, "get -c docs 8 --columns second", &[])[0]["second"],
        mock::vector("text 8")
    );

    mock.reply(|_| Reply::Right);
    mock.take();
    let export = directory.path().join("docs.parquet").display().to_string();
    server.run(&["export", "-c", "docs", &export]);
    assert_eq!(ask(&server, "import -c copy", &[&export])[0]["rows"], 300);
    assert_eq!(mock.texts(), ["text 299"]);
    let found = ask(&server, "search -c copy -k 1 --vector-column second --about", &["text 299"]);
    assert_eq!(found[0]["id"], 299);
}

/// Whether a file below the folder has these bytes.
fn holds(folder: &Path, wanted: &str) -> bool {
    std::fs::read_dir(folder).expect("a folder").flatten().any(|entry| match entry.path() {
        path if path.is_dir() => holds(&path, wanted),
        path => String::from_utf8_lossy(&std::fs::read(path).unwrap_or_default()).contains(wanted),
    })
}

#[test]
fn the_key_is_nowhere_and_neither_a_proxy_nor_a_snapshot_names_an_address() {
    let directory = tempfile::tempdir().expect("a directory");
    let (mock, proxy) = (Mock::start(), Mock::start());
    let setup =
        setup(directory.path(), &mock).with("LOG__LEVEL", "trace").with("SLOW__THRESHOLD_MS", 1);
    let mut command = setup.command();
    for name in ["http_proxy", "HTTP_PROXY", "all_proxy", "ALL_PROXY"] {
        command.env(name, format!("http://{}", proxy.address));
    }
    command.env_remove("no_proxy").env_remove("NO_PROXY");
    let mut check = command_of(&setup.program, ["serve", "--check"]);
    check.envs(command.get_envs().filter_map(|(name, value)| Some((name, value?))));
    let mut said = String::from_utf8(check.output().expect("it starts").stdout).expect("UTF-8");
    assert!(said.contains("model.key"), "{said}");
    let server = Starting::new(command).up().expect("a server");
    let file = directory.path().join("docs.csv").display().to_string();
    write_file(file.as_ref(), "id,body\n1,dog\n");
    ask(&server, "import -c docs --embed mini --embed-from body", &[&file]);
    assert!(
        mock.take().iter().all(|seen| seen.head.contains(&format!("authorization: Bearer {KEY}")))
    );
    mock.reply(|seen| Reply::raw("400 Bad Request", &seen.head));
    said += &server.fails(&["search", "-c", "docs", "--about", "cat"]);
    let slow = server.run(&["slow", "--json"]);
    assert!(slow.contains("\"model\""), "{slow}");
    let snapshot = ask(&server, "snapshot create -c docs", &[])[0]["snapshot"].take();
    said += &[slow, server.run(&["describe", "-c", "docs", "--json"]), server.http("/metrics").1]
        .concat();
    said += &server.stop().lines.concat();
    assert!(!said.contains("hush") && proxy.count() == 0);
    assert!(holds(setup.data(), "Mini") && holds(setup.data(), "since"));
    assert!(!holds(setup.data(), "hush") && !holds(setup.data(), &mock.address.to_string()));

    mock.take();
    let server = Setup::new(directory.path()).start();
    ask(&server, "snapshot restore -c docs --into back", &[snapshot.as_str().expect("an id")]);
    let error = server.fails(&["search", "-c", "back", "--about", "cat"]);
    assert!(error.contains("has no model \"mini\"") && mock.count() == 0, "{error}");
    assert_eq!(ask(&server, "search -c back --id 1", &[])[0]["id"], 1);
}

#[test]
fn an_import_and_a_fill_wait_for_a_provider_say_so_and_pay_once() {
    let (directory, mock) = (tempfile::tempdir().expect("a directory"), Mock::start());
    let server = setup(directory.path(), &mock).with("MODELS__MINI__ATTEMPTS", 1).start();
    let file = directory.path().join("docs.csv").display().to_string();
    let lines: String = (0..600).map(|id| format!("{id},text {id}\n")).collect();
    write_file(file.as_ref(), format!("id,body\n{lines}"));
    // After 100 texts it refuses ten calls, which is more than any retries.
    let (paid, mut used, mut refusals) = (Arc::new(AtomicUsize::new(0)), 0, 0);
    let bill = Arc::clone(&paid);
    mock.reply(move |seen| {
        let count = seen.texts().iter().filter(|text| *text != mock::FIXED_TEXT).count();
        if used + count > 100 && refusals < 10 {
            refusals += 1;
            return Reply::raw("429 Too Many Requests\r\nretry-after-ms: 5", "");
        }
        (used, refusals) = (if refusals < 10 { used } else { 0 } + count, 0);
        bill.fetch_add(count, Ordering::Relaxed);
        Reply::Right
    });
    let import = ["import", "-c", "docs", "--embed", "mini", "--embed-from", "body", &file];
    let embed = ["embed", "-c", "docs", "--column", "second", "--model", "mini", "--from", "body"];
    for command in [import.as_slice(), &embed] {
        let ended = server.command(command).output().expect("it starts");
        let said = String::from_utf8_lossy(&ended.stderr);
        assert!(ended.status.success() && said.contains("as often as needed"), "{said}");
        assert_eq!(paid.swap(0, Ordering::Relaxed), 600);
    }
    let whole = "vector is not null and second is not null";
    assert_eq!(ask(&server, "count -c docs --filter", &[whole])[0]["rows"], 600);
}
