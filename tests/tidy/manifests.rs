//! Rules that keep the crates' manifests from costing builds, or from hiding tests.

use crate::offence::Offence;

/// The packages whose version users see.
const RELEASED: [&str; 3] = ["crates/vicinal/", "crates/client/", "clients/python/"];

fn is_released(path: &str) -> bool {
    RELEASED.iter().any(|folder| path.starts_with(folder))
}

/// The offence of the first line that has a text.
fn at_line(path: &str, text: &str, wanted: &str, what: &str) -> Vec<Offence> {
    let line = text.lines().position(|line| line.contains(wanted));
    Vec::from_iter(line.map(|line| Offence::new(path, line + 1, what)))
}

/// The manifest of an inner crate that takes the release's number, or of a released one that does not.
pub(crate) fn needless_release(path: &str, text: &str) -> Vec<Offence> {
    let line = text.lines().position(|line| line == "version.workspace = true");
    match (line, is_released(path)) {
        (Some(line), false) => {
            vec![Offence::new(path, line + 1, "leave it out, or each release compiles this crate")]
        }
        (None, true) => vec![Offence::new(path, 1, "add `version.workspace = true`")],
        (Some(_), true) | (None, false) => Vec::new(),
    }
}

/// An inner crate that reads its own version, which is 0.0.0.
pub(crate) fn own_version(path: &str, text: &str) -> Vec<Offence> {
    if is_released(path) {
        return Vec::new();
    }
    at_line(path, text, concat!("CARGO_PKG", "_VERSION"), "ask `vicinal_types::release()`")
}

/// Unit tests of libraries whose manifest turns them off.
pub(crate) fn unrun_tests(files: &[(&str, &str)]) -> Vec<Offence> {
    let has_none = |text: &str| {
        let library = text.split("\n[").find(|section| section.starts_with("lib]"));
        library.is_some_and(|section| section.contains("\ntest = false"))
    };
    let manifests = files.iter().filter(|(_, text)| has_none(text));
    let folders = manifests.filter_map(|(path, _)| path.strip_suffix("Cargo.toml"));
    let sources = Vec::from_iter(folders.map(|folder| format!("{folder}src/")));
    let what = "this never runs: remove `test = false` from the crate's manifest";
    files
        .iter()
        .filter(|(path, _)| sources.iter().any(|folder| path.starts_with(folder)))
        .flat_map(|(path, text)| at_line(path, text, "#[cfg(test)]", what))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_release_in_an_inner_crate_is_found() {
        let manifest = "[package]\nversion.workspace = true\n";
        assert_eq!(needless_release("crates/engine/Cargo.toml", manifest).len(), 1);
        assert!(needless_release("crates/client/Cargo.toml", manifest).is_empty());
        assert_eq!(needless_release("crates/client/Cargo.toml", "[package]\n").len(), 1);
        let code = concat!("env!(\"CARGO_PKG", "_VERSION\")");
        assert_eq!(own_version("crates/engine/src/lib.rs", code).len(), 1);
        assert!(own_version("crates/vicinal/src/main.rs", code).is_empty());
    }

    #[test]
    fn a_test_that_cargo_leaves_out_is_found() {
        let source = ("crates/a/src/lib.rs", "#[cfg(test)]\nmod tests;\n");
        let with = |manifest| unrun_tests(&[("crates/a/Cargo.toml", manifest), source]).len();
        assert_eq!(with("[package]\n\n[lib]\ntest = false\n"), 1);
        assert_eq!(with("[package]\n\n[lib]\ndoctest = false\n\n[[bin]]\ntest = false\n"), 0);
    }
}
