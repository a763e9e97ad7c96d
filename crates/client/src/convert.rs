//! Conversions to and from the messages of `proto`. Those of today's API are in `vicinal_api`.

use crate::proto;
use vicinal_types::{Effort, Ids, TenantKey};

/// Turns a message of `proto` into the same one of today's API, or back without its later fields.
pub(crate) fn current<M: prost::Message + Default>(released: &impl prost::Message) -> M {
    M::decode(&*released.encode_to_vec()).expect("a released message is one of today's, too")
}

pub(crate) fn key(key: &TenantKey) -> proto::Value {
    let kind = match key {
        TenantKey::Int(key) => proto::value::Kind::IntValue(*key),
        TenantKey::Str(key) => proto::value::Kind::StringValue(key.clone()),
    };
    proto::Value { kind: Some(kind) }
}

pub(crate) fn effort(effort: Effort) -> proto::search_params::EffortKind {
    use proto::search_params::EffortKind;
    match effort {
        Effort::Exact => EffortKind::Exact(true),
        Effort::Candidates(count) => EffortKind::Effort(u32::try_from(count).unwrap_or(u32::MAX)),
        Effort::MinRecall(recall) => EffortKind::MinRecall(recall),
    }
}

pub(crate) fn ids(ids: Ids) -> proto::Ids {
    let kind = match ids {
        Ids::Int(values) => proto::ids::Kind::Ints(proto::IntIds { values }),
        Ids::Str(values) => proto::ids::Kind::Strings(proto::StringIds { values }),
    };
    proto::Ids { kind: Some(kind) }
}

/// The ids of a message; absent ones are an empty list, which has no type on the wire.
pub(crate) fn ids_back(ids: Option<proto::Ids>) -> Ids {
    match ids.and_then(|ids| ids.kind) {
        Some(proto::ids::Kind::Ints(ids)) => Ids::Int(ids.values),
        Some(proto::ids::Kind::Strings(ids)) => Ids::Str(ids.values),
        None => Ids::Int(Vec::new()),
    }
}
