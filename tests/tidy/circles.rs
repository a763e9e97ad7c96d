//! Modules of a crate import each other in one direction only.
//!
//! The rule holds among the children of each module, and a child counts together with everything
//! below it. A module and its own children may use each other, because the children are its parts.
//! Tests are exempt. A method call names no module, so it is not seen.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::offence::Offence;
use crate::source::{self, Token};

/// A path from the crate's root. It begins with the crate's folder.
type ItemPath = Vec<String>;

/// For each module, the siblings that it imports.
type Imports<'a> = BTreeMap<&'a [String], BTreeSet<&'a [String]>>;

/// Re-exports that are followed to find the module that defines an item.
const REEXPORTS_MAX: usize = 8;

/// One offence for each module that lies on a circle.
pub(crate) fn circles<'a>(files: impl Iterator<Item = (&'a str, &'a str)>) -> Vec<Offence> {
    let files: BTreeMap<_, _> = files.filter_map(|file| Some((module_of(file.0)?, file))).collect();
    let of_file = |module: &ItemPath| (module.clone(), paths(module, files[module].1));
    let named: BTreeMap<_, _> = files.keys().map(of_file).collect();
    let mut imports = Imports::new();
    for (from, paths) in &named {
        for to in paths.iter().map(|path| home(path, &named)) {
            if let Some(fork) = from.iter().zip(to).position(|(a, b)| a != b) {
                imports.entry(&from[..=fork]).or_default().insert(&to[..=fork]);
            }
        }
    }
    let offence = |module: &&[String]| {
        let circle = circle_through(module, &imports)?.join(" -> ");
        let what = format!("imports form a circle, {circle}: move the shared items below them");
        Some(Offence::new(files.get(*module)?.0, 1, what))
    };
    imports.keys().filter_map(offence).collect()
}

/// The module of a crate's source file. None for tests and other files.
fn module_of(path: &str) -> Option<ItemPath> {
    let (folder, file) = path.strip_suffix(".rs")?.split_once("/src/")?;
    let names = file.split('/').filter(|_| !matches!(file, "lib" | "main"));
    let module: ItemPath = std::iter::once(folder).chain(names).map(str::to_owned).collect();
    module.iter().all(|name| name != "tests").then_some(module)
}

/// The paths that a module imports or spells out. A path into another crate appears as an item
/// of the module itself.
fn paths(module: &[String], text: &str) -> Vec<ItemPath> {
    let masked = source::mask(text);
    let tokens = source::tokens(&masked);
    let text_at = |at: usize| tokens.get(at).map_or("", |token| token.text);
    let (mut found, mut at) = (Vec::new(), 0);
    while at < tokens.len() {
        at = match (text_at(at), text_at(at + 1), text_at(at + 2)) {
            ("mod", _, "{") => source::closing(&tokens, at + 2).unwrap_or(tokens.len()),
            ("use", ..) => read_tree(&tokens, at + 1, module.to_vec(), &mut found),
            ("crate" | "super", ":", ":") => read_tree(&tokens, at, module.to_vec(), &mut found),
            _ => at + 1,
        };
    }
    found
}

/// Reads a path such as `a::{b, c::d}` and returns the position after it.
fn read_tree(
    tokens: &[Token<'_>],
    mut at: usize,
    mut path: ItemPath,
    found: &mut Vec<ItemPath>,
) -> usize {
    let text_at = |at: usize| tokens.get(at).map_or("}", |token| token.text);
    loop {
        match text_at(at) {
            "{" => {
                while text_at(at) != "}" && text_at(at + 1) != "}" {
                    at = read_tree(tokens, at + 1, path.clone(), found);
                }
                return at + if text_at(at) == "}" { 1 } else { 2 };
            }
            "crate" => path.truncate(1),
            "super" => drop(path.pop()),
            "self" | "*" => {}
            name => path.push(name.to_owned()),
        }
        if text_at(at + 1) != ":" {
            found.push(path);
            return at + if text_at(at + 1) == "as" { 3 } else { 1 };
        }
        at += 3;
    }
}

/// The module that defines an item.
fn home<'a>(mut path: &'a [String], named: &'a BTreeMap<ItemPath, Vec<ItemPath>>) -> &'a [String] {
    let mut module = path;
    for _ in 0..REEXPORTS_MAX {
        let len = (1..=path.len()).rfind(|len| named.contains_key(&path[..*len])).unwrap_or(0);
        module = &path[..len];
        let mut imported = named.get(module).into_iter().flatten();
        match imported.find(|import| import.last() == path.get(len)) {
            Some(import) => path = import,
            None => break,
        }
    }
    module
}

/// The names along a shortest circle from a module back to itself.
fn circle_through<'a>(start: &'a [String], imports: &Imports<'a>) -> Option<Vec<&'a str>> {
    let (mut ways, mut seen) = (VecDeque::from([vec![start]]), BTreeSet::new());
    while let Some(way) = ways.pop_front() {
        for &next in imports.get(way.last()?).into_iter().flatten() {
            let longer = [&way[..], &[next]].concat();
            if next == start {
                return longer
                    .into_iter()
                    .map(|module| module.last().map(String::as_str))
                    .collect();
            }
            if seen.insert(next) {
                ways.push_back(longer);
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The offences where `a` imports `b`, and a child of `b` has this text.
    fn offences(text: &str) -> usize {
        let files = [
            ("c/src/lib.rs", "mod a; mod b; mod d; pub use a::Item;"),
            ("c/src/a.rs", "use crate::b::Part;"),
            ("c/src/b.rs", "mod inner; pub use inner::Part;"),
            ("c/src/b/inner.rs", text),
            ("c/src/d.rs", "use super::a;"),
        ];
        circles(files.into_iter()).len()
    }

    #[test]
    fn a_circle_is_found_however_it_is_spelled() {
        assert_eq!(offences("use crate::a::Item;"), 2);
        assert_eq!(offences("use crate::Item;"), 2, "through a re-export");
        assert_eq!(offences("use crate::{b::{X as _, Y,}, a::{self, Z},};"), 2);
        assert_eq!(offences("fn f() { super::super::a::g() }"), 2);
        assert_eq!(offences("use crate::d::*;"), 3, "through a third module");
    }

    #[test]
    fn parents_tests_comments_and_other_crates_close_no_circle() {
        assert_eq!(offences("use super::Whole; use a::Item; // crate::a::Item"), 0);
        assert_eq!(offences("#[cfg(test)] mod tests { use crate::a::Item; }"), 0);
    }
}
