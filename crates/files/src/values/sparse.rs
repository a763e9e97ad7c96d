//! Sparse vectors, as programs save and print them.

use super::cell::Cell;
use crate::error::shown;
use half::f16;
use vicinal_client::{ElementType, SparseVector};
use vicinal_types::limits::SPARSE_VALUES_MAX;

/// The texts of an index and its value.
type Pair<'a> = (&'a str, &'a str);

/// Reads a sparse vector. Its indexes then ascend, and it has no zeros.
///
/// | form | from |
/// |---|---|
/// | `{"7": 0.5}`, `{7: 0.5}`, `7:0.5 9:1` | JSON, Parquet's maps, Python, libsvm |
/// | `{"indices": [7], "values": [0.5]}` | Qdrant, Pinecone, Spark, our exports |
/// | `[[7, 0.5]]`, `[(7, 0.5)]` | lists of pairs |
/// | `{8:0.5}/30` | pgvector, whose text counts from 1 where its clients count from 0 |
///
/// # Errors
/// The reason, as a clause.
pub fn parse_sparse(text: &str) -> Result<SparseVector, String> {
    let wrong = || {
        format!(
            "{} is no sparse vector like {{7: 0.5, 90: 1.2}} or {{\"indices\": [7, 90], \"values\": [0.5, 1.2]}}",
            shown(text)
        )
    };
    let (body, dim) = match text.trim().rsplit_once('/').filter(|(body, _)| body.ends_with('}')) {
        Some((body, dim)) => (body, Some(dim.trim().parse::<u32>().map_err(|_| wrong())?)),
        None => (text.trim(), None),
    };
    let pairs = match list(body, "indices").or_else(|| list(body, "indexes")) {
        Some(indexes) => {
            let values = list(body, "values").ok_or_else(wrong)?;
            if indexes.len() != values.len() {
                return Err(format!(
                    "it has {} indexes and {} values",
                    indexes.len(),
                    values.len()
                ));
            }
            indexes.into_iter().zip(values).collect()
        }
        None if body.starts_with('[') => listed_pairs(body).ok_or_else(wrong)?,
        None => members(body).ok_or_else(wrong)?,
    };
    let pairs = pairs.into_iter().map(|(at, text)| Ok((index(at, dim)?, value(text)?)));
    let mut pairs = pairs.collect::<Result<Vec<_>, String>>()?;
    pairs.sort_unstable_by_key(|(index, _)| *index);
    if let Some(same) = pairs.windows(2).find(|two| two[0].0 == two[1].0) {
        return Err(format!("index {} comes twice", same[0].0 + u32::from(dim.is_some())));
    }
    pairs.retain(|(_, value)| *value != 0.0);
    if pairs.len() > SPARSE_VALUES_MAX {
        return Err(format!(
            "it has {} values, a sparse vector takes {SPARSE_VALUES_MAX}",
            pairs.len()
        ));
    }
    Ok(pairs.into_iter().collect())
}

/// The vector of a cell, for a column with that type of values.
pub(crate) fn of_cell(cell: &Cell<'_>, element: ElementType) -> Result<SparseVector, String> {
    if let Cell::Broken(reason) = cell {
        return Err(reason.clone());
    }
    let vector = parse_sparse(&cell.to_text())?;
    let overflows =
        |value: &&f32| element == ElementType::F16 && f16::from_f32(**value).is_infinite();
    match vector.values().iter().find(overflows) {
        Some(value) => Err(format!("{value} is too large for f16")),
        None => Ok(vector),
    }
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| letter == ',' || letter.is_whitespace())
        .filter(|word| !word.is_empty())
}

/// The items of the only list with this name: `"name": [1, 2]` or `name=array([1, 2])`.
fn list<'a>(text: &'a str, name: &str) -> Option<Vec<&'a str>> {
    let (_, rest) = text.split_once(name).filter(|(_, rest)| !rest.contains(name))?;
    let rest =
        rest.trim_start_matches(|letter: char| "\"':=".contains(letter) || letter.is_whitespace());
    let (items, _) = rest.trim_start_matches("array(").strip_prefix('[')?.split_once(']')?;
    Some(words(items).collect())
}

fn listed_pairs(text: &str) -> Option<Vec<Pair<'_>>> {
    let all: Vec<_> = words(text.strip_prefix('[')?.strip_suffix(']')?).collect();
    let (mut rest, mut pairs) = (&all[..], Vec::new());
    while !rest.is_empty() {
        let (pair, behind) = match rest {
            ["[", index, value, "]", behind @ ..] => ((*index, *value), behind),
            [index, value, behind @ ..] => {
                ((index.strip_prefix(['[', '('])?, value.strip_suffix([']', ')'])?), behind)
            }
            _ => return None,
        };
        pairs.push(pair);
        rest = behind;
    }
    Some(pairs)
}

fn members(text: &str) -> Option<Vec<Pair<'_>>> {
    let is_gap = |letter: char| letter == ',' || letter.is_whitespace();
    let mut rest = text.strip_prefix('{').map_or(Some(text), |open| open.strip_suffix('}'))?.trim();
    let mut pairs = Vec::new();
    while !rest.is_empty() {
        let (index, behind) = rest.split_once(':')?;
        let behind = behind.trim_start();
        let (value, behind) = behind.split_once(is_gap).unwrap_or((behind, ""));
        // pandas saves dicts as a struct with the keys of all rows, and nulls for the others.
        if !["null", "None"].contains(&value) {
            pairs.push((index, value));
        }
        rest = behind.trim_start_matches(is_gap);
    }
    Some(pairs)
}

/// A number without its quotes, or without NumPy's `np.float32(…)`.
fn bare(text: &str) -> &str {
    let text = text.trim().trim_matches(['"', '\'']);
    let inner = text.strip_prefix("np.").and_then(|call| call.split_once('(')?.1.strip_suffix(')'));
    inner.unwrap_or(text)
}

/// With pgvector's dimension, the text counts from 1.
fn index(text: &str, dim: Option<u32>) -> Result<u32, String> {
    let text = bare(text);
    let (first, last) = dim.map_or((0, u32::MAX), |dim| (1, dim));
    let index = text.strip_suffix(".0").unwrap_or(text).parse::<u32>().ok();
    index
        .filter(|index| (first..=last).contains(index))
        .map(|index| index - first)
        .ok_or_else(|| {
            let advice = "; map the words to the token ids of their model first, as with tokenizer.convert_tokens_to_ids";
            let advice = if text.parse::<f64>().is_ok() { "" } else { advice };
            format!("index {} is no whole number from {first} to {last}{advice}", shown(text))
        })
}

fn value(text: &str) -> Result<f32, String> {
    let value = bare(text).parse::<f32>().ok().filter(|value| value.is_finite());
    value.ok_or_else(|| format!("value {} is no finite number", shown(text)))
}
