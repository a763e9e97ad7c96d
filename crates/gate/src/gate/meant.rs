//! The name in a change of access that was denied before its message was read.

use crate::record::Record;
use http_body::Body;
use http_body_util::{BodyExt as _, Limited};
use prost::Message as _;
use std::time::Duration;
use tonic::codegen::StdError;
use vicinal_api::v1;
use vicinal_multiplex::PREFIX_BYTES;
use vicinal_types::limits;

/// The longest time by which a slow message delays the refusal.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// Notes for the audit log which user, key or role a caller without the right meant to change.
pub(super) async fn note(record: &Record, body: impl Body<Error: Into<StdError>>) {
    let kind = match record.rpc.name().strip_prefix("Access.") {
        Some("CreateUser" | "UpdateUser" | "DropUser") => "user",
        Some("CreateKey" | "UpdateKey" | "RotateKey" | "DropKey") => "key",
        Some("GrantRight" | "RevokeRight" | "DropRole") => "role",
        _ => return,
    };
    let body = Limited::new(body, limits::ACCESS_RECORD_BYTES_MAX).collect();
    let Ok(Ok(body)) = tokio::time::timeout(WAIT_MAX, body).await else { return };
    if let Some(name) = name_in(&body.to_bytes()) {
        record.note_meant(kind, &name);
    }
}

/// All these messages have the name as their first field. A gRPC message never begins like JSON.
fn name_in(body: &[u8]) -> Option<String> {
    if let Ok(json) = vicinal_types::parse_json(body) {
        return json["name"].as_str().or(json["role"].as_str()).map(str::to_owned);
    }
    // This message has no other field.
    Some(v1::DropRoleRequest::decode(body.get(PREFIX_BYTES..)?).ok()?.name)
}
