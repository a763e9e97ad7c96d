//! Row rules against an oracle: a second collection that holds only the permitted rows.
//!
//! The test evaluates the rules itself, so a fault of the server's filters cannot hide in both.

use super::{Guarded, fails, on};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use std::collections::BTreeMap;
use std::sync::Arc;
use vicinal_api::v1 as wire;
use vicinal_client::proto::{self as v1, Right};
use vicinal_client::{
    Client, Code, Collection, Explain, Filter, FilterValue, FlushUntil, Ids, Rows, Value,
};
use vicinal_types::{ElementType, Metric, SystemClock, VectorType};

const WORDS: [&str; 3] = ["acme", "bolt", "x' or 'a' = 'a"];
const IDS: i64 = 40;
const QUERY: [f32; 4] = [7.3, 0.0, 0.0, 0.0];

#[derive(Clone, Debug, PartialEq)]
struct Row {
    word: Option<String>,
    year: i64,
    place: f32,
}

type Table = BTreeMap<i64, Row>;

/// A condition with SQL's three values.
#[derive(Debug)]
enum Test {
    IsClaimed,
    IsNull,
    Before(i64),
    IdDivides(i64),
    Not(Box<Test>),
    And(Box<[Test; 2]>),
    Or(Box<[Test; 2]>),
}

impl Test {
    fn draw(random: &mut SmallRng, depth: u32) -> Self {
        match random.random_range(0..if depth == 0 { 5 } else { 10 }) {
            0 | 1 => Self::IsClaimed,
            2 => Self::IsNull,
            3 => Self::Before(random.random_range(0..=6)),
            4 => Self::IdDivides(random.random_range(2..4)),
            5 => Self::Not(Self::draw(random, depth - 1).into()),
            6 => Self::And([(); 2].map(|()| Self::draw(random, depth - 1)).into()),
            _ => Self::Or([(); 2].map(|()| Self::draw(random, depth - 1)).into()),
        }
    }

    fn text(&self) -> String {
        match self {
            Self::IsClaimed => "word = {claim_word}".into(),
            Self::IsNull => "word is null".into(),
            Self::Before(year) => format!("year < {year}"),
            Self::IdDivides(by) => format!("id % {by} = 0"),
            Self::Not(test) => format!("not ({})", test.text()),
            Self::And(both) => format!("({}) and ({})", both[0].text(), both[1].text()),
            Self::Or(both) => format!("({}) or ({})", both[0].text(), both[1].text()),
        }
    }

    /// 0 is false, 1 unknown, 2 true.
    fn truth(&self, id: i64, row: &Row, claim: &str) -> u8 {
        let of = |test: &Self| test.truth(id, row, claim);
        match self {
            Self::IsClaimed => row.word.as_ref().map_or(1, |word| 2 * u8::from(word == claim)),
            Self::IsNull => 2 * u8::from(row.word.is_none()),
            Self::Before(year) => 2 * u8::from(row.year < *year),
            Self::IdDivides(by) => 2 * u8::from(id % by == 0),
            Self::Not(test) => 2 - of(test),
            Self::And(both) => of(&both[0]).min(of(&both[1])),
            Self::Or(both) => of(&both[0]).max(of(&both[1])),
        }
    }

    fn split(&self, table: &Table, claim: &str) -> (Table, Table) {
        table.clone().into_iter().partition(|(id, row)| self.truth(*id, row, claim) == 2)
    }
}

/// A request's filter. Its parameter has the name of the rule's, and often another value.
fn draw_filter(random: &mut SmallRng) -> Filter {
    let (text, word) = (Test::draw(random, 2).text(), WORDS[random.random_range(0..3)]);
    if text.contains('{') { Filter::new(text).parameter("claim_word", word) } else { text.into() }
}

fn draw_table(random: &mut SmallRng, rows: usize) -> Table {
    let row = |_| {
        let word = WORDS.get(random.random_range(0..4)).map(|word| (*word).to_owned());
        let (year, place) = (random.random_range(0..6), random.random_range(0..99_u8).into());
        (random.random_range(0..IDS), Row { word, year, place })
    };
    (0..rows).map(row).collect()
}

fn ids(table: &Table) -> Vec<i64> {
    table.keys().copied().collect()
}

fn places(table: &Table) -> Rows {
    let vectors: Vec<f32> = table.values().flat_map(|row| [row.place, 0.0, 0.0, 0.0]).collect();
    Rows::new(ids(table)).vectors("v", &vectors[..])
}

fn rows(table: &Table) -> Rows {
    places(table)
        .column("word", table.values().map(|row| row.word.clone()).collect::<Vec<_>>())
        .column("year", table.values().map(|row| row.year).collect::<Vec<_>>())
}

async fn content(collection: &Collection) -> Table {
    let rows = collection.get((0..IDS).collect::<Vec<_>>(), &["**"]).await.unwrap();
    table(&rows)
}

fn table(rows: &Rows) -> Table {
    let Ids::Int(ids) = rows.ids() else { panic!("ids are integers") };
    let row = |(at, id): (usize, &i64)| {
        let Some(Value::Int(year)) = rows.value("year", at) else { panic!("a year") };
        let word = rows.text("word", at).map(str::to_owned);
        (*id, Row { word, year, place: rows.vector("v", at).unwrap()[0] })
    };
    ids.iter().enumerate().map(row).collect()
}

/// The answers of every kind of read.
async fn reads(client: &Client, name: &str, filter: &Filter) -> Vec<String> {
    let (collection, mut said) = (client.collection(name), Vec::new());
    let mut say = |answer: &dyn std::fmt::Debug| said.push(format!("{answer:?}"));
    let all = || collection.search(&QUERY).k(12).exact().columns(["*"]);
    let some = || all().filter(filter.clone());
    say(&content(&collection).await);
    say(&collection.count_where(filter.clone()).await.unwrap());
    say(&collection.describe().await.unwrap().rows);
    say(&client.list().await.unwrap().iter().find(|of| of.name == name).unwrap().rows);
    for search in [all().allow_cached(), some().radius(900.0), some().group_by("year", 2)] {
        say(&search.send().await.unwrap().hits);
    }
    say(&collection.search_batch(&[1.0; 8]).exact().send().await.unwrap().hits);
    let plan = some().explain(Explain::Analyze).await.unwrap();
    say(&plan.segments.iter().map(|segment| segment.passing_rows).sum::<u64>());
    let mut pages = some().pages();
    while let Some(page) = pages.next_page().await.unwrap() {
        say(&page.hits);
    }
    let scroll = || collection.scroll().columns(["*"]).page_rows(16);
    for mut scroll in
        [scroll(), scroll().filter(filter.clone()).order_by("year", v1::Direction::Descending)]
    {
        while let Some(page) = scroll.next_page().await.unwrap() {
            say(&page);
        }
    }
    let (mut export, mut exported) = (collection.export().await.unwrap(), Table::new());
    while let Some(page) = export.next_page().await.unwrap() {
        exported.extend(table(&page));
    }
    say(&(export.row_count(), exported));
    let groups = collection.aggregate().filter(filter.clone()).group_by("word");
    say(&groups.figure(v1::Function::Sum, "year").order(v1::GroupOrder::Key).send().await.unwrap());
    said
}

/// Kinds below 3 bring whole rows. Returns the number of rows that changed.
async fn write(
    to: &Collection,
    kind: u64,
    batch: &Table,
    filter: Filter,
) -> vicinal_client::Result<u64> {
    let upserted = |answer: v1::UpsertResponse| answer.inserted + answer.replaced;
    Ok(match kind {
        _ if batch.is_empty() => 0,
        0 => to.insert(rows(batch)).await?.inserted,
        1 => upserted(to.upsert(rows(batch)).await?),
        2 => upserted(to.upsert_if(rows(batch), filter).send().await?),
        3 => to.update(places(batch)).await?.updated,
        4 => to.update_if(places(batch), filter).await?.updated,
        5 => to.update_where(filter).vector("v", &[100.0, 0.0, 0.0, 0.0]).send().await?.updated,
        6 => to.delete(ids(batch)).await?.deleted,
        _ => to.delete_where(filter).await?.deleted,
    })
}

fn ruled(text: &str) -> v1::Grant {
    v1::Grant { rows: Some(text.into()), ..on(Right::Write, "docs") }
}

/// A server with a result cache, and the key of one tenant for each word.
async fn tenants() -> (Guarded, Vec<String>) {
    let it = Guarded::start(Arc::new(SystemClock), |config| {
        config.cache.result_bytes = 1 << 20;
        config.audit.enabled = vicinal_config::AuditUse::Never;
    })
    .await;
    it.grant("tenant", ruled("word = {claim_word}")).await;
    let mut keys = Vec::new();
    for (at, word) in WORDS.into_iter().enumerate() {
        let mut request = super::new_key(&format!("t{at}"), "tenant");
        request.claims.insert("word".into(), FilterValue::from(word).into());
        keys.push(it.admin.create_key(request).await.unwrap());
    }
    (it, keys)
}

#[tokio::test]
async fn an_update_in_parts_goes_on_only_under_its_own_rule() {
    let (it, keys) = tenants().await;
    let parts = async |key: &str| {
        let docs = it.with_key(key).await.collection("docs");
        docs.update_where("year >= 0").column("year", vec![7_i64]).in_parts()
    };
    let mut begun = parts(&keys[0]).await;
    begun.next_part().await.unwrap();
    let cursor = begun.cursor().to_vec();
    let refusal = parts(&keys[1]).await.continuing(cursor.clone()).send().await.unwrap_err();
    assert!(refusal.to_string().contains("another row rule"), "{refusal}");
    parts(&keys[0]).await.continuing(cursor).send().await.unwrap();
}

#[tokio::test]
async fn random_rules_act_like_a_collection_of_the_permitted_rows() {
    let cases: usize = std::env::var("VICINAL_RULE_CASES").map_or(200, |it| it.parse().unwrap());
    let mut changed_rows = [0; 8];
    // New servers keep the piles of deleted rows small.
    for first in (0..cases).step_by(50) {
        let (it, keys) = tenants().await;
        for seed in first..first + 50 {
            let tenant = it.with_key(&keys[seed % 3]).await;
            changed_rows[seed % 8] += check_case(&it, &tenant, WORDS[seed % 3], seed as u64).await;
        }
        it.server.running.shutdown().await;
    }
    assert!(changed_rows.iter().all(|rows| *rows > cases as u64 / 20), "{changed_rows:?}");
}

async fn check_case(it: &Guarded, tenant: &Client, claim: &str, seed: u64) -> u64 {
    let (docs, oracle) = (it.admin.collection("docs"), it.admin.collection("others"));
    let random = &mut SmallRng::seed_from_u64(seed);
    let (rule, filter, kind) = (Test::draw(random, 2), draw_filter(random), seed % 8);
    let case = format!("seed {seed}: rule {}, {filter:?}", rule.text());
    it.grant("tenant", ruled(&rule.text())).await;
    docs.upsert(rows(&draw_table(random, 5))).await.unwrap();
    if seed.is_multiple_of(17) {
        docs.flush(FlushUntil::Indexed).await.unwrap();
    }
    let (permitted, hidden) = rule.split(&content(&docs).await, claim);
    oracle.delete((0..IDS).collect::<Vec<_>>()).await.unwrap();
    write(&oracle, 0, &permitted, filter.clone()).await.unwrap();
    // This puts an answer with all rows into the result cache.
    docs.search(&QUERY).k(12).exact().columns(["*"]).allow_cached().send().await.unwrap();
    assert_eq!(
        reads(tenant, "docs", &filter).await,
        reads(&it.admin, "others", &filter).await,
        "{case}"
    );

    let (own, mut batch) = (tenant.collection("docs"), draw_table(random, 10));
    let (passing, foreign) = rule.split(&batch, claim);
    if kind < 3 && !foreign.is_empty() {
        fails(write(&own, kind, &batch, filter.clone()).await, Code::PermissionDenied, "row rule");
        batch = passing;
    }
    let changed = write(&own, kind, &batch, filter.clone()).await.unwrap();
    // Ids are shared: one that a hidden row has cannot be taken.
    batch.retain(|id, _| kind >= 3 || !hidden.contains_key(id));
    assert_eq!(changed, write(&oracle, kind, &batch, filter).await.unwrap(), "{case}");
    assert_eq!(
        rule.split(&content(&docs).await, claim),
        (content(&oracle).await, hidden),
        "{case}"
    );
    changed
}

#[tokio::test]
async fn a_tenant_sees_no_figures_of_others_and_cannot_give_rows_away() {
    let (it, keys) = tenants().await;
    let (tenant, denied) = (it.with_key(&keys[0]).await, Code::PermissionDenied);
    let docs = tenant.collection("docs");
    let own = Table::from([(20, Row { word: Some("acme".into()), year: 1, place: 1.0 })]);
    docs.insert(rows(&own)).await.unwrap();
    docs.flush(FlushUntil::Indexed).await.unwrap();
    let described = docs.describe().await.unwrap();
    assert_eq!((described.rows, described.segments.len()), (1, 0));
    let plan = docs.search(&QUERY).explain(Explain::Analyze).await.unwrap();
    assert_eq!(plan.segments.iter().map(|segment| segment.rows).collect::<Vec<_>>(), [1]);
    fails(docs.update(Rows::new([20]).column("word", vec!["bolt"])).await, denied, "column `word`");
    fails(docs.insert(places(&own).column("year", vec![1_i64])).await, denied, "row 0");
    fails(docs.count_where("yaer = 1").await, Code::InvalidArgument, "yaer");
    it.admin.collection("docs").drop_column("word").await.unwrap();
    fails(docs.count().await, denied, "does not fit");
    fails(docs.delete([1]).await, denied, "does not fit");
    assert_eq!(tenant.list().await.unwrap(), []);
}

#[tokio::test]
async fn a_tenant_learns_nothing_of_the_words_of_others() {
    let (it, keys) = tenants().await;
    let (all, docs) = (it.admin.collection("docs"), it.with_key(&keys[0]).await.collection("docs"));
    all.add_text_index(vicinal_client::TextSpec::new("text").column("word")).await.unwrap();
    let row = |word: &str| Row { word: Some(word.into()), year: 1, place: 1.0 };
    all.insert(rows(&Table::from([(20, row("acme")), (21, row("bolt acme"))]))).await.unwrap();
    let plan = docs
        .search_text("acme bolt")
        .why(vicinal_client::RowId::Int(21))
        .await
        .unwrap()
        .stages
        .remove(0);
    assert_eq!(Vec::from_iter(plan.words.iter().map(|of| (of.rows, of.count))), [(1, 0), (0, 0)]);
    assert_eq!((plan.scope_rows, plan.found, plan.segments.len()), (1, 1, 0));
    assert_eq!(plan.why.unwrap().reason, "there is no such row");
}

#[tokio::test]
async fn tenants_do_not_share_request_ids() {
    let (it, keys) = tenants().await;
    it.grant("tenant", ruled("id >= 0")).await;
    for (tenant, id, left) in [(0, 0, 9), (1, 1, 8), (1, 1, 8)] {
        let mut request = tonic::Request::new(wire::DeleteRequest {
            collection: "docs".into(),
            ids: crate::serving::ids([id]),
            options: Some(wire::WriteOptions { request_id: vec![7; 16], timeout_ms: 0 }),
            ..Default::default()
        });
        let header = format!("Bearer {}", keys[tenant]).parse().unwrap();
        request.metadata_mut().insert("authorization", header);
        assert_eq!(it.server.rows().delete(request).await.unwrap().into_inner().deleted, 1);
        assert_eq!(it.admin.collection("docs").count().await.unwrap(), left);
    }
}

#[tokio::test]
async fn a_rule_that_tests_a_vector_allows_only_reads() {
    let (it, keys) = tenants().await;
    let kind = VectorType::new(1, ElementType::F32, Metric::L2).unwrap();
    let column = vicinal_client::VectorSpec::new("extra", kind).nullable();
    it.admin.collection("docs").add_vector_column(column).await.unwrap();
    it.grant("tenant", ruled("extra is not null")).await;
    let docs = it.with_key(&keys[0]).await.collection("docs");
    let bare = rows(&Table::from([(20, Row { word: None, year: 1, place: 1.0 })]));
    let full = bare.vectors("extra", &[1.0]);
    fails(docs.insert(full.clone()).await, Code::PermissionDenied, "only reads");
    it.admin.collection("docs").insert(full).await.unwrap();
    fails(docs.delete([1, 20]).await, Code::PermissionDenied, "only reads");
    assert_eq!(docs.count().await.unwrap(), 1);
}
