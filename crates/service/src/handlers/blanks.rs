//! Reads the blank parts of a search as left out, since a page sends them before anybody has typed or ticked.

use crate::convert;
use vicinal_api::v1;
use vicinal_api::v1::filter::Form;
use vicinal_api::v1::query::Kind;

/// Drops blank filters. If all matches are wanted, a tree that only has blank questions becomes a blank text,
/// which matches all rows and calls no model. Beside other questions, a blank sentence is dropped.
pub(super) fn drop_blanks(batch: &mut v1::SearchBatchRequest) {
    let filters = batch.facets.iter_mut().map(|facet| &mut facet.filter).chain([&mut batch.filter]);
    for filter in filters {
        filter.take_if(|filter| matches!(&filter.form, Some(Form::Text(text)) if is_blank(text)));
    }
    // A part reads a tree as its leader does, which may be of an earlier release.
    if !convert::wants_all_matches(batch) || !batch.round.is_empty() {
        return;
    }
    for tree in &mut batch.queries {
        let is_text = matches!(tree.kind, Some(Kind::Text(_))) && tree.inputs.is_empty();
        if asks_nothing(tree) && !is_text {
            let kind = Some(Kind::Text(first_text(tree).cloned().unwrap_or_default()));
            *tree = v1::Query { kind, filter: tree.filter.take(), ..Default::default() };
        }
        drop_blank_sentences(tree);
    }
}

fn drop_blank_sentences(stage: &mut v1::Query) {
    let is_blank_sentence =
        |input: &v1::Query| matches!(input.kind, Some(Kind::Nearest(_))) && asks_nothing(input);
    if matches!(stage.kind, Some(Kind::Fuse(_))) && !stage.inputs.iter().all(is_blank_sentence) {
        stage.inputs.retain(|input| !is_blank_sentence(input));
    }
    stage.inputs.iter_mut().for_each(drop_blank_sentences);
}

/// Whether all questions of a tree are blank, and only its top has a filter.
fn asks_nothing(stage: &v1::Query) -> bool {
    let is_own_blank = match &stage.kind {
        Some(Kind::Text(text)) => is_blank(&text.text) && text.scope.is_none(),
        Some(Kind::Nearest(nearest)) => {
            nearest.vector.is_none() && nearest.text.as_deref().is_some_and(is_blank)
        }
        Some(Kind::Rerank(rerank)) => is_blank(&rerank.question) && !stage.inputs.is_empty(),
        Some(Kind::Fuse(_) | Kind::Formula(_) | Kind::Diverse(_)) => !stage.inputs.is_empty(),
        Some(Kind::Recommend(_)) | None => false,
    };
    is_own_blank && stage.inputs.iter().all(|input| input.filter.is_none() && asks_nothing(input))
}

fn first_text(stage: &v1::Query) -> Option<&v1::Text> {
    if let Some(Kind::Text(text)) = &stage.kind {
        return Some(text);
    }
    stage.inputs.iter().find_map(first_text)
}

fn is_blank(text: &str) -> bool {
    text.trim().is_empty()
}
