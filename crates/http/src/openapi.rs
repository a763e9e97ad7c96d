//! The description of all paths in OpenAPI 3.1.

mod protos;

use crate::failure::Failure;
use crate::messages::method;
use crate::session;
use crate::short::{ROUTES, Route};
use bytes::Bytes;
use protos::{Protos, Spelling, comment};
use schemars::generate::SchemaSettings;
use schemars::transform::transform_subschemas;
use schemars::{Schema, SchemaGenerator};
use serde_json::{Map, Value, json};
use std::sync::LazyLock;
use vicinal_gate::{Requirement, Rpc};

const SCHEMAS: &str = "/components/schemas";

const ABOUT: &str = "The short paths below /v1 take and return rows as plain objects. Each call of \
gRPC is also a path below /vicinal.v1., with its messages in the JSON of protobuf. Any node takes \
any request. `x-rpc` names the call whose right a path needs.";

/// The text of `/openapi.json`.
pub(crate) fn text() -> Bytes {
    static TEXT: LazyLock<Bytes> = LazyLock::new(|| {
        let mut document = document();
        document.sort_all_objects();
        format!("{document:#}\n").into()
    });
    TEXT.clone()
}

/// A maker of the schemas of requests that need no others.
pub(crate) fn inline_schemas() -> SchemaGenerator {
    settings().with(|settings| settings.inline_subschemas = true).for_deserialize().into_generator()
}

fn settings() -> SchemaSettings {
    SchemaSettings::draft2020_12().with(|settings| settings.definitions_path = SCHEMAS.into())
}

/// The schema of a route's body, with the keys of all its parts.
pub(crate) fn body_schema(route: &Route, generator: &mut SchemaGenerator) -> Value {
    let (mut properties, mut required) = (Map::new(), Vec::new());
    for part in route.parts {
        let mut part = part(generator);
        if let Some(Value::Object(own)) = part.remove("properties") {
            properties.extend(own);
        }
        if let Some(Value::Array(own)) = part.remove("required") {
            required.extend(own);
        }
    }
    json!({ "type": "object", "properties": properties, "required": required, "additionalProperties": false })
}

fn document() -> Value {
    let mut requests = settings().for_deserialize().into_generator();
    let mut answers = settings().for_serialize().into_generator();
    let (mut protos, mut paths, mut schemas) = (Protos::default(), json!({}), Map::new());
    for route in ROUTES {
        let (body, answer) = (body_schema(route, &mut requests), (route.answer)(&mut answers));
        paths[route.path()][route.method.to_lowercase()] =
            short_path(route, body, answer.into(), &mut schemas);
    }
    for rpc in Rpc::all().filter(|rpc| rpc.is_ours()) {
        let path = format!("/vicinal.v1.{}", rpc.name().replace('.', "/"));
        paths[path]["post"] = call(rpc, &mut protos);
    }
    paths[session::PATH] = sessions(&mut protos);
    let error = answers.subschema_for::<Failure>();
    for (name, schema) in
        [requests, answers].into_iter().flat_map(|mut of| of.take_definitions(true))
    {
        named(name, schema, &mut schemas);
    }
    protos.add_plain_ones_of(&paths);
    protos.add_plain_ones_of(&Value::Object(schemas.clone()));
    schemas.extend(protos.schemas);
    json!({
        "openapi": "3.1.0",
        "info": { "title": "Vicinal", "version": "1", "description": ABOUT },
        "servers": [
            { "url": "/", "description": "The server that this description came from." },
            { "url": "http://localhost:7879", "description": "A server with the default settings." },
        ],
        "security": [{ "key": [] }, { "password": [] }, { "cookie": [] }, {}],
        "paths": paths,
        "components": {
            "schemas": schemas,
            "parameters": parameters(),
            "responses": { "Error": response("Why the request failed.", false, error.into()) },
            "securitySchemes": {
                "key": { "type": "http", "scheme": "bearer", "description": "An API key or a token." },
                "password": { "type": "http", "scheme": "basic" },
                "cookie": { "type": "apiKey", "in": "cookie", "name": session::NAME },
            },
        },
    })
}

/// Adds a schema under a name, which generators give to its class, and refers to it.
fn named(name: String, schema: Value, all: &mut Map<String, Value>) -> Value {
    let mut schema = Schema::try_from(schema).expect("a schema");
    for_generators(&mut schema, all);
    let reference = json!({ "$ref": format!("#{SCHEMAS}/{name}") });
    let known = all.entry(name).or_insert_with(|| schema.as_value().clone());
    assert_eq!(&*known, schema.as_value(), "two schemas have one name");
    reference
}

/// Generators take a key with a default for a required one, or send that default. So there are none.
/// A part with a title becomes a schema of that name.
fn for_generators(schema: &mut Schema, all: &mut Map<String, Value>) {
    schema.remove("default");
    if let Some(Value::String(title)) = schema.remove("title") {
        *schema = named(title, schema.as_value().clone(), all).try_into().expect("a reference");
    }
    transform_subschemas(&mut |part: &mut Schema| for_generators(part, all), schema);
}

fn short_path(
    route: &Route,
    body: Value,
    mut answer: Value,
    schemas: &mut Map<String, Value>,
) -> Value {
    let words = route.name.split('_').map(|word| word[..1].to_uppercase() + &word[1..]);
    let (rpc, name) = (route.rpc(), String::from_iter(words));
    if answer.get("$ref").is_none() {
        answer = named(format!("{name}Response"), answer, schemas);
    }
    let mut operation = operation(route.name, "Short paths", route.about, rpc, answer);
    let names = [
        ("collection", route.names_collection()),
        ("database", true),
        ("dry_run", route.applies()),
        ("drop_columns", route.applies()),
        ("retry_key", takes_request_id(rpc)),
    ];
    let taken = names.into_iter().filter(|(_, is_taken)| *is_taken);
    operation["parameters"] = taken.map(|(name, _)| parameter(name)).collect();
    if matches!(route.method, "POST" | "PUT") {
        let declares = matches!(route.name, "create" | "apply");
        let name = if declares { "Declaration".to_owned() } else { format!("{name}Request") };
        operation["requestBody"] = request_body(named(name, body, schemas));
    }
    operation
}

fn call(rpc: Rpc, protos: &mut Protos) -> Value {
    let method = method(rpc);
    let (service, about) = (method.parent_service(), comment(&method.parent_file(), method.path()));
    let answer = protos.message(&method.output(), Spelling::Wire);
    let mut operation = operation(rpc.name(), service.name(), &about, rpc, answer);
    operation["requestBody"] = request_body(protos.message(&method.input(), Spelling::Wire));
    if takes_request_id(rpc) {
        operation["parameters"] = json!([parameter("retry_key")]);
    }
    operation
}

fn sessions(protos: &mut Protos) -> Value {
    let rpc = Rpc::named("Access.WhoAmI").expect("an RPC of the gate's table");
    let caller = protos.message(&method(rpc).output(), Spelling::Wire);
    let made = |name, about| operation(name, "Sessions", about, rpc, caller.clone());
    let ended = response("The browser forgets the cookie.", false, json!({ "type": "object" }));
    json!({
        "get": made("session", "Says who calls."),
        "post": made("sign_in", "Trades a password, key or token for a cookie of 12 hours."),
        "delete": {
            "operationId": "sign_out",
            "tags": ["Sessions"],
            "description": "Ends the session of a browser. It needs no credentials.",
            "responses": { "200": ended, "default": { "$ref": "#/components/responses/Error" } },
        },
    })
}

fn operation(name: &str, group: &str, about: &str, rpc: Rpc, answer: Value) -> Value {
    let right = match rpc.requirement() {
        Requirement::Nothing | Requirement::SignIn => "It needs no right.".to_owned(),
        Requirement::OnObject(right) => format!("It needs the right `{right}`."),
        Requirement::OnEverything(right) => format!("It needs the right `{right}` on everything."),
    };
    let said =
        if rpc.is_stream() { "JSON Lines. The schema is that of a line." } else { "The answer." };
    json!({
        "operationId": name,
        "tags": [group],
        "description": format!("{about} {right}").trim_start(),
        "x-rpc": rpc.name(),
        "responses": {
            "200": response(said, rpc.is_stream(), answer),
            "default": { "$ref": "#/components/responses/Error" },
        },
    })
}

fn takes_request_id(rpc: Rpc) -> bool {
    let options = method(rpc).input().get_field_by_name("options").map(|field| field.kind());
    options.is_some_and(|kind| kind.as_message().is_some_and(|of| of.name() == "WriteOptions"))
}

fn request_body(schema: Value) -> Value {
    json!({ "content": { "application/json": { "schema": schema } } })
}

fn response(about: &str, is_stream: bool, schema: Value) -> Value {
    // Generators that know no JSON Lines take the text.
    let (own, text) = (json!({ "schema": schema }), json!({ "schema": { "type": "string" } }));
    let content = match is_stream {
        true => json!({ "application/x-ndjson": own, "text/plain": text }),
        false => json!({ "application/json": own }),
    };
    json!({ "description": about, "content": content })
}

fn parameter(name: &str) -> Value {
    json!({ "$ref": format!("#/components/parameters/{name}") })
}

fn parameters() -> Value {
    let made = |name: &str, place: &str, kind: &str, about: &str| {
        let (required, schema) = (place == "path", json!({ "type": kind }));
        json!({ "name": name, "in": place, "required": required, "schema": schema, "description": about })
    };
    json!({
        "collection": made("collection", "path", "string", "A name or an alias."),
        "database": made("database", "query", "string", "Default: `default`."),
        "dry_run": made("dry_run", "query", "boolean", "Only report the changes."),
        "drop_columns": made("drop_columns", "query", "boolean", "Drop the columns that the declaration lacks."),
        "retry_key": made("Idempotency-Key", "header", "string", "A write that is sent again with its key is applied once."),
    })
}
