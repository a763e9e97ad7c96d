//! The JSON of verdicts, and of answers about the store and about addresses, as released nodes send it.

use super::leading::{Applied, Verdict};
use super::store::LostRows;
use super::whereabouts::Whereabouts;
use crate::catalogue::CatalogueOutcome;
use crate::released_texts::{check, read};
use vicinal_tier::{NodeNames, StoredPack, Warmed};
use vicinal_types::CollectionId;

#[test]
fn verdicts_keep_their_json() {
    check::<Verdict>(&[
        r#"{"applied":{"catalogue":["altered",12]}}"#,
        r#"{"failed":{"kind":"conflict","message":"changed","retry_after":null}}"#,
        r#"{"refused":{"kind":"exhausted","message":"full","retry_after":null}}"#,
        r#"{"later":[{"kind":"unavailable","message":"no leader","retry_after":null},null]}"#,
        r#"{"later":[{"kind":"unavailable","message":"it follows","retry_after":null},2]}"#,
        r#"{"unknown":{"kind":"unavailable","message":"it led","retry_after":null}}"#,
    ]);
}

#[test]
fn outcomes_of_commands_keep_their_json() {
    check::<Applied>(&[
        r#"{"catalogue":[{"created":3},12]}"#,
        r#"{"shard":{"inserted":1,"replaced":2,"deleted":3,"left_out":[],"positions":[],
            "copies":null}}"#,
        r#"{"shard":{"inserted":1,"replaced":2,"deleted":3,"left_out":[4],"positions":[[7,12]],
            "copies":{"synced":2,"voters":3,"is_pending":true},"is_outdated":true,
            "first_slots":[0,8191]}}"#,
    ]);
    check::<CatalogueOutcome>(&[
        r#"{"created":3}"#,
        r#""altered""#,
        r#"{"column_added":4}"#,
        r#""column_dropped""#,
        r#""dropped""#,
        r#"{"alias_set":null}"#,
        r#"{"alias_set":"docs"}"#,
        r#""alias_dropped""#,
        r#""access_changed""#,
        r#""level_held""#,
        r#"{"admitted":2}"#,
        r#""cluster_changed""#,
        r#""store_owned""#,
        r#"{"ids_reserved":1000}"#,
    ]);
}

#[test]
fn an_outcome_of_an_earlier_release_is_read() {
    read::<Applied>(
        r#"{"shard":{"inserted":1,"replaced":2,"deleted":3,"left_out":[4],"positions":[[7,12]]}}"#,
    );
}

#[test]
fn answers_about_the_store_keep_their_json() {
    check::<NodeNames>(&[r#"{"names":["a.pack","b.pack"],"applied":{"7":12}}"#]);
    check::<Vec<(CollectionId, StoredPack)>>(&[
        r#"[[3,{"name":"a.pack","bytes":100,"sha256":"00ff"}]]"#,
    ]);
    check::<LostRows>(&[r#"{"7":[4,[[1,null],["a","acme"],[2,5]]]}"#]);
    check::<Warmed>(&[r#"{"far_bytes":300,"cached_bytes":200,"loaded_bytes":100}"#]);
}

#[test]
fn whereabouts_keep_their_json() {
    check::<Whereabouts>(&[r#"{"1":"a.test:2","2":"b.test:2"}"#]);
}
