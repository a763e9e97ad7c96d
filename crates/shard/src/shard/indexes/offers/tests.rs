//! The JSON of offers, as released nodes send it.
//!
//! Golden directories have the parameters of the other indexes, but none of faiss.

use super::{Offer, Readiness};
use crate::released_texts::{check, read};
use vicinal_types::FaissParams;

const UNFINISHED: &str = r#"{"digest":null,"readiness":"slow","is_building":true,"finished":null}"#;

const WITHOUT_OPTIONS: &str = r#"{"digest":9,"readiness":"ready","is_building":false,"finished":{
    "choices":[{"column":1,
        "spec":{"kind":"AUTO","engine":"native","objective":"latency","min_recall":0.95,
            "memory_budget":0,"codes":"auto","layout":"memory","m":16,"ef_construction":128,
            "lists":0,"pq_bits":0,"pq_subvectors":0,"flat_below_rows":4096},
        "profile":{"rows":10,"sampled":10,"duplicates":0.0,"zeros":0.0,
            "norms":{"least":0.5,"mean":1.0,"greatest":1.5},
            "deviations":{"least":0.25,"mean":0.5,"greatest":0.75},
            "correlation":0.5,"effective_dims":7.5,"neighborhood":null,"codes":null},
        "choice":{"params":"flat","reason":"few rows","forecasts":[]}}],
    "files":[[{"column":1,"file":2,"calibration":[]},
        {"name":"00000002.index","number":2,"bytes":4096,"hash":9}]]}}"#;

const WITH_OPTIONS: &str = r#"{"digest":9,"readiness":"ready","is_building":false,"finished":{
    "choices":[{"column":1,
        "spec":{"kind":"AUTO","engine":"faiss","objective":"latency","min_recall":0.95,
            "memory_budget":0,"codes":"auto","layout":"memory","m":16,"ef_construction":128,
            "lists":0,"pq_bits":0,"pq_subvectors":0,"flat_below_rows":4096,"dimensions":256},
        "profile":{"rows":10,"sampled":10,"duplicates":0.25,"zeros":0.5,
            "norms":{"least":0.5,"mean":1.0,"greatest":1.5},
            "deviations":{"least":0.25,"mean":0.5,"greatest":0.75},
            "correlation":0.5,"effective_dims":7.5,
            "neighborhood":{"intrinsic_dim":12.5,"contrast":1.5,"clustering":0.5},
            "codes":{"sq8":0.125,"sq4":0.25,"rabitq1":0.75,"rabitq4":0.5},"has_far_clusters":true},
        "hardness":{"inlined":0.5,"layered":1.0,"coded":1.5,"lists":2.0},
        "choice":{"params":{"faiss":"flat"},"reason":"as declared",
            "forecasts":[{"params":"flat","effort":3,"recall":1.0,"latency_nanos":5,
                "searches_per_s":6,"memory_bytes":7,"build_millis":8}]}}],
    "files":[[{"column":1,"file":2,"calibration":[[10,950000]],"sample":[7,40],"visits":[12],
            "curves":[{"k":10,"strewn":90,"queries":128,"points":[[10,900000]],"visits":[12]},
                {"k":10,"clumps":12,"queries":128,"points":[[10,900000]]}],
            "learned":{"queries":33,"missed":[1,0],"visited":40},
            "kinds":[{"filter":[9,3],"curve":{"k":10,"queries":16,"points":[[10,900000]]}},
                {"curve":{"k":10,"queries":16,"points":[[10,900000]]}}]},
        {"name":"00000002.index","number":2,"bytes":4096,"hash":9}]]}}"#;

#[test]
fn offers_keep_their_json() {
    check::<Offer>(&[UNFINISHED, WITHOUT_OPTIONS, WITH_OPTIONS]);
    check::<Readiness>(&[r#""ready""#, r#""slow""#, r#""unable""#]);
    check::<FaissParams>(&[
        r#""flat""#,
        r#"{"hnsw":{"m":16,"ef_construction":128}}"#,
        r#"{"ivf_pq":{"lists":8,"subvectors":2,"bits":4}}"#,
    ]);
}

/// The entry of an index keeps unknown fields, so a renamed one would be written alike.
#[test]
fn no_field_of_an_offered_index_is_taken_for_a_later_one() {
    let shown = format!("{:?}", read::<Offer>(WITH_OPTIONS));
    assert!(
        shown.contains("later: {}"),
        "released nodes send the fields in `later`; they must stay readable: {shown}"
    );
}
