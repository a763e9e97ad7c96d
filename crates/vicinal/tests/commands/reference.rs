//! `docs/reference/commands.md` is the help of every command.

use std::collections::HashMap;
use std::path::Path;

use crate::{text, vicinal};

const HEAD: &str = "\
# Commands

<!-- Made from `--help` by `UPDATE=1 make t CRATE=vicinal PROGRAM=commands TEST=reference`. -->

The help of every command. A flag that several commands share is explained once.
";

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

/// The lines of a help, with all lines of a flag as one.
fn entries(help: &str) -> Vec<String> {
    let mut all = Vec::<String>::new();
    for line in help.lines() {
        match all.last_mut().filter(|last| is_flag(last) && line.starts_with("        ")) {
            Some(flag) => *flag += &format!("\n{line}"),
            None => all.push(line.to_owned()),
        }
    }
    all
}

fn is_flag(entry: &str) -> bool {
    entry.starts_with("  -") || entry.starts_with("      --")
}

/// The help of a command and of all below it. `seen` has the command that explains each flag.
fn sections(command: &[&str], seen: &mut HashMap<String, String>) -> String {
    let (help, title) = (help(command), [&["vicinal"], command].concat().join(" "));
    let (mut own, mut shared) = (entries(&help), Vec::<(String, String)>::new());
    own.retain(|entry| {
        let words = Vec::from_iter(entry.split_whitespace());
        let Some(flag) =
            words.iter().find(|word| word.starts_with("--")).filter(|_| is_flag(entry))
        else {
            return true;
        };
        let first = seen.entry(words.join(" ")).or_insert_with(|| title.clone());
        // A short explanation takes less room than a link.
        let stays = *first == title || words.len() < 6;
        match shared.iter_mut().find(|(command, _)| command == first) {
            _ if stays => {}
            Some((_, flags)) => *flags += &format!(", `{flag}`"),
            None => shared.push((first.clone(), format!("`{flag}`"))),
        }
        stays && (*flag != "--help" || command.is_empty())
    });
    let own = own.join("\n");
    let parts = Vec::from_iter(
        own.split("\n\n").filter(|part| part.contains('\n') || !part.ends_with(':')),
    );
    let mut page = format!("\n## {title}\n\n```text\n{}\n```\n", parts.join("\n\n"));
    page += if shared.is_empty() { "" } else { "\n" };
    for (first, flags) in shared {
        let name = first.trim_start_matches("vicinal ");
        page += &format!("- As in [{name}](#{}): {flags}\n", first.replace(' ', "-"));
    }
    subcommands(&help)
        .into_iter()
        .fold(page, |page, name| page + &sections(&[command, &[name]].concat(), seen))
}

#[test]
fn reference_of_commands_is_fresh() {
    let made = format!("{HEAD}{}", sections(&[], &mut HashMap::new()));
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/reference/commands.md");
    if std::env::var_os("UPDATE").is_some() {
        #[expect(clippy::disallowed_methods, reason = "the page is written on demand")]
        std::fs::write(&page, &made).expect("the tree is writable");
    }
    let stored = std::fs::read_to_string(&page).expect("UPDATE=1 writes the page");
    let changed = stored.lines().zip(made.lines()).find(|(stored, made)| stored != made);
    assert!(stored == made, "run with UPDATE=1 if the help was meant to change: {changed:#?}");
}
