//! Prefixes and typos: what they stand for, and what they tell.

use rand::prelude::*;
use vicinal_engine::{CollectionHandle, Reading, Stage, StageKind, TreeExplain, TreeSearch, Write};
use vicinal_types::{
    CollectionSpec, Column, ColumnId, Error, ErrorKind, IdType, RowId, ScalarType, Schema,
    TextIndex,
};

use super::corpus::{self, Doc, SYNONYMS, skewed, spelled};
use super::rig::{NAMES, Rig, best, by_parts, found, hits, search, text, under};
use crate::fixture;

const SYNTAX: Reading = Reading {
    has_syntax: true,
    has_typos: false,
    ends_in_prefix: false,
    needs_all: false,
    guesses_synonyms: false,
};
const ALL: Reading = Reading { has_typos: true, ends_in_prefix: true, ..SYNTAX };

/// A word of a query.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Meaning {
    /// Its spelling, whether it is a prefix, and whether it may have a typo.
    typed: (String, bool, bool),
    /// For each word of the rows, whether it is meant.
    is_meant: Vec<bool>,
    /// The typed word alone, and the quarters of the weight that go to it if some row has it.
    pub(super) strict: Option<(Box<Self>, u8)>,
}

impl Meaning {
    /// How often a row has the words that are meant.
    pub(super) fn count(&self, doc: &Doc) -> usize {
        let of = |text: &[u32]| text.iter().filter(|word| self.is_meant[**word as usize]).count();
        doc.texts().map(|(text, weight)| weight * of(text)).sum()
    }
}

/// A random query. Half are plain.
pub(super) fn some_text(random: &mut SmallRng) -> (String, Reading) {
    let words = [corpus::words(random, 3), vec![skewed(random, 10)]].concat();
    if random.random() {
        return (spelled(&words), Reading::default());
    }
    let (has_syntax, has_typos, ends_in_prefix) = random.random();
    let starred = |word: &u32| spelled(&[*word]) + if random.random_bool(0.3) { "*" } else { "" };
    let text = Vec::from_iter(words.iter().map(starred)).join(", ");
    (text, Reading { has_syntax, has_typos, ends_in_prefix, ..Reading::default() })
}

/// The words of such a query.
pub(super) fn meanings(text: &str, reading: Reading) -> Vec<Meaning> {
    let all = Vec::from_iter((0..1_024).map(|word| spelled(&[word]).to_lowercase()));
    let last = text.split(", ").count() - 1;
    let meaning = |(at, item): (usize, &str)| {
        let (word, has_star) = (item.trim_end_matches('*').to_lowercase(), item.ends_with('*'));
        let is_prefix =
            if has_star { reading.has_syntax } else { reading.ends_in_prefix && at == last };
        let has_typo = reading.has_typos && word.starts_with("words");
        // The words differ only in digits, which no edit touches.
        let synonym = SYNONYMS.iter().find(|(typed, _)| *typed == word).map(|(_, other)| *other);
        let is_meant = |other: &String| {
            *other == word || is_prefix && other.starts_with(&word) || synonym == Some(other)
        };
        let typed = (word.clone(), is_prefix, has_typo);
        let alone = all.iter().map(|other| *other == word).collect();
        let strict = Meaning { typed: typed.clone(), is_meant: alone, strict: None };
        let strict = (is_prefix || has_typo || synonym.is_some())
            .then(|| (Box::new(strict), if synonym.is_some() { 1 } else { 3 }));
        Meaning { is_meant: all.iter().map(is_meant).collect(), typed, strict }
    };
    text.split(", ").enumerate().map(meaning).collect()
}

fn read(query: &str, how: Reading) -> Stage {
    let mut stage = text(query);
    if let StageKind::Text { reading, .. } = &mut stage.kind {
        *reading = how;
    }
    stage
}

#[test]
fn an_explanation_under_a_rule_is_that_of_the_callers_own_rows() {
    let mut rig = Rig::filled();
    rig.docs.retain(|_, doc| doc.tenant == 3);
    rig.engine.create_collection("", corpus::spec("own", 1, false), None).unwrap();
    rig.named("own").write_blocking(Write::Insert(corpus::rows(&rig.docs)), None).unwrap();
    let top = read("w1* words700 w25", ALL);
    let id = RowId::Int(found(&rig.named("own"), &best(top.clone(), 1))[0].0);
    let asked = TreeSearch { explain: Some(TreeExplain::Why(id)), ..best(top, 5) };
    let words = |of: &CollectionHandle| {
        let plan = search(of, &asked).unwrap().plans.remove(0);
        Vec::from_iter(plan.words.into_iter().map(|of| (of.word, of.rows, of.summand)))
    };
    let (own, all) = (words(&rig.named("own")), words(&rig.named("one")));
    assert_eq!(
        Vec::from_iter(own.iter().map(|of| &of.0)),
        ["w1", "w1*", "w25", "w25*", "words700", "words700~1"]
    );
    assert!(own.iter().zip(&all).all(|(own, all)| own.1 < all.1), "{own:?} {all:?}");
    for name in NAMES {
        assert_eq!(words(&under(rig.named(name), "tenant = 3")), own);
    }
}

#[test]
fn pages_and_highlights_have_all_words_of_a_prefix() {
    let rig = Rig::filled();
    let (far, top) = (rig.named("far"), read("\"w0 w2*\" -w5*", SYNTAX));
    let is_of = |start: &str, word: &u32| spelled(&[*word]).starts_with(start);
    let is_hit = |doc: &&Doc| {
        doc.texts().any(|(text, _)| text.windows(2).any(|two| two[0] == 0 && is_of("W2", &two[1])))
            && doc.texts().all(|(text, _)| !text.iter().any(|word| is_of("W5", word)))
    };
    let all = found(&far, &best(top.clone(), 5_000));
    assert_eq!(all.len(), rig.docs.values().filter(is_hit).count());
    assert!(all.len() > 7 && all.iter().all(|(id, _)| is_hit(&&rig.docs[id])));

    let (mut asked, mut walked) = (best(top.clone(), 7), Vec::new());
    asked.common.cursor = Some(Vec::new());
    while asked.common.cursor.is_some() {
        let page = by_parts(&far, &asked, || ());
        walked.extend(hits(&page));
        asked.common.cursor.clone_from(&page.found.results[0].next);
    }
    assert_eq!(walked, all);

    let answer = search(&far, &TreeSearch { highlight: true, ..best(top, 1) }).unwrap();
    let words = rig.docs[&all[0].0].texts().flat_map(|(text, _)| text.windows(2));
    assert_eq!(
        answer.highlights[0].iter().map(|of| of.bytes.len()).sum::<usize>(),
        2 * words.filter(|two| two[0] == 0 && is_of("W2", &two[1])).count()
    );
}

#[test]
fn while_older_nodes_may_run_a_star_is_a_stray_sign_and_typos_are_refused() {
    let body = Column::scalar(ColumnId(1), "body", ScalarType::String, false);
    let index = TextIndex::new(ColumnId(2), "text", &["body"]);
    let schema = Schema::with_texts(IdType::Int64, vec![body], vec![index]).unwrap();
    let (_, engine) = fixture::engine();
    engine.create_collection("", CollectionSpec::new("texts", schema), None).unwrap();
    let words = |reading| {
        let asked =
            TreeSearch { explain: Some(TreeExplain::Plan), ..best(read("a*-b c*", reading), 5) };
        let answer = search(&engine.collection("", "texts").unwrap(), &asked)?;
        Ok(Vec::from_iter(answer.plans[0].words.iter().map(|of| of.word.clone())).join(" "))
    };
    assert_eq!(words(SYNTAX).unwrap(), "a a* b c c*");
    engine.hold_level(13).unwrap();
    assert_eq!(words(SYNTAX).unwrap(), "a b c");
    let error: Error = words(ALL).unwrap_err();
    assert!(
        error.kind() == ErrorKind::Invalid && error.to_string().contains("level 14"),
        "{error}"
    );
}
