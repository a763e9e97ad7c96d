//! Automatic checks of the documents: paths, links, the API's hash, and the reasons for
//! dependencies.

use std::collections::BTreeSet;

use xxhash_rust::xxh3::Xxh3;

use crate::offence::Offence;

/// The prefixes that mark a word in a document as a path in this tree.
const TOP_FOLDERS: [&str; 8] =
    [".ci/", "benches/", "configs/", "crates/", "deploy/", "docs/", "proto/", "tests/"];

/// Paths in a document that lead nowhere: links, names below the top folders, and
/// documents of the top folder.
pub(crate) fn missing_paths(path: &str, text: &str, exists: &dyn Fn(&str) -> bool) -> Vec<Offence> {
    let folder = path.rsplit_once('/').map_or("", |(folder, _)| folder);
    let mut found = Vec::new();
    for (at, line) in text.lines().enumerate() {
        let links = link_targets(line).filter(|target| is_local_link(target));
        for target in links.chain(named_paths(line)).collect::<BTreeSet<_>>() {
            if !exists(target) && !exists(&format!("{folder}/{target}")) {
                let what = format!("`{target}` is not there: mend the path or the sentence");
                found.push(Offence::new(path, at + 1, what));
            }
        }
    }
    found
}

fn links(line: &str) -> impl Iterator<Item = &str> {
    line.split("](").skip(1).filter_map(|rest| rest.split(')').next())
}

fn link_targets(line: &str) -> impl Iterator<Item = &str> {
    links(line).filter_map(|link| link.split('#').next())
}

fn is_local_link(target: &str) -> bool {
    !target.is_empty() && !target.contains("://") && !target.starts_with("mailto:")
}

/// Words that look like paths of this tree, patterns left out.
fn named_paths(line: &str) -> impl Iterator<Item = &str> {
    let is_edge = |c: char| c.is_whitespace() || "()[]`\"'|,;:=#".contains(c);
    let words = line.split(is_edge).map(|word| word.trim_end_matches(['.', '!', '?']));
    let named = words.filter(|word| !word.contains(['*', '<', '{', '…', '$']));
    named.filter(|word| TOP_FOLDERS.iter().any(|top| word.starts_with(top)) || is_document(word))
}

fn is_document(word: &str) -> bool {
    let stem = word.strip_suffix(".md").unwrap_or_default();
    !stem.is_empty() && stem.bytes().all(|byte| byte.is_ascii_uppercase() || byte == b'_')
}

/// Links to headings that the linked document does not have.
pub(crate) fn missing_headings(
    path: &str,
    text: &str,
    read: &dyn Fn(&str) -> Option<String>,
) -> Vec<Offence> {
    let folder = path.rsplit_once('/').map_or(".", |(folder, _)| folder);
    let mut found = Vec::new();
    for (at, line) in text.lines().enumerate() {
        let local = links(line).filter(|link| is_local_link(link));
        for (file, wanted) in local.filter_map(|link| link.split_once('#')) {
            let linked = if file.is_empty() {
                text.to_owned()
            } else {
                read(&format!("{folder}/{file}")).unwrap_or_default()
            };
            if !linked.lines().filter_map(anchor).any(|anchor| anchor == wanted) {
                let what = format!("`{file}#{wanted}` is no heading: mend the link");
                found.push(Offence::new(path, at + 1, what));
            }
        }
    }
    found
}

/// The name by which links reach a line, if it is a heading.
fn anchor(line: &str) -> Option<String> {
    let title = line.strip_prefix('#')?.trim_start_matches('#').trim().to_lowercase();
    Some(title.replace(' ', "-").replace(|c: char| !c.is_alphanumeric() && !"-_".contains(c), ""))
}

/// A page of the manual that the table of contents does not link to.
pub(crate) fn unlisted_page(path: &str, contents: &str) -> Vec<Offence> {
    if link_targets(contents).any(|target| Some(target) == path.strip_prefix("docs/")) {
        return Vec::new();
    }
    vec![Offence::new(path, 1, "list this page in docs/README.md")]
}

/// Whether a page only says where its topic has gone. `deploy/docs/build.py` knows the same sentence.
pub(crate) fn is_redirect(text: &str) -> bool {
    text.lines().nth(2).is_some_and(|line| line.starts_with("This page has moved to ["))
}

/// Links to pages that have moved, and their paths in any text.
pub(crate) fn old_addresses(path: &str, text: &str, moved: &[&str]) -> Vec<Offence> {
    let mut found = Vec::new();
    for (number, line) in (1..).zip(text.lines()).filter(|(_, line)| line.contains(".md")) {
        let linked = Vec::from_iter(link_targets(line).map(|target| resolved(path, target)));
        for page in moved {
            if line.contains(page) || linked.iter().any(|target| target == page) {
                let what = format!("`{page}` has moved: name the page that it leads to");
                found.push(Offence::new(path, number, what));
            }
        }
    }
    found
}

/// The path from the root that a link in a document leads to.
fn resolved(path: &str, target: &str) -> String {
    let mut parts = Vec::from_iter(path.split('/'));
    parts.pop();
    for part in target.split('/') {
        if part == ".." {
            parts.pop();
        } else {
            parts.push(part);
        }
    }
    parts.join("/")
}

/// A short hash of the API's definition, over paths and texts in order of path.
pub(crate) fn proto_hash<'a>(files: impl Iterator<Item = (&'a str, &'a str)>) -> String {
    let mut hasher = Xxh3::new();
    for (path, text) in files {
        for part in [path, text] {
            hasher.update(&(part.len() as u64).to_le_bytes());
            hasher.update(part.as_bytes());
        }
    }
    format!("{:016x}", hasher.digest())
}

/// A recorded hash that is not the API's.
pub(crate) fn stale_hash(path: &str, recorded: &str, hash: &str) -> Vec<Offence> {
    if recorded.trim() == hash {
        return Vec::new();
    }
    let what = format!(
        "proto/ changed (hash {hash}): say in CHANGELOG.md what changed, then \
         UPDATE=1 make t CRATE=tests TEST=hash"
    );
    vec![Offence::new(path, 1, what)]
}

/// Rust examples of a document that are not, line for line, examples of a crate's
/// doc: those are compiled as tests.
pub(crate) fn foreign_examples(path: &str, text: &str, crate_root: &str) -> Vec<Offence> {
    let doc: Vec<&str> = crate_root
        .lines()
        .filter_map(|line| line.strip_prefix("//!"))
        .map(|line| line.strip_prefix(' ').unwrap_or(line))
        .collect();
    let compiled = examples(doc.iter().copied(), |fence| !fence.starts_with("```sh"));
    let shown = examples(text.lines(), |fence| fence.starts_with("```rust"));
    let foreign =
        shown.into_iter().filter(|(_, code)| !compiled.iter().any(|(_, ours)| ours == code));
    foreign
        .map(|(line, _)| {
            Offence::new(path, line, "differs from the example in the crate's doc: copy it")
        })
        .collect()
}

/// Fenced blocks whose opening line is chosen, with the number of that line.
fn examples<'a>(
    lines: impl Iterator<Item = &'a str>,
    chosen: impl Fn(&str) -> bool,
) -> Vec<(usize, Vec<&'a str>)> {
    let mut found: Vec<(usize, Vec<&str>)> = Vec::new();
    let (mut is_inside, mut is_chosen) = (false, false);
    for (at, line) in lines.enumerate() {
        if line.starts_with("```") {
            is_chosen = !is_inside && chosen(line);
            is_inside = !is_inside;
            if is_chosen {
                found.push((at + 1, Vec::new()));
            }
        } else if let (true, Some((_, code))) = (is_chosen, found.last_mut()) {
            code.push(line);
        }
    }
    found
}

/// A foreign dependency declared in the root manifest.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Declared {
    pub(crate) line: usize,
    pub(crate) name: String,
    /// Whether a comment above it says why it is there.
    pub(crate) has_reason: bool,
}

/// Foreign dependencies declared in the root manifest. The comment above one also counts
/// for those below it whose names begin alike, like `tonic` and `tonic-types`.
pub(crate) fn workspace_dependencies(manifest: &str) -> Vec<Declared> {
    let mut found = Vec::new();
    let mut is_inside = false;
    // The family of packages that the last comment explained, until that family ends.
    let mut explained: Option<&str> = None;
    let mut is_below_comment = false;
    for (at, line) in manifest.lines().enumerate() {
        if line.starts_with('[') {
            is_inside = line == "[workspace.dependencies]";
        }
        let declared =
            line.split_once(" = ").filter(|_| is_inside && !line.starts_with(['#', ' ']));
        if let Some((name, _)) = declared.filter(|(name, _)| !name.starts_with("vicinal-")) {
            let family = name.split(['-', '_']).next();
            explained =
                if is_below_comment { family } else { explained.filter(|_| explained == family) };
            found.push(Declared {
                line: at + 1,
                name: name.to_owned(),
                has_reason: explained.is_some(),
            });
        }
        is_below_comment = is_inside && line.starts_with("# ");
    }
    found
}

/// Dependencies without a reason beside them.
pub(crate) fn unreasoned(declared: &[Declared]) -> Vec<Offence> {
    let silent = declared.iter().filter(|dependency| !dependency.has_reason);
    silent
        .map(|Declared { line, name, .. }| {
            let what = format!("`{name}` needs a comment above it: why this one, and its cost");
            Offence::new("Cargo.toml", *line, what)
        })
        .collect()
}

/// Dependencies that no crate uses.
pub(crate) fn unused(declared: &[Declared], used: &BTreeSet<String>) -> Vec<Offence> {
    let idle = declared.iter().filter(|dependency| !used.contains(&dependency.name));
    idle.map(|Declared { line, name, .. }| {
        Offence::new("Cargo.toml", *line, format!("no crate uses `{name}`"))
    })
    .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::offence::lines;

    #[test]
    fn path_that_leads_nowhere_is_found() {
        let there = ["README.md", "crates/engine", "docs/a/b.md"];
        let exists = |path: &str| there.contains(&path.trim_end_matches('/'));
        let good = "see `crates/engine`, [b](b.md#c), crates/*/src, tests/<name>, README.md.\n\
                    [out](https://example.org/crates/x)";
        assert!(missing_paths("docs/a/c.md", good, &exists).is_empty());
        let bad = "a\n`crates/gone/src`\n[b](gone.md)\nsee GONE.md, proto/gone.proto.";
        assert_eq!(lines(&missing_paths("README.md", bad, &exists)), [2, 3, 4, 4]);
    }

    #[test]
    fn changed_api_needs_a_new_hash() {
        let old = proto_hash([("proto/a.proto", "message A {}")].into_iter());
        let new = proto_hash([("proto/a.proto", "message B {}")].into_iter());
        assert_ne!(old, new);
        let recorded = format!("{old}\n");
        assert!(stale_hash("api.hash", &recorded, &old).is_empty());
        assert_eq!(lines(&stale_hash("api.hash", &recorded, &new)), [1]);
    }

    #[test]
    fn link_to_a_missing_heading_is_found() {
        let read = |path: &str| (path == "docs/b.md").then(|| "## A row's id".to_owned());
        let good = "# Top\n[a](#top) [b](b.md#a-rows-id) [c](https://example.org/#c)";
        assert!(missing_headings("docs/a.md", good, &read).is_empty());
        let bad = "[a](#top)\n[b](b.md#gone)";
        assert_eq!(lines(&missing_headings("docs/a.md", bad, &read)), [1, 2]);
    }

    #[test]
    fn unlisted_page_is_found() {
        let contents = "| [A](a.md) |";
        assert!(unlisted_page("docs/a.md", contents).is_empty());
        assert_eq!(lines(&unlisted_page("docs/b.md", contents)), [1]);
    }

    #[test]
    fn address_of_a_moved_page_is_found() {
        assert!(is_redirect("# A\n\nThis page has moved to [B](b.md).\n"));
        assert!(!is_redirect("# A\n\nThis page says how a node has moved.\n"));
        let text = "[own](a.md)\n[old](../a.md#c)\nsee docs/a.md";
        assert_eq!(lines(&old_addresses("docs/x/b.md", text, &["docs/a.md"])), [2, 3]);
    }

    #[test]
    fn moving_bytes_between_files_changes_the_hash() {
        let one = proto_hash([("a", "bc"), ("d", "e")].into_iter());
        let other = proto_hash([("a", "b"), ("cd", "e")].into_iter());
        assert_ne!(one, other);
    }

    #[test]
    fn example_that_nobody_compiles_is_found() {
        let doc = "//! Says.\n//! ```no_run\n//! let a = 1;\n//!\n//! a;\n//! ```\n";
        let same = "# A\n```sh\nls\n```\n```rust,no_run\nlet a = 1;\n\na;\n```\n";
        assert!(foreign_examples("README.md", same, doc).is_empty());
        let other = "# A\n```rust\nlet a = 2;\n```\n";
        assert_eq!(lines(&foreign_examples("README.md", other, doc)), [2]);
    }

    #[test]
    fn dependency_needs_a_reason_and_a_user() {
        let manifest = "[workspace]\na = 1\n[workspace.dependencies]\n# Ours.\nvicinal-b = { }\n\
                        # For slices.\nbytes = \"1\"\nbytes-more = \"1\"\nserde = { }\n\
                        [profile.dev]\n# Why.\nd = 1\n";
        let declared = workspace_dependencies(manifest);
        let names: Vec<_> = declared.iter().map(|found| (found.line, &*found.name)).collect();
        assert_eq!(names, [(7, "bytes"), (8, "bytes-more"), (9, "serde")]);
        assert_eq!(lines(&unreasoned(&declared)), [9]);
        let used = BTreeSet::from(["bytes-more".to_owned(), "serde".to_owned()]);
        assert_eq!(lines(&unused(&declared, &used)), [7]);
    }
}
