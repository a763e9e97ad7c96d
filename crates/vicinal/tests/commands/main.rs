//! The binary from outside: its help, its exit codes, its one-line errors.

mod bench;
mod reference;
mod tune;

use std::process::{Command, Output};

fn vicinal(arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_vicinal"));
    command.args(arguments).env_remove("COLUMNS");
    for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("VICINAL_")) {
        command.env_remove(name);
    }
    command.output().expect("the binary starts")
}

fn text(bytes: &[u8]) -> &str {
    std::str::from_utf8(bytes).expect("UTF-8")
}

/// The commands to run, as typed after `vicinal`.
const COMMANDS: [&str; 26] = [
    "",
    "serve",
    "demo",
    "apply",
    "import",
    "search",
    "get",
    "scroll",
    "count",
    "describe",
    "list",
    "drop",
    "flush",
    "stats",
    "cluster",
    "cluster status",
    "cluster hold",
    "users create",
    "keys create",
    "roles grant",
    "size",
    "tune",
    "bench ann",
    "bench gpu",
    "bench load",
    "bench table",
];

#[test]
fn help_is_wrapped_to_the_terminal_38() {
    for command in COMMANDS {
        let mut help = Command::new(env!("CARGO_BIN_EXE_vicinal"));
        let output =
            help.args(command.split_whitespace()).arg("--help").env("COLUMNS", "72").output();
        let help = String::from_utf8(output.expect("the binary starts").stdout).expect("UTF-8");
        let is_long = |line: &&str| line.chars().count() > 72 && !line.starts_with("Usage:");
        assert_eq!(help.lines().find(is_long), None, "{command}");
        assert!(!help.contains("[default: \"\"]"), "{command}");
    }
}

#[test]
fn bash_completes_commands_and_flags_38() {
    let script = vicinal(&["completions", "bash"]).stdout;
    let complete = |words: &[&str]| {
        let (line, at) = (words.join(" "), words.len());
        let asking = format!(
            "COMP_WORDS=(vicinal {line}); COMP_CWORD={at}; _vicinal vicinal {} ''; echo ${{COMPREPLY[@]}}",
            words[at - 1]
        );
        let all = format!("{}\n{asking}", text(&script));
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::io::Write::write_all(&mut file.as_file(), all.as_bytes()).expect("written");
        let output = Command::new("bash").arg(file.path()).output().expect("bash starts");
        text(&output.stdout).trim().to_owned()
    };
    assert_eq!([complete(&["imp"]), complete(&["import", "--no-h"])], ["import", "--no-header"]);
}

#[test]
fn size_forecasts_each_objective_and_tier_and_names_the_memory_that_lacks() {
    let words = ["size", "--rows", "10M", "--dimension", "768", "--memory"];
    let output = vicinal(&[&words[..], &["64GiB", "--json"]].concat());
    let all: serde_json::Value = serde_json::from_slice(&output.stdout).expect("JSON");
    let gigabytes =
        |at: usize, field| all["sizes"][at][field].as_u64().map(|of| of / 1_000_000_000);
    let near = ["index_bytes", "memory_bytes", "disk_bytes"].map(|field| gigabytes(2, field));
    assert_eq!(near, [7, 38, 38].map(Some), "{all}");
    assert_eq!([gigabytes(3, "disk_bytes"), gigabytes(3, "store_bytes")], [Some(0), Some(31)]);
    let short = vicinal(&[&words[..], &["4GiB"]].concat());
    assert!(text(&short.stdout).contains("Memory is short."), "{short:?}");
}

#[test]
fn wrong_usage_ends_with_2() {
    let check = |arguments: &[&str], expected: &str| {
        let output = vicinal(arguments);
        assert_eq!(output.status.code(), Some(2), "{arguments:?}");
        assert!(text(&output.stderr).contains(expected), "{}", text(&output.stderr));
    };
    check(&["serch"], "unrecognized subcommand 'serch'");
    check(&["count"], "--collection <NAME>");
    check(&["search", "-c", "words"], "--id");
    check(&["search", "-c", "words", "--id", "1", "--vector", "1,2"], "cannot be used with");
    check(&["search", "-c", "words", "--id", "1", "--exact", "--effort", "3"], "cannot be used");
    check(&["search", "-c", "words", "--id", "1", "--all", "--offset", "3"], "cannot be used with");
    check(&["import", "-c", "words", "--if", "id < 3", "a.npy"], "--upsert");
    check(&["import", "-c", "words", "--metric", "l1", "a.npy"], "it is l2, ip, cosine, hamming");
    check(
        &["bench", "load", "-c", "a", "--query", "q.npy", "--clients", "0"],
        "0 is not in 1..=4096",
    );
}

#[test]
fn failures_are_one_line_and_end_with_1() {
    let check = |arguments: &[&str], expected: &str| {
        let output = vicinal(arguments);
        let error = text(&output.stderr);
        assert_eq!(output.status.code(), Some(1), "{arguments:?}: {error}");
        assert!(error.starts_with("error: ") && error.contains(expected), "{error}");
        assert_eq!(error.lines().count(), 1, "{error}");
        assert!(output.stdout.is_empty());
    };
    let nobody = "127.0.0.1:1";
    check(&["count", "-c", "a", "--address", nobody], "check that it runs (`vicinal serve`)");
    check(&["list", "--address", "nonsense"], "write host:port");
    check(&["import", "-c", "a", "absent*.csv"], "no file has this name or matches this pattern");
    check(&["import", "-c", "a", "absent.npy"], "cannot read absent.npy");
    check(&["apply", "-f", "absent.yaml"], "absent.yaml: No such file");
    check(&["demo", "--data", "absent.parquet"], "cannot read absent.parquet");
    check(&["bench", "table", "absent.jsonl"], "absent.jsonl: No such file");
}
