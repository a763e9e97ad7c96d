//! `docs/reference/commands.md` is the help of every command.

use std::path::Path;

use crate::{text, vicinal};

const HEAD: &str = "\
# Commands

<!-- Made from `--help` by `UPDATE=1 make t CRATE=vicinal PROGRAM=commands TEST=reference`. -->

The help of every command. Those that talk to a server share the flags for [signing in](#signing-in).
";

/// The section of the help that is shown only once.
const SIGNING_IN: &str = "Signing in:\n";

fn help(command: &[&str]) -> String {
    let output = vicinal(&[command, &["--help"]].concat());
    assert!(output.status.success(), "{command:?}");
    let lines: Vec<_> = text(&output.stdout).lines().map(str::trim_end).collect();
    lines.join("\n")
}

/// The commands that a help lists between its usage and its options.
fn subcommands(help: &str) -> Vec<&str> {
    let listed = help.split_once("<COMMAND>\n").and_then(|(_, rest)| rest.split_once("Options:"));
    let lines = listed.unwrap_or_default().0.lines();
    let names = lines.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    names.filter(|name| !["", "help"].contains(name)).collect()
}

/// The help of a command and of all below it, without the shared section.
fn sections(command: &[&str], shared: &str) -> String {
    let help = help(command);
    let own = help.replace(shared, "Signing in: see the end of this page");
    let mut page =
        format!("\n## {}\n\n```text\n{own}\n```\n", [&["vicinal"], command].concat().join(" "));
    for name in subcommands(&help) {
        page += &sections(&[command, &[name]].concat(), shared);
    }
    page
}

#[test]
fn reference_of_commands_is_fresh() {
    let count = help(&["count"]);
    let shared = count.split("\n\n").find(|part| part.starts_with(SIGNING_IN)).expect("its flags");
    let made =
        format!("{HEAD}{}\n## Signing in\n\n```text\n{shared}\n```\n", sections(&[], shared));
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/reference/commands.md");
    if std::env::var_os("UPDATE").is_some() {
        #[expect(clippy::disallowed_methods, reason = "the page is written on demand")]
        std::fs::write(&page, &made).expect("the tree is writable");
    }
    let stored = std::fs::read_to_string(&page).expect("UPDATE=1 writes the page");
    let changed = stored.lines().zip(made.lines()).find(|(stored, made)| stored != made);
    assert!(stored == made, "run with UPDATE=1 if the help was meant to change: {changed:#?}");
}
