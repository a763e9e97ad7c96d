//! Finds identities that would change with the compiler, or with a new field of some type.

use crate::offence::Offence;
use crate::source::{Token, closing, mask, tokens};

/// A function makes an identity if one of its words has such a part.
const HASHING: [&str; 5] = ["xxh3", "hash", "hasher", "sha256", "crc32c"];

/// So does a function whose name has such a part.
const NAMING: [&str; 7] = ["key", "shape", "fingerprint", "stamp", "digest", "identity", "spell"];

/// The files whose hashes never leave the memory of their process.
const IN_MEMORY: [&str; 5] = [
    "crates/gate/src/call.rs",
    "crates/models/src/answer.rs",
    "crates/shard/src/shard/idleness.rs",
    "crates/storage/src/disk/sim.rs",
    "crates/tier/src/tiers.rs",
];

/// Reports `Debug` output in functions that make identities. Sentences for people may have it.
pub(crate) fn hashed_debug(path: &str, text: &str) -> Vec<Offence> {
    let masked = mask(shipped(path, text));
    let tokens = tokens(&masked);
    let functions = (0..tokens.len()).filter_map(|at| function(&tokens[at..]));
    let makes_identity = |function: &&[Token<'_>]| {
        has_part(function[1].text, &NAMING)
            || function.iter().any(|token| has_part(token.text, &HASHING))
    };
    let mut offences = Vec::new();
    for function in functions.filter(makes_identity) {
        for pair in function.windows(2) {
            // Literals are masked, so they lie between the tokens.
            let between = text[pair[0].offset + pair[0].text.len()..pair[1].offset].trim();
            if between.starts_with('"') && between.contains("?}") && !is_sentence(between) {
                let what =
                    "`Debug` output may change: hash the fields, or use vicinal_types::frozen";
                offences.push(Offence::new(path, pair[0].line, what));
            }
        }
    }
    offences
}

/// Reports std's hasher, whose algorithm may change with the compiler.
pub(crate) fn default_hashers(path: &str, text: &str) -> Vec<Offence> {
    if IN_MEMORY.contains(&path) {
        return Vec::new();
    }
    let what = "std's hasher may change: use xxh3, or list the file in tests/tidy/identities.rs if the hash stays in memory";
    let masked = mask(shipped(path, text));
    let uses = tokens(&masked).into_iter().filter(|token| token.text == "DefaultHasher");
    uses.map(|token| Offence::new(path, token.line, what)).collect()
}

/// The part of a file that is no test.
fn shipped<'a>(path: &str, text: &'a str) -> &'a str {
    if path.split(['/', '.']).any(|part| part == "tests") {
        return "";
    }
    text.split_once("\nmod tests {").map_or(text, |(code, _)| code)
}

/// The function at the start of `tokens`, if one begins there.
fn function<'a>(tokens: &'a [Token<'a>]) -> Option<&'a [Token<'a>]> {
    if tokens[0].text != "fn" || tokens.get(1)?.text == "(" {
        return None;
    }
    let open = tokens.iter().position(|token| token.text == "{")?;
    Some(&tokens[..=closing(tokens, open)?])
}

fn has_part(name: &str, parts: &[&str]) -> bool {
    name.split('_').any(|part| parts.iter().any(|known| known.eq_ignore_ascii_case(part)))
}

fn is_sentence(literal: &str) -> bool {
    let pieces = literal.trim_matches('"').split_whitespace();
    pieces.filter(|piece| piece.chars().all(char::is_alphabetic)).count() >= 2
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::offence::lines;

    #[test]
    fn debug_output_is_found_in_identities_only() {
        let text = r#"fn a() { let text = format!("{query:?}"); xxh3_64(text) }
            fn shape() -> String { format!("{} {:?}", id, names) }
            fn show() -> String { format!("{query:?}") }
            fn key() -> Error { invalid(format!("{name:?} is no key")) }"#;
        assert_eq!(lines(&hashed_debug("src/a.rs", text)), [1, 2]);
        assert!(hashed_debug("src/a/tests.rs", text).is_empty());
    }

    #[test]
    fn the_default_hasher_is_found_outside_the_listed_files() {
        let text = "// DefaultHasher\nuse std::hash::DefaultHasher;";
        assert_eq!(lines(&default_hashers("src/a.rs", text)), [2]);
        assert!(default_hashers(IN_MEMORY[0], text).is_empty());
    }
}
