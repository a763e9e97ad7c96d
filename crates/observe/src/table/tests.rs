//! The table against the source, and the reference page against the table.

#![expect(clippy::disallowed_methods, reason = "these tests read the tree")]

use super::{CLIENT_SECONDS, METRICS, PHASE_SECONDS, REQUEST_SECONDS};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use walkdir::WalkDir;

const INTRODUCTION: &str = "\
# Metrics

`/metrics` on the HTTP port has them in Prometheus' text form. [Operating](../operating.md) says which to watch.
A metric appears with its first value. Those of stores, clusters, NUMA nodes and GPUs appear only where there are some.

This page is generated from `crates/observe/src/table.rs`. `UPDATE=1 make t CRATE=observe` rewrites it.
";

fn tree() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// The texts that look like the name of a metric, in what other crates ship.
fn names_in_source() -> BTreeSet<String> {
    let mut names =
        BTreeSet::from([CLIENT_SECONDS, REQUEST_SECONDS, PHASE_SECONDS].map(str::to_owned));
    for entry in WalkDir::new(tree().join("crates")) {
        let path = entry.expect("a readable tree").into_path();
        let name = path.to_string_lossy();
        let Some((_, name)) = name.rsplit_once("../../crates/") else { continue };
        if !name.ends_with(".rs") || name.contains("tests") || name.starts_with("observe/") {
            continue;
        }
        let text = std::fs::read_to_string(&path).expect("a readable file");
        if !text.contains("metrics::") && !text.contains("Scrape") {
            continue;
        }
        let is_name = |text: &&str| text.bytes().all(|of| of.is_ascii_lowercase() || of == b'_');
        let quoted = text.split('"').filter(|text| text.starts_with("vicinal_"));
        names.extend(quoted.filter(is_name).map(str::to_owned));
    }
    names
}

#[test]
fn the_table_has_the_metrics_of_the_source_each_once() {
    let rows = METRICS.iter().flat_map(|(_, metrics)| *metrics);
    let names: BTreeSet<_> = rows.clone().map(|metric| metric.name.to_owned()).collect();
    assert_eq!(names.len(), rows.count());
    let source = names_in_source();
    let odd: Vec<_> = names.symmetric_difference(&source).collect();
    assert!(odd.is_empty(), "only in the table or only in the source: {odd:?}");
}

#[test]
fn the_reference_is_fresh() {
    let mut page = INTRODUCTION.to_owned();
    for (topic, metrics) in METRICS {
        page +=
            &format!("\n## {topic}\n\n| metric | kind | labels | meaning |\n|---|---|---|---|\n");
        for metric in *metrics {
            let (name, kind, help) = (metric.name, metric.kind.name(), metric.help);
            let labels = metric.labels().collect::<Vec<_>>().join(", ");
            page += &format!("| `{name}` | {kind} | {labels} | {help} |\n");
        }
    }
    let path = tree().join("docs/reference/metrics.md");
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(&path, &page).expect("a writable page");
    }
    let written = std::fs::read_to_string(&path).expect("a readable page");
    assert!(written == page, "the page is outdated: UPDATE=1 make t CRATE=observe");
}
