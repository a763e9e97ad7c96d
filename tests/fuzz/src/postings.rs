//! Stored postings of texts and of sparse vectors.

use crate::edits::edits;
use std::sync::{Arc, LazyLock};
use vicinal_postings::{
    Bm25, Kind, Part, Postings, Search, Sections, SparseBuilder, SparseVector, TextBuilder,
    TextQuery, Way,
};
use vicinal_text::{Analyser, Query, Reading};
use vicinal_types::{Bitmap, Cancel};

/// Enough for lists of several blocks.
const ROWS: u32 = 300;

const WAYS: [Way; 3] = [Way::MaxScore, Way::AllLists, Way::Survivors];

/// Each with the words that a row needs.
const QUERIES: [(&str, usize); 4] = [
    ("a b1 c7", 1),
    ("a b0 c9 -\"b1 a\"", 2),
    ("\"a c30 a\" b1", 1),
    ("\"a c1*\" wrods1 c40* -c12*", 1),
];

static STORED: LazyLock<[Postings; 2]> = LazyLock::new(|| {
    let (mut texts, mut vectors) =
        (TextBuilder::new(Analyser::default()), SparseBuilder::default());
    for row in 0..ROWS {
        let (title, body) =
            (format!("b{}", row % 2), format!("a c{} a words{}", row % 41, row % 3));
        texts.push([(title.as_str(), 2), (&body, 1)]);
        vectors.push(&vector(row));
    }
    [texts.finish(&Cancel::never()), vectors.finish(&Cancel::never())]
        .map(|it| it.expect("few rows"))
});

fn vector(row: u32) -> SparseVector {
    let pairs = vec![(0, 0.5), (1 + row % 2, row as f32), (9 + row % 41, 1.1)];
    SparseVector::new(pairs).expect("different indexes")
}

/// Edits to postings, which are then opened, searched and merged. The first byte chooses their kind.
///
/// # Panics
/// If untouched postings are refused, or a merge gives some that are.
pub fn postings(data: &[u8]) {
    let (&chosen, data) = data.split_first().unwrap_or((&0, &[]));
    let stored = STORED[usize::from(chosen) % STORED.len()].sections();
    let Sections { head, dictionary, lists, positions, lengths } = stored;
    let mut parts = [head, dictionary, lists, positions, lengths].map(|bytes| bytes.to_vec());
    edits(data).for_each(|edit| edit.apply(&mut parts[edit.part(5)]));
    let [head, dictionary, lists, positions, lengths] = parts.map(Into::into);
    let edited = Sections { head, dictionary, lists, positions, lengths };
    match Postings::open(edited.clone()) {
        // The owner of postings knows how many rows they have.
        Ok(postings) if postings.row_count() == ROWS => use_all(&postings),
        Ok(_) | Err(_) => assert!(edited != *stored, "its own bytes are refused"),
    }
}

fn use_all(postings: &Postings) {
    let (never, some) = (Cancel::never(), Bitmap::of_range(9..290, ROWS as usize));
    for search in WAYS.map(|way| Search { way, passing: Some(&some), ..Search::top(2, &never) }) {
        if *postings.kind() == Kind::Sparse {
            postings.search_sparse(&vector(7), &search).expect("never cancelled");
            continue;
        }
        for (text, words_min) in QUERIES {
            let reading = Reading { has_syntax: true, has_typos: true, ..Reading::default() };
            let query = &Query::read(Analyser::default(), text, reading).expect("a short text");
            let unions =
                query.patterns().map(|(_, of)| postings.union(of, &never).expect("few rows"));
            let postings = postings.with_unions(query, unions.map(Arc::new).collect());
            let (statistics, bm25) = (&postings.statistics(query, Some(&some)), Bm25::default());
            let text = TextQuery { query, statistics, bm25, words_min };
            postings.search_text(&text, &search).expect("never cancelled");
        }
    }
    let new_rows = &Vec::from_iter([Part::GONE].into_iter().chain(0..ROWS - 1));
    let part = Part { postings, new_rows };
    let merged = Postings::merge(postings.kind(), &[part], &never).expect("few rows");
    Postings::open(merged.sections().clone()).expect("a merge writes right bytes");
}
