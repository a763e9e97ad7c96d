//! The machine profile is measured at first start, stored, shown and measured again.

use crate::kinds::compare_slowly;
use crate::process::{Setup, until, vicinal, write_file};
use serde_json::Value;
use std::path::Path;
use std::process::Output;

fn ask(command: &str, data: &Path, more: &[&str]) -> Output {
    let data = data.to_str().expect("UTF-8");
    let arguments = [command, "--data-dir", data];
    vicinal(arguments.iter().chain(more)).output().expect("the binary starts")
}

fn stdout(output: &Output) -> String {
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout.clone()).expect("UTF-8")
}

fn refusal(output: &Output) -> String {
    assert!(!output.status.success(), "{output:?}");
    String::from_utf8(output.stderr.clone()).expect("UTF-8")
}

fn json(output: &Output) -> Value {
    serde_json::from_str(&stdout(output)).expect("JSON")
}

/// Waits for figures that differ from `before`.
fn new_figures(data: &Path, before: Option<&Value>) -> Value {
    until("figures of the machine", || {
        let output = ask("machine", data, &["--json"]);
        let figures = output.status.success().then(|| json(&output));
        figures.filter(|figures| before.is_none_or(|before| before != figures))
    })
}

#[test]
fn the_machine_is_measured_at_the_first_start_and_after_damage() {
    let directory = tempfile::tempdir().expect("a directory");
    let setup = Setup::new(directory.path()).with("SEARCH__PROFILE_MACHINE", true);
    let server = setup.start();
    let figures = new_figures(setup.data(), None);
    let kernels = figures["profile"]["kernels"].as_array().expect("kernels");
    assert!(kernels.len() == 12 && figures["machine"]["cores"].as_u64() > Some(0), "{figures}");
    let refused = refusal(&ask("calibrate", setup.data(), &[]));
    assert!(refused.contains("in use by process"), "{refused}");
    server.stop();

    // Figures from an idle machine are not measured again. Fake them, since other tests keep this
    // one busy.
    compare_slowly(setup.data(), 1.0);
    let figures = new_figures(setup.data(), None);
    setup.start().stop();
    assert_eq!(json(&ask("machine", setup.data(), &["--json"])), figures);

    let path = setup.data().join("MACHINE");
    let mut bytes = std::fs::read(&path).expect("the file");
    let at = bytes.len() / 2;
    bytes[at] ^= 1;
    write_file(&path, bytes);
    let refused = refusal(&ask("machine", setup.data(), &[]));
    assert!(refused.contains("checksum") && refused.contains("vicinal calibrate"), "{refused}");
    let verified = stdout(&ask("verify", setup.data(), &[]));
    assert!(verified.contains("the next start measures"), "{verified}");
    let server = setup.start();
    new_figures(setup.data(), Some(&figures));
    server.stop();
}

#[test]
fn a_machine_is_measured_by_hand_and_shown_as_tables() {
    let directory = tempfile::tempdir().expect("a directory");
    let setup = Setup::new(directory.path());
    let missing = refusal(&ask("machine", setup.data(), &[]));
    assert!(missing.contains("no data directory"), "{missing}");
    setup.start().stop();
    let missing = refusal(&ask("machine", setup.data(), &[]));
    assert!(missing.contains("no figures of this machine yet"), "{missing}");

    let by_hand = json(&ask("calibrate", setup.data(), &["--json"]));
    let mut shown = json(&ask("machine", setup.data(), &["--json"]));
    let figures = shown.as_object_mut().expect("an object");
    let gpus = figures.remove("gpus").and_then(|gpus| Some(gpus.as_array()?.len()));
    let reason = figures.remove("no_gpu").expect("what there is none for");
    assert_eq!(gpus.expect("a list") == 0, reason.is_string(), "{reason}");
    assert_eq!(shown, by_hand);
    let tables = stdout(&ask("machine", setup.data(), &[]));
    for expected in ["f32 l2", "binary jaccard", "one read after the other", "GPU", "a dimension"] {
        assert!(tables.contains(expected), "{expected}: {tables}");
    }
    let verified = stdout(&ask("verify", setup.data(), &[]));
    assert!(verified.contains("MACHINE") && !verified.contains("measures"), "{verified}");
}

#[test]
fn a_server_says_what_its_gpus_hold() {
    let directory = tempfile::tempdir().expect("a directory");
    let setup = Setup::new(directory.path()).with("GPU__ENABLED", "off");
    setup.start().stop();
    stdout(&ask("calibrate", setup.data(), &[]));
    let server = setup.start();
    let address = server.address();
    let tables = stdout(&ask("machine", setup.data(), &["--address", &address]));
    let expected = format!("no GPU: the server at {address} uses none");
    assert!(tables.contains(&expected), "{tables}");
    server.stop();
    let refused = refusal(&ask("machine", setup.data(), &["--address", "127.0.0.1:1"]));
    assert!(refused.contains("127.0.0.1:1"), "{refused}");
}
