//! The JSON of calls, failures, reports and admissions, as released nodes send it.

use super::format::{Call, Failure, StoreAsk};
use super::{Applicant, LinkFault, Report, Welcome};
use crate::released_texts::{check, read};
use vicinal_types::ErrorKind;

const CALLS: &[&str] = &[
    r#"{"report":{
        "applicant":{"incarnation":[1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1],"level":16,"version":"0.34.0",
            "contact":{"peer_address":"a.test:2","client_address":"a.test:1","zone":""}},
        "process":9,"roster_version":3,"roster":null,"is_short_of_room":false,"heard":null,
        "is_slow":false,"has_wrong_clock":false,"is_out_of_service":false,"index_builds":0,
        "build_cpu":{"secs":0,"nanos":0},"indexes_fetched":0,"replicas":{}}}"#,
    r#""which_process""#,
    r#"{"propose":{"group":7,"within":{"secs":2,"nanos":5},"is_relayed":true}}"#,
    r#"{"probe":{"is_bulk":true}}"#,
    r#"{"await_catalogue":{"index":12}}"#,
    r#"{"await_latest":{"group":7}}"#,
    r#""catalogue_end""#,
    r#"{"hand_over":{"group":7,"to":2}}"#,
    r#"{"shard":{"group":7,"is_bulk":false}}"#,
    r#"{"store":{"ask":"marker","within":{"secs":2,"nanos":5}}}"#,
    r#"{"history":{"within":{"secs":2,"nanos":5}}}"#,
];

/// Its first replica has no optional field, and its second has all.
const REPORT: &str = r#"{
    "applicant":{"incarnation":[1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1],"level":16,"version":"0.34.0",
        "contact":{"peer_address":"a.test:2","client_address":"a.test:1","zone":"east"}},
    "process":9,"roster_version":3,
    "roster":{"version":3,"last":2,"nodes":{"1":{"is_draining":true,
        "applicant":{"incarnation":[1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1],"level":16,"version":"0.34.0",
            "contact":{"peer_address":"a.test:2","client_address":"a.test:1","zone":"east"}}}}},
    "is_short_of_room":true,"is_short_of_disk":true,"heard":[2,3],"broken_links":[[4,"cut"]],
    "is_poorly_linked":true,"is_slow":true,"has_wrong_clock":true,"is_out_of_service":true,
    "index_builds":4,"build_cpu":{"secs":2,"nanos":5},"indexes_fetched":6,"skipped_sweep":"away",
    "replicas":{
        "0":{"replica":1,"term":2,"is_leader":false,"is_serving":false,"applied":0,"last":null,
            "members":{"index":0,"replica_max":1,"voters":[],"outgoing":[],"learners":[]},
            "rows":0,"memory_bytes":0,"disk_bytes":0},
        "7":{"replica":1,"term":2,"is_leader":true,"is_serving":true,"applied":11,"last":12,
            "members":{"index":5,"replica_max":4,"voters":[1,2],"outgoing":[3],"learners":[4]},
            "rows":100,"memory_bytes":200,"disk_bytes":300,"far_bytes":400,"awaits_seed":true,
            "seed_bytes":[10,20],"fork":8,"renewed":3,"problem":"a file is damaged"}}}"#;

/// It lacks every field that has a default.
const EARLIER_REPORT: &str = r#"{
    "applicant":{"incarnation":[1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1],"level":7,"version":"0.10.0",
        "contact":{"peer_address":"a.test:2","client_address":"a.test:1","zone":""}},
    "roster_version":3,
    "roster":{"version":3,"last":2,"nodes":{"1":{
        "applicant":{"incarnation":[1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1],"level":7,"version":"0.10.0",
            "contact":{"peer_address":"a.test:2","client_address":"a.test:1","zone":""}}}}},
    "is_short_of_room":false,"is_slow":false,"is_out_of_service":false,"index_builds":4,
    "build_cpu":{"secs":2,"nanos":5},"indexes_fetched":6,
    "replicas":{"7":{"replica":1,"term":2,"is_leader":true,"is_serving":true,"applied":11,
        "members":{"index":5,"replica_max":1,"voters":[1],"outgoing":[],"learners":[]},
        "rows":100,"memory_bytes":200,"disk_bytes":300}}}"#;

#[test]
fn calls_keep_their_json() {
    check::<Call>(CALLS);
    check::<StoreAsk>(&[
        r#""marker""#,
        r#"{"names":{"index":12}}"#,
        r#"{"packs":{"index":12,"collection":null}}"#,
        r#"{"packs":{"index":12,"collection":3}}"#,
        r#"{"lost":{"collection":3,"pack":18446744073709551615}}"#,
        r#"{"warm":{"collection":3}}"#,
    ]);
}

#[test]
fn heads_of_answers_keep_their_json() {
    check::<Option<Failure>>(&[
        "null",
        r#"{"kind":"not_found","message":"gone","retry_after":null}"#,
        r#"{"kind":"exhausted","message":"full","retry_after":{"secs":2,"nanos":5}}"#,
        r#"{"kind":"invalid","message":"too early","retry_after":null,"earliest_micros":1000}"#,
        r#"{"kind":"exhausted","message":"full","retry_after":null,"reason":"DISK_FULL","may_be_applied":true}"#,
    ]);
    check::<ErrorKind>(&[
        r#""invalid""#,
        r#""not_found""#,
        r#""already_exists""#,
        r#""conflict""#,
        r#""exhausted""#,
        r#""unavailable""#,
        r#""deadline""#,
        r#""cancelled""#,
        r#""corrupt""#,
        r#""internal""#,
        r#""unauthenticated""#,
        r#""denied""#,
    ]);
}

#[test]
fn reports_keep_their_json() {
    check::<Report>(&[REPORT]);
    check::<LinkFault>(&[r#""cut""#, r#""entries""#, r#""files""#]);
}

#[test]
fn a_report_of_an_earlier_release_is_read() {
    read::<Report>(EARLIER_REPORT);
}

#[test]
fn admissions_keep_their_json() {
    const APPLICANT: &str = r#"{
        "incarnation":[2,2,2,2,2,2,2,2,2,2,2,2,2,2,2,2],"level":16,"version":"0.34.0",
        "contact":{"peer_address":"b.test:2","client_address":"b.test:1","zone":"west"}}"#;
    const WELCOME: &str = r#"{
        "cluster":[9,9,9,9,9,9,9,9,9,9,9,9,9,9,9,9],"node":2,
        "incarnation":[2,2,2,2,2,2,2,2,2,2,2,2,2,2,2,2],
        "nodes":[{"node":2,"incarnation":[2,2,2,2,2,2,2,2,2,2,2,2,2,2,2,2],
            "contact":{"peer_address":"b.test:2","client_address":"b.test:1","zone":"west"}}],
        "roster":{"version":3,"last":2,"nodes":{"2":{"is_draining":false,"applicant":{
            "incarnation":[2,2,2,2,2,2,2,2,2,2,2,2,2,2,2,2],"level":16,"version":"0.34.0",
            "contact":{"peer_address":"b.test:2","client_address":"b.test:1","zone":"west"}}}}}}"#;
    check::<Applicant>(&[APPLICANT]);
    check::<Welcome>(&[WELCOME]);
}
