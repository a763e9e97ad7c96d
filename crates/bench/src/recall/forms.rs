//! Searches that go on until they have what was asked for: within a radius, for groups, in pages.

use super::data::VECTOR;
use crate::load::Queries;
use std::collections::HashSet;
use vicinal_client::proto::ExpectedRecall;
use vicinal_client::{Collection, Filter, Found, Hits, Ids, One, Search};
use vicinal_terminal::failure::Failure;

/// How rows are asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Form {
    /// The k nearest.
    Nearest,
    /// Those within a radius that k rows are in.
    Radius,
    /// Two rows of each of the k nearest clumps.
    Groups,
    /// The k nearest, in five pages.
    Pages,
}

/// Rows of a group.
const GROUP_SIZE: u32 = 2;

/// Pages that the rows of a walk come in.
const PAGES: u32 = 5;

/// Rows allowed beyond those that are expected within a radius: what ends a search is the radius.
const BEYOND: u32 = 100;

/// What a search asks for, but for its recall.
pub(super) struct Wanted<'a> {
    pub(super) form: Form,
    pub(super) k: u32,
    pub(super) filter: Option<&'a Filter>,
}

/// What is true of a query.
pub(super) struct True {
    rows: HashSet<i64>,
    /// Of [`Form::Radius`].
    radius: Option<f32>,
}

/// The recall of each query, and the recall that the server expected.
pub(super) struct Answers {
    pub(super) recalls: Vec<f64>,
    pub(super) told: Vec<ExpectedRecall>,
}

impl Form {
    /// Its name, as it is given.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Nearest => "nearest",
            Self::Radius => "radius",
            Self::Groups => "groups",
            Self::Pages => "pages",
        }
    }
}

impl Wanted<'_> {
    /// What exact searches say of each query.
    pub(super) async fn truth(
        &self,
        collection: &Collection,
        queries: &Queries,
    ) -> Result<Vec<True>, Failure> {
        let mut truth = Vec::with_capacity(queries.len());
        for query in 0..queries.len() {
            let search = self.search(collection, queries, query).exact();
            truth.push(match self.form {
                // One more is where the radius ends.
                Form::Radius => {
                    let hits = search.k(self.k + 1).send().await?.hits;
                    let radius = hits.scores.get(self.k as usize).copied();
                    let nearer = hits.scores.iter().take_while(|score| Some(**score) != radius);
                    let rows = ids(&hits)?.into_iter().take(nearer.count()).collect();
                    True { rows, radius }
                }
                Form::Nearest | Form::Groups | Form::Pages => {
                    let hits = search.send().await?.hits;
                    True { rows: ids(&hits)?.into_iter().collect(), radius: None }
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
        (queries, truth): (&Queries, &[True]),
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
                        // Of all pages so far.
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

/// What the server says that it expects.
pub(super) fn expected<H>(found: &Found<H>) -> Result<ExpectedRecall, Failure> {
    found.report.recall.ok_or_else(|| {
        Failure::new(
            "the server does not say what recall it expects; it is older than this program",
        )
    })
}
