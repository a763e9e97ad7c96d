//! Aliases, databases and renaming.

use crate::collections::plain;
use crate::ours::{insert, row_count};
use crate::rig::{Rig, creation, load, pairs, schema};
use vicinal_milvus::proto::milvus::*;

fn alias(alias: &str, collection: &str) -> CreateAliasRequest {
    CreateAliasRequest {
        alias: alias.into(),
        collection_name: collection.into(),
        ..Default::default()
    }
}

fn renamed(old: &str, new: &str, database: &str) -> RenameCollectionRequest {
    let (old_name, new_name, new_db_name) = (old.into(), new.into(), database.into());
    RenameCollectionRequest { old_name, new_name, new_db_name, ..Default::default() }
}

fn dropped(name: &str) -> DropCollectionRequest {
    DropCollectionRequest { collection_name: name.into(), ..Default::default() }
}

#[tokio::test]
async fn alias_stands_for_its_collection_and_keeps_it() {
    let rig = Rig::start().await;
    let client = rig.milvus();
    client.create("a", plain()).await;
    client.create("b", plain()).await;
    client.fails("AlterAlias", alias("live", "a"), 1600, "alias not found").await;
    client.done("CreateAlias", alias("live", "a")).await;
    client.done("CreateAlias", alias("live", "a")).await;
    client.fails("CreateAlias", alias("live", "b"), 1602, "alias to another collection: a").await;
    client.fails("CreateAlias", alias("a", "b"), 1601, "alias and collection name conflict").await;
    client
        .fails("CreateCollection", creation(&schema("live", plain())), 1601, "existing alias")
        .await;
    client.done("AlterAlias", alias("live", "b")).await;
    let told = client.describe("live").await;
    assert_eq!((told.collection_name.as_str(), told.aliases), ("b", vec!["live".to_owned()]));
    let live = DescribeAliasRequest { alias: "live".into(), ..Default::default() };
    assert_eq!(
        client.ok::<_, DescribeAliasResponse>("DescribeAlias", live.clone()).await.collection,
        "b"
    );
    assert_eq!(client.ok::<_, ListAliasesResponse>("ListAliases", ()).await.aliases, ["live"]);
    client.fails("DropCollection", dropped("live"), 1100, "via alias").await;
    client.fails("DropCollection", dropped("b"), 1100, "remove all aliases").await;
    for _ in 0..2 {
        client
            .done("DropAlias", DropAliasRequest { alias: "live".into(), ..Default::default() })
            .await;
        client.done("DropCollection", dropped("b")).await;
    }
    client.fails("DescribeAlias", live, 1600, "alias not found").await;
    let collection_name = vec!["a".to_owned(), "b".to_owned()];
    let request = BatchDescribeCollectionRequest { collection_name, ..Default::default() };
    let told: BatchDescribeCollectionResponse = client.ok("BatchDescribeCollection", request).await;
    assert_eq!(
        Vec::from_iter(told.responses.into_iter().map(|answer| answer.status.unwrap().code)),
        [0, 100]
    );
}

#[tokio::test]
async fn collection_moves_through_a_database_with_its_rows_and_its_load() {
    let rig = Rig::start().await;
    let (client, shop) = (rig.milvus(), rig.milvus().in_database("shop"));
    shop.fails("CreateCollection", creation(&schema("a", plain())), 800, "database not found")
        .await;
    let properties = pairs(&[("database.max.collections", "1")]);
    let database = CreateDatabaseRequest { db_name: "shop".into(), properties };
    client.done("CreateDatabase", database.clone()).await;
    client.fails("CreateDatabase", database, 65_535, "database already exist: shop").await;
    assert_eq!(
        client.ok::<_, ListDatabasesResponse>("ListDatabases", ()).await.db_names,
        ["default", "shop"]
    );
    client.create("a", plain()).await;
    insert(&rig, "a", 0..3, &[]).await;
    let id = client.describe("a").await.collection_id;
    client.fails("RenameCollection", renamed("a", "b", "absent"), 800, "database not found").await;
    client.done("RenameCollection", renamed("a", "b", "shop")).await;
    client
        .fails(
            "LoadCollection",
            load("a"),
            100,
            "collection not found[database=default][collection=a]",
        )
        .await;
    let listed: ShowCollectionsResponse = shop.ok("ShowCollections", ()).await;
    assert_eq!((listed.collection_ids, listed.in_memory_percentages), (vec![id], vec![100]));
    shop.fails(
        "CreateCollection",
        creation(&schema("c", plain())),
        102,
        "limit number of collections",
    )
    .await;

    let (db_name, properties) = ("shop".to_owned(), pairs(&[("mine", "1")]));
    let delete_keys = vec!["database.max.collections".to_owned()];
    client
        .done(
            "AlterDatabase",
            AlterDatabaseRequest {
                db_name: db_name.clone(),
                properties: properties.clone(),
                delete_keys,
            },
        )
        .await;
    assert_eq!(
        shop.ok::<_, DescribeDatabaseResponse>("DescribeDatabase", ()).await.properties,
        properties
    );
    let drop = DropDatabaseRequest { db_name };
    client.fails("DropDatabase", drop.clone(), 65_535, "must drop all collections").await;
    shop.done("RenameCollection", renamed("b", "c", "default")).await;
    client.done("DropDatabase", drop.clone()).await;
    client.done("DropDatabase", drop).await;
    shop.fails("ShowCollections", (), 800, "database not found[database=shop]").await;
    assert_eq!(row_count(&rig, "c").await, 3);
}
