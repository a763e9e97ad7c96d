//! Measures the promised and the actual recall of each cell.

use super::Args;
use super::data::{PLACES, RecallData, VECTOR};
use super::forms::{Form, FormSearch, expected};
use crate::load::Queries;
use crate::truth::{QUERIES_PER_CALL, Question, Truth};
use serde::{Deserialize, Serialize};
use std::time::Duration;
use vicinal_client::proto::{ExpectedRecall, RecallGrounds};
use vicinal_client::{Collection, Filter};
use vicinal_planner::{BadAnswers, Recalls};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;
use vicinal_types::{Clock as _, SystemClock};

/// The measurements for one cell.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Cell {
    /// The file of queries.
    pub(super) queries: String,
    pub(super) query_count: usize,
    pub(super) rows: u64,
    pub(super) k: u32,
    /// The kind of search.
    #[serde(default = "nearest")]
    pub(super) form: String,
    /// Which rows pass: `all`, or the filter.
    pub(super) among: String,
    pub(super) passing_rows: u64,
    /// The requested recall.
    pub(super) min_recall: f32,
    /// The mean over the queries.
    pub(super) recall: f64,
    /// Cells that --with reads may lack them.
    pub(super) bad_answers: Option<BadAnswers>,
    /// The standard error of the mean recall over the queries.
    pub(super) standard_error: f64,
    /// The recall that the server expected.
    pub(super) expected: f64,
    /// The server's lower bound on the recall.
    pub(super) at_least: f64,
    /// The share of the reports that had no bound. A batch has one report.
    #[serde(default)]
    pub(super) unbounded: f64,
    /// The evidence for `expected` and `at_least`.
    pub(super) grounds: String,
    pub(super) grounds_queries: u32,
}

impl Cell {
    /// Whether the bound holds.
    pub(super) fn is_covered(&self) -> bool {
        self.recall >= self.at_least - ROUNDING
    }

    /// Whether the requested recall was reached.
    pub(super) fn is_kept(&self) -> bool {
        self.recall >= f64::from(self.min_recall) - ROUNDING
    }

    /// Whether all rows that pass were compared.
    pub(super) fn is_exact(&self) -> bool {
        self.grounds == name(RecallGrounds::Exact)
    }
}

/// The pause between two teaching calls.
const PAUSE: Duration = Duration::from_millis(50);

/// Bounds come as 32-bit floats.
const ROUNDING: f64 = 1e-6;

/// The default for results that have no `form` field.
fn nearest() -> String {
    Form::Nearest.name().to_owned()
}

fn name(grounds: RecallGrounds) -> String {
    grounds.as_str_name().trim_start_matches("RECALL_GROUNDS_").to_lowercase()
}

/// The filters to measure. `None` selects all rows.
fn filters(shares: &[f64]) -> Vec<Option<String>> {
    let below =
        |column: &str, share: &f64| Some(format!("{column} < {:.0}", share * f64::from(PLACES)));
    let of = |share| ["strewn", "clump"].map(|column| below(column, share));
    std::iter::once(None).chain(shares.iter().flat_map(of)).collect()
}

/// Measures all cells.
pub(super) async fn measure(
    args: &Args,
    data: &RecallData,
    collection: &Collection,
) -> Result<Vec<Cell>, Failure> {
    let spec = collection.describe().await?.spec.unwrap_or_default();
    let rows = collection.count().await?;
    let mut cells = Vec::new();
    for (path, matrix) in &data.sets {
        let queries = Queries::new(path, matrix, &spec, VECTOR)?;
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        teach(args.teach, collection, &queries).await?;
        for text in filters(&args.share) {
            let among = text.clone().unwrap_or_else(|| "all".to_owned());
            output::note(format_args!("{name}, {among}: {} cells are there", cells.len()));
            let filter = text.map(Filter::new);
            let passing_rows = match filter.clone() {
                None => rows,
                Some(filter) => collection.count_where(filter).await?,
            };
            let found = measure_some(args, collection, &queries, filter.as_ref()).await?;
            cells.extend(found.into_iter().map(|cell| Cell {
                queries: name.clone(),
                query_count: queries.len(),
                rows,
                among: among.clone(),
                passing_rows,
                ..cell
            }));
        }
    }
    Ok(cells)
}

/// Measures the cells of some queries under one filter.
async fn measure_some(
    args: &Args,
    collection: &Collection,
    queries: &Queries,
    filter: Option<&Filter>,
) -> Result<Vec<Cell>, Failure> {
    let mut cells = Vec::new();
    for &form in &args.form {
        if form == Form::Nearest {
            let k = args.k.iter().copied().max().unwrap_or(1);
            let question = Question { filter: filter.cloned(), k, vector_column: VECTOR };
            let truth = Truth::ask(collection, queries, question).await?;
            for (k, min_recall) in each(&args.k, &args.min_recall) {
                let asked = NearestSearch { filter, k, min_recall };
                let found = asked.measure(collection, queries, &truth).await?;
                cells.push(Cell { k, min_recall, ..found });
            }
            continue;
        }
        for &k in &args.k {
            let wanted = FormSearch { form, k, filter };
            let truth = wanted.truth(collection, queries).await?;
            for &min_recall in &args.min_recall {
                let answers = wanted.measure(min_recall, collection, queries, &truth).await?;
                let found = cell(&answers.recalls, &answers.told);
                cells.push(Cell { k, min_recall, form: form.name().to_owned(), ..found });
            }
        }
    }
    Ok(cells)
}

/// Every combination of `k` and recall.
fn each(k: &[u32], recalls: &[f32]) -> impl Iterator<Item = (u32, f32)> {
    k.iter().flat_map(|k| recalls.iter().map(|recall| (*k, *recall)))
}

/// Repeats the queries without a filter for `seconds`.
async fn teach(seconds: f64, collection: &Collection, queries: &Queries) -> Result<(), Failure> {
    let started = SystemClock.now();
    let is_over = || SystemClock.now().saturating_duration_since(started).as_secs_f64() >= seconds;
    while !is_over() {
        for first in (0..queries.len()).step_by(QUERIES_PER_CALL) {
            let queries = queries.vectors(first..queries.len().min(first + QUERIES_PER_CALL));
            collection.search_batch(queries).vector_column(VECTOR).send().await?;
            // The server learns while it has nothing else to do.
            tokio::time::sleep(PAUSE).await;
        }
    }
    Ok(())
}

/// The search parameters of a cell.
struct NearestSearch<'a> {
    filter: Option<&'a Filter>,
    k: u32,
    min_recall: f32,
}

impl NearestSearch<'_> {
    /// Runs all queries and returns the cell, with its names still empty.
    async fn measure(
        &self,
        collection: &Collection,
        queries: &Queries,
        truth: &Truth,
    ) -> Result<Cell, Failure> {
        let (mut recalls, mut told) = (Vec::new(), Vec::new());
        for first in (0..queries.len()).step_by(QUERIES_PER_CALL) {
            let range = first..queries.len().min(first + QUERIES_PER_CALL);
            let search = collection.search_batch(queries.vectors(range.clone()));
            let mut search = search.k(self.k).vector_column(VECTOR).min_recall(self.min_recall);
            if let Some(filter) = self.filter {
                search = search.filter(filter.clone());
            }
            let found = search.send().await?;
            told.push(expected(&found)?);
            let recall = |(query, hits)| truth.recall_of(query, hits, self.k as usize);
            recalls.extend(range.zip(&found.hits).filter_map(recall));
        }
        Ok(cell(&recalls, &told))
    }
}

/// Averages the measured recalls and the recalls reported with each batch. The reports can differ
/// because the server may learn during the run.
fn cell(recalls: &[f64], told: &[ExpectedRecall]) -> Cell {
    let mean = |values: &mut dyn Iterator<Item = f64>, count: usize| {
        values.sum::<f64>() / count.max(1) as f64
    };
    let count = recalls.len();
    let recall = mean(&mut recalls.iter().copied(), count);
    let variance = mean(&mut recalls.iter().map(|each| (each - recall).powi(2)), count);
    let unbounded_count = told.iter().filter(|told| told.at_least == 0.0).count();
    let last = told.last().copied().unwrap_or_default();
    Cell {
        queries: String::new(),
        query_count: 0,
        rows: 0,
        k: 0,
        form: nearest(),
        among: String::new(),
        passing_rows: 0,
        min_recall: 0.0,
        recall,
        bad_answers: Some(recalls.iter().copied().collect::<Recalls>().bad_answers()),
        standard_error: (variance / count.max(1) as f64).sqrt(),
        expected: mean(&mut told.iter().map(|told| told.mean.into()), told.len()),
        at_least: mean(&mut told.iter().map(|told| told.at_least.into()), told.len()),
        unbounded: unbounded_count as f64 / told.len().max(1) as f64,
        grounds: name(last.grounds()),
        grounds_queries: last.queries,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cell_is_the_mean_of_its_queries_and_of_what_was_told() {
        let told = |at_least| ExpectedRecall {
            mean: 0.75,
            at_least,
            grounds: RecallGrounds::Rows.into(),
            queries: 256,
        };
        assert_eq!(cell(&[1.0], &[told(0.0), told(0.75)]).unbounded, 0.5);
        let cell = cell(&[0.5, 1.0, 0.5, 1.0], &[told(0.5), told(0.75)]);
        assert_eq!((cell.recall, cell.standard_error), (0.75, 0.125));
        assert_eq!((cell.expected, cell.at_least), (0.75, 0.625));
        assert_eq!((&*cell.grounds, cell.grounds_queries), ("rows", 256));
        assert_eq!(cell.bad_answers, Some(BadAnswers { below_0_8: 0.5, below_0_5: 0.0 }));
        let held = Cell { min_recall: 0.8, ..cell };
        assert!(held.is_covered() && !held.is_kept() && !held.is_exact());
        assert!(!Cell { recall: 0.6, ..held }.is_covered());
    }

    #[test]
    fn each_share_is_there_strewn_and_in_clumps() {
        let texts = filters(&[0.5, 0.01]);
        let texts: Vec<_> = texts.iter().map(|text| text.as_deref().unwrap_or("all")).collect();
        assert_eq!(texts, ["all", "strewn < 5000", "clump < 5000", "strewn < 100", "clump < 100"]);
    }
}
