//! Replays the quick starts of tests/milvus, with the bytes that the stock clients have sent.
//!
//! Those programs have checked the answers that were recorded. `UPDATE=1 make test-milvus` records
//! them again.

use crate::rig::Rig;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use prost::Message;
use std::path::Path;
use vicinal_milvus::proto::common::Status;
use vicinal_milvus::proto::milvus::*;

#[tokio::test(flavor = "multi_thread")]
async fn stock_clients_get_the_answers_that_they_were_content_with() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/recorded");
    let files = Vec::from_iter(std::fs::read_dir(folder).unwrap().map(|file| file.unwrap().path()));
    assert_eq!(files.len(), 6);
    for file in files {
        let (rig, mut described) = (Rig::start().await, 0);
        for (line, text) in (1..).zip(std::fs::read_to_string(&file).unwrap().lines()) {
            let [rpc, request, recorded] = Vec::from_iter(text.split(','))[..] else {
                panic!("{text}")
            };
            let mut request = STANDARD.decode(request).unwrap();
            // The client sends back the schema's timestamp, and a field that comes again counts last.
            if ["Insert", "Upsert"].contains(&rpc) {
                request.extend(
                    InsertRequest { schema_timestamp: described, ..Default::default() }
                        .encode_to_vec(),
                );
            }
            let path = format!("/milvus.proto.milvus.MilvusService/{rpc}");
            let answer = rig.milvus().exchange(&path, request).await.unwrap();
            if rpc == "DescribeCollection" {
                described =
                    DescribeCollectionResponse::decode(answer.clone()).unwrap().update_timestamp;
            }
            let recorded = STANDARD.decode(recorded).unwrap().into();
            assert_eq!(
                lasting(rpc, answer),
                lasting(rpc, recorded),
                "{}:{line}: {rpc}",
                file.display()
            );
        }
        rig.running.shutdown().await;
    }
}

/// The part of an answer that is the same in every run.
fn lasting(rpc: &str, answer: Bytes) -> String {
    match rpc {
        "Insert" | "Upsert" | "Delete" => {
            format!(
                "{:?}",
                MutationResult { timestamp: 0, ..MutationResult::decode(answer).unwrap() }
            )
        }
        "Query" => {
            format!("{:?}", QueryResults { session_ts: 0, ..QueryResults::decode(answer).unwrap() })
        }
        "Search" => {
            let SearchResults { status, mut results, .. } = SearchResults::decode(answer).unwrap();
            // Machines differ in a score's last bits.
            let scores = results.as_mut().map(|results| std::mem::take(&mut results.scores));
            format!("{status:?} {results:?} {scores:.3?}")
        }
        "DescribeCollection" => {
            let described = DescribeCollectionResponse::decode(answer).unwrap();
            format!(
                "{:?}",
                (
                    described.status.map(without_facts),
                    described.schema,
                    described.consistency_level
                )
            )
        }
        "DescribeIndex" => {
            let DescribeIndexResponse { status, index_descriptions } =
                Message::decode(answer).unwrap();
            let indexes = index_descriptions
                .into_iter()
                .map(|index| (index.index_name, index.field_name, index.params));
            format!("{:?} {:?}", status.map(without_facts), Vec::from_iter(indexes))
        }
        // Other answers start with their status, or are one.
        _ => match HasStatus::decode(answer.clone()) {
            Ok(HasStatus { status: Some(status) }) => status.reason,
            Ok(_) | Err(_) => Status::decode(answer).unwrap().reason,
        },
    }
}

/// Our own fields of a failure are a map without an order, and the stock clients do not decide by them.
fn without_facts(status: Status) -> Status {
    Status { extra_info: Default::default(), ..status }
}

#[derive(Message)]
struct HasStatus {
    #[prost(message, optional, tag = "1")]
    status: Option<Status>,
}
