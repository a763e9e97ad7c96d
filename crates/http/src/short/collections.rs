//! The paths that declare, describe, list and drop collections.

use super::declared::declared;
use super::options::Writing;
use super::{Asked, Declaration, declaration};
use crate::json::Raw;
use crate::messages::{Plain, plain_schema, plain_schemas};
use crate::reply::Reply;
use crate::rows::{Types, types_of};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::Serialize;
use std::borrow::Cow;
use vicinal_api::v1;
use vicinal_types::Result;

plain_schemas! {
    Listed = "ListCollectionsResponse";
    Created = "CreateCollectionResponse";
    Applied = "ApplyCollectionResponse";
    Dropped = "DropCollectionResponse";
}

#[derive(Serialize)]
pub(super) struct Described {
    declaration: Option<Raw>,
    types: Types,
    #[serde(flatten)]
    description: Plain,
}

impl JsonSchema for Described {
    fn schema_name() -> Cow<'static, str> {
        "Described".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let types = generator.subschema_for::<Types>();
        let keys = serde_json::json!({ "types": types, "declaration": { "$ref": "#/components/schemas/Declaration" } });
        let own = json_schema!({ "type": "object", "properties": keys, "required": ["types"] });
        json_schema!({ "allOf": [plain_schema("DescribeCollectionResponse"), own] })
    }
}

pub(super) async fn list(asked: Asked) -> Result<Reply> {
    let request = v1::ListCollectionsRequest { database: asked.names().0 };
    let listed: v1::ListCollectionsResponse = asked.send(request).await?;
    Ok(Reply::of(&Plain::of("ListCollectionsResponse", &listed)))
}

pub(super) async fn create(
    asked: Asked,
    declaration: Declaration,
    writing: Writing,
) -> Result<Reply> {
    let ((database, spec), options) =
        (declaration::message(declaration, &asked.target)?, asked.options(&writing));
    let request = v1::CreateCollectionRequest { database, spec: Some(spec), options };
    let created: v1::CreateCollectionResponse = asked.send(request).await?;
    Ok(Reply::of(&Plain::of("CreateCollectionResponse", &created)))
}

pub(super) async fn apply(
    asked: Asked,
    declaration: Declaration,
    writing: Writing,
) -> Result<Reply> {
    let (database, spec) = declaration::message(declaration, &asked.target)?;
    let request = v1::ApplyCollectionRequest {
        database,
        spec: Some(spec),
        dry_run: asked.target.is_dry_run,
        options: asked.options(&writing),
        drop_columns: asked.target.drops_columns,
    };
    let applied: v1::ApplyCollectionResponse = asked.send(request).await?;
    Ok(Reply::of(&Plain::of("ApplyCollectionResponse", &applied)))
}

pub(super) async fn describe(asked: Asked) -> Result<Reply> {
    let (database, collection) = asked.names();
    let request = v1::DescribeCollectionRequest { database, collection, local: false };
    let described: v1::DescribeCollectionResponse = asked.send(request).await?;
    let types = types_of(&*asked.schema().await?, |_| true);
    let description = Plain::of("DescribeCollectionResponse", &described);
    let declaration = described.spec.as_ref().map(declared).transpose()?;
    Ok(Reply::of(&Described { declaration, types, description }))
}

pub(super) async fn drop(asked: Asked, writing: Writing) -> Result<Reply> {
    let ((database, collection), options) = (asked.names(), asked.options(&writing));
    let request = v1::DropCollectionRequest { database, collection, options };
    let dropped: v1::DropCollectionResponse = asked.send(request).await?;
    Ok(Reply::of(&Plain::of("DropCollectionResponse", &dropped)))
}
