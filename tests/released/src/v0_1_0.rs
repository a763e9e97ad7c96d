//! A program written against the client of version 0.1.0.
//!
//! Such a program may name every variant and every field. So no type of that version gains any,
//! apart from the messages of `proto`.

use crate::whole;
use vicinal_client::*;

whole!(Apply: Now DroppingColumns DryRun);
whole!(ArrayItem: Bool Int8 Int16 Int32 Int64 Float32 Float64 String Timestamp);
whole!(ColumnIndex: Auto None Bitmap Sorted Inverted Trigram);
whole!(Effort: Exact Candidates MinRecall);
whole!(ElementType: F32 F16 Bf16 I8 U8 Binary);
whole!(Error: Address Unreachable Timeout Refused Invalid Answer);
whole!(Explain: Plan Batch Analyze Compare);
whole!(FlushUntil: Sealed Indexed);
whole!(IdType: Int64 String);
whole!(Ids: Int Str);
whole!(IndexCodes: Auto None Sq8 Sq4 Rabitq Inlined);
whole!(IndexEngine: Native HnswRs Faiss);
whole!(IndexKind: Auto Flat IvfFlat IvfSq8 IvfPq IvfRabitq Scann Hnsw);
whole!(IndexLayout: Memory Paged);
whole!(IndexObjective: Latency Throughput Memory);
whole!(Metric: L2 InnerProduct Cosine Hamming Jaccard);
whole!(Nearer: Lower Higher);
whole!(OnExisting: Keep Replace);
whole!(RowId: Int Str);
whole!(ScalarType: Bool Int8 Int16 Int32 Int64 Float32 Float64 String Timestamp Json Array);
whole!(ScalarValue: Bool Int Float Text Array);
whole!(Value: Null Bool Int Float32 Float Text Timestamp Json Vector Array);
whole!(Found<Hits> { hits nearer report missing_rows });
whole!(Groups { rows group_count groups missing_rows });
whole!(Hits { rows scores groups });
whole!(IndexSpec {
    kind engine objective min_recall memory_budget codes layout m ef_construction lists pq_bits
    pq_subvectors flat_below_rows
});
whole!(Partial<u64> { value missing_rows });
whole!(Retry { retries first_wait wait_max });
whole!(SegmentLimits { max_rows max_bytes max_interval_s });
whole!(WriterOptions { batch_rows batch_bytes in_flight on_existing });
whole!(Written { rows inserted replaced already_there left_out });

/// Declares, writes, searches and drops a collection.
///
/// # Errors
/// If a call fails.
pub async fn program(address: &str) -> Result<()> {
    let client = Client::builder().retry(Retry::default()).timeout(None).connect(address).await?;
    let vector = VectorType::new(2, ElementType::F32, Metric::L2).expect("a type");
    let spec = CollectionSpec::new("words").vector("v", vector).column("word", ScalarType::String);
    client.create(spec).await?;
    client.set_alias("current", "words").await?;
    let words = client.collection("current");
    let row = |id: i64, word: &str| {
        Rows::new([id]).vectors("v", &[id as f32, 0.0]).column("word", vec![word])
    };
    words.insert(row(1, "one")).await?;
    words.upsert(row(2, "too")).await?;
    words.update(Rows::new([2]).column("word", vec!["two"])).await?;
    let mut writer = words.writer(WriterOptions { batch_rows: 1, ..Default::default() });
    writer.push(row(3, "three")).await?;
    assert_eq!(writer.finish().await?.inserted, 1);
    words.flush(FlushUntil::Indexed).await?;

    let search = words.search(&[0.0, 0.0]).k(1).min_recall(0.9).columns(["word"]);
    let found = search.filter("word != 'one'").send().await?;
    assert_eq!(found.hits.rows.text("word", 0), Some("two"));
    assert_eq!(words.search_batch(&[0.0; 4]).k(1).exact().send().await?.hits.len(), 2);
    assert_eq!(words.get([3], &["word"]).await?.text("word", 0), Some("three"));
    assert_eq!(words.aggregate().group_by("word").send().await?.group_count, 3);
    let options = proto::ReadOptions { partial_ok: true, ..Default::default() };
    let page = words.scroll().page_rows(2).options(options).next_page().await?;
    assert_eq!(page.map(|page| page.len()), Some(2));

    words.delete([1]).await?;
    assert_eq!(words.count().await?, 2);
    client.collection("words").drop_collection().await?;
    assert_eq!(words.describe().await.expect_err("it is gone").code(), Code::NotFound);
    Ok(())
}
