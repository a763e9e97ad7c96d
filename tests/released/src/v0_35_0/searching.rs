//! Searches by words, sparse vectors, lists of vectors and trees of stages.

use super::Outcome;
use vicinal_client::*;

pub(super) async fn run(client: &Client) -> Outcome {
    let shop = fill(client).await?;
    by_words(&shop).await?;
    with_facets(&shop).await?;
    by_trees(&shop).await?;
    let picture: Picture = shop.map().vector_column("v").rows(3).colour_by("price").send().await?;
    assert_eq!((picture.points.len(), picture.passing_rows), (3, 3));
    change_columns(&shop).await?;
    Ok(shop.drop_collection().await?)
}

async fn fill(client: &Client) -> Outcome<Collection> {
    let vector = VectorType::new(2, ElementType::F32, Metric::InnerProduct)?;
    let words = TextSpec::new("words").weighted_column("title", 2).language("english");
    let words = words.split_products().symbols("#").k1(1.5).b(0.5);
    let spec = CollectionSpec::new("shop")
        .vector_column(VectorSpec::new("v", vector).any_metric())
        .sparse_column(SparseSpec::new("terms").element(ElementType::F32))
        .multi_column(MultiSpec::new("tokens", vector))
        .column("title", ScalarType::String)
        .column("price", ScalarType::Int64)
        .text_index(words.stop_words("english", &["very"]).synonyms(&["sofa", "couch"], &[]))
        .default_text("words")
        .tier(Tier::Near);
    client.create(spec).await?;
    let elements = vec![1.0_f32, 0.0, 2.0, 0.0, 3.0, 0.0];
    let rows = Rows::new([1, 2, 3])
        .vectors("v", &elements)
        .vectors(
            "terms",
            Vectors::sparse([1, 2, 3].map(|index| SparseVector::from([(index, 1.0)]))),
        )
        .vectors("tokens", Vectors::multi(vec![1; 3], elements))
        .column("title", vec!["red sofa", "red table", "green table"])
        .column("price", vec![300_i64, 100, 200]);
    let shop = client.collection("shop");
    shop.insert(rows).await?;
    let stored = shop.get([2], &["terms", "tokens"]).await?;
    assert_eq!(stored.sparse("terms", 0).expect("a vector").indexes(), [2]);
    assert_eq!(stored.multi("tokens", 0), Some(vec![vec![2.0, 0.0]]));
    Ok(shop)
}

#[track_caller]
fn check(hits: &Ranked, ids: &[i64]) {
    assert_eq!(*hits.rows.ids(), Ids::Int(ids.to_vec()));
}

async fn by_words(shop: &Collection) -> Outcome {
    for (text, id) in [
        (Text::new("couch").index("words"), 1),
        (Text::new("red tables").all_words(), 2),
        (Text::new("red table lamp").min_words(2), 2),
        (Text::new("green table").min_percent(100), 3),
        (Text::new("table -red").syntax(), 3),
        (Text::new("grean").typos(), 3),
        (Text::new("gre").prefix(), 3),
        (Text::new("red").scope("price > 100"), 1),
    ] {
        check(&shop.search_text(text).send().await?.hits, &[id]);
    }
    let found = shop.search_text("green").highlight().snippets(40).send().await?;
    let Highlight { column, ranges, snippet, .. } = &found.hits.highlights[0][0];
    assert_eq!((column.as_str(), ranges[0].clone()), ("title", 0..5));
    assert!(snippet.contains("green"));
    let mut pages: TreePages = shop.search_text("table").k(1).pages();
    let mut row_count = 0;
    while let Some(page) = pages.next_page().await? {
        row_count += page.hits.rows.len();
    }
    assert_eq!(row_count, 2);
    assert_eq!(shop.analyze("Sofas", Some("words")).await?.words[0].word, "sofa");
    shop.search_text("red").explain(Explain::Analyze).await?;
    shop.search_text("red").why(RowId::Int(3)).await?;
    Ok(())
}

async fn with_facets(shop: &Collection) -> Outcome {
    let titles = Facet::new("title").limit(5).order(proto::GroupOrder::Key).filter("price > 0");
    let prices = Facet::new("price").ranges([ScalarValue::Int(150)]);
    let search = shop.search_text("red").total().facet(titles).facet(prices);
    let hits = search.order_by("price").send().await?.hits;
    check(&hits, &[2, 1]);
    let Matches { total, is_bounded, facets, .. } = hits.matches.expect("counts");
    assert_eq!((total, is_bounded, facets[0].value_count), (2, false, 2));
    assert_eq!(facets[0].values[0].value(), Value::Text("red sofa"));
    assert_eq!(facets[1].values[0].rows, 1);
    assert!(facets[1].values[0].range().is_some());
    Ok(())
}

async fn by_trees(shop: &Collection) -> Outcome {
    let dense = || Query::nearest(Nearest::new(&[1.0_f32, 0.0]).column("v").effort(Effort::Exact));
    for how in [Fuse::Rrf, Fuse::RrfWith(10.0), Fuse::MinMax, Fuse::Dbsf, Fuse::Arctan] {
        let words = Query::text("green").name("bm25").weight(2.0).depth(10);
        let hits = shop.query(Query::fuse(how, [dense(), words])).k(1).send().await?.hits;
        check(&hits, &[3]);
        let stage: &Stage = hits.stage("bm25").expect("a stage");
        assert!(matches!(stage.hits[0], Some(StageHit { rank: 1, .. })));
    }
    let list = Vectors::of_lists([[vec![-1.0_f32, 0.0]]])?;
    for (tree, id) in [
        (Query::nearest(Nearest::new(SparseVector::from([(2, 1.0)])).column("terms")), 2),
        (Query::nearest(Nearest::new(list).column("tokens")).input(dense()), 1),
        (Query::formula("price", [dense()]), 1),
        (Query::diverse(Diverse::new().column("v").diversity(0.5), dense()), 3),
        (Query::recommend(Recommend::new().column("v").like([3, 9]).skip_missing()), 2),
        (dense().filter("price != 200").radius(0.5), 2),
    ] {
        check(&shop.query(tree).k(1).send().await?.hits, &[id]);
    }
    let examples = Recommend::new().like_vectors(&[5.0_f32, 0.0]).unlike([1]);
    check(&shop.recommend(examples.method(RecommendMethod::Sum)).k(1).send().await?.hits, &[3]);
    check(&shop.search(&[1.0, 0.0]).text("green").k(1).send().await?.hits, &[3]);
    let batch = shop.query_batch([Query::text("sofa"), Query::text("green")]).send().await?;
    check(&batch.hits[1], &[3]);
    Ok(())
}

async fn change_columns(shop: &Collection) -> Outcome {
    let vector = VectorType::new(2, ElementType::F32, Metric::Cosine)?;
    let code = TextSpec::new("code").column("title").split_code().keep_accents();
    shop.add_text_index(code.without_positions().without_synonyms()).await?;
    shop.drop_text_index("code").await?;
    shop.add_sparse_column(SparseSpec::new("tags").nullable()).await?;
    shop.add_multi_column(MultiSpec::new("patches", vector).nullable()).await?;
    assert_eq!(shop.drop_column_kept("price").await?.not_kept, "");
    let export = shop.export().await?;
    assert_eq!(
        [export.texts().indexes.len(), export.sparse().len(), export.multi().len()],
        [1, 2, 2]
    );
    assert_eq!(export.declaration().column_names(), shop.declaration().await?.column_names());
    Ok(())
}
