//! The JSON of the catalogue's commands, as released nodes send it to the leader and to followers.
//!
//! The logs of golden directories have only some commands. They cover the fields of declarations,
//! columns and indexes, of which these texts have few.

use super::state::NotesCommand;
use super::{
    CatalogueCommand, ClusterCommand, ColumnDrops, CopiesChange, DatabaseCommand, RenewalStep,
    Restored, SplitStep, TextChange,
};
use crate::released_texts::check;

const COMMANDS: &[&str] = &[
    r#"{"create":{"database":"default",
        "spec":{"name":"docs","indexes":{},
            "segments":{"max_rows":9,"max_bytes":8,"max_interval_s":7},
            "schema":{"id_type":"int64","columns":[{"id":1,"name":"v",
                "kind":{"vector":{"dim":4,"element":"f32","metric":"l2"}}}]}}}}"#,
    r#"{"restore":{"database":"default","schema_version":1,"next_column":2,
        "restored":{"staged":"a","applied_index":12,"applied_term":2},
        "spec":{"name":"docs","indexes":{},
            "segments":{"max_rows":9,"max_bytes":8,"max_interval_s":7},
            "schema":{"id_type":"int64","columns":[{"id":1,"name":"v",
                "kind":{"vector":{"dim":4,"element":"f32","metric":"l2"}}}]}}}}"#,
    r#"{"alter":{"database":"default","drops":"allowed","splits":true,
        "spec":{"name":"docs","indexes":{},"shards":2,
            "segments":{"max_rows":9,"max_bytes":8,"max_interval_s":7},
            "schema":{"id_type":"int64","columns":[{"id":1,"name":"v",
                "kind":{"vector":{"dim":4,"element":"f32","metric":"l2"}}}]}}}}"#,
    r#"{"split":{"collection":3,"step":{"begin":{"group":7,"splits":1,"slot":8192}}}}"#,
    r#"{"add_column":{"database":"default","collection":"docs",
        "column":{"id":2,"name":"w","kind":{"vector":{"dim":4,"element":"f32","metric":"l2"}}}}}"#,
    r#"{"add_column":{"database":"default","collection":"docs",
        "column":{"id":2,"name":"w","kind":{"vector":{"dim":4,"element":"f32","metric":"l2"}}},
        "index":{"kind":"AUTO","engine":"native","objective":"latency","min_recall":0.95,
            "memory_budget":0,"codes":"auto","layout":"memory","m":16,"ef_construction":128,
            "lists":0,"pq_bits":0,"pq_subvectors":0,"flat_below_rows":4096}}}"#,
    r#"{"drop_column":{"database":"default","collection":"docs","column":"w"}}"#,
    r#"{"change_text":{"database":"default","collection":"docs","change":{"drop":"words"}}}"#,
    r#"{"renew_texts":{"collection":3,"step":"begin"}}"#,
    r#"{"fingerprint":{"collection":3,"column":1,"text":"00ff"}}"#,
    r#"{"drop":{"database":"default","name":"docs"}}"#,
    r#"{"set_alias":{"database":"default","alias":"latest","collection":"docs"}}"#,
    r#"{"drop_alias":{"database":"default","alias":"latest"}}"#,
    r#"{"access":{"version":4,"edits":{"ada":"a record","bob":null}}}"#,
    r#"{"sessions":{"version":4,"text":"a text"}}"#,
    r#"{"hold_level":{"level":16,"of_rows":15}}"#,
    r#"{"cluster":{"remove":{"node":2}}}"#,
    r#"{"own_store":{"previous":1,"owner":{"number":2,"nonce":"00ff"}}}"#,
    r#"{"notes":{"first":{"notes":"bm90ZXM=","command":{"reserve_ids":{"count":1}}}}}"#,
    r#"{"database":{"drop":{"name":"second"}}}"#,
    r#"{"rename":{"database":"default","name":"docs","new_database":"second","new_name":"old"}}"#,
    r#"{"reserve_ids":{"count":1000}}"#,
    r#"{"erasure":{"begun":{"live":3,"scope":{"rows":[9]},"dropped":[{"id":2,"name_check":7}]}}}"#,
    r#"{"erasure":{"begun":{"live":null,"scope":{},"dropped":[],"families":[{"family":2,"name_check":7}]}}}"#,
    r#"{"erasure":{"restored":{"family":3,"staged":"0a"}}}"#,
    r#"{"standby":{"database":"","micros":1,"step":{"demote":{"token":9,"successor_id":"ab"}}}}"#,
    r#"{"standby":{"database":"","micros":1,"step":{"hand_over":{"token":9}}}}"#,
    r#"{"standby":{"database":"d","micros":1,"step":{"promote":{"token":9,"is_forced":true}}}}"#,
    r#"{"table_sync":{"collection":3,"waits":true,"is_last":false,"sync":{"token":9,"owner":"o","state":"s","reports":2,"reported_micros":1}}}"#,
];

#[test]
fn commands_keep_their_json() {
    check::<CatalogueCommand>(COMMANDS);
    check::<ColumnDrops>(&[r#""refused""#, r#""allowed""#]);
    check::<Restored>(&[
        r#"{"staged":"a","family":2,"applied_index":12,"applied_term":2}"#,
        r#"{"staged":"a","shards":[{"slots":[0,16383],"applied_index":12,"applied_term":2}]}"#,
    ]);
}

#[test]
fn commands_about_nodes_and_replicas_keep_their_json() {
    check::<ClusterCommand>(&[
        r#"{"admit":{"incarnation":[2,2,2,2,2,2,2,2,2,2,2,2,2,2,2,2],"level":16,"version":"0.34.0",
            "contact":{"peer_address":"b.test:2","client_address":"b.test:1","zone":""}}}"#,
        r#"{"describe":{"node":2,"applicant":{
            "incarnation":[2,2,2,2,2,2,2,2,2,2,2,2,2,2,2,2],"level":16,"version":"0.34.0",
            "contact":{"peer_address":"b.test:2","client_address":"b.test:1","zone":""}}}}"#,
        r#"{"drain":{"node":2,"is_draining":true}}"#,
        r#"{"remove":{"node":2}}"#,
        r#"{"secrets":{"version":4,"text":"a text"}}"#,
        r#"{"placed":{"founders":[[1,2],[2,3]],"command":{"reserve_ids":{"count":1}}}}"#,
        r#"{"replicas":[{"collection":3,"group":7,"version":4,"change":{"forget":[1]}}]}"#,
        r#"{"give_up":{"collection":3,"group":7,"version":4,"founders":[1]}}"#,
    ]);
    check::<CopiesChange>(&[
        r#"{"wish":{"voters":[1,2],"readers":[3],"renewed":[2],"reason":"a node drains"}}"#,
        r#"{"forget":[1,2]}"#,
    ]);
    check::<SplitStep>(&[
        r#"{"begin":{"group":7,"splits":1,"slot":8192}}"#,
        r#"{"end":{"child":8,"birth":{"parent":7,"index":12,"term":2},"voters":[[1,2]]}}"#,
    ]);
}

#[test]
fn commands_about_text_indexes_keep_their_json() {
    check::<TextChange>(&[
        r#"{"add":{"id":3,"name":"words","columns":[{"name":"title","weight":1}],
            "language":"english","splits_code":false,"keeps_accents":false,"has_positions":false,
            "k1":1.25,"b":0.75,"is_default":false}}"#,
        r#"{"add":{"id":3,"name":"words","columns":[{"name":"title","weight":2}],
            "language":"english","splits_code":true,"keeps_accents":true,"has_positions":true,
            "k1":1.25,"b":0.75,"is_default":true,"splits_products":true,"symbols":"+",
            "lists":{"stop_language":"english","stop_words":["the"],
                "synonyms":[{"words":["car"],"also":["auto"]}]},
            "analysis":2,"successor":4}}"#,
        r#"{"drop":"words"}"#,
    ]);
    check::<RenewalStep>(&[r#""begin""#, r#""end""#]);
}

#[test]
fn commands_about_notes_and_databases_keep_their_json() {
    check::<NotesCommand>(&[
        r#"{"first":{"notes":"bm90ZXM=","command":{"reserve_ids":{"count":1}}}}"#,
        r#"{"next":{"command":null,"change":{"id":3,"database":"default","collection":"docs",
            "schema_version":1,"version":4,"notes":"bm90ZXM="}}}"#,
        r#"{"next":{"command":{"drop_column":{"database":"default","collection":"docs","column":"w"}},
            "change":{"id":3,"database":"default","collection":"docs","schema_version":1,
                "version":4,"notes":"bm90ZXM="}}}"#,
    ]);
    check::<DatabaseCommand>(&[
        r#"{"create":{"name":"second","notes":null}}"#,
        r#"{"create":{"name":"second","notes":"bm90ZXM="}}"#,
        r#"{"set_notes":{"name":"second","id":2,"version":4,"notes":"bm90ZXM="}}"#,
        r#"{"drop":{"name":"second"}}"#,
    ]);
}
