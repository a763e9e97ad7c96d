//! The texts of a search by BM25, as a text index takes them.

use super::query::Reader;
use super::sub_search::SubSearch;
use super::walk::text_query;
use crate::failure::{Failure, Outcome};
use crate::words::{self, Counted};
use std::collections::{HashMap, HashSet};
use vicinal_api::v1;
use vicinal_text::Analyser;
use vicinal_types::limits::{QUERY_TEXT_BYTES_MAX, QUERY_WORDS_MAX};

/// Takes the stop words out of a search's texts. One that is too long keeps its rarest words.
pub(super) async fn fit(reader: &Reader<'_>, part: &mut SubSearch) -> Outcome<()> {
    let field = &reader.view.fields[part.field];
    let Some(index) = &field.text_index else { return Ok(()) };
    let analyser = words::of_index(reader.view, index)?;
    for query in &mut part.queries.values {
        vicinal_gate::spend(query.len()).map_err(Failure::invalid)?;
        let text = str::from_utf8(query)
            .map_err(|_| Failure::invalid("the text of a query is no UTF-8"))?;
        words::check_length(text).map_err(Failure::invalid)?;
        let mut text = field.sieve.sifted(analyser, text);
        if !words::fits(analyser, &text) {
            reader.cx.native.call().step_aside().await;
            let mut all = words::different(analyser, &text);
            // Boxed, so that other searches do not carry this state.
            let rows = Box::pin(row_counts(reader, index, &all)).await?;
            all.retain(|word| rows.contains_key(&word.normal));
            all.sort_by_key(|word| rows[&word.normal]);
            text = first_words(analyser, all);
        }
        *query = text.into();
    }
    Ok(())
}

/// How many of the caller's rows have each word, if any has it.
async fn row_counts(
    reader: &Reader<'_>,
    index: &str,
    all: &[Counted<'_>],
) -> Outcome<HashMap<String, u64>> {
    let mut counts = HashMap::new();
    for text in words::portions(all) {
        let search = v1::SearchRequest {
            database: reader.view.database().to_owned(),
            collection: reader.view.name().to_owned(),
            query: Some(text_query(Some(index), &text.into())?),
            k: 1,
            options: Some(reader.options.clone()),
            ..Default::default()
        };
        let request = v1::ExplainRequest { search: Some(search), ..Default::default() };
        let stages = reader.cx.native.explain(request).await?.stages;
        for plan in stages.iter().flat_map(|stage| &stage.words).filter(|plan| plan.rows > 0) {
            // Its other spellings follow.
            counts.extend(plan.word.split('|').next().map(|word| (word.to_owned(), plan.rows)));
        }
    }
    Ok(counts)
}

/// As many words as a query takes, and then as many of their repeats.
fn first_words(analyser: Analyser, all: Vec<Counted<'_>>) -> String {
    let (mut text, mut keys, mut kept) = (String::new(), HashSet::new(), Vec::new());
    let mut add = |word: &str| {
        let fits = text.len() + word.len() < QUERY_TEXT_BYTES_MAX;
        if fits {
            text.extend([word, " "]);
        }
        fits
    };
    for word in all {
        // A pair of characters brings each of them along.
        analyser.each_word(word.written, &mut |key| _ = keys.insert(key.text.to_owned()));
        if keys.len() > QUERY_WORDS_MAX || !add(word.written) {
            break;
        }
        kept.push(word);
    }
    while !kept.is_empty() {
        kept.retain_mut(|word| {
            word.count -= 1;
            word.count > 0 && add(word.written)
        });
    }
    text
}
