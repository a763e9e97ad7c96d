//! The limits of a search by trees and of its stages.

use vicinal_filter::RowFilter;
use vicinal_segment::Wanted;
use vicinal_types::limits::{
    K_MAX, NAME_BYTES_MAX, QUERIES_MAX, RERANKED_ROWS_MAX, SNIPPET_CHARACTERS_MAX,
    STAGE_LEVELS_MAX, STAGES_MAX,
};
use vicinal_types::{Error, Result, Schema};

use crate::request::trees::{FuseMethod, Stage, StageKind, TreeExplain, TreeSearch};
use crate::search::check_window;

pub(super) fn check_common(schema: &Schema, search: &TreeSearch) -> Result<()> {
    let TreeSearch { common, trees, page, .. } = search;
    if page.snippet_characters > SNIPPET_CHARACTERS_MAX {
        return Err(Error::invalid(format!(
            "a snippet has at most {SNIPPET_CHARACTERS_MAX} characters"
        )));
    }
    if common.k == 0 {
        return Err(Error::invalid(format!(
            "k 0 is not between 1 and {K_MAX}; for the counts alone, ask for `total` or `facets` without a cursor"
        )));
    }
    check_window(common)?;
    if page.counts_groups && common.group_by.is_none() {
        return Err(Error::invalid("`count_groups` needs `group_by`"));
    }
    Wanted::new(schema, &common.columns)?;
    let are_dense = trees.iter().all(|top| matches!(top.kind, StageKind::Dense(..)));
    if common.inner_radius.is_some() && !are_dense {
        return Err(Error::invalid("inner_radius needs a dense top stage; use offset or a filter"));
    }
    if !common.only_groups.is_empty() {
        return Err(Error::invalid("only_groups does not go with a tree; use a filter"));
    }
    if !(1..=QUERIES_MAX).contains(&trees.len()) {
        return Err(Error::invalid(format!(
            "{} queries are not the 1 to {QUERIES_MAX} of one batch",
            trees.len()
        )));
    }
    check_finite("radius", common.radius)?;
    trees.iter().try_for_each(|top| check_stage(top, 1, &mut 0))
}

/// Checks a search that fixes no single tenant.
pub(super) fn check_across_tenants(schema: &Schema, explain: Option<&TreeExplain>) -> Result<()> {
    if let (Some(key), Some(TreeExplain::Why(_))) = (schema.shard_key(), explain) {
        return Err(Error::invalid(format!(
            "`why` names an id, and each tenant has its own ids; fix `{}` in the filter",
            key.name
        )));
    }
    Ok(())
}

/// About the memory of the stages and the parsed expressions of a search. Its vectors are those of
/// its message, which the gate has charged.
pub(super) fn request_bytes(search: &TreeSearch) -> usize {
    let TreeSearch { common, trees, page, highlight: _, explain: _ } = search;
    let expressions =
        page.facets.iter().flat_map(|facet| &facet.filter).chain(&page.order).chain(&common.filter);
    expressions.map(RowFilter::memory_bytes).chain(trees.iter().map(tree_bytes)).sum()
}

/// The same for one tree.
pub(super) fn tree_bytes(top: &Stage) -> usize {
    top.memory_bytes() + top.inputs.iter().map(tree_bytes).sum::<usize>()
}

impl Stage {
    /// About the memory of this stage, its text and its parsed expressions, without its inputs.
    pub fn memory_bytes(&self) -> usize {
        let expression = match &self.kind {
            StageKind::Text { scope, .. } => scope.as_ref(),
            StageKind::Formula(formula) => Some(formula),
            StageKind::Dense(..)
            | StageKind::Sparse(..)
            | StageKind::Multi(..)
            | StageKind::Recommend(_)
            | StageKind::Rerank(_)
            | StageKind::Diverse(..)
            | StageKind::Fuse(_) => None,
        };
        let text_bytes = if let StageKind::Text { text, .. } = &self.kind { text.len() } else { 0 };
        size_of::<Self>()
            + text_bytes
            + self.filter.iter().chain(expression).map(RowFilter::memory_bytes).sum::<usize>()
    }
}

/// Checks what does not depend on the collection. `count` has the stages of the tree so far.
fn check_stage(stage: &Stage, level: usize, count: &mut usize) -> Result<()> {
    *count += 1;
    let refusal = match stage.kind {
        _ if *count > STAGES_MAX => format!("a tree has at most {STAGES_MAX} stages"),
        _ if level > STAGE_LEVELS_MAX => format!("a tree has at most {STAGE_LEVELS_MAX} levels"),
        _ if stage.depth > K_MAX => {
            format!("depth {} is more than the limit of {K_MAX}", stage.depth)
        }
        _ if stage.name.len() > NAME_BYTES_MAX => {
            format!("the name of a stage has at most {NAME_BYTES_MAX} bytes")
        }
        StageKind::Fuse(_) if stage.inputs.is_empty() => {
            "a fusion has no inputs; give it the stages to fuse".to_owned()
        }
        StageKind::Fuse(FuseMethod::Rrf(k)) if !(0.0..=f32::MAX).contains(&k) => {
            format!("rrf_k {k} is no number from 0 on")
        }
        StageKind::Formula(_) if stage.inputs.is_empty() => {
            "a formula has no inputs; give it the stages whose rows it scores".to_owned()
        }
        StageKind::Diverse(..) if stage.inputs.len() != 1 => {
            "diversity takes exactly one input; fuse several first".to_owned()
        }
        StageKind::Diverse(_, diversity) if !(0.0..=1.0).contains(&diversity) => {
            format!("diversity {diversity} is no number from 0 to 1")
        }
        StageKind::Rerank(_) if stage.inputs.len() != 1 => {
            "a reranker takes exactly one input; fuse several first".to_owned()
        }
        StageKind::Rerank(_) if stage.depth > RERANKED_ROWS_MAX => {
            format!("a reranker scores at most {RERANKED_ROWS_MAX} rows; lower its depth")
        }
        StageKind::Rerank(ref rerank)
            if rerank.scored.iter().flatten().any(|(_, score)| !score.is_finite()) =>
        {
            "the score of a reranker is no finite number".to_owned()
        }
        StageKind::Text { percent_min: percent @ 101.., .. } => {
            format!("min_percent {percent} is more than 100")
        }
        StageKind::Dense(..)
        | StageKind::Rerank(_)
        | StageKind::Sparse(..)
        | StageKind::Multi(..)
        | StageKind::Text { .. }
        | StageKind::Recommend(_)
        | StageKind::Formula(_)
        | StageKind::Diverse(..)
        | StageKind::Fuse(_) => {
            check_finite("weight", Some(stage.weight))?;
            check_finite("radius", stage.radius)?;
            return stage.inputs.iter().try_for_each(|input| check_stage(input, level + 1, count));
        }
    };
    Err(Error::invalid(refusal))
}

fn check_finite(name: &str, number: Option<f32>) -> Result<()> {
    let wrong = number.filter(|number| !number.is_finite());
    wrong.map_or(Ok(()), |number| {
        Err(Error::invalid(format!("{name} {number} is no finite number")))
    })
}
