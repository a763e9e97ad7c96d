//! The JSON of tasks and replies, as released nodes send it.

use super::{Load, Reply, Task, Work};
use crate::released_texts::{check, read};
use vicinal_segment::RowName;
use vicinal_types::{RowId, ScalarValue, TenantKey};

const TASKS: &[&str] = &[
    r#"[{"stage":0,"work":"Find","statistics":{"row_count":0,"length_sum":0,"word_rows":[]},
        "rows":[]}]"#,
    r#"[{"stage":2,"work":"Score","statistics":{"row_count":9,"length_sum":80,"word_rows":[3,4]},
        "rows":[{"id":7,"bits":1065353216},
            {"id":[8,"acme"],"bits":1065353216,"rest":18442240474082181120,"key":"red",
                "load":{"Scores":[1065353216]}}],
        "now":1000,"queries":{"positive":["AACAPw=="],"negative":["AAAAQA=="]},"depth":20,
        "words":18446744073709551615}]"#,
    r#"[{"stage":1,"work":"Find","statistics":{"row_count":0,"length_sum":0,"word_rows":[]},
        "rows":[],"is_loose":true,"found_words":[{"stage":0,"is_found":[true,false]}]}]"#,
];

const REPLIES: &[&str] = &[
    r#"[{"statistics":{"row_count":0,"length_sum":0,"word_rows":[]},"rows":[],"segments":[],
        "nanos":0,"passes":null,"summands":[]}]"#,
    r#"[{"statistics":{"row_count":9,"length_sum":80,"word_rows":[3,4]},
        "rows":[{"id":"a","bits":1065353216}],
        "segments":[{"shard":7,"segment":1,"rows":9,"passing":5,"ways":[],"blocks":[0,0]},
            {"shard":7,"segment":2,"rows":9,"passing":5,"ways":[["scan",1.5]],"blocks":[3,4],
                "candidates":[4,0.75]}],
        "nanos":1000,"passes":true,"summands":[[2,0.5]],"terms":[["year",0.25],["price",null]],
        "tallies":[{"total":6,"facets":[[[["red",3],["blue",1]],2]]}]}]"#,
    r#"[{"statistics":{"row_count":0,"length_sum":0,"word_rows":[]},"rows":[],"segments":[],
        "nanos":0,"passes":null,"summands":[],"tallies":[{"total":2,"facets":[[[["red",2]],0]],
            "groups":{"total":"AQAAAAAAAAA=","facets":[["AQAAAAAAAAA="]]}}]}]"#,
];

#[test]
fn tasks_keep_their_json() {
    check::<Vec<Task>>(TASKS);
    check::<Work>(&[
        r#""Look""#,
        r#""Count""#,
        r#""Find""#,
        r#""Refill""#,
        r#""Score""#,
        r#""Vectors""#,
        r#""Group""#,
        r#""Fetch""#,
        r#""Judge""#,
        r#""Tie""#,
        r#""Order""#,
        r#""Tally""#,
        r#""TallyRows""#,
        r#""Spell""#,
        r#""Sift""#,
        r#""Rest""#,
        r#""GroupRest""#,
    ]);
}

#[test]
fn replies_keep_their_json() {
    check::<Vec<Reply>>(REPLIES);
}

#[test]
fn loads_keep_their_json() {
    check::<Load>(&[
        r#"{"Scores":[1065353216,null]}"#,
        r#"{"Vector":"AACAPw=="}"#,
        r#"{"Order":"+/8="}"#,
    ]);
}

/// These enums have no tags, so the match stands in for the list of their variants.
#[test]
fn names_of_rows_keep_their_json() {
    let texts = ["-7", r#""7""#, "[7,5]", r#"["7","5"]"#];
    check::<RowName>(&texts);
    for (at, text) in texts.into_iter().enumerate() {
        let variant = match read::<RowName>(text) {
            RowName::Id(RowId::Int(_)) => 0,
            RowName::Id(RowId::Str(_)) => 1,
            RowName::Keyed(_, TenantKey::Int(_)) => 2,
            RowName::Keyed(_, TenantKey::Str(_)) => 3,
        };
        assert_eq!(variant, at, "released nodes mean another variant by {text}");
    }
}

/// This enum has no tags either.
#[test]
fn values_of_groups_and_facets_keep_their_json() {
    let texts = ["true", "-3", "3.0", r#""3""#, "[1,2]"];
    check::<ScalarValue>(&texts);
    for (at, text) in texts.into_iter().enumerate() {
        let variant = match read::<ScalarValue>(text) {
            ScalarValue::Bool(_) => 0,
            ScalarValue::Int(_) => 1,
            ScalarValue::Float(_) => 2,
            ScalarValue::Text(_) => 3,
            ScalarValue::Array(_) => 4,
        };
        assert_eq!(variant, at, "released nodes mean another variant by {text}");
    }
}
