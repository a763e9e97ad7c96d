//! Random rows with texts of very different lengths, and their collection.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow_array::builder::{ListBuilder, StringBuilder};
use arrow_array::{ArrayRef, Int64Array, StringArray};
use rand::prelude::*;
use vicinal_engine::{SparseVector, multi, sparse};
use vicinal_types::{
    ArrayItem, Clock as _, CollectionSpec, Column, ColumnId, ElementType, IdType, Ids, IndexKind,
    IndexSpec, Metric, RowBatch, ScalarType, Schema, Synonym, SystemClock, TextIndex, Ttl,
    VectorInput, VectorType, WordLists,
};

/// A typed word, and the one that it finds too.
pub(super) const SYNONYMS: [(&str, &str); 3] =
    [("w11", "w23"), ("w23", "w11"), ("w13", "words300")];

pub(super) type Docs = BTreeMap<i64, Doc>;

/// Its numbers are small and whole, so that many rows tie and no sum is rounded.
#[derive(Clone, Debug)]
pub(super) struct Doc {
    /// Their words count twice.
    pub(super) titles: Vec<Vec<u32>>,
    pub(super) body: Option<Vec<u32>>,
    pub(super) tenant: i64,
    pub(super) group: Option<i64>,
    pub(super) vector: [f32; 2],
    pub(super) sparse: Option<SparseVector>,
    pub(super) tokens: Option<Vec<[f32; 2]>>,
    pub(super) is_expired: bool,
}

const TOKENS: ColumnId = ColumnId(20);

fn token_type() -> VectorType {
    VectorType::new(2, ElementType::F16, Metric::InnerProduct).expect("a type")
}

pub(super) fn index() -> TextIndex {
    let mut index = TextIndex::new(ColumnId(8), "text", &["titles", "body"]);
    index.columns[0].weight = 2;
    let synonym =
        |(word, also): (&str, &str)| Synonym { words: vec![word.into()], also: vec![also.into()] };
    let lists =
        Arc::new(WordLists { synonyms: SYNONYMS.map(synonym).into(), ..WordLists::default() });
    TextIndex { lists, ..index }
}

pub(super) fn spec(name: &str, shards: u32, has_ttl: bool) -> CollectionSpec {
    let columns = vec![
        Column::vector(
            ColumnId(1),
            "v",
            VectorType::new(2, ElementType::F32, Metric::L2).expect("a type"),
        ),
        Column::scalar(ColumnId(2), "titles", ScalarType::Array(ArrayItem::String), false),
        Column { is_far: true, ..Column::scalar(ColumnId(3), "body", ScalarType::String, true) },
        Column::scalar(ColumnId(4), "tenant", ScalarType::Int64, false),
        Column::scalar(ColumnId(5), "group", ScalarType::Int64, true),
        Column::scalar(ColumnId(6), "until", ScalarType::Timestamp, true),
        Column::sparse(ColumnId(7), "sparse", ElementType::F32, true),
        Column::multi(TOKENS, "tokens", token_type(), true),
    ];
    let schema = Schema::with_texts(IdType::Int64, columns, vec![index()]).expect("a schema");
    let indexes =
        [("v".into(), IndexSpec { kind: IndexKind::Flat, ..IndexSpec::default() })].into();
    CollectionSpec {
        shards,
        indexes,
        ttl: has_ttl.then(|| Ttl { column: "until".into() }),
        ..CollectionSpec::new(name, schema)
    }
}

/// A number below 2 to this power. Small ones are common.
pub(super) fn skewed(random: &mut SmallRng, power: u32) -> u32 {
    let end = 1 << random.random_range(1..=power);
    random.random_range(0..end)
}

pub(super) fn words(random: &mut SmallRng, power: u32) -> Vec<u32> {
    (0..skewed(random, power)).map(|_| skewed(random, 10)).collect()
}

/// Rare words have enough letters for a typo.
pub(super) fn spelled(words: &[u32]) -> String {
    let letters = |word: &u32| if *word < 256 { "W" } else { "Words" };
    Vec::from_iter(words.iter().map(|word| format!("{}{word}", letters(word)))).join(", ")
}

pub(super) fn dense(random: &mut SmallRng) -> [f32; 2] {
    [(); 2].map(|()| random.random_range(0..60_u8).into())
}

pub(super) fn sparse(random: &mut SmallRng) -> SparseVector {
    let words = words(random, 4);
    let pair = |word| (u32::MAX - word, random.random_range(-2..9_i8).into());
    let pairs: BTreeMap<u32, f32> = words.into_iter().map(pair).collect();
    SparseVector::new(pairs.into_iter().collect()).expect("a vector")
}

pub(super) fn tokens(random: &mut SmallRng, least: u32) -> Vec<[f32; 2]> {
    let count = least + skewed(random, 3);
    (0..count).map(|_| [(); 2].map(|()| random.random_range(-20..20_i8).into())).collect()
}

pub(super) fn doc(random: &mut SmallRng) -> Doc {
    Doc {
        titles: (0..random.random_range(0..3)).map(|_| words(random, 3)).collect(),
        body: random.random_bool(0.9).then(|| words(random, 8)),
        tenant: skewed(random, 6).into(),
        group: random.random_bool(0.9).then(|| skewed(random, 9).into()),
        vector: dense(random),
        sparse: random.random_bool(0.9).then(|| sparse(random)),
        tokens: random.random_bool(0.9).then(|| tokens(random, 0)),
        is_expired: random.random_bool(0.05),
    }
}

pub(super) fn rows(docs: &Docs) -> RowBatch {
    let (all, mut titles) = (
        || docs.values(),
        ListBuilder::new(StringBuilder::new()).with_field(ArrayItem::String.field()),
    );
    all().for_each(|doc| titles.append_value(doc.titles.iter().map(|title| Some(spelled(title)))));
    let past = SystemClock.unix_micros().cast_signed() - 10_000_000;
    let vectors = Vec::from_iter(all().map(|doc| doc.sparse.clone().unwrap_or_default()));
    let scalars: [ArrayRef; 6] = [
        Arc::new(titles.finish()),
        Arc::new(StringArray::from_iter(all().map(|doc| doc.body.as_deref().map(spelled)))),
        Arc::new(Int64Array::from_iter(all().map(|doc| doc.tenant))),
        Arc::new(Int64Array::from_iter(all().map(|doc| doc.group))),
        Arc::new(Int64Array::from_iter(all().map(|doc| doc.is_expired.then_some(past)))),
        sparse::to_array(&vectors, Some(all().map(|doc| doc.sparse.is_some()).collect())),
    ];
    let lists = all()
        .map(|doc| VectorInput::Floats(doc.tokens.iter().flatten().flatten().copied().collect()));
    let nulls = all().map(|doc| doc.tokens.is_some()).collect();
    let tokens = multi::to_array(("tokens", token_type()), lists, Some(nulls)).expect("lists");
    RowBatch {
        ids: Ids::Int(docs.keys().copied().collect()),
        vectors: vec![(
            ColumnId(1),
            VectorInput::Floats(all().flat_map(|doc| doc.vector).collect()),
        )],
        null_vectors: Vec::new(),
        scalars: (2..).map(ColumnId).zip(scalars).chain([(TOKENS, tokens)]).collect(),
    }
}

impl Doc {
    /// Its texts with their weights.
    pub(super) fn texts(&self) -> impl Iterator<Item = (&[u32], usize)> {
        self.titles
            .iter()
            .map(|title| (&title[..], 2))
            .chain(self.body.as_deref().map(|body| (body, 1)))
    }

    pub(super) fn has(&self, word: u32) -> bool {
        self.texts().any(|(text, _)| text.contains(&word))
    }
}
