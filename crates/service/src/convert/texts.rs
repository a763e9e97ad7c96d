//! Text indexes, and the words that they make of a text.

use std::collections::BTreeSet;
use std::sync::Arc;
use vicinal_api::v1;
use vicinal_engine::{Analyser, Language, Lexicon, Recipe};
use vicinal_types::limits::{NAME_BYTES_MAX, QUERY_TEXT_BYTES_MAX};
use vicinal_types::{
    ColumnId, Error, Result, Schema, Synonym, TextColumn, TextIndex, WordLists, check_object_name,
};

const SPLITS: [&str; 3] = ["words", "code", "products"];
const ACCENTS: [&str; 2] = ["fold", "keep"];

/// Parses all indexes of a declaration.
pub(super) fn texts_in(
    texts: v1::TextIndexes,
    ids: impl Iterator<Item = ColumnId>,
) -> Result<Vec<TextIndex>> {
    let v1::TextIndexes { indexes, default_text } = texts;
    if !default_text.is_empty() && indexes.iter().all(|index| index.name != default_text) {
        return Err(Error::invalid(format!(
            "default_text {:?} is not among the text indexes; name one of them, or leave it out",
            short(&default_text)
        )));
    }
    let parse = |(index, id): (v1::TextIndex, _)| {
        Ok(TextIndex { id, is_default: index.name == default_text, ..text_index_in(index)? })
    };
    indexes.into_iter().zip(ids).map(parse).collect()
}

/// Parses one index. The schema checks its columns and numbers.
pub(crate) fn text_index_in(index: v1::TextIndex) -> Result<TextIndex> {
    let v1::TextIndex {
        name,
        columns,
        language,
        split,
        accents,
        positions,
        k1,
        b,
        symbols,
        stop_words,
        synonyms,
    } = index;
    check_object_name("text index", &name)?;
    let wrong = |what: String| Error::invalid(format!("text index `{name}`: {what}"));
    let place = |field: &str, given: &str, names: &[&str]| match short(given.trim()).to_lowercase()
    {
        given if given.is_empty() => Ok(0),
        given => names.iter().position(|name| *name == given).ok_or_else(|| {
            wrong(format!("{field} `{given}` is neither `{}`", names.join("` nor `")))
        }),
    };
    let (split, stop_words) = (place("split", &split, &SPLITS)?, stop_words.unwrap_or_default());
    let synonyms = synonyms.unwrap_or_default().entries.into_iter();
    let lists = WordLists {
        stop_language: short(stop_words.language.trim()).to_lowercase(),
        stop_words: stop_words.words,
        synonyms: synonyms.map(|v1::Synonym { words, also }| Synonym { words, also }).collect(),
        ..WordLists::default()
    };
    let language =
        if language.is_empty() { Ok(Language::default()) } else { short(&language).parse() };
    let column = |v1::TextColumn { name, weight }| TextColumn { name, weight: u32::max(weight, 1) };
    let default = TextIndex::new(ColumnId::default(), &name, &[]);
    let index = TextIndex {
        columns: columns.into_iter().map(column).collect(),
        language: language.map_err(|error| wrong(error.to_string()))?.name().to_owned(),
        splits_code: split == 1,
        splits_products: split == 2,
        symbols: BTreeSet::from_iter(symbols.unwrap_or_default().chars()).into_iter().collect(),
        lists: Arc::new(lists),
        keeps_accents: place("accents", &accents, &ACCENTS)? == 1,
        has_positions: positions.unwrap_or(default.has_positions),
        k1: k1.unwrap_or(default.k1),
        b: b.unwrap_or(default.b),
        ..default
    };
    let analyser = Analyser::of(&index).map_err(|error| wrong(error.to_string()))?;
    let checked = index.lists.check().and_then(|()| Lexicon::new(analyser, &index.lists));
    checked.map(|_| index).map_err(|what| Error::invalid(format!("text index `{name}` {what}")))
}

/// Gives the indexes that stay the symbols, stop words and synonyms that a declaration leaves out.
pub(super) fn keep_lists(declared: &mut v1::TextIndexes, existing: &Schema) {
    for known in texts_out(existing).into_iter().flat_map(|texts| texts.indexes) {
        let Some(index) = declared.indexes.iter_mut().find(|index| index.name == known.name) else {
            continue;
        };
        index.symbols = index.symbols.take().or(known.symbols);
        index.stop_words = index.stop_words.take().or(known.stop_words);
        index.synonyms = index.synonyms.take().or(known.synonyms);
    }
}

/// The indexes of a schema, if it has any.
pub(super) fn texts_out(schema: &Schema) -> Option<v1::TextIndexes> {
    let synonym = |Synonym { words, also }| v1::Synonym { words, also };
    let index = |index: &TextIndex| v1::TextIndex {
        name: index.name.clone(),
        columns: index
            .columns
            .iter()
            .map(|column| v1::TextColumn { name: column.name.clone(), weight: column.weight })
            .collect(),
        language: index.language.clone(),
        split: SPLITS[usize::from(index.splits_code) + 2 * usize::from(index.splits_products)]
            .to_owned(),
        accents: ACCENTS[usize::from(index.keeps_accents)].to_owned(),
        positions: Some(index.has_positions),
        k1: Some(index.k1),
        b: Some(index.b),
        symbols: Some(index.symbols.clone()).filter(|symbols| !symbols.is_empty()),
        stop_words: Some(v1::StopWords {
            language: index.lists.stop_language.clone(),
            words: index.lists.stop_words.clone(),
        })
        .filter(|words| *words != v1::StopWords::default()),
        synonyms: Some(v1::Synonyms {
            entries: index.lists.synonyms.iter().cloned().map(synonym).collect(),
        })
        .filter(|all| !all.entries.is_empty()),
    };
    let default = schema.text_index("").ok()?;
    let default_text = if default.is_default { default.name.clone() } else { String::new() };
    Some(v1::TextIndexes { indexes: schema.texts().iter().map(index).collect(), default_text })
}

/// The words that an index makes of a text.
pub(crate) fn analysis_out(
    schema: &Schema,
    index: &str,
    text: &str,
) -> Result<v1::AnalyzeResponse> {
    let recipe = Recipe::of_text(schema, schema.text_index(index)?)?;
    if text.len() > QUERY_TEXT_BYTES_MAX {
        return Err(Error::invalid(format!(
            "the text has {} bytes, and may have {QUERY_TEXT_BYTES_MAX}; shorten it",
            text.len()
        )));
    }
    let mut words = Vec::new();
    recipe.analyser.each_word(text, &mut |word| {
        let [start, end] =
            [word.bytes.start, word.bytes.end].map(|at| u32::try_from(at).expect("a short text"));
        words.extend(word.forms().map(|form| v1::Word {
            word: form.to_owned(),
            position: word.position,
            start,
            end,
        }));
    });
    Ok(v1::AnalyzeResponse { index: recipe.name, words })
}

fn short(text: &str) -> String {
    text.chars().take(NAME_BYTES_MAX).collect()
}
