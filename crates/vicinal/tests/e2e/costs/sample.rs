//! Which requests of the hunt a run takes: all of new fields, and a part of the others that the commit chooses.

use super::grown_protobuf::Grown;
use crate::process::write_file;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

pub(super) struct Sample {
    /// It takes one in so many requests of known fields.
    pub(super) every: u64,
    pub(super) seed: u64,
    /// The fields that have passed a whole hunt.
    known: BTreeSet<String>,
}

impl Sample {
    pub(super) fn new(door: &str, every: u64) -> Self {
        let text = std::fs::read_to_string(file_of(door)).expect("the list of hunted fields");
        let mut known = BTreeSet::new();
        for (path, fields) in text.lines().filter_map(|line| line.split_once(": ")) {
            known.extend(fields.split(' ').map(|field| format!("{path}: {field}")));
        }
        let given = number("VICINAL_HUNT_SEED");
        let seed =
            given.unwrap_or_else(|| commit_hash() ^ number("PROPTEST_RNG_SEED").unwrap_or(1));
        Self { every, seed, known }
    }

    pub(super) fn has(&self, request: &Grown) -> bool {
        let title = format!("{} {}", request.path, request.name);
        !self.known.contains(&format!("{}: {}", request.path, field_of(request)))
            || xxh3_64_with_seed(title.as_bytes(), self.seed).is_multiple_of(self.every)
    }
}

/// Writes down the fields of a door, with a line for each path.
pub(super) fn record(door: &str, all: &[Grown]) {
    let mut text = String::new();
    for requests in all.chunk_by(|a, b| a.path == b.path) {
        let fields = Vec::from_iter(BTreeSet::from_iter(requests.iter().map(field_of)));
        text += &format!("{}: {}\n", requests[0].path, fields.join(" "));
    }
    write_file(&file_of(door), text);
}

fn file_of(door: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/e2e/costs/hunted/{door}.txt"))
}

/// The name of a request without the way in which its field has grown. A dot is the body itself.
fn field_of(request: &Grown) -> &str {
    request.name.split(' ').next().filter(|field| !field.is_empty()).unwrap_or(".")
}

fn number(variable: &str) -> Option<u64> {
    std::env::var(variable).ok().map(|text| text.parse().expect("a seed is a number"))
}

/// Outside a repository, the release stands for the commit.
fn commit_hash() -> u64 {
    let asked = Command::new("git")
        .args(["rev-parse", "HEAD"])
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output();
    match asked {
        Ok(output) if output.status.success() => xxh3_64(&output.stdout),
        Ok(_) | Err(_) => xxh3_64(env!("CARGO_PKG_VERSION").as_bytes()),
    }
}

#[test]
fn every_sample_has_a_new_field_and_some_have_a_known_one_90() {
    let samples_with = |name: &str| {
        let request =
            Grown { path: "/p".into(), name: name.into(), make: Box::new(|_| Vec::new()) };
        let sample = |seed| Sample { every: 10, seed, known: ["/p: old".to_owned()].into() };
        (0..1_000).filter(|seed| sample(*seed).has(&request)).count()
    };
    assert_eq!(samples_with("old.new text 0"), 1_000);
    assert!((50..200).contains(&samples_with("old text 0")));
}
