//! The name in a change that was denied before its message was read.

use crate::record::Record;
use crate::rpc::Rpc;
use crate::shapes::{Shapes, Value};
use http_body::Body;
use http_body_util::{BodyExt as _, Limited};
use prost::Message as _;
use std::sync::LazyLock;
use std::time::Duration;
use tonic::codegen::StdError;
use vicinal_access::Object;
use vicinal_api::v1;
use vicinal_multiplex::PREFIX_BYTES;
use vicinal_types::limits;

/// The longest time by which a slow message delays the refusal.
const WAIT_MAX: Duration = Duration::from_secs(1);

static SHAPES: LazyLock<Shapes> = LazyLock::new(|| Shapes::new(vicinal_api::DESCRIPTORS, &[]));

/// Notes for the audit log which user, key, role, database or collection a caller without the right meant to change.
pub(super) async fn note(record: &Record, body: impl Body<Error: Into<StdError>>) {
    let kind = match record.rpc.name().strip_prefix("Access.") {
        Some("CreateUser" | "UpdateUser" | "DropUser") => Some("user"),
        Some("CreateKey" | "UpdateKey" | "RotateKey" | "DropKey") => Some("key"),
        Some("GrantRight" | "RevokeRight" | "DropRole") => Some("role"),
        None if record.rpc.is_ours() && record.rpc.manages() => None,
        _ => return,
    };
    let body = Limited::new(body, limits::ACCESS_RECORD_BYTES_MAX).collect();
    let Ok(Ok(body)) = tokio::time::timeout(WAIT_MAX, body).await else { return };
    let body = body.to_bytes();
    match kind {
        Some(kind) => name_in(&body).iter().for_each(|name| record.note_meant(kind, name)),
        None => record.facts.lock().object = object_in(record.rpc, &body),
    }
}

fn object_in(rpc: Rpc, body: &[u8]) -> Option<String> {
    let [database, collection] =
        ["database", "collection"].map(|field| text_in(rpc, field, body).unwrap_or_default());
    match (database.as_str(), collection.as_str()) {
        ("", "") => None,
        (database, "") => Some(Object::Database(database).to_string()),
        (database, collection) => Some(Object::Collection(database, collection).to_string()),
    }
}

/// A field of a request that came as JSON or as a gRPC message. Its last value counts.
fn text_in(rpc: Rpc, field: &str, body: &[u8]) -> Option<String> {
    let (wanted, _) = SHAPES.field(SHAPES.request(rpc.name())?, field)?;
    if let Ok(json) = vicinal_types::parse_json(body) {
        return json[field].as_str().map(str::to_owned);
    }
    let mut message = body.get(PREFIX_BYTES..)?;
    let fields = std::iter::from_fn(|| Value::next(&mut message));
    match fields.filter(|(number, _)| *number == wanted).last()?.1 {
        Value::Bytes(text) => Some(String::from_utf8_lossy(text).into_owned()),
        Value::Varint(_) => None,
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
