//! Calls that need models, a store, users, a cluster or an hour's past. They are compiled, and not run.

use std::time::Duration;
use vicinal_client::*;

/// Embeds and reranks.
///
/// # Errors
/// If a call fails.
pub async fn use_models(client: &Client) -> Result<Found<Ranked>> {
    let models: Vec<proto::Model> = client.list_models("docs").await?;
    let model = EmbedSpec::new(&models[0].name, "title").also_from("body").own_name("e5");
    let model = model.query_prefix("query: ").row_prefix("passage: ");
    let column = VectorSpec::embedded("v", model, ElementType::F32, Metric::Cosine);
    client.create(CollectionSpec::new("docs").vector_column(column.index_dimensions(64))).await?;
    let docs = client.collection("docs");
    docs.embed().column("v").page_rows(10).skip_refused().next_page().await?;
    docs.start_trial_over("v", (IndexSpec::default(), 32), 0.9).await?;
    docs.search_about("rain").send().await?;
    let rerank = Rerank::new("judge", "rain").column("body");
    docs.query(Query::rerank(rerank, Query::nearest(Nearest::about("rain")))).send().await
}

/// Makes a collection far, and restores backups.
///
/// # Errors
/// If a call fails.
pub async fn use_stores(client: &Client, docs: &Collection) -> Result<proto::RestoredTenant> {
    let spec = CollectionSpec::of_description(&docs.describe().await?);
    client.apply(spec.tier(Tier::Far).far_above_bytes(256).make_far("body")?, Apply::Now).await?;
    let _: Vec<proto::WarmedNode> = docs.warm().await?;
    let _: [proto::VerifyStoreResponse; 2] =
        [docs.verify_store().await?, client.verify_store().await?];
    let _: u64 = client.claim_store().await?;
    let restore: Restore = client.restore(&proto::RestoreSnapshotRequest::default());
    restore.everything().access().send(|_: &proto::SnapshotProgress| ()).await?;
    client.restore_tenant(proto::RestoreTenantRequest::default(), |_| ()).await
}

/// Goes back in time, and then erases the past.
///
/// # Errors
/// If a call fails.
pub async fn use_moments(docs: &Collection) -> Result<proto::EraseResponse> {
    let mut feed = docs.changes().since(Moment::Ago(Duration::from_secs(3_600))).filter("true");
    let time_us: i64 = match feed.next_page().await {
        Ok(page) => page.changes[0].time_us,
        Err(Failed { earliest_us: Some(earliest_us), retry_after: None, .. }) => earliest_us,
        Err(Failed { error, .. }) => return Err(error),
    };
    docs.clone_as("then").at(Moment::At(time_us)).send().await?;
    docs.undo_since(Moment::At(time_us)).filter("true").send().await?;
    docs.erase_tenant(7_i64).await?;
    docs.erase().await
}

/// Looks after a cluster and its users.
///
/// # Errors
/// If a call fails.
pub async fn administer(address: &str) -> Result<String> {
    let builder = Client::builder().key_from(|| async { std::env::var("VICINAL_KEY") });
    let client = builder.connect(address).await?;
    client.create_user_reviewed(proto::CreateUserRequest::default()).await?;
    client.update_user_reviewed(proto::UpdateUserRequest::default()).await?;
    client.create_key_reviewed(proto::CreateKeyRequest::default()).await?;
    client.update_key_reviewed(proto::UpdateKeyRequest::default()).await?;
    client.grant_reviewed(proto::GrantRightRequest::default()).await?;
    client.windows(proto::WindowsRequest::default()).await?;
    client.slow(proto::SlowRequest::default()).await?;
    client.findings(proto::FindingsRequest::default()).await?;
    client.profile(proto::ProfileRequest::default()).await?;
    let spec = CollectionSpec::new("safe").replication(Replication::Sync).sync_wait_ms(500);
    client.create(spec.sync_strict(true).split_above_bytes(1 << 30)).await?;
    let _: Vec<u64> = client.cancel_move(1).await?;
    let _: proto::ShardStatus = client.lost_shard(1).await?;
    client.give_up_shard(1).await?;
    client.cluster_id().await
}
