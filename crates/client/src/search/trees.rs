//! Searches by words and by trees of stages.

use super::{Explain, Found, ManyTrees, One, OneTree, Ranked, Search, TreePages, ranked};
use crate::collection::Collection;
use crate::error::Result;
use crate::proto;
use crate::query::{Nearest, Query, Recommend, Text};
use std::marker::PhantomData;
use vicinal_types::{Ids, RowId};

impl Collection {
    /// Ranks rows by their words, with BM25.
    pub fn search_text(&self, text: impl Into<Text>) -> Search<OneTree> {
        self.query(Query::text(text))
    }

    /// Finds the rows nearest to a text, which the model of the vector column embeds.
    /// [`Nearest::about`] can name the column.
    pub fn search_about(&self, text: impl Into<String>) -> Search<OneTree> {
        self.query(Query::nearest(Nearest::about(text)))
    }

    /// Finds rows that are like some examples, and unlike others.
    pub fn recommend(&self, examples: Recommend) -> Search<OneTree> {
        self.query(Query::recommend(examples))
    }

    /// Searches by a tree of stages. The filter of the search holds for all stages, its effort for
    /// those without their own, and its radius for the top one.
    pub fn query(&self, tree: Query) -> Search<OneTree> {
        Search::new(self.clone(), None, vec![tree])
    }

    /// Searches by each of many trees, in one call. Higher scores must be nearer in all, or in none.
    pub fn query_batch(&self, trees: impl IntoIterator<Item = Query>) -> Search<ManyTrees> {
        Search::new(self.clone(), None, trees.into_iter().collect())
    }
}

impl Search<One> {
    /// Makes the search hybrid: the ranks by the vector and by these words are fused with RRF.
    /// [`Query::fuse`] has weights and other methods.
    pub fn text(self, text: impl Into<Text>) -> Search<OneTree> {
        Search { trees: vec![Query::text(text)], ..self.into() }
    }
}

/// Lets one piece of code handle both kinds of search. The request stays the same.
impl From<Search<One>> for Search<OneTree> {
    fn from(search: Search<One>) -> Self {
        let Search { collection, vectors, trees, message, .. } = search;
        Self { collection, vectors, trees, message, queries: PhantomData }
    }
}

impl Search<OneTree> {
    /// Asks where the words of the search stand in each hit.
    #[must_use]
    pub fn highlight(mut self) -> Self {
        self.message.highlight = true;
        self
    }

    /// Sends the search.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` naming the stage or the option that is wrong.
    pub async fn send(self) -> Result<Found<Ranked>> {
        self.ask(None, ranked::read).await.map(|(found, _)| found)
    }

    /// Pages through the rows of a single stage, [`k`](Self::k) at a time. A tree with inputs is
    /// paged by [`offset`](Self::offset).
    pub fn pages(self) -> TreePages {
        TreePages::new(self)
    }

    /// Returns the plan of each stage, and with [`Explain::Analyze`] its measurements.
    ///
    /// # Errors
    /// Those of the search. A tree refuses [`Explain::Batch`] and [`Explain::Compare`].
    pub async fn explain(self, explain: Explain) -> Result<proto::ExplainResponse> {
        self.plan(explain, None).await
    }

    /// Runs the search, and says how each stage scores one row, or why it does not hand it up.
    ///
    /// # Errors
    /// Those of the search, and `INVALID_ARGUMENT` for an id of the wrong type.
    pub async fn why(mut self, id: RowId) -> Result<proto::ExplainResponse> {
        // Only a tree gives reasons.
        if self.trees.is_empty() {
            self.trees = Vec::from_iter(self.take_nearest());
        }
        let ids = match id {
            RowId::Int(id) => Ids::Int(vec![id]),
            RowId::Str(id) => Ids::Str(vec![id]),
        };
        self.plan(Explain::Analyze, Some(ids)).await
    }
}

impl Search<ManyTrees> {
    /// Asks where the words of the search stand in each hit.
    #[must_use]
    pub fn highlight(mut self) -> Self {
        self.message.highlight = true;
        self
    }

    /// Sends the searches.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` naming the stage or the option that is wrong, or for too many trees.
    pub async fn send(self) -> Result<Found<Vec<Ranked>>> {
        self.ask_batch(ranked::read).await
    }
}
