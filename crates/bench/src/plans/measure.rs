//! Runs every candidate plan for each filter, and measures recall.

use super::Args;
use super::filters::{Dice, Filters, Model};
use crate::load::Queries;
use crate::truth::{Question, Truth};
use serde::Serialize;
use vicinal_client::proto::{PlanCandidate, PlanWay, SegmentPlan};
use vicinal_client::{Collection, Explain, Filter, Rows};
use vicinal_planner::{BadAnswers, Recalls};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// Number of rows that supply filter values unrelated to the query.
const ROWS_ANYWHERE: u32 = 4_096;

/// Number of rows near the query, one of which supplies filter values.
const ROWS_NEAR: u32 = 20;

/// The measurements for one filter.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Line {
    pub(super) filter: String,
    /// Whether the filter's values come from a row near the query.
    pub(super) is_near: bool,
    pub(super) passing_rows: u64,
    pub(super) rows: u64,
    /// The mean over the queries searched for; none if no row passes.
    pub(super) recall: Option<f64>,
    pub(super) bad_answers: Option<BadAnswers>,
    /// The plans that were run, for each segment with passing rows.
    pub(super) segments: Vec<Vec<Way>>,
}

/// A plan that was run.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Way {
    pub(super) way: String,
    pub(super) is_chosen: bool,
    pub(super) predicted_us: f64,
    pub(super) us: f64,
    /// A naive estimate of the rows visited, which ignores how indexes work.
    pub(super) rows: f64,
    pub(super) effort: u32,
    pub(super) recall: f32,
}

impl Line {
    /// The time of the chosen plans divided by the time of the fastest; `None` if there was no
    /// choice.
    pub(super) fn times(&self) -> Option<f64> {
        let of = |is: fn(&Way) -> bool| {
            let fastest = |ways: &Vec<Way>| {
                ways.iter().filter(|way| is(way)).map(|way| way.us).fold(f64::INFINITY, f64::min)
            };
            self.segments.iter().map(fastest).sum::<f64>()
        };
        let has_choice = self.segments.iter().any(|ways| ways.len() > 1);
        has_choice.then(|| of(|way| way.is_chosen) / of(|_| true).max(f64::MIN_POSITIVE))
    }
}

pub(super) async fn measure(args: &Args) -> Result<Vec<Line>, Failure> {
    let collection = args.target.connect().await?;
    let spec = collection.describe().await?.spec.unwrap_or_default();
    let queries = Queries::read(&args.query, &spec, &args.vector_column)?;
    let mut scroll = collection.scroll().columns(["*"]).page_rows(ROWS_ANYWHERE);
    let Some(anywhere) = scroll.next_page().await? else {
        return Err(Failure::new(format!("collection `{}` has no rows", collection.name())));
    };
    let rows = collection.count().await?;
    let (mut filters, mut dice) = (Filters::new(&spec, args.seed), Dice(!args.seed));
    let bar = output::bar(args.filters.into(), "filters");
    let mut lines = Vec::new();
    for number in 0..args.filters {
        let asked: Vec<_> = (0..args.searches).map(|_| dice.place(queries.len())).collect();
        let queries = queries.some(&asked);
        let is_near = number % 2 == 0;
        let near = if is_near { near(args, &collection, &queries).await? } else { None };
        let other = Model { rows: &anywhere, row: dice.place(anywhere.len()) };
        let model = match &near {
            Some(rows) => Model { rows, row: dice.place(rows.len()) },
            None => Model { rows: &anywhere, row: dice.place(anywhere.len()) },
        };
        let filter = filters.next(model, other);
        let line = Line {
            filter,
            is_near,
            passing_rows: 0,
            rows,
            recall: None,
            bad_answers: None,
            segments: vec![],
        };
        lines.push(measured(args, &collection, &queries, line).await?);
        bar.inc(1);
    }
    bar.finish_and_clear();
    Ok(lines)
}

/// Rows near the first query, with their columns.
async fn near(
    args: &Args,
    collection: &Collection,
    queries: &Queries,
) -> Result<Option<Rows>, Failure> {
    let search = collection.search(queries.vector(0)).vector_column(&args.vector_column);
    let found = search.k(ROWS_NEAR).columns(["*"]).send().await?;
    Ok(Some(found.hits.rows).filter(|rows| !rows.is_empty()))
}

async fn measured(
    args: &Args,
    collection: &Collection,
    queries: &Queries,
    line: Line,
) -> Result<Line, Failure> {
    let filter = Filter::new(&line.filter);
    let search = collection.search(queries.vector(0)).vector_column(&args.vector_column);
    let search = search.k(args.k).min_recall(args.min_recall).filter(filter.clone());
    let said = search.explain(Explain::Compare(args.rounds)).await?;
    let passing_rows = said.segments.iter().map(|segment| segment.passing_rows).sum();
    let segments = said.segments.iter().filter(|segment| segment.passing_rows > 0);
    let segments = segments.map(ways).collect();
    let recalls = if passing_rows == 0 {
        None
    } else {
        Some(recalls(args, collection, queries, filter).await?)
    };
    let recall = recalls.as_ref().map(Recalls::mean);
    let bad_answers = recalls.as_ref().map(Recalls::bad_answers);
    Ok(Line { passing_rows, segments, recall, bad_answers, ..line })
}

/// The recalls of all queries.
async fn recalls(
    args: &Args,
    collection: &Collection,
    queries: &Queries,
    filter: Filter,
) -> Result<Recalls, Failure> {
    let question =
        Question { filter: Some(filter.clone()), k: args.k, vector_column: &args.vector_column };
    let truth = Truth::ask(collection, queries, question).await?;
    let search = collection.search_batch(queries.vectors(0..queries.len())).k(args.k);
    let search = search.vector_column(&args.vector_column).min_recall(args.min_recall);
    let found = search.filter(filter).send().await?;
    let recalls = found.hits.iter().enumerate().filter_map(|(at, hits)| truth.recall(at, hits));
    Ok(recalls.collect())
}

/// The plans that were run for a segment.
fn ways(segment: &SegmentPlan) -> Vec<Way> {
    let way = |candidate: &PlanCandidate| {
        let (cost, run) = (candidate.predicted?, candidate.run?);
        let (all, passing) = (segment.rows as f64, segment.passing_rows as f64);
        let rows = match candidate.way() {
            PlanWay::Unspecified | PlanWay::Skip => return None,
            PlanWay::Index => f64::from(candidate.effort) * all / passing,
            PlanWay::PartialIndex => f64::from(candidate.effort),
            PlanWay::Codes | PlanWay::Survivors => passing,
            PlanWay::Scan => all,
        };
        let name = candidate.way().as_str_name().trim_start_matches("PLAN_WAY_").to_lowercase();
        Some(Way {
            way: name,
            is_chosen: candidate.chosen,
            predicted_us: cost.latency_us,
            us: run.us,
            rows,
            effort: candidate.effort,
            recall: run.recall,
        })
    };
    segment.ways.iter().filter_map(way).collect()
}
