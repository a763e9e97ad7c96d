//! Search iterators, as old and new clients drive them. Many rows have equal scores.

use super::searches::QUERIES;
use super::table::{
    self, Hits, assert_close, by_products, by_words, dense, nearest, search, sparse,
};
use crate::rig::{Client, Rig};
use bytes::Bytes;
use vicinal_milvus::proto::schema::SearchIteratorV2Results;

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Generation {
    /// It sends the first token and the last bound.
    Old,
    /// It also sends the cursor.
    New,
}

/// All pages. The clients take turns.
pub(crate) async fn pages(
    clients: &[Client],
    field: &str,
    query: &Bytes,
    params: &[(&str, &str)],
    generation: Generation,
) -> Vec<Hits> {
    let (mut pages, mut token, mut last) =
        (Vec::new(), String::new(), None::<SearchIteratorV2Results>);
    for client in clients.iter().cycle().take(500) {
        let bound =
            last.as_ref().map(|last| f64::from(last.last_bound).to_string()).unwrap_or_default();
        let cursor =
            last.take().filter(|_| generation == Generation::New).unwrap_or_default().cursor;
        let own = [
            ("iterator", "True"),
            ("search_iter_v2", "True"),
            ("search_iter_id", &token),
            ("search_iter_last_bound", &bound),
            ("search_iter_cursor", &cursor),
        ];
        let results = table::results(
            client,
            "Search",
            search(field, vec![query.clone()], &[params, &own].concat()),
        )
        .await;
        let (page, at) =
            (table::hits(&results).remove(0), results.search_iterator_v2_results.unwrap());
        assert!(!at.token.is_empty() && (token.is_empty() || token == at.token));
        if page.is_empty() {
            return pages;
        }
        pages.push(page);
        (token, last) = (at.token.clone(), Some(at));
    }
    panic!("the iterator does not end");
}

#[tokio::test(flavor = "multi_thread")]
async fn iterators_give_every_hit_once() {
    let rig = Rig::start().await;
    let clients = [rig.milvus()];
    table::create(&clients[0], 2).await;
    let all = nearest(QUERIES[0], |_| true);
    let ring = Vec::from_iter(all.iter().copied().filter(|hit| (3.0..9.0).contains(&hit.1)));
    let one_score = Vec::from_iter(all.iter().copied().filter(|hit| hit.1 == 3.0));
    let cases: [(_, _, &[_], _); 6] = [
        ("vector", dense(&QUERIES[0]), &[], all),
        ("vector", dense(&QUERIES[0]), &[("radius", "9"), ("range_filter", "3")], ring),
        ("vector", dense(&QUERIES[0]), &[("radius", "4"), ("range_filter", "3")], one_score),
        ("sparse", sparse(&[(1, 1.0)]), &[], by_products()),
        ("bm25", "dog".into(), &[], by_words()),
        ("bm25", "cat".into(), &[], Vec::new()),
    ];
    for (field, query, params, wanted) in cases {
        for batch in [2, 7, 500] {
            let size = batch.to_string();
            let params = [params, &[("search_iter_batch_size", &size)]].concat();
            let new = pages(&clients, field, &query, &params, Generation::New).await;
            assert_close(&new.concat(), &wanted);
            assert!(
                new.iter().map(Vec::len).eq(wanted.chunks(batch).map(<[_]>::len)),
                "{field} {batch}"
            );
            let old = pages(&clients, field, &query, &params, Generation::Old).await;
            assert_close(&old.concat(), &wanted);
            // Only equal scores make a page longer than its batch.
            let mut beyond = old.iter().filter_map(|page| page.get(batch - 1..));
            assert!(
                beyond.all(|rest| rest.chunk_by(|a, b| a.1 == b.1).count() <= 2),
                "{field} {batch}"
            );
        }
    }
}
