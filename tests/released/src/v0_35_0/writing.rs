//! Tenants, versions of rows, the feed of changes, the past and databases.

use super::Outcome;
use std::time::Duration;
use vicinal_client::*;

pub(super) async fn run(client: &Client) -> Outcome {
    let spec = CollectionSpec::new("notes")
        .vector("v", VectorType::new(2, ElementType::F32, Metric::L2)?)
        .column("org", ScalarType::String)
        .column("text", ScalarType::String)
        .shard_key("org")
        .auto_split(false)
        .replication(Replication::Quorum);
    client.create(spec).await?;
    let notes = client.collection("notes");
    let mut writer = notes.writer(WriterOptions::default()).send_after(None);
    writer.push(note("acme", 1)).await?;
    writer.push(note("zeta", 1)).await?;
    let (written, _) = writer.finish_with_copies().await?;
    assert_eq!((written.inserted, written.pending()), (2, 0));
    use_tenants(&notes).await?;
    use_the_past(client, &notes).await?;

    client.create_database("attic").await?;
    let moved = notes.rename("memos").await?.move_to("attic", "old").await?;
    assert!(client.databases().await?.iter().any(|database| database.name == "attic"));
    assert_eq!(moved.count().await?, 1);
    moved.drop_collection().await?;
    Ok(client.drop_database("attic").await?)
}

fn note(org: &str, id: i64) -> Rows {
    Rows::new([id]).vectors("v", &[1.0, 0.0]).column("org", vec![org]).column("text", vec!["new"])
}

async fn use_tenants(notes: &Collection) -> Outcome {
    let sizes: Vec<TenantSize> = notes.tenants().page_tenants(1).all().await?;
    assert_eq!(Vec::from_iter(sizes.iter().map(|size| size.rows)), [1, 1]);
    let acme: Tenant = notes.tenant("acme");
    let versioned: Versioned = acme.versioned();
    let (_, versions) = versioned.get([1], &[]).await?;
    versioned.update(Rows::new([1]).column("text", vec!["read"]), versions.clone()).await?;
    assert_eq!(versioned.delete([1], versions).await?.left_out, [0]);
    acme.update_if(Rows::new([1]).column("text", vec!["done"]), "text = 'read'").await?;
    let stored = acme.get([1], &["org", "text"]).await?;
    assert_eq!(stored.text("text", 0), Some("done"));
    assert_eq!(stored.key_in("org", 0).as_ref(), Some(acme.key()));
    assert_eq!(notes.replace("org = 'zeta'", note("zeta", 2)).await?.deleted, 1);
    assert_eq!(notes.tenant("zeta").drop_tenant().await?.deleted, 1);
    Ok(())
}

async fn use_the_past(client: &Client, notes: &Collection) -> Outcome {
    let cursor: Cursor = notes.export().await?.cursor()?;
    let deleted = notes.tenant("acme").delete([1]).await?;
    let feed: Feed = notes.changes().after(cursor).key("acme").columns(["text"]);
    let page: ChangePage =
        feed.wait(Duration::from_secs(10)).next_page().await.map_err(Error::from)?;
    assert!(matches!(page.changes[..], [RowChange { is_deleted: true, .. }]));
    assert_eq!(notes.undo(&deleted.positions).dry_run().send().await?.restored, 1);
    assert_eq!(notes.undo(&deleted.positions).key("acme").send().await?.restored, 1);

    notes.clone_as("draft").send().await?;
    let draft = client.collection("draft");
    let Dropped { drop_id, .. } = draft.drop_collection_kept().await?;
    draft.undrop().drop_id(drop_id).named("back").send().await?;
    assert_eq!(client.collection("back").count().await?, 1);
    client.collection("back").drop_collection().await?;
    client.collection("back").erase_dropped().await?;
    client.history(Some("notes")).await?;
    assert!(!notes.verify().await?.is_empty());
    Ok(())
}
