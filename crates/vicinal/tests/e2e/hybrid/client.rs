//! What only the Rust client offers.

use super::Desk;
use vicinal_client::{
    Apply, CollectionSpec, Fuse, Ids, Query, Result, Rows, ScalarType, SparseSpec, SparseVector,
    Text, TextSpec, Vectors,
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn indexes_and_sparse_columns_come_and_go() -> Result<()> {
    let desk = Desk::new();
    let client = desk.server.client().await;
    let spec = CollectionSpec::new("c").column("body", ScalarType::String);
    client.create(spec.text_index(TextSpec::new("plain").column("body"))).await?;
    let docs = client.collection("c");
    docs.insert(Rows::new([1, 2]).column("body", vec!["dogs", "cats"])).await?;
    docs.add_text_index(TextSpec::new("stems").column("body").language("english")).await?;
    docs.add_sparse_column(SparseSpec::new("s")).await?;
    docs.update(Rows::new([2]).vectors("s", SparseVector::from([(9, 1.0), (3, 2.0)]))).await?;
    let rows = docs.get([1, 2], &["s"]).await?;
    assert_eq!([0, 1].map(|row| rows.sparse("s", row)), [None, Some(&[(3, 2.0), (9, 1.0)].into())]);

    let declared = CollectionSpec::of_description(&docs.describe().await?);
    assert_eq!(declared, docs.export().await?.declaration());
    assert_eq!(docs.analyze("dogs", None).await?.words[0].word, "dogs");
    assert_eq!(client.apply(declared.default_text("stems"), Apply::Now).await?.changes.len(), 1);
    assert_eq!(docs.analyze("dogs", None).await?.words[0].word, "dog");
    docs.drop_text_index("plain").await?;
    docs.drop_column("s").await?;
    let described = docs.describe().await?;
    assert_eq!((described.texts.unwrap().indexes.len(), described.sparse), (1, None));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn trees_come_in_batches_pages_and_groups() -> Result<()> {
    let desk = Desk::loaded();
    let docs = desk.server.client().await.collection("c");
    let hybrid =
        docs.search(&[0.0, 0.0]).text("cat").vector_column("v").highlight().send().await?.hits;
    assert_eq!(hybrid.stage("v").unwrap().hits[0].unwrap().rank, 3);
    assert_eq!(hybrid.highlights.iter().map(Vec::len).collect::<Vec<_>>(), [1, 0, 0, 0]);
    let tree = Query::fuse(Fuse::Rrf, [Query::nearest(&[0.0, 0.0]), Query::text("cat")]);
    let scoped = Query::text(Text::new("dog").scope("id > 1"));
    let batch = docs.query_batch([tree.clone(), scoped]).highlight().send().await?.hits;
    assert_eq!((&batch[0], batch[1].rows.ids()), (&hybrid, &Ids::from([2])));
    assert_eq!(docs.query(tree).group_by("body", 1).k(2).send().await?.hits.groups.len(), 2);

    let (mut pages, mut scores) = (docs.search_text("dog cat").k(2).pages(), Vec::new());
    while let Some(page) = pages.next_page().await? {
        scores.extend(page.hits.scores);
    }
    assert_eq!(scores, docs.search_text("dog cat").send().await?.hits.scores);
    let queries = Vectors::sparse([u32::MAX, 8].map(|index| SparseVector::from([(index, 2.0)])));
    let found = docs.search_batch(queries).send().await?.hits;
    assert_eq!([&found[0].scores[..], &found[1].scores], [&[4.0][..], &[]]);
    Ok(())
}
