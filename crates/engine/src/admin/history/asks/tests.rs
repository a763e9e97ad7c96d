//! The JSON of asks and of their answers, as released nodes send it.
//!
//! The answer to `Seal` is a bare number. Those to `Keep`, `Renew`, `Release`, `Expired`, `Settle` and the three steps
//! that erase are a bare boolean. That to `Snapshotting` is a list of numbers, and that to `Packs` one of names.

use super::{Ask, Original, Writes};
use crate::admin::history::clones::Staged;
use crate::admin::history::erasure::Segments;
use crate::admin::history::reports::Described;
use crate::admin::history::undo::UndoOutcome;
use crate::branches::DroppedShard;
use crate::released_texts::{check, read};
use vicinal_filter::Value;
use vicinal_shard::{Verified, WriteKind};

const ASKS: &[&str] = &[
    r#"{"seal":7}"#,
    r#"{"describe":{"group":7,"times":null}}"#,
    r#"{"describe":{"group":7,"times":[1000,2000]}}"#,
    r#"{"verify":7}"#,
    r#"{"keep":{"shard":{"group":7,"slots":[0,16383],"index":12},
        "drop":{"id":5,"micros":1000,"collection":3,"family":2,"database":"default","name":"docs",
            "columns":[[4,"year"]]}}}"#,
    r#""drops""#,
    r#"{"stage":{"folder":"a-7","from":{"Live":{"group":7,"slots":[0,16383],"index":12}},
        "at":null}}"#,
    r#"{"stage":{"folder":"a-7","from":{"Dropped":{"drop":5,"group":7}},
        "at":{"micros":1000,"now_micros":2000}}}"#,
    r#"{"plan":{"folder":"a-7","shard":{"group":7,"slots":[0,16383],"index":12},
        "writes":{"At":[1000]},"filter":null}}"#,
    r#"{"plan":{"folder":"a-7","shard":{"group":7,"slots":[0,16383],"index":12},
        "writes":{"At":[1000]},"filter":{"text":"year = {y}","parameters":{"y":{"int":2000}}}}}"#,
    r#"{"step":{"folder":"a-7","first":64}}"#,
    r#"{"renew":{"folder":"a-7"}}"#,
    r#"{"release":{"prefix":"a-"}}"#,
    r#"{"rewrite":{"due":[[7,1],[7,2]],"of":{"collections":[2,3],"live":3,
        "shards":[{"group":7,"slots":[0,16383],"index":12}],"key":"acme"}}}"#,
    r#"{"erase_past":{"collections":[3],"live":3,"shards":[],"key":5}}"#,
    r#"{"erase_log":{"collections":[3],"live":null,"shards":[],"key":null}}"#,
    r#""erase_caches""#,
    r#"{"expired":{"group":7,"by":{"micros":1000,"key":"acme"}}}"#,
    r#""snapshotting""#,
    r#"{"erase_past":{"collections":[3],"live":3,"shards":[],"key":null,
        "only":{"tenants":[8],"rows":[9]},"stores_names":true}}"#,
    r#"{"settle":{"generation":4}}"#,
    r#"{"packs":{"collections":[3],"live":3,"shards":[],"key":null}}"#,
];

/// Golden directories have the other fields of a declaration.
const STAGED: &[&str] = &[
    r#"{"position":[12,2],"moment":null,"rows":100,"bytes":200,
        "declared":{"id":3,"family":2,"schema_version":1,"next_column":2,"aliases":[],
            "spec":{"name":"docs","indexes":{},
                "segments":{"max_rows":9,"max_bytes":8,"max_interval_s":7},
                "schema":{"id_type":"int64","columns":[{"id":1,"name":"v",
                    "kind":{"vector":{"dim":4,"element":"f32","metric":"l2"}}}]}}}}"#,
    r#"{"position":[12,2],"moment":11,"rows":100,"bytes":200,
        "declared":{"id":3,"family":2,"schema_version":1,"next_column":2,"aliases":["latest"],
            "notes":{"version":1,"bytes":"bm90ZXM="},
            "spec":{"name":"docs","indexes":{},
                "segments":{"max_rows":9,"max_bytes":8,"max_interval_s":7},
                "schema":{"id_type":"int64","columns":[{"id":1,"name":"v",
                    "kind":{"vector":{"dim":4,"element":"f32","metric":"l2"}}}]}}}}"#,
];

#[test]
fn asks_keep_their_json() {
    check::<Ask>(ASKS);
    check::<Original>(&[
        r#"{"Live":{"group":7,"slots":[0,16383],"index":12}}"#,
        r#"{"Dropped":{"drop":5,"group":7}}"#,
    ]);
    check::<Writes>(&[r#"{"At":[1000,2000]}"#, r#"{"Since":{"micros":1000,"now_micros":2000}}"#]);
}

#[test]
fn parameters_of_filters_keep_their_json() {
    check::<Value>(&[
        r#"{"bool":true}"#,
        r#"{"int":-1}"#,
        r#"{"float":0.5}"#,
        r#"{"text":"a"}"#,
        r#"{"timestamp":1000}"#,
        r#"{"interval":2000}"#,
        r#"{"list":[{"int":1},{"int":2}]}"#,
    ]);
}

#[test]
fn answers_to_describe_keep_their_json() {
    check::<Described>(&[
        r#"[{"bytes":0,"horizon":0,"earliest_micros":0,"oldest_micros":null,"is_cut_short":false},
            []]"#,
        r#"[{"bytes":9,"horizon":5,"earliest_micros":10,"oldest_micros":20,"is_cut_short":true},
            [{"index":12,"micros":1000,"ended":3,"kind":"Delete","has_filter":true}]]"#,
    ]);
    check::<WriteKind>(&[r#""Insert""#, r#""Upsert""#, r#""Update""#, r#""Delete""#]);
}

#[test]
fn a_description_of_an_earlier_release_is_read() {
    read::<Described>(
        r#"[{"bytes":9,"earliest_micros":10,"oldest_micros":20,"is_cut_short":true},[]]"#,
    );
}

#[test]
fn answers_to_verify_keep_their_json() {
    check::<Verified>(&[r#"{"files":3,"bytes":200,"unreachable_rows":1,"problems":["damage"]}"#]);
}

#[test]
fn answers_to_drops_keep_their_json() {
    const DROPS: &str = r#"[{"group":7,"slots":[0,16383],"index":12,"rows":100,"bytes":200,
        "drop":{"id":5,"micros":1000,"collection":3,"family":2,"database":"default","name":"docs",
            "columns":[]}}]"#;
    check::<Vec<DroppedShard>>(&[DROPS]);
}

#[test]
fn answers_to_stage_keep_their_json() {
    check::<Staged>(STAGED);
}

#[test]
fn answers_to_plan_and_step_keep_their_json() {
    check::<UndoOutcome>(&[r#"{"restored":1,"removed":2,"skipped":3,"positions":[[7,12]]}"#]);
}

#[test]
fn answers_to_rewrite_keep_their_json() {
    check::<Segments>(&["[[7,1],[8,2]]"]);
}
