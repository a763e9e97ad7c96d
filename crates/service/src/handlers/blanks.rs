//! Reads the blank parts of a search as left out, since a page sends them before anybody has typed or ticked.

use crate::convert;
use vicinal_api::v1;
use vicinal_api::v1::filter::Form;
use vicinal_api::v1::query::Kind;

/// Drops blank filters. If all matches are wanted, a tree that only has blank questions becomes a blank text,
/// which matches all rows and calls no model.
pub(super) fn drop_blanks(batch: &mut v1::SearchBatchRequest) {
    let filters = batch.facets.iter_mut().map(|facet| &mut facet.filter).chain([&mut batch.filter]);
    for filter in filters {
        filter.take_if(|filter| matches!(&filter.form, Some(Form::Text(text)) if is_blank(text)));
    }
    if !convert::wants_all_matches(batch) {
        return;
    }
    for tree in batch.queries.iter_mut().filter(|tree| asks_nothing(tree) && calls_model(tree)) {
        let kind = Some(Kind::Text(first_text(tree).cloned().unwrap_or_default()));
        *tree = v1::Query { kind, filter: tree.filter.take(), ..Default::default() };
    }
}

/// Whether all questions of a tree are blank, and only its top has a filter.
fn asks_nothing(stage: &v1::Query) -> bool {
    let is_own_blank = match &stage.kind {
        Some(Kind::Text(text)) => is_blank(&text.text) && text.scope.is_none(),
        Some(Kind::Nearest(nearest)) => {
            nearest.vector.is_none() && nearest.text.as_deref().is_some_and(is_blank)
        }
        Some(Kind::Rerank(rerank)) => is_blank(&rerank.question),
        Some(Kind::Fuse(_) | Kind::Formula(_) | Kind::Diverse(_)) => true,
        Some(Kind::Recommend(_)) | None => false,
    };
    is_own_blank && stage.inputs.iter().all(|input| input.filter.is_none() && asks_nothing(input))
}

fn calls_model(stage: &v1::Query) -> bool {
    matches!(&stage.kind, Some(Kind::Nearest(_)))
        || matches!(&stage.kind, Some(Kind::Rerank(rerank)) if !rerank.model.is_empty())
        || stage.inputs.iter().any(calls_model)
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
