//! Text indexes, and the words that they make of a text.

use vicinal_api::v1;
use vicinal_engine::{Language, Recipe};
use vicinal_types::limits::{NAME_BYTES_MAX, QUERY_TEXT_BYTES_MAX};
use vicinal_types::{ColumnId, Error, Result, Schema, TextColumn, TextIndex, check_object_name};

const SPLITS: [&str; 2] = ["words", "code"];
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
    let v1::TextIndex { name, columns, language, split, accents, positions, k1, b } = index;
    check_object_name("text index", &name)?;
    let wrong = |what: String| Error::invalid(format!("text index `{name}`: {what}"));
    let is_second = |field: &str, given: &str, [first, second]: [&str; 2]| match short(given.trim())
        .to_lowercase()
    {
        given if ["", first, second].contains(&given.as_str()) => Ok(given == second),
        given => Err(wrong(format!("{field} `{given}` is neither `{first}` nor `{second}`"))),
    };
    let language =
        if language.is_empty() { Ok(Language::default()) } else { short(&language).parse() };
    let column = |v1::TextColumn { name, weight }| TextColumn { name, weight: u32::max(weight, 1) };
    let default = TextIndex::new(ColumnId::default(), &name, &[]);
    Ok(TextIndex {
        columns: columns.into_iter().map(column).collect(),
        language: language.map_err(|error| wrong(error.to_string()))?.name().to_owned(),
        splits_code: is_second("split", &split, SPLITS)?,
        keeps_accents: is_second("accents", &accents, ACCENTS)?,
        has_positions: positions.unwrap_or(default.has_positions),
        k1: k1.unwrap_or(default.k1),
        b: b.unwrap_or(default.b),
        ..default
    })
}

/// The indexes of a schema, if it has any.
pub(super) fn texts_out(schema: &Schema) -> Option<v1::TextIndexes> {
    let index = |index: &TextIndex| v1::TextIndex {
        name: index.name.clone(),
        columns: index
            .columns
            .iter()
            .map(|column| v1::TextColumn { name: column.name.clone(), weight: column.weight })
            .collect(),
        language: index.language.clone(),
        split: SPLITS[usize::from(index.splits_code)].to_owned(),
        accents: ACCENTS[usize::from(index.keeps_accents)].to_owned(),
        positions: Some(index.has_positions),
        k1: Some(index.k1),
        b: Some(index.b),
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
        words.push(v1::Word { word: word.text.to_owned(), position: word.position, start, end });
    });
    Ok(v1::AnalyzeResponse { index: recipe.name, words })
}

fn short(text: &str) -> String {
    text.chars().take(NAME_BYTES_MAX).collect()
}
