//! The paths, each with the RPC whose right it needs.

use super::asked::{Asked, missing, success};
use super::collections::{self as declared, listed};
use super::evolution::{add_function_field, drop_field, drop_function_field};
use super::{entities, searches};
use crate::declare::{
    aliases, collections, databases, evolution, indexes, loading, partitions, properties, segments,
};
use crate::failure::Outcome;
use crate::pairs;
use crate::proto::common::KeyValuePair;
use crate::proto::milvus::*;
use prost::Message as _;
use serde_json::json;
use vicinal_service::Boxed;

const START: &str = "/v2/vectordb/";

pub(super) struct Route {
    path: &'static str,
    pub(super) rpc: &'static str,
    /// It returns the whole answer.
    pub(super) handler: fn(Asked) -> Boxed<'static, Outcome<String>>,
}

macro_rules! routes {
    ($asked:ident; $($path:literal $rpc:literal $answer:expr;)*) => {&[$(Route {
        path: $path,
        rpc: concat!("Milvus.", $rpc),
        handler: |$asked| Box::pin(async move {
            let answer = $answer;
            Ok(answer)
        }),
    }),*]};
}

/// Calls a handler with some fields of its request. After `in`, that also names the body's collection.
macro_rules! call {
    (in $asked:ident, $handler:path, $request:ident { $($fields:tt)* }) => {
        call!($asked, $handler, $request { collection_name: $asked.collection()?, $($fields)* })
    };
    ($asked:ident, $handler:path, $request:ident { $($field:ident: $value:expr),* $(,)? }) => {
        $handler(&$asked.cx, $request { $($field: $value,)* ..Default::default() }).await?
    };
}

/// The same, for an answer without data.
macro_rules! done {
    ($($call:tt)*) => {{
        call!($($call)*);
        success(json!({}))
    }};
}

static ROUTES: &[Route] = routes! { asked;
    "entities/insert" "Insert" entities::insert(&asked).await?;
    "entities/upsert" "Upsert" entities::upsert(&asked).await?;
    "entities/delete" "Delete" entities::delete(&asked).await?;
    "entities/get" "Query" entities::get(&asked).await?;
    "entities/query" "Query" entities::query(&asked).await?;
    "entities/search" "Search" searches::search(&asked).await?;
    "entities/hybrid_search" "HybridSearch" searches::hybrid(&asked).await?;
    "entities/advanced_search" "HybridSearch" searches::hybrid(&asked).await?;

    "collections/create" "CreateCollection" declared::create(&asked).await?;
    "collections/describe" "DescribeCollection" declared::describe(&asked).await?;
    "collections/get_load_state" "GetLoadState" declared::load_state(&asked).await?;
    "collections/list" "ShowCollections"
        success(call!(asked, collections::show, ShowCollectionsRequest {}).collection_names);
    "collections/has" "HasCollection" has(&call!(in asked, collections::has, HasCollectionRequest {}));
    "collections/drop" "DropCollection" done!(in asked, collections::drop, DropCollectionRequest {});
    "collections/truncate" "TruncateCollection"
        done!(in asked, collections::truncate, TruncateCollectionRequest {});
    "collections/rename" "RenameCollection" done!(asked, collections::rename, RenameCollectionRequest {
        old_name: asked.collection()?,
        new_name: asked.name("newCollectionName")?,
        new_db_name: asked.get("newDbName")?,
    });
    "collections/get_stats" "GetCollectionStatistics"
        rows(&call!(in asked, collections::statistics, GetCollectionStatisticsRequest {}).stats);
    "collections/load" "LoadCollection" done!(in asked, loading::load, LoadCollectionRequest {});
    "collections/refresh_load" "LoadCollection" done!(in asked, loading::load, LoadCollectionRequest {});
    "collections/release" "ReleaseCollection" done!(in asked, loading::release, ReleaseCollectionRequest {});
    "collections/flush" "Flush"
        done!(asked, segments::flush, FlushRequest { collection_names: vec![asked.collection()?] });
    "collections/compact" "ManualCompaction" {
        let begun = call!(in asked, segments::compact, ManualCompactionRequest {});
        success(json!({ "compactionID": begun.compaction_id }))
    };
    "collections/get_compaction_state" "GetCompactionState" compaction(&asked).await?;
    "collections/alter_properties" "AlterCollection" done!(in asked, properties::alter, AlterCollectionRequest {
        properties: asked.body().pairs("properties")?,
    });
    "collections/drop_properties" "AlterCollection"
        done!(in asked, properties::alter, AlterCollectionRequest { delete_keys: asked.get("propertyKeys")? });
    "collections/fields/add" "AddCollectionField" done!(in asked, evolution::add_field, AddCollectionFieldRequest {
        schema: declared::field(asked.body().object("schema")?)?.encode_to_vec().into(),
    });
    "collections/fields/alter_properties" "AlterCollectionField"
        done!(in asked, evolution::alter_field, AlterCollectionFieldRequest {
            field_name: asked.name("fieldName")?,
            properties: asked.body().pairs("fieldParams")?,
        });
    "collections/fields/drop" "AlterCollectionSchema" drop_field(&asked).await?;
    "collections/add_function_field" "AlterCollectionSchema" add_function_field(&asked).await?;
    "collections/drop_function_field" "AlterCollectionSchema" drop_function_field(&asked).await?;
    "collections/add_function" "AddCollectionFunction"
        done!(in asked, evolution::add_function, AddCollectionFunctionRequest {
            function_schema: Some(declared::function(asked.body().object("function")?)?),
        });
    "collections/alter_function" "AlterCollectionFunction"
        done!(in asked, evolution::alter_function, AlterCollectionFunctionRequest {
            function_name: asked.name("functionName")?,
            function_schema: Some(declared::function(asked.body().object("function")?)?),
        });
    "collections/drop_function" "DropCollectionFunction"
        done!(in asked, evolution::drop_function, DropCollectionFunctionRequest {
            function_name: asked.name("functionName")?,
        });

    "indexes/create" "CreateIndex" declared::create_indexes(&asked).await?;
    "indexes/describe" "DescribeIndex" declared::describe_index(&asked).await?;
    "indexes/list" "DescribeIndex" {
        let view = asked.cx.described("", &asked.collection()?).await?;
        success(Vec::from_iter(view.notes.indexes.iter().map(|index| index.name.clone())))
    };
    "indexes/drop" "DropIndex"
        done!(in asked, indexes::drop, DropIndexRequest { index_name: asked.name("indexName")? });
    "indexes/alter_properties" "AlterIndex" done!(in asked, indexes::alter, AlterIndexRequest {
        index_name: asked.name("indexName")?,
        extra_params: asked.body().pairs("properties")?,
    });
    "indexes/drop_properties" "AlterIndex" done!(in asked, indexes::alter, AlterIndexRequest {
        index_name: asked.name("indexName")?,
        delete_keys: asked.get("propertyKeys")?,
    });

    "partitions/list" "ShowPartitions"
        success(call!(in asked, partitions::show, ShowPartitionsRequest {}).partition_names);
    "partitions/create" "CreatePartition"
        done!(in asked, partitions::create, CreatePartitionRequest { partition_name: asked.name("partitionName")? });
    "partitions/drop" "DropPartition"
        done!(in asked, partitions::drop, DropPartitionRequest { partition_name: asked.name("partitionName")? });
    "partitions/has" "HasPartition"
        has(&call!(in asked, partitions::has, HasPartitionRequest { partition_name: asked.name("partitionName")? }));
    "partitions/get_stats" "GetPartitionStatistics"
        rows(&call!(in asked, partitions::statistics, GetPartitionStatisticsRequest {
            partition_name: asked.name("partitionName")?,
        }).stats);
    "partitions/load" "LoadPartitions"
        done!(in asked, loading::load_partitions, LoadPartitionsRequest { partition_names: asked.partitions()? });
    "partitions/release" "ReleasePartitions"
        done!(in asked, loading::release_partitions, ReleasePartitionsRequest { partition_names: asked.partitions()? });

    "aliases/list" "ListAliases"
        success(call!(asked, aliases::list, ListAliasesRequest { collection_name: asked.get("collectionName")? }).aliases);
    "aliases/create" "CreateAlias" done!(in asked, aliases::create, CreateAliasRequest { alias: asked.name("aliasName")? });
    "aliases/alter" "AlterAlias" done!(in asked, aliases::alter, AlterAliasRequest { alias: asked.name("aliasName")? });
    "aliases/drop" "DropAlias" done!(asked, aliases::drop, DropAliasRequest { alias: asked.name("aliasName")? });
    "aliases/describe" "DescribeAlias" {
        let found = call!(asked, aliases::describe, DescribeAliasRequest { alias: asked.name("aliasName")? });
        success(json!({ "dbName": found.db_name, "collectionName": found.collection, "aliasName": found.alias }))
    };

    "databases/list" "ListDatabases" success(databases::list(&asked.cx, ListDatabasesRequest {}).await?.db_names);
    "databases/create" "CreateDatabase" {
        let (db_name, properties) = (asked.name("dbName")?, asked.body().pairs("properties")?);
        databases::create(&asked.cx, CreateDatabaseRequest { db_name, properties }).await?;
        success(json!({}))
    };
    "databases/drop" "DropDatabase" {
        databases::drop(&asked.cx, DropDatabaseRequest { db_name: asked.name("dbName")? }).await?;
        success(json!({}))
    };
    "databases/describe" "DescribeDatabase" {
        let found = call!(asked, databases::describe, DescribeDatabaseRequest {});
        success(json!({ "dbName": found.db_name, "dbID": found.db_id, "properties": listed(&found.properties) }))
    };
    "databases/alter" "AlterDatabase" alter_database(&asked).await?;
    "databases/alter_properties" "AlterDatabase" alter_database(&asked).await?;
    "databases/drop_properties" "AlterDatabase" alter_database(&asked).await?;
};

pub(super) fn paths() -> impl Iterator<Item = String> {
    ROUTES.iter().map(|route| format!("{START}{}", route.path))
}

pub(super) fn find(path: &str) -> Result<&'static Route, String> {
    let asked = path.strip_prefix(START).unwrap_or_default().trim_end_matches('/');
    ROUTES.iter().find(|route| route.path == asked).ok_or_else(|| {
        let all = ROUTES.iter().filter_map(|route| route.path.split_once('/'));
        let group = asked.split('/').next().unwrap_or_default();
        let verbs =
            Vec::from_iter(all.clone().filter(|(own, _)| *own == group).map(|(_, verb)| verb));
        let mut groups = Vec::from_iter(all.map(|(group, _)| group));
        groups.dedup();
        let known = match verbs.is_empty() {
            true => format!("{START} has {}; users and roles need gRPC", groups.join(", ")),
            false => format!("{START}{group}/ has {}", verbs.join(", ")),
        };
        format!("Vicinal does not serve {path:.200}; {known}")
    })
}

fn has(answer: &BoolResponse) -> String {
    success(json!({ "has": answer.value }))
}

fn rows(stats: &[KeyValuePair]) -> String {
    let count = pairs::get(stats, "row_count").and_then(|text| text.parse::<u64>().ok());
    success(json!({ "rowCount": count }))
}

async fn alter_database(asked: &Asked) -> Outcome<String> {
    let request = AlterDatabaseRequest {
        db_name: asked.name("dbName")?,
        properties: asked.body().pairs("properties")?,
        delete_keys: asked.get("propertyKeys")?,
    };
    databases::alter(&asked.cx, request).await?;
    Ok(success(json!({})))
}

async fn compaction(asked: &Asked) -> Outcome<String> {
    let id = asked.get::<Option<i64>>("jobID")?.or(asked.get("compactionID")?);
    let request = GetCompactionStateRequest { compaction_id: id.ok_or_else(|| missing("jobID"))? };
    let found = segments::compaction_state(&asked.cx, request).await?;
    Ok(success(json!({
        "compactionID": id, "state": found.state().as_str_name(), "timeoutPlanNumber": 0,
        "executingPlanNumber": found.executing_plan_no, "completedPlanNumber": found.completed_plan_no,
    })))
}
