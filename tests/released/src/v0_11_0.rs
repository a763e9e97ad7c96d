//! A program written against the client of version 0.11.0. It builds its requests field by field.

mod messages;
mod mock;

pub use mock::Mock;

use crate::whole;
use tonic::transport::Endpoint;
use vicinal_client::proto::collections_client::CollectionsClient;
use vicinal_client::*;

whole!(MethodError { error retry_after });
whole!(Removal: Drained Forced);

/// Uses the typed client and a generated one, and hands messages from one to the other.
///
/// # Errors
/// If a call fails.
pub async fn program(address: &str) -> Result<(), Box<dyn std::error::Error>> {
    let builder = Client::builder().consistency(proto::Consistency::Session).discover(false);
    let client = builder.balance(proto::Balance::Unspecified).connect(address).await?;
    let vector = VectorType::new(2, ElementType::F32, Metric::L2)?;
    let spec = CollectionSpec::new("points").vector("v", vector).shards(2).replicas(1).readers(0);
    client.create(spec.vector_column(VectorSpec::new("later", vector).nullable())).await?;
    let points = client.collection("points");
    points.insert(Rows::new([1, 2]).vectors("v", &[1.0, 0.0, 2.0, 0.0])).await?;

    let options = proto::ReadOptions {
        consistency: proto::Consistency::Strong.into(),
        session: client.session_positions().unwrap_or_default(),
        timeout_ms: 60_000,
        partial_ok: false,
        balance: 0,
        placed: false,
    };
    let found = points.search(&[2.0, 0.0]).k(1).options(options.clone()).send().await?;
    assert_eq!(found.hits.scores, [0.0]);
    let mut export = points.export_with(None, options).await?;
    let mut exported = 0;
    while let Some(page) = export.next_page().await? {
        exported += page.len();
    }
    assert_eq!(exported, 2);

    let channel = Endpoint::from_shared(format!("http://{address}"))?.connect().await?;
    let mut generated = CollectionsClient::new(channel);
    let again = proto::ApplyCollectionRequest {
        database: String::new(),
        spec: points.describe().await?.spec,
        dry_run: false,
        options: None,
        drop_columns: false,
    };
    assert_eq!(generated.apply_collection(again).await?.into_inner().changes, []);

    assert_eq!(client.cluster_status().await?.nodes.len(), 1);
    let nowhere = proto::MoveRequest { shard: 1, from_node: 1, to_node: 9 };
    assert!(client.move_replica(nowhere).await.is_err());
    points.drop_collection().await?;
    Ok(())
}
