//! Aiming requests at the nodes of a cluster, and learning from their answers.

use prost_reflect::{DynamicMessage, ReflectMessage as _, Value};
use std::borrow::Cow;
use vicinal_client::{Aim, Client, TenantKey, proto};

/// Aims a write. A change of the catalogue suits any node.
pub(crate) fn aim_write(client: &Client, request: &DynamicMessage) -> Aim {
    let is_of_rows = || request.descriptor().parent_file().name().ends_with("/rows.proto");
    if !is_of_rows() {
        return Aim::default();
    }
    if !client.is_routing() {
        return Aim::write();
    }
    let rows = field(request, "rows");
    let (rows, name) = (rows.as_deref().and_then(Value::as_message), collection(request));
    let key = match rows {
        Some(rows) => client.known_shard_key(&name).and_then(|column| first_key(rows, &column)),
        None => typed(request, "key").and_then(key_of),
    };
    match key {
        Some(key) => client.aim_tenant(&name, &key),
        None => client.aim_write(&name, typed(rows.unwrap_or(request), "ids").as_ref()),
    }
}

fn key_of(value: proto::Value) -> Option<TenantKey> {
    match value.kind? {
        proto::value::Kind::IntValue(key) => Some(TenantKey::Int(key)),
        proto::value::Kind::StringValue(key) => Some(TenantKey::Str(key)),
        proto::value::Kind::BoolValue(_)
        | proto::value::Kind::DoubleValue(_)
        | proto::value::Kind::ListValue(_) => None,
    }
}

/// The tenant of the first row.
fn first_key(rows: &DynamicMessage, column: &str) -> Option<TenantKey> {
    let columns = field(rows, "columns")?;
    let is_key =
        |of: &&DynamicMessage| field(of, "name").is_some_and(|of| of.as_str() == Some(column));
    let keys = columns.as_list()?.iter().filter_map(Value::as_message).find(is_key)?;
    let keys = field(keys, "strings").or_else(|| field(keys, "ints"))?;
    let values = field(keys.as_message()?, "values")?;
    let first = values.as_list()?.first()?;
    first.as_i64().map(TenantKey::Int).or_else(|| Some(TenantKey::Str(first.as_str()?.to_owned())))
}

/// Aims a read, and completes its options.
pub(crate) fn aim_read(client: &Client, request: &mut DynamicMessage) -> Aim {
    if let Some(Value::Message(search)) = request.get_field_by_name_mut("search") {
        return aim_read(client, search);
    }
    let given: proto::ReadOptions = typed(request, "options").unwrap_or_default();
    let filter = client.is_routing().then(|| typed(request, "filter")).flatten();
    let mut options = given.clone();
    let aim = client.aim_read(&collection(request), &mut options, filter.as_ref());
    if options != given
        && let Some(Value::Message(message)) = request.get_field_by_name_mut("options")
    {
        // A merge keeps the options that the client's frozen message lacks. It appends to lists.
        message.clear_field_by_name("session");
        message.transcode_from(&options).expect("both come from the same proto/");
    }
    aim
}

/// Notes the positions of an answer, and the load of the node that gave it.
pub(crate) fn learn(client: &Client, answer: &DynamicMessage) {
    let Some(positions) = field(answer, "read_at").or_else(|| field(answer, "positions")) else {
        return;
    };
    let positions = positions.as_list().unwrap_or_default().iter().filter_map(transcoded);
    client.advance_session(&positions.collect::<Vec<_>>());
    if let Some(report) = client.is_routing().then(|| typed(answer, "report")).flatten() {
        client.note_report(&report);
    }
}

fn collection(request: &DynamicMessage) -> Cow<'_, str> {
    match field(request, "collection") {
        Some(Cow::Borrowed(Value::String(name))) => name.into(),
        Some(_) | None => Cow::default(),
    }
}

/// A field that is set.
fn field<'a>(message: &'a DynamicMessage, name: &str) -> Option<Cow<'a, Value>> {
    message.has_field_by_name(name).then(|| message.get_field_by_name(name)).flatten()
}

fn typed<T: prost::Message + Default>(message: &DynamicMessage, name: &str) -> Option<T> {
    transcoded(field(message, name)?.as_ref())
}

/// None for a message that is nested too deeply. The server says so when it gets the request.
fn transcoded<T: prost::Message + Default>(value: &Value) -> Option<T> {
    value.as_message()?.transcode_to().ok()
}
