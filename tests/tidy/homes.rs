//! Each heavy dependency has one home: a single crate of ours that may use it.
//!
//! A second user would compile its generic code again, and its types would spread through the
//! tree. Tests may use anything.

use serde_json::Value;

use crate::layers::{Arrow, arrows, manifest};
use crate::offence::Offence;

/// Our crates, each with the heavy dependencies that only it may use. `prost-reflect` has two
/// homes, since the server and the Python module are separate programs. `store` names `reqwest` only
/// to choose its TLS. `forms` derives the schemas of its own types for `http`. `sources` judges
/// certificates as psql does, which the server's `transport` must not. `documents` reads the YAML of
/// pages, which has nothing to do with settings.
const HOMES: &[(&str, &[&str])] = &[
    ("access", &["argon2", "jsonwebtoken"]),
    ("bench", &["hdrhistogram"]),
    ("cluster", &["raft"]),
    ("config", &["serde-saphyr"]),
    ("documents", &["htmd", "ignore", "pdf-extract", "serde-saphyr", "toml", "undoc"]),
    ("exec", &["hwlocality"]),
    ("files", &["arrow-ipc", "hdf5-pure", "parquet", "zip"]),
    ("filter", &["chrono", "regex-automata", "regex-syntax"]),
    ("forms", &["schemars"]),
    ("gpu", &["cudarc"]),
    ("http", &["prost-reflect", "schemars"]),
    ("hub", &["reqwest"]),
    ("index", &["faiss", "faiss-sys", "hnsw_rs"]),
    ("inference", &["rten", "rten-tensor", "tokenizers"]),
    ("models", &["reqwest"]),
    (
        "observe",
        &["metrics-exporter-prometheus", "pprof", "tikv-jemalloc-ctl", "tikv-jemallocator"],
    ),
    ("postings", &["bitpacking"]),
    ("python", &["prost-reflect", "pyo3"]),
    ("segment", &["arrow-select"]),
    ("server", &["tonic-reflection"]),
    ("service", &["reqwest"]),
    ("sources", &["pg_walstream", "reqwest", "tokio-postgres", "x509-cert"]),
    ("store", &["foyer", "object_store", "reqwest"]),
    ("text", &["frostem", "icu_casemap", "icu_normalizer", "icu_properties"]),
    ("transport", &["rcgen", "x509-cert"]),
];

/// Heavy dependencies in a crate that is not their home.
pub(crate) fn away_from_home(metadata: &Value) -> Vec<Offence> {
    let offence = |arrow: &Arrow<'_>| {
        let homes = || HOMES.iter().filter(|(_, heavy)| heavy.contains(&arrow.to));
        let (home, _) = homes().next()?;
        let what = format!("`{}` is for `{home}` only: move the code that uses it there", arrow.to);
        homes()
            .all(|(home, _)| *home != arrow.from)
            .then(|| Offence::new(&manifest(arrow.from), 1, what))
    };
    arrows(metadata).iter().filter(|arrow| !arrow.is_for_tests).filter_map(offence).collect()
}

/// Entries of the table that their crate does not use.
pub(crate) fn empty_homes(metadata: &Value) -> Vec<Offence> {
    let arrows = arrows(metadata);
    let mut found = Vec::new();
    for (home, heavy) in HOMES {
        for name in *heavy {
            let is_use = |of: &Arrow<'_>| (of.from, of.to) == (home, name) && !of.is_for_tests;
            if !arrows.iter().any(is_use) {
                let what = format!("`{home}` does not use `{name}`: mend HOMES");
                found.push(Offence::new("tests/tidy/homes.rs", 1, what));
            }
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn with_parquet(package: &str, kind: Option<&str>) -> Value {
        let dependencies = [json!({ "name": "parquet", "kind": kind })];
        json!({ "packages": [{ "name": package, "dependencies": dependencies }] })
    }

    #[test]
    fn second_home_is_found() {
        assert_eq!(away_from_home(&with_parquet("vicinal-commands", None)).len(), 1);
        assert!(away_from_home(&with_parquet("vicinal-commands", Some("dev"))).is_empty());
        assert!(away_from_home(&with_parquet("vicinal-files", None)).is_empty());
    }

    #[test]
    fn home_that_lost_its_dependency_is_found() {
        let count = |kind| empty_homes(&with_parquet("vicinal-files", kind)).len();
        assert_eq!(count(Some("dev")), count(None) + 1);
    }
}
