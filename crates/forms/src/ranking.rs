//! A short search: a few keys or flags that stand for a tree.

use crate::stage::Fusion;
use vicinal_api::v1::{self, query::Kind};

/// The rankings of a short search are fused, then reranked, then scored by the formula, then made diverse.
#[derive(Default)]
pub struct Ranking {
    /// The stage for a vector, a row, a meaning or examples.
    pub vector: Option<v1::Query>,
    /// The stage for a sparse vector beside that.
    pub sparse: Option<v1::Query>,
    /// The stage for words.
    pub text: Option<v1::Query>,
    /// How several of these are fused.
    pub fuse: Fusion,
    /// The model that scores the first rows.
    pub rerank: Option<v1::Rerank>,
    /// It may read `vector_score`, `sparse_score` and `text_score` after a fusion.
    pub formula: Option<v1::Filter>,
    /// How hits are to differ.
    pub diverse: Option<v1::Diverse>,
    /// The rows that each stage hands up. 0 is the default.
    pub depth: u32,
}

impl Ranking {
    /// The tree that it stands for.
    pub fn tree(self) -> v1::Query {
        let above = |kind, inputs| v1::Query { kind: Some(kind), inputs, ..Default::default() };
        let all = [
            ("vector_score", self.vector),
            ("sparse_score", self.sparse),
            ("text_score", self.text),
        ];
        let is_named =
            self.formula.is_some() && all.iter().filter(|(_, stage)| stage.is_some()).count() > 1;
        let named = all.into_iter().filter_map(|(name, stage)| {
            Some(v1::Query { name: if is_named { name } else { "" }.to_owned(), ..stage? })
        });
        let mut tree = match <[_; 1]>::try_from(Vec::from_iter(named)) {
            Ok([only]) => only,
            Err(inputs) => above(Kind::Fuse(self.fuse.message()), inputs),
        };
        if let Some(rerank) = self.rerank {
            tree = v1::Query { depth: self.depth, ..above(Kind::Rerank(rerank), vec![tree]) };
        }
        if let expression @ Some(_) = self.formula {
            tree = above(Kind::Formula(v1::Formula { expression }), vec![tree]);
        }
        if let Some(diverse) = self.diverse {
            tree = above(Kind::Diverse(diverse), vec![tree]);
        }
        v1::Query { depth: self.depth, ..tree }
    }
}
