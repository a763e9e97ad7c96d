//! What is left of a search when its model does not answer.

use vicinal_api::v1;
use vicinal_api::v1::query::Kind;

/// The trees without the stages that still have a text to embed, and the names of those. None if a tree
/// has nothing else.
pub(super) fn without_texts(trees: &[v1::Query]) -> Option<(Vec<v1::Query>, Vec<String>)> {
    let mut names = Vec::new();
    let trees = trees.iter().map(|tree| pruned(tree.clone(), &mut names)).collect::<Option<_>>()?;
    names.sort_unstable();
    names.dedup();
    Some((trees, names))
}

fn pruned(mut stage: v1::Query, names: &mut Vec<String>) -> Option<v1::Query> {
    stage.inputs = stage.inputs.into_iter().filter_map(|input| pruned(input, names)).collect();
    match &stage.kind {
        Some(Kind::Nearest(nearest)) if nearest.text.is_some() => {
            let name = [&stage.name, &nearest.column].into_iter().find(|name| !name.is_empty());
            names.push(
                name.map_or("the stage by meaning".to_owned(), |name| format!("stage `{name}`")),
            );
            // It would have scored the rows of its inputs. They keep their order.
            let kind = Some(Kind::Fuse(v1::Fuse::default()));
            Some(v1::Query { kind, radius: None, ..stage }).filter(|stage| !stage.inputs.is_empty())
        }
        Some(Kind::Fuse(_) | Kind::Formula(_) | Kind::Diverse(_) | Kind::Rerank(_))
            if stage.inputs.is_empty() =>
        {
            None
        }
        _ => Some(stage),
    }
}
