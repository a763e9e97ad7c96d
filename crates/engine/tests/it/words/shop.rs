//! Result pages of a shop agree with a look at each product, under any mix of vectors, typos, synonyms, groups,
//! rerankers, ticks and orders.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use arrow_array::{ArrayRef, Float32Array, Int64Array, StringArray};
use rand::prelude::*;
use vicinal_engine::{
    CollectionHandle, Engine, Facet, FacetValue, FuseMethod, GroupColumn, GroupHits, GroupOrder,
    Matches, Reading, Rerank, Stage, StageKind, TreeAnswer, TreeSearch, Write,
};
use vicinal_segment::RowName;
use vicinal_types::ScalarValue::{Float, Int, Text};
use vicinal_types::{
    CollectionSpec, Column, ColumnId, Effort, ElementType, IdType, Ids, Metric, RowBatch, RowId,
    ScalarType, ScalarValue, Schema, Synonym, TextIndex, VectorInput, VectorType, WordLists,
};

use super::rig::{best, by_parts, hits, search, text, under};
use crate::fixture::{self, filter};

const WORDS: [&str; 6] = ["chair", "hair", "chain", "table", "trousers", "lamp"];
const BRANDS: i64 = 24;
const COLOURS: [&str; 3] = ["red", "green", "blue"];

/// The rows that a vector hands up by default.
const DEPTH: usize = 100;

/// What is typed, and the words that it finds under `typos`.
const QUESTIONS: [(&str, &[&str]); 5] = [
    ("chair", &["chair"]),
    ("chaix", &["chair", "chain"]),
    ("patns", &["trousers"]),
    ("chair tabel", &["chair", "table"]),
    ("zzz", &[]),
];

struct Product {
    id: i64,
    word: &'static str,
    brand: i64,
    price: i64,
    /// Its variants share it. Those near the query are few and large.
    model: i64,
    colours: Vec<&'static str>,
    rating: f32,
}

/// One mix of options.
#[derive(Debug)]
struct Mix {
    /// The number of one of the questions.
    question: Option<usize>,
    has_vector: bool,
    is_reranked: bool,
    is_grouped: bool,
    counts_groups: bool,
    is_ordered: bool,
    brand: Option<i64>,
    colour: Option<&'static str>,
    /// Whether a row rule hides every third product.
    is_ruled: bool,
    k: usize,
}

fn place(id: i64) -> usize {
    usize::try_from(id).expect("ids count from 0")
}

fn products(random: &mut SmallRng) -> Vec<Product> {
    let product = |id| Product {
        id,
        word: WORDS[random.random_range(0..WORDS.len())],
        brand: random.random_range(0..BRANDS).min(random.random_range(0..BRANDS)),
        price: random.random_range(1..500),
        model: if id < 240 { id / 80 } else { id / 3 },
        colours: COLOURS.into_iter().filter(|_| random.random()).collect(),
        rating: [3.5, 4.3, 4.7][random.random_range(0..3)],
    };
    (0..900).map(product).collect()
}

fn fill(engine: &Engine, name: &str, shards: u32, all: &[Product]) -> CollectionHandle {
    let vector = VectorType::new(1, ElementType::F32, Metric::L2).expect("a type");
    let scalars = [
        ("title", ScalarType::String),
        ("brand", ScalarType::Int64),
        ("price", ScalarType::Int64),
        ("model", ScalarType::Int64),
        ("attributes", ScalarType::Json),
        ("rating", ScalarType::Float32),
    ];
    let scalars =
        (2..).zip(scalars).map(|(id, (name, of))| Column::scalar(ColumnId(id), name, of, false));
    let columns = [Column::vector(ColumnId(1), "v", vector)].into_iter().chain(scalars).collect();
    let synonyms =
        vec![Synonym { words: vec!["pants".into(), "trousers".into()], also: Vec::new() }];
    let lists = Arc::new(WordLists { synonyms, ..WordLists::default() });
    let index = TextIndex { lists, ..TextIndex::new(ColumnId(9), "text", &["title"]) };
    let schema = Schema::with_texts(IdType::Int64, columns, vec![index]).expect("a schema");
    let spec = CollectionSpec { shards, ..CollectionSpec::new(name, schema) };
    engine.create_collection("", spec, None).expect("a declaration");
    let shop = engine.collection("", name).expect("a collection");
    for (nth, some) in all.chunks(500).enumerate() {
        shop.write_blocking(Write::Insert(rows(some)), None).expect("a write");
        if nth == 0 {
            fixture::flush_collection(engine, name);
        }
    }
    shop
}

fn rows(all: &[Product]) -> RowBatch {
    let ints = |of: fn(&Product) -> i64| Arc::new(Int64Array::from_iter_values(all.iter().map(of)));
    let title = |it: &Product| format!("{}{}", it.word, " xx".repeat(place(it.id) / 80));
    let attributes = |it: &Product| {
        let each = it.colours.iter().map(|colour| format!(r#"{{"value": "{colour}"}}"#));
        format!("[{}]", Vec::from_iter(each).join(","))
    };
    let scalars: [ArrayRef; 6] = [
        Arc::new(StringArray::from_iter_values(all.iter().map(title))),
        ints(|it| it.brand),
        ints(|it| it.price),
        ints(|it| it.model),
        Arc::new(StringArray::from_iter_values(all.iter().map(attributes))),
        Arc::new(Float32Array::from_iter_values(all.iter().map(|it| it.rating))),
    ];
    let vectors = VectorInput::Floats(all.iter().map(|it| it.id as f32).collect());
    RowBatch {
        ids: Ids::Int(all.iter().map(|it| it.id).collect()),
        vectors: vec![(ColumnId(1), vectors)],
        null_vectors: Vec::new(),
        scalars: (2..).map(ColumnId).zip(scalars).collect(),
    }
}

fn facet(column: &str, tick: Option<String>) -> Facet {
    let by = GroupColumn::new(column);
    let filter = tick.map(|text| filter(&text));
    Facet { by, bounds: Vec::new(), limit: 5, order: GroupOrder::Count, is_min_max: false, filter }
}

impl Mix {
    fn random(random: &mut SmallRng) -> Self {
        let has_vector: bool = random.random();
        let is_grouped: bool = random.random();
        Self {
            question: (!has_vector || random.random_bool(0.7))
                .then(|| random.random_range(0..QUESTIONS.len())),
            has_vector,
            is_reranked: random.random(),
            is_grouped,
            counts_groups: is_grouped && random.random(),
            is_ordered: random.random_bool(0.3),
            brand: random.random_bool(0.3).then(|| random.random_range(0..=BRANDS)),
            colour: random.random_bool(0.3).then(|| COLOURS[random.random_range(0..3)]),
            is_ruled: random.random_bool(0.3),
            k: random.random_range(20..45),
        }
    }

    fn search(&self) -> TreeSearch {
        let near = StageKind::Dense(String::new(), VectorInput::Floats(vec![0.0]), Effort::Exact);
        let mut leaves = Vec::from_iter(self.has_vector.then(|| Stage::new(near, Vec::new())));
        if let Some(question) = self.question {
            let mut words = text(QUESTIONS[question].0);
            if let StageKind::Text { reading, .. } = &mut words.kind {
                *reading = Reading { has_typos: true, ..Reading::default() };
            }
            leaves.push(words);
        }
        let mut top = match <[Stage; 1]>::try_from(leaves) {
            Ok([only]) => only,
            Err(both) => Stage::new(StageKind::Fuse(FuseMethod::Rrf(60.0)), both),
        };
        if self.is_reranked {
            let rerank = Rerank { columns: Vec::new(), scored: None };
            top = Stage::new(StageKind::Rerank(rerank), vec![top]);
        }
        let mut asked = best(top, self.k);
        asked.common.group_by =
            self.is_grouped.then(|| GroupHits { column: "model".into(), size: 1 });
        asked.page.counts_groups = self.counts_groups;
        asked.page.order.extend(self.is_ordered.then(|| filter("price")));
        let colour = |name| format!("any_item(attributes, it, it.value = '{name}')");
        asked.page.facets = vec![
            facet("brand", self.brand.map(|brand| format!("brand in [{brand}]"))),
            facet("attributes[*].value", self.colour.map(colour)),
            facet("rating", None),
            Facet { is_min_max: true, ..facet("price", None) },
        ];
        asked
    }

    /// The matches under the ticks of all facets but one.
    fn matches<'a>(&self, all: &'a [Product], but: &str) -> Vec<&'a Product> {
        let visible = Vec::from_iter(all.iter().filter(|it| !self.is_ruled || it.id % 3 != 0));
        // A vector hands up enough rows for a page of groups, and no more than a reranker above it scores.
        let mut depth = if self.is_reranked && self.question.is_none() { 50 } else { DEPTH };
        let groups =
            |depth| BTreeSet::from_iter(visible.iter().take(depth).map(|it| it.model)).len();
        while self.is_grouped && groups(depth) < self.k {
            depth *= 4;
        }
        let words = self.question.map_or(&[][..], |question| QUESTIONS[question].1);
        let is_match = |(nth, it): &(usize, &&Product)| {
            (self.has_vector && *nth < depth || words.contains(&it.word))
                && (but == "brand" || self.brand.is_none_or(|brand| brand == it.brand))
                && (but == "colour" || self.colour.is_none_or(|name| it.colours.contains(&name)))
        };
        visible.iter().enumerate().filter(is_match).map(|(_, it)| *it).collect()
    }

    fn count(&self, some: &[&Product]) -> u64 {
        let keys = some.iter().map(|it| if self.counts_groups { it.model } else { it.id });
        BTreeSet::from_iter(keys).len() as u64
    }

    /// The first values of a facet, and the ticked one.
    fn counts<K: Ord + Clone>(
        &self,
        matches: &[&Product],
        values: impl Fn(&Product) -> Vec<K>,
        tick: Option<K>,
        shown: impl Fn(K) -> ScalarValue,
    ) -> Vec<(FacetValue, u64)> {
        let mut by_value = BTreeMap::<K, Vec<&Product>>::new();
        for product in matches {
            values(product)
                .into_iter()
                .for_each(|value| by_value.entry(value).or_default().push(product));
        }
        by_value.extend(
            tick.clone().filter(|tick| !by_value.contains_key(tick)).map(|tick| (tick, Vec::new())),
        );
        let mut counts =
            Vec::from_iter(by_value.into_iter().map(|(value, some)| (value, self.count(&some))));
        counts.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
        let listed = counts
            .into_iter()
            .enumerate()
            .filter(|(nth, (value, _))| *nth < 5 || tick.as_ref() == Some(value));
        listed.map(|(_, (value, count))| (FacetValue::Value(shown(value)), count)).collect()
    }

    fn check_counts(&self, all: &[Product], found: &Matches) {
        let matches = self.matches(all, "");
        assert_eq!(found.total, self.count(&matches), "{self:?}");
        let brands = self.counts(&self.matches(all, "brand"), |it| vec![it.brand], self.brand, Int);
        let colours = self.matches(all, "colour");
        let colours =
            self.counts(&colours, |it| it.colours.clone(), self.colour, |it| Text(it.into()));
        let written = |text: String| Float(text.parse().expect("a number"));
        let ratings = self.counts(&matches, |it| vec![it.rating.to_string()], None, written);
        for (facet, expected) in found.facets.iter().zip([brands, colours, ratings]) {
            assert_eq!(facet.values, expected, "{} of {self:?}", facet.column);
        }
        let prices = matches.iter().map(|it| it.price);
        let ends =
            prices.clone().min().zip(prices.max()).map(|(least, most)| [Int(least), Int(most)]);
        assert_eq!(found.facets[3].min_max, ends, "{self:?}");
    }
}

/// Searches as the service does, with a model that prefers high ids.
fn reranked(asked: &TreeSearch, run: impl Fn(&TreeSearch) -> TreeAnswer) -> TreeAnswer {
    let mut asked = asked.clone();
    if matches!(asked.trees[0].kind, StageKind::Rerank(_)) {
        let first = hits(&run(&asked));
        assert!(first.len() <= 50, "the model scores {} rows", first.len());
        let scored =
            first.iter().map(|(id, _)| (RowName::Id(RowId::Int(*id)), *id as f32)).collect();
        asked.trees[0].kind =
            StageKind::Rerank(Rerank { columns: Vec::new(), scored: Some(scored) });
    }
    run(&asked)
}

/// Checks the counts of each page, and returns the hits of all.
fn walk(mix: &Mix, all: &[Product], run: impl Fn(&TreeSearch) -> TreeAnswer) -> Vec<(i64, f32)> {
    let matches = mix.matches(all, "");
    let key = |it: &Product| if mix.is_grouped { it.model } else { it.id };
    let keys = BTreeSet::from_iter(matches.iter().map(|it| key(it)));
    let mut asked = mix.search();
    let mut walked = Vec::new();
    loop {
        let answer = reranked(&asked, &run);
        // A vector alone hands up more rows for a page that reaches beyond them, unless a tick sifts its rows.
        let is_alone = mix.question.is_none() && !mix.is_reranked && !mix.is_ordered;
        let is_fixed = is_alone && !mix.is_grouped && (mix.brand.is_some() || mix.colour.is_some());
        let is_vector = is_alone && !is_fixed;
        if !is_vector || asked.common.offset == 0 {
            mix.check_counts(all, answer.matches[0].as_ref().expect("counts"));
        }
        walked.extend(hits(&answer));
        asked.common.offset += mix.k;
        if is_vector {
            return walked;
        } else if asked.common.offset >= if is_fixed { keys.len() + DEPTH } else { keys.len() } {
            break;
        }
    }
    let products = Vec::from_iter(walked.iter().map(|(id, _)| &all[place(*id)]));
    assert!(products.iter().all(|it| matches.iter().any(|own| own.id == it.id)), "{mix:?}");
    assert_eq!(products.len(), keys.len(), "{mix:?}");
    assert_eq!(BTreeSet::from_iter(products.iter().map(|it| key(it))), keys, "{mix:?}");
    if mix.is_ordered {
        assert!(products.is_sorted_by_key(|it| (it.price, it.id)), "{mix:?}");
    } else {
        assert!(walked.is_sorted_by(|a, b| a.1 >= b.1), "{mix:?}");
    }
    if mix.is_reranked && !mix.is_ordered && (mix.brand, mix.colour) == (None, None) {
        let scored = walked.iter().take_while(|(id, score)| *score == *id as f32).count();
        assert!(scored >= mix.k.min(keys.len()), "the first page is scored, {mix:?}");
    }
    walked
}

#[test]
fn issue_97_the_pages_of_any_mix_have_each_match_once_and_its_counts() {
    let mut random = SmallRng::seed_from_u64(97);
    let all = products(&mut random);
    let (_, engine) = fixture::engine();
    let shops = [fill(&engine, "one", 1, &all), fill(&engine, "three", 3, &all)];
    for _ in 0..120 {
        let mix = Mix::random(&mut random);
        let [one, three] =
            shops.clone().map(|shop| if mix.is_ruled { under(shop, "id % 3 != 0") } else { shop });
        let first = walk(&mix, &all, |asked| search(&one, asked).expect("an answer"));
        assert_eq!(walk(&mix, &all, |asked| by_parts(&three, asked, || ())), first, "{mix:?}");
        let mut counting = mix.search();
        counting.common.k = 0;
        let counted = reranked(&counting, |asked| search(&three, asked).expect("an answer"));
        assert_eq!(hits(&counted), []);
        Mix { k: 10, ..mix }.check_counts(&all, counted.matches[0].as_ref().expect("counts"));
    }
}

#[test]
fn issue_97_a_cursor_keeps_the_typos_of_its_first_page() {
    let all = products(&mut SmallRng::seed_from_u64(1));
    let (_, engine) = fixture::engine();
    let shop = fill(&engine, "shop", 3, &all);
    let mix = Mix {
        question: Some(3),
        has_vector: false,
        is_reranked: false,
        ..Mix::random(&mut SmallRng::seed_from_u64(1))
    };
    let mut asked = best(mix.search().trees.remove(0), 40);
    (asked.page.total, asked.common.cursor) = (true, Some(Vec::new()));
    let mut walked = Vec::new();
    while asked.common.cursor.is_some() {
        let page = by_parts(&shop, &asked, || ());
        walked.extend(hits(&page).iter().map(|(id, _)| *id));
        asked.common.cursor.clone_from(&page.found.results[0].next);
        asked.page.total = false;
    }
    walked.sort_unstable();
    let expected = all.iter().filter(|it| ["chair", "table"].contains(&it.word));
    assert_eq!(walked, Vec::from_iter(expected.map(|it| it.id)));
}

#[test]
fn issue_97_whole_pages_wait_for_their_feature_level() {
    let all = products(&mut SmallRng::seed_from_u64(1));
    let (_, engine) = fixture::engine();
    let shop = fill(&engine, "shop", 1, &all);
    engine.hold_level(16).unwrap();
    let mut asked = best(text("chair"), 10);
    asked.page.facets.push(Facet { is_min_max: true, ..facet("price", None) });
    let error = search(&shop, &asked).unwrap_err().to_string();
    assert!(error.contains("level 18"), "{error}");
    asked.page.facets[0] = facet("brand", None);
    let chairs = all.iter().filter(|it| it.word == "chair").count() as u64;
    assert_eq!(search(&shop, &asked).unwrap().matches[0].as_ref().unwrap().total, chairs);
}
