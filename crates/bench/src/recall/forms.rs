//! Searches that continue until their result is complete: by radius, by groups, or in pages.

use super::data::VECTOR;
use crate::load::Queries;
use std::collections::HashSet;
use vicinal_client::proto::ExpectedRecall;
use vicinal_client::{Collection, Filter, Found, Hits, Ids, One, Search};
use vicinal_terminal::failure::Failure;

/// The kind of search.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Form {
    /// The k nearest rows.
    Nearest,
    /// All rows within a radius that contains k rows.
    Radius,
    /// Two rows of each of the k nearest clumps.
    Groups,
    /// The k nearest rows, in five pages.
    Pages,
}

/// Rows of a group.
const GROUP_SIZE: u32 = 2;

/// Number of pages in a paged search.
const PAGES: u32 = 5;

/// Extra rows allowed beyond those expected, so that the radius ends the search rather than k.
const BEYOND: u32 = 100;

/// The parameters of a search, except its recall.
pub(super) struct FormSearch<'a> {
    pub(super) form: Form,
    pub(super) k: u32,
    pub(super) filter: Option<&'a Filter>,
}

/// The ground truth of a query.
pub(super) struct QueryTruth {
    rows: HashSet<i64>,
    /// Set for [`Form::Radius`].
    radius: Option<f32>,
}

/// The recall of each query, and the recall that the server expected.
pub(super) struct Answers {
    pub(super) recalls: Vec<f64>,
    pub(super) told: Vec<ExpectedRecall>,
}

impl Form {
    /// Its name on the command line.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Nearest => "nearest",
            Self::Radius => "radius",
            Self::Groups => "groups",
            Self::Pages => "pages",
        }
    }
}

impl FormSearch<'_> {
    /// Gets each query's ground truth from exact searches.
    pub(super) async fn truth(
        &self,
        collection: &Collection,
        queries: &Queries,
    ) -> Result<Vec<QueryTruth>, Failure> {
        let mut truth = Vec::with_capacity(queries.len());
        for query in 0..queries.len() {
            let search = self.search(collection, queries, query).exact();
            truth.push(match self.form {
                // The score of one extra row sets the radius.
                Form::Radius => {
                    let hits = search.k(self.k + 1).send().await?.hits;
                    let radius = hits.scores.get(self.k as usize).copied();
                    let nearer = hits.scores.iter().take_while(|score| Some(**score) != radius);
                    let rows = ids(&hits)?.into_iter().take(nearer.count()).collect();
                    QueryTruth { rows, radius }
                }
                Form::Nearest | Form::Groups | Form::Pages => {
                    let hits = search.send().await?.hits;
                    QueryTruth { rows: ids(&hits)?.into_iter().collect(), radius: None }
                }
            });
        }
        Ok(truth)
    }

    /// Searches for all queries.
    pub(super) async fn measure(
        &self,
        min_recall: f32,
        collection: &Collection,
        queries: &Queries,
        truth: &[QueryTruth],
    ) -> Result<Answers, Failure> {
        let (mut recalls, mut told) = (Vec::new(), Vec::new());
        for (query, truth) in truth.iter().enumerate().filter(|(_, truth)| !truth.rows.is_empty()) {
            let search = self.search(collection, queries, query).min_recall(min_recall);
            let mut found = HashSet::new();
            match self.form {
                Form::Pages => {
                    let mut pages = search.k(self.k.div_ceil(PAGES)).pages();
                    let mut last = None;
                    while found.len() < self.k as usize
                        && let Some(page) = pages.next_page().await?
                    {
                        found.extend(ids(&page.hits)?);
                        // A page's expected recall covers all pages so far.
                        last = Some(expected(&page)?);
                    }
                    told.extend(last);
                }
                Form::Nearest | Form::Groups | Form::Radius => {
                    let search = match truth.radius {
                        Some(radius) => search.k(self.k + BEYOND).radius(radius),
                        None => search,
                    };
                    let answer = search.send().await?;
                    found.extend(ids(&answer.hits)?);
                    told.push(expected(&answer)?);
                }
            }
            let hits = found.intersection(&truth.rows).count();
            recalls.push(hits as f64 / truth.rows.len() as f64);
        }
        Ok(Answers { recalls, told })
    }

    fn search(&self, collection: &Collection, queries: &Queries, query: usize) -> Search<One> {
        let search = collection.search(queries.vector(query)).k(self.k).vector_column(VECTOR);
        let search = match self.form {
            Form::Groups => search.group_by("clump", GROUP_SIZE),
            Form::Nearest | Form::Radius | Form::Pages => search,
        };
        match self.filter {
            Some(filter) => search.filter(filter.clone()),
            None => search,
        }
    }
}

fn ids(hits: &Hits) -> Result<Vec<i64>, Failure> {
    match hits.rows.ids() {
        Ids::Int(ids) => Ok(ids.clone()),
        Ids::Str(_) => Err(Failure::new("the collection has integer ids, and strings came")),
    }
}

/// The expected recall that the server reported.
pub(super) fn expected<H>(found: &Found<H>) -> Result<ExpectedRecall, Failure> {
    found.report.recall.ok_or_else(|| {
        Failure::new(
            "the server does not say what recall it expects; it is older than this program",
        )
    })
}
